//! A symbolic executor for the Rust of `src/core`. It knows nothing of Raft.
//!
//! All of it is trusted. It assumes that rustc accepts the code, and refuses what it does not know.
//! To audit it, read `names`, `program`, `survey` and `lower` (what is accepted), `value` and
//! `machine` (states and paths), `evaluate` and `calls` (the meaning of the code), and then the
//! rest.

#![allow(missing_docs, reason = "the interface is public only for the command and the tests")]
#![allow(clippy::disallowed_types, reason = "variables are cells, and no order depends on a hash")]

mod builtins;
mod calls;
mod evaluate;
pub mod lower;
pub mod machine;
mod names;
mod parameter;
pub mod program;
mod protocol;
mod references;
pub mod refusal;
pub mod solver;
pub mod survey;
pub mod syntax;
pub mod term;
pub mod value;

pub use machine::{Goal, Machine, Path, explore};
pub use program::{Program, Step};
pub use solver::{Answer, Script, Settings, Solver};
pub use syntax::{At, Shape, Type};
pub use term::Term;
pub use value::{Place, Run, Stop, Value};
