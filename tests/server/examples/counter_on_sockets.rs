//! A counter, replicated by three processes. It survives a crash of its leader.
//!
//! Run it with `cargo run -p quorate-replica --example counter_on_sockets`. The program starts
//! three copies of itself. Each copy reads numbers to add from its standard input, and prints the
//! sum.

use quorate_replica::{Config, Frozen, Index, Replica, ServerId, SnapshotRule, StateMachine};
use std::error::Error;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

pub(crate) struct Counter(pub(crate) u64);

impl StateMachine for Counter {
    type Command = u64;
    type Query = ();
    type Reply = u64;

    fn apply(&mut self, _index: Index, amount: &u64) -> u64 {
        self.0 += amount;
        self.0
    }

    fn query(&self, (): &()) -> u64 {
        self.0
    }

    fn snapshot_rule() -> SnapshotRule {
        SnapshotRule::BoundedMemory
    }

    fn freeze(&self) -> Option<Frozen> {
        let sum = self.0;
        Some(Box::new(move |out| out.write_all(&sum.to_le_bytes())))
    }

    fn read(data: &mut dyn Read) -> io::Result<Counter> {
        let mut sum = [0; 8];
        data.read_exact(&mut sum)?;
        Ok(Counter(u64::from_le_bytes(sum)))
    }
}

/// Runs one of the servers 1, 2 and 3.
fn serve(server: u32, data: &str, addresses: &[String]) -> Result<(), Box<dyn Error>> {
    let servers = (1..).filter_map(ServerId::new).zip(addresses.iter().cloned());
    let (me, peers): (Vec<_>, Vec<_>) = servers.partition(|(id, _)| id.get() == server);
    let mut config = Config::new("counters", me[0].0, format!("{data}/{server}"), &me[0].1);
    (config.peers, config.create) = (peers, true);
    let counter = Replica::open(config, Counter(0))?;
    for line in io::stdin().lines() {
        match line?.as_str() {
            "leader" => println!("{}", counter.leader().map_or(0, ServerId::get)),
            amount => println!("{}", counter.write(amount.parse()?)?),
        }
    }
    Ok(())
}

/// Starts a server as a process of its own.
fn start(server: u32, data: &str, addresses: &[String]) -> Result<Child, Box<dyn Error>> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args([&server.to_string(), data]).args(addresses);
    Ok(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?)
}

/// Sends a line to a server, and returns the number that it prints.
fn ask(server: &mut Child, line: &str) -> Result<u64, Box<dyn Error>> {
    writeln!(server.stdin.as_mut().ok_or("no input")?, "{line}")?;
    let mut answer = String::new();
    BufReader::new(server.stdout.as_mut().ok_or("no output")?).read_line(&mut answer)?;
    Ok(answer.trim().parse()?)
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [server, data, addresses @ ..] = &arguments[..] {
        let served = serve(server.parse()?, data, addresses);
        return served.map_err(|error| format!("server {server}: {error}").into());
    }
    let data = std::env::temp_dir().join(format!("counter-{}", std::process::id()));
    let data = data.to_str().ok_or("the path of the temporary directory is not UTF-8")?;
    let listeners = [0; 3].map(|_| TcpListener::bind("127.0.0.1:0"));
    let mut addresses = Vec::new();
    for listener in listeners {
        addresses.push(listener?.local_addr()?.to_string());
    }
    let mut servers = Vec::new();
    for server in 1..=3 {
        servers.push(start(server, data, &addresses)?);
    }
    for sum in 1..=3 {
        assert_eq!(ask(&mut servers[sum as usize - 1], "1")?, sum);
    }
    let leader = ask(&mut servers[0], "leader")? as usize;
    println!("The sum is 3. Killing the leader, server {leader}.");
    servers[leader - 1].kill()?;
    let survivor = leader % 3;
    while [0, leader].contains(&(ask(&mut servers[survivor], "leader")? as usize)) {}
    println!("The others continue: the sum is {}.", ask(&mut servers[survivor], "1")?);
    std::fs::remove_dir_all(format!("{data}/{leader}"))?;
    println!("Starting server {leader} again, with an empty disk. It must refuse:");
    assert!(!start(leader as u32, data, &addresses)?.wait()?.success());
    for server in &mut servers {
        server.kill()?;
        server.wait()?;
    }
    Ok(std::fs::remove_dir_all(data)?)
}
