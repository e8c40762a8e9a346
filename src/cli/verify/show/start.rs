//! The end of the scenario of `--from`, where a search begins, and the faults that last there.

use crate::cli::input::stories;
use crate::cli::report::page;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::shell_word;
use quorate_cluster::{Cluster, Setup};
use quorate_core::{Index, ServerId};
use quorate_models::Bounds;
use quorate_specification::convergence::CalmLine;
use quorate_specification::custom::Properties;
use quorate_specification::rules::{configuration_at, has_majority};
use quorate_specification::{CheckedCluster, Replay, Scenario, continued, crash_servers, replay};
use std::path::Path;

/// The end of a scenario.
pub(super) struct Start {
    /// The file or the story.
    pub(super) name: String,
    pub(super) text: String,
    /// The setup of the actions that follow.
    pub(super) setup: Setup,
    pub(super) cluster: Cluster,
    /// The line `calm`, if the scenario has one.
    pub(super) calm: Option<CalmLine>,
}

impl Start {
    /// Reads a file or a story. Fails unless more actions can follow it, and the `formulas` of the
    /// question can be evaluated at its end.
    pub(super) fn read(
        file: &Path,
        line: &CommandLine,
        formulas: Properties,
    ) -> Result<Start, Failure> {
        let command = line.without("--from").arguments();
        let mut text = stories::read(file, &format!("{} --from", command.trim_start()))?;
        let name = file.display().to_string();

        let refuse = |why: String| Failure::new(Exit::BadData, format!("{name}: {why}"));
        let (mut scenario, mut run) = play(&text, &name)?;
        let beginning = run.without_schedule(&text);
        if let Some(beginning) = &beginning {
            text.clone_from(beginning);
            (scenario, run) = play(&text, &name)?;
        }
        must_be_able_to_continue(&scenario, &run, &name).map_err(refuse)?;
        if beginning.is_some() {
            note(&format!(
                "{name} is a counterexample to liveness, so the search begins at `calm`"
            ));
        }

        let setup = scenario.setup_at(usize::MAX);
        let calm = scenario.calm_at_end(&run);

        if let Some((_, why)) = scenario.with_properties(formulas).properties().unchecked().first()
        {
            let remedy = "ask about terms and indices, or give one server the whole log";
            let message = format!("INCOMPLETE: --until: {why}; {remedy}");
            return Err(Failure::new(Exit::Incomplete, message));
        }
        let mut start = Start { name, text, setup, cluster: run.end, calm };
        start.stop_servers_that_are_down();
        Ok(start)
    }

    /// Crashes the servers that are down, and adds those steps to the scenario.
    fn stop_servers_that_are_down(&mut self) {
        let down = self.calm.as_ref().map(|calm| calm.down).unwrap_or_default();
        let crashes = crash_servers(&mut self.cluster, &self.setup.parameters, down);
        self.text = continued(&self.text, "These servers stay down.", &crashes);
    }

    /// Returns bounds with the setting of the scenario, and with the rules of its line `calm`.
    pub(super) fn apply_to(&self, bounds: &Bounds) -> Bounds {
        let mut bounds = bounds.with_setting(&self.setup);
        if self.calm.as_ref().is_some_and(|calm| !calm.safeguards.leader_timeouts) {
            bounds.leader_timeouts = false;
        }
        bounds
    }

    /// Describes the faults that every search keeps, if there are any.
    pub(super) fn faults(&self) -> Option<String> {
        let mut faults = Vec::new();
        if let Some(CalmLine { down, hung, .. }) = &self.calm {
            faults.extend(down.iter().map(|server| format!("{server} stays down")));
            faults.extend(hung.iter().map(|server| format!("the disk of {server} hangs")));
        }

        let cuts = &self.cluster.network.cuts;
        let is_isolated = |server: ServerId| {
            let mut others = self.setup.ids().filter(|other| *other != server);
            self.setup.servers > 1
                && others
                    .all(|other| cuts.contains(&(server, other)) && cuts.contains(&(other, server)))
        };
        let isolated = self.setup.ids().filter(|server| is_isolated(*server));
        faults.extend(isolated.map(|server| format!("{server} stays cut off")));

        let links = cuts.iter().filter(|(from, to)| !is_isolated(*from) && !is_isolated(*to));
        let links = Vec::from_iter(links.map(|(from, to)| format!("{from}>{to}")));
        match &links[..] {
            [] => {}
            [link] => faults.push(format!("{link} stays cut")),
            _ => faults.push(format!("{} stay cut", links.join(", "))),
        }

        if !cuts.is_empty() {
            faults.push(format!("a line `heal` in {} would end the cuts", self.name));
        }
        (!faults.is_empty()).then(|| faults.join("; "))
    }
}

/// Parses and runs a scenario.
fn play(text: &str, name: &str) -> Result<(Scenario, Replay), Failure> {
    let scenario = Scenario::parse(text).map_err(|error| page::invalid(name, &error))?;
    let run = replay(&scenario).map_err(|error| page::invalid(name, &error))?;
    Ok((scenario, run))
}

/// Fails if no action can follow a scenario. A lack of progress is no such reason: the question may
/// be whether some schedule ends it.
fn must_be_able_to_continue(scenario: &Scenario, run: &Replay, name: &str) -> Result<(), String> {
    if let Some(violation) = run.unsafe_violation() {
        if scenario.properties().contains(violation.property) {
            let version = &scenario.clone().with_properties(Default::default()).heading()[0];
            return Err(format!(
                "the scenario violates its own property {}; to continue it, delete the lines that \
                 begin with `>` or `expect violated`, and write `{version}`",
                violation.property
            ));
        }
        return Err(format!(
            "the scenario violates {}; expected one that is safe; try {QUORATE} replay {}",
            violation.property,
            shell_word(name)
        ));
    }
    if let Some(property) = &run.expected {
        return Err(format!("no action can follow `expect violated {property}`; delete that line"));
    }

    scenario.must_keep_faults(run).map_err(|error| error.to_string())?;
    must_have_had_elections(CheckedCluster::begin(scenario).cluster())
}

/// Fails if a log has an entry of a term that no majority has reached, so that nobody has won it.
///
/// A search from such a start could elect a second leader of one term, and report that as possible.
/// The rule is necessary for a start to arise, but not sufficient.
fn must_have_had_elections(start: &Cluster) -> Result<(), String> {
    for server in &start.servers {
        let state = &server.state;
        let mut previous_term = state.log.snapshot().last.term;

        for (index, entry) in state.log.indexed_entries() {
            let term = entry.term;
            if term == previous_term {
                continue;
            }
            previous_term = term;

            // The leader's log ended before the first entry of its term when it was elected.
            let voters = configuration_at(state, Index(index.0 - 1));
            let has_reached = |id| start.server(id).is_some_and(|it| it.state.current_term >= term);
            if !has_majority(voters, has_reached) {
                return Err(format!(
                    "{} has an entry of term {term}, but no majority has reached that term; give \
                     the voters of that election term={term} or more, and vote= if they stay in \
                     that term",
                    state.id
                ));
            }
        }
    }
    Ok(())
}
