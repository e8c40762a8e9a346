//! The setting for scripts, and a comparison of scripts with Redis.

mod functions;

use crate::harness::HARNESS;
use quorate_kv::resp::Value;
use quorate_server_support::Client;
use quorate_support::{Process, TIMEOUT, free_ports, wait_for};
use std::process::{Command, Stdio};

#[test]
fn a_setting_turns_scripts_off() {
    let cluster = HARNESS.start_with("scripts_off", 1, &["--scripts", "off"]);
    let mut client = cluster.connect(cluster.leader());
    for words in [["EVAL", "return 1", "0"], ["EVALSHA", "0", "0"], ["SCRIPT", "LOAD", "return 1"]]
    {
        let reply = client.request(&words).expect("a reply");
        assert!(matches!(&reply, Value::Error(why) if why.contains("--scripts on")), "{reply:?}");
    }
}

/// Scripts for the keys `a` and `b` and the arguments `10` and `x`. None fails after a write, because
/// Redis would keep that write.
const SCRIPTS: &str = r#"return
return nil
return { true, false, 3.99, -3.99, 1e15, 'text', '' }
return { 1, { 2, { 3 } }, nil, 4 }
return { KEYS, ARGV, #KEYS, #ARGV }
return { { ok = 'fine' }, { err = 'MINE bad' }, { other = 1 } }
return redis.status_reply('FINE')
return redis.error_reply('MINE failed')
return { tostring(10 / 2), tostring(0.1), tostring(nil), tonumber('0x10'), tonumber(ARGV[1]) + 1 }
return { ARGV[1] + 1, 7 % 3, -7 % 3, 2 ^ 10, math.pow(2, 3), math.floor(-0.5), math.ceil(1.2), math.max(1, 5) }
return { string.format('%d:%s:%5.2f', 3, 'a', 1.5), ('abc'):sub(2), ('a'):upper(), ('ab'):rep(2), ('a'):byte() }
local t = { 'a' } table.insert(t, 'b') table.insert(t, 1, 'c') return { table.remove(t), table.concat(t, '+'), table.getn(t) }
return { select('#', unpack(ARGV)), type(redis.call('GET', KEYS[1])), redis.call('MGET', unpack(KEYS)) }
return { redis.call('SET', KEYS[1], ARGV[1]), redis.call('SET', KEYS[1], 1, 'NX'), redis.call('GET', KEYS[1]) }
return redis.call('SET', KEYS[2], ARGV[2], 'EX', 1000).ok
return { redis.call('INCRBY', KEYS[1], 10 / 2), redis.call('INCRBY', KEYS[1], ARGV[1] * 2), redis.call('TYPE', KEYS[1]) }
return redis.call('SET', KEYS[1], 2.5)
return redis.call('INCR', KEYS[2])
return redis.pcall('INCR', KEYS[2])
return { redis.pcall('INCR', KEYS[2]).err ~= nil, (pcall(redis.call, 'INCR', KEYS[2])) }
return { redis.call('APPEND', KEYS[2], '\0\255'), redis.call('TTL', KEYS[2]) > 900, redis.call('TTL', KEYS[1]) }
if redis.call('GET', KEYS[1]) == '2.5' then return redis.call('PEXPIRE', KEYS[1], redis.call('PTTL', KEYS[2])) end
return { redis.call('PERSIST', KEYS[2]), redis.call('PEXPIREAT', KEYS[1], 4e12), redis.call('PEXPIRETIME', KEYS[1]) }
return { redis.call('SELECT', 0), #redis.call('TIME'), redis.replicate_commands() }
return { redis.call('EXPIRE', KEYS[1], 0), redis.call('EXISTS', KEYS[1], KEYS[2]), redis.call('GETDEL', KEYS[2]) }
return { redis.call('MSET', KEYS[1], 1, KEYS[2], 2), redis.call('DEL', KEYS[1]) }
return { redis.call('MSETNX', KEYS[1], 1, KEYS[2], 3), redis.call('DEL', KEYS[2]), redis.call('MSETNX', KEYS[1], 'hello', KEYS[2], 3) }
local r = {} for i = -7, 7 do for j = -7, 7 do r[#r + 1] = redis.call('GETRANGE', KEYS[1], i, j) end end return r
return { redis.call('EXPIRE', KEYS[1], 1000), redis.call('RENAME', KEYS[1], KEYS[2]), redis.call('TTL', KEYS[2]) > 900 }
return { redis.pcall('RENAME', KEYS[1], KEYS[2]), redis.call('RENAME', KEYS[2], KEYS[2]), redis.call('GETRANGE', KEYS[1], 0, -1) }
return { redis.pcall('RENAME', KEYS[1]), redis.pcall('MSETNX', KEYS[1]), redis.pcall('GETRANGE', KEYS[2], 'x', 1) }
return { math.max('10', '9'), redis.sha1hex(''), redis.sha1hex(ARGV[2]) }
return redis.error_reply(429)
return redis.call()
return redis.call('GET')
return redis.call('SET', KEYS[1], {})
return redis.call('MULTI')
error('stop')
return missing
global = 1
return 1 +"#;

/// Replaces each error by its first word. The rest differs between versions of Redis.
fn without_messages(reply: Value) -> Value {
    match reply {
        Value::Error(why) => Value::Error(why.split(' ').take(1).collect::<String>().into()),
        Value::Array(items) => Value::Array(items.into_iter().map(without_messages).collect()),
        other => other,
    }
}

/// Starts a server of Redis, and connects to it.
fn start_redis() -> (Process, Client) {
    let port = free_ports(1)[0];
    // `cargo xtask install redis` makes this link.
    let link = concat!(env!("CARGO_MANIFEST_DIR"), "/target/redis/redis-server");
    let program = if std::path::Path::new(link).exists() { link } else { "redis-server" };
    let mut command = Command::new(program);
    command.args(["--save", "", "--bind", "127.0.0.1", "--port", &port.to_string()]);
    let process = Process(command.stdout(Stdio::null()).spawn().expect("installed"));
    (process, wait_for(|| Client::connect(port, TIMEOUT).map_err(|error| error.to_string())))
}

#[test]
#[ignore = "needs the program redis-server"]
fn scripts_have_the_replies_and_effects_of_redis() {
    let cluster = HARNESS.start("scripts_of_redis", 1);
    let (_process, redis) = start_redis();
    let mut clients = [cluster.connect(cluster.leader()), redis];
    let mut compare = |words: &[&str]| {
        let ask = |client: &mut Client| without_messages(client.request(words).expect("a reply"));
        let [ours, theirs] = clients.each_mut().map(ask);
        assert_eq!(ours, theirs, "{words:?}");
        ours
    };
    for script in SCRIPTS.lines() {
        compare(&["EVAL", script, "2", "a", "b", "10", "x"]);
        compare(&["MGET", "a", "b"]);
    }
    let Value::Bulk(digest) = compare(&["SCRIPT", "LOAD", "return ARGV"]) else { panic!() };
    let digest = String::from_utf8(digest).expect("hexadecimal");
    let lines = "EVALSHA # 0 x,EVALSHA # 1,EVALSHA # -1,EVALSHA # x,EVAL return,SCRIPT EXISTS # 0,\
                 SCRIPT EXISTS,SCRIPT NOSUCH,SCRIPT FLUSH,SCRIPT EXISTS #,EVALSHA # 0";
    for line in lines.replace('#', &digest).split(',') {
        compare(&Vec::from_iter(line.split(' ')));
    }
}
