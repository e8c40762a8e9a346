//! The web server that serves the page to browsers on this machine.
//!
//! | request | response |
//! |---|---|
//! | `GET /` | the page with its first run |
//! | `POST /run` with a scenario | the [`Run`], or status 400 and one line with the reason |
//! | `POST /steps` with a scenario | the [`Steps`], which the page uses, or status 400 |
//! | `POST /search` with the line of a goal, then a scenario | the new search, or status 400 |
//! | `GET /search` | the search: `running`, `found` with its actions, or `ended` |
//! | `DELETE /search` | the cancelled search |
//! | `GET /live` | the page of the live servers |
//! | `GET /servers` | the state of each live server, or the reason why it is unknown |
//! | `POST /servers` with such states | a scenario that begins with them, or status 400 |
//!
//! Other websites can only link to its pages. The server rejects foreign names in `Host`, which
//! could resolve to this machine (DNS rebinding), and cross-site requests.

use crate::http::{Answer, Request, exchange};
use crate::live::{Fetch, LiveServers};
use crate::run::Run;
use crate::searches::{ModelSearch, Searches};
use crate::steps::Steps;
use crate::user_properties::UserProperties;
use crate::{live_run, page, requests};
use serde_json::Value;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::thread;
use std::time::Duration;

/// The number of connections that are served at the same time. Some wait for live servers, and a
/// browser opens up to six in advance.
const THREADS: usize = 16;

/// The pause after a connection could not be accepted, for example for lack of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// The page of a run, on a port of this machine.
pub struct Explorer {
    listener: TcpListener,
    address: SocketAddr,
    name: String,
    run: Steps,
    properties: UserProperties,
    searches: Searches,
    live: LiveServers,
    fetch: Box<Fetch>,
}

impl Explorer {
    /// Listens on a port of this machine. Port 0 stands for any free port.
    ///
    /// # Errors
    /// The port is not available.
    pub fn bind(port: u16, name: &str, run: Run) -> io::Result<Explorer> {
        Explorer::listen(port, name, Steps::from(&run))
    }

    /// Listens like [`Explorer::bind`], with a first run of any length.
    ///
    /// # Errors
    /// The port is not available.
    pub fn listen(port: u16, name: &str, run: Steps) -> io::Result<Explorer> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let address = listener.local_addr()?;
        Ok(Explorer {
            listener,
            address,
            name: name.to_owned(),
            run,
            properties: UserProperties::default(),
            searches: Searches::default(),
            live: LiveServers::default(),
            fetch: Box::new(|_: &str| Err("there are no live servers".to_owned())),
        })
    }

    /// Checks the user's properties in each run that the page requests.
    #[must_use]
    pub fn with_properties(mut self, properties: UserProperties) -> Explorer {
        self.properties = properties;
        self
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
        format!("http://{}{path}", self.address)
    }

    /// Answers requests until the process ends.
    pub fn serve(&self) {
        thread::scope(|scope| {
            for _ in 0..THREADS {
                scope.spawn(|| {
                    for stream in self.listener.incoming() {
                        match stream {
                            // The browser may have closed the connection.
                            Ok(stream) => drop(exchange(&stream, |request| self.answer(request))),
                            Err(_) => thread::sleep(PAUSE),
                        }
                    }
                });
            }
        });
    }

    fn answer(&self, request: &mut Request<'_>) -> Answer {
        if let Err(why) = check_source(request) {
            return Answer::text(403, why);
        }
        let html = |body| Answer { status: 200, content_type: "text/html; charset=utf-8", body };
        let answer = match (request.method.as_str(), request.path.as_str()) {
            ("GET", "/") => return html(page::served(&self.name, &self.run)),
            ("GET", "/live") if !self.live.is_empty() => return html(page::live()),
            ("GET", "/servers") => Ok(Value::from(self.live.ask_all(&self.fetch)).to_string()),
            ("POST", "/servers") => request.body().and_then(|known| {
                let text = live_run::scenario(&known)?;
                Ok(Value::from(text).to_string())
            }),
            ("POST", "/run") => {
                request.body().and_then(|text| requests::run(&self.properties.apply(&text)))
            }
            ("POST", "/steps") => {
                request.body().and_then(|text| requests::steps(&self.properties.apply(&text)))
            }
            ("POST", "/search") => request.body().and_then(|text| {
                let state = self.searches.start(&text)?;
                Ok(state.to_string())
            }),
            ("GET", "/search") => Ok(self.searches.state().to_string()),
            ("DELETE", "/search") => Ok(self.searches.cancel().to_string()),
            _ => return Answer::text(404, "expected /, or /live with addresses of servers\n"),
        };
        match answer {
            Ok(body) => Answer { status: 200, content_type: "application/json", body },
            Err(why) => Answer::text(400, why + "\n"),
        }
    }
}

/// Checks that a request comes from this server's own page, or directly from the user.
fn check_source(request: &Request<'_>) -> Result<(), String> {
    let host = request.field("Host").unwrap_or_default();
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    if !["127.0.0.1", "localhost"].contains(&name) {
        return Err(format!("the name {name:?} is not 127.0.0.1 or localhost\n"));
    }
    // Browsers send `Origin` with some requests, and `Sec-Fetch-Site` with all of them.
    let is_own = request.field("Origin").is_none_or(|origin| origin == format!("http://{host}"));
    let is_page = ["/", "/live"].contains(&request.path.as_str());
    let site = request.field("Sec-Fetch-Site").unwrap_or("none");
    if is_own && (is_page || ["same-origin", "none"].contains(&site)) {
        return Ok(());
    }
    Err("another website has sent this request\n".into())
}
