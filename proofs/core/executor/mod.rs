//! A symbolic executor for the Rust of `src/core`. It knows nothing of Raft.
//!
//! All of it is trusted. It assumes that rustc accepts the code, and refuses what it does not know.
//!
//! # An example
//!
//! This is a function of the core, without its two calls, and a step that a harness could have:
//!
//! ```text
//! fn enter_if_newer(&mut self, term: Term) {
//!     if term <= self.state.current_term {
//!         return;
//!     }
//!     self.state.current_term = term;
//!     self.state.voted_for = None;
//! }
//!
//! let before = step.state.current_term;
//! step.enter_if_newer(any::<Term>());
//! goal("the term does not decrease", before <= step.state.current_term);
//! ```
//!
//! The executor computes with symbols in place of numbers: say `c` for the current term, and `t`
//! for the argument. The condition `t <= c` can be true or false, so the step has two *paths*.
//! [`explore`] runs it once for each. A *decision* becomes a *hypothesis* of its path:
//!
//! | path | hypothesis | `current_term` afterwards | goal |
//! |---|---|---|---|
//! | 1 | `t <= c` | `c` | `c <= c`, which folds to `true` |
//! | 2 | `not (t <= c)` | `t` | `c <= t` |
//!
//! For path 2, z3 gets the hypothesis and the negated goal. It answers `unsat`: no numbers take
//! this path and violate the goal. Each real run takes one of the paths, so the goal always holds.
//!
//! The paths of a function that changes nothing are usually *merged* instead. If its body is
//! `if t <= c { c } else { t }`, the caller stays on one path, with the value `ite(t <= c, c, t)`.
//!
//! # The order of an audit
//!
//! | question | files |
//! |---|---|
//! | Which items are accepted? | `program`, `items`, `linking`, `names`, `parameter`, `survey` |
//! | Which expressions are accepted? | `syntax`, `lower`, `references`, `refusal` |
//! | What is a value? | `term`, `value`, `lambda`, `comparison`, `types` |
//! | Do the paths cover each run? | `machine`, `merging`, `stores` |
//! | What does the code mean? | `evaluate`, `control`, `patterns`, `loops`, `lookup`, `calls` |
//! | What can the harness state? | `builtins`, `assumptions`, `operations`, `protocol` |
//! | What does z3 get? | `script`, `solver` |

#![allow(clippy::disallowed_types, reason = "variables are cells, and no order depends on a hash")]

mod assumptions;
mod builtins;
mod calls;
mod comparison;
mod control;
mod evaluate;
mod items;
mod lambda;
mod linking;
mod lookup;
mod loops;
pub mod lower;
pub mod machine;
mod merging;
mod names;
mod operations;
mod parameter;
mod patterns;
pub mod program;
mod protocol;
mod references;
pub mod refusal;
pub mod script;
pub mod solver;
mod stores;
mod survey;
pub mod syntax;
pub mod term;
mod types;
pub mod value;

pub use machine::{Goal, Machine, Path, explore};
pub use program::{Program, Step};
pub use script::{Ranges, Script};
pub use solver::{Answer, Settings, Solver};
pub use syntax::{At, ItemKind, ItemPath, Shape, Type};
pub use term::Term;
pub use value::{Place, Run, Stop, Value};
