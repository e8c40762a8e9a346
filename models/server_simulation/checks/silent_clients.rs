//! A server disconnects a client that reads nothing, instead of holding its replies forever.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::workload::Silence;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A fault or a restart has disturbed the server since the client fell silent.
    RecentFault,
    /// The server's machine has had a fault all that time.
    Fault,
}

/// Checks what a silent client has found at the end of its wait.
pub(crate) fn check(
    home: usize,
    silence: Silence,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let excuse = match silence {
        Silence::Interrupted => Some(Excuse::RecentFault),
        Silence::DuringFault => Some(Excuse::Fault),
        Silence::Released | Silence::Kept => None,
    };
    coverage.count(Rule::SilentClients, excuse);

    if silence == Silence::Kept {
        let why = format!("{} keeps a client that reads nothing", server_id(home));
        return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
    }
    Ok(())
}
