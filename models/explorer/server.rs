//! The web server that serves the page to browsers on this machine.
//!
//! | request | response |
//! |---|---|
//! | `GET /` | the page with its first run |
//! | `POST /run` with a scenario | the [`Run`], or status 400 and one line with the reason |
//! | `POST /search` with the line of a goal, then a scenario | the new search, or status 400 |
//! | `GET /search` | the search: `running`, `found` with its actions, or `ended` |
//! | `DELETE /search` | the cancelled search |
//! | `GET /live` | the page of the live servers |
//! | `GET /servers` | the state of each live server, or the reason why it is unknown |
//! | `POST /servers` with such states | a scenario that begins with them, or status 400 |
//!
//! Other websites can only link to its pages. The server rejects foreign names in `Host`, which
//! could resolve to this machine (DNS rebinding), and cross-site requests. It trusts the programs
//! on this machine: tiny_http has no limits that would stop them from blocking it.

use crate::live::{Fetch, LiveServers};
use crate::run::Run;
use crate::searches::{ModelSearch, Searches};
use crate::{live_run, page, requests};
use serde_json::Value;
use std::io::{self, Read};
use std::net::Ipv4Addr;
use std::thread;
use tiny_http::{Header, Method, Request, Response, Server};

/// The maximum length of a scenario, in bytes.
const MAX_LENGTH: u64 = 8 << 20;

/// The number of requests that are answered at the same time. Some of them wait for live servers.
const THREADS: usize = 8;

/// The page of a run, on a port of this machine.
pub struct Explorer {
    server: Server,
    name: String,
    run: Run,
    searches: Searches,
    live: LiveServers,
    fetch: Box<Fetch>,
}

/// The answer to a request.
struct Answer {
    status: u16,
    content_type: &'static str,
    body: String,
}

impl Answer {
    fn text(status: u16, body: impl Into<String>) -> Answer {
        Answer { status, content_type: "text/plain; charset=utf-8", body: body.into() }
    }
}

impl Explorer {
    /// Listens on a port of this machine. Port 0 stands for any free port.
    ///
    /// # Errors
    /// The port is not available.
    pub fn bind(port: u16, name: &str, run: Run) -> io::Result<Explorer> {
        let server = Server::http((Ipv4Addr::LOCALHOST, port)).map_err(io::Error::other)?;
        let (name, searches) = (name.to_owned(), Searches::default());
        let fetch = Box::new(|_: &str| Err("there are no live servers".to_owned()));
        Ok(Explorer { server, name, run, searches, live: LiveServers::default(), fetch })
    }

    /// Shows live servers at `/live`. Each address is that of a server's HTTP port, without
    /// `http://`. `fetch` returns the page `/status` of a server.
    #[must_use]
    pub fn with_live_servers(mut self, addresses: Vec<String>, fetch: Box<Fetch>) -> Explorer {
        (self.live, self.fetch) = (LiveServers::new(addresses), fetch);
        self
    }

    /// Searches models when a search for a goal begins at the start of a run.
    #[must_use]
    pub fn with_models(mut self, search: ModelSearch) -> Explorer {
        self.searches.models = Some(search);
        self
    }

    /// Returns the address of the page: that of the live servers, if there are any.
    pub fn url(&self) -> String {
        let path = if self.live.is_empty() { "" } else { "/live" };
        let address = self.server.server_addr().to_ip().expect("it listens on an IP address");
        format!("http://{address}{path}")
    }

    /// Answers requests until the process ends.
    pub fn serve(&self) {
        thread::scope(|scope| {
            for _ in 0..THREADS {
                scope.spawn(|| {
                    self.server.incoming_requests().for_each(|request| self.respond(request))
                });
            }
        });
    }

    fn respond(&self, mut request: Request) {
        let Answer { status, content_type, body } = self.answer(&mut request);
        let headers = [
            ("Content-Type", content_type),
            ("Cache-Control", "no-store"),
            ("X-Content-Type-Options", "nosniff"),
            ("Content-Security-Policy", "frame-ancestors 'none'"),
        ];
        let mut response = Response::from_string(body).with_status_code(status);
        for (name, value) in headers {
            let header = Header::from_bytes(name, value);
            response.add_header(header.expect("the header is constant and valid"));
        }
        // The browser may have closed the connection.
        let _ = request.respond(response);
    }

    fn answer(&self, request: &mut Request) -> Answer {
        if let Err(why) = check_source(request) {
            return Answer::text(403, why);
        }
        let html = |body| Answer { status: 200, content_type: "text/html; charset=utf-8", body };
        let answer = match (request.method(), path_of(request)) {
            (Method::Get, "/") => return html(page::served(&self.name, &self.run)),
            (Method::Get, "/live") if !self.live.is_empty() => return html(page::live()),
            (Method::Get, "/servers") => {
                Ok(Value::from(self.live.ask_all(&self.fetch)).to_string())
            }
            (Method::Post, "/servers") => read(request).and_then(|known| {
                let text = live_run::scenario(&known)?;
                Ok(Value::from(text).to_string())
            }),
            (Method::Post, "/run") => read(request).and_then(|text| requests::run(&text)),
            (Method::Post, "/search") => read(request).and_then(|text| {
                let state = self.searches.start(&text)?;
                Ok(state.to_string())
            }),
            (Method::Get, "/search") => Ok(self.searches.state().to_string()),
            (Method::Delete, "/search") => Ok(self.searches.cancel().to_string()),
            _ => return Answer::text(404, "expected /, or /live with addresses of servers\n"),
        };
        match answer {
            Ok(body) => Answer { status: 200, content_type: "application/json", body },
            Err(why) => Answer::text(400, why + "\n"),
        }
    }
}

/// Checks that a request comes from this server's own page, or directly from the user.
fn check_source(request: &Request) -> Result<(), String> {
    let value = |name: &'static str| {
        let header = request.headers().iter().find(|header| header.field.equiv(name));
        header.map(|header| header.value.as_str())
    };
    let host = value("Host").unwrap_or_default();
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    if !["127.0.0.1", "localhost"].contains(&name) {
        return Err(format!("the name {name:?} is not 127.0.0.1 or localhost\n"));
    }
    // Browsers send `Origin` with some requests, and `Sec-Fetch-Site` with all of them.
    let is_own = value("Origin").is_none_or(|origin| origin == format!("http://{host}"));
    let is_page = ["/", "/live"].contains(&path_of(request));
    let site = value("Sec-Fetch-Site").unwrap_or("none");
    if is_own && (is_page || ["same-origin", "none"].contains(&site)) {
        return Ok(());
    }
    Err("another website has sent this request\n".into())
}

fn path_of(request: &Request) -> &str {
    request.url().split('?').next().unwrap_or_default()
}

/// Returns the body of a request.
fn read(request: &mut Request) -> Result<String, String> {
    let mut text = String::new();
    let mut body = request.as_reader().take(MAX_LENGTH + 1);
    body.read_to_string(&mut text).map_err(|error| format!("the scenario: {error}"))?;
    if text.len() as u64 > MAX_LENGTH {
        return Err(format!("the scenario has more than {MAX_LENGTH} bytes"));
    }
    Ok(text)
}
