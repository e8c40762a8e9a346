//! Checks the Rust code of the manual and of a crate's README, where the doctests do not.
//!
//! An excerpt is an `rs` block, which GitHub highlights and rustdoc does not compile. Its first line
//! is a comment with the path of the source, and `// ...` marks a gap. Other comments do not count.

use crate::page::{Page, read};
use crate::quotation;

/// Returns the lines of code, with `...` for each gap.
fn code<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let lines = lines.map(str::trim).map(|line| if line == "// ..." { "..." } else { line });
    lines.filter(|line| !line.starts_with("//")).collect()
}

#[test]
fn excerpts_are_in_their_sources() {
    let mut pages = Page::all();
    let readme = "src/replica/peers/README.md";
    pages.push(Page { name: readme.into(), text: read(readme) });

    let (mut count, mut complaints) = (0, Vec::new());
    for page in pages {
        for block in page.blocks().into_iter().filter(|block| block.language == "rs") {
            let path = block.lines.first().and_then(|line| line.strip_prefix("// "));
            let path = path.unwrap_or_else(|| panic!("{}: an excerpt names no file", page.name));
            let (excerpt, source) = (code(block.lines.into_iter()), read(path));
            if let Err(passage) = quotation::compare(&excerpt, &code(source.lines())) {
                complaints.push(format!("{}: {path} lacks these lines:\n{passage}", page.name));
            }
            count += 1;
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
    assert!(count >= 10, "only {count} excerpts were found");
}

/// Doctests can use every dependency of this package, but a reader has only those on the page.
#[test]
fn pages_with_programs_list_the_crates_that_they_use() {
    must_list_its_crates(&Page::named("server/replicate_your_state_machine"));
    must_list_its_crates(&Page::named("questions"));
}

fn must_list_its_crates(page: &Page) {
    let lines_in = |language: &str| -> Vec<&str> {
        let blocks = page.blocks().into_iter().filter(|block| block.language.starts_with(language));
        blocks.flat_map(|block| block.lines).collect()
    };
    let (manifest, code) = (lines_in("toml"), lines_in("rust"));
    let listed = manifest.iter().filter_map(|line| Some(line.split_once(" = ")?.0));
    let mut listed: Vec<&str> = listed.collect();
    let root_manifest = read("Cargo.toml");
    let available = root_manifest.lines().filter_map(|line| line.split([' ', '.']).next());
    let is_used = |name: &&str| {
        let path = format!(" {}::", name.replace('-', "_"));
        !name.is_empty() && code.iter().any(|line| line.contains(&path))
    };
    let mut used: Vec<&str> = available.filter(is_used).collect();
    listed.sort_unstable();
    used.sort_unstable();
    used.dedup();
    assert_eq!(listed, used);
    assert!(!code.iter().any(|line| line.starts_with("# ")), "rustdoc hides a line");
}
