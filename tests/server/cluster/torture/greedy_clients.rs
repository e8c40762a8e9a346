//! Clients that send only legal commands, and take as much memory as they can.

use quorate_kv::resp::{self, Value};
use quorate_server_support::Client;
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

/// The number of keys with a large value that the clients share.
pub(super) const SHARED: usize = 8;

/// The length of the values that fill the store.
const FILLING: usize = 300_000;

/// Writes large values until the store is full, and leaves room for a few more. The keys of an earlier
/// call get new values, so a frozen store shares nothing with the new one.
pub(super) fn fill(port: u16) -> io::Result<()> {
    let mut client = Client::connect(port, Duration::from_secs(60))?;
    let (value, mut key) = ("f".repeat(FILLING), SHARED);
    for _ in 0..5000 {
        match client.request(&["SET", &key.to_string(), &value])? {
            Value::Error(why) if why.starts_with("OOM") => break,
            reply => key += usize::from(reply == Value::OK),
        }
    }
    (key.saturating_sub(20)..key)
        .try_for_each(|key| client.request(&["DEL", &key.to_string()]).map(drop))
}

/// What several connections send at the same time.
pub(super) struct Burst {
    pub(super) name: &'static str,
    connections: usize,
    bytes: Vec<u8>,
    /// Whether the clients read their replies.
    reads: bool,
}

fn command<'a>(words: impl IntoIterator<Item = &'a str>) -> Vec<u8> {
    let (words, mut out) = (Vec::from_iter(words), Vec::new());
    resp::write_array(&mut out, words.len());
    words.iter().for_each(|word| resp::write_bulk(&mut out, word.as_bytes()));
    out
}

/// Returns a pipeline of commands without quotes.
fn lines(count: usize, line: impl FnMut(usize) -> String) -> Vec<u8> {
    let lines = (0..count).map(line).map(|line| command(line.split(' ')));
    lines.collect::<Vec<_>>().concat()
}

fn transaction(commands: &[u8]) -> Vec<u8> {
    [b"MULTI\r\n", commands, b"EXEC\r\n"].concat()
}

/// Returns the name, the connections and the bytes of one of four kinds of scripts.
fn scripts(kind: usize, key: usize, value: &str, many: usize) -> (&'static str, usize, Vec<u8>) {
    let key = key.to_string();
    match kind {
        0 => {
            let script = "local text = ('r'):rep(1e6) return { text, text, text }";
            ("replies to scripts", many, command(["EVAL", script, "0"]).repeat(50))
        }
        1 => {
            let script = "return redis.call('SET', KEYS[1], ('w'):rep(1e6), 'GET')";
            ("writes of scripts", many, command(["EVAL", script, "1", &key]).repeat(50))
        }
        2 => {
            let words = ["EVAL", "return ARGV", "1", &key, value, value];
            ("arguments of scripts", many, command(words).repeat(3))
        }
        _ => {
            let read = |n| format!("EVAL return(#redis.call('MGET',unpack(KEYS))) 2 {key} {n}");
            ("reads of scripts", many, lines(1000, read))
        }
    }
}

impl Burst {
    /// The number of kinds.
    pub(super) const KINDS: usize = 20;

    /// Returns a burst of one kind. `session` is a session that a client has opened.
    pub(super) fn new(kind: usize, session: i64, random: &mut fastrand::Rng) -> Burst {
        let value = "v".repeat([30_000, 200_000, 1 << 20][random.usize(..3)]);
        let (key, new) = (random.usize(..SHARED), random.u8(..8));
        let (few, many) = (random.usize(1..=8), random.usize(30..=300));
        let set = lines(1, |_| format!("SET {key} {value}"));
        let keys = |name, each: usize| {
            let keys = Vec::from_iter((0..300_000).map(|number| format!("{:x}", number / each)));
            command([name].into_iter().chain(keys.iter().map(String::as_str)))
        };
        let (name, connections, bytes) = match kind {
            0 => ("large writes", many, set.repeat(2)),
            1 => {
                let value = "w".repeat(FILLING);
                (
                    "overwrites",
                    few,
                    lines(200, |n| format!("SET {} {value}", SHARED + n + 100 * key)),
                )
            }
            2 => ("small new keys", few, lines(200_000, |n| format!("SET {new}:{n} {n} EX 60"))),
            3 => ("pipelined reads", many, lines(1000, |_| format!("GET {key}"))),
            4 => ("replies to writes", many, lines(1000, |_| format!("GETEX {key} EX 600"))),
            5 => (
                "stale reads",
                many,
                [b"READONLY\r\n".into(), lines(99, |_| format!("GET {key}"))].concat(),
            ),
            6 => (
                "kept replies",
                few,
                lines(1000, |n| format!("ONCE {session} {} 0 GETEX {key} PERSIST", n + 1)),
            ),
            7 => (
                "refused entries",
                few,
                lines(60, |n| format!("ONCE 17 {} 0 SET {key} {value}", n + 1)),
            ),
            8 => ("long reads", many / 10, keys(["MGET", "EXISTS", "WATCH"][key % 3], 1)),
            9 => ("long writes", many / 10, keys(["MSET", "DEL"][key % 2], 2).repeat(2)),
            10 => ("long transactions", many / 10, transaction(&b"INCR n\r\n".repeat(400_000))),
            11 => {
                ("copying transactions", few, transaction(&lines(800, |n| format!("APPEND {n} x"))))
            }
            12 => (
                "replies to transactions",
                many,
                transaction(format!("INCR n\r\nMGET {key} {new}\r\n").as_bytes()).repeat(50),
            ),
            13 => ("open transactions", many, [b"MULTI\r\n", &set.repeat(3)[..]].concat()),
            14 => ("unfinished commands", many, set[..set.len() - 9].to_vec()),
            15..19 => scripts(kind - 15, key, &value, many),
            _ if random.u8(..3) == 0 => ("a flush", 1, b"FLUSHDB\r\n".into()),
            _ => ("a long pipeline", few, b"INCR n\r\nPING\r\nDEL n\r\n".repeat(2_000_000)),
        };
        let is_unfinished = matches!(kind, 13 | 14);
        let end: &[u8] = if is_unfinished { b"" } else { b"QUIT\r\n" };
        Burst { name, connections, bytes: [&bytes, end].concat(), reads: random.u8(..4) > 0 }
    }

    /// Sends the burst to a server. The clients leave when all have ended, or after this time.
    pub(super) fn send(&self, port: u16, length: Duration) {
        let connect = |_| {
            let stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
            stream.set_nonblocking(true).ok().map(|()| (stream, &self.bytes[..]))
        };
        let mut open = Vec::from_iter((0..self.connections).filter_map(connect));
        let (begun, mut buffer) = (Instant::now(), vec![0; 1 << 20]);
        while !open.is_empty() && begun.elapsed() < length {
            let mut moved = 0;
            open.retain_mut(|(stream, rest)| {
                let written = stream.write(rest).unwrap_or(0);
                *rest = &rest[written..];
                let read = if self.reads {
                    stream.read(&mut buffer)
                } else {
                    Err(ErrorKind::WouldBlock.into())
                };
                moved += written + read.as_ref().unwrap_or(&0);
                read.map_or_else(|error| error.kind() == ErrorKind::WouldBlock, |count| count > 0)
            });
            if moved == 0 {
                thread::sleep(Duration::from_millis(2));
            }
        }
    }
}
