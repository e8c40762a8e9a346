//! Executes the operator commands `MEMBER` and `TRANSFER`: membership changes and leadership
//! transfers.
//!
//! The leader connects to a new server before it adds it. Each command therefore runs on its own
//! thread, so that other clients do not wait for it. [`quorate_kv::commands::members`] describes
//! commands and replies.

use crate::clients::ClientRegistry;
use crate::options::with_options;
use quorate_core::{Index, ServerId, Successor};
use quorate_kv::MemberCommand;
use quorate_kv::resp::Value;
use quorate_replica::{ChangeError, ChangeProgress, Operation, Operator};
use quorate_runtime::sync::thread;
use quorate_runtime::{Error, ReplySlot};
use std::sync::Arc;

/// The maximum number of concurrent commands.
const MAX_COMMANDS: usize = 8;

/// A command whose reply is pending.
pub(crate) struct PendingCommand {
    reply: Arc<ReplySlot<Value>>,
}

impl PendingCommand {
    /// Executes a command on a new thread. `if_learner` restricts a removal to a server without a vote.
    /// `wake` is called when the reply is ready.
    pub(crate) fn start(
        registry: &Arc<ClientRegistry>,
        command: MemberCommand,
        if_learner: bool,
        wake: impl FnOnce() + Send + 'static,
    ) -> PendingCommand {
        let Some(running) = Running::begin(registry) else {
            return PendingCommand::refuse("other commands for operators are running");
        };
        let reply = Arc::new(ReplySlot::default());
        let slot = Arc::clone(&reply);
        let thread = thread::Builder::new().name("operator".into());
        let spawned = thread.spawn(move || {
            let value = execute(&running.0, &command, if_learner);
            drop(running);
            slot.put(value);
            wake();
        });
        match spawned {
            Ok(_) => PendingCommand { reply },
            Err(_) => PendingCommand::refuse("the system has no thread left"),
        }
    }

    /// Returns a command that has already been refused. Its connection polls for the reply
    /// immediately.
    fn refuse(why: &str) -> PendingCommand {
        let reply = Arc::new(ReplySlot::default());
        reply.put(try_again(why));
        PendingCommand { reply }
    }

    /// Takes the reply if it is ready.
    pub(crate) fn take(&self) -> Option<Value> {
        self.reply.take()
    }
}

/// Counts the running commands of a server.
struct Running(Arc<ClientRegistry>);

impl Running {
    fn begin(registry: &Arc<ClientRegistry>) -> Option<Running> {
        let mut running = registry.counters.operators.lock();
        if *running >= MAX_COMMANDS {
            return None;
        }
        *running += 1;
        Some(Running(Arc::clone(registry)))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        *self.0.counters.operators.lock() -= 1;
    }
}

fn try_again(why: &str) -> Value {
    Value::Error(format!("TRYAGAIN {why}; the command had no effect").into())
}

/// Takes the next step of a command.
fn execute(registry: &ClientRegistry, command: &MemberCommand, if_learner: bool) -> Value {
    let server = &registry.server;
    let Some(operation) = operation(command) else {
        return Value::Error("ERR server 0: expected a number from 1".into());
    };
    let operator = Operator::new(server.client.clone(), Arc::clone(&server.links));
    let before = server.client.status().cluster.membership.configuration;
    let result = match operation {
        Operation::Remove(id) if if_learner => server.client.remove_learner(id),
        _ => operator.execute(&operation),
    };
    match result {
        Ok(ChangeProgress::Done(index)) => {
            let warning = missing_voters(registry, &operation).unwrap_or_default();
            Value::Simple(format!("DONE {}{warning}", done(&operation, index)).into())
        }
        Ok(ChangeProgress::Begun(index)) => {
            let configuration = server.client.status().cluster.membership.configuration;
            let is_learner = |id| configuration.learners().contains(id);
            let begun = match &operation {
                Operation::Add(id, _) => format!("{id} receives the log"),
                Operation::Replace(_, new, _) if is_learner(*new) => {
                    format!("{new} receives the log")
                }
                Operation::Replace(old, new, _) if before.has_voter(*new) => {
                    format!("{old} leaves the cluster")
                }
                Operation::Replace(old, new, _) => format!("{new} takes over the vote of {old}"),
                Operation::Promote(id) => format!("{id} gets a vote"),
                Operation::Remove(id) => format!("{id} leaves the cluster"),
                Operation::Move(id, address) => format!("{id} moves to {address}"),
                Operation::Transfer(_) => format!("{} hands over", server.id),
            };
            Value::Simple(format!("STEP {begun}, index {index}").into())
        }
        Ok(ChangeProgress::Waiting(why)) => Value::Simple(format!("WAIT {why}").into()),
        Err(ChangeError::Refused(why)) => Value::Error(format!("ERR {}", with_options(why)).into()),
        Err(ChangeError::Failed(Error::NotLeader { hint: Some(leader) })) => {
            let Some(address) = registry.client_host(leader) else {
                // A leader that was removed is about to hand over.
                return try_again(&format!("{leader} leads, and its address is unknown"));
            };
            let what = "leads; repeat the command there";
            Value::Error(format!("NOTLEADER {leader} {address} {what}").into())
        }
        Err(ChangeError::Failed(Error::NotLeader { hint: None })) => {
            try_again("no leader is known")
        }
        // The driver may still take the step. The repeated command finds out.
        Err(ChangeError::Failed(error)) => Value::Error(format!("TRYAGAIN {error}").into()),
    }
}

fn operation(command: &MemberCommand) -> Option<Operation> {
    let id = |number: &u32| ServerId::new(*number);
    Some(match command {
        MemberCommand::Add(server, address) => Operation::Add(id(server)?, address.clone()),
        MemberCommand::Promote(server) => Operation::Promote(id(server)?),
        MemberCommand::Replace(old, new, address) => {
            Operation::Replace(id(old)?, id(new)?, address.clone())
        }
        MemberCommand::Remove(server) => Operation::Remove(id(server)?),
        MemberCommand::Move(server, address) => Operation::Move(id(server)?, address.clone()),
        MemberCommand::Transfer(None) => Operation::Transfer(Successor::Any),
        MemberCommand::Transfer(Some(server)) => {
            Operation::Transfer(Successor::Server(id(server)?))
        }
    })
}

/// Returns a warning for the end of a reply, if a change of the voters leaves some unreachable. A
/// majority commits the change even if the new voter has failed in the meantime.
fn missing_voters(registry: &ClientRegistry, operation: &Operation) -> Option<String> {
    if !matches!(operation, Operation::Promote(_) | Operation::Replace(..) | Operation::Remove(_)) {
        return None;
    }
    let voters = registry.server.client.status().cluster.membership.configuration.voters();
    let links = registry.server.links.status().into_iter();
    let missing = links.filter(|link| voters.contains(link.peer) && !link.is_connected);
    let names = missing.map(|link| link.peer.to_string()).collect::<Vec<_>>().join(", ");
    (!names.is_empty()).then(|| format!("; not all voters are connected: start or replace {names}"))
}

/// Describes the cluster after a completed change.
fn done(operation: &Operation, index: Index) -> String {
    match operation {
        Operation::Add(id, address) => format!("{id} is a server at {address}, index {index}"),
        Operation::Promote(id) => format!("{id} has a vote, index {index}"),
        Operation::Replace(old, new, _) => format!("{new} has replaced {old}, index {index}"),
        Operation::Remove(id) => format!("{id} has been removed, index {index}"),
        Operation::Move(id, address) => format!("{id} is at {address}, index {index}"),
        Operation::Transfer(Successor::Server(id)) => format!("{id} leads"),
        Operation::Transfer(Successor::Any) => "another server leads".into(),
    }
}
