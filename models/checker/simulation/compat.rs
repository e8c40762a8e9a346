//! The parameters of a simulation as releases up to 0.1.2 have them.

use super::episode::Settings;
use super::plan::Plan;
use super::run::{SimulationResult, simulate_with_settings};
use crate::Stopper;
use quorate_specification::ExtraCheck;
use quorate_specification::custom::Properties;
use std::ops::Range;

/// The [`Settings`] of a simulation with all built-in properties.
#[derive(Clone, Copy)]
pub struct Extras<'a> {
    /// The number of voters at the start of each episode. By default it is random.
    pub voters: Option<u8>,
    /// A check of every abstract action.
    pub extra_check: Option<&'a dyn ExtraCheck>,
    /// The properties besides the built-in ones.
    pub custom: &'a Properties,
}

/// Calls [`simulate_with_settings`].
///
/// # Panics
/// If a thread panics.
pub fn simulate_with_extras(
    plan: &Plan,
    episodes: Range<u64>,
    threads: usize,
    stopper: &Stopper,
    Extras { voters, extra_check, custom }: Extras<'_>,
    progress: &mut dyn FnMut(u64),
) -> SimulationResult {
    let settings = Settings { voters, ..Settings::new(extra_check, custom) };
    simulate_with_settings(plan, episodes, threads, stopper, settings, progress)
}
