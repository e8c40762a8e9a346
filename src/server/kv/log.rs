//! The commands, queries and replies of the store, and their encoding.
//!
//! Logs and snapshots store these types, and servers send them to each other. `postcard` encodes a
//! variant by its position, so **no variant or field may be removed or reordered.**
//!
//! | part | content |
//! |---|---|
//! | `command` | `Command` and `Query`: the plain writes and reads |
//! | `reply` | `Reply`: their results |
//! | `extension` | transactions, and the other requests and replies of later cluster versions |
//! | `envelope` | the encoding of an extension inside a plain type |
//! | `carried` | reads that travel in the log |
//! | `encoded` | lists that are decoded one item at a time |
//! | `bytes` | `Bytes`: a key or a value |
//! | `versions` | the cluster version that introduced each encoding |

pub(crate) mod bytes;
mod carried;
pub(crate) mod command;
pub(crate) mod encoded;
mod envelope;
pub(crate) mod extension;
pub(crate) mod reply;
pub mod versions;
