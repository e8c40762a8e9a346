//! Selects the steps of each tier from the arguments of `cargo xtask test`.

use crate::named_tests::NAME_OPTION;
use crate::step::Step;
use crate::steps::{self, CI, FULL, QUICK, QUICK_WITHOUT_SERVER};

/// Selects the test command without the full server.
pub(crate) const WITHOUT_SERVER_OPTION: &str = "--without-server";

/// Selects the steps that CI runs after the test command.
pub(crate) const CI_OPTION: &str = "--ci";

/// Selects all tiers.
pub(crate) const ALL_OPTION: &str = "--all";

/// Lets `--all` repeat the steps that have passed.
pub(crate) const AGAIN_OPTION: &str = "--again";

/// The selected steps of each tier.
pub(crate) struct Selection {
    pub(crate) quick: Vec<&'static Step>,
    /// The steps that replace `quick` if the full server is left out.
    pub(crate) without_server: Vec<&'static Step>,
    pub(crate) ci: Vec<&'static Step>,
    pub(crate) full: Vec<&'static Step>,
    /// Whether the run records what has passed, and skips what an earlier run has recorded.
    pub(crate) resumes: bool,
    /// Whether the selected steps run even if they have passed.
    is_again: bool,
}

impl Selection {
    /// Selects steps by options and names.
    ///
    /// A name selects a step with the sizes that CI runs, or with all sizes if `--all` is given.
    pub(crate) fn parse(arguments: &[String]) -> Result<Selection, String> {
        let (options, names): (Vec<&str>, Vec<&str>) =
            arguments.iter().map(String::as_str).partition(|word| word.starts_with('-'));
        if let Some(unknown) = names.iter().find(|name| !steps::names().contains(name)) {
            let known = steps::names().join(", ");
            return Err(format!(
                "step: {unknown:?}; expected one of {known}; \
                 to select tests, use {NAME_OPTION} {unknown}"
            ));
        }
        let named = |tier: &'static [Step]| {
            Vec::from_iter(
                tier.iter().filter(|step| names.is_empty() || names.contains(&step.name)),
            )
        };
        let mut quick = named(QUICK);
        let mut without_server = Vec::new();
        let mut ci = named(CI);
        let mut full = named(FULL);

        match (&options[..], &names[..]) {
            ([], []) => {
                ci.clear();
                full.clear();
            }
            ([], _) => {
                full.retain(|step| QUICK.iter().chain(CI).all(|other| other.name != step.name))
            }
            ([WITHOUT_SERVER_OPTION], _) => {
                without_server = named(QUICK_WITHOUT_SERVER);
                quick.clear();
                ci.clear();
                full.clear();
            }
            ([CI_OPTION], _) => {
                quick.clear();
                full.clear();
            }
            ([ALL_OPTION] | [ALL_OPTION, AGAIN_OPTION] | [AGAIN_OPTION, ALL_OPTION], _) => {}
            _ => {
                let options = options.join(" ");
                let expected = format!(
                    "{WITHOUT_SERVER_OPTION}, {CI_OPTION}, {ALL_OPTION}, or {ALL_OPTION} {AGAIN_OPTION}"
                );
                return Err(format!(
                    "option: {options:?}; expected {expected}; to select tests, use {NAME_OPTION} TEXT"
                ));
            }
        }

        let resumes = options.contains(&ALL_OPTION);
        let is_again = options.contains(&AGAIN_OPTION);
        let selection = Selection { quick, without_server, ci, full, resumes, is_again };
        match names.iter().find(|name| selection.steps().all(|step| step.name != **name)) {
            Some(name) => {
                Err(format!("step: {name:?} has no part in {}; omit the option", options.join(" ")))
            }
            None => Ok(selection),
        }
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &'static Step> {
        [&self.quick, &self.without_server, &self.ci, &self.full].into_iter().flatten().copied()
    }

    /// Returns whether an earlier result of a step, or of one of its parts, still counts.
    pub(crate) fn keeps(&self, part: &str) -> bool {
        !self.is_again || self.steps().all(|step| part.split(':').next() != Some(step.name))
    }
}

#[cfg(test)]
mod tests {
    use super::Selection;

    fn parse(line: &str) -> Result<Selection, String> {
        Selection::parse(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    fn names(line: &str) -> Result<String, String> {
        Ok(parse(line)?.steps().map(|step| step.name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn options_and_names_select_tiers() {
        assert_eq!(names("").unwrap(), "tests loom models servers");
        assert_eq!(names("--without-server").unwrap(), "tests loom models");
        assert!(
            names("--without-server servers").is_err() && names("--without-server --ci").is_err()
        );
        assert_eq!(names("models api").unwrap(), "models models api");
        assert_eq!(names("--ci models").unwrap(), "models");
        assert_eq!(names("models --all").unwrap(), "models models models");
        let in_ci = format!("{} {}", names("").unwrap(), names("--ci").unwrap());
        assert!(names("--all").unwrap().starts_with(&in_ci));
        for wrong in ["--al", "--ci --all", "--ci api", "modles", "--again", "--ci --again"] {
            assert!(names(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn only_all_resumes_and_again_forgets_the_selected_steps() {
        let resumes = ["", "--ci", "api", "--all"].map(|line| parse(line).unwrap().resumes);
        assert_eq!(resumes, [false, false, false, true]);
        let parts = ["redis: second tier", "redis-py: second tier", "mutations: a"];
        let kept = |line| parts.map(|part| parse(line).unwrap().keeps(part));
        assert_eq!(kept("--all redis"), [true; 3]);
        assert_eq!(kept("--all --again redis"), [false, true, true]);
        assert_eq!(kept("--again --all"), [false; 3]);
    }
}
