//! CLIENT, which names and lists connections.

use super::arguments::{argument, is};
use super::subcommands::{self, Subcommand};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::Parsed;
use crate::parsed::problem::{Problem, SYNTAX, shown};
use crate::resp::{Request, Value, parse_integer};
use std::collections::BTreeSet;

type Result<T = Value> = std::result::Result<T, Problem>;

pub(super) static SUBCOMMANDS: &[Subcommand] = &[
    Subcommand {
        name: "getname",
        arity: 2,
        arguments: "",
        summary: "Returns the name of the connection.",
        run: get_name,
    },
    Subcommand {
        name: "id",
        arity: 2,
        arguments: "",
        summary: "Returns the id of the connection.",
        run: |state, _, _| Ok(id(state)),
    },
    Subcommand {
        name: "info",
        arity: 2,
        arguments: "",
        summary: "Describes the connection.",
        run: |state, _, host| Ok(Value::Text(with_times(state.describe(), host))),
    },
    Subcommand {
        name: "list",
        arity: -2,
        arguments: "[TYPE <type> | ID <id> [<id> ...]]",
        summary: "Describes the connections of this server.",
        run: list,
    },
    Subcommand {
        name: "no-evict",
        arity: 3,
        arguments: "(ON|OFF)",
        summary: "Has no effect.",
        run: ignore_switch,
    },
    Subcommand {
        name: "no-touch",
        arity: 3,
        arguments: "(ON|OFF)",
        summary: "Has no effect.",
        run: ignore_switch,
    },
    Subcommand {
        name: "setinfo",
        arity: 4,
        arguments: "(LIB-NAME|LIB-VER) <value>",
        summary: "Records the library of the client.",
        run: set_info,
    },
    Subcommand {
        name: "setname",
        arity: 3,
        arguments: "<name>",
        summary: "Names the connection.",
        run: set_name,
    },
];

pub(super) fn client(
    state: &mut ConnectionState,
    request: &Request<'_>,
    host: &dyn Host,
) -> Result<Parsed> {
    subcommands::run(SUBCOMMANDS, state, request, host)
}

pub(super) fn id(state: &ConnectionState) -> Value {
    Value::Integer(i64::try_from(state.id).unwrap_or(i64::MAX))
}

/// Checks that a name can appear in a line of CLIENT LIST.
pub(super) fn checked_name(name: &[u8], what: &str) -> Result<Vec<u8>> {
    if name.iter().all(u8::is_ascii_graphic) {
        return Ok(name.to_vec());
    }
    Err(format!("ERR {what} cannot contain spaces, newlines or special characters.").into())
}

fn get_name(state: &mut ConnectionState, _: &Request<'_>, _: &dyn Host) -> Result {
    Ok(if state.name.is_empty() { Value::Null } else { Value::Bulk(state.name.clone()) })
}

fn set_name(state: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    state.name = checked_name(argument(request, 2), "Client names")?;
    Ok(Value::OK)
}

fn set_info(state: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    let (attribute, value) = (argument(request, 2), argument(request, 3));
    if is(attribute, "lib-name") {
        state.library = checked_name(value, "lib-name")?;
    } else if is(attribute, "lib-ver") {
        state.library_version = checked_name(value, "lib-ver")?;
    } else {
        return Err(format!("ERR Unrecognized option '{}'", shown(attribute, 128)).into());
    }
    Ok(Value::OK)
}

/// The store evicts no keys and records no access times.
fn ignore_switch(_: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    let is_valid = ["on", "off"].iter().any(|word| is(argument(request, 2), word));
    if is_valid { Ok(Value::OK) } else { Err(SYNTAX) }
}

fn list(state: &mut ConnectionState, request: &Request<'_>, host: &dyn Host) -> Result {
    let ids = selected_ids(request)?;
    let is_selected = |line: &String| {
        ids.as_ref().is_none_or(|ids| id_in(line).is_some_and(|id| ids.contains(&id)))
    };
    let lines = std::iter::once(state.describe()).chain(host.other_clients(state.id));
    Ok(Value::Text(lines.filter(is_selected).map(|line| with_times(line, host)).collect()))
}

/// Returns the ids that the filter of CLIENT LIST selects, or `None` for all.
fn selected_ids(request: &Request<'_>) -> Result<Option<BTreeSet<i64>>> {
    let (filter, kind) = (argument(request, 2), argument(request, 3));
    match request.len() {
        2 => Ok(None),
        4 if is(filter, "type") && is(kind, "normal") => Ok(None),
        // Peers use another port, and nobody can subscribe.
        4 if is(filter, "type") => {
            match ["master", "replica", "slave", "pubsub"].iter().any(|name| is(kind, name)) {
                true => Ok(Some(BTreeSet::new())),
                false => Err(format!("ERR Unknown client type '{}'", shown(kind, 128)).into()),
            }
        }
        4.. if is(filter, "id") => {
            let ids: Option<BTreeSet<i64>> = request.iter().skip(3).map(parse_integer).collect();
            ids.map(Some).ok_or("ERR Invalid client ID".into())
        }
        _ => Err(SYNTAX),
    }
}

/// Returns the id at the beginning of a line.
fn id_in(line: &str) -> Option<i64> {
    line.strip_prefix("id=")?.split(' ').next()?.parse().ok()
}

/// Ends the line of a connection with its times, if the host knows them.
fn with_times(line: String, host: &dyn Host) -> String {
    match id_in(&line).and_then(|id| host.client_times(id.unsigned_abs())) {
        Some(times) => format!("{line} age={} idle={}\n", times.age, times.idle),
        None => line + "\n",
    }
}
