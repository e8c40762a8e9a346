//! The ids by which the fast model refers to the entries of its tables.
//!
//! Each kind of id has its own type, so the compiler rejects a lookup in the wrong table. An id has
//! the layout and the hash of its number. Parts and steps are numbered in the order in which a
//! process meets them, so their ids mean nothing to another process.
//!
//! A *place* is not an id, but the index of a server in the arrays of a state or a cluster.

use std::fmt;

/// Declares types of ids. They print as bare numbers, which keeps a printed state short.
macro_rules! ids {
    ($($(#[$doc:meta])* struct $name:ident($number:ty);)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(transparent)]
        pub(super) struct $name(pub(super) $number);

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }
    )*};
}

ids! {
    /// The id of one state of a server and its disk. The name of the server is a `ServerId`.
    struct ServerPartId(u32);

    /// The id of a message with its sender and its receiver.
    struct MessageId(u16);

    /// The id of a ghost state.
    struct GhostId(u32);

    /// The id of the remembered result of an input at a server.
    struct StepId(u32);

    /// The id of an input. It selects the slot in which each server remembers its result.
    struct SlotId(usize);

    /// The id that servers share exactly if they have the same `Replica`.
    struct ReplicaId(u32);

    /// The id of a list of committed entries.
    struct CommittedId(u32);

    /// The id of the values that the variables of an invariant have in a part.
    struct ValuesId(u32);

    /// The id of a renaming of the servers: its index in the list of permutations.
    struct RenamingId(u16);

    /// The id of a state that the covering search has explored.
    struct StateId(u32);
}

impl ServerPartId {
    /// Fills the places of an array after the last server.
    pub(super) const PADDING: ServerPartId = ServerPartId(0);
}

impl MessageId {
    /// Returns the index in an array with an entry for each message.
    #[inline(always)]
    pub(super) const fn index(self) -> usize {
        self.0 as usize
    }
}

impl GhostId {
    /// The initial ghost state, which a model interns first. It names no server.
    pub(super) const INITIAL: GhostId = GhostId(0);
}

impl ValuesId {
    /// Stands for values that are not read.
    pub(super) const UNREAD: ValuesId = ValuesId(0);
}

impl RenamingId {
    /// The renaming that keeps all names.
    pub(super) const IDENTITY: RenamingId = RenamingId(0);

    /// Returns the index in an array with an entry for each renaming.
    #[inline(always)]
    pub(super) const fn index(self) -> usize {
        self.0 as usize
    }
}
