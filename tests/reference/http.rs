//! Routes, status codes and the fields of `/status`, compared with running servers.

use crate::fields::Fields;
use crate::page::{Page, code};
use crate::{SERVERS, assert_same, source};
use quorate_support::TIMEOUT;
use serde_json::Value;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};

const PAGE: Page = Page(include_str!("../../src/guide/server/reference_http.md"));

/// Returns the head and the body of the response to a GET.
fn get(port: u16, path: &str) -> (String, String) {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("an open port");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").expect("the server reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let (head, body) = response.split_once("\r\n\r\n").expect("a head");
    (head.to_owned(), body.to_owned())
}

#[test]
fn routes_and_status_are_those_of_a_cluster() {
    let cluster = SERVERS.start("http", 2);
    let port = cluster.http_port(cluster.leader());

    let (_, index) = get(port, "/");
    let listed = index.lines().filter_map(|line| line.split(' ').next());
    assert_same("routes", PAGE.names("route"), listed.chain(["/"]));
    for row in PAGE.rows("route") {
        let (head, _) = get(port, &code(&row[0])[0]);
        assert!(head.contains(&format!("Content-Type: {}", code(&row[1])[0])), "{row:?}: {head}");
    }

    // Only the leader knows the progress of its peer.
    let status = |server| serde_json::from_str(&get(cluster.http_port(server), "/status").1);
    let samples: [Value; 2] = [0, 1].map(|server| status(server).expect("JSON"));
    Fields::of(PAGE, "Fields of the status").assert_describes(&samples);
}

#[test]
fn status_codes_are_those_of_the_source() {
    // A status is written as `(404, "Not Found")`.
    let source = source::files("src/server/http").concat();
    let starts = source.split('(').filter_map(|rest| Some(rest.split_once(", \"")?.0));
    let actual = starts.filter(|code| code.len() == 3 && code.parse::<u16>().is_ok());
    assert_same("status codes", PAGE.rows("code").into_iter().map(|mut row| row.remove(0)), actual);
}
