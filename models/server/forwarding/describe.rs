//! Describes a run in words. Requests are called r0, r1 and so on.

use crate::actions::{Action, Admission};
use crate::bounds::Bounds;
use crate::journal::{Command, Reply, Request, WirePacket};
use crate::server::Input;
use crate::steps::Steps;
use crate::world::{Health, World, local};
use quorate_peers::forwarding::{Packet, RequestResult, Requests, RouteError, RouteResult};
use std::fmt::Write;

/// Returns a line for each action of a path, followed by what it has sent and returned.
pub(crate) fn run(bounds: &Bounds, steps: &mut Steps, path: &[(World, Option<Action>)]) -> String {
    let mut out = String::new();
    for (number, pair) in (1..).zip(path.windows(2)) {
        let [(before, Some(action)), (after, _)] = pair else { continue };
        let mark = if action.fault().is_some() { "fault: " } else { "" };
        let _ = writeln!(out, "{number:3}. {mark}{}", event(bounds, before, *action));

        for sent in after.packets.iter().filter(|sent| !before.packets.contains(sent)) {
            let _ = writeln!(out, "       in flight: {}", packet(sent));
        }
        if after.journal() != before.journal() {
            let writes = list(after.journal(), |write| format!("r{write}"));
            let _ = writeln!(out, "       effects so far: {writes}");
        }
        let input = match *action {
            Action::Poll { client } => Input::Poll(client),
            Action::Abandon { client } => Input::Abandon(client),
            _ => continue,
        };
        if let Some(returned) = &steps.step(before.server(local()).state, input).output.returned {
            let _ = writeln!(out, "       the client is told: {}", list(&returned.results, result));
        }
    }
    out
}

fn event(bounds: &Bounds, world: &World, action: Action) -> String {
    let local = local();
    let leader = world.leader;
    let in_flight = |position: usize| packet(&world.packets[position]);
    match action {
        Action::Start { client } => {
            let batch = &bounds.clients[client][usize::from(world.clients[client].started_batches)];
            format!("client {client} sends {}", list(batch.clone(), |number| format!("r{number}")))
        }
        Action::Poll { client } => format!("{local} polls the batch of client {client}"),
        Action::Resume { client } => format!("the batch of client {client} gets more memory"),
        Action::Abandon { client } => format!("the batch of client {client} gets no more memory"),
        Action::Cancel { client } => format!("client {client} leaves"),
        Action::Deliver { packet, admission } => {
            format!("{} arrives{}", in_flight(packet), refusal(admission))
        }
        Action::Accept { admission } => {
            let requests = list(&world.mailbox[0].requests, request);
            format!("the driver of {local} takes {requests}{}", refusal(admission))
        }
        Action::Commit => format!("{leader} executes {}", request(&world.uncommitted[0].request)),
        Action::Elect { successor, kept, predecessor } => {
            let end = match predecessor {
                Health::Running => "steps down",
                Health::Stopped => "stops",
                Health::Hung => "hangs",
            };
            let all = world.uncommitted.len();
            format!("{leader} {end}, and {successor} leads with {kept} of {all} pending requests")
        }
        Action::LearnLeader => format!("{local} learns that {leader} leads"),
        Action::SuspectLeader => format!("{local} forgets its leader"),
        Action::Disconnect => format!("{local} loses its connection to {leader}"),
        Action::Reconnect => format!("{local} connects again"),
        Action::Lose { packet } => format!("{} is lost", in_flight(packet)),
        Action::Split { packet } => format!("{} is split in two", in_flight(packet)),
        Action::Duplicate { packet } => format!("{} is duplicated", in_flight(packet)),
        Action::FillBuffer => format!("the output buffer of {local} is full"),
        Action::BeginTurn => format!("{local} begins to collect packets"),
        Action::Flush { drops } => {
            format!("{local} flushes its packets, and drops {} of them", drops.count_ones())
        }
        Action::RegisterMany => "others register many sessions, which evict idle ones".into(),
        Action::Wait { until } | Action::Delay { until } => format!("time passes until {until} ms"),
        Action::EvictSessions => "the cluster evicts all sessions".into(),
        Action::ForgetReplies => "the cluster forgets all replies".into(),
        Action::ConfirmIdleSessions => "the leader confirms the sessions of servers".into(),
        Action::Restart => format!("{local} restarts"),
        Action::Stop => format!("{local} begins to shut down"),
    }
}

fn refusal(admission: Admission) -> String {
    match admission {
        Admission::All => String::new(),
        Admission::BusyFrom(count) => format!("; the leader takes {count}, and is then busy"),
        Admission::TransferringFrom(count) => {
            format!("; the leader takes {count}, and then tries a transfer")
        }
        Admission::GrownAt(position) => format!("; the reply at position {position} has grown"),
        Admission::FullLog => "; the log is full".into(),
        Admission::AllButTheFirst => "; the leader refuses only the first request".into(),
    }
}

fn packet(packet: &WirePacket) -> String {
    let (from, to, batch, content) = match packet {
        Packet::Forward { from, to, batch, requests: Requests::Writes(writes) } => {
            (from, to, batch, list(writes, |write| command(write.as_ref())))
        }
        Packet::Forward { from, to, batch, requests: Requests::Reads(reads) } => {
            (from, to, batch, list(reads, |read| request(&Request::Read(*read))))
        }
        Packet::Results { from, to, batch, results, .. } => {
            (from, to, batch, list(results, decoded))
        }
        Packet::Protocol(_) => unreachable!("the model has no core"),
    };
    // The high bits of the number carry the allowance.
    format!("{from}>{to} batch {} {content}", batch.number as u8)
}

fn request(request: &Request) -> String {
    match request {
        Request::Write(write) => command(write),
        Request::Read(number) => format!("read r{number}"),
    }
}

fn command(command: &Command) -> String {
    match command {
        Command::Once(id, number) => {
            format!("write r{number} as #{} of session {}", id.number, id.session)
        }
        Command::Always(number) => format!("write r{number}"),
        Command::Register | Command::RegisterClient => "a registration".into(),
    }
}

fn decoded(encoded: &RequestResult<Reply>) -> String {
    result(&encoded.clone().map_err(|error| RouteError::decode(error, true)))
}

fn result(result: &RouteResult<Reply>) -> String {
    match result {
        Ok(Reply::Reply((number, length))) => format!("r{number} done at journal length {length}"),
        Ok(Reply::Registered(session)) => format!("session {session}"),
        Ok(Reply::UnknownSession) => "no effect: unknown session".into(),
        Ok(Reply::Outdated) => "no effect: forgotten reply".into(),
        Err(RouteError::InDoubt) => "in doubt".into(),
        Err(RouteError::Cut { .. }) => "cut".into(),
        Err(error) => format!("no effect: {error}"),
    }
}

fn list<T>(items: impl IntoIterator<Item = T>, describe: impl Fn(T) -> String) -> String {
    format!("[{}]", Vec::from_iter(items.into_iter().map(describe)).join(", "))
}
