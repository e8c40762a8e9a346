//! Finds the known name that a word means, or resembles.

/// Words that mean yes and no.
const SYNONYMS: [(&str, &str); 4] =
    [("true", "yes"), ("on", "yes"), ("false", "no"), ("off", "no")];

/// Removes what people spell differently: case, and the separators between words.
fn folded(name: &str) -> String {
    name.to_lowercase().replace(['-', '_', ' '], "")
}

/// Returns whether a word is a name, in any spelling.
pub(crate) fn is_name(word: &str, name: &str) -> bool {
    let word = folded(word);
    word == folded(name) || SYNONYMS.contains(&(&word, name))
}

/// Returns the name that a word means. The exact spelling has precedence.
pub(crate) fn find_name<'a>(
    word: &str,
    names: impl IntoIterator<Item = &'a str> + Clone,
) -> Option<&'a str> {
    let exact = names.clone().into_iter().find(|name| *name == word);
    exact.or_else(|| names.into_iter().find(|name| is_name(word, name)))
}

/// Returns the name of which a word is probably a misspelling.
pub(crate) fn nearest_name<'a>(
    word: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let word = folded(word);
    let rated = names.into_iter().map(|name| (strsim::jaro_winkler(&word, &folded(name)), name));
    let similar = rated.filter(|(similarity, _)| *similarity > 0.8);
    similar.min_by(|(a, _), (b, _)| b.total_cmp(a)).map(|(_, name)| name)
}

#[test]
fn names_are_found_in_any_spelling() {
    let names = ["ElectionSafety", "in-flight", "In_Flight", "yes", "warn"];
    let found = ["election_safety", "IN FLIGHT", "In_Flight", "True", "off", ""];
    let expected = [Some(names[0]), Some(names[1]), Some(names[2]), Some("yes"), None, None];
    assert_eq!(found.map(|word| find_name(word, names)), expected);
    let nearest = ["WARNING", "elction-safty", "xml"].map(|word| nearest_name(word, names));
    assert_eq!(nearest, [Some("warn"), Some("ElectionSafety"), None]);
}
