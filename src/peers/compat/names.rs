//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

#[deprecated(note = "use `mesh`, `network` and the root of this crate")]
pub mod peers {
    pub use crate::mesh::{Mesh, StartError};
    pub use crate::network::{Event, PeerStatus};
    pub use crate::{Config, PeerMessage as Parcel, Timings};
}
