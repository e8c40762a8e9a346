//! Reads Markdown pages and their code blocks.

use std::fs;
use std::path::Path;

/// The folders of the pages in `src/guide`.
const FOLDERS: [&str; 2] = ["", "server/"];

/// A Markdown file.
pub(crate) struct Page {
    /// The path in `src/guide`, without `.md`.
    pub(crate) name: String,
    pub(crate) text: String,
}

/// A fenced code block.
pub(crate) struct Block<'a> {
    pub(crate) language: &'a str,
    pub(crate) lines: Vec<&'a str>,
}

/// Returns the root of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Reads a file of the repository.
pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

impl Page {
    /// Reads the page of the manual with this name.
    pub(crate) fn named(name: &str) -> Page {
        Page { name: name.into(), text: read(&format!("src/guide/{name}.md")) }
    }

    /// Reads the README at the top of the repository.
    pub(crate) fn readme() -> Page {
        Page { name: "the top-level README".into(), text: read("README.md") }
    }

    /// Reads all pages of the manual: those of each folder in the order of their names.
    pub(crate) fn all() -> Vec<Page> {
        FOLDERS.into_iter().flat_map(Page::all_in).collect()
    }

    fn all_in(folder: &str) -> Vec<Page> {
        let files = fs::read_dir(root().join("src/guide").join(folder)).expect("a folder");
        let mut pages = Vec::new();
        for file in files {
            let file = file.expect("a file").file_name();
            if let Some(name) = file.to_string_lossy().strip_suffix(".md") {
                pages.push(Page::named(&format!("{folder}{name}")));
            }
        }
        pages.sort_by(|left, right| left.name.cmp(&right.name));
        pages
    }

    pub(crate) fn blocks(&self) -> Vec<Block<'_>> {
        let (mut blocks, mut lines) = (Vec::new(), self.text.lines());
        while let Some(language) = lines.find_map(fence) {
            let lines = lines.by_ref().take_while(|line| fence(line).is_none()).collect();
            blocks.push(Block { language, lines });
        }
        blocks
    }

    /// Returns the text outside of code blocks and code spans.
    pub(crate) fn prose(&self) -> String {
        self.outside_blocks().split('`').step_by(2).collect()
    }

    /// Returns the code spans. A line break in one becomes a space.
    pub(crate) fn code_spans(&self) -> Vec<String> {
        let unwrapped = |span: &str| Vec::from_iter(span.split_whitespace()).join(" ");
        self.outside_blocks().split('`').skip(1).step_by(2).map(unwrapped).collect()
    }

    fn outside_blocks(&self) -> String {
        self.text.split("```").step_by(2).collect()
    }
}

/// Returns the language of a code fence, or `None` for any other line.
fn fence(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("```")
}
