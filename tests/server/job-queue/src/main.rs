//! One server of the job queue. README.md shows how to start three.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{delete, get, post};
use axum::{Json, Router};
use quorate_replica::{Config, Handle, HandleError, Replica, ServerId, Status};
use replicated_queue::{Command, Queue, Reply};
use std::error::Error;
use std::process::ExitCode;
use std::time::{Duration, UNIX_EPOCH};
use tokio::signal::unix::{SignalKind, signal};

const USAGE: &str = "expected ID DATA HTTP_ADDRESS PEER_ADDRESS,... [create]";
/// The length of a lease in milliseconds.
const LEASE: u64 = 10_000;

type Raft = State<Handle<Queue>>;
type Answer = Result<Json<Reply>, (StatusCode, String)>;

fn now() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

fn answer(result: Result<Reply, HandleError>) -> Answer {
    result.map(Json).map_err(|error| match error {
        HandleError::Refused(_) => (StatusCode::BAD_REQUEST, error.to_string()),
        HandleError::Unavailable(_) | HandleError::Stopped(_) => {
            (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
        }
        // The write may have taken effect.
        _ => (StatusCode::GATEWAY_TIMEOUT, error.to_string()),
    })
}

fn routes() -> Router<Handle<Queue>> {
    let enqueue = async |raft: Raft, Path(key), payload| {
        answer(raft.write(Command::Enqueue { key, payload }).await)
    };
    let lease = async |raft: Raft| answer(raft.write(Command::Lease(now() + LEASE)).await);
    let finish = async |raft: Raft, Path(job)| answer(raft.write(Command::Finish(job)).await);
    Router::new()
        .route("/jobs/{key}", post(enqueue))
        .route("/leases", post(lease))
        .route("/leases/{job}", delete(finish))
        .route("/counts", get(async |raft: Raft| answer(raft.read(()).await)))
        .route("/leads", get(async |raft: Raft| Json(raft.status().leads())))
}

/// Ends leases while this server leads. Two servers may do so for a moment, which is harmless.
async fn expire_leases(raft: Handle<Queue>) {
    while raft.wait(Status::leads).await.is_ok() {
        // The next round makes up for a failure.
        let _ = raft.write(Command::Expire(now())).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn serve(config: Config, http: &str) -> Result<(), Box<dyn Error>> {
    let listener = tokio::net::TcpListener::bind(http).await?;
    // At the first start, this waits for the other servers.
    let replica = tokio::task::spawn_blocking(|| Replica::open(config, Queue::default())).await??;
    let (raft, watched) = (replica.handle(), replica.handle());
    tokio::spawn(expire_leases(raft.clone()));
    let mut terminate = signal(SignalKind::terminate())?;
    let end = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = watched.wait(|status| status.stopped.is_some()) => {}
        }
    };
    axum::serve(listener, routes().with_state(raft.clone())).with_graceful_shutdown(end).await?;
    Ok(raft.stop().await?)
}

fn run(words: &[String]) -> Result<(), Box<dyn Error>> {
    let [id, data, http, addresses, rest @ ..] = words else { return Err(USAGE.into()) };
    let id = id.parse().ok().and_then(ServerId::new).ok_or(USAGE)?;
    let servers = (1..).filter_map(ServerId::new).zip(addresses.split(',').map(String::from));
    let (me, peers): (Vec<_>, Vec<_>) = servers.partition(|(server, _)| *server == id);
    let mut config = Config::new("jobs", id, data, &me.first().ok_or(USAGE)?.1);
    (config.peers, config.create) = (peers, rest == ["create"]);
    serve(config, http)
}

fn main() -> ExitCode {
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_target(false).init();
    let result = run(&Vec::from_iter(std::env::args().skip(1)));
    result
        .inspect_err(|error| eprintln!("job-queue: {error}"))
        .map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}
