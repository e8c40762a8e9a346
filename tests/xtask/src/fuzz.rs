//! `cargo xtask fuzz`: runs the targets of `tests/fuzz` with libFuzzer.
//!
//! It needs `cargo fuzz` and a C++ compiler. Sanitizers would need a nightly toolchain, and only
//! find bugs in unsafe code.

use crate::numbers::grouped;
use crate::programs::{CARGO_FUZZ, CPP, Program};
use crate::{USAGE_ERROR, commands};
use std::fmt;
use std::process::Command;

const FOLDER: &str = "tests/fuzz";
const TARGETS: [&str; 8] =
    ["core", "log", "peers", "clients", "http", "notation", "formula", "trace"];

/// Returns the maximum length of an input, in bytes. Short inputs run faster.
fn max_length(target: &str) -> u32 {
    match target {
        "clients" | "http" => 512,
        "peers" => 1024,
        "log" => 8192,
        _ => 4096,
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Options {
    targets: Vec<&'static str>,
    /// The time for each target.
    minutes: u64,
}

/// Parses `[TARGET...] [--minutes N]`. The default is all targets with ten minutes each.
fn parse(arguments: &[String]) -> Result<Options, String> {
    let mut options = Options { targets: Vec::new(), minutes: 10 };
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        if argument == "--minutes" {
            let text = arguments.next().map(String::as_str).unwrap_or_default();
            let number = text.parse().ok().filter(|minutes| *minutes > 0);
            options.minutes =
                number.ok_or_else(|| format!("--minutes: {text:?}; expected at least 1"))?;
            continue;
        }
        let Some(target) = TARGETS.into_iter().find(|target| target == argument) else {
            let known = TARGETS.join(", ");
            return Err(format!("target: {argument:?}; expected one of {known}, or --minutes N"));
        };
        options.targets.push(target);
    }
    if options.targets.is_empty() {
        options.targets = TARGETS.to_vec();
    }
    Ok(options)
}

/// Fuzzes the named targets, or all of them. Returns the exit code: 1 after a crash, 3 if a program
/// is missing, and 64 for a usage error.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let options = match parse(arguments) {
        Ok(options) => options,
        Err(error) => {
            eprintln!("{error}; try cargo xtask help");
            return USAGE_ERROR;
        }
    };
    let needs: [&Program; 2] = [&CARGO_FUZZ, &CPP];
    for program in needs {
        if let Err(why) = program.ensure() {
            println!("NOT RUN fuzz: {why}; to run it: {}", program.install);
            return 3;
        }
    }
    let manifest = format!("{FOLDER}/Cargo.toml");
    let seeds = ["run", "--quiet", "--locked", "--manifest-path", &manifest, "--example", "seeds"];
    if !succeeds(&seeds) {
        return 1;
    }
    let (mut crashed, mut table) = (Vec::new(), HEAD.to_owned());
    for target in options.targets {
        println!("== fuzz {target}, {} minutes", options.minutes);
        let (is_sound, progress) = fuzz(target, options.minutes);
        if !is_sound {
            crashed.push(target);
        }
        table.push_str(&format!("\n| `{target}` {progress}"));
    }
    println!("{table}");
    if crashed.is_empty() {
        println!("no crash");
        return 0;
    }
    println!("CRASH in {}; the inputs are in {FOLDER}/artifacts", crashed.join(", "));
    1
}

/// Runs a target, beginning with the inputs that earlier runs have found. Returns whether it has
/// not crashed.
fn fuzz(target: &str, minutes: u64) -> (bool, Progress) {
    let time = format!("-max_total_time={}", 60 * minutes);
    let length = format!("-max_len={}", max_length(target));
    let build = ["fuzz", "run", "--fuzz-dir", FOLDER, "--sanitizer", "none"];
    let run = ["--features", "libfuzzer", target, "--", &time, &length, "-timeout=60"];
    let mut progress = Progress::default();
    let is_sound = cargo(&[&build[..], &run].concat(), |line| progress.read(line));
    (is_sound, progress)
}

/// Runs cargo, and returns whether it succeeds.
fn succeeds(arguments: &[&str]) -> bool {
    cargo(arguments, |_| ())
}

/// Runs cargo, and calls `read` with each line, including those on standard error.
fn cargo(arguments: &[&str], read: impl FnMut(&str)) -> bool {
    let mut command = Command::new("sh");
    command.args(["-c", "exec cargo \"$@\" 2>&1", "sh"]).args(arguments);
    command.env("CARGO_TARGET_DIR", "target/fuzz");
    commands::stream(&mut command, read).unwrap_or_else(|error| {
        println!("cargo: {error}");
        false
    })
}

/// The head of the table of results.
const HEAD: &str = "\
| target | inputs | inputs a second | covered | inputs since new coverage | corpus |
|---|---|---|---|---|---|";

/// The progress of a run, as libFuzzer prints it.
#[derive(Default, PartialEq, Eq, Debug)]
struct Progress {
    inputs: u64,
    per_second: u64,
    /// The number of covered edges.
    covered: u64,
    /// The inputs until the last new edge.
    last_new: u64,
    /// The number of inputs that are kept for later runs.
    corpus: u64,
}

impl Progress {
    /// Reads a line like `#4096 NEW cov: 633 ft: 1200 corp: 24/1234b exec/s: 900`.
    fn read(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let after = |name: &str| -> Option<u64> {
            let place = words.iter().position(|word| *word == name)?;
            words.get(place + 1)?.split('/').next()?.parse().ok()
        };
        let inputs = words.first().and_then(|word| word.strip_prefix('#')?.parse::<u64>().ok());
        let Some((inputs, covered)) = inputs.zip(after("cov:")) else { return };
        if covered > self.covered {
            (self.covered, self.last_new) = (covered, inputs);
        }
        self.inputs = inputs;
        self.per_second = after("exec/s:").unwrap_or(self.per_second);
        self.corpus = after("corp:").unwrap_or(self.corpus);
    }
}

/// The end of a row of the table.
impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = self.inputs - self.last_new;
        for number in [self.inputs, self.per_second, self.covered, since, self.corpus] {
            write!(f, "| {} ", grouped(number as f64))?;
        }
        f.write_str("|")
    }
}

#[cfg(test)]
mod tests {
    use super::{FOLDER, Options, Progress, TARGETS, parse};
    use crate::workspace_root;

    #[test]
    fn targets_and_minutes_are_parsed() {
        let options = |line: &str| parse(&line.split(' ').map(String::from).collect::<Vec<_>>());
        assert_eq!(parse(&[]), Ok(Options { targets: TARGETS.to_vec(), minutes: 10 }));
        assert_eq!(options("log --minutes 3"), Ok(Options { targets: vec!["log"], minutes: 3 }));
        assert!(options("--minutes 0").is_err_and(|error| error.contains("expected at least 1")));
        assert!(options("lgo").is_err_and(|error| error.contains("expected one of core, log")));
    }

    #[test]
    fn progress_is_read_from_the_output_of_the_fuzzer() {
        let output = "\
INFO: seed corpus: files: 64 min: 1b max: 1024b total: 3456b rss: 30Mb
#65\tINITED cov: 600 ft: 900 corp: 40/3000b exec/s: 0 rss: 35Mb
#1024\tNEW    cov: 633 ft: 1200 corp: 41/3100b lim: 64 exec/s: 900 rss: 35Mb L: 9/64 MS: 1 ChangeBit-
#2048\tNEW    cov: 633 ft: 1201 corp: 42/3200b lim: 64 exec/s: 950 rss: 35Mb L: 9/64 MS: 1 ChangeBit-
#3001024\tDONE   cov: 633 ft: 1201 corp: 42/3200b lim: 512 exec/s: 1000 rss: 36Mb
Done 3001024 runs in 3001 second(s)";
        let mut progress = Progress::default();
        output.lines().for_each(|line| progress.read(line));
        assert_eq!(progress.last_new, 1024);
        assert_eq!(progress.to_string(), "| 3,001,024 | 1,000 | 633 | 3,000,000 | 42 |");
    }

    #[test]
    fn all_targets_of_the_crate_are_known() {
        let folder = workspace_root().join(FOLDER).join("targets");
        let entries = std::fs::read_dir(folder).expect("the folder of targets").flatten();
        let name = |path: std::path::PathBuf| path.file_stem()?.to_str().map(String::from);
        let mut found: Vec<String> = entries.filter_map(|entry| name(entry.path())).collect();
        found.sort();
        let mut known = TARGETS.to_vec();
        known.sort_unstable();
        assert_eq!(found, known);
    }
}
