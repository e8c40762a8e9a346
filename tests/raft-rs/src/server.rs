//! One raft-rs server with a simulated disk that writes in the background.

use crate::tracer::Tracer;
use fastrand::Rng;
use protobuf::Message as _;
use raft::prelude::{
    ConfChangeV2, ConfState, Config, Entry, EntryType, HardState, Message, MessageType, RawNode,
    Snapshot,
};
use raft::storage::MemStorage;
use raft::{SnapshotStatus, StateRole, Storage};
use std::collections::VecDeque;

/// A bug in the code around raft-rs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// Sends all messages before the sync.
    SendEarly,
    /// Sends acknowledgements before the sync.
    AckEarly,
    /// Does not store the vote.
    ForgetVote,
    /// Applies entries before they are committed.
    ApplyEarly,
    /// Starts a new server as the only voter of its configuration.
    JoinAlone,
    /// Leaves a joint configuration at once, without a second entry.
    SkipJoint,
    /// Does not store the commit index, so a restart returns to an old configuration.
    ForgetCommit,
}

/// What one `Ready` stores, and the messages that wait for it.
struct Write {
    number: u64,
    hard_state: HardState,
    snapshot: Snapshot,
    entries: Vec<Entry>,
    messages: Vec<Message>,
}

impl Write {
    fn perform(&self, storage: &MemStorage) {
        let mut storage = storage.wl();
        if !self.snapshot.is_empty() {
            storage.apply_snapshot(self.snapshot.clone()).expect("a newer snapshot");
        }
        storage.append(&self.entries).expect("consecutive entries");
        // The stored commit index stays that of the snapshot.
        let stored = storage.mut_hard_state();
        (stored.term, stored.vote) = (self.hard_state.term, self.hard_state.vote);
    }
}

pub(crate) struct Server {
    pub(crate) node: RawNode<MemStorage>,
    pub(crate) tracer: Tracer,
    config: Config,
    bug: Option<Bug>,
    disk: MemStorage,
    /// The durable commit index. `MemStorage` would take its own for the index of the snapshot.
    commit: u64,
    /// The configuration after the applied entries.
    members: ConfState,
    pending: VecDeque<Write>,
}

/// Returns the entries of a storage after an index.
fn entries_after(storage: &MemStorage, index: u64) -> Vec<Entry> {
    let last = storage.last_index().expect("in memory");
    if index >= last {
        return Vec::new();
    }
    let context = raft::GetEntriesContext::empty(false);
    storage.entries(index + 1, last + 1, None, context).expect("entries after the snapshot")
}

impl Server {
    /// Starts a server from its disk.
    pub(crate) fn start(
        mut config: Config,
        bug: Option<Bug>,
        disk: MemStorage,
        commit: u64,
    ) -> Server {
        let state = disk.initial_state().expect("in memory");
        let members = state.conf_state.clone();
        let cache = MemStorage::new_with_conf_state(state.conf_state);
        let snapshot = disk.snapshot(0, 0).expect("in memory");
        config.applied = snapshot.get_metadata().index;
        let (hard_state, entries) = (state.hard_state, entries_after(&disk, config.applied));
        Write { number: 0, hard_state, snapshot, entries, messages: Vec::new() }.perform(&cache);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut node = RawNode::new(&config, cache, &logger).expect("a valid configuration");
        if bug != Some(Bug::ForgetCommit) {
            node.raft.raft_log.commit_to(commit);
        }
        let tracer = Tracer::start(&node.raft);
        Server { node, tracer, config, bug, disk, commit, members, pending: VecDeque::new() }
    }

    /// Handles a `Ready`: sends what need not wait, applies entries, and begins a write.
    pub(crate) fn handle_ready(&mut self, network: &mut Vec<Message>) {
        if !self.node.has_ready() {
            return;
        }
        let mut ready = self.node.ready();
        self.tracer.ready(ready.number());
        let committed = ready.take_committed_entries();
        let applied = if self.bug == Some(Bug::ApplyEarly) { ready.entries() } else { &committed };
        applied.iter().for_each(|entry| self.tracer.apply(entry));
        let is_early = |message: &Message| match self.bug {
            Some(Bug::SendEarly) => true,
            Some(Bug::AckEarly) => message.get_msg_type() == MessageType::MsgAppendResponse,
            _ => false,
        };
        let (mut at_once, messages): (Vec<Message>, _) =
            ready.take_persisted_messages().into_iter().partition(is_early);
        at_once.extend(ready.take_messages());
        let mut write = Write {
            number: ready.number(),
            hard_state: self.node.raft.hard_state(),
            snapshot: ready.snapshot().clone(),
            entries: ready.entries().clone(),
            messages,
        };
        write.perform(self.node.store());
        if !write.snapshot.is_empty() {
            self.members = write.snapshot.get_metadata().get_conf_state().clone();
        }
        if self.bug == Some(Bug::ForgetVote) {
            write.hard_state.vote = raft::INVALID_ID;
        }
        self.pending.push_back(write);
        self.node.advance_append_async(ready);
        for entry in
            committed.iter().filter(|entry| entry.entry_type == EntryType::EntryConfChangeV2)
        {
            self.switch(&ConfChangeV2::parse_from_bytes(&entry.data).expect("a change"));
        }
        if let Some(last) = committed.last() {
            self.node.advance_apply_to(last.index);
        }
        self.send(at_once, network);
    }

    /// Applies a membership change. All servers refuse the same invalid ones.
    fn switch(&mut self, change: &ConfChangeV2) {
        let _ = self.node.apply_conf_change(change);
        self.tracer.state(&self.node.raft);
        if self.bug == Some(Bug::SkipJoint) {
            let _ = self.node.apply_conf_change(&ConfChangeV2::default());
        }
        let raft = &mut self.node.raft;
        self.members = raft.prs().conf().to_conf_state();
        // raft-rs leaves it to its caller to stop a removed leader.
        if !raft.promotable() && raft.state != StateRole::Follower {
            raft.become_follower(raft.term, raft::INVALID_ID);
        }
        self.tracer.state(raft);
    }

    /// Returns whether there is a `Ready` or a pending write.
    pub(crate) fn is_busy(&self) -> bool {
        self.node.has_ready() || !self.pending.is_empty()
    }

    /// Finishes the oldest write.
    pub(crate) fn sync(&mut self, network: &mut Vec<Message>) {
        let Some(write) = self.pending.pop_front() else { return };
        write.perform(&self.disk);
        self.commit = write.hard_state.commit;
        self.tracer.sync(write.number);
        self.node.on_persist_ready(write.number);
        let (installed, log) = (write.snapshot.get_metadata().index, &self.node.raft.raft_log);
        if log.applied < installed && installed <= log.persisted {
            self.node.advance_apply_to(installed);
        }
        self.send(write.messages, network);
    }

    /// Starts an election, which raft-rs forbids while an installed snapshot is not applied. An only
    /// voter wins at once, so its log must be durable.
    pub(crate) fn campaign(&mut self) {
        let raft = &self.node.raft;
        let is_alone = raft.prs().conf().voters().ids().iter().all(|voter| voter == raft.id);
        let must_wait = is_alone && raft.raft_log.persisted < raft.raft_log.last_index();
        if raft.promotable()
            && !must_wait
            && self.node.raft.raft_log.applied + 1
                >= self.node.store().first_index().expect("in memory")
        {
            let _ = self.node.campaign();
        }
    }

    fn send(&mut self, messages: Vec<Message>, network: &mut Vec<Message>) {
        for message in messages {
            self.tracer.send(&message);
            if message.get_msg_type() == MessageType::MsgSnapshot {
                self.node.report_snapshot(message.to, SnapshotStatus::Finish);
            }
            network.push(message);
        }
    }

    /// Replaces the applied entries in memory by a snapshot. A trace needs no event for this.
    pub(crate) fn compact(&mut self) {
        let (cache, index) = (self.node.store(), self.node.raft.raft_log.applied);
        if index < cache.first_index().expect("in memory") {
            return;
        }
        let mut snapshot = cache.snapshot(0, 0).expect("in memory");
        let last = snapshot.mut_metadata();
        last.set_conf_state(self.members.clone());
        (last.index, last.term) = (index, cache.term(index).expect("an applied entry"));
        let (hard_state, entries) = (self.node.raft.hard_state(), entries_after(cache, index));
        Write { number: 0, hard_state, snapshot, entries, messages: Vec::new() }.perform(cache);
    }

    /// Crashes and restarts. The oldest pending writes survive, and the last may lack entries.
    pub(crate) fn crash(&mut self, random: &mut Rng) {
        self.pending.truncate(random.usize(..=self.pending.len()));
        while let Some(mut write) = self.pending.pop_front() {
            // A vote rests on the whole log before it, so a write with a new vote is atomic.
            let (old, new) = (self.disk.rl().hard_state().clone(), &write.hard_state);
            let votes =
                new.vote != raft::INVALID_ID && (old.term, old.vote) != (new.term, new.vote);
            if self.pending.is_empty() && !votes {
                let lost = write.entries.split_off(random.usize(..=write.entries.len()));
                let intact = lost.first().map_or(u64::MAX, |entry| entry.index - 1);
                write.hard_state.commit = write.hard_state.commit.min(intact);
            }
            self.commit = write.hard_state.commit;
            write.perform(&self.disk);
        }
        *self = Server::start(self.config.clone(), self.bug, self.disk.clone(), self.commit);
    }
}
