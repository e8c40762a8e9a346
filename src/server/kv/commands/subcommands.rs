//! Commands with subcommands, such as `CLIENT ID`. Dispatch, HELP and COMMAND use the same table.

use super::arguments::{argument, is};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::Parsed;
use crate::parsed::problem::{Problem, shown, wrong_number};
use crate::resp::{Request, Value};

type Run = fn(&mut ConnectionState, &Request<'_>, &dyn Host) -> Result<Value, Problem>;

/// A subcommand.
pub(super) struct Subcommand {
    /// The name in lower case.
    pub(super) name: &'static str,
    /// The number of arguments, including both names. A negative number is a minimum.
    pub(super) arity: i32,
    /// The syntax of the arguments behind the name.
    pub(super) arguments: &'static str,
    pub(super) summary: &'static str,
    pub(super) run: Run,
}

/// Returns whether an arity allows this number of arguments.
pub(super) fn allows(arity: i32, arguments: usize) -> bool {
    let count = usize::try_from(arity.unsigned_abs()).unwrap_or(usize::MAX);
    if arity < 0 { arguments >= count } else { arguments == count }
}

/// Runs the subcommand that a request names. Each table also has HELP.
pub(super) fn run(
    table: &[Subcommand],
    state: &mut ConnectionState,
    request: &Request<'_>,
    host: &dyn Host,
) -> Result<Parsed, Problem> {
    let (command, name) = (shown(argument(request, 0), 128).to_lowercase(), argument(request, 1));
    // Redis looks up subcommands and their arities when it queues them, so these errors abort.
    let check = |name: &str, arity| match allows(arity, request.len()) {
        true => Ok(()),
        false => Err(wrong_number(&format!("{command}|{name}")).aborting()),
    };
    if is(name, "help") {
        return check("help", 2).map(|()| Parsed::Reply(help(&command, table)));
    }
    let Some(subcommand) = table.iter().find(|subcommand| is(name, subcommand.name)) else {
        let (name, command) = (shown(name, 128), command.to_uppercase());
        let text = format!("ERR unknown subcommand '{name}'. Try {command} HELP.");
        return Err(Problem::from(text).aborting());
    };
    check(subcommand.name, subcommand.arity)?;
    (subcommand.run)(state, request, host).map(Parsed::Reply)
}

/// Returns the lines of HELP, in the layout of Redis.
fn help(command: &str, table: &[Subcommand]) -> Value {
    let command = command.to_uppercase();
    let mut lines = vec![format!("{command} <subcommand> [<arg> ...]. Subcommands are:")];
    let rows = table.iter().map(|row| (row.name, row.arguments, row.summary));
    for (name, arguments, summary) in rows.chain([("help", "", "Returns this text.")]) {
        lines.push(format!("{} {arguments}", name.to_uppercase()).trim_end().to_owned());
        lines.push(format!("    {summary}"));
    }
    Value::Array(lines.into_iter().map(|line| Value::Simple(line.into())).collect())
}
