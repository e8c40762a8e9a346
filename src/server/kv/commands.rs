//! The table of client commands, and the function that parses a request with it.
//!
//! Each row of [`COMMANDS`] names a parser. A parser is called with a valid number of arguments,
//! and words its errors as Redis does. A command that does not need the store is answered at once.
//!
//! | part | commands |
//! |---|---|
//! | `keyspace` | GET, DEL, INCR, SCAN and the other commands on keys |
//! | `set` | SET and its options |
//! | `expiry` | EXPIRE, TTL and the other commands about deadlines |
//! | `transactions` | MULTI, EXEC, DISCARD, WATCH, UNWATCH and WAITWATCH |
//! | `sessions` | SESSION and ONCE |
//! | `scripts` | EVAL, EVALSHA and SCRIPT |
//! | `connection` | HELLO, AUTH, PING, CONFIG and others that never touch the store |
//! | `client` | CLIENT |
//! | `info` | INFO and ROLE |
//! | `description` | COMMAND |
//! | [`members`] | MEMBER and TRANSFER |
//!
//! The parsers share `arguments`, which reads keys, values and integers, and `subcommands`.

use crate::connection::access::Right;
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::connection::transaction::{NOT_ALLOWED, TransactionState};
use crate::log::extension::Question;
use crate::parsed::problem::{Problem, shown, wrong_number};
use crate::parsed::{Parsed, Typed, time_reply};
use crate::resp::{Request, Value};
use crate::{Command, Limits, Query};
use arguments::argument;
use std::mem;

mod arguments;
mod client;
mod connection;
mod description;
mod expiry;
mod info;
mod keyspace;
pub mod members;
mod scripts;
mod sessions;
mod set;
mod subcommands;
mod transactions;

/// A command that clients can send.
pub struct ClientCommand {
    /// The name in lower case.
    pub name: &'static str,
    /// The number of arguments, including the command name. A negative number is a minimum.
    pub arity: i32,
    parser: Parser,
}

/// The function that reads the arguments, once the arity has been checked.
#[derive(Clone, Copy)]
enum Parser {
    Read(fn(&Request<'_>, &Limits) -> Result<Query, Problem>),
    Write(fn(&Request<'_>, &Limits) -> Result<Command, Problem>),
    /// For commands about deadlines. The number is the clock, in milliseconds since 1970.
    Timed(fn(&Request<'_>, &Limits, u64) -> Result<Parsed, Problem>),
    /// For commands that are neither a [`Command`] nor a [`Query`].
    Typed(fn(&Request<'_>, &Limits) -> Result<Typed, Problem>),
    /// For ONCE, whose last arguments are another command.
    Once,
    /// For EXEC, whose content the connection has queued.
    Exec,
    /// For WATCH, which changes the connection and reads the store.
    Watch,
    /// For commands about the connection or the server.
    Local(fn(&mut ConnectionState, &Request<'_>, &dyn Host) -> Result<Parsed, Problem>),
    /// For commands for which the server takes several steps of its own.
    Task(fn(&mut ConnectionState, &Request<'_>, &dyn Host) -> Result<Typed, Problem>),
}

const fn read(
    name: &'static str,
    arity: i32,
    parser: fn(&Request<'_>, &Limits) -> Result<Query, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Read(parser) }
}

const fn write(
    name: &'static str,
    arity: i32,
    parser: fn(&Request<'_>, &Limits) -> Result<Command, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Write(parser) }
}

const fn timed(
    name: &'static str,
    arity: i32,
    parser: fn(&Request<'_>, &Limits, u64) -> Result<Parsed, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Timed(parser) }
}

const fn typed(
    name: &'static str,
    arity: i32,
    parser: fn(&Request<'_>, &Limits) -> Result<Typed, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Typed(parser) }
}

const fn local(
    name: &'static str,
    arity: i32,
    parser: fn(&mut ConnectionState, &Request<'_>, &dyn Host) -> Result<Parsed, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Local(parser) }
}

const fn task(
    name: &'static str,
    arity: i32,
    parser: fn(&mut ConnectionState, &Request<'_>, &dyn Host) -> Result<Typed, Problem>,
) -> ClientCommand {
    ClientCommand { name, arity, parser: Parser::Task(parser) }
}

/// All commands. Frequent commands come first, because the search is linear.
pub static COMMANDS: &[ClientCommand] = &[
    read("get", 2, keyspace::get),
    timed("set", -3, set::set),
    write("del", -2, keyspace::del),
    write("incr", 2, keyspace::incr),
    read("mget", -2, keyspace::mget),
    write("mset", -3, keyspace::mset),
    read("exists", -2, keyspace::exists),
    read("strlen", 2, keyspace::strlen),
    write("setnx", 3, keyspace::setnx),
    write("getset", 3, keyspace::getset),
    write("incrby", 3, keyspace::incrby),
    write("decr", 2, keyspace::decr),
    write("decrby", 3, keyspace::decrby),
    write("append", 3, keyspace::append),
    write("delex", -2, keyspace::delex),
    timed("expire", -3, expiry::expire),
    timed("pexpire", -3, expiry::pexpire),
    timed("expireat", -3, expiry::expireat),
    timed("pexpireat", -3, expiry::pexpireat),
    timed("ttl", 2, expiry::ttl),
    timed("pttl", 2, expiry::pttl),
    read("expiretime", 2, expiry::expiretime),
    read("pexpiretime", 2, expiry::pexpiretime),
    write("persist", 2, expiry::persist),
    timed("setex", 4, expiry::setex),
    timed("psetex", 4, expiry::psetex),
    timed("getex", -2, expiry::getex),
    ClientCommand { name: "once", arity: -5, parser: Parser::Once },
    task("evalsha", -3, scripts::evalsha),
    task("eval", -3, scripts::eval),
    local("session", 1, sessions::register),
    local("multi", 1, transactions::multi),
    ClientCommand { name: "exec", arity: 1, parser: Parser::Exec },
    ClientCommand { name: "watch", arity: -2, parser: Parser::Watch },
    local("unwatch", 1, transactions::unwatch),
    local("discard", 1, transactions::discard),
    task("waitwatch", 2, transactions::waitwatch),
    task("script", -2, scripts::script),
    write("unlink", -2, keyspace::del),
    timed("getdel", 2, expiry::getdel),
    typed("type", 2, keyspace::key_type),
    typed("flushdb", -1, keyspace::flushdb),
    typed("flushall", -1, keyspace::flushdb),
    typed("time", 1, |_, _| Ok(Typed::Time)),
    typed("resettime", 1, expiry::resettime),
    read("dbsize", 1, keyspace::dbsize),
    read("keys", 2, keyspace::keys_command),
    read("scan", -2, keyspace::scan),
    local("ping", -1, connection::ping),
    local("echo", 2, connection::echo),
    local("hello", -1, connection::hello),
    local("quit", -1, connection::quit),
    local("reset", 1, connection::reset),
    local("auth", -2, connection::auth),
    local("select", 2, connection::select),
    local("client", -2, client::client),
    local("readonly", 1, connection::readonly),
    local("readwrite", 1, connection::readwrite),
    local("command", -1, description::command),
    local("config", -2, connection::config),
    local("info", -1, info::info),
    local("role", 1, info::role),
    task("member", -2, members::member),
    local("transfer", -1, members::transfer),
];

impl ClientCommand {
    /// Returns whether a request with this number of arguments is valid, the name included.
    pub fn accepts(&self, arguments: usize) -> bool {
        subcommands::allows(self.arity, arguments)
    }
}

/// The commands that need no login.
const FOR_LOGIN: [&str; 4] = ["hello", "quit", "reset", "auth"];

/// The commands that run at once after MULTI.
const NOT_QUEUED: [&str; 5] = ["multi", "discard", "watch", "quit", "reset"];

/// The commands for the connection or the server that a transaction cannot contain, whatever their
/// arguments are.
const NOT_IN_TRANSACTION: [&str; 6] = ["hello", "auth", "readonly", "readwrite", "member", "once"];

const NO_LOGIN: Problem = Problem::new("NOAUTH Authentication required.");
const OTHER_DATABASE: Problem = Problem::new(
    "ERR SELECT was refused, so FLUSHDB would delete database 0; to do that, send SELECT 0 first",
);
const READ_ONLY: Problem =
    Problem::new("NOPERM this user may only read; log in as a user who may write");

/// Parses a request of a client, and checks that the client may send it. Commands about the
/// connection change its state. `now` is the clock of the server, in milliseconds since 1970.
pub fn parse(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
    now: u64,
) -> Parsed {
    state.update_access(host);
    state.transaction.has_executed = false;
    let parsed = match state.transaction.queued() {
        _ if state.needs_login() => parse_login(request, state, host).map(Typed::Plain),
        Some(_) => parse_in_transaction(request, state, host, now),
        None => parse_command(request, state, host, now),
    };
    state.transaction.watches.may_retry &=
        matches!(parsed, Ok(Typed::Read(Question::Watch(_)) | Typed::Plain(Parsed::Reply(_))));
    let has_queued_write = state.transaction.queue.as_ref().is_some_and(|queue| queue.has_writes);
    state.may_have_written = has_queued_write || parsed.as_ref().is_ok_and(may_write);
    let problem = match parsed {
        Ok(typed) if is_permitted(&typed, state.access.right) => return seal(typed, now),
        Ok(_) => READ_ONLY,
        Err(problem) => problem,
    };
    Parsed::Reply(Value::Error(problem.text))
}

/// Converts a request to the types that servers carry.
fn seal(typed: Typed, now: u64) -> Parsed {
    match typed {
        Typed::Plain(parsed) => parsed,
        Typed::Time => Parsed::Reply(time_reply(now)),
        Typed::Write(extension) => Parsed::Write(extension.at(now)),
        Typed::LoggedRead(command) => Parsed::Write(command),
        Typed::Read(mut question) => {
            question.set_clock(now);
            Parsed::Read(question.into())
        }
    }
}

/// Returns whether a client with this right, who has logged in, may send a request.
fn is_permitted(typed: &Typed, right: Right) -> bool {
    right == Right::Write || !may_write(typed)
}

/// Returns whether a request may change the store or the cluster.
const fn may_write(typed: &Typed) -> bool {
    match typed {
        Typed::Plain(Parsed::Reply(_) | Parsed::Read(_) | Parsed::Wait(_) | Parsed::Quit(_))
        | Typed::Read(_)
        | Typed::LoggedRead(_)
        | Typed::Time => false,
        Typed::Plain(_) | Typed::Write(_) => true,
    }
}

/// Parses a request of a client who has not logged in.
fn parse_login(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
) -> Result<Parsed, Problem> {
    // A transaction ends with the login in which it began.
    state.transaction = TransactionState::default();
    match find(request) {
        Ok(ClientCommand { name, parser: Parser::Local(run), .. }) if FOR_LOGIN.contains(name) => {
            run(state, request, host)
        }
        _ => Err(NO_LOGIN),
    }
}

/// Parses a request after MULTI.
fn parse_in_transaction(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
    now: u64,
) -> Result<Typed, Problem> {
    let is = |place, name| arguments::is(argument(request, place), name);
    if is(0, "exec") || (is(0, "once") && is(sessions::INNER, "exec")) {
        // An invalid EXEC ends the transaction, too.
        let parsed = parse_command(request, state, host, now);
        return parsed.inspect_err(|_| state.transaction = TransactionState::default());
    }
    let queued = match find(request) {
        Ok(command) if NOT_QUEUED.contains(&command.name) => {
            return parse_command(request, state, host, now);
        }
        Ok(command) if NOT_IN_TRANSACTION.contains(&command.name) => Err(NOT_ALLOWED),
        Ok(_) => queue(request, state, host, now),
        Err(problem) => Err(problem),
    };
    queued.inspect_err(|_| state.transaction.fail())
}

/// Queues a command. One that does not need the store is answered now, on a copy of the connection.
fn queue(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
    now: u64,
) -> Result<Typed, Problem> {
    let transaction = mem::take(&mut state.transaction);
    let mut copy = state.clone();
    let parsed = parse_command(request, &mut copy, host, now);
    // The transaction may never run, so its SELECT can forbid FLUSHDB, but cannot permit it.
    state.is_select_refused |= copy.is_select_refused;
    copy.is_select_refused = state.is_select_refused;
    let changes_connection = copy != *state;
    state.transaction = transaction;
    if changes_connection {
        return Err(NOT_ALLOWED);
    }
    if parsed.as_ref().is_ok_and(|parsed| !is_permitted(parsed, state.access.right)) {
        return Err(READ_ONLY);
    }
    state.transaction.push(parsed, state.protocol, state.limits.command)?;
    Ok(Typed::Plain(Parsed::Reply(Value::Simple("QUEUED".into()))))
}

fn parse_command(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
    now: u64,
) -> Result<Typed, Problem> {
    let command = find(request).map_err(|problem| abort_exec(request, state, problem))?;
    check_database(command, state)?;
    let parsed = match command.parser {
        Parser::Read(parse) => parse(request, &state.limits).map(Parsed::Read),
        Parser::Write(parse) => parse(request, &state.limits).map(Parsed::Write),
        Parser::Timed(parse) => parse(request, &state.limits, now),
        Parser::Once => sessions::once(request, |request| parse_write(request, state, now)),
        Parser::Local(run) => run(state, request, host),
        Parser::Typed(parse) => return parse(request, &state.limits),
        Parser::Task(parse) => return parse(state, request, host),
        Parser::Exec => return transactions::exec(state, now),
        Parser::Watch => return transactions::watch(state, request),
    };
    parsed.map(Typed::Plain)
}

/// Refuses to flush database 0 for a client that has asked for another one. Some libraries ignore a
/// refused SELECT, and clearing their cache would delete the keys of all other clients.
fn check_database(command: &ClientCommand, state: &ConnectionState) -> Result<(), Problem> {
    if state.is_select_refused && command.name == "flushdb" {
        return Err(OTHER_DATABASE.aborting());
    }
    Ok(())
}

/// Refuses an EXEC as Redis does, which also forgets the watched keys. Leaves the refusal of another
/// command as it is.
fn abort_exec(request: &Request<'_>, state: &mut ConnectionState, problem: Problem) -> Problem {
    if !arguments::is(argument(request, 0), "exec") {
        return problem;
    }
    state.transaction = TransactionState::default();
    let why = problem.text.trim_start_matches("ERR ");
    format!("EXECABORT Transaction discarded because of: {why}").into()
}

/// Parses a command that writes.
fn parse_write(
    request: &Request<'_>,
    state: &mut ConnectionState,
    now: u64,
) -> Result<Command, Problem> {
    let command = find(request)?;
    check_database(command, state)?;
    let typed = match command.parser {
        Parser::Write(parse) => return parse(request, &state.limits),
        Parser::Timed(parse) => Typed::Plain(parse(request, &state.limits, now)?),
        Parser::Typed(parse) => parse(request, &state.limits)?,
        Parser::Exec => return Ok(transactions::take(state)?.into_command(now)),
        Parser::Read(_) | Parser::Once | Parser::Watch | Parser::Local(_) | Parser::Task(_) => {
            return Err(sessions::NOT_A_WRITE);
        }
    };
    match seal(typed, now) {
        Parsed::Write(command) => Ok(command),
        _ => Err(sessions::NOT_A_WRITE),
    }
}

/// Parses a command that a script executes, at the time of its store. It has no connection.
pub(crate) fn parse_in_script(
    request: &Request<'_>,
    limits: &Limits,
    now: u64,
) -> Result<Typed, Problem> {
    let command = find(request)?;
    let parsed = match command.parser {
        Parser::Read(parse) => parse(request, limits).map(Parsed::Read),
        Parser::Write(parse) => parse(request, limits).map(Parsed::Write),
        Parser::Timed(parse) => parse(request, limits, now),
        Parser::Typed(parse) => return parse(request, limits),
        _ if command.name == "select" => connection::select_database(request),
        _ => Err(not_in_script(command)),
    };
    parsed.map(Typed::Plain)
}

/// Fails if a script can never use the command of a request, although one in Redis may.
pub(crate) fn check_in_script(request: &Request<'_>) -> Result<(), Problem> {
    let command = find_by_name(request)?;
    match command.parser {
        Parser::Read(_) | Parser::Write(_) | Parser::Timed(_) | Parser::Typed(_) => Ok(()),
        _ if command.name == "select" => connection::select_database(request).map(drop),
        _ => Err(not_in_script(command)),
    }
}

fn not_in_script(command: &ClientCommand) -> Problem {
    format!("ERR '{}' is not allowed in a script", command.name).into()
}

fn find_by_name(request: &Request<'_>) -> Result<&'static ClientCommand, Problem> {
    let name = argument(request, 0);
    let command = COMMANDS.iter().find(|command| arguments::is(name, command.name));
    command.ok_or_else(|| unknown_command(request))
}

/// Finds the command of a request, and checks its arity.
fn find(request: &Request<'_>) -> Result<&'static ClientCommand, Problem> {
    let command = find_by_name(request)?;
    match command.accepts(request.len()) {
        true => Ok(command),
        false => Err(wrong_number(command.name)),
    }
}

/// The maximum number of bytes of a command that an error echoes.
const MAX_SHOWN: usize = 128;

/// The commands of Redis for scripts that this store lacks.
const FOR_SCRIPTS: [&str; 5] = ["eval_ro", "evalsha_ro", "fcall", "fcall_ro", "function"];
const NO_SCRIPTS: &str = "functions and read-only scripts are not supported; use EVAL";

/// Returns the same error as Redis, with the command name and the first arguments. A command for
/// scripts gets the remedy instead.
fn unknown_command(request: &Request<'_>) -> Problem {
    let name = shown(argument(request, 0), MAX_SHOWN);
    if FOR_SCRIPTS.iter().any(|known| name.eq_ignore_ascii_case(known)) {
        return format!("ERR unknown command '{name}': {NO_SCRIPTS}").into();
    }
    let mut arguments = String::new();
    for argument in request.iter().skip(1) {
        if arguments.len() >= MAX_SHOWN {
            break;
        }
        arguments.push_str(&format!("'{}' ", shown(argument, MAX_SHOWN - arguments.len())));
    }
    format!("ERR unknown command '{name}', with args beginning with: {arguments}").into()
}

#[cfg(test)]
mod tests;
