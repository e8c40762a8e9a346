//! Writes the report, once no file can advance.

use super::lane::Lane;
use super::{Merge, Met, Refused};
use crate::bootstrap;
use crate::event::Event;
use crate::frames::{Keep, Recent, frames};
use crate::header::place_of;
use crate::refusal::{Broken, Refusal};
use crate::report::{Deviation, Finding, Report, ServerSummary};
use crate::server::Server;
use crate::source::Unreadable;
use crate::step::Step;
use crate::unsynced;
use quorate_cluster::cold_sort;
use std::mem;

/// How likely a line that waits is the cause of the others, the likeliest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// It breaks a rule of elections. The votes that only record the winner then wait for it.
    Election,
    /// Its vote would pass only if the candidate won without it.
    WrongVote,
    /// It is wrong, whatever the other files have.
    Final,
    /// It lacks a quorum.
    Leader,
    /// It probably waits for a leader.
    Follower,
}

impl Merge<'_, '_> {
    /// Gives the verdict on the lines at which the files have stopped.
    pub(super) fn judge(self, refused: Refused) -> Result<Report, Unreadable> {
        // The cause is most likely in the earliest term, whose followers wait for their leader.
        let mut refused = Vec::from_iter(refused);
        cold_sort(&mut refused, |(lane, broken)| {
            let Lane { current, steps, .. } = &self.lanes[*lane];
            let term = current.as_ref().map(|line| self.servers[place_of(line.server)].memory.term);
            (term, suspicion(steps.first(), broken))
        });

        let is_violated = refused.iter().any(|(_, broken)| broken.is_final);
        let is_whole = self.lanes.iter().all(|lane| lane.gap().is_none());
        let is_cause = |broken: &Broken| broken.is_final || (is_whole && broken.is_doubtful_vote());
        match refused.iter().find(|(_, broken)| is_violated && is_cause(broken)) {
            Some((lane, broken)) => Ok(self.violated(*lane, broken.clone())),
            None => self.judge_waiting(refused),
        }
    }

    /// Returns the report on a rule that the current line of a file breaks, whatever others have.
    fn violated(mut self, lane: usize, broken: Broken) -> Report {
        self.report.violation = self.explain(lane, broken, true);
        self.summarise();
        // A later line that is no part of a trace changes nothing about the violation.
        let _ = self.search_harm();
        self.finish()
    }

    /// Gives the verdict when no file can advance. Lines that wait are a violation only if no
    /// missing line could have let them pass.
    fn judge_waiting(mut self, waiting: Vec<(usize, Broken)>) -> Result<Report, Unreadable> {
        let mut missing: Vec<String> = self.lanes.iter().filter_map(Lane::gap).collect();
        let is_late = |(lane, _): &(usize, Broken)| {
            let line = self.lanes[*lane].current.as_ref();
            line.is_some_and(|line| self.servers[place_of(line.server)].may_begin_late())
        };
        if self.protocol.leaders == 0 && !waiting.is_empty() && waiting.iter().all(is_late) {
            missing.push("the trace begins in the middle of a run, after an election".into());
        }

        let mut findings = Vec::new();
        for (lane, broken) in &waiting {
            findings.extend(self.explain(*lane, broken.clone(), findings.is_empty()));
        }
        self.summarise();

        // The rest of a file that waits can release no line, but it shows which servers it has.
        if !waiting.is_empty() {
            self.search_harm()?;
        }
        for (lane, _) in waiting {
            while self.next_event(lane)?.is_some() {}
        }
        let present = self.homes.iter().flatten().count();
        if self.report.is_merged || (present == 1 && !findings.is_empty()) {
            let voters = self.header.voters.iter().copied();
            let absent = voters.filter(|voter| self.homes[place_of(*voter)].is_none());
            missing.extend(
                absent.map(|id| self.header.with_names(&format!("no file has a line of {id}"))),
            );
        }

        if missing.is_empty() && !findings.is_empty() {
            self.report.violation = Some(findings.remove(0));
        } else {
            if missing.is_empty() && self.protocol.leaders == 0 {
                missing.push("no server becomes leader, so the trace shows next to nothing".into());
            }
            missing.extend(self.header.ignored.doubts());
        }
        self.report.missing = missing;
        self.report.waiting = findings;
        Ok(self.finish())
    }

    /// Describes the rule that the current line of a file breaks.
    fn explain(&mut self, lane: usize, mut broken: Broken, is_shown: bool) -> Option<Finding> {
        if is_shown {
            self.remember(lane, Keep::AsLast);
        }
        let Lane { source, current, steps, .. } = &self.lanes[lane];
        let current = current.as_ref()?;
        let server = current.server;

        if let Some(step) = steps.first() {
            self.protocol.explains = true;
            if let Err(Refusal::Broken(exact)) = self.protocol.perform(server, step) {
                broken = exact;
            }
            broken.why = format!("{server} {}, but {}", step.describe(), broken.why);

            let led = |term| self.protocol.leader_log(term);
            let logs = &self.protocol.logs;
            for write in unsynced::explain(server, step, &broken.rule, &self.servers, logs, led) {
                broken.why = format!("{}; {write}", broken.why);
            }
        }

        let is_formula = steps.first().is_none() && self.options.properties.contains(&broken.rule);
        let mut why = self.header.with_names(&broken.why) + &broken.quoted;
        if is_shown && !is_formula {
            let snapshot = current.event.as_ref().and_then(Event::snapshot);
            let refused = &self.servers[place_of(server)];
            let advice = bootstrap::advice(refused, snapshot, &self.header, &self.protocol);
            why.extend(advice.map(|advice| format!("; {advice}")));
        }

        Some(Finding {
            is_formula,
            rule: broken.rule,
            why,
            server: self.header.name(server).to_owned(),
            file: source.name.clone(),
            line: source.line,
            state_line: steps.state_line().filter(|line| *line != source.line),
        })
    }

    /// Describes the servers after their last checked events.
    fn summarise(&mut self) {
        self.report.servers = self.servers.iter().map(|server| self.summary(server)).collect();
        self.report.has_pending_writes =
            self.servers.iter().any(|server| !server.pending.is_empty());

        let lowered = self.first(|server| server.lowers_commit_at);
        let lowered = lowered.map(|at| format!("{at}: the commit index falls without a restart"));
        let repeated = self.first(|server| server.reapplies_snapshot_at).map(|at| {
            format!("{at}: the server's snapshot has this entry, so it may be applied twice")
        });
        self.report.warnings = lowered.into_iter().chain(repeated).collect();
    }

    fn summary(&self, server: &Server) -> ServerSummary {
        ServerSummary {
            name: self.header.name(server.id).to_owned(),
            events: server.events,
            restarts: server.restarts,
            term: server.memory.term.0,
            last_index: self.protocol.logs.last_index(server.memory.log).0,
        }
    }

    /// Returns the file and the line of the first server that has such a line.
    fn first(&self, line: impl Fn(&Server) -> Option<u64>) -> Option<String> {
        let place = |(server, home): (&Server, &Option<usize>)| {
            Some(format!("{}:{}", self.lanes[(*home)?].source.name, line(server)?))
        };
        self.servers.iter().zip(&self.homes).find_map(place)
    }

    /// Returns the first step of each design that is outside the proved protocol.
    fn deviations(&self) -> Vec<Deviation> {
        let mut deviations: Vec<Deviation> = Vec::new();
        for &Met { departure, server, lane, line } in &self.departures {
            let (design, does) = departure.design();
            let is_excused = self.report.is_merged && self.protocol.excuses(departure);
            if !is_excused && deviations.iter().all(|known| known.design != design) {
                deviations.push(Deviation {
                    design,
                    what: self.header.with_names(&format!("{server} {does}")),
                    file: self.lanes[lane].source.name.clone(),
                    line,
                });
            }
        }
        deviations
    }

    fn finish(mut self) -> Report {
        self.recent.iter_mut().for_each(Recent::release_all);
        let found = self.report.violation.as_ref();
        let logs = &self.protocol.logs;
        let frames = self.recent.as_ref().map(|recent| frames(recent, &self.header, logs, found));
        let mut warnings = self.header.ignored.warnings();
        warnings.append(&mut self.report.warnings);
        // A violation stands in spite of them, but they may explain it.
        if found.is_some() {
            warnings.extend(self.header.ignored.doubts());
        }

        // Without a violation, a wrong claim may only be due to missing lines.
        if found.is_none() {
            self.report.harm = None;
        }
        let deviations = self.deviations();
        Report {
            is_direct: !self.header.changes.is_proved() || !deviations.is_empty(),
            deviations,
            warnings,
            changes: self.header.changes,
            leaders: self.protocol.leaders,
            committed: self.committed().0,
            frames: frames.unwrap_or_default(),
            steps: self.recent.as_ref().map_or(0, |recent| recent.steps),
            unknown_fields: self.header.ignored.in_configurations.iter().cloned().collect(),
            ..mem::take(&mut self.report)
        }
    }
}

fn suspicion(step: Option<&Step>, broken: &Broken) -> Suspicion {
    match step {
        _ if broken.spoils_an_election() => Suspicion::Election,
        _ if broken.is_doubtful_vote() => Suspicion::WrongVote,
        _ if broken.is_final => Suspicion::Final,
        Some(Step::Lead { .. } | Step::Commit { .. }) => Suspicion::Leader,
        _ => Suspicion::Follower,
    }
}
