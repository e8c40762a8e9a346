//! Turns the script of a scenario into actions, and checks nothing.
//!
//! `quorate_specification::replay` stops at the first violation that our own checker finds, so TLC
//! would never see the rest of such a run. This file follows the script on a bare cluster instead,
//! and skips its expectations and properties. A test compares the actions of the two.

use crate::runs::Input;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Cluster, Envelope, Server, Setup};
use quorate_core::{Role, ServerId, ServerSet};
use quorate_specification::{Scenario, guarded};

/// The maximum number of actions of one `settle`.
const SETTLE_LIMIT: usize = 10_000;

/// The run of a scenario.
pub(crate) struct Script {
    pub(crate) setup: Setup,
    pub(crate) inputs: Vec<Input>,
    pub(crate) end: End,
    cluster: Cluster,
}

/// How a run has ended.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// It has followed every line.
    Complete,
    /// The core has panicked at the last input.
    Panic,
    /// A line is impossible, for example because an edited core never sends its message.
    Impossible { line: usize, why: String },
}

/// The reason why a line is not followed to its end.
enum Stop {
    Panic,
    Impossible(String),
}

impl Script {
    /// Follows a scenario. Fails if it is invalid, or if a server starts in a given state.
    pub(crate) fn follow(text: &str) -> Result<Script, String> {
        let scenario = Scenario::parse(text).map_err(|error| error.to_string())?;
        let setup = scenario.setup();
        let cluster = Cluster::new(&setup);
        let mut script = Script { setup, inputs: Vec::new(), end: End::Complete, cluster };

        for (line, words) in (1..).zip(text.lines().map(words_of)) {
            let Some(first) = words.first() else { continue };
            if ServerId::from_notation(first).is_ok() {
                return Err(format!(
                    "line {line}: {first} starts in a given state, but Raft.tla starts with empty \
                     disks; expected actions that lead to this state"
                ));
            }

            script.setup = scenario.setup_at(line);
            script.end = match script.follow_line(&words) {
                Ok(()) => continue,
                Err(Stop::Panic) => End::Panic,
                Err(Stop::Impossible(why)) => End::Impossible { line, why },
            };
            break;
        }
        Ok(script)
    }

    fn follow_line(&mut self, words: &[&str]) -> Result<(), Stop> {
        match *words {
            ["scenario" | "setting" | "expect" | "calm" | "loop" | "repeat" | "end", ..] => Ok(()),
            ["elect", candidate, voters] => self.elect(parse(candidate)?, parse(voters)?),
            ["settle"] => self.settle(self.setup.ids().collect()),
            ["settle", among] => self.settle(parse(among)?),
            [verb @ ("deliver" | "duplicate" | "drop"), "all", direction, ref pattern @ ..] => {
                self.handle_all(verb, direction, pattern)
            }
            [verb @ ("deliver" | "duplicate" | "drop"), direction, ref pattern @ ..] => {
                // The message is written in full, or described by a pattern.
                match Action::from_notation(&words.join(" ")) {
                    Ok(action) => self.perform(action),
                    Err(_) => self.perform(handling(verb, self.only_match(direction, pattern)?)),
                }
            }
            _ => self.perform(parse(&words.join(" "))?),
        }
    }

    fn perform(&mut self, action: Action) -> Result<(), Stop> {
        let parameters = self.setup.parameters;
        let performed = guarded(|| self.cluster.perform(&parameters, &action));
        if let Ok(Err(impossible)) = &performed {
            return Err(Stop::Impossible(format!("{action}: {impossible}")));
        }
        self.inputs.push((parameters, action));
        if performed.is_ok() { Ok(()) } else { Err(Stop::Panic) }
    }

    /// Returns the messages in flight that have a direction such as `n1>n2`, and all these words.
    fn matches(&self, direction: &str, pattern: &[&str]) -> Result<Vec<Envelope>, Stop> {
        let mut matches = Vec::new();
        for envelope in self.cluster.network.in_flight.keys() {
            let notation = envelope.to_notation();
            let term = format!("@{}", envelope.term);
            let words = Vec::from_iter(notation.split(' ').chain([term.as_str()]));
            let has_direction = direction == format!("{}>{}", envelope.from, envelope.to);
            if has_direction && pattern.iter().all(|word| words.contains(word)) {
                matches.push(envelope.clone());
            }
        }

        if matches.is_empty() {
            return Err(Stop::Impossible(format!("no message {direction} {}", pattern.join(" "))));
        }
        Ok(matches)
    }

    fn only_match(&self, direction: &str, pattern: &[&str]) -> Result<Envelope, Stop> {
        let mut matches = self.matches(direction, pattern)?;
        if matches.len() > 1 {
            let why = format!("several messages {direction} {}", pattern.join(" "));
            return Err(Stop::Impossible(why));
        }
        Ok(matches.remove(0))
    }

    fn handle_all(&mut self, verb: &str, direction: &str, pattern: &[&str]) -> Result<(), Stop> {
        let in_flight = self.cluster.network.in_flight.clone();
        for envelope in self.matches(direction, pattern)? {
            // A duplicate stays in flight, so once is enough.
            let times = if verb == "duplicate" { 1 } else { in_flight[&envelope] };
            for _ in 0..times {
                self.perform(handling(verb, envelope.clone()))?;
            }
        }
        Ok(())
    }

    /// Makes a server leader with the votes of some servers.
    fn elect(&mut self, candidate: ServerId, voters: ServerSet) -> Result<(), Stop> {
        self.perform(Action::ElectionTimeout(candidate))?;
        if self.setup.parameters.pre_vote {
            for voter in voters.iter() {
                self.collect_pre_vote(candidate, voter)?;
            }
        }

        self.finish_writes(candidate)?;
        for voter in voters.iter() {
            self.exchange(candidate, "RequestVote", voter, "VoteGranted")?;
        }
        if !matches!(self.server(candidate)?.state.role, Role::Leader(_)) {
            return Err(Stop::Impossible(format!("{candidate} is not leader with these votes")));
        }
        Ok(())
    }

    fn collect_pre_vote(&mut self, candidate: ServerId, voter: ServerId) -> Result<(), Stop> {
        // A pre-vote can name a later term, in which the candidate asks again.
        while !matches!(self.server(candidate)?.state.role, Role::Candidate(_)) {
            let term = self.server(candidate)?.state.current_term;
            self.exchange(candidate, "RequestPreVote", voter, "PreVoteGranted")?;
            if self.server(candidate)?.state.current_term == term {
                break;
            }
        }
        Ok(())
    }

    /// Delivers a request of the candidate's current term, and the reply of the voter.
    fn exchange(
        &mut self,
        candidate: ServerId,
        request: &str,
        voter: ServerId,
        reply: &str,
    ) -> Result<(), Stop> {
        let term = format!("@{}", self.server(candidate)?.state.current_term);
        let request = self.only_match(&format!("{candidate}>{voter}"), &[&term, request])?;
        self.perform(Action::Deliver(request))?;
        self.finish_writes(voter)?;

        let reply = self.only_match(&format!("{voter}>{candidate}"), &[&term, reply])?;
        self.perform(Action::Deliver(reply))
    }

    fn finish_writes(&mut self, server: ServerId) -> Result<(), Stop> {
        match self.server(server)?.disk.pending_writes.len() {
            0 => Ok(()),
            count => self.perform(Action::Sync { server, count }),
        }
    }

    /// Finishes all writes and delivers all messages among some servers. Writes come first.
    fn settle(&mut self, among: ServerSet) -> Result<(), Stop> {
        let is_among =
            |envelope: &&Envelope| among.contains(envelope.from) && among.contains(envelope.to);
        let is_busy = |server: &&Server| {
            among.contains(server.state.id) && !server.disk.pending_writes.is_empty()
        };
        for _ in 0..SETTLE_LIMIT {
            if let Some(busy) = self.cluster.servers.iter().find(is_busy) {
                self.finish_writes(busy.state.id)?;
                continue;
            }
            let arriving = self.cluster.network.arriving().find(is_among).cloned();
            let Some(envelope) = arriving else { return Ok(()) };
            self.perform(Action::Deliver(envelope))?;
        }
        Err(Stop::Impossible(format!("not settled after {SETTLE_LIMIT} actions")))
    }

    fn server(&self, id: ServerId) -> Result<&Server, Stop> {
        self.cluster.server(id).ok_or_else(|| Stop::Impossible(format!("there is no server {id}")))
    }
}

/// Returns the words of a line up to its comment. Records and properties have none.
fn words_of(line: &str) -> Vec<&str> {
    if line.trim_start().starts_with(['|', '>']) {
        return Vec::new();
    }
    line.split_whitespace().take_while(|word| !word.starts_with('#')).collect()
}

fn parse<T: Notation>(text: &str) -> Result<T, Stop> {
    T::from_notation(text).map_err(|error| Stop::Impossible(error.to_string()))
}

/// Returns the action that a verb of the script names for a message.
fn handling(verb: &str, envelope: Envelope) -> Action {
    match verb {
        "deliver" => Action::Deliver(envelope),
        "duplicate" => Action::Duplicate(envelope),
        _ => Action::Drop(envelope),
    }
}

#[cfg(test)]
mod tests {
    use super::{End, Script};
    use quorate_specification::{Scenario, replay};
    use std::fs;

    fn follow(lines: &str) -> Script {
        let text = format!("scenario version=2\nsetting servers=3 network=faulty\n{lines}\nend\n");
        Script::follow(&text).expect("a valid scenario")
    }

    #[test]
    fn saved_scenarios_have_the_actions_of_their_replay() {
        let mut compared = 0;
        // Cargo runs tests in the folder of their package.
        for file in fs::read_dir("../../tests/scenarios").expect("the scenarios") {
            let path = file.expect("a scenario").path();
            let text = fs::read_to_string(&path).expect("a scenario");
            // The step `tlc` lists the scenarios that are refused.
            let Ok(script) = Script::follow(&text) else { continue };

            let scenario = Scenario::parse(&text).expect("a valid scenario");
            let performed = replay(&scenario).expect("a possible scenario").performed;
            let replayed = performed.into_iter().map(|step| (step.parameters, step.action));
            assert_eq!(script.inputs, Vec::from_iter(replayed), "{}", path.display());
            assert_eq!(script.end, End::Complete, "{}", path.display());
            compared += 1;
        }
        assert!(compared > 30, "only {compared} scenarios");
    }

    #[test]
    fn a_violated_property_or_expectation_does_not_end_the_run() {
        let script = follow(
            "> NoLeader == \\A i \\in Server : state[i] # Leader\n\
             elect n1 {n3}\nexpect n2 leader\nwipe n3",
        );
        let (_, last) = script.inputs.last().expect("an input");
        assert_eq!(last.to_string(), "wipe n3");
        assert_eq!(script.end, End::Complete);
    }

    #[test]
    fn an_impossible_line_is_reported() {
        let script = follow("> Holds == TRUE\nelect n1 {n3}\ndeliver n2>n3 VoteGranted\nwipe n3");
        let why = "no message n2>n3 VoteGranted".to_owned();
        assert_eq!(script.end, End::Impossible { line: 5, why });
    }
}
