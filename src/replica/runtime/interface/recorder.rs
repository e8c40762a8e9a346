//! The recorder: an observer that sees all inputs of the core.
//!
//! The core is a pure function, so its inputs reproduce every step. The runtime only passes them
//! on. It knows neither their format nor their destination.

use quorate_core::{Input, Parameters, State};
use std::fmt;

/// Observes the inputs of one server, from one start to its end.
///
/// The driver calls it between two steps, so a slow recorder slows the server. Dropping it ends the
/// recording.
pub trait Recorder<C>: fmt::Debug + Send + 'static {
    /// Called once before the first step, with the state in which the server starts.
    fn begin(&mut self, parameters: &Parameters, state: &State<C>);

    /// Called before each step, with the state before it.
    fn record(&mut self, state: &State<C>, input: &Input<C>);

    /// Called with the state after the last step of a batch, before [`Recorder::end_batch`].
    fn observe(&mut self, _state: &State<C>) {}

    /// Called after the steps of a batch. Only afterwards does the driver send messages, write to
    /// the disk and answer clients. So a recorder that keeps everything until here has the cause of
    /// each effect, even if the process is killed.
    fn end_batch(&mut self) {}
}
