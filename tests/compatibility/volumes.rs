//! The volumes of `compose.yaml`. After a change of their names, Docker would create empty volumes,
//! and the servers would bootstrap a new cluster beside the user's data.

use crate::facts::Facts;
use crate::release::Release;

#[test]
fn each_service_keeps_its_volume_by_default() {
    let compose = include_str!("../../compose.yaml");
    let release = Release::previous();
    release.list("surface/volumes.txt").must_hold(|section| volumes(compose, &section.request));
}

#[test]
fn a_variable_in_a_name_takes_its_default() {
    let start = "services:\n  a:\n    volumes: [\"data:/data\"]\nvolumes:\n  data:";
    for name in [" { name: \"${PREFIX:-my}-data\" }", "\n    name: ${A:-my}-${B:-data}"] {
        let found = volumes(&format!("{start}{name}"), "a");
        assert_eq!(found, Facts::from(["volume my-data".to_owned()]), "{name}");
    }
}

/// Describes the named volumes that a service mounts if no variable is set.
fn volumes(compose: &str, service: &str) -> Facts {
    let compose = with_defaults(compose);
    let mut facts = Facts::new();
    for mount in words_under(&compose, &["services", service, "volumes"]) {
        if let Some((key, _)) = mount.split_once(':')
            && let ["name:", name, ..] = words_under(&compose, &["volumes", key])[..]
        {
            facts.insert(format!("volume {name}"));
        }
    }
    facts
}

/// Replaces each `${VARIABLE:-DEFAULT}` by its default, and any other variable by nothing.
fn with_defaults(text: &str) -> String {
    let mut parts = text.split("${");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (variable, rest) = part.split_once('}').expect("the end of a variable");
        result.extend(variable.split_once(":-").map(|(_, default)| default));
        result.push_str(rest);
    }
    result
}

/// Returns the words of the value at a path of keys, in YAML that is indented by two spaces.
fn words_under<'a>(yaml: &'a str, path: &[&str]) -> Vec<&'a str> {
    let mut keys = Vec::new();
    let mut words = Vec::new();
    for line in yaml.lines() {
        let content = line.trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let (key, value) = content.split_once(':').unwrap_or((content, ""));
        keys.truncate((line.len() - content.len()) / 2);
        keys.push(key);

        if keys.starts_with(path) {
            let text = if keys == path { value } else { content };
            words.extend(text.split([' ', ',', '"', '\'', '[', ']', '{', '}']));
        }
    }
    words.retain(|word| !word.is_empty());
    words
}
