//! Checks that each section which the manual of a release had can still be reached by its link.
//!
//! A section that moves leaves its anchor behind, under "On other pages".

use crate::links;
use crate::source::File;

/// The links to the sections of all releases, one in each line.
pub(crate) const RELEASED: &str = "tests/compatibility/anchors.txt";

/// Checks that each of the `released` links leads to a heading, or to an anchor in HTML.
pub(crate) fn check(released: &str, pages: &[File]) -> Vec<String> {
    let mut complaints = Vec::new();
    for link in released.lines() {
        let (path, anchor) = link.split_once('#').expect("a page and an anchor");
        let Some(page) = pages.iter().find(|page| page.path == path) else {
            complaints.push(format!("{path}: missing; a release has this page, so keep it"));
            continue;
        };

        let tag = format!("<a id=\"{anchor}\"></a>");
        let is_heading = links::anchors(&page.text).iter().any(|heading| heading == anchor);
        if !is_heading && !links::without_fences(&page.text).contains(&tag) {
            complaints.push(format!(
                "{path}: a release has the section #{anchor}; add {tag} where its content is now, \
                 or with a link under \"On other pages\""
            ));
        }
    }
    complaints
}

#[test]
fn lost_sections_and_pages_are_found() {
    let text = "# Title\n## Kept\n- <a id=\"moved\"></a>[Moved](b.md)\n```text\n## Code\n```\n";
    let pages = [File::new("a.md", text)];
    assert_eq!(check("a.md#kept\na.md#moved\n", &pages), [""; 0]);
    for lost in ["a.md#lost", "a.md#code", "a.md#move", "b.md#kept"] {
        assert_eq!(check(lost, &pages).len(), 1, "{lost}");
    }
}
