//! The working directory of `quorate cluster`, which holds each server's log and settings. Also
//! picks the servers' ports.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::{shell_word, shown};
use quorate_core::ServerId;
use quorate_replica::{random_id, random_log_id};
use quorate_wal::{Options, Owner, RealFiles, RealLock, Wal, lock_directory};
use std::fs::{self, DirBuilder, File};
use std::io::{ErrorKind, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use toml::de::{DeTable, DeValue};

/// The file that identifies a directory's cluster. It is written after all logs have been created.
const NAME: &str = "cluster.toml";

/// Log segments are smaller than usual, so that several servers start quickly.
const SEGMENTS: Options = Options { segment_bytes: 8 << 20 };

/// A directory with the logs of all servers of a cluster.
pub(crate) struct ClusterDirectory {
    pub(crate) path: PathBuf,
    pub(crate) cluster: String,
    pub(crate) servers: usize,
    is_temporary: bool,
}

impl ClusterDirectory {
    /// Opens or creates a directory. Without a path, it is temporary.
    pub(crate) fn open(
        path: Option<&Path>,
        servers: Option<usize>,
    ) -> Result<ClusterDirectory, Failure> {
        let directory = match path {
            Some(directory) => directory.to_owned(),
            None => std::env::temp_dir().join(format!("quorate-{:016x}", random_id())),
        };
        let show = directory.display();
        let cannot = |what: String| Failure::new(Exit::CannotWrite, format_args!("{show}: {what}"));
        let made = DirBuilder::new().recursive(true).mode(0o700).create(&directory);
        let expected = "expected a directory to write to; try quorate cluster";
        made.map_err(|error| cannot(format!("{error}; {expected}")))?;
        let directory = directory.canonicalize().map_err(|error| cannot(error.to_string()))?;
        let file = directory.join(NAME);
        if file.exists() {
            return ClusterDirectory::read(directory, servers);
        }
        let is_empty = fs::read_dir(&directory).map(|mut entries| entries.next().is_none());
        if !is_empty.map_err(|error| cannot(error.to_string()))? {
            let new = shell_word(&format!("{show}/new"));
            return Err(cannot(format!(
                "not empty, and without {NAME}; expected an empty directory, or one of quorate cluster; try \
                 quorate cluster --data {new}"
            )));
        }
        let cluster = format!("{:016x}{:016x}", random_id(), random_id());
        let servers = servers.unwrap_or(3);
        let created =
            ClusterDirectory { path: directory, cluster, servers, is_temporary: path.is_none() };
        created.create_logs().map_err(|error| {
            Failure::new(Exit::CannotWrite, format_args!("{}: {error}", created.path.display()))
        })?;
        Ok(created)
    }

    /// Reads the directory of a cluster.
    fn read(directory: PathBuf, servers: Option<usize>) -> Result<ClusterDirectory, Failure> {
        let file = directory.join(NAME);
        let text = quorate_text::read(&file, 1 << 20).map_err(|error| error.to_string());
        let (cluster, there) = text.and_then(|text| parse(&text)).map_err(|what| {
            Failure::new(Exit::BadData, format_args!("{}: {what}", file.display()))
        })?;
        if let Some(asked) = servers.filter(|asked| *asked != there) {
            return Err(Failure::usage(format_args!(
                "--servers: {asked}; expected {there}, as in the existing cluster; try quorate cluster --data {}",
                shell_word(&directory.to_string_lossy())
            )));
        }

        let found =
            ClusterDirectory { path: directory, cluster, servers: there, is_temporary: false };
        if let Some(number) = (1..=there).find(|number| found.is_in_use(*number)) {
            let remedy = "stop it first, or try quorate cluster without --data";
            let text = format!("{}: n{number} still runs from it; {remedy}", found.path.display());
            return Err(Failure::new(Exit::Unavailable, text));
        }
        Ok(found)
    }

    /// Returns whether a process has opened the log of a server.
    pub(crate) fn is_in_use(&self, number: usize) -> bool {
        matches!(lock_directory(&RealFiles, &self.data(number)), Ok(None))
    }

    /// Keeps the directory, even if it is temporary.
    pub(crate) fn keep(&mut self) {
        self.is_temporary = false;
    }

    /// Locks all logs, so that no server can start. Returns the first server that may still run.
    fn lock_all(&self) -> Result<Vec<RealLock>, usize> {
        let mut locks = Vec::new();
        for number in 1..=self.servers {
            match lock_directory(&RealFiles, &self.data(number)) {
                Ok(Some(lock)) => locks.push(lock),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Ok(None) | Err(_) => return Err(number),
            }
        }
        Ok(locks)
    }

    /// Creates empty logs, and then the file that names the cluster.
    fn create_logs(&self) -> Result<(), String> {
        for number in 1..=self.servers {
            let server = u32::try_from(number).ok().and_then(ServerId::new);
            let server = server.ok_or_else(|| format!("{number} is not the id of a server"))?;
            let owner = Owner { cluster: self.cluster.clone(), server };
            Wal::<()>::init(RealFiles, &self.data(number), &owner, random_log_id(), SEGMENTS)
                .map_err(|error| error.to_string())?;
        }
        let text = format!("cluster = \"{}\"\nservers = {}\n", self.cluster, self.servers);
        let (new, file) = (self.path.join("cluster.toml.tmp"), self.path.join(NAME));
        let write = || {
            let mut out = File::create(&new)?;
            out.write_all(text.as_bytes())?;
            out.sync_all()?;
            fs::rename(&new, &file)?;
            File::open(&self.path)?.sync_all()
        };
        write().map_err(|error| error.to_string())
    }

    /// Returns the directory of a server's log.
    fn data(&self, number: usize) -> PathBuf {
        self.path.join(format!("n{number}"))
    }

    /// Writes the settings of all servers.
    pub(crate) fn configure(&self, ports: &[Ports]) -> Result<(), Failure> {
        let address = |port: u16| format!("127.0.0.1:{port}");
        for (number, Ports { peer, client, http }) in (1..).zip(ports) {
            let others = (1..).zip(ports).filter(|(other, _)| *other != number);
            let others = others.map(|(other, Ports { peer, client, .. })| {
                format!("    \"{other}={},{}\",\n", address(*peer), address(*client))
            });
            let text = format!(
                "id = {number}\ncluster = \"{}\"\ndata = {}\npeer-listen = \"{}\"\nclient-listen = \
                 \"{}\"\nhttp-listen = \"{}\"\nsegment-bytes = {}\npeer = [\n{}]\n",
                self.cluster,
                quoted(&self.data(number)),
                address(*peer),
                address(*client),
                address(*http),
                SEGMENTS.segment_bytes,
                others.collect::<String>()
            );
            let file = self.path.join(format!("n{number}.toml"));
            fs::write(&file, text).map_err(|error| {
                Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.display()))
            })?;
        }
        Ok(())
    }

    /// Describes what happens to the directory on exit.
    pub(crate) fn cleanup_note(&self) -> &'static str {
        if self.is_temporary { "removed at the end" } else { "kept" }
    }
}

impl Drop for ClusterDirectory {
    fn drop(&mut self) {
        if !self.is_temporary {
            return;
        }
        match self.lock_all() {
            // If this fails, the system cleans up its temporary directory eventually.
            Ok(_locks) => drop(fs::remove_dir_all(&self.path)),
            Err(number) => note(&format!(
                "quorate: {} is kept, because n{number} still runs from it; stop the servers that \
                 you have started by hand, and then remove it",
                shown(&self.path)
            )),
        }
    }
}

/// Returns a path as a TOML string.
fn quoted(path: &Path) -> String {
    let text = path.to_string_lossy();
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Returns whether a string is a cluster id: 32 hexadecimal digits.
fn is_id(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Parses the id of a cluster and its number of servers.
fn parse(text: &str) -> Result<(String, usize), String> {
    let expected = "expected cluster, an id of 32 hexadecimal digits, and servers, from 1 to 7";
    let table = DeTable::parse(text).map_err(|error| format!("{}; {expected}", error.message()))?;
    let get = |name: &str| table.get_ref().get(name).map(|value| value.get_ref());
    let cluster = match get("cluster") {
        Some(DeValue::String(text)) => Some(text.to_string()).filter(|id| is_id(id)),
        _ => None,
    };
    let servers = match get("servers") {
        Some(DeValue::Integer(number)) => number.as_str().parse().ok(),
        _ => None,
    };
    let servers = servers.filter(|servers| (1..=7).contains(servers));
    cluster.zip(servers).ok_or_else(|| expected.to_owned())
}

/// The ports of one server, on loopback.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ports {
    pub(crate) peer: u16,
    pub(crate) client: u16,
    pub(crate) http: u16,
}

/// Returns free loopback ports below the ephemeral range, where outgoing connections could take
/// them before the servers do.
pub(crate) fn free_ports(servers: usize) -> Option<Vec<Ports>> {
    const RANGE: std::ops::Range<u16> = 10_000..32_000;
    let choices = u64::from(RANGE.end - RANGE.start) - 3 * servers as u64;
    let first = || RANGE.start + (random_id() % choices) as u16;
    (0..1_000).find_map(|_| ports_from(first(), servers).ok())
}

/// Returns consecutive loopback ports, if all are free: those for clients, peers, and then HTTP.
pub(crate) fn ports_from(first: u16, servers: usize) -> Result<Vec<Ports>, Failure> {
    let count = 3 * servers;
    let ports: Vec<u16> = (first..=u16::MAX).take(count).collect();
    let remedy = "try another --port, or none to choose free ports";
    if ports.len() < count {
        let last = (1 << 16) - count;
        let expected = format!("expected at most {last}, for {count} consecutive ports");
        return Err(Failure::usage(format_args!("--port: {first}; {expected}; {remedy}")));
    }
    for port in &ports {
        TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).map_err(|error| {
            let expected = format!("expected {count} free ports from {first}");
            let message = format!("--port: port {port}: {error}; {expected}; {remedy}");
            Failure::new(Exit::Unavailable, message)
        })?;
    }
    let of_server = |n: usize| Ports {
        client: ports[n],
        peer: ports[servers + n],
        http: ports[2 * servers + n],
    };
    Ok((0..servers).map(of_server).collect())
}
