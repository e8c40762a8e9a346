//! The core as a command-line program, which the standalone page runs as WebAssembly.
//!
//! The first line of its input is `run`, `steps` or `search`. The rest is the text that the explorer's web
//! server receives at this path. Each line of the output is an answer in JSON, and the last one
//! counts. After an error, the exit code is 1, and standard error contains the reason.
//!
//! `explorer-core page CORE.wasm` prints such a page, with this program inside.
//!
//! A WASI program needs no exported functions, which would be `unsafe`.

use quorate_explorer::{requests, standalone};
use std::io::{self, Read, Write};
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [] => answer(),
        [command, core] if command == "page" => page(core),
        _ => Err("expected no arguments, or page CORE.wasm".into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            eprintln!("{reason}");
            ExitCode::FAILURE
        }
    }
}

/// Answers the request on standard input.
fn answer() -> Result<(), String> {
    let mut input = String::new();
    io::stdin().read_to_string(&mut input).map_err(|error| format!("the request: {error}"))?;
    match input.split_once('\n') {
        Some(("run", text)) => requests::run(text).map(|run| print(&run)),
        Some(("steps", text)) => requests::steps(text).map(|steps| print(&steps)),
        Some(("search", text)) => requests::search(text, |state| print(&state.to_string())),
        _ => Err("expected run, steps or search on the first line".into()),
    }
}

fn page(core: &str) -> Result<(), String> {
    let module = std::fs::read(core).map_err(|error| format!("{core}: {error}"))?;
    print(&standalone(&module));
    Ok(())
}

/// Prints a line. The page reads each one at once.
fn print(line: &str) {
    let mut out = io::stdout().lock();
    // A closed pipe is not an error.
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}
