//! The notation of a server: one line for its state and its disk.

use super::basic::read_snapshot;
use super::reader::{write_field, write_list, write_unless_default};
use super::{Notation, NotationError, Reader};
use crate::{Disk, Log, Server, State, Write};
use core::fmt;
use quorate_core::{
    Candidate, Configuration, Durable, Flow, Follower, Leader, PendingWrite, Progress, Role,
    ServerId, ServerSet, Term, WaitingRead, WaitingWrite,
};
use std::collections::VecDeque;

impl Notation for Server {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        let Server { state, disk } = self;
        let role = match &state.role {
            Role::Follower(_) => "follower",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        };
        write!(out, "{} {role}", state.id)?;

        write_field(out, "term", &state.current_term)?;
        write_unless_default(out, "vote", &state.voted_for)?;
        write_field(out, "log", &state.log)?;
        write_unless_default(out, "commit", &state.commit_index)?;
        write_unless_default(out, "applied", &state.last_applied)?;
        match &state.role {
            Role::Follower(Follower { leader, verified, pre_votes }) => {
                write_unless_default(out, "leader", leader)?;
                write_unless_default(out, "verified", verified)?;
                write_unless_default(out, "pre_votes", pre_votes)?;
            }
            Role::Candidate(Candidate { votes }) => write_unless_default(out, "votes", votes)?,
            Role::Leader(leader) => write_leader(leader, out)?,
        }
        if state.disk_lagging {
            out.write_str(" lagging")?;
        }
        write_disk(state, disk, out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Server, NotationError> {
        let id = ServerId::read(reader)?;
        reader.space()?;
        let kind = reader.one_of(&["follower", "candidate", "leader"])?;

        let current_term = reader.field("term")?;
        let voted_for = reader.optional("vote")?.unwrap_or_default();
        let log: Log = reader.field("log")?;
        let commit_index = reader.optional("commit")?.unwrap_or_default();
        let last_applied = reader.optional("applied")?.unwrap_or_default();

        let role = match kind {
            0 => Role::Follower(Follower {
                leader: reader.optional("leader")?.unwrap_or_default(),
                verified: reader.optional("verified")?.unwrap_or_default(),
                pre_votes: reader.optional("pre_votes")?.unwrap_or_default(),
            }),
            1 => {
                Role::Candidate(Candidate { votes: reader.optional("votes")?.unwrap_or_default() })
            }
            _ => Role::Leader(read_leader(reader)?),
        };
        let disk_lagging = reader.take(" lagging");
        let standard = Disk { term: current_term, voted_for, log: log.clone(), ..Disk::default() };
        let mut disk = reader.optional("disk")?.unwrap_or(standard);
        disk.pending_writes = reader.optional::<Vec<Write>>("writes")?.unwrap_or_default().into();

        // Unless the line says otherwise, the server knows the true state of its disk.
        let durable = reader.optional("durable")?.unwrap_or_else(|| disk.confirmed());
        let remembered = reader.optional::<Vec<PendingWrite>>("remembered")?;
        let pending_writes = remembered.map_or_else(|| disk.remembered(), VecDeque::from);

        // The line of a server omits the initial members. The notation of the cluster adds them.
        let first_configuration = Configuration::new(ServerSet::only(id))
            .map_err(|invalid| reader.error(invalid.to_string()))?;
        let state = State {
            id,
            first_configuration,
            current_term,
            voted_for,
            log,
            durable,
            pending_writes,
            disk_lagging,
            commit_index,
            last_applied,
            role,
        };
        Ok(Server { state, disk })
    }
}

/// Writes the fields of the disk that do not follow from the state of the server.
fn write_disk(state: &State, disk: &Disk, out: &mut dyn fmt::Write) -> fmt::Result {
    let is_equal = disk.term == state.current_term
        && disk.voted_for == state.voted_for
        && disk.log == state.log;
    if !is_equal {
        write_field(out, "disk", disk)?;
    }
    if !disk.pending_writes.is_empty() {
        write_list(out, " writes=[", &disk.pending_writes, "]")?;
    }

    if state.durable != disk.confirmed() {
        write_field(out, "durable", &state.durable)?;
    }
    if state.pending_writes != disk.remembered() {
        write_list(out, " remembered=[", &state.pending_writes, "]")?;
    }
    Ok(())
}

fn write_leader(leader: &Leader, out: &mut dyn fmt::Write) -> fmt::Result {
    let Leader { first_index, reign, progress, recently_heard, round, writes, reads, successor } =
        leader;
    write_field(out, "first", first_index)?;
    if reign != first_index {
        write_field(out, "reign", reign)?;
    }
    write_unless_default(out, "successor", successor)?;
    write_unless_default(out, "heard", recently_heard)?;
    write_unless_default(out, "round", round)?;
    if !writes.is_empty() {
        write_list(out, " waiting=[", writes, "]")?;
    }
    if !reads.is_empty() {
        write_list(out, " reads=[", reads, "]")?;
    }
    for peer in progress {
        out.write_str(" ")?;
        peer.write(out)?;
    }
    Ok(())
}

fn read_leader(reader: &mut Reader<'_>) -> Result<Leader, NotationError> {
    let first_index = reader.field("first")?;
    let reign = reader.optional("reign")?.unwrap_or(first_index);
    let successor = reader.optional("successor")?.unwrap_or_default();
    let recently_heard = reader.optional("heard")?.unwrap_or_default();
    let round = reader.optional("round")?.unwrap_or_default();
    let writes = reader.optional::<Vec<WaitingWrite>>("waiting")?.unwrap_or_default();
    let reads = reader.optional::<Vec<WaitingRead>>("reads")?.unwrap_or_default();
    let mut progress = Vec::new();
    while reader.rest().starts_with(" n") {
        progress.push(reader.after(" ")?);
    }
    let (writes, reads) = (writes.into(), reads.into());
    Ok(Leader { first_index, reign, progress, recently_heard, round, writes, reads, successor })
}

impl Notation for Progress {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        let Progress { server, next_index, match_index, round, flow } = self;
        write!(out, "{server}(next={next_index}")?;
        write_unless_default(out, "match", match_index)?;
        write_unless_default(out, "round", round)?;
        match flow {
            Flow::Streaming { in_flight } if in_flight.is_empty() => {}
            Flow::Streaming { in_flight } => write_list(out, " in_flight=[", in_flight, "]")?,
            Flow::Probing { waiting: false } => out.write_str(" probing")?,
            Flow::Probing { waiting: true } => out.write_str(" probe_sent")?,
        }
        out.write_str(")")
    }

    fn read(reader: &mut Reader<'_>) -> Result<Progress, NotationError> {
        let server = Notation::read(reader)?;
        let next_index = reader.after("(next=")?;
        let match_index = reader.optional("match")?.unwrap_or_default();
        let round = reader.optional("round")?.unwrap_or_default();

        let flow = if reader.take(" probing") {
            Flow::Probing { waiting: false }
        } else if reader.take(" probe_sent") {
            Flow::Probing { waiting: true }
        } else {
            let in_flight: Option<Vec<_>> = reader.optional("in_flight")?;
            Flow::Streaming { in_flight: in_flight.unwrap_or_default().into() }
        };
        reader.must(")")?;
        Ok(Progress { server, next_index, match_index, round, flow })
    }
}

impl Notation for WaitingWrite {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}@{}", self.request, self.index)
    }

    fn read(reader: &mut Reader<'_>) -> Result<WaitingWrite, NotationError> {
        let request = Notation::read(reader)?;
        Ok(WaitingWrite { index: reader.after("@")?, request })
    }
}

impl Notation for WaitingRead {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}@{}#{}", self.request, self.read_index, self.round.0)
    }

    fn read(reader: &mut Reader<'_>) -> Result<WaitingRead, NotationError> {
        let request = Notation::read(reader)?;
        Ok(WaitingRead { request, read_index: reader.after("@")?, round: reader.after("#")? })
    }
}

/// Writes a term and a vote: `@2/n1`.
fn write_ballot(term: Term, voted_for: Option<ServerId>, out: &mut dyn fmt::Write) -> fmt::Result {
    write!(out, "@{term}/")?;
    voted_for.write(out)
}

/// Reads a term and a vote.
fn read_ballot(reader: &mut Reader<'_>) -> Result<(Term, Option<ServerId>), NotationError> {
    Ok((reader.after("@")?, reader.after("/")?))
}

/// The durable content of a disk. Its pending writes are another field.
impl Notation for Disk {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        self.log.write(out)?;
        write_ballot(self.term, self.voted_for, out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Disk, NotationError> {
        let log = Log::read(reader)?;
        let (term, voted_for) = read_ballot(reader)?;
        Ok(Disk { term, voted_for, log, pending_writes: VecDeque::new() })
    }
}

impl Notation for Durable {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        self.index.write(out)?;
        write_ballot(self.term, self.voted_for, out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Durable, NotationError> {
        let index = Notation::read(reader)?;
        let (term, voted_for) = read_ballot(reader)?;
        Ok(Durable { term, voted_for, index })
    }
}

/// The last entry to keep, what follows it, the ballot and the abstract action. A snapshot comes
/// before the entries, as in a log.
impl Notation for Write {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}+", self.truncate_to)?;
        if let Some(snapshot) = &self.snapshot {
            snapshot.write(out)?;
            out.write_str("+")?;
        }
        self.entries.write(out)?;
        write_ballot(self.term, self.voted_for, out)?;
        out.write_str(":")?;
        self.action.write(out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Write, NotationError> {
        let truncate_to = Notation::read(reader)?;
        reader.must("+")?;
        let snapshot = read_snapshot(reader)?;
        let entries = Notation::read(reader)?;
        let (term, voted_for) = read_ballot(reader)?;
        Ok(Write { snapshot, truncate_to, entries, term, voted_for, action: reader.after(":")? })
    }
}

impl Notation for PendingWrite {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}..{}", self.truncate_to, self.length)?;
        write_ballot(self.term, self.voted_for, out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<PendingWrite, NotationError> {
        let truncate_to = Notation::read(reader)?;
        let length = reader.after("..")?;
        let (term, voted_for) = read_ballot(reader)?;
        Ok(PendingWrite { truncate_to, length, term, voted_for })
    }
}
