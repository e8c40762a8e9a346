//! `quorate explore`: serves a web page on which the user steps through the protocol core.

mod models;

use crate::cli::input::invariant_files::Invariants;
use crate::cli::input::stories::read;
use crate::cli::report::page::{self, invalid, run_of};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::{QUORATE, with_servers};
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::shell_word;
use crate::cli::shell::values::{self, destination, expanded, find_name};
use models::search_models;
use quorate_explorer::{Explorer, NEW_RUN, UserProperties};
use quorate_models::{NAMED, find};
use quorate_specification::{Scenario, replay, script};
use std::path::{Path, PathBuf};
use std::thread;

/// The default port of the page, used if it is free. A fixed port lets users share links to runs.
const PORT: u16 = 7300;

/// The title of the page if no run is named.
const FIRST_TITLE: &str = "Step through Raft";

/// Returns the `/status` page of the server at an HTTP address, or the reason why there is none.
pub(crate) type FetchStatus = fn(&str) -> Result<String, String>;

/// Step through the protocol in a browser, view a saved run, or watch live servers
#[derive(clap::Args)]
#[command(mut_arg("invariant", |option| option.help(
    "Check the properties in this file, written in a subset of TLA+, or those that this .cfg file \
     of TLC names, instead of those that the scenario carries; not for live servers"
)))]
pub(crate) struct ExploreArguments {
    /// Model or story from `quorate list`, scenario file, or the HTTP address (--http-listen) of
    /// each live server as http://HOST:PORT or https://HOST:PORT; figure-8 opens the model, not the
    /// story [default: a new run with three servers]
    #[arg(value_name = "MODEL|FILE|ADDRESS")]
    run: Vec<String>,
    #[command(flatten)]
    invariants: Invariants,
    /// Local port, 0 to 65535; 0 picks a free one [default: 7300, or a free port if that is taken]
    #[arg(long, value_name = "PORT", value_parser = values::port(0))]
    port: Option<u16>,
    /// Save the page as a standalone HTML file and exit; not for live servers
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

impl ExploreArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        Files::default()
            .reads(self.run.iter().map(|word| expanded(word.into())))
            .reads(self.invariants.files())
            .writes("--html", self.html.as_deref())
    }
}

pub(crate) fn run(
    arguments: &ExploreArguments,
    fetch: Option<FetchStatus>,
) -> Result<Exit, Failure> {
    let ExploreArguments { run, invariants, port, html } = arguments;
    let explorer = match run.as_slice() {
        [address, ..] if is_address(address) => {
            let live = run.iter().map(|address| live_server(address)).collect::<Result<_, _>>()?;
            if invariants.is_given() {
                let expected =
                    format!("a model or a file; try {QUORATE} explore{}", invariants.option());
                return Err(Failure::usage(format_args!(
                    "--invariant: {address}; expected {expected}"
                )));
            }
            if html.is_some() {
                let expected =
                    format!("expected a model or a file; try {QUORATE} explore --html run.html");
                return Err(Failure::usage(format_args!("--html: {address}; {expected}")));
            }
            let explorer = new_explorer(*port, FIRST_TITLE, NEW_RUN)?;
            let fetch = fetch.ok_or_else(|| built_without_servers(run))?;
            explorer.with_live_servers(live, Box::new(fetch))
        }
        [_, second, ..] => {
            let expected = format!("expected one model or file; try {QUORATE} help explore");
            return Err(Failure::usage(format_args!("{second}: a second run; {expected}")));
        }
        one_or_none => {
            let (name, text) = scenario(one_or_none.first().map(String::as_str))?;
            let properties = user_properties(invariants, &name, &text)?;
            let text = properties.apply(&text);
            must_be_decidable(&name, &text)?;
            if html.is_some() {
                page::save(html.as_deref(), &name, &text)?;
                return Ok(Exit::Holds);
            }
            new_explorer(*port, &name, &text)?.with_properties(properties)
        }
    };
    print(&format!("{}\nCtrl-C ends it\n", explorer.url()))?;
    explorer.serve();
    Ok(Exit::Holds)
}

/// Shows live servers on a page until the process ends. Returns the address of the page.
pub(crate) fn show_live(servers: Vec<String>, fetch: FetchStatus) -> Result<String, Failure> {
    let explorer =
        new_explorer(None, FIRST_TITLE, NEW_RUN)?.with_live_servers(servers, Box::new(fetch));
    let url = explorer.url();
    thread::spawn(move || explorer.serve());
    Ok(url)
}

fn built_without_servers(addresses: &[String]) -> Failure {
    let words = Vec::from_iter(addresses.iter().map(|address| shell_word(address)));
    let remedy = with_servers(&format!(" explore {}", words.join(" ")));
    Failure::usage(format_args!("watching live servers needs a build with servers; try {remedy}"))
}

fn new_explorer(port: Option<u16>, name: &str, text: &str) -> Result<Explorer, Failure> {
    let run = run_of(name, text)?;
    let bind = |port| Explorer::listen(port, name, run.clone());
    let explorer = match port {
        Some(port) => bind(port),
        None => bind(PORT).or_else(|_| bind(0)),
    };
    let explorer = explorer.map_err(|error| {
        let port = port.unwrap_or_default();
        let message = format!("--port: {port}: {error}; expected a free port; try --port 0");
        Failure::new(Exit::Unavailable, message)
    })?;
    Ok(explorer.with_models(search_models))
}

/// Returns whether an argument names a live server. A file has precedence, except over a URL.
fn is_address(word: &str) -> bool {
    word.contains("://") || (destination(word).is_some() && !Path::new(word).exists())
}

/// Returns the host and the port in the address of a live server.
fn live_server(address: &str) -> Result<String, Failure> {
    destination(address).ok_or_else(|| {
        let expected = "expected the http-listen of a server, like http://127.0.0.1:8001";
        Failure::usage(format_args!("{address}; {expected}; try {QUORATE} help explore"))
    })
}

/// Returns the properties for all runs of a page: those of `--invariant`, or else those that its
/// first scenario carries.
fn user_properties(
    invariants: &Invariants,
    name: &str,
    text: &str,
) -> Result<UserProperties, Failure> {
    if invariants.is_given() {
        return Ok(UserProperties::Override(invariants.load()?));
    }
    let scenario = Scenario::parse(text).map_err(|error| invalid(name, &error))?;
    // A temporal formula is about the calm of this scenario. No other run could decide it.
    if scenario.properties().must_be_safety().is_err() {
        return Ok(UserProperties::default());
    }
    Ok(UserProperties::Fallback(scenario.properties().clone()))
}

/// Refuses the temporal formulas that `quorate replay` refuses.
fn must_be_decidable(name: &str, text: &str) -> Result<(), Failure> {
    let fail = |error| invalid(name, &error);
    let scenario = Scenario::parse(text).map_err(fail)?;
    scenario.properties().must_be_safety().or_else(|_| replay(&scenario).map(drop).map_err(fail))
}

/// Returns the name and the text of the scenario that the page shows first.
fn scenario(run: Option<&str>) -> Result<(String, String), Failure> {
    let Some(word) = run else { return Ok((FIRST_TITLE.into(), NEW_RUN.into())) };
    let file = expanded(word.into());
    // A file has precedence over a model that is spelled differently.
    let name = find_name(word, NAMED.iter().map(|model| model.name));
    match name.filter(|name| *name == word || !file.exists()).and_then(find) {
        Some(model) => Ok((model.name.into(), script(&model.bounds.setup(), &[], None))),
        None => {
            let short = file.file_name().unwrap_or(file.as_os_str());
            Ok((short.to_string_lossy().into_owned(), read(&file, "explore")?))
        }
    }
}
