//! Pipelines of short transactions: `MULTI`, the `SET` of a random key, and `EXEC`.

use super::load::{Data, SMALL, key_name};
use super::servers::Servers;
use quorate_kv::resp::{Value, write_array, write_bulk};
use quorate_server_support::Client;
use quorate_support::TIMEOUT;
use std::io::{self, Write};

/// A store whose tree has several levels, so that it is expensive to copy a path.
pub(super) const DATA: Data = Data { keys: 100_000, ..SMALL };

/// The number of transactions in a pipeline.
const PIPELINED: usize = 1000;

/// Sends one pipeline to the leader, and checks its replies.
pub(super) fn pipeline(servers: &Servers, random: &mut fastrand::Rng) -> Result<(), String> {
    let value = vec![b'v'; DATA.value_bytes];
    let mut commands = Vec::new();
    for _ in 0..PIPELINED {
        let key = key_name(random.usize(..DATA.keys));
        write_command(&mut commands, &[b"MULTI"]);
        write_command(&mut commands, &[b"SET", &key, &value]);
        write_command(&mut commands, &[b"EXEC"]);
    }
    exchange(servers.leader_port()?, &commands).map_err(|error| format!("EXEC: {error}"))
}

fn write_command(out: &mut Vec<u8>, words: &[&[u8]]) {
    write_array(out, words.len());
    for word in words {
        write_bulk(out, word);
    }
}

fn exchange(port: u16, commands: &[u8]) -> io::Result<()> {
    let mut client = Client::connect(port, TIMEOUT)?;
    client.stream.write_all(commands)?;

    let replies = [Value::OK, Value::Simple("QUEUED".into()), Value::Array(vec![Value::OK])];
    for _ in 0..PIPELINED {
        for expected in &replies {
            let reply = client.receive()?;
            if reply != *expected {
                return Err(io::Error::other(format!("unexpected reply {reply:?}")));
            }
        }
    }
    Ok(())
}
