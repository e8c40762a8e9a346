//! Checks that links in Markdown files lead to existing files and headings of this repository.

use crate::source::{File, line_of};

/// Checks the links of all pages. `exists` says whether there is a file or folder at a path.
pub(crate) fn check(pages: &[File], exists: impl Fn(&str) -> bool) -> Vec<String> {
    let mut complaints = Vec::new();
    for page in pages {
        let prose = without_code_spans(&without_fences(&page.text));
        for (at, link) in links(&prose) {
            if let Some(problem) = check_link(&page.path, link, pages, &exists) {
                complaints.push(format!(
                    "{}:{}: {link}: {problem}",
                    page.path,
                    line_of(&prose, at)
                ));
            }
        }
    }
    complaints
}

/// Returns the problem of one link on the page `from`, if it has one.
fn check_link(
    from: &str,
    link: &str,
    pages: &[File],
    exists: impl Fn(&str) -> bool,
) -> Option<String> {
    let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
    let path = match target {
        // Other sites, and rustdoc paths such as `crate::guide`.
        _ if target.contains(':') => return None,
        "" => Some(from.to_owned()),
        _ => resolve(from, target),
    };
    let Some(path) = path.filter(|path| exists(path)) else {
        return Some("no such file; correct the link".into());
    };
    let page = pages.iter().find(|page| page.path == path)?;
    let anchors = anchors(&page.text);
    (!anchor.is_empty() && !anchors.iter().any(|known| known == anchor))
        .then(|| format!("no such heading; {path} has {}", anchors.join(", ")))
}

/// Returns the path from the root for a link on the page `from`, unless it leaves the repository.
fn resolve(from: &str, target: &str) -> Option<String> {
    let base = if target.starts_with('/') { "" } else { from };
    let mut parts: Vec<&str> = base.split('/').collect();
    parts.pop();
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop()?,
            _ => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Returns the targets of inline links and reference definitions, with their positions.
fn links(prose: &str) -> Vec<(usize, &str)> {
    let is_definition = |at: usize| {
        let line = prose[..at].rsplit('\n').next().unwrap_or_default().trim_start();
        line.starts_with('[') && !line.starts_with("[^") && !line.contains(']')
    };
    let inline = prose.match_indices("](");
    let definitions = prose.match_indices("]:").filter(|(at, _)| is_definition(*at));
    let marked = inline.chain(definitions).map(|(at, mark)| {
        prose.len() - prose[at + mark.len()..].trim_start_matches([' ', '\n', '<']).len()
    });
    let link =
        |at: usize| (at, prose[at..].split([' ', '\n', ')', '>', '"']).next().unwrap_or_default());
    marked.map(link).collect()
}

/// Returns the anchors that GitHub gives to the headings of a page.
pub(crate) fn anchors(text: &str) -> Vec<String> {
    let mut anchors = Vec::new();
    for line in without_fences(text).lines().filter(|line| line.starts_with('#')) {
        let Some(heading) = line.trim_start_matches('#').strip_prefix(' ') else { continue };
        let is_kept = |c: &char| c.is_alphanumeric() || ['-', '_', ' '].contains(c);
        let slug: String = heading.trim().to_lowercase().chars().filter(is_kept).collect();
        let slug = slug.replace(' ', "-");
        // Repeated headings are numbered.
        let (mut anchor, mut repeats) = (slug.clone(), 0);
        while anchors.contains(&anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
        anchors.push(anchor);
    }
    anchors
}

/// Empties the lines of fenced code blocks.
pub(crate) fn without_fences(text: &str) -> String {
    let mut open_fence = None;
    let mut prose = String::new();
    for line in text.lines() {
        let ticks = line.trim_start().bytes().take_while(|byte| *byte == b'`').count();
        match open_fence {
            None if ticks >= 3 => open_fence = Some(ticks),
            None => prose.push_str(line),
            Some(opened) if ticks >= opened => open_fence = None,
            Some(_) => {}
        }
        prose.push('\n');
    }
    prose
}

/// Removes inline code, but keeps its line breaks.
fn without_code_spans(text: &str) -> String {
    let (mut prose, mut rest) = (String::new(), text);
    while let Some(start) = rest.find('`') {
        prose.push_str(&rest[..start]);
        let after = rest[start..].trim_start_matches('`');
        let ticks = &rest[start..rest.len() - after.len()];
        // A span ends within its paragraph. Otherwise the backticks are literal.
        let span = after.split_once(ticks).filter(|(code, _)| !code.contains("\n\n"));
        let (code, remainder) = span.unwrap_or(("", after));
        prose.extend(code.matches('\n'));
        rest = remainder;
    }
    prose + rest
}

/// Returns the complaints about the page `docs/a.md` in a small repository.
#[cfg(test)]
fn complaints(text: &str) -> Vec<String> {
    let readme = "# Title\n## `SET`, and so on\n## Title\n```sh\n# Comment\n```\n";
    let pages = [File::new("docs/a.md", text), File::new("README.md", readme)];
    check(&pages, |path| ["README.md", "docs", "docs/a.md", "docs/b.rs"].contains(&path))
}

#[test]
fn broken_links_are_found() {
    for bad in [
        "[x](README.md)",
        "![x](c.png \"title\")",
        "[`x`\ny](../../README.md)",
        "[x]: c.md",
        "[`x`]: <c.md>",
        "[x](#title)",
        "[x](../README.md#comment)",
        "[x](../README.md#title-2)",
        "A lone ` here.\n\n[x](c.md) and `code`",
    ] {
        assert_eq!(complaints(bad).len(), 1, "{bad}: {:?}", complaints(bad));
    }
    let found = complaints("```text\nx\n```\n`a\nb` [x](c.md)");
    assert_eq!(found, ["docs/a.md:5: c.md: no such file; correct the link"]);
}

#[test]
fn working_links_and_code_are_accepted() {
    for good in [
        "[x](b.rs#L3), [y](./a.md), [z](../docs/) and [w](/README.md)",
        "[x]: ../README.md#set-and-so-on",
        "# Here\n[x](#here) [y](../README.md#title-1)",
        "[x](https://example.org/c.md) [y](crate::guide)",
        "`[x](c.md)` and ``a ` [x](c.md)``\n````text\n```\n[x](c.md)\n````",
        "As in [x]: no definition.\n[^note]: A footnote.",
    ] {
        assert_eq!(complaints(good), [""; 0], "{good}");
    }
}
