//! Carries out a change step by step: sends the operator's requests and handles the answers.

use super::Task;
use crate::address::machine_of;
use crate::changes::{Change, ChangeKind};
use crate::clock::Time;
use crate::plan::SECOND;
use crate::violation::Violation;
use crate::world::{Event, World};
use quorate_core::Successor;
use quorate_runtime::{
    ChangeError, ChangeProgress, ChangeResult, Error, MemberChange, OperatorRequest,
};
use std::collections::VecDeque;
use std::sync::{Arc, PoisonError};

/// The longest pause between two requests.
const PAUSE: Time = SECOND / 10;

/// The time after which the operator asks another server.
const NO_ANSWER: Time = SECOND;

/// The time after which the operator gives up on a new server that is lost.
const PATIENCE: Time = 3 * SECOND;

/// The longest time for which a removed server's process keeps running.
const REMOVED: Time = 10 * SECOND;

impl World {
    /// Lets the operator act, and schedules its next turn.
    pub(crate) fn operate(&mut self) -> Result<(), Violation> {
        if let Some(result) = self.operator.take_answer() {
            self.operator.asked_at = None;
            self.note_members();
            self.handle_answer(result);
        }
        let next = self.plan.changes.get(self.operator.begun).copied();
        let is_over = self.now >= self.plan.duration.as_nanos() as Time;
        if self.operator.is_idle()
            && let Some(change) = next.filter(|change| change.at <= self.now && !is_over)
        {
            self.begin_change(change)?;
        }
        self.give_up();
        self.request();
        let least = self.thresholds.first_pause.unwrap_or(PAUSE);
        self.operator.pause = (2 * self.operator.pause).clamp(least, PAUSE);
        let at = match (&self.operator.task, next) {
            (Some(_), _) => self.now + self.operator.pause,
            (None, Some(change)) if !is_over => change.at.max(self.now + PAUSE),
            (None, _) => return Ok(()),
        };
        self.add(at, Event::Operate);
        Ok(())
    }

    /// Begins a change, unless no server runs that a new one could join.
    fn begin_change(&mut self, change: Change) -> Result<(), Violation> {
        let mut running = self.machines.iter().filter(|machine| machine.is_serving);
        let founders =
            running.find_map(|machine| machine.process.as_ref()?.identity().founders().cloned());
        let Some(founders) = founders else { return Ok(()) };
        self.operator.founders = Some(founders);
        self.operator.begun += 1;
        // An operator first replaces a server that is lost.
        let lost = self.places.iter().position(|machine| self.machines[*machine].is_gone);
        let place = lost.unwrap_or(change.place % self.places.len());
        let old = self.places[place];
        let kind = match change.kind {
            ChangeKind::Remove if self.places.len() <= self.plan.servers => return Ok(()),
            ChangeKind::Remove => ChangeKind::Remove,
            _ if lost.is_some() => ChangeKind::ReplaceDead,
            ChangeKind::Add if self.places.len() >= 7 => return Ok(()),
            kind => kind,
        };
        let kind = match kind {
            // Without this server, a small cluster would be lost, too.
            ChangeKind::ReplaceDead if !self.lose(old) => ChangeKind::Replace,
            kind => kind,
        };
        let change = Change { kind, place, ..change };
        tracing::info!("{change}");
        self.clocks.note_change(self.now);
        let id = self.machines[old].id;
        let mut task = Task {
            change,
            place,
            old: None,
            new: None,
            requests: VecDeque::new(),
            began_at: self.now,
            is_given_up: false,
        };
        match kind {
            ChangeKind::Transfer => {
                let successor =
                    if old.is_multiple_of(2) { Successor::Any } else { Successor::Server(id) };
                task.requests.push_back(OperatorRequest::Transfer(successor));
            }
            ChangeKind::Remove => {
                task.old = Some(old);
                task.requests.push_back(OperatorRequest::Change(MemberChange::Remove(id)));
            }
            ChangeKind::Replace | ChangeKind::ReplaceDead | ChangeKind::Add => {
                let number = self.add_machine()?;
                let Some(process) = &self.machines[number].process else { return Ok(()) };
                let new = process.identity().member.clone();
                task.new = Some(number);
                if kind == ChangeKind::Add {
                    let promote = MemberChange::Promote(new.id);
                    let changes = [MemberChange::Add(new), promote];
                    task.requests.extend(changes.map(OperatorRequest::Change));
                } else {
                    task.old = Some(old);
                    let replace = MemberChange::Replace { old: id, new };
                    task.requests.push_back(OperatorRequest::Change(replace));
                }
                if let Some(lasts) = change.newcomer_lasts {
                    self.add(self.now + lasts, Event::Lose { machine: number });
                }
            }
        }
        (self.operator.task, self.operator.pause) = (Some(task), 0);
        Ok(())
    }

    /// Sends the next request, unless the last one may still get an answer.
    fn request(&mut self) {
        let operator = &mut self.operator;
        let Some(request) = operator.task.as_ref().and_then(|task| task.requests.front()) else {
            return;
        };
        if operator.asked_at.is_some_and(|at| self.now < at + NO_ANSWER) {
            return;
        }
        let request = request.clone();
        if operator.asked_at.take().is_some() {
            operator.contact = None;
            // A late answer is for an earlier request.
            operator.answer = Arc::default();
        }
        // The new server may be the only one that is left.
        let new = operator.task.as_ref().and_then(|task| task.new);
        let servers: Vec<usize> = self.places.iter().copied().chain(new).collect();
        let any = servers[operator.random.usize(..servers.len())];
        let contact = *operator.contact.get_or_insert(any);
        operator.asked_at = Some(self.now);
        let machine = &mut self.machines[contact];
        let is_reachable = !machine.is_off && !machine.is_unplugged;
        let server = machine.process.as_mut().filter(|_| is_reachable);
        let Some(server) = server.and_then(|process| process.server()) else { return };
        let slot = Arc::clone(&operator.answer);
        let (log, id, asked) = (self.committed.clone(), machine.id, request.clone());
        let answer = move |result| {
            let mut log = log.lock();
            let checked = log.check_answer(id, &asked, &result);
            log.report(checked);
            *slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
        };
        server.client().submit_operator_request(request, answer);
        self.wake(contact);
    }

    fn handle_answer(&mut self, result: ChangeResult) {
        if self.operator.last_answer.as_ref() != Some(&result) {
            tracing::info!("the operator gets an answer: {result:?}");
            self.operator.last_answer = Some(result.clone());
        }
        if matches!(result, Ok(ChangeProgress::Begun(_) | ChangeProgress::Done(_))) {
            self.operator.pause = 0;
        }
        let Some(task) = &mut self.operator.task else { return };
        let is_complete = match &result {
            Ok(ChangeProgress::Done(_)) => true,
            // The outgoing leader cannot say who its successor is.
            Ok(ChangeProgress::Begun(_)) => task.change.kind == ChangeKind::Transfer,
            Ok(ChangeProgress::Waiting(_)) => false,
            Err(ChangeError::Failed(Error::NotLeader { hint: Some(leader) })) => {
                self.operator.contact = Some(machine_of(*leader));
                false
            }
            Err(ChangeError::Failed(_)) => {
                self.operator.contact = None;
                false
            }
            // The operator may give up before the new server is a member.
            Err(ChangeError::Refused(_)) => {
                task.change.kind == ChangeKind::Transfer || task.is_given_up
            }
        };
        if !is_complete {
            return;
        }
        task.requests.pop_front();
        if task.requests.is_empty() {
            self.finish_change();
        }
    }

    /// Gives up a change that cannot complete: the new server is lost, or another one, which must
    /// be replaced first.
    fn give_up(&mut self) {
        let Some(task) = &mut self.operator.task else { return };
        if task.is_given_up || self.now < task.began_at + PATIENCE {
            return;
        }
        let is_lost = |machine: usize| self.machines[machine].is_gone;
        let is_other = |machine: &&usize| Some(**machine) != task.old;
        let is_stuck = self.places.iter().filter(is_other).any(|machine| is_lost(*machine));
        match task.new {
            Some(new) if is_stuck || is_lost(new) => {
                let id = self.machines[new].id;
                if !self.members.have_voter(id) {
                    tracing::info!("the operator gives up {id}");
                    task.is_given_up = true;
                    task.requests = [OperatorRequest::Change(MemberChange::Remove(id))].into();
                }
            }
            // No server has begun this change.
            None if task
                .old
                .is_none_or(|old| is_stuck && self.members.include(self.machines[old].id)) =>
            {
                self.operator.task = None;
            }
            Some(_) | None => {}
        }
    }

    /// Completes a change: the new server takes its place, and the old one is turned off soon.
    fn finish_change(&mut self) {
        let Some(task) = self.operator.task.take() else { return };
        tracing::info!("change {} is complete", task.change.number);
        let leaving = if task.is_given_up { task.new } else { task.old };
        match (task.old, task.new) {
            _ if task.is_given_up => {}
            (Some(old), Some(new)) => {
                self.places[task.place] = new;
                self.operator.replacements.0 += 1;
                self.operator.replacements.1 += u64::from(self.machines[old].is_gone);
            }
            (Some(_), None) => {
                self.places.swap_remove(task.place);
            }
            (None, Some(new)) => self.places.push(new),
            (None, None) => {}
        }
        let Some(leaving) = leaving.filter(|machine| !self.machines[*machine].is_gone) else {
            return;
        };
        self.move_clients(leaving);
        let machine = &mut self.machines[leaving];
        machine.elections_before = machine.elections_started();
        machine.disturbed_at = self.now;
        let at = self.now + self.operator.random.u64(..REMOVED);
        self.add(at, Event::TurnOff { machine: leaving });
    }
}
