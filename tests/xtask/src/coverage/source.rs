//! Finds functions and test code in source files that rustfmt has formatted.

/// The beginnings of the attributes of items that only tests compile.
const TEST_ATTRIBUTES: [&str; 3] = ["#[test]", "#[cfg(test)]", "#[cfg(all(test,"];

/// Reads a source file.
pub(super) fn read(path: &str) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{path}: {error}"))
}

/// Returns the name of the function that a line declares.
pub(super) fn declared(line: &str) -> Option<String> {
    let (qualifiers, rest) = line.split_once("fn ")?;
    let is_declaration = !qualifiers.contains(['/', '"', '=', '|']);
    let name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
    (is_declaration && !name.is_empty()).then(|| name.to_owned())
}

/// Returns whether a relative path names a file of tests or of their helpers.
pub(super) fn is_test_file(path: &str) -> bool {
    let mut modules = path.trim_end_matches(".rs").split('/');
    modules.any(|name| matches!(name, "tests" | "testing") || name.ends_with("_tests"))
}

/// Returns the line number and the name of each function that is not test code.
pub(super) fn functions(text: &str) -> Vec<(usize, String)> {
    let mut functions = Vec::new();
    let mut test_indentation = None;
    for (index, line) in text.lines().enumerate() {
        let code = line.trim_start();
        let indentation = line.len() - code.len();
        if let Some(outermost) = test_indentation {
            if indentation == outermost && code.ends_with(['}', ';', ',']) {
                test_indentation = None;
            }
        } else if TEST_ATTRIBUTES.iter().any(|attribute| code.starts_with(attribute)) {
            test_indentation = Some(indentation);
        } else if let Some(name) = declared(code) {
            functions.push((index + 1, name));
        }
    }
    functions
}

#[test]
fn test_code_ends_with_its_item() {
    let lines = [
        "#[cfg(test)]",
        "mod tests;",
        "fn first() {}",
        "#[cfg(all(test, unix))]",
        "mod more {",
        "    fn helper() {}",
        "    fn other_helper() {}",
        "}",
        "#[test]",
        "fn alone() {}",
        "fn last() {}",
    ];
    assert_eq!(functions(&lines.join("\n")), [(3, "first".into()), (11, "last".into())]);

    let paths = ["tests/a.rs", "a/panic_tests.rs", "testing.rs", "contests.rs"];
    assert_eq!(paths.map(is_test_file), [true, true, true, false]);
}
