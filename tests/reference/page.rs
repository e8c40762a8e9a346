//! Reads the sections, tables and code blocks of a Markdown page.

/// A page, or a section of one.
#[derive(Clone, Copy)]
pub(crate) struct Page(pub(crate) &'static str);

/// The cells of a row of a table.
pub(crate) type Row = Vec<String>;

impl Page {
    /// Returns the text from a heading of level 2 or 3 up to the next such heading.
    #[track_caller]
    pub(crate) fn section(self, heading: &str) -> Page {
        let start = self.0.split_once(&format!("## {heading}\n"));
        let (_, rest) = start.unwrap_or_else(|| panic!("no section {heading:?}"));
        Page(rest.split_once("\n##").map_or(rest, |(section, _)| section))
    }

    /// Returns the rows of all tables whose first column has this title.
    pub(crate) fn rows(self, title: &str) -> Vec<Row> {
        let header = format!("| {title} |");
        let tables = self.0.split("\n\n").map(str::trim).filter(|text| text.starts_with(&header));
        let rows: Vec<Row> = tables.flat_map(|table| table.lines().skip(2)).map(cells).collect();
        assert!(!rows.is_empty(), "no table begins with `{header}`");
        rows
    }

    /// Returns the code spans in the first column of these tables.
    pub(crate) fn names(self, title: &str) -> Vec<String> {
        self.rows(title).iter().flat_map(|row| code(&row[0])).collect()
    }

    /// Returns the content of all code blocks in this language.
    pub(crate) fn blocks(self, language: &str) -> Vec<&'static str> {
        let blocks = self.0.split("```").skip(1).step_by(2);
        blocks.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
    }
}

fn cells(line: &str) -> Row {
    let line = line.replace("\\|", "\0");
    let inner = line.strip_prefix('|').and_then(|line| line.strip_suffix('|'));
    let inner = inner.unwrap_or_else(|| panic!("not a row: {line}"));
    inner.split('|').map(|cell| cell.trim().replace('\0', "|")).collect()
}

/// Returns the code spans of a text.
pub(crate) fn code(text: &str) -> Vec<String> {
    text.split('`').skip(1).step_by(2).map(String::from).collect()
}

/// Returns a text up to its first space.
pub(crate) fn first_word(text: &str) -> String {
    text.split(' ').next().unwrap_or_default().to_owned()
}
