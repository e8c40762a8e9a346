//! `quorate prove`: proves the protocol for any number of servers with SMT solvers.

pub(crate) mod arguments;
mod render;
mod task;

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::{ProgressLine, print};
use crate::cli::shell::text::seconds;
use arguments::ProveArguments;
use quorate_proofs::prove::{Plan, ProofResult, QueryResult, proof_result, prove};
use std::path::{Path, PathBuf};
use std::time::Instant;

pub(crate) fn run(arguments: &ProveArguments, line: &CommandLine) -> Result<Exit, Failure> {
    let task = task::task(arguments, line)?;
    let stopper = interrupt::stopper()?;
    let directory = Directory::new(arguments.keep.as_deref())?;
    print(&render::plan(arguments, &task))?;
    let plan = Plan {
        attempts: task.attempts.clone(),
        limits: arguments.limits(),
        threads: arguments.threads,
        directory: directory.path.clone(),
    };
    let (begun, mut decided, whole) = (Instant::now(), 0, task.queries.len());
    let mut progress = ProgressLine::waiting();
    let mut show = |_: &QueryResult| {
        decided += 1;
        let elapsed = begun.elapsed();
        progress.show(elapsed, || format!("{}: {decided} of {whole} queries", seconds(elapsed)));
    };
    let should_stop = || stopper.is_interrupted();
    let decided = prove(&task.description, &task.queries, &plan, &mut show, &should_stop);
    progress.end();
    let decided = decided.map_err(|error| cannot_write(&directory.path, &error))?;
    let outcome = proof_result(&task.queries, &decided);
    print(&render::report(arguments, &task, &decided, outcome, begun.elapsed()))?;
    Ok(match outcome {
        ProofResult::Proved => Exit::Holds,
        ProofResult::Failed => Exit::Violated,
        ProofResult::Incomplete => Exit::Incomplete,
    })
}

fn cannot_write(path: &Path, error: &std::io::Error) -> Failure {
    let path = path.display();
    let expected = format!("expected a directory to write to; try {QUORATE} prove --keep queries");
    Failure::new(Exit::CannotWrite, format_args!("{path}: {error}; {expected}"))
}

/// The directory of the queries, which is removed at the end unless `--keep` names it.
struct Directory {
    path: PathBuf,
    is_kept: bool,
}

impl Directory {
    fn new(keep: Option<&Path>) -> Result<Directory, Failure> {
        let path = keep.map_or_else(
            || std::env::temp_dir().join(format!("quorate-prove-{}", std::process::id())),
            Path::to_path_buf,
        );
        std::fs::create_dir_all(&path).map_err(|error| cannot_write(&path, &error))?;
        Ok(Directory { path, is_kept: keep.is_some() })
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        if !self.is_kept {
            // If this fails, the system cleans up its temporary directory eventually.
            let _ = std::fs::remove_dir_all(&self.path);
        }
    }
}
