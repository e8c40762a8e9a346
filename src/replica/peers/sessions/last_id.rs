//! Shows the routers of a server how far the registrations of sessions have come.
//!
//! A router must not wait for the driver, so it cannot look into the table itself.

use quorate_runtime::sync::Gauge;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// The gauge for the greatest session id, if a server has set one.
#[derive(Clone, Debug, Default)]
pub(super) struct LastIdGauge(pub(super) Option<Arc<Gauge>>);

impl LastIdGauge {
    pub(super) fn publish(&self, last_id: u64) {
        if let Some(gauge) = &self.0 {
            gauge.set(last_id);
        }
    }
}

/// The gauge is no part of the replicated state.
impl PartialEq for LastIdGauge {
    fn eq(&self, _: &LastIdGauge) -> bool {
        true
    }
}

impl Eq for LastIdGauge {}

impl Hash for LastIdGauge {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
