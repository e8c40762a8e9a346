//! COMMAND, which describes the commands to libraries, proxies and redis-cli.

use super::arguments::{argument, is};
use super::sessions::INNER;
use super::subcommands::{self, Subcommand};
use super::{COMMANDS, ClientCommand, client, connection};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::Parsed;
use crate::parsed::problem::{Problem, SYNTAX};
use crate::resp::{Request, Value, parse_integer};

type Result<T = Value> = std::result::Result<T, Problem>;

/// The positions of the keys among the arguments of a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    None,
    First,
    All,
    /// Keys alternate with values.
    Pairs,
    /// The keys are those of the command inside ONCE.
    Inner,
    /// Their number precedes them, as in EVAL.
    Counted,
}

/// The maximum number of names in a request, which bounds the size of the reply.
const MAX_NAMES: usize = 1000;

/// The flags of Redis. A command that is `stale` works without a leader.
const READ: &[&str] = &["readonly"];
const WRITE: &[&str] = &["write"];
const LOCAL: &[&str] = &["stale"];
const LOGIN: &[&str] = &["stale", "no_auth"];
const ADMIN: &[&str] = &["admin"];

/// The name, flags, keys, group and summary of a command.
struct Row(&'static str, &'static [&'static str], Keys, &'static str, &'static str);

#[rustfmt::skip]
static ROWS: &[Row] = &[
    Row("append", WRITE, Keys::First, "string", "Appends bytes to a value."),
    Row("decr", WRITE, Keys::First, "string", "Decrements an integer."),
    Row("decrby", WRITE, Keys::First, "string", "Subtracts from an integer."),
    Row("delex", WRITE, Keys::First, "string", "Deletes a key if it has a certain value."),
    Row("get", READ, Keys::First, "string", "Returns a value."),
    Row("getdel", WRITE, Keys::First, "string", "Returns a value, and deletes its key."),
    Row("getex", WRITE, Keys::First, "string", "Returns a value, and changes its deadline."),
    Row("getset", WRITE, Keys::First, "string", "Sets a value, and returns the old one."),
    Row("incr", WRITE, Keys::First, "string", "Increments an integer."),
    Row("incrby", WRITE, Keys::First, "string", "Adds to an integer."),
    Row("mget", READ, Keys::All, "string", "Returns several values."),
    Row("mset", WRITE, Keys::Pairs, "string", "Sets several values atomically."),
    Row("psetex", WRITE, Keys::First, "string", "Sets a value that expires, in milliseconds."),
    Row("set", WRITE, Keys::First, "string", "Sets a value, with a condition or a deadline."),
    Row("setex", WRITE, Keys::First, "string", "Sets a value that expires, in seconds."),
    Row("setnx", WRITE, Keys::First, "string", "Sets a value if the key is missing."),
    Row("strlen", READ, Keys::First, "string", "Returns the length of a value."),
    Row("del", WRITE, Keys::All, "generic", "Deletes keys."),
    Row("exists", READ, Keys::All, "generic", "Counts the keys that exist."),
    Row("expire", WRITE, Keys::First, "generic", "Sets the lifetime in seconds."),
    Row("expireat", WRITE, Keys::First, "generic", "Sets the deadline in Unix seconds."),
    Row("expiretime", READ, Keys::First, "generic", "Returns the deadline in Unix seconds."),
    Row("keys", READ, Keys::None, "generic", "Returns the keys that match a pattern."),
    Row("once", WRITE, Keys::Inner, "generic", "Executes a write once, even if it is retried."),
    Row("persist", WRITE, Keys::First, "generic", "Removes the deadline."),
    Row("pexpire", WRITE, Keys::First, "generic", "Sets the lifetime in milliseconds."),
    Row("pexpireat", WRITE, Keys::First, "generic", "Sets the deadline in Unix milliseconds."),
    Row("pexpiretime", READ, Keys::First, "generic", "Returns the deadline in Unix milliseconds."),
    Row("pttl", READ, Keys::First, "generic", "Returns the lifetime in milliseconds."),
    Row("scan", READ, Keys::None, "generic", "Iterates over the keys."),
    Row("session", WRITE, Keys::None, "generic", "Creates a session for ONCE."),
    Row("ttl", READ, Keys::First, "generic", "Returns the lifetime in seconds."),
    Row("type", READ, Keys::First, "generic", "Returns the type of a value."),
    Row("unlink", WRITE, Keys::All, "generic", "Deletes keys."),
    Row("discard", LOCAL, Keys::None, "transactions", "Discards a transaction."),
    Row("exec", &[], Keys::None, "transactions", "Executes a transaction."),
    Row("multi", LOCAL, Keys::None, "transactions", "Begins a transaction."),
    Row("unwatch", LOCAL, Keys::None, "transactions", "Forgets the watched keys."),
    Row("waitwatch", &["blocking"], Keys::None, "transactions", "Waits until a watched key changes."),
    Row("watch", &[], Keys::All, "transactions", "Makes the next EXEC depend on keys."),
    Row("eval", &[], Keys::Counted, "scripting", "Executes a Lua script."),
    Row("evalsha", &[], Keys::Counted, "scripting", "Executes a Lua script by its SHA-1."),
    Row("script", LOCAL, Keys::None, "scripting", "Loads, finds and forgets scripts."),
    Row("auth", LOGIN, Keys::None, "connection", "Logs in."),
    Row("client", LOCAL, Keys::None, "connection", "Names and lists connections."),
    Row("echo", LOCAL, Keys::None, "connection", "Returns its argument."),
    Row("hello", LOGIN, Keys::None, "connection", "Selects the protocol version, and logs in."),
    Row("ping", LOCAL, Keys::None, "connection", "Returns PONG, or its argument."),
    Row("quit", LOGIN, Keys::None, "connection", "Closes the connection."),
    Row("reset", LOGIN, Keys::None, "connection", "Resets the connection."),
    Row("select", LOCAL, Keys::None, "connection", "Selects database 0."),
    Row("member", ADMIN, Keys::None, "cluster", "Lists or changes the servers of the cluster."),
    Row("readonly", LOCAL, Keys::None, "cluster", "Allows stale reads."),
    Row("readwrite", LOCAL, Keys::None, "cluster", "Makes reads linearizable again."),
    Row("transfer", ADMIN, Keys::None, "cluster", "Transfers leadership."),
    Row("command", LOCAL, Keys::None, "server", "Describes the commands."),
    Row("config", LOCAL, Keys::None, "server", "Returns settings."),
    Row("dbsize", READ, Keys::None, "server", "Returns the number of keys."),
    Row("flushall", WRITE, Keys::None, "server", "Deletes all keys."),
    Row("flushdb", WRITE, Keys::None, "server", "Deletes all keys."),
    Row("info", LOCAL, Keys::None, "server", "Returns the state of the server."),
    Row("resettime", WRITE, Keys::None, "server", "Sets the time of the store back."),
    Row("role", LOCAL, Keys::None, "server", "Returns the role of the server."),
    Row("time", LOCAL, Keys::None, "server", "Returns the clock of the server."),
];

/// The versions of Redis that have introduced the commands.
const SINCE: &[(&str, &str)] = &[
    ("1.0.0", "auth dbsize decr decrby del echo exists expire flushdb get getset incr incrby"),
    ("1.0.0", "flushall info keys mget ping quit select set setnx ttl type"),
    ("1.0.1", "mset"),
    ("1.2.0", "exec expireat multi"),
    ("2.0.0", "append config discard setex"),
    ("2.2.0", "persist strlen unwatch watch"),
    ("2.4.0", "client"),
    ("2.6.0", "eval evalsha pexpire pexpireat psetex pttl script time"),
    ("2.8.0", "scan"),
    ("2.8.12", "role"),
    ("2.8.13", "command"),
    ("3.0.0", "readonly readwrite"),
    ("4.0.0", "unlink"),
    ("6.0.0", "hello"),
    ("6.2.0", "getdel getex reset"),
    ("7.0.0", "expiretime pexpiretime"),
    ("8.4.0", "delex"),
];

static SUBCOMMANDS: &[Subcommand] = &[
    Subcommand {
        name: "count",
        arity: 2,
        arguments: "",
        summary: "Returns the number of commands.",
        run: |_, _, _| Ok(Value::Integer(i64::try_from(COMMANDS.len()).unwrap_or(i64::MAX))),
    },
    Subcommand {
        name: "docs",
        arity: -2,
        arguments: "[<command> ...]",
        summary: "Returns the summary, the version of Redis and the group of commands.",
        run: docs,
    },
    Subcommand {
        name: "getkeys",
        arity: -3,
        arguments: "<command> [<arg> ...]",
        summary: "Returns the keys among the arguments of a command.",
        run: |_, request, _| keys_of(request.inner(2)),
    },
    Subcommand {
        name: "info",
        arity: -2,
        arguments: "[<command> ...]",
        summary: "Returns the arity, the flags and the key positions of commands.",
        run: |_, request, _| info(request),
    },
    Subcommand {
        name: "list",
        arity: -2,
        arguments: "",
        summary: "Returns the names of all commands.",
        run: list,
    },
];

pub(super) fn command(
    state: &mut ConnectionState,
    request: &Request<'_>,
    host: &dyn Host,
) -> Result<Parsed> {
    match request.len() {
        1 => info(request).map(Parsed::Reply),
        _ => subcommands::run(SUBCOMMANDS, state, request, host),
    }
}

type Described = (&'static ClientCommand, &'static Row);

fn find(name: &[u8]) -> Option<Described> {
    let command = COMMANDS.iter().find(|command| is(name, command.name))?;
    Some((command, ROWS.iter().find(|row| row.0 == command.name)?))
}

/// Returns the commands that a request names, or all if it names none.
fn named(request: &Request<'_>) -> Result<Vec<Option<Described>>> {
    match request.len().saturating_sub(2) {
        0 => Ok(COMMANDS.iter().map(|command| find(command.name.as_bytes())).collect()),
        1..=MAX_NAMES => Ok(request.iter().skip(2).map(find).collect()),
        _ => Err(format!("ERR more than {MAX_NAMES} names; name none to get all commands").into()),
    }
}

fn list(_: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    let names = COMMANDS.iter().map(|command| Value::bulk(command.name));
    if request.len() == 2 { Ok(Value::Array(names.collect())) } else { Err(SYNTAX) }
}

fn docs(_: &mut ConnectionState, request: &Request<'_>, _: &dyn Host) -> Result {
    let entry = |(_, Row(name, _, _, group, summary)): Described| {
        let since = SINCE.iter().find(|(_, names)| names.split(' ').any(|other| other == *name));
        let since = since.map(|(version, _)| ("since", *version));
        let fields = [Some(("summary", *summary)), since, Some(("group", *group))];
        let fields = fields.into_iter().flatten().map(|(field, text)| (field, Value::bulk(text)));
        (Value::bulk(*name), map(fields))
    };
    Ok(Value::Map(named(request)?.into_iter().flatten().map(entry).collect()))
}

fn info(request: &Request<'_>) -> Result {
    let entry = |(command, Row(name, flags, keys, ..)): Described| {
        let table = match *name {
            "client" => client::SUBCOMMANDS,
            "command" => SUBCOMMANDS,
            "config" => connection::CONFIG,
            _ => &[],
        };
        let part = |(part, arity): (&str, i32)| {
            describe(&format!("{name}|{part}"), arity, flags, Keys::None, Vec::new())
        };
        let help = (!table.is_empty()).then_some(("help", 2));
        let parts = table.iter().map(|row| (row.name, row.arity)).chain(help).map(part);
        describe(name, command.arity, flags, *keys, parts.collect())
    };
    let entries = named(request)?.into_iter().map(|found| found.map_or(Value::Null, entry));
    Ok(Value::Array(entries.collect()))
}

/// Returns the ten fields of Redis 7. There are no ACL categories and no tips.
fn describe(
    name: &str,
    arity: i32,
    flags: &[&'static str],
    keys: Keys,
    parts: Vec<Value>,
) -> Value {
    let (first, last, step) = match keys {
        Keys::None | Keys::Inner | Keys::Counted => (0, 0, 0),
        Keys::First => (1, 1, 1),
        Keys::All => (1, -1, 1),
        Keys::Pairs => (1, -1, 2),
    };
    let specification = (first > 0).then(|| key_specification(flags == WRITE, last, step));
    let flags = flags
        .iter()
        .copied()
        .chain(matches!(keys, Keys::Inner | Keys::Counted).then_some("movablekeys"));
    Value::Array(vec![
        Value::bulk(name),
        Value::Integer(arity.into()),
        Value::Set(flags.map(|flag| Value::Simple(flag.into())).collect()),
        Value::Integer(first),
        Value::Integer(last),
        Value::Integer(step),
        Value::Set(Vec::new()),
        Value::Set(Vec::new()),
        Value::Set(specification.into_iter().collect()),
        Value::Array(parts),
    ])
}

/// Describes keys that begin at the first argument.
fn key_specification(is_write: bool, last: i64, step: i64) -> Value {
    let search = |kind, spec| map([("type", Value::bulk(kind)), ("spec", spec)]);
    // This position is relative to the first key, unless it counts from the end.
    let range = [("lastkey", last.min(0)), ("keystep", step), ("limit", 0)];
    let range = map(range.map(|(name, number)| (name, Value::Integer(number))));
    map([
        ("flags", Value::Set(vec![Value::Simple(if is_write { "RW" } else { "RO" }.into())])),
        ("begin_search", search("index", map([("index", Value::Integer(1))]))),
        ("find_keys", search("range", range)),
    ])
}

fn map(fields: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
    Value::Map(fields.into_iter().map(|(name, value)| (Value::bulk(name), value)).collect())
}

/// Returns the keys of a command. The errors are those of Redis.
fn keys_of(mut request: Option<Request<'_>>) -> Result {
    const INVALID: Problem = Problem::new("ERR Invalid command specified");
    loop {
        let outer = request.ok_or(INVALID)?;
        let (command, Row(_, _, keys, ..)) = find(argument(&outer, 0)).ok_or(INVALID)?;
        let (first, count, step) = match keys {
            Keys::None => return Err("ERR The command has no key arguments".into()),
            _ if !command.accepts(outer.len()) => {
                return Err("ERR Invalid number of arguments specified for command".into());
            }
            Keys::First => (1, 1, 1),
            Keys::All => (1, usize::MAX, 1),
            Keys::Pairs => (1, usize::MAX, 2),
            Keys::Counted => {
                let count =
                    parse_integer(argument(&outer, 2)).and_then(|count| count.try_into().ok());
                (3, count.ok_or("ERR Invalid arguments specified for command")?, 1)
            }
            Keys::Inner => {
                request = outer.inner(INNER);
                continue;
            }
        };
        let keys = outer.iter().skip(first).step_by(step).take(count);
        return Ok(Value::Array(keys.map(|key| Value::Bulk(key.to_vec())).collect()));
    }
}

#[test]
fn each_command_has_one_description() {
    let mut described: Vec<&str> = ROWS.iter().map(|row| row.0).collect();
    let mut names: Vec<&str> = COMMANDS.iter().map(|command| command.name).collect();
    described.sort_unstable();
    names.sort_unstable();
    assert_eq!(described, names);
}
