//! Checks that every page can be found, and that its links to a reference name a section.
//!
//! `tests/architecture` checks that the linked files and sections exist.

use crate::page::{Page, read};

/// The name of the index.
const INDEX: &str = "README";

/// The references in which a reader looks up one section. The others define one language or table.
const LOOKED_UP: [&str; 7] =
    ["command_line", "commands", "files", "formats", "http", "reports", "settings"];

/// Returns the texts between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &'a str, end: char) -> impl Iterator<Item = &'a str> {
    text.split(start).skip(1).filter_map(move |rest| Some(rest.split_once(end)?.0))
}

/// Returns the pages for which `src/lib.rs` declares a module.
fn modules() -> Vec<String> {
    let library = read("src/lib.rs");
    let (_, lists) = library.split_once("\npub mod guide {").expect("the lists of pages");
    let mut pages = Vec::new();
    for list in between(lists, "\"guide/", '}') {
        let (folder, names) = list.split_once("\":").expect("a folder and its pages");
        for name in names.split_whitespace() {
            pages.push(format!("{folder}{}", name.trim_end_matches(',')));
        }
    }
    pages
}

/// Returns what is wrong with the title, the code fences and the links of a page.
fn complaints(page: &Page) -> Vec<String> {
    let (prose, mut complaints) = (page.prose(), Vec::new());
    if !page.text.starts_with("# ") || prose.contains("\n# ") {
        complaints.push("expected one title, in the first line".to_owned());
    }
    if page.blocks().iter().any(|block| block.language.is_empty()) {
        complaints.push("a code block has no language, so rustdoc would compile it".into());
    }
    // The book rewrites only inline links.
    if prose.contains("][") {
        complaints.push("expected an inline link, such as [text](page.md#section)".into());
    }
    for target in between(&prose, "](", ')').filter(|_| page.name != INDEX) {
        if LOOKED_UP.iter().any(|name| target.ends_with(&format!("reference_{name}.md"))) {
            complaints.push(format!("the link to {target} names no section"));
        }
    }
    complaints.iter().map(|complaint| format!("{}.md: {complaint}", page.name)).collect()
}

#[test]
fn every_page_is_a_module_and_in_the_index() {
    let names = Page::all().into_iter().map(|page| page.name);
    let names: Vec<String> = names.filter(|name| name != INDEX).collect();
    assert_eq!(modules(), names, "src/lib.rs must list all pages, in order");
    let index = Page::named(INDEX).prose();
    for name in names {
        assert!(
            index
                .lines()
                .any(|line| line.starts_with("- [") && line.contains(&format!("]({name}.md)"))),
            "the index lacks {name}"
        );
    }
}

#[test]
fn pages_have_titles_and_working_links() {
    let all: Vec<String> = Page::all().iter().flat_map(complaints).collect();
    assert!(all.is_empty(), "{}", all.join("\n"));
}

#[test]
fn missing_titles_and_broken_links_are_found() {
    let count = |text: &str| complaints(&Page { name: "sample".into(), text: text.into() }).len();
    assert_eq!(count("# Title\n[a](tour.md), [b](reference_http.md#routes), `a[0][1]`\n"), 0);
    assert_eq!(count("No title\n"), 1);
    assert_eq!(count("# Title\n```\ncode\n```\n"), 1);
    assert_eq!(count("# Title\n[The tour][tour]\n\n[tour]: tour.md\n"), 1);
    assert_eq!(count("# Title\n[The routes](reference_http.md)\n"), 1);
}
