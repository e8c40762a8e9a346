//! Raises the version of the cluster: at once to the one that the commands need, and beyond that when
//! all members have announced a newer one.

use super::changes::{MemberChange, check_version};
use quorate_core::{Input, Membership, ServerId, State, Term};

/// The number of heartbeats for which a new leader expects a silent server to announce its version.
const VERSION_PATIENCE: u32 = 20;

/// The versions that this server and its peers know.
pub(crate) struct ClusterVersion {
    /// The newest version that this release knows.
    version: u16,
    /// Whether the cluster version is held back.
    hold_version: bool,
    /// The newest version that each member has announced.
    announced: Vec<(ServerId, u16)>,
    /// The last term in which this server has led.
    led_term: Term,
    /// The number of its heartbeats in that term.
    heartbeats: u32,
}

impl ClusterVersion {
    pub(crate) fn new(version: u16, hold_version: bool) -> ClusterVersion {
        let announced = Vec::new();
        ClusterVersion { version, hold_version, announced, led_term: Term::ZERO, heartbeats: 0 }
    }

    /// Notes the version that an admitted sender announces.
    pub(crate) fn note_announced<C>(&mut self, state: &State<C>, from: ServerId, version: u16) {
        if !self.announced.contains(&(from, version)) {
            let is_member = |id| state.configuration().has_member(id);
            self.announced.retain(|(known, _)| *known != from && is_member(*known));
            self.announced.push((from, version));
        }
    }

    /// Counts a heartbeat of this leader.
    pub(crate) fn note_heartbeat<C>(&mut self, state: &State<C>) {
        self.heartbeats = self.heartbeats_of(state).saturating_add(1);
        self.led_term = state.current_term;
    }

    fn heartbeats_of<C>(&self, state: &State<C>) -> u32 {
        if self.led_term == state.current_term { self.heartbeats } else { 0 }
    }

    /// Checks that the learner of a change knows the version of the cluster. An older release
    /// acknowledges entries until it reads that version, so the core may take it for caught up.
    pub(super) fn check_learner(
        &self,
        now: &Membership,
        change: &MemberChange,
    ) -> Result<(), String> {
        let id = match change {
            MemberChange::Add(new) | MemberChange::Replace { new, .. } => new.id,
            MemberChange::Promote(id) => *id,
            MemberChange::Remove(_) | MemberChange::Move(..) => return Ok(()),
        };
        match self.announced.iter().find(|(known, _)| *known == id) {
            Some((_, version)) if now.configuration.learners().contains(id) => {
                check_version(id, *version, now.version)
            }
            _ => Ok(()),
        }
    }

    /// Returns the input of the core that raises the version of the cluster to the `needed` one, or
    /// to a newer one that all servers have announced. The core refuses it while another change is
    /// under way, and the next heartbeat tries again.
    pub(crate) fn raise_version<C>(
        &self,
        state: &State<C>,
        now: &Membership,
        needed: u16,
    ) -> Option<Input<C>> {
        // A closed system has version 0 forever.
        if now.version == 0 || !state.role.is_leader() {
            return None;
        }

        let common = if self.hold_version { 0 } else { self.common_version(state, now, 0) };
        let version = common.max(needed);
        (version > now.version).then(|| Input::Change(Membership { version, ..now.clone() }))
    }

    /// Returns the newest version that all members know, if the silent ones know `assumed`.
    fn common_version<C>(&self, state: &State<C>, now: &Membership, assumed: u16) -> u16 {
        let members = now.configuration.members();
        let known = |id| self.announced.iter().find(|(known, _)| *known == id);
        let others = members.iter().filter(|id| *id != state.id);
        let versions = others.map(|id| known(id).map_or(assumed, |(_, version)| *version));
        versions.fold(self.version, u16::min)
    }

    /// Returns the version that the next entries of a leader may use, and whether it is expected to
    /// rise in a moment.
    pub(crate) fn usable_version<C>(&self, state: &State<C>, now: &Membership) -> (u16, bool) {
        let version = match now.version {
            version if version >= self.version || self.hold_version => return (version, false),
            // A closed system records no version, so the announcements decide.
            0 => self.common_version(state, now, 0),
            version => version,
        };

        let is_new_leader = self.heartbeats_of(state) < VERSION_PATIENCE;
        (version, is_new_leader && self.common_version(state, now, self.version) > version)
    }

    /// Returns the reason to stop if the cluster has a version that this release does not know.
    pub(crate) fn unknown_version(&self, now: &Membership) -> Option<String> {
        let theirs = now.version;
        (theirs > self.version).then(|| {
            format!(
                "the cluster has version {theirs}, and this release knows only version {}; \
                 start a newer release",
                self.version
            )
        })
    }
}
