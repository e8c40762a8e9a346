//! Reads the workspace, and separates code from comments and strings.

use crate::manifest::Manifest;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// A file of the workspace.
pub(crate) struct File {
    /// The path from the root of the workspace, with forward slashes.
    pub(crate) path: String,
    pub(crate) text: String,
    /// The text of a Rust file with spaces instead of comments and strings. Positions are the same.
    pub(crate) code: String,
}

impl File {
    /// Creates a file with the given text.
    pub(crate) fn new(path: &str, text: &str) -> File {
        let code = if path.ends_with(".rs") { blank(text) } else { String::new() };
        File { path: path.into(), text: text.into(), code }
    }

    /// Returns whether the whole file is test code.
    pub(crate) fn is_test(&self) -> bool {
        let parts: Vec<&str> = self.path.split('/').collect();
        let is_test_name = |name: &str| name == "tests.rs" || name.ends_with("_tests.rs");
        let folders = &parts[..parts.len() - 1];
        // xtask is a program in the folder of tests.
        let in_tests = folders.contains(&"tests") && !self.path.starts_with("tests/xtask/");
        in_tests || parts.last().is_some_and(|name| is_test_name(name))
    }

    /// Returns the code without the modules that are compiled only for tests.
    pub(crate) fn product_code(&self) -> String {
        if self.is_test() { String::new() } else { without_test_modules(&self.code) }
    }
}

/// The files that the rules check.
pub(crate) struct Workspace {
    /// The manifests of the root package and of every member.
    pub(crate) manifests: Vec<Manifest>,
    pub(crate) rust: Vec<File>,
}

impl Workspace {
    /// Returns the workspace that this test belongs to. All tests share one copy.
    pub(crate) fn get() -> &'static Workspace {
        static WORKSPACE: LazyLock<Workspace> = LazyLock::new(Workspace::read);
        &WORKSPACE
    }

    fn read() -> Workspace {
        let paths = all_paths();
        let is_manifest = |path: &&String| *path == "Cargo.toml" || path.ends_with("/Cargo.toml");
        let manifests = paths.iter().filter(is_manifest);
        let rust = files_with(".rs");
        assert!(rust.len() > 10, "found only {} Rust files; the walk is broken", rust.len());
        Workspace {
            manifests: manifests.map(|path| Manifest::parse(path, &read_file(path))).collect(),
            rust,
        }
    }

    /// Returns the texts that describe the abstract protocol outside the core, with their places.
    pub(crate) fn texts_about_actions(&self) -> Vec<(String, String)> {
        let spec = self.rust.iter().filter(|file| file.path.starts_with("models/specification/"));
        let mut texts = vec![(
            "models/specification".to_string(),
            spec.map(|f| f.product_code()).collect::<String>(),
        )];
        for path in all_paths() {
            if path.ends_with(".epr") || (path.starts_with("proofs/") && path.ends_with(".v")) {
                let text = read_file(&path);
                texts.push((path, text));
            }
        }
        texts
    }
}

/// Returns the files with this ending.
pub(crate) fn files_with(ending: &str) -> Vec<File> {
    let paths = all_paths().into_iter().filter(|path| path.ends_with(ending));
    paths.map(|path| File::new(&path, &read_file(&path))).collect()
}

/// Returns the text of a file of the workspace.
pub(crate) fn read_file(path: &str) -> String {
    let full = root().join(path);
    fs::read_to_string(&full).unwrap_or_else(|error| panic!("{}: {error}", full.display()))
}

/// Returns whether the workspace has this file or folder.
pub(crate) fn exists(path: &str) -> bool {
    root().join(path).exists()
}

/// Returns the root of the workspace. It may have moved since this test was compiled.
fn root() -> PathBuf {
    let now = std::env::var_os("CARGO_MANIFEST_DIR");
    now.map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")), PathBuf::from)
}

/// Returns the paths of all files, except build output, npm packages, and hidden files other than
/// those for GitHub.
pub(crate) fn all_paths() -> Vec<String> {
    let mut paths = Vec::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        let full = root().join(&folder);
        let entries = fs::read_dir(&full).unwrap_or_else(|e| panic!("{}: {e}", full.display()));
        for entry in entries.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_hidden = name.starts_with('.') && name != ".github";
            if is_hidden || name == "target" || name == "node_modules" {
                continue;
            }
            let path = folder.join(&name);
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(path);
            } else {
                paths.push(with_slashes(&path));
            }
        }
    }
    paths.sort();
    paths
}

fn with_slashes(path: &Path) -> String {
    let parts = path.components().map(|part| part.as_os_str().to_string_lossy());
    parts.collect::<Vec<_>>().join("/")
}

/// Returns the line of a position. The first line is 1.
pub(crate) fn line_of(text: &str, position: usize) -> usize {
    text.bytes().take(position).filter(|byte| *byte == b'\n').count() + 1
}

/// Returns the positions of an identifier, but not of longer identifiers that contain it.
pub(crate) fn find_word(code: &str, word: &str) -> Vec<usize> {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    let stands_alone = |at: usize| {
        let before = code[..at].chars().next_back();
        let after = code[at + word.len()..].chars().next();
        !before.is_some_and(is_part) && !after.is_some_and(is_part)
    };
    code.match_indices(word).map(|(at, _)| at).filter(|at| stands_alone(*at)).collect()
}

/// Replaces comments, strings and characters by spaces. All line breaks and positions stay.
pub(crate) fn blank(text: &str) -> String {
    let mut code = text.as_bytes().to_vec();
    for part in opaque_parts(text) {
        for byte in code[part].iter_mut().filter(|byte| **byte != b'\n') {
            *byte = b' ';
        }
    }
    // Only whole comments and strings were replaced, so what remains is text.
    String::from_utf8(code).unwrap_or_else(|error| panic!("blanking broke the text: {error}"))
}

/// Returns the positions of all comments, strings and characters.
fn opaque_parts(text: &str) -> Vec<Range<usize>> {
    let bytes = text.as_bytes();
    let mut parts = Vec::new();
    let mut at = 0;
    while at < bytes.len() {
        let end = opaque_end(bytes, at);
        if end > at {
            parts.push(at..end);
        }
        at = end.max(at + 1);
    }
    parts
}

/// Returns the end of the comment, string or character at a position, or else the position.
fn opaque_end(bytes: &[u8], at: usize) -> usize {
    let rest = &bytes[at..];
    let in_word = at > 0 && (bytes[at - 1].is_ascii_alphanumeric() || bytes[at - 1] == b'_');
    let length = if rest.starts_with(b"//") {
        rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len())
    } else if rest.starts_with(b"/*") {
        block_comment(rest)
    } else if rest.starts_with(b"\"") {
        quoted(rest, b'"')
    } else if rest.starts_with(b"'") {
        character(rest)
    } else if !in_word {
        prefixed_string(rest)
    } else {
        0
    };
    at + length
}

/// Returns the length of a block comment. Block comments nest.
fn block_comment(rest: &[u8]) -> usize {
    let (mut depth, mut at) = (0, 0);
    while at < rest.len() {
        if rest[at..].starts_with(b"/*") {
            (depth, at) = (depth + 1, at + 2);
        } else if rest[at..].starts_with(b"*/") {
            (depth, at) = (depth - 1, at + 2);
            if depth == 0 {
                return at;
            }
        } else {
            at += 1;
        }
    }
    rest.len()
}

/// Returns the length of a string or character with backslash escapes, from its opening quote.
fn quoted(rest: &[u8], quote: u8) -> usize {
    let mut at = 1;
    while at < rest.len() && rest[at] != quote {
        at += if rest[at] == b'\\' { 2 } else { 1 };
    }
    (at + 1).min(rest.len())
}

/// Returns the length of a character, or zero for a lifetime, which has no closing quote.
fn character(rest: &[u8]) -> usize {
    if rest.get(1) == Some(&b'\\') {
        return quoted(rest, b'\'');
    }
    let first = String::from_utf8_lossy(&rest[1..rest.len().min(5)]);
    let width = first.chars().next().map_or(0, char::len_utf8);
    if rest.get(1 + width) == Some(&b'\'') { width + 2 } else { 0 }
}

/// Returns the length of a raw, byte or C string with its prefix, or zero.
fn prefixed_string(rest: &[u8]) -> usize {
    let prefix = rest.iter().take_while(|byte| matches!(byte, b'r' | b'b' | b'c')).count();
    let hashes = rest[prefix..].iter().take_while(|byte| **byte == b'#').count();
    if prefix == 0 || prefix > 2 || rest.get(prefix + hashes) != Some(&b'"') {
        return 0;
    }
    if !rest[..prefix].contains(&b'r') {
        return if hashes == 0 { prefix + quoted(&rest[prefix..], b'"') } else { 0 };
    }
    let begin = prefix + hashes + 1;
    let closing = format!("\"{}", "#".repeat(hashes));
    let end = rest[begin..].windows(closing.len()).position(|w| w == closing.as_bytes());
    end.map_or(rest.len(), |end| begin + end + closing.len())
}

/// Replaces all items that are compiled only for tests by spaces.
pub(crate) fn without_test_modules(code: &str) -> String {
    const MARK: &str = "#[cfg(test)]";
    let mut kept = String::with_capacity(code.len());
    let mut rest = code;
    while let Some(at) = rest.find(MARK) {
        let (before, marked) = rest.split_at(at);
        kept.push_str(before);
        let end = item_end(marked);
        kept.extend(marked[..end].chars().map(|c| if c == '\n' { '\n' } else { ' ' }));
        rest = &marked[end..];
    }
    kept.push_str(rest);
    kept
}

/// Returns the end of the first item in blanked code: its semicolon or closing brace.
fn item_end(code: &str) -> usize {
    let (mut nested, mut braces) = (0_usize, 0_usize);
    for (at, character) in code.char_indices() {
        match character {
            '(' | '[' => nested += 1,
            ')' | ']' => nested = nested.saturating_sub(1),
            ';' if nested == 0 && braces == 0 => return at + 1,
            '{' => braces += 1,
            '}' => {
                braces = braces.saturating_sub(1);
                if braces == 0 {
                    return at + 1;
                }
            }
            _ => {}
        }
    }
    code.len()
}

#[test]
fn blank_code_has_no_comments_and_strings() {
    let cases = [
        ("a // unsafe\nb", "a b"),
        ("a /* x /* y */ z */ b", "a b"),
        (r#"f("un\"safe") g"#, "f( ) g"),
        (r##"f(r#"un"safe"#) g"##, "f( ) g"),
        (r#"f(b"x", c"y", br"\") g"#, "f( , , ) g"),
        ("let c = '\"'; d", "let c = ; d"),
        (r"let c = '\''; d", "let c = ; d"),
        ("let c = 'ä'; d", "let c = ; d"),
        ("fn f<'a>(x: &'a str) {}", "fn f<'a>(x: &'a str) {}"),
        ("number\"x\"", "number"),
        ("r#type \"open", "r#type"),
    ];
    for (text, expected) in cases {
        let code = blank(text);
        assert_eq!(code.split_whitespace().collect::<Vec<_>>().join(" "), expected, "{text}");
        assert_eq!((code.len(), code.lines().count()), (text.len(), text.lines().count()));
    }
}

#[test]
fn product_code_has_no_test_modules() {
    let text = "fn a() {}\n#[cfg(test)]\nmod tests {\n fn b() {}\n}\nfn c() {}\n";
    let product = File::new("src/core/x.rs", text).product_code();
    assert!(product.contains("fn a") && product.contains("fn c") && !product.contains("fn b"));
    assert_eq!(product.lines().count(), text.lines().count());
    let outside = File::new("src/core/x.rs", "#[cfg(test)]\nmod tests;\nfn c() {}").product_code();
    assert!(outside.contains("fn c") && !outside.contains("mod tests"));
    assert!(File::new("src/core/tests.rs", "fn a() {}").product_code().is_empty());
    assert!(File::new("tests/rules/vote.rs", "").is_test());
    assert!(!File::new("tests/xtask/src/main.rs", "").is_test());
}

#[test]
fn find_word_ignores_longer_identifiers() {
    assert_eq!(find_word("rand randy operand rand", "rand"), [0, 19]);
    assert_eq!(line_of("a\nb\nc", 4), 3);
}
