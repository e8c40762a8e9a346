//! Command lines with paths, which may contain spaces and quotes.

use std::path::Path;

/// Returns a path as one word, for a shell or for [`words`].
pub fn quoted(path: &Path) -> String {
    let path = path.to_str().expect("valid UTF-8");
    format!("'{}'", path.replace('\'', r"'\''"))
}

/// Splits a command line as a shell does. Only quotes and backslashes are special.
pub fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut is_quoted = false;
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            '\'' => {
                is_quoted = !is_quoted;
                // Empty quotes are a word too.
                word.get_or_insert_default();
            }
            '"' if !is_quoted => {
                let text = double_quoted(&mut characters);
                let text = text.unwrap_or_else(|| panic!("an unclosed quote in {line:?}"));
                word.get_or_insert_default().push_str(&text);
            }
            '\\' if !is_quoted => word.get_or_insert_default().extend(characters.next()),
            ' ' | '\t' | '\n' if !is_quoted => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    assert!(!is_quoted, "an unclosed quote in {line:?}");
    words.extend(word);
    words
}

/// Reads up to the closing double quote. A backslash stays, except before a special character.
fn double_quoted(characters: &mut impl Iterator<Item = char>) -> Option<String> {
    let mut text = String::new();
    loop {
        match characters.next()? {
            '"' => return Some(text),
            '\\' => match characters.next()? {
                '\n' => {}
                special @ ('"' | '\\' | '$' | '`') => text.push(special),
                other => text.extend(['\\', other]),
            },
            other => text.push(other),
        }
    }
}

#[test]
fn double_quotes_keep_the_primes_and_backslashes_of_a_formula() {
    let formula = "\\E i \\in Server :\n  /\\ log'[i] # log[i]";
    assert_eq!(words(&format!("--until \"{formula}\" -v")), ["--until", formula, "-v"]);
    assert_eq!(words(r#""a\"b\\" '"'"#), [r#"a"b\"#, "\""]);
}

#[test]
fn a_quoted_path_stays_one_word() {
    for path in ["plain", "My Projects/é", r"it's a\b $HOME", ""] {
        let line = format!("log  {} --help\n", quoted(Path::new(path)));
        assert_eq!(words(&line), ["log", path, "--help"]);
    }
}
