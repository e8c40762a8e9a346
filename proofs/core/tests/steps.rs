//! Compares the executor with the compiled core, on the steps of `quorate simulate`.
//!
//! The executor also reads the functions that the proof replaces, except for `LogParts` and those
//! in the files of `harness` that a test names.

use crate::executor::syntax::Parameter;
use crate::executor::{ItemPath, Machine, Place, Program, Term, Value};
use crate::sources::{source, with_harness};
use crate::values::{compare, pinned, read, solver};
use quorate_cluster::{Action, Cluster, Command};
use quorate_core::{Input, Proposal, RequestId, ServerId, State, Successor};
use quorate_models::simulation::{Checks, Faults, Plan, episode_setup, run_episode};
use std::collections::BTreeSet;
use std::fmt::Debug;

/// A call of the compiled core.
struct Call<'a> {
    /// The variant of the input or message, "recover", "stray", or "conflict" for a truncation.
    kind: &'a str,
    function: &'static str,
    arguments: &'a [&'a dyn Debug],
    result: &'a dyn Debug,
}

/// Returns the server that an action concerns, and its input.
fn input(action: &Action) -> Option<(ServerId, Input<Command>)> {
    let proposal = |request: RequestId| Proposal { request, command: Command(request.0) };
    Some(match action.clone() {
        Action::Deliver(envelope) | Action::Duplicate(envelope) => {
            (envelope.to, Input::Receive(envelope))
        }
        Action::ElectionTimeout(id) => (id, Input::ElectionTimeout),
        Action::HeartbeatTimeout(id) => (id, Input::HeartbeatTimeout),
        Action::Sync { server, count } => (server, Input::Persisted(count)),
        Action::Propose { server, requests } => {
            (server, Input::Propose(requests.into_iter().map(proposal).collect()))
        }
        Action::Read { server, request } => (server, Input::Read(request)),
        Action::Change { server, next } => (server, Input::Change(next.into())),
        Action::Transfer { server, successor } => (server, Input::Transfer(successor)),
        Action::Compact { server, index } => (server, Input::Compact(index)),
        _ => return None,
    })
}

/// Sometimes returns a similar input that a simulation never has.
fn stray(mut input: Input<Command>, random: &mut fastrand::Rng) -> Option<Input<Command>> {
    match (&mut input, random.u8(..64)) {
        (Input::Receive(envelope), 0) => envelope.to = envelope.from,
        (Input::Receive(envelope), 1 | 2) => envelope.term.0 = random.u64(..envelope.term.0 + 2),
        (Input::Propose(proposals), 0..8) => proposals.clear(),
        (Input::Transfer(successor), 0..32) => *successor = Successor::Any,
        _ => return None,
    }
    Some(input)
}

/// Runs episodes of `quorate simulate`, until `visit` has accepted `count` of their calls, and one
/// of each kind.
fn simulate(program: &Program, count: usize, mut visit: impl FnMut(&Call<'_>) -> bool) {
    let kinds = ["Input", "Message"].iter().flat_map(|name| &program.shapes[name].variants);
    let mut missing: BTreeSet<&str> = kinds.copied().chain(["recover", "conflict"]).collect();
    missing.remove("Receive");
    let mut counted = 0;
    for seed in 0..count.max(100) {
        run_cluster(seed, |call| {
            if (counted < count || missing.contains(call.kind)) && visit(&call) {
                counted += usize::from(call.kind != "stray");
                missing.remove(call.kind);
            }
        });
        if counted >= count && missing.is_empty() {
            return println!("Compared {counted} steps.");
        }
    }
    panic!("{counted} steps lack {missing:?}");
}

fn run_cluster(seed: usize, mut visit: impl FnMut(Call<'_>)) {
    let (servers, seed) = ([3, 2, 3, 1, 3, 4, 5, 7][seed % 8], seed as u64);
    let (faults, checks) = (Faults::ALL, Checks::Steps);
    let plan = Plan { servers, seed, actions: 1_000, episode: 1_000, faults, checks };
    let (setup, mut actions) = (episode_setup(&plan, 0), Vec::new());
    run_episode(&plan, 0, 0, None, &mut |action| actions.push(action.clone())).unwrap();
    let (mut cluster, parameters) = (Cluster::new(&setup), setup.parameters);
    let random = &mut fastrand::Rng::with_seed(seed);
    for action in actions {
        if let Some((server, input)) = input(&action) {
            let state = &cluster.server(server).unwrap().state;
            let name = match &input {
                Input::Receive(envelope) => format!("{:?}", envelope.message),
                _ => format!("{input:?}"),
            };
            let stray = stray(input.clone(), random).map(|input| ("stray", input));
            let kind = name.split([' ', '(']).next().unwrap();
            for (kind, input) in [(kind, input)].into_iter().chain(stray) {
                let result = &quorate_core::step(&parameters, state.clone(), input.clone());
                let truncates = result.1.write.as_ref().is_some_and(|write| {
                    write.snapshot.is_none() && write.truncate_to < state.log.last_index()
                });
                let kind = if truncates && kind != "stray" { "conflict" } else { kind };
                let arguments: &[&dyn Debug] = &[&parameters, state, &input];
                visit(Call { kind, function: "step", arguments, result });
            }
        }
        cluster.perform(&parameters, &action).unwrap();
        if let Action::Crash { server, .. } = action {
            let result = &cluster.server(server).unwrap().state;
            let State { id, first_configuration, current_term, voted_for, log, .. } = result;
            let arguments: &[&dyn Debug] = &[id, first_configuration, current_term, voted_for, log];
            visit(Call { kind: "recover", function: "State::recover", arguments, result });
        }
    }
}

/// Compares the next state and the effects of one call.
fn check(program: &'static Program, call: &Call<'_>, is_symbolic: bool) {
    let function = program.core[&ItemPath::parse(call.function)];
    let mut pins: Vec<Term> = Vec::new();
    let argument = |(Parameter { ty, .. }, argument): (&Parameter, &&dyn Debug)| {
        let ty = if ty.name == "&" { &ty.arguments[0] } else { ty };
        if is_symbolic {
            pinned(program, ty, argument, &mut pins)
        } else {
            read(program, ty, argument)
        }
    };
    let arguments: Vec<Value> =
        function.parameters.iter().zip(call.arguments).map(argument).collect();
    let run = |m: &mut Machine<'_>| {
        pins.iter().for_each(|pin| m.know(vec!["facts"], *pin));
        let [parameters, state, input] = &arguments[..] else {
            return Ok(Value::tuple(vec![
                Value::unit(),
                m.call(call.function, arguments.clone())?,
            ]));
        };
        // `step` would merge all paths, and `step_into` splits them as the proof does.
        let places = [state.clone(), m.call("Effects::default", vec![])?].map(Place::new);
        let [state, effects] = places.clone().map(Value::Ref);
        m.call("step_into", vec![parameters.clone(), state, input.clone(), effects])?;
        let output = Value::tuple(vec![places[0].get()?, places[1].get()?]);
        Ok(Value::tuple(vec![Value::unit(), output]))
    };
    let case = (Value::unit(), read(program, &function.result, call.result));
    if let Err(why) = compare(program, &mut solver(is_symbolic), &run, &[case]) {
        panic!(
            "{}: {why}\n{:?}\nThe compiled core returns {:?}",
            call.kind, call.arguments, call.result
        );
    }
}

fn load(more: &[&str]) -> &'static Program {
    let model =
        ["harness/trusted/private.rs", "harness/trusted/parts.rs", "tests/harness/parts.rs"];
    let files = [&model, more].concat();
    with_harness(&|file| Ok(source(&format!("../../src/core/{file}"))), &files).unwrap()
}

fn compare_steps(count: usize, harness: &[&str]) {
    let program = load(harness);
    simulate(program, count, |call| {
        check(program, call, false);
        true
    });
}

#[test]
#[ignore = "a variant of the core may have forms that the executor refuses"]
fn some_steps_equal_the_compiled_core() {
    compare_steps(1_500, &[]);
}

#[test]
#[ignore = "takes long"]
fn many_steps_equal_the_compiled_core() {
    compare_steps(100_000, &["tests/harness/sets.rs"]);
}

/// Takes one step of each kind that changes a server with entries.
#[test]
#[ignore = "needs z3"]
fn symbolic_steps_equal_the_compiled_core() {
    let program = load(&["tests/harness/loops.rs"]);
    simulate(program, 0, |call| {
        let (before, after) = (format!("{:?}", call.arguments), format!("{:?}", call.result));
        let is_idle =
            after.contains("write: None, send: []") && after.contains("events: [], replaced: []");
        // A leader whose configuration is symbolic takes minutes to start.
        let is_costly = call.kind == "VoteGranted" && before.contains("Membership");
        let is_chosen = before.contains("Entry") && !is_idle && !is_costly;
        is_chosen.then(|| check(program, call, true)).is_some()
    });
}
