//! Carries out a change step by step: sends the operator's requests and handles the answers.

use super::Task;
use crate::address::machine_of;
use crate::plan::changes::{Change, ChangeKind};
use crate::time::{SECOND, Time};
use crate::workload::Workload;
use crate::world::claims::{Answer, Claim};
use crate::world::lifetimes::FailedStart;
use crate::world::{Event, World};
use quorate_core::ServerId;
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

impl Workload {
    /// Lets the operator act, and schedules its next turn.
    pub(crate) fn operate(&mut self, world: &mut World) -> Result<(), FailedStart> {
        if let Some(result) = self.operator.take_answer() {
            self.operator.asked_at = None;
            world.note_members();
            self.handle_answer(world, result);
        }
        let next = world.plan.changes.get(self.operator.begun).copied();
        let is_over = world.now >= world.plan.end();
        if self.operator.is_idle()
            && let Some(change) = next.filter(|change| change.at <= world.now && !is_over)
        {
            self.begin_change(world, change)?;
        }
        self.give_up(world);
        self.request(world);
        let least = world.thresholds.first_pause.unwrap_or(PAUSE);
        self.operator.pause = (2 * self.operator.pause).clamp(least, PAUSE);
        let at = match (&self.operator.task, next) {
            (Some(_), _) => world.now + self.operator.pause,
            (None, Some(change)) if !is_over => change.at.max(world.now + PAUSE),
            (None, _) => return Ok(()),
        };
        world.add(at, Event::Operate);
        Ok(())
    }

    /// Begins a change, unless no server runs that a new one could join.
    fn begin_change(&mut self, world: &mut World, change: Change) -> Result<(), FailedStart> {
        let mut running = world.machines.iter().filter(|machine| machine.is_serving);
        let founders =
            running.find_map(|machine| machine.process.as_ref()?.identity().founders().cloned());
        let Some(founders) = founders else { return Ok(()) };
        world.founders = Some(founders);
        self.operator.begun += 1;
        // An operator first replaces a server that is lost.
        let lost = world.places.iter().position(|machine| world.machines[*machine].is_gone);
        let place = lost.unwrap_or(change.place % world.places.len());
        let old = world.places[place];
        let kind = match change.kind {
            ChangeKind::Remove if world.places.len() <= world.plan.servers => return Ok(()),
            ChangeKind::Remove => ChangeKind::Remove,
            _ if lost.is_some() => ChangeKind::ReplaceDead,
            ChangeKind::Add if world.places.len() >= 7 => return Ok(()),
            kind => kind,
        };
        let kind = match kind {
            // Without this server, a small cluster would be lost, too.
            ChangeKind::ReplaceDead if !self.lose(world, old) => ChangeKind::Replace,
            kind => kind,
        };
        let change = Change { kind, place, ..change };
        tracing::info!("{change}");
        world.note_change();
        let id = world.machines[old].id;
        let mut task = Task {
            change,
            place,
            old: None,
            new: None,
            requests: VecDeque::new(),
            began_at: world.now,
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
                let number = world.add_machine()?;
                let Some(process) = &world.machines[number].process else { return Ok(()) };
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
                    world.add(world.now + lasts, Event::Lose { machine: number });
                }
            }
        }
        world.disturbances.open_change(task.old.into_iter().chain(task.new).collect());
        self.operator.task = Some(task);
        self.operator.pause = 0;
        Ok(())
    }

    /// Loses a machine forever, with its disk, if the others can continue without it. Returns
    /// whether it was lost.
    pub(crate) fn lose(&mut self, world: &mut World, number: usize) -> bool {
        if world.machines[number].is_gone {
            return true;
        }
        world.note_members();
        let works = |server: ServerId| {
            let machine = machine_of(server);
            machine != number && world.machines.get(machine).is_some_and(|machine| !machine.is_gone)
        };
        // Two servers need each other.
        if world.places.len() <= 2 || !world.members.can_decide(works) {
            return false;
        }
        tracing::info!("{} is lost", world.machines[number].id);
        world.network.wires().vanish(number);
        world.machines[number].is_off = true;
        world.remove_machine(number);
        self.move_clients(world, number);
        true
    }

    /// Sends the next request, unless the last one may still get an answer.
    fn request(&mut self, world: &mut World) {
        let operator = &mut self.operator;
        let Some(request) = operator.task.as_ref().and_then(|task| task.requests.front()) else {
            return;
        };
        if operator.asked_at.is_some_and(|at| world.now < at + NO_ANSWER) {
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
        let servers: Vec<usize> = world.places.iter().copied().chain(new).collect();
        let any = servers[operator.random.usize(..servers.len())];
        let contact = *operator.contact.get_or_insert(any);
        operator.asked_at = Some(world.now);
        let machine = &mut world.machines[contact];
        let is_reachable = !machine.is_off && !machine.is_unplugged;
        let server = machine.process.as_mut().filter(|_| is_reachable);
        let Some(server) = server.and_then(|process| process.server()) else { return };
        let slot = Arc::clone(&operator.answer);
        let log = world.committed.clone();
        let id = machine.id;
        let asked = request.clone();
        let answer = move |result: ChangeResult| {
            if let Ok(progress) = result.clone() {
                let mut log = log.lock();
                let answer = Answer { request: asked, progress, appended: log.appended };
                log.note_claim(id, Claim::Answer(Box::new(answer)));
            }
            *slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
        };
        server.client().submit_operator_request(request, answer);
        world.wake(contact);
    }

    fn handle_answer(&mut self, world: &mut World, result: ChangeResult) {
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
            self.finish_change(world);
        }
    }

    /// Gives up a change that cannot complete: the new server is lost, or another one, which must
    /// be replaced first.
    fn give_up(&mut self, world: &mut World) {
        let Some(task) = &mut self.operator.task else { return };
        if task.is_given_up || world.now < task.began_at + PATIENCE {
            return;
        }
        let is_lost = |machine: usize| world.machines[machine].is_gone;
        let is_other = |machine: &&usize| Some(**machine) != task.old;
        let is_stuck = world.places.iter().filter(is_other).any(|machine| is_lost(*machine));
        match task.new {
            Some(new) if is_stuck || is_lost(new) => {
                let id = world.machines[new].id;
                if !world.members.have_voter(id) {
                    tracing::info!("the operator gives up {id}");
                    task.is_given_up = true;
                    task.requests = [OperatorRequest::Change(MemberChange::Remove(id))].into();
                }
            }
            // No server has begun this change.
            None if task
                .old
                .is_none_or(|old| is_stuck && world.members.include(world.machines[old].id)) =>
            {
                self.operator.task = None;
                world.disturbances.close_change();
            }
            Some(_) | None => {}
        }
    }

    /// Completes a change: the new server takes its place, and the old one is turned off soon.
    fn finish_change(&mut self, world: &mut World) {
        let Some(task) = self.operator.task.take() else { return };
        world.disturbances.close_change();
        tracing::info!("change {} is complete", task.change.number);
        let leaving = if task.is_given_up { task.new } else { task.old };
        match (task.old, task.new) {
            _ if task.is_given_up => {}
            (Some(old), Some(new)) => {
                world.places[task.place] = new;
                self.operator.replacements.0 += 1;
                self.operator.replacements.1 += u64::from(world.machines[old].is_gone);
            }
            (Some(_), None) => {
                world.places.swap_remove(task.place);
            }
            (None, Some(new)) => world.places.push(new),
            (None, None) => {}
        }
        let Some(leaving) = leaving.filter(|machine| !world.machines[*machine].is_gone) else {
            return;
        };
        self.move_clients(world, leaving);
        let record = world.disturbances.of_mut(leaving);
        record.elections_before = world.machines[leaving].elections_started();
        record.disturbed_at = world.now;
        let at = world.now + self.operator.random.u64(..REMOVED);
        world.add(at, Event::TurnOff { machine: leaving });
    }
}
