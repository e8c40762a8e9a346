//! The packages that only CI compiles and tests.
//!
//! Each needs large dependencies for few tests, or is a tool that only later tiers use.

/// The names of the packages.
pub(crate) const PACKAGES: [&str; 5] = [
    "quorate-bench",
    "quorate-core-proof",
    "quorate-distributed",
    "quorate-fuzz",
    "quorate-redis-crate",
];

/// Returns the options of cargo that select all other packages.
pub(crate) fn select_others() -> Vec<String> {
    let mut options = vec!["--workspace".to_owned()];
    options.extend(PACKAGES.map(|package| format!("--exclude={package}")));
    options
}
