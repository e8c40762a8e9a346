//! The fixed parameters of a cluster.

use crate::NetworkKind;
use quorate_core::{Configuration, Parameters, ServerId, ServerSet};

/// The size and the parameters of a cluster. They never change while it runs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Setup {
    /// The number of servers, 1 to 7. Their ids are n1, n2, ...
    pub servers: u8,
    /// The number of servers that vote initially: the ones with the smallest ids.
    pub voters: u8,
    /// The number of servers that are learners initially: the ones after the voters.
    pub learners: u8,
    /// The behaviour of the network.
    pub network: NetworkKind,
    /// The limits of the servers.
    pub parameters: Parameters,
}

impl Setup {
    /// Returns the setup of a cluster in which all servers vote initially.
    pub const fn new(servers: u8, network: NetworkKind, parameters: Parameters) -> Setup {
        Setup { servers, voters: servers, learners: 0, network, parameters }
    }

    /// Returns the ids of the servers in order.
    pub fn ids(&self) -> impl Iterator<Item = ServerId> + use<> {
        (1..=u32::from(self.servers)).filter_map(ServerId::new)
    }

    /// Returns the first configuration.
    ///
    /// # Panics
    /// If the number of voters is not 1 to 7.
    pub fn configuration(&self) -> Configuration {
        let voters: ServerSet = self.ids().take(usize::from(self.voters)).collect();
        let learners = self.ids().skip(usize::from(self.voters)).take(usize::from(self.learners));
        Configuration::try_from((voters, ServerSet::EMPTY, learners.collect()))
            .expect("a setup has 1 to 7 voters")
    }
}
