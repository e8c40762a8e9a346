//! Performs actions, and shows the cluster before and after each of them without copying its logs.

use crate::assertions::guarded;
use crate::transition::Transition;
use quorate_cluster::{Action, Cluster, InvalidAction};
use quorate_core::Parameters;

/// Two equal clusters. The second repeats each action after its transition has been observed.
#[derive(Clone, Debug)]
pub(crate) struct Stepper {
    pub(crate) parameters: Parameters,
    pub(crate) cluster: Cluster,
    before: Cluster,
}

impl Stepper {
    pub(crate) fn new(parameters: Parameters, cluster: Cluster) -> Stepper {
        Stepper { parameters, before: cluster.clone(), cluster }
    }

    /// Performs an action, and returns what `observe` makes of it. The inner error is the message
    /// of a failed assertion, after which no action may follow.
    pub(crate) fn perform<T>(
        &mut self,
        action: &Action,
        observe: impl FnOnce(&Transition<'_>) -> T,
    ) -> Result<Result<T, String>, InvalidAction> {
        let result = match guarded(|| self.cluster.perform(&self.parameters, action)) {
            Ok(performed) => performed?,
            Err(why) => return Ok(Err(why)),
        };
        let (before, after) = (&self.before, &self.cluster);
        let observed = observe(&Transition { before, action, result: &result, after });
        self.before.perform(&self.parameters, action)?;
        Ok(Ok(observed))
    }
}
