//! Tests that calls affect each other only through their keys, in a group and in a state of Lua.

use super::commands::draw;
use super::{NOW, Server, eval, eval_on, get};
use crate::scripts::bytecode::Bytecode;
use crate::scripts::engine::Engine;
use crate::scripts::meter::{CpuClock, Meter, USUAL_OUTPUT};
use quorate_kv::Stamp;
use quorate_kv::resp::Value;
use quorate_kv::scripts::{ScriptCommand, Workspace};
use std::collections::BTreeSet;

const KEYS: [&str; 3] = ["a", "b", "c"];

/// Draws a GET, or a script that may fail at its end.
fn draw_call(random: &mut fastrand::Rng, allows_lifetimes: bool) -> ScriptCommand {
    let key = KEYS[random.usize(..KEYS.len())];
    if random.u8(..6) == 0 {
        return get(key);
    }

    let mut calls = Vec::new();
    for _ in 0..random.usize(1..4) {
        let mut command = match random.u8(..12) {
            0 => "TIME".into(),
            1 => format!("RENAME {key} a"),
            _ => draw(random),
        };
        if !allows_lifetimes && command.split(' ').any(|word| ["PX", "PEXPIRE"].contains(&word)) {
            command = format!("PEXPIRE {key} 0");
        }
        calls.push(format!("redis.pcall('{}')", command.replace(' ', "','")));
    }
    if random.u8(..8) == 0 {
        calls.push("error('stop')".into());
    }
    eval_on(&format!("return {{ {} }}", calls.join(", ")), &KEYS)
}

#[test]
fn a_group_gives_the_results_of_its_calls_run_one_by_one() {
    let mut random = fastrand::Rng::with_seed(1);
    for lead in [0, 500] {
        let mut grouped = Server::new();
        let mut serial = Server::new();
        grouped.bounds.latest += lead;
        serial.bounds.latest += lead;

        for round in 0..60 {
            // A positive lifetime counts from the commit, so it is exact only if the clocks are.
            let calls = Vec::from_iter((0..8).map(|_| draw_call(&mut random, lead == 0)));
            let alone = |call: &ScriptCommand| serial.run([vec![call.clone()]]).concat();
            let expected = Vec::from_iter(calls.iter().flat_map(alone));
            assert_eq!(grouped.run([calls]), [expected], "lead {lead}, round {round}");

            for words in KEYS.into_iter().flat_map(|key| [["GET", key], ["PEXPIRETIME", key]]) {
                assert_eq!(grouped.ask(&words), serial.ask(&words), "{words:?}, round {round}");
            }
        }
        assert!(2 * grouped.transactions < serial.transactions, "the calls have shared commits");
    }
}

#[test]
fn a_look_at_the_time_pins_the_lifetime_before_it_and_not_that_of_a_later_call() {
    let lock = eval("redis.call('SET', KEYS[1], 'mine', 'PX', 9000)", "lock");
    let look = eval("redis.call('PEXPIRETIME', KEYS[1])", "lock");
    for (calls, rest) in [([&look, &lock], 9000), ([&lock, &look], 9500)] {
        let mut server = Server::new();
        server.bounds.latest += 500;
        server.run(calls.map(|call| vec![call.clone()]));
        assert_eq!(server.ask(&["PTTL", "lock"]), Value::Integer(rest));
    }
}

/// Returns all that a script can reach from its globals and from a string, in sorted order.
fn survey(server: &mut Server) -> BTreeSet<String> {
    let script =
        "local found = { ('a'):upper(), type(('').mark), type(redis.status_reply('a').mark) }
        local function visit(path, list)
            for name, value in pairs(list) do
                found[#found + 1] = path .. name .. ' ' .. type(value)
                if type(value) == 'table' then visit(path .. name .. '.', value) end
            end
        end
        visit('', _ENV)
        return table.concat(found, ',')";
    let reply = server.ask(&["EVAL", script, "0"]);
    let Value::Bulk(found) = reply else { panic!("{reply:?}") };
    String::from_utf8_lossy(&found).split(',').map(String::from).collect()
}

#[test]
fn no_call_sees_what_an_earlier_one_has_done_to_lua() {
    let spoil = "local pairs, type, error, rep = pairs, type, error, string.rep
        local function spoil(list)
            for name, value in pairs(list) do
                if type(value) == 'table' then spoil(value) value.mark = 1 end
                list[name] = 1
            end
        end
        redis.status_reply('a').mark = 1
        spoil(_ENV)";
    let fresh = survey(&mut Server::new());
    assert!(
        fresh.contains("redis.pcall function") && fresh.contains("math.pi number"),
        "{fresh:?}"
    );

    let mut server = Server::new();
    for end in ["", "_ENV = nil", "error('stop')", "while true do end", "rep('x', 1e9)"] {
        server.ask(&["EVAL", &format!("{spoil} {end}"), "1", "key", "argument"]);
        assert_eq!(survey(&mut server), fresh, "{end}");
    }
}

#[test]
fn a_call_sees_its_own_changes_to_lua() {
    let mut server = Server::new();
    assert!(server.error("unpack = nil return unpack").contains("'unpack' does not exist"));
    let rename = "math.kind, type = type error(select(2, pcall(math.kind)))";
    assert!(server.error(rename).contains("bad argument #1 to 'math.kind'"));
    let script =
        "function string.twice(text) return text .. text end string = nil return ('a'):twice()";
    assert_eq!(server.ask(&["EVAL", script, "0"]), Value::bulk("aa"));
}

#[test]
fn only_a_small_state_is_kept_and_only_after_an_orderly_end() {
    let mut engine = Engine::default();
    let mut workspace = Workspace::new(&BTreeSet::new(), &[], Stamp::at(NOW)).expect("no keys");
    for (script, is_kept) in [
        ("return 1", true),
        ("error('mine')", true),
        ("string.large = ('x'):rep(3e5)", false),
        ("pcall(string.rep, 'x', 1e9)", false),
        ("while true do end", false),
    ] {
        let ScriptCommand::Call(call) = eval_on(script, &[]) else { panic!("a call") };
        let code = Bytecode::of_script(script.as_bytes()).expect("valid");
        let meter = Meter::new(CpuClock::new(false).start(), USUAL_OUTPUT);
        let (result, _) = engine.run(&code, &call, &mut workspace, meter);
        assert_eq!(engine.kept_memory().is_some(), is_kept, "{script}: {result:?}");
    }
}
