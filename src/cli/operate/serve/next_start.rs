//! The thread that prepares and rehearses the next start of a running server.
//!
//! **The promise: if `quorate status --check` passes, all servers can restart at once, and will
//! serve.** That command asks each server for a rehearsal. The server then reads its files as a start
//! would, and makes a new connection to each peer. Without a request, it only reads the files.

use crate::cli::operate::serve::checksum_file::ChecksumFile;
use crate::cli::operate::serve::credentials::Credentials;
use quorate_core::LogId;
use quorate_peers::forwarding::PeerLinks;
use quorate_replica::address_history::AddressHistory;
use quorate_replica::log_messages::{POLL, missing_client_auth};
use quorate_replica::rehearsal::{Reunion, rehearse};
use quorate_runtime::Client;
use quorate_server::{KvServer, Machine, NextStart, Rehearsal, with_options};
use quorate_wal::RealFiles;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Instant;

/// The stack of the thread, in bytes. Under a memory limit, it counts against the heap.
const STACK_SIZE: usize = 512 * 1024;

/// The state of the thread.
struct Keeper {
    client: Client<Machine>,
    links: Arc<PeerLinks<Machine>>,
    findings: Arc<NextStart>,
    credentials: Credentials,
    checksums: ChecksumFile,
    directory: PathBuf,
}

/// Starts the thread. It ends when the server has stopped.
pub(super) fn start(
    node: &KvServer,
    credentials: Credentials,
    directory: &Path,
    log: LogId,
) -> io::Result<()> {
    let keeper = Keeper {
        client: node.client().clone(),
        links: node.links(),
        findings: node.next_start(),
        credentials,
        checksums: ChecksumFile::open(directory, log, node.store()),
        directory: directory.into(),
    };
    keeper.findings.offer_rehearsals();
    let thread = thread::Builder::new().name("next-start".into()).stack_size(STACK_SIZE);
    thread.spawn(|| keeper.run()).map(drop)
}

impl Keeper {
    fn run(mut self) {
        while self.client.status().stopped.is_none() {
            self.checksums.update();
            self.credentials.update(Instant::now());
            if let Some(request) = self.findings.open_request() {
                let rehearsal = self.rehearse();
                self.findings.publish(request, rehearsal);
            }
            self.findings.set_refusal(self.refusal());
            thread::sleep(POLL);
        }
    }

    /// Returns the reason why the next start would refuse the files, or the peers would refuse it.
    fn refusal(&self) -> Option<String> {
        match self.credentials.lasting_refusal() {
            Some(why) => Some(refused(why)),
            None => missing_client_auth(&self.credentials.certificates, &self.client.status()),
        }
    }

    fn rehearse(&mut self) -> Rehearsal {
        // The new connections must use the certificates that a restart would.
        self.credentials.reload(Instant::now());
        let history = AddressHistory::read(&RealFiles, &self.directory);
        let unreadable = history.err().map(with_options);
        let obstacle = self.credentials.refusal().or(unreadable.as_deref()).map(refused);

        let mut rehearsal = Rehearsal { obstacle, ..Rehearsal::default() };
        for (peer, reunion) in rehearse(&self.client, &self.links) {
            match reunion {
                Reunion::Finds => {}
                Reunion::Waits => rehearsal.awaited.push(peer),
                Reunion::Fails(why) => {
                    let why = format!(
                        "it could not connect to {peer} again at {why}; correct that name, or the \
                         certificates of the two servers, before you restart one of them"
                    );
                    rehearsal.obstacle.get_or_insert_with(|| why.clone());
                    rehearsal.unreached.push((peer, why));
                }
            }
        }
        rehearsal
    }
}

fn refused(why: &str) -> String {
    format!("this server could not start again: {why}")
}
