//! A running server replies to each request within its timeout, even if only with an error.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{REQUESTS_END, Violation};
use crate::workload::Workload;
use crate::workload::client::{Client, Connection};
use crate::world::World;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The server is being removed. Its clients move when the change is complete.
    NoMember,
    /// The server does not serve clients, hangs, or has no network.
    ServerDown,
    /// The client reads no replies.
    SilentClient,
}

/// The time after its timeout within which a request must get a reply.
pub(crate) const REQUEST_DELAY: Time = SECOND;

/// Checks the oldest request of each client.
pub(crate) fn check(
    world: &World,
    workload: &Workload,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    for (number, client) in workload.clients.iter().enumerate() {
        let Some(&(ref call, sent)) = client.pending.front() else { continue };
        let excuse = excuse(world, client);
        coverage.count(Rule::RequestTimeouts, excuse);

        if excuse.is_none() && world.now > deadline(world, client, sent) {
            let id = server_id(client.home);
            let seconds = sent as f64 / SECOND as f64;
            let why = format!("client {number} waits for {id} since {seconds:.3} s: {call:?}");
            return Err(Violation::new(REQUESTS_END, why));
        }
    }
    Ok(())
}

fn deadline(world: &World, client: &Client, sent: Time) -> Time {
    // The server may execute the requests of a client one after the other.
    let disturbed_at = world.disturbances.of(client.home).disturbed_at;
    let mut read_at = sent.max(client.replied_at).max(disturbed_at);

    // No server can answer while a packet of the request or of the reply is lost.
    if let Connection::Open(stream) = &client.connection {
        read_at = read_at.max(stream.lost_until());
    }
    read_at.max(client.end_of_wait(disturbed_at)) + world.plan.request_timeout + REQUEST_DELAY
}

fn excuse(world: &World, client: &Client) -> Option<Excuse> {
    let machine = &world.machines[client.home];
    if !world.is_member(client.home) {
        return Some(Excuse::NoMember);
    }
    if !machine.is_serving || machine.is_hanging || machine.is_unplugged {
        return Some(Excuse::ServerDown);
    }
    if client.silent_since.is_some() {
        return Some(Excuse::SilentClient);
    }
    None
}
