//! Unary gRPC calls, which the calling thread serves while it polls.
//!
//! All clients share one HTTP/2 connection, like the goroutines of a program that uses etcd's own
//! client. The server then reads and writes many messages with one system call.

use super::connections::{Reply, Transport};
use bytes::Bytes;
use h2::client::{Builder, SendRequest};
use quorate_kv::resp::Value;
use std::error::Error;
use std::time::{Duration, Instant};
use tokio::io::{copy_bidirectional_with_sizes, duplex};
use tokio::runtime::{self, Runtime};
use tokio::task::JoinSet;

/// A flow-control window that never makes the server wait.
const WINDOW_BYTES: u32 = 1 << 24;
const BUFFER_BYTES: usize = 1 << 16;

struct Channel {
    calls: JoinSet<Reply>,
    sender: SendRequest<Bytes>,
    runtime: Runtime,
}

/// Connects to a port on loopback. A request consists of the path of a method and a message. The
/// reply has its message in a bulk string.
pub(super) fn connect(port: u16) -> Result<Box<dyn Transport>, Box<dyn Error>> {
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    let mut socket = runtime.block_on(tokio::net::TcpStream::connect(("127.0.0.1", port)))?;
    socket.set_nodelay(true)?;
    // h2 flushes after each message of 256 bytes or more. The pipe combines these writes.
    let (stream, mut pipe) = duplex(BUFFER_BYTES);
    runtime.spawn(async move {
        copy_bidirectional_with_sizes(&mut pipe, &mut socket, BUFFER_BYTES, BUFFER_BYTES).await
    });
    let handshake = Builder::new().initial_connection_window_size(WINDOW_BYTES).handshake(stream);
    let (sender, connection) = runtime.block_on(handshake)?;
    // The calls report an error of the connection.
    runtime.spawn(connection);
    Ok(Box::new(Channel { calls: JoinSet::new(), sender, runtime }))
}

impl Transport for Channel {
    fn request(&mut self, connection: usize, words: &[&[u8]]) -> Result<(), String> {
        let [method, message] = words else { return Err("expected a method and a message".into()) };
        let uri = [b"http://127.0.0.1", *method].concat();
        let body = [&prefix(message), *message].concat();
        let (sender, start) = (self.sender.clone(), Instant::now());
        let reply = async move {
            let value = call(sender, uri, body).await.map_err(|error| format!("gRPC: {error}"));
            Reply { connection, latency: start.elapsed(), value }
        };
        self.calls.spawn_on(reply, self.runtime.handle());
        Ok(())
    }

    fn poll(&mut self, timeout: Duration, replies: &mut Vec<Reply>) -> Result<(), String> {
        let first = async { tokio::time::timeout(timeout, self.calls.join_next()).await };
        let first = self.runtime.block_on(first).ok().flatten();
        for reply in first.into_iter().chain(std::iter::from_fn(|| self.calls.try_join_next())) {
            replies.push(reply.map_err(|error| error.to_string())?);
        }
        Ok(())
    }
}

/// Returns the bytes that precede an uncompressed message: a zero, and the length.
fn prefix(message: &[u8]) -> [u8; 5] {
    let [_, _, _, prefix @ ..] = (message.len() as u64).to_be_bytes();
    prefix
}

async fn call(
    sender: SendRequest<Bytes>,
    uri: Vec<u8>,
    body: Vec<u8>,
) -> Result<Value, Box<dyn Error>> {
    let request = http::Request::post(uri).header("content-type", "application/grpc");
    let request = request.header("te", "trailers").body(())?;
    let (response, mut stream) = sender.ready().await?.send_request(request, false)?;
    stream.send_data(body.into(), true)?;
    let ((head, mut stream), mut body) = (response.await?.into_parts(), Vec::new());
    while let Some(data) = stream.data().await.transpose()? {
        stream.flow_control().release_capacity(data.len())?;
        body.extend_from_slice(&data);
    }
    // A call that fails at once has its status in the headers.
    let trailers = stream.trailers().await?.unwrap_or(head.headers);
    let is_ok = trailers.get("grpc-status").is_some_and(|status| status == "0");
    match body.split_first_chunk() {
        Some((first, message)) if is_ok && *first == prefix(message) => {
            Ok(Value::Bulk(message.into()))
        }
        _ => Err(format!("unexpected reply of {} bytes with {trailers:?}", body.len()).into()),
    }
}
