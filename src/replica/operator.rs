//! Membership changes and leadership transfers that an operator requests.
//!
//! An operator names a new server by its id and its address. The leader connects to it and learns
//! its log and its other addresses. So a server that belongs to another cluster, does not run, or
//! knows only an older cluster version is refused before anything changes.

use quorate_core::{Member, Membership, ServerId, Successor};
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_peers::handshake::introduction::IntroductionError;
use quorate_peers::mesh::addresses::{has_port, with_peer_address};
use quorate_runtime::{
    ChangeError, ChangeProgress, ChangeResult, Client, Error, MemberChange, check_new_id,
    check_version,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A request of an operator. Addresses are peer addresses: `host:port`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// Adds a server, which receives the log as a learner, without a vote.
    Add(ServerId, String),
    /// Gives a server a vote.
    Promote(ServerId),
    /// Replaces the first server by the second one, which is new.
    Replace(ServerId, ServerId, String),
    /// Removes a server.
    Remove(ServerId),
    /// Changes the address of a server, which already runs there. The leader records the address
    /// that a server announces by itself, so this is for another one, such as that of a NAT.
    Move(ServerId, String),
    /// Transfers leadership to another server.
    Transfer(Successor),
}

/// The reason why a change takes no step.
pub(crate) enum Obstacle {
    /// Its server does not answer, or has not joined yet. That may be over in a moment.
    NotReady(String),
    Error(ChangeError),
}

impl From<ChangeError> for Obstacle {
    fn from(error: ChangeError) -> Obstacle {
        Obstacle::Error(error)
    }
}

/// Executes the requests of operators on one server.
pub struct Operator<M: Replicated> {
    client: Client<M>,
    links: Arc<PeerLinks<M>>,
}

impl<M: Replicated> Operator<M> {
    /// Creates an operator of the server with these links.
    pub fn new(client: Client<M>, links: Arc<PeerLinks<M>>) -> Operator<M> {
        Operator { client, links }
    }

    /// Takes the next step of a change. To complete the change, repeat the call until it is
    /// [`Done`](quorate_runtime::ChangeProgress::Done). Connects to a new server, which takes two
    /// seconds at most.
    ///
    /// # Errors
    /// This server does not lead or answer, or the change is not possible.
    pub fn execute(&self, operation: &Operation) -> ChangeResult {
        self.step(operation).map_err(|obstacle| match obstacle {
            Obstacle::NotReady(why) => ChangeError::Refused(why),
            Obstacle::Error(error) => error,
        })
    }

    /// Does the same for a caller that can wait for a server to start.
    pub(crate) fn step(&self, operation: &Operation) -> Result<ChangeProgress, Obstacle> {
        let index = self.client.status().cluster.index;
        let change = match operation {
            Operation::Add(id, address) => MemberChange::Add(self.new_member(*id, address)?),
            Operation::Promote(id) => MemberChange::Promote(*id),
            Operation::Replace(old, new, address) => {
                MemberChange::Replace { old: *old, new: self.new_member(*new, address)? }
            }
            Operation::Remove(id) => MemberChange::Remove(*id),
            Operation::Move(id, address) => self.move_to(*id, address)?,
            Operation::Transfer(successor) => return Ok(self.client.transfer(*successor)?),
        };
        match self.client.change(change) {
            // The leader may have recorded another address for the server in the meantime.
            Err(ChangeError::Refused(_)) if self.client.status().cluster.index != index => {
                Ok(ChangeProgress::Waiting("the membership has just changed".into()))
            }
            result => Ok(result?),
        }
    }

    /// Returns a server that is to be added, as the log lists it after the first step. Its address
    /// there may differ, because the server advertises another one.
    fn new_member(&self, id: ServerId, address: &str) -> Result<Member, Obstacle> {
        let membership = self.membership()?;
        match membership.member(id).cloned() {
            Some(listed) if listed.addresses.peers == address => Ok(listed),
            Some(listed) => self.ask(id, address, Some(&listed)).map(|_| listed),
            None => {
                // Nobody needs to start a server with an old id.
                check_new_id(&membership, id).map_err(ChangeError::Refused)?;
                self.ask(id, address, None)
            }
        }
    }

    /// Returns the change that gives a server this peer address, and its other current addresses.
    fn move_to(&self, id: ServerId, address: &str) -> Result<MemberChange, Obstacle> {
        let membership = self.membership()?;
        let Some(listed) = membership.member(id) else {
            let servers = &membership.configuration;
            let why = format!("{id} is not a server of the cluster; the servers are {servers}");
            return Err(ChangeError::Refused(why).into());
        };
        let moved = match self.ask(id, address, Some(listed)) {
            Err(_) if listed.addresses.peers == address => listed.clone(),
            asked => asked?,
        };
        let mut announcements = self.links.announcements().into_iter();
        let advertised = announcements.find(|known| known.server == id && known.is_advertised);
        match advertised.map(|known| known.addresses.peers) {
            // The leader would undo the change.
            Some(advertised)
                if advertised != address && self.ask(id, &advertised, None).is_ok() =>
            {
                let remedy = format!("restart it with the advertised address {address}");
                Err(ChangeError::Refused(format!("{id} advertises {advertised}; {remedy}")).into())
            }
            _ => Ok(MemberChange::Move(id, moved.addresses)),
        }
    }

    /// Returns the membership in force, if this server leads.
    fn membership(&self) -> Result<Membership, ChangeError> {
        let status = self.client.status();
        if status.leader != Some(status.id) {
            return Err(ChangeError::Failed(Error::NotLeader { hint: status.leader }));
        }
        Ok(status.cluster.membership.clone())
    }

    /// Returns the server at an address, which must have this id, and the log of `listed`.
    fn ask(
        &self,
        id: ServerId,
        address: &str,
        listed: Option<&Member>,
    ) -> Result<Member, Obstacle> {
        let refuse =
            |why| Obstacle::Error(ChangeError::Refused(format!("{id} at {address}: {why}")));
        let start = "start it there with `Config::join` first";
        let not_ready = |why| Obstacle::NotReady(format!("{id} at {address}: {why}; {start}"));

        let who = self.links.ask(address).map_err(|error| match error {
            IntroductionError::NoAnswer(_) if has_port(address) => not_ready(error.to_string()),
            _ => refuse(format!("{error}; {start}")),
        })?;
        if who.id() != id {
            return Err(refuse(format!("{} runs there; correct the id or the address", who.id())));
        }
        if listed.is_some_and(|listed| listed.log != who.member.log) {
            let what = "the server there has another log, so it is another server";
            return Err(refuse(format!("{what}; start it with an id that was never used")));
        }
        if !who.has_started() {
            return Err(not_ready("it has not joined this cluster".into()));
        }

        let version = self.client.status().cluster.membership.version;
        check_version(id, who.version, version).map_err(ChangeError::Refused)?;
        let addresses = with_peer_address(&who.member.addresses, address);
        Ok(Member { addresses, ..who.member })
    }
}
