//! Selects the queries of a proof and the solvers that answer them.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shown;
use crate::cli::shell::text_file::TextFile;
use crate::cli::shell::values::{find_name, nearest_name};
use crate::cli::verify::prove::arguments::ProveArguments;
use quorate_cluster::cold_sort;
use quorate_proofs::ast::Description;
use quorate_proofs::queries::Query;
use quorate_proofs::solver::{Attempt, Solver};
use quorate_proofs::{
    REPLICATION, WITH_CLIENTS, mutation, parse, questions, questions_with_clients,
};

/// The path of the built-in protocol description.
const OWN: &str = "proofs/replication.epr";

const DESCRIPTION: TextFile = TextFile {
    what: "a description that can be read",
    remedy: "quorate prove",
    max_bytes: 16 << 20,
};

/// The queries of a proof, and the solvers that answer them.
pub(crate) struct Task {
    /// The name of the description.
    pub(crate) name: String,
    pub(crate) description: Description,
    /// The queries for the solvers.
    pub(crate) queries: Vec<Query>,
    /// The number of queries of the whole proof.
    pub(crate) whole: usize,
    /// The queries that no available solver can answer, with the reason.
    pub(crate) not_asked: Vec<(String, String)>,
    /// The axioms that are not proved.
    pub(crate) assumed: Vec<String>,
    /// The solvers that are not installed.
    pub(crate) missing: Vec<Solver>,
    pub(crate) attempts: Vec<Attempt>,
}

/// Selects the queries and the solvers.
pub(crate) fn task(arguments: &ProveArguments, line: &CommandLine) -> Result<Task, Failure> {
    let (name, description, expected) = describe(arguments, line)?;
    let is_own = arguments.file.is_none() && arguments.mutation.is_none();
    let (all, assumed) = match is_own.then(|| parse(REPLICATION)) {
        Some(Ok(base)) => questions_with_clients(&base, &description),
        _ => questions(&description),
    };
    let whole = all.len();
    let mut queries = match &arguments.query {
        // For a mutation, only the queries that must fail are run.
        None if !expected.is_empty() => {
            all.into_iter().filter(|query| expected.contains(&query.name)).collect()
        }
        None => all,
        Some(word) => {
            let word = find_name(word, query_names(&all)).unwrap_or(word);
            let meant: Vec<Query> =
                all.iter().filter(|query| query.is_meant_by(word)).cloned().collect();
            if meant.is_empty() {
                return Err(Failure::usage(unknown_query(word, &all, line)));
            }
            meant
        }
    };
    let is_missing = |solver: &Solver| !solver.is_there();
    let (missing, there): (Vec<Solver>, Vec<Solver>) =
        arguments.solver.iter().copied().partition(|solver| is_missing(solver));
    if there.is_empty() {
        let names: Vec<&str> = missing.iter().map(|solver| solver.name()).collect();
        let (is, expected) = if names.len() == 1 {
            ("is", "expected that program")
        } else {
            ("are", "expected one of them")
        };
        let message = format_args!(
            "NOT RUN: {} {is} missing; {expected}; try apt-get install {}",
            names.join(" and "),
            names.join(" ")
        );
        return Err(Failure::new(Exit::Unavailable, message));
    }
    let why =
        if missing.contains(&Solver::Cvc5) { "cvc5 is missing" } else { "z3 has no theory of it" };
    let needs_cvc5 = |query: &Query| query.needs_sets() && !there.contains(&Solver::Cvc5);
    let not_asked = queries.iter().filter(|query| needs_cvc5(query));
    let not_asked = not_asked.map(|query| (query.name.clone(), why.to_owned())).collect();
    queries.retain(|query| !needs_cvc5(query));
    let mut attempts = Vec::new();
    for solver in there {
        match solver {
            Solver::Z3 => {
                attempts.extend(arguments.seeds.iter().map(|seed| Attempt { solver, seed: *seed }));
            }
            Solver::Cvc5 => attempts.push(Attempt { solver, seed: 0 }),
        }
    }
    if !expected.is_empty() {
        // A mutation has small counterexamples, which cvc5 finds faster.
        cold_sort(&mut attempts, |attempt| attempt.solver == Solver::Z3);
    }
    Ok(Task { name, description, queries, whole, not_asked, assumed, missing, attempts })
}

/// Reads a description, or applies a mutation to the built-in one. Returns its name, and the
/// queries that must fail.
fn describe(
    arguments: &ProveArguments,
    line: &CommandLine,
) -> Result<(String, Description, Vec<String>), Failure> {
    let parsed = |name: String, text: &str| match parse(text) {
        Ok(description) => Ok((name, description, Vec::new())),
        Err(problem) => Err(Failure::new(Exit::BadData, format_args!("{name}:{problem}"))),
    };
    match (&arguments.file, &arguments.mutation) {
        (None, None) => parsed(format!("{OWN} and clients.epr"), WITH_CLIENTS),
        (Some(file), _) => parsed(shown(file), &DESCRIPTION.read(file)?),
        (None, Some(wanted)) => {
            let bad =
                |problem| Failure::new(Exit::BadData, format_args!("{}:{problem}", mutation::FILE));
            let all = mutation::own().map_err(bad)?;
            let known: Vec<&str> = all.iter().map(|known| known.name.as_str()).collect();
            let wanted = find_name(wanted, known.clone()).unwrap_or(wanted);
            let Some(found) = all.iter().find(|known| known.name == wanted) else {
                let suggestion = corrected(line, "--mutation", nearest_name(wanted, known.clone()));
                return Err(Failure::usage(format_args!(
                    "--mutation: {wanted:?}; expected one of {}; try {suggestion}",
                    known.join(", ")
                )));
            };
            let name = format!("{OWN} with {wanted}");
            Ok((name, found.apply().map_err(bad)?, found.fails.clone()))
        }
    }
}

/// Returns the words that select queries: their names, and the parts of those.
fn query_names(queries: &[Query]) -> Vec<&str> {
    queries.iter().flat_map(|query| query.name.split('.').chain([query.name.as_str()])).collect()
}

/// Returns the command with the nearest name, or else the help.
fn corrected(line: &CommandLine, option: &str, nearest: Option<&str>) -> String {
    nearest.map_or_else(|| line.help(), |name| line.with(option, name).to_string())
}

/// Returns the message for a word that selects no query.
fn unknown_query(word: &str, queries: &[Query], line: &CommandLine) -> String {
    format!(
        "--query: {word:?}; expected the name of a query, an action, an invariant or a property; try {}",
        corrected(line, "--query", nearest_name(word, query_names(queries)))
    )
}
