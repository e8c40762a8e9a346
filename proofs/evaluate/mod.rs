//! Evaluates the description on the steps of the real protocol core.
//!
//! `universe.rs` collects the elements in a step. `abstraction.rs` and `structure.rs` convert its
//! states into `tables.rs`, and `evaluator.rs` evaluates the formulas. `compile.rs` and `plan.rs`
//! prepare them as `code.rs`. `formulas.rs` is the entry point.

pub mod abstraction;
mod code;
mod compile;
mod evaluator;
mod formulas;
mod messages;
mod plan;
mod structure;
pub mod tables;
pub mod universe;

pub use abstraction::Abstraction;
pub use evaluator::{Evaluator, Exception, Refusal, States};
pub use formulas::{Evaluated, Formulas, LONGEST_LOGS};
#[doc(hidden)]
pub use messages::unknown_messages;
pub use tables::{Element, Shape, Tables, TooLarge, Vocabulary};
pub use universe::{NoElement, Universe};
