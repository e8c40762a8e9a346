//! `--invariant` and `--mapping`: reads a file of properties, or the files of a specification.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shell_word;
use crate::cli::shell::text_file::TextFile;
use quorate_formula::whole::{self, Kind};
use quorate_specification::carrying;
use quorate_specification::custom::{Properties, Refused};
use std::collections::BTreeSet;
use std::fs::Metadata;
use std::path::{Path, PathBuf};

const FILE: TextFile =
    TextFile { what: "properties in TLA+", remedy: "quorate help check", max_bytes: 1 << 20 };

const MODULE: TextFile = TextFile {
    what: "the module of the configuration",
    remedy: "a file with the line `EXTENDS Name`, if your module has another name",
    ..FILE
};

const EXTENDED: TextFile = TextFile {
    what: "a module that the specification extends",
    remedy: "a copy of it in this folder",
    ..FILE
};

/// The options that all checking commands share.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Invariants {
    /// Also check the properties in this file, written in a subset of TLA+, or those that this .cfg
    /// file of TLC names; only check and ci take temporal formulas
    #[arg(long, value_name = "FILE")]
    invariant: Option<PathBuf>,
    /// Replace names of the specification by the definitions in this file, such as Primary == Leader
    #[arg(long, value_name = "FILE", requires = "invariant")]
    mapping: Option<PathBuf>,
}

impl Invariants {
    pub(crate) const fn is_given(&self) -> bool {
        self.invariant.is_some()
    }

    /// Returns the files that the options name, and the modules of a configuration. Reads no pipe,
    /// so it misses the modules that only a pipe extends.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let configurations = self.invariant.iter().filter(|file| is_configuration(file));
        let read = |kind: &TextFile, file: &Path| match is_pipe(file) {
            true => Ok(String::new()),
            false => kind.read_lossy(file),
        };
        let modules = configurations.flat_map(|file| modules(file, read).unwrap_or_default());
        let named = self.invariant.iter().chain(&self.mapping).cloned();
        named.chain(modules.map(|(file, _)| file)).collect()
    }

    /// Returns one of the [files](Invariants::files) that can be read only once, if there is one.
    pub(crate) fn pipe(&self) -> Option<PathBuf> {
        self.files().into_iter().find(|file| is_pipe(file))
    }

    /// Reads the properties. Without a file, there are none.
    pub(crate) fn load(&self) -> Result<Properties, Failure> {
        let Some(file) = &self.invariant else { return Ok(Properties::default()) };
        if is_configuration(file) {
            let text = FILE.read_lossy(file)?;
            // A file of definitions may have any name. No configuration of TLC parses as one.
            if let (Ok(properties), None) = (Properties::parse(&text), &self.mapping)
                && !properties.is_empty()
            {
                return Ok(properties);
            }
            let text = self.bundle(file, &text)?;
            return Properties::parse(&text).map_err(|why| Failure::new(Exit::BadData, why));
        }
        let (text, configuration) = (FILE.read(file)?, file.with_extension("cfg"));
        let option = Invariants { invariant: Some(configuration.clone()), ..self.clone() }.option();
        let why = match Properties::parse(&text) {
            Err(_) if whole::describes_protocol(&text) && configuration.exists() => {
                format!("a whole specification; expected its configuration; try{option}")
            }
            Err(_) if whole::describes_protocol(&text) && is_pipe(file) => {
                "a whole specification; expected its configuration; save both in files, and name \
                 the .cfg file"
                    .to_owned()
            }
            Err(why) if whole::describes_protocol(&text) => {
                let advice = match Properties::parse(&self.bundle(&configuration, "")?) {
                    Err(Refused::Text(error))
                        if error.position.file() == Some(&name(&configuration)) =>
                    {
                        error.message
                    }
                    other => other.err().unwrap_or(why).to_string(),
                };
                format!("a whole specification, but {advice}; then try{option}")
            }
            _ if self.mapping.is_some() => {
                return Err(Failure::usage(format_args!(
                    "--mapping: expected a .cfg file for --invariant; move the definitions to the top of {}",
                    file.display()
                )));
            }
            Ok(properties) => return Ok(properties),
            Err(why) if configuration.exists() || !whole::extended(&text).is_empty() => {
                format!("{why} (other modules are read only with{option})")
            }
            Err(why) => why.to_string(),
        };
        Err(Failure::new(Exit::BadData, format_args!("{}: {why}", file.display())))
    }

    /// Returns a configuration, its modules and the mapping as one text.
    fn bundle(&self, configuration: &Path, text: &str) -> Result<String, Failure> {
        let mut bundle = Kind::Configuration.section(&name(configuration), text);
        for (file, text) in modules(configuration, TextFile::read_lossy)? {
            bundle += &Kind::Module.section(&name(&file), &text);
        }
        if let Some(file) = &self.mapping {
            let text = FILE.read_lossy(file)?;
            // A shell does not notice that the program in `<(...)` has failed.
            if is_pipe(file) && whole::lacks_definitions(&text) {
                let why = "no definition in this pipe; expected its program to succeed, and to \
                           write some; try without --mapping if you need none";
                return Err(Failure::new(Exit::BadData, format_args!("{}: {why}", file.display())));
            }
            bundle += &Kind::Mapping.section(&name(file), &text);
        }
        Ok(bundle)
    }

    /// Reads the properties for a command that cannot check liveness.
    pub(crate) fn load_safety(&self) -> Result<Properties, Failure> {
        only_safety(self.load()?)
    }

    /// Reads the properties for `simulate`, which must accept each file with which `ci` simulates.
    /// Temporal formulas become unchecked, unless the file has nothing else.
    pub(crate) fn load_for_simulation(&self) -> Result<Properties, Failure> {
        let mut custom = self.load()?;
        if custom.formulas().next().is_some() {
            custom.give_up_temporal();
        }
        only_safety(custom)
    }

    /// Returns the text of a scenario that carries the properties, if a file is given.
    pub(crate) fn put_into(&self, scenario: String) -> Result<String, Failure> {
        Ok(if self.is_given() { carrying(&scenario, &self.load()?) } else { scenario })
    }

    /// Returns the options as the end of a command, or an empty string.
    pub(crate) fn option(&self) -> String {
        let option = |(name, file): (&str, &Option<PathBuf>)| {
            Some(format!(" --{name} {}", shell_word(&file.as_ref()?.to_string_lossy())))
        };
        [("invariant", &self.invariant), ("mapping", &self.mapping)]
            .into_iter()
            .filter_map(option)
            .collect()
    }
}

/// Refuses temporal formulas, except those of a whole specification, which become unchecked.
fn only_safety(custom: Properties) -> Result<Properties, Failure> {
    let custom = custom.for_finite_runs();
    custom.must_be_safety().map_err(|refusal| Failure::new(Exit::BadData, refusal.why))?;
    Ok(custom)
}

fn is_configuration(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("cfg"))
}

/// Returns whether a second read of a file may return something else, as with a pipe or a terminal.
fn is_pipe(file: &Path) -> bool {
    let is_special = |metadata: Metadata| !metadata.is_file() && !metadata.is_dir();
    file.metadata().is_ok_and(is_special) && file != Path::new("/dev/null")
}

/// Returns the name without the folder, which is the same on each machine of a search.
fn name(file: &Path) -> String {
    file.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Reads the module beside a configuration, and all that it extends.
fn modules(
    configuration: &Path,
    read: fn(&TextFile, &Path) -> Result<String, Failure>,
) -> Result<Vec<(PathBuf, String)>, Failure> {
    let root = configuration.with_extension("tla");
    let (mut modules, mut seen) = (Vec::new(), BTreeSet::from([root.clone()]));
    let mut waiting = vec![(root, &MODULE)];
    while let Some((file, kind)) = waiting.pop() {
        let text = read(kind, &file)?;
        for module in whole::extended(&text) {
            let other = file.with_file_name(format!("{module}.tla"));
            if (other.exists() || !whole::is_library(&module)) && seen.insert(other.clone()) {
                waiting.push((other, &EXTENDED));
            }
        }
        modules.push((file, text));
    }
    Ok(modules)
}
