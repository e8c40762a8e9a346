//! The owner of the command's verdicts.

use crate::source::File;

/// Finds code of the command that decides by itself whether unchecked properties prevent a pass.
pub(crate) fn check_verdicts(file: &File) -> Vec<String> {
    if !file.path.starts_with("src/cli/") {
        return Vec::new();
    }
    let code: String = file.product_code().split_whitespace().collect();
    let remedy = "ask Conclusion, or Properties::must_all_be_checked";
    let counts = ["unchecked().is_empty()", "unchecked().len()"];
    let found = counts.into_iter().filter(|count| code.contains(count));
    found.map(|count| format!("{}:1: `{count}`; {remedy}", file.path)).collect()
}

#[test]
fn own_rules_for_unchecked_properties_are_found() {
    let found = |text| check_verdicts(&File::new("src/cli/verify/a.rs", text)).len();
    assert_eq!(found("if custom\n.unchecked()\n.is_empty() { Exit::Holds }"), 1);
    assert_eq!(found("warn_of_unchecked(custom.unchecked());"), 0);
}
