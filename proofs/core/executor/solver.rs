//! Asks z3, and remembers its answers. Only the answer `unsat` proves anything.
//!
//! A z3 that crashes has given no answer. A new process gets the query with another seed. If that
//! crashes too, the answer is `unknown`, and [`Solver::crash`] says why.

use super::script::{Ranges, Script};
use super::term::Term;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

/// The limit of one query. It counts steps of z3, so no answer depends on the load of the machine.
const STEPS: u32 = 1_000_000;

/// The first commands. The older solver for arithmetic is three times as fast on the hard goals.
const START: &str =
    "(set-option :produce-unsat-cores true)(set-option :smt.arith.solver 2)(get-info :version)";

/// What is added to the seed of a query after a crash. No other attempt uses such a seed.
const SEED_AFTER_CRASH: u32 = 1 << 16;

/// The size of the largest answer that is read from the cache.
const MAX_ANSWER_BYTES: u64 = 1 << 20;

/// How to run z3.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The executable.
    pub program: PathBuf,
    /// The seed of the first attempt.
    pub seed: u32,
    /// A folder with the answers of earlier runs. Whoever can write to it can forge a proof.
    pub cache: Option<PathBuf>,
}

/// What z3 says about some formulas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// They can all hold.
    Sat,
    /// They contradict each other.
    Unsat,
    /// It has given up.
    Unknown,
}

impl Answer {
    /// Reads an answer. z3 continues after an error in a script, but prints it first, so that
    /// output is no answer.
    pub fn parse(text: &str) -> Result<Answer, String> {
        match text {
            "sat" => Ok(Answer::Sat),
            "unsat" => Ok(Answer::Unsat),
            "unknown" => Ok(Answer::Unknown),
            other => Err(format!("the solver answered: {other}")),
        }
    }
}

/// Why z3 has not answered.
enum Silence {
    /// The program cannot be started, or its pipes fail.
    Unavailable(io::Error),
    /// The process has ended.
    Crashed(ExitStatus),
}

impl From<io::Error> for Silence {
    fn from(error: io::Error) -> Silence {
        Silence::Unavailable(error)
    }
}

/// A process of z3, which starts at the first query.
pub struct Solver {
    settings: Settings,
    process: Option<Child>,
    version: Option<String>,
    crash: Option<ExitStatus>,
    /// The outputs so far, by the hash of their query.
    outputs: BTreeMap<String, String>,
}

impl Solver {
    /// Returns a solver that has not started yet.
    pub fn new(settings: Settings) -> Solver {
        Solver { settings, process: None, version: None, crash: None, outputs: BTreeMap::new() }
    }

    /// Returns whether the formulas are satisfiable. Each attempt has another seed.
    pub fn check(&mut self, formulas: &[Term], attempt: u32) -> Result<Answer, String> {
        self.decide(&Script::new(formulas, Ranges::All), attempt)
    }

    /// Does the same for a script.
    pub fn decide(&mut self, script: &Script, attempt: u32) -> Result<Answer, String> {
        Answer::parse(&self.ask(script, attempt, "")?)
    }

    /// Returns how z3 has ended, if crashes have left a query without an answer.
    pub fn crash(&self) -> Option<ExitStatus> {
        self.crash
    }

    /// Returns the output of `check-sat` and of the commands `then`.
    pub fn ask(&mut self, script: &Script, attempt: u32, then: &str) -> Result<String, String> {
        let mut output = self.ask_once(script, attempt, then);
        if let Err(Silence::Crashed(_)) = output {
            output = self.ask_once(script, attempt.wrapping_add(SEED_AFTER_CRASH), then);
        }
        if let Err(Silence::Crashed(status)) = output {
            self.crash = Some(status);
            return Ok("unknown".to_owned());
        }
        output.map_err(|silence| self.describe(&silence))
    }

    /// Returns a stored output, or else asks z3 and stores its output.
    fn ask_once(&mut self, script: &Script, attempt: u32, then: &str) -> Result<String, Silence> {
        // `push` and `pop` keep the assertions of one query from the next.
        let seed = self.settings.seed.wrapping_add(attempt);
        let text = &script.text;
        let query = format!(
            "(set-option :smt.random_seed {seed})(push)\n{text}\
             (set-option :rlimit {STEPS})(check-sat)(set-option :rlimit 0){then}(pop)"
        );
        let hash = sha256(&(self.start()? + START + &query));

        let output = match self.recall(&hash) {
            Some(output) if !output.is_empty() => output,
            _ => {
                let output = self.send(&query)?;
                if let Some(folder) = &self.settings.cache {
                    // Without the file, the next run just asks again.
                    _ = std::fs::write(folder.join(&hash), &output);
                }
                output
            }
        };
        self.outputs.insert(hash, output.clone());
        Ok(output)
    }

    /// Returns the output that this or an earlier run has got for a query.
    fn recall(&self, hash: &str) -> Option<String> {
        if let Some(output) = self.outputs.get(hash) {
            return Some(output.clone());
        }
        let file = self.settings.cache.as_ref()?.join(hash);
        quorate_text::read(&file, MAX_ANSWER_BYTES).ok()
    }

    /// Returns z3's line about its version.
    pub fn version(&mut self) -> Result<String, String> {
        self.start().map_err(|silence| self.describe(&silence))
    }

    /// Starts z3 and sets its options, unless it is running. Returns its line about its version.
    fn start(&mut self) -> Result<String, Silence> {
        if let Some(version) = &self.version {
            return Ok(version.clone());
        }

        let mut z3 = Command::new(&self.settings.program);
        z3.arg("-in").stdin(Stdio::piped()).stdout(Stdio::piped());
        self.process = Some(z3.spawn()?);

        let version = self.send(START)?;
        self.version = Some(version.clone());
        Ok(version)
    }

    /// Returns an error message that names the program.
    fn describe(&self, silence: &Silence) -> String {
        let program = self.settings.program.display();
        match silence {
            Silence::Unavailable(error) => format!("{program}: {error}"),
            Silence::Crashed(status) => format!("{program}: it ended without an answer ({status})"),
        }
    }

    /// Returns the output of some commands. After a crash, the next query starts a new process.
    fn send(&mut self, commands: &str) -> Result<String, Silence> {
        let process = self.process.as_mut().ok_or(io::Error::other("it has not started"))?;
        if let Some(output) = exchange(process, commands)? {
            return Ok(output);
        }

        let status = process.wait()?;
        self.process = None;
        self.version = None;
        Err(Silence::Crashed(status))
    }
}

/// Writes commands, and reads all of their output. Returns nothing if z3 closes a pipe before that.
fn exchange(process: &mut Child, commands: &str) -> io::Result<Option<String>> {
    let Child { stdin: Some(input), stdout: Some(output), .. } = process else {
        return Err(io::Error::other("no pipes"));
    };

    match input.write_all(format!("{commands}\n(echo \"end\")\n").as_bytes()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(None),
        written => written?,
    }

    let mut lines = Vec::new();
    for line in BufReader::new(output).lines() {
        let line = line?;
        if line == "end" {
            return Ok(Some(lines.join("\n")));
        }
        lines.push(line);
    }
    Ok(None)
}

impl Drop for Solver {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            // `wait` closes the input, at whose end z3 exits.
            _ = process.wait();
        }
    }
}

/// Returns the hash of a text in hexadecimal.
fn sha256(text: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
    digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}
