//! Commands that concern the connection or the server, and never touch the store.

use super::arguments::{argument, is};
use super::client::{checked_name, id};
use super::info::REDIS_VERSION;
use super::subcommands::{self, Subcommand};
use crate::connection::access::Access;
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::Parsed;
use crate::parsed::problem::{NOT_AN_INTEGER, Problem, SYNTAX, shown, wrong_number};
use crate::resp::{Protocol, Request, Value, parse_integer};
use crate::store::pattern::matches;

type Result = std::result::Result<Parsed, Problem>;

const WRONG_LOGIN: Problem =
    Problem::new("WRONGPASS invalid username-password pair or user is disabled.");
const NO_LOGIN: Problem = Problem::new(
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> \
     AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol \
     version at the same time",
);

fn reply(value: Value) -> Result {
    Ok(Parsed::Reply(value))
}

pub(super) fn ping(_: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    match request.len() {
        1 => reply(Value::Simple("PONG".into())),
        2 => reply(Value::Bulk(argument(request, 1).to_vec())),
        _ => Err(wrong_number("ping")),
    }
}

pub(super) fn echo(_: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    reply(Value::Bulk(argument(request, 1).to_vec()))
}

pub(super) fn quit(_: &mut ConnectionState, _: &Request<'_>, _: &dyn Host) -> Result {
    Ok(Parsed::Quit(Value::OK))
}

/// Also ends the login.
pub(super) fn reset(state: &mut ConnectionState, _: &Request<'_>, host: &dyn Host) -> Result {
    state.protocol = Protocol::Resp2;
    state.is_readonly = false;
    state.is_select_refused = false;
    state.transaction = Default::default();
    state.name.clear();
    state.user = None;
    state.access = Access::default();
    state.update_access(host);
    reply(Value::Simple("RESET".into()))
}

pub(super) fn select(state: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    let result = select_database(request);
    state.is_select_refused = result.is_err();
    result
}

/// The same without a connection.
pub(super) fn select_database(request: &Request<'_>) -> Result {
    match parse_integer(argument(request, 1)) {
        Some(0) => reply(Value::OK),
        Some(_) => Err("ERR DB index is out of range".into()),
        None => Err(NOT_AN_INTEGER),
    }
}

/// `AUTH [user] password`. Without users, it fails as in a Redis server without a password.
pub(super) fn auth(state: &mut ConnectionState, request: &Request<'_>, host: &dyn Host) -> Result {
    let (name, password) = match request.len() {
        2 if has_no_users(state) => {
            return Err("ERR AUTH <password> called without any password configured for the \
                        default user. Are you sure your configuration is correct?"
                .into());
        }
        2 => (&b"default"[..], argument(request, 1)),
        3 => (argument(request, 1), argument(request, 2)),
        _ => return Err(SYNTAX),
    };
    log_in(state, name, password, host)?;
    reply(Value::OK)
}

fn log_in(
    state: &mut ConnectionState,
    name: &[u8],
    password: &[u8],
    host: &dyn Host,
) -> std::result::Result<(), Problem> {
    state.access = host.log_in(&state.address, name, password).ok_or(WRONG_LOGIN)?;
    // Libraries split a line of CLIENT LIST at spaces and equals signs.
    let plain = |byte: &u8| if byte.is_ascii_graphic() && *byte != b'=' { *byte } else { b'?' };
    state.user = Some(name.iter().map(plain).map(char::from).collect());
    Ok(())
}

fn has_no_users(state: &ConnectionState) -> bool {
    state.access.version == 0
}

pub(super) fn readonly(state: &mut ConnectionState, _: &Request<'_>, _: &dyn Host) -> Result {
    state.is_readonly = true;
    reply(Value::OK)
}

pub(super) fn readwrite(state: &mut ConnectionState, _: &Request<'_>, _: &dyn Host) -> Result {
    state.is_readonly = false;
    reply(Value::OK)
}

/// `HELLO [version [AUTH user password] [SETNAME name]]`. An error changes nothing.
pub(super) fn hello(state: &mut ConnectionState, request: &Request<'_>, host: &dyn Host) -> Result {
    let protocol = match request.get(1).map(parse_integer) {
        None => state.protocol,
        Some(Some(2)) => Protocol::Resp2,
        Some(Some(3)) => Protocol::Resp3,
        Some(Some(_)) => return Err("NOPROTO unsupported protocol version".into()),
        Some(None) => {
            return Err("ERR Protocol version is not an integer or out of range".into());
        }
    };
    let (mut name, mut login) = (None, None);
    let mut options = request.iter().skip(2);
    while let Some(option) = options.next() {
        let left = options.len();
        if is(option, "setname") && left >= 1 {
            name = options.next();
        } else if is(option, "auth") && left >= 2 && has_no_users(state) {
            return Err(
                "WRONGPASS this server has no users and no passwords; leave AUTH out".into()
            );
        } else if is(option, "auth") && left >= 2 {
            login = options.next().zip(options.next());
        } else {
            let option = shown(option, 128);
            return Err(format!("ERR Syntax error in HELLO option '{option}'").into());
        }
    }
    let name = name.map(|name| checked_name(name, "Client names")).transpose()?;
    if let Some((name, password)) = login {
        log_in(state, name, password, host)?;
    } else if state.needs_login() {
        return Err(NO_LOGIN);
    }
    if let Some(name) = name {
        state.name = name;
    }
    state.protocol = protocol;
    let version = if protocol == Protocol::Resp2 { 2 } else { 3 };
    let role = if host.info().is_leader { "master" } else { "replica" };
    reply(Value::Map(vec![
        (Value::bulk("server"), Value::bulk("quorate")),
        (Value::bulk("version"), Value::bulk(REDIS_VERSION)),
        (Value::bulk("proto"), Value::Integer(version)),
        (Value::bulk("id"), id(state)),
        (Value::bulk("mode"), Value::bulk("standalone")),
        (Value::bulk("role"), Value::bulk(role)),
        (Value::bulk("modules"), Value::Array(Vec::new())),
    ]))
}

pub(super) static CONFIG: &[Subcommand] = &[
    Subcommand {
        name: "get",
        arity: -3,
        arguments: "<pattern> [<pattern> ...]",
        summary: "Returns the settings that match a pattern.",
        run: |_, request, host| Ok(settings(request, host)),
    },
    Subcommand {
        name: "set",
        arity: -4,
        arguments: "<parameter> <value> [<parameter> <value> ...]",
        summary: "Fails, because settings are given when the server starts.",
        run: |_, request, _| {
            let option = shown(argument(request, 2), 128);
            let reason = "settings are given when the server starts";
            Err(format!("ERR CONFIG SET '{option}' is not supported: {reason}").into())
        },
    },
];

pub(super) fn config(
    state: &mut ConnectionState,
    request: &Request<'_>,
    host: &dyn Host,
) -> Result {
    subcommands::run(CONFIG, state, request, host)
}

fn settings(request: &Request<'_>, host: &dyn Host) -> Value {
    let is_requested = |name: &str| {
        let mut patterns = request.iter().skip(2);
        patterns.any(|pattern| matches(&pattern.to_ascii_lowercase(), name.as_bytes()))
    };
    let settings = host.settings().into_iter().filter(|(name, _)| is_requested(name));
    Value::Map(settings.map(|(name, value)| (Value::bulk(name), Value::bulk(value))).collect())
}
