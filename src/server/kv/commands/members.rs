//! Commands for membership changes and leadership transfers: `MEMBER` and `TRANSFER`.
//!
//! | command | effect |
//! |---|---|
//! | `MEMBER LIST` | lists the servers, as this server knows them |
//! | `MEMBER ADD 4=HOST:PORT` | n4 joins as a learner: it receives the log but does not vote |
//! | `MEMBER PROMOTE 4` | n4 becomes a voter |
//! | `MEMBER REPLACE 3 4=HOST:PORT` | n4 catches up as a learner, and then replaces n3 as a voter |
//! | `MEMBER REMOVE 3` | n3 leaves the cluster |
//! | `MEMBER REMOVE 4 IFLEARNER` | the same, but it is refused if n4 has a vote |
//! | `MEMBER MOVE 3=HOST:PORT` | n3 has a new address |
//! | `TRANSFER 2` | n2 becomes the leader |
//! | `TRANSFER` | any other server becomes the leader |
//!
//! `HOST:PORT` is a server's peer address. The server must be running there: the leader connects to
//! it to learn its identity and its other addresses.
//!
//! # Steps
//! Every command except `MEMBER LIST` takes at most one step, and does not wait for that step to
//! finish. To complete a change, a program repeats the same command. The first word of the reply
//! says how to proceed:
//!
//! | reply | meaning |
//! |---|---|
//! | `+DONE text` | The cluster is as requested, and a majority has recorded it. |
//! | `+STEP text` | A step has begun. Repeat the command. |
//! | `+WAIT text` | The next step is not possible yet, for this reason. Repeat the command. |
//! | `-NOTLEADER n2 HOST:PORT text` | Another server leads. Repeat the command there. |
//! | `-TRYAGAIN text` | No step is possible here now. Repeat the command on any server. |
//! | `-ERR text` | The command is wrong or refused, and had no effect. The text names a remedy. |
//!
//! A pause of 100 ms between calls is enough. `text` is one human-readable line. If the program
//! stops in the middle of a change, the same command resumes the change, and another command can
//! end it.
//!
//! # The list
//! `MEMBER LIST` returns an array of strings, one for the configuration and one for each server:
//!
//! ```text
//! 1) "index=812 committed=yes version=3 leader=n2 cluster=orders cluster_id=0000..."
//! 2) "n1 voter peers=10.0.0.1:7379 clients=10.0.0.1:6379 http=-"
//! 3) "n3 outgoing peers=10.0.0.3:7379 clients=10.0.0.3:6379 http=-"
//! 4) "n4 learner peers=10.0.0.4:7379 clients=10.0.0.4:6379 http=-"
//! ```
//!
//! `index` is the log index of the configuration; 0 stands for the initial configuration. An
//! `outgoing` server votes during joint consensus, until its replacement is complete. A server that
//! was removed, or whose id was skipped, adds `removed=` with the index of the configuration to its
//! first line. `cluster_id` differs between clusters, even if they have the same name.
//!
//! The addresses are those in the log. If this server knows further ones, from its settings or its
//! connections, the line ends with `other_peers=` or `other_clients=` and a list with commas. Later
//! versions may add words at the end of a line.

use super::arguments::{argument, is};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::member::MemberCommand;
use crate::parsed::problem::{Problem, shown, wrong_number};
use crate::parsed::{Parsed, Typed};
use crate::resp::{Request, Value};

const USAGE: &str = "ERR MEMBER: expected LIST, ADD 4=HOST:PORT, PROMOTE 4, REPLACE 3 4=HOST:PORT, \
                     REMOVE 3 or MOVE 3=HOST:PORT";

/// `MEMBER subcommand ...`.
pub(super) fn member(
    _: &mut ConnectionState,
    request: &Request<'_>,
    host: &dyn Host,
) -> Result<Typed, Problem> {
    let (name, first) = (argument(request, 1), argument(request, 2));
    let is_named = |word: &str| is(name, word);
    if is_named("remove") && request.len() == 4 && is(argument(request, 3), "iflearner") {
        return Ok(Typed::Plain(Parsed::RemoveLearner(server(first)?)));
    }
    let arguments = match () {
        () if is_named("list") => 2,
        () if is_named("replace") => 4,
        () if ["add", "promote", "remove", "move"].into_iter().any(is_named) => 3,
        () => return Err(USAGE.into()),
    };
    if request.len() != arguments {
        return Err(wrong_number(&format!("member|{}", shown(name, 16).to_lowercase())));
    }
    if is_named("list") {
        let lines = host.members().into_iter().map(Value::bulk);
        return Ok(Typed::Plain(Parsed::Reply(Value::Array(lines.collect()))));
    }
    Ok(Typed::Plain(Parsed::Member(match () {
        () if is_named("add") => {
            let (id, address) = at_address(first)?;
            MemberCommand::Add(id, address)
        }
        () if is_named("move") => {
            let (id, address) = at_address(first)?;
            MemberCommand::Move(id, address)
        }
        () if is_named("promote") => MemberCommand::Promote(server(first)?),
        () if is_named("remove") => MemberCommand::Remove(server(first)?),
        () => {
            let (id, address) = at_address(argument(request, 3))?;
            MemberCommand::Replace(server(first)?, id, address)
        }
    })))
}

/// `TRANSFER [server]`.
pub(super) fn transfer(
    _: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    if request.len() > 2 {
        return Err(wrong_number("transfer"));
    }
    let successor = request.get(1).map(server).transpose()?;
    Ok(Parsed::Member(MemberCommand::Transfer(successor)))
}

/// Reads the id of a server: `3` or `n3`.
fn server(text: &[u8]) -> Result<u32, Problem> {
    let digits = text.strip_prefix(b"n").unwrap_or(text);
    let number = std::str::from_utf8(digits).ok().and_then(|digits| digits.parse().ok());
    number.filter(|number| *number > 0).ok_or_else(|| {
        format!("ERR server '{}': expected its number, like 3", shown(text, 64)).into()
    })
}

/// Reads a server with its address: `3=HOST:PORT`.
fn at_address(text: &[u8]) -> Result<(u32, String), Problem> {
    let read = || {
        let (id, address) = std::str::from_utf8(text).ok()?.split_once('=')?;
        let (host, port) = address.rsplit_once(':')?;
        let is_plain = address.bytes().all(|byte| byte.is_ascii_graphic());
        let is_valid =
            !host.is_empty() && is_plain && port.parse::<u16>().is_ok_and(|port| port > 0);
        is_valid.then(|| Some((server(id.as_bytes()).ok()?, address.to_owned())))?
    };
    read().ok_or_else(|| {
        let text = shown(text, 64);
        format!("ERR server '{text}': expected number and address, like 4=10.0.0.4:7379").into()
    })
}
