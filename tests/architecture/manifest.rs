//! Reads package names, dependencies, features and lints from a `Cargo.toml`.

use toml::de::{DeTable, DeValue};

/// A parsed `Cargo.toml`.
pub(crate) struct Manifest {
    /// Its path from the root of the workspace.
    pub(crate) path: String,
    text: &'static str,
    root: DeValue<'static>,
}

/// A dependency that a manifest declares.
pub(crate) struct Dependency<'a> {
    pub(crate) name: &'a str,
    pub(crate) line: usize,
    /// Whether only tests and examples use the dependency.
    pub(crate) is_for_tests: bool,
}

impl Manifest {
    /// Parses a manifest.
    pub(crate) fn parse(path: &str, text: &str) -> Manifest {
        // The parsed values borrow from the text, and the test process is short-lived.
        let text: &'static str = text.to_owned().leak();
        let table = DeTable::parse(text).unwrap_or_else(|error| panic!("{path}: {error}"));
        Manifest { path: path.into(), text, root: DeValue::Table(table.into_inner()) }
    }

    /// Returns the value of a dotted key, such as `package.name`.
    fn get(&self, key: &str) -> Option<&DeValue<'static>> {
        key.split('.').try_fold(&self.root, |value, part| Some(value.get(part)?.get_ref()))
    }

    /// Returns the value of a dotted key, if it is a string.
    pub(crate) fn string(&self, key: &str) -> Option<&str> {
        self.get(key)?.as_str()
    }

    /// Returns the name of the package. A virtual manifest has none.
    pub(crate) fn package(&self) -> Option<&str> {
        self.string("package.name")
    }

    /// Returns the folder of the manifest with a trailing slash. The root is an empty string.
    fn folder(&self) -> &str {
        self.path.strip_suffix("Cargo.toml").unwrap_or(&self.path)
    }

    /// Returns the number of the line with the byte at this offset.
    fn line_at(&self, offset: usize) -> usize {
        self.text[..offset].split('\n').count()
    }

    /// Returns the dependencies of the package on all platforms, in the order of the file.
    pub(crate) fn dependencies(&self) -> Vec<Dependency<'_>> {
        let targets = self.get("target").and_then(DeValue::as_table).into_iter().flatten();
        let mut found = Vec::new();
        for platform in targets.map(|(_, target)| target.get_ref()).chain([&self.root]) {
            for kind in ["dependencies", "dev-dependencies", "build-dependencies"] {
                let table = platform.get(kind).and_then(|table| table.get_ref().as_table());
                for (key, value) in table.into_iter().flatten() {
                    let package = value.get_ref().get("package");
                    let renamed = package.and_then(|name| name.get_ref().as_str());
                    found.push(Dependency {
                        name: renamed.unwrap_or(key.get_ref().as_ref()),
                        line: self.line_at(key.span().start),
                        is_for_tests: kind == "dev-dependencies",
                    });
                }
            }
        }
        found.sort_by_key(|dependency| dependency.line);
        found
    }
}

/// Returns the manifest of the crate that a file belongs to.
pub(crate) fn owner<'a>(manifests: &'a [Manifest], path: &str) -> Option<&'a Manifest> {
    let packages = manifests.iter().filter(|manifest| manifest.package().is_some());
    packages
        .filter(|manifest| path.starts_with(manifest.folder()))
        .max_by_key(|manifest| manifest.folder().len())
}

/// Checks that each package forbids unsafe code, by the lints of the workspace or by its own.
pub(crate) fn check_unsafe_is_forbidden(manifests: &[Manifest]) -> Vec<String> {
    let root = manifests.iter().find(|manifest| manifest.path == "Cargo.toml");
    let forbids = |manifest: &Manifest, lints: &str| {
        let keys = ["unsafe_code", "unsafe_code.level"];
        keys.iter().any(|key| manifest.string(&format!("{lints}.{key}")) == Some("forbid"))
    };
    let by_workspace = root.is_some_and(|root| forbids(root, "workspace.lints.rust"));
    let packages = manifests.iter().filter(|manifest| manifest.package().is_some());
    packages
        .filter(|m| {
            !(by_workspace && m.get("lints.workspace").and_then(DeValue::as_bool) == Some(true))
        })
        .filter(|m| !forbids(m, "lints.rust"))
        .map(|m| format!("{}:1: does not forbid unsafe code; add [lints] workspace = true", m.path))
        .collect()
}

/// Finds the features that name a dev-dependency. `cargo install` resolves no dev-dependencies, and
/// then refuses the package. `cargo build` and `cargo package` accept it.
pub(crate) fn check_features(manifest: &Manifest) -> Vec<String> {
    let dependencies = manifest.dependencies();
    let is_only_for_tests = |name: &str| {
        let mut uses = dependencies.iter().filter(|dependency| dependency.name == name).peekable();
        uses.peek().is_some() && uses.all(|dependency| dependency.is_for_tests)
    };

    let mut complaints = Vec::new();
    for (feature, items) in
        manifest.get("features").and_then(DeValue::as_table).into_iter().flatten()
    {
        for item in items.get_ref().as_array().into_iter().flatten() {
            // Only the forms `crate/feature` and `crate?/feature` can name a dev-dependency.
            let text = item.get_ref().as_str().unwrap_or_default();
            let Some((name, _)) = text.split_once('/') else { continue };
            if is_only_for_tests(name.trim_end_matches('?')) {
                complaints.push(format!(
                    "{}:{}: the feature {feature} names a dev-dependency, which breaks cargo \
                     install; remove {text:?}",
                    manifest.path,
                    manifest.line_at(item.span().start),
                ));
            }
        }
    }
    complaints
}

#[test]
fn features_that_name_a_dev_dependency_are_found() {
    let complaints = |item: &str| {
        let text = format!(
            "[features]\nservers = [\"{item}\"]\n\
             [dependencies]\nboth = \"1\"\n\
             [dev-dependencies]\nboth = \"1\"\nsupport = \"1\""
        );
        check_features(&Manifest::parse("Cargo.toml", &text))
    };
    for item in ["support/servers", "support?/servers"] {
        assert!(complaints(item)[0].starts_with("Cargo.toml:2: the feature servers"), "{item}");
    }
    for item in ["both/std", "dep:both", "other_feature"] {
        assert_eq!(complaints(item), Vec::<String>::new());
    }
}

#[test]
fn packages_and_dependencies_are_read() {
    let text = "\
[workspace]
members = [
    \"a\", # the first
    \"b\",
]
[workspace.dependencies]
hidden = \"1\"

[package]
name = \"quorate-core\"

[dependencies]
serde.workspace = true
alias = { version = \"1\", package = \"other\" }

[dev-dependencies]
proptest.workspace = true

[target.'cfg(unix)'.dependencies]
unix = \"1\"

[dependencies.long]
version = \"1\"
optional = true
";
    let manifest = Manifest::parse("src/core/Cargo.toml", text);
    assert_eq!(manifest.package(), Some("quorate-core"));
    assert_eq!(manifest.folder(), "src/core/");
    assert_eq!(manifest.string("workspace.dependencies.hidden"), Some("1"));
    let found = manifest.dependencies();
    let names: Vec<_> = found.iter().map(|d| (d.name, d.is_for_tests, d.line)).collect();
    let expected = [
        ("serde", false, 13),
        ("other", false, 14),
        ("proptest", true, 17),
        ("unix", false, 20),
        ("long", false, 22),
    ];
    assert_eq!(names, expected);
}

#[test]
fn packages_that_allow_unsafe_code_are_found() {
    let root = "[workspace.lints.rust]\nunsafe_code = \"forbid\"";
    let with = |root: &str, member: &str| {
        let member = format!("[package]\nname = \"m\"\n{member}");
        let manifests =
            [Manifest::parse("Cargo.toml", root), Manifest::parse("m/Cargo.toml", &member)];
        check_unsafe_is_forbidden(&manifests).len()
    };
    assert_eq!(with(root, "[lints]\nworkspace = true"), 0);
    assert_eq!(with("", "[lints.rust]\nunsafe_code = \"forbid\""), 0);
    assert_eq!(with("", "[lints]\nworkspace = true"), 1);
    assert_eq!(with(root, ""), 1);
    assert_eq!(with(root, "[lints.rust]\nunsafe_code = \"deny\""), 1);
}
