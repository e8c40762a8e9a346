//! Membership changes at the operator's level: adding, promoting, replacing and removing servers.
//!
//! A change can have several steps. A replacement first adds the new server as a learner. When this
//! server has caught up, joint consensus transfers the old server's vote to it. An operator repeats
//! the same request until the change is complete.
//!
//! [`next_membership`] finds the next step from the membership in force. The driver takes this step
//! at once, so no change is based on an outdated membership. The protocol core checks each step
//! again, and decides when it is safe.

use crate::interface::error::Error;
use quorate_core::{
    Addresses, Configuration, Index, InvalidConfiguration, Member, Membership, ServerId, ServerSet,
    Successor,
};
use std::fmt;

/// A membership change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MemberChange {
    /// Adds a server as a learner, which receives the log but does not vote.
    Add(Member),
    /// Promotes a learner to a voter.
    Promote(ServerId),
    /// Replaces a server by a new one, which gets its vote as soon as it has caught up.
    Replace {
        /// The server to remove.
        old: ServerId,
        /// The new server.
        new: Member,
    },
    /// Removes a server.
    Remove(ServerId),
    /// Changes the addresses of a server.
    Move(ServerId, Addresses),
}

/// The state of a change after a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeProgress {
    /// The change is complete. The requested membership was committed at this index.
    Done(Index),
    /// The next step has begun. Its entry has this index.
    Begun(Index),
    /// The next step is not possible yet, for this reason.
    Waiting(String),
}

/// The reason why a request for a change has failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeError {
    /// The change is not possible. The text says what to do.
    Refused(String),
    /// The server does not lead, or did not answer. After [`Error::InDoubt`], it may still take the
    /// step, and the repeated request finds out.
    Failed(Error),
}

impl fmt::Display for ChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ChangeError::Refused(reason) => f.write_str(reason),
            ChangeError::Failed(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for ChangeError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            ChangeError::Failed(error) => Some(error),
            ChangeError::Refused(_) => None,
        }
    }
}

/// The outcome of a request for a change.
pub type ChangeResult = Result<ChangeProgress, ChangeError>;

/// An operator's request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OperatorRequest {
    /// Takes the next step of a membership change.
    Change(MemberChange),
    /// Makes another server the leader.
    Transfer(Successor),
}

/// A request as the driver gets it.
pub(crate) enum Step {
    Change(MemberChange),
    /// Removes a server only if it has no vote.
    RemoveLearner(ServerId),
    Transfer(Successor),
}

impl From<OperatorRequest> for Step {
    fn from(request: OperatorRequest) -> Step {
        match request {
            OperatorRequest::Change(change) => Step::Change(change),
            OperatorRequest::Transfer(successor) => Step::Transfer(successor),
        }
    }
}

/// A callback for the outcome of a request. If the server stops first, it receives an error.
pub(crate) struct Answer(Option<Box<dyn FnOnce(ChangeResult) + Send>>);

impl Answer {
    pub(crate) fn new(answer: impl FnOnce(ChangeResult) + Send + 'static) -> Answer {
        Answer(Some(Box::new(answer)))
    }

    pub(crate) fn give(mut self, result: ChangeResult) {
        if let Some(answer) = self.0.take() {
            answer(result);
        }
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        if let Some(answer) = self.0.take() {
            let reason = "it ended before it handled the request".into();
            answer(Err(ChangeError::Failed(Error::Stopped { reason })));
        }
    }
}

/// Returns the membership after the next step of a change, or `None` if the current one is as
/// requested.
///
/// # Errors
/// The reason why the change is not possible, and the remedy.
pub(crate) fn next_membership(
    now: &Membership,
    change: &MemberChange,
) -> Result<Option<Membership>, String> {
    let voters = now.configuration.voters();
    match change {
        MemberChange::Add(new) => {
            if is_listed(now, new)? {
                return Ok(None);
            }
            check_new_id(now, new.id)?;
            check_address(now, new)?;
            with_learner(now, new).map(Some)
        }
        MemberChange::Promote(id) if voters.contains(*id) => Ok(None),
        MemberChange::Promote(id) => {
            check_member(now, *id)?;
            with_configuration(now, now.configuration.with_voter(*id)).map(Some)
        }
        MemberChange::Replace { old, new } => replace(now, *old, new),
        MemberChange::Remove(id) if now.has_removed(*id) => Ok(None),
        MemberChange::Remove(id) => {
            check_member(now, *id)?;
            if voters.contains(*id) && voters.len() == 1 {
                return Err(format!(
                    "{id} is the last server with a vote; add and promote another one first"
                ));
            }
            with_configuration(now, now.configuration.without(*id)).map(Some)
        }
        MemberChange::Move(id, addresses) => {
            check_member(now, *id)?;
            if now.member(*id).is_some_and(|member| member.addresses == *addresses) {
                return Ok(None);
            }

            // Another member may have had the address, until both have moved.
            let mut next = now.clone();
            let moved = next.members.iter_mut().filter(|member| member.id == *id);
            for member in moved {
                member.addresses = addresses.clone();
            }
            Ok(Some(next))
        }
    }
}

/// Returns the next step of a replacement.
fn replace(now: &Membership, old: ServerId, new: &Member) -> Result<Option<Membership>, String> {
    let configuration = now.configuration;
    if old == new.id {
        return Err(format!("{old} cannot replace itself; give the new server a new id"));
    }

    let is_listed = is_listed(now, new)?;
    let has_vote = configuration.voters().contains(new.id);
    if has_vote && now.has_removed(old) {
        return Ok(None);
    }

    check_member(now, old)?;
    if !configuration.has_voter(old) {
        return Err(format!("{old} has no vote that {} could get; remove it instead", new.id));
    }

    // The first step adds the new server as a learner.
    if !is_listed {
        return with_learner(now, new).map(Some);
    }

    check_replacement(configuration.voters(), old, new.id)?;
    if has_vote {
        return with_configuration(now, configuration.without(old)).map(Some);
    }

    // The second step moves the vote by joint consensus, so the number of voters never drops.
    let mut voters = configuration.voters();
    voters.remove(old);
    voters.insert(new.id);
    with_configuration(now, configuration.joint(voters)).map(Some)
}

/// Returns the membership with another configuration, without the data of removed servers.
fn with_configuration(
    now: &Membership,
    configuration: Result<Configuration, InvalidConfiguration>,
) -> Result<Membership, String> {
    let configuration = configuration.map_err(|invalid| match invalid {
        InvalidConfiguration::Voters(_) => format!("{invalid}; replace a voter instead"),
        InvalidConfiguration::Members(_) => format!("{invalid}; remove a learner first"),
    })?;
    Ok(now.with_configuration(configuration))
}

/// Checks that a replacement keeps the fault tolerance. If both servers vote, it only removes the
/// old one. That is harmless for an even number of voters: three survive as many failures as four.
///
/// # Errors
/// The reason why the cluster would survive fewer failures, and the remedy.
fn check_replacement(voters: ServerSet, old: ServerId, new: ServerId) -> Result<(), String> {
    let both_vote = old != new && voters.contains(old) && voters.contains(new);
    if both_vote && !voters.len().is_multiple_of(2) {
        return Err(format!(
            "{new} already has a vote, so the cluster would lose a voter and survive fewer \
             failures; replace {old} by a new server"
        ));
    }
    Ok(())
}

/// Checks the condition of a removal that is meant for a learner.
///
/// # Errors
/// The server has a vote. The text names the remedy.
pub(super) fn check_no_vote(id: ServerId, has_vote: bool) -> Result<(), String> {
    if has_vote {
        return Err(format!(
            "{id} has a vote, so it stays; to keep the number of voters, use member replace {} \
             NEW=ADDRESS",
            id.get()
        ));
    }
    Ok(())
}

/// Checks that a server whose newest version is `known` can read the log of the cluster.
///
/// # Errors
/// The reason why the server would stop, and the remedy.
#[doc(hidden)]
pub fn check_version(id: ServerId, known: u16, cluster: u16) -> Result<(), String> {
    if known < cluster {
        return Err(format!(
            "{id} knows only cluster version {known}, and the cluster has version {cluster}; \
             restart {id} with the release of the other servers"
        ));
    }
    Ok(())
}

/// Checks that an id is greater than those of all current and former members.
///
/// # Errors
/// The reason why a new server cannot have the id, and the remedy.
pub fn check_new_id(now: &Membership, id: ServerId) -> Result<(), String> {
    match now.greatest_id {
        Some(greatest) if greatest.get() == u32::MAX => Err(format!(
            "{greatest} has used the greatest possible id, and ids are never reused; back up the data, \
             and restore them as a new cluster"
        )),
        Some(greatest) if id <= greatest => Err(format!(
            "{id} cannot be added, because ids must increase and have reached {greatest}; start the \
             new server with a new log and id {} or a greater one",
            greatest.get() + 1
        )),
        _ => Ok(()),
    }
}

/// Returns the membership with a new server, which has no vote.
fn with_learner(now: &Membership, new: &Member) -> Result<Membership, String> {
    let id = new.id;
    check_new_id(now, id)?;
    let mut next = with_configuration(now, now.configuration.with_learner(id))?;
    next.greatest_id = Some(id);
    next.members.push(new.clone());
    Ok(next)
}

/// Returns whether a server is a member.
///
/// # Errors
/// A member with this id has another log or another address.
fn is_listed(now: &Membership, server: &Member) -> Result<bool, String> {
    let id = server.id;
    match now.member(id) {
        Some(member) if member.log != server.log => Err(format!(
            "{id} is a server with another log; start the new server with an id that was never used"
        )),
        Some(member) if member.addresses.peers != server.addresses.peers => Err(format!(
            "{id} is a server at {}; to change its address, use member move",
            member.addresses.peers
        )),
        found => Ok(found.is_some() || now.configuration.has_member(id)),
    }
}

fn check_member(now: &Membership, id: ServerId) -> Result<(), String> {
    if now.configuration.has_member(id) {
        return Ok(());
    }
    Err(format!("{id} is not a server of the cluster; the servers are {}", now.configuration))
}

/// Checks that no member has the peer address of an additional server.
fn check_address(now: &Membership, new: &Member) -> Result<(), String> {
    let id = new.id;
    let address = &new.addresses.peers;
    match now.members.iter().find(|other| other.addresses.peers == *address) {
        Some(Member { id: old, .. }) if !address.is_empty() => Err(format!(
            "{address} is the address of {old}; give {id} its own, or use member replace {} {}={address}",
            old.get(),
            id.get()
        )),
        _ => Ok(()),
    }
}
