//! The jobs that wait, and the choice of the next group.
//!
//! Jobs are served in order of arrival, with three exceptions:
//!
//! - A connection whose last script has reached a limit comes last.
//! - After a conflict, a group splits into *parts*, so that a hot key does not starve an unrelated
//!   lock. New calls on the keys that a part writes join it.
//! - After an error that one call may have caused, each call runs alone.

use super::group::{Group, Member, memory_to_read};
use super::job::{Admission, Job, Wake};
use super::parts::suspects;
use super::pauses::KeyPauses;
use quorate_kv::Bytes;
use std::collections::BTreeMap;
use std::mem;
use std::time::Instant;

/// The jobs of a server that are in no group.
pub(super) struct Queue {
    jobs: Vec<Job>,
    last_part: u64,
    wake: Wake,
}

/// The kind of a group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Its commands need no leader, so they never wait for another group.
    WithoutKeys,
    WithKeys,
}

impl Queue {
    pub(super) fn new(wake: Wake) -> Queue {
        Queue { jobs: Vec::new(), last_part: 0, wake }
    }

    pub(super) fn push(&mut self, job: Job) {
        self.jobs.push(job);
    }

    /// Puts back the jobs that their group has not reached. They keep their place.
    pub(super) fn put_back(&mut self, mut jobs: Vec<Job>) {
        for job in &mut jobs {
            job.memory.release();
        }
        self.jobs.splice(..0, jobs);
    }

    /// Lets each call of these members run alone.
    pub(super) fn repeat_singly(&mut self, members: Vec<Member>) {
        for Member { mut job, calls, .. } in members {
            job.scripts.singles = job.scripts.singles.max(calls);
            job.memory.release();
            self.push(job);
        }
    }

    /// Lets the members of an aborted group run again, in two parts if they can be separated.
    pub(super) fn repeat_apart(&mut self, members: Vec<Member>) {
        let suspects = suspects(&members);
        let suspect_part = self.last_part + 1;
        let other_part = self.last_part + 2;
        self.last_part = other_part;
        for (member, is_suspect) in members.into_iter().zip(suspects) {
            let written = member.written_keys().cloned().collect();
            let Member { mut job, calls, .. } = member;
            job.written = written;
            job.join_part(if is_suspect { suspect_part } else { other_part });
            job.most_calls = calls.div_ceil(2);
            job.memory.release();
            self.push(job);
        }
    }

    /// Removes the jobs whose deadline has passed.
    pub(super) fn take_expired(&mut self, now: Instant) -> Vec<Job> {
        self.jobs.extract_if(.., |job| job.deadline <= now).collect()
    }

    /// Returns the next time at which a job expires, gives up or may run.
    pub(super) fn next_deadline(&self, now: Instant) -> Option<Instant> {
        let times = |job: &Job| [Some(job.deadline), Some(job.gives_up_at), job.not_before];
        self.jobs.iter().flat_map(times).flatten().filter(|time| *time > now).min()
    }

    /// Removes the jobs of the next group of a kind, if any can run.
    pub(super) fn take_group(
        &mut self,
        kind: Kind,
        pauses: &KeyPauses,
        now: Instant,
    ) -> Option<Group> {
        let is_of_kind = |job: &Job| job.first_keys().is_empty() == (kind == Kind::WithoutKeys);
        if !self.jobs.iter().any(is_of_kind) {
            return None;
        }
        self.join_parts();
        self.jobs.sort_by_key(|job| job.scripts.was_over_limit);

        let mut group = Group::new(now);
        for mut job in mem::take(&mut self.jobs) {
            if job.part.is_none() && !job.begins_with_get() {
                job.not_before = job.not_before.max(pauses.pause_of(job.first_keys()));
            }
            let is_due = job.not_before.is_none_or(|time| time <= now);
            if !(is_due && is_of_kind(&job) && group.accepts(&job)) {
                self.push(job);
                continue;
            }

            let bytes = memory_to_read(job.first_keys());
            match job.admit(bytes, now, &self.wake) {
                Admission::Admitted(job) => group.add(job),
                Admission::Waiting(job) => self.push(job),
                Admission::Refused => {}
            }
        }

        group.add_later_calls();
        (!group.members.is_empty()).then_some(group)
    }

    /// Assigns new jobs to the parts that write their keys.
    fn join_parts(&mut self) {
        let mut parts = BTreeMap::<Bytes, u64>::new();
        for job in &self.jobs {
            let Some(part) = job.part else { continue };
            parts.extend(job.written.iter().map(|key| (key.clone(), part)));
        }
        for job in self.jobs.iter_mut().filter(|job| job.part.is_none() && !job.begins_with_get()) {
            if let Some(&part) = job.first_keys().iter().find_map(|key| parts.get(key)) {
                job.join_part(part);
            }
        }
    }
}
