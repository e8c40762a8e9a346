//! Client ports whose replies a test chooses. Their threads end with the test program.

use quorate_kv::resp::{Value, decode};
use quorate_runtime::Problem;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;

const COMMON_FACTS: &str =
    "quorate_version:0.1.8\nnewest_cluster_version:5\nleader:n1\ncommit_index:9";

/// The client ports of the healthy voters n1, n2 and n3, which have committed index 9.
pub(crate) struct ScriptedCluster {
    pub(crate) ports: Vec<u16>,
}

impl ScriptedCluster {
    /// Starts the servers. `script` gets the id of a server and a command, and may replace the reply.
    pub(crate) fn start(
        script: impl Fn(usize, &str) -> Option<String> + Copy + Send + 'static,
    ) -> ScriptedCluster {
        let listeners = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("a free port"));
        let ports =
            listeners.each_ref().map(|listener| listener.local_addr().expect("bound").port());
        for (id, listener) in (1..).zip(listeners) {
            let reply = move |command: &str| match script(id, command) {
                Some(reply) => reply,
                None if command == "MEMBER LIST" => members(ports),
                None => ScriptedCluster::info(id, 9),
            };
            thread::spawn(move || {
                for client in listener.incoming().map_while(Result::ok) {
                    thread::spawn(move || serve(client, reply));
                }
            });
        }
        ScriptedCluster { ports: ports.into() }
    }

    /// Returns the reply of a server to `INFO`.
    pub(crate) fn info(id: usize, applied: u64) -> String {
        bulk(&format!("{COMMON_FACTS}\nserver:n{id}\nlast_applied:{applied}"))
    }

    /// Returns that reply for a server with a problem.
    pub(crate) fn info_with(id: usize, problem: &Problem) -> String {
        bulk(&format!("{COMMON_FACTS}\nserver:n{id}\nproblem0:{problem}"))
    }
}

fn members(ports: [u16; 3]) -> String {
    let mut reply = format!("*4\r\n{}", bulk("index=1 leader=n1 cluster_id=scripted"));
    for (id, port) in (1..).zip(ports) {
        reply += &bulk(&format!("n{id} voter clients=127.0.0.1:{port}"));
    }
    reply
}

fn bulk(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

fn serve(mut client: TcpStream, reply: impl Fn(&str) -> String) -> io::Result<()> {
    let mut received = Vec::new();
    let mut buffer = [0; 1024];
    while let count @ 1.. = client.read(&mut buffer)? {
        received.extend_from_slice(&buffer[..count]);
        while let Ok(Some((Value::Array(words), length))) = decode(&received) {
            received.drain(..length);
            let words = Vec::from_iter(words.iter().map(|word| match word {
                Value::Bulk(bytes) => String::from_utf8_lossy(bytes),
                other => panic!("a command contains {other:?}"),
            }));
            client.write_all(reply(&words.join(" ")).as_bytes())?;
        }
    }
    Ok(())
}
