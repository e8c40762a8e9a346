//! The grammar of addresses: `HOST:PORT`, a port alone, or a URL.

use std::net::Ipv6Addr;

/// The host of an address that names none.
pub(super) const LOOPBACK: &str = "127.0.0.1";

/// The schemes of URLs, each with its default port. A scheme does not choose TLS; credentials do.
const SCHEMES: [(&str, Option<u16>); 5] = [
    ("redis", Some(6379)),
    ("rediss", Some(6379)),
    ("tcp", None),
    ("http", Some(80)),
    ("https", Some(443)),
];

/// The paths that may end a URL: the only database, and the pages of the HTTP port.
const PATHS: [&str; 6] = ["", "0", "status", "metrics", "healthz", "readyz"];

/// Splits an address into host and port: `127.0.0.1:7001`, `[::1]:7001`, `db1.example:7001`.
pub(crate) fn host_and_port(text: &str) -> Option<(&str, u16)> {
    let (host, port) = text.rsplit_once(':')?;
    let is_bracketed = host.starts_with('[') && host.ends_with(']');
    let is_host = !host.is_empty() && (is_bracketed || !host.contains([':', '/', ' ', '=', ',']));
    let port = port.bytes().all(|b| b.is_ascii_digit()).then(|| port.parse().ok()).flatten()?;
    is_host.then_some((host, port))
}

/// Returns whether a text is an address to connect to. Port 0 means any free port, so it is valid
/// only where a server listens.
pub(crate) fn is_destination(address: &str) -> bool {
    host_and_port(address).is_some_and(|(_, port)| port > 0)
}

/// Removes a known scheme and a known path. Returns the rest, and the port of the scheme.
pub(crate) fn without_url(text: &str) -> Option<(&str, Option<u16>)> {
    let (rest, port) = match text.trim().split_once("://") {
        Some((scheme, rest)) => {
            (rest, SCHEMES.iter().find(|(known, _)| known.eq_ignore_ascii_case(scheme))?.1)
        }
        None => (text.trim(), None),
    };
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let is_plain = !authority.contains(|c: char| c == '@' || c.is_control());
    (is_plain && PATHS.contains(&path.trim_matches('/'))).then_some((authority, port))
}

/// Returns an address as `HOST:PORT`. `omitted` is the host of `:PORT`.
pub(super) fn parse(text: &str, omitted: &str) -> Option<String> {
    let (authority, default_port) = without_url(text)?;
    let forms = [
        Some(authority.to_owned()),
        authority.parse::<u16>().ok().map(|port| format!("{LOOPBACK}:{port}")),
        authority.strip_prefix(':').map(|port| format!("{omitted}:{port}")),
        default_port.map(|port| format!("{authority}:{port}")),
    ];
    forms.into_iter().flatten().find(|address| host_and_port(address).is_some())
}

/// Returns the address that a wrong one probably means: without login and path, and with a port.
pub(super) fn corrected(text: &str, port: u16) -> Option<String> {
    let rest = text.trim().rsplit(['@']).next()?;
    let rest = rest.split_once("://").map_or(rest, |(_, rest)| rest).split('/').next()?;
    let is_number = rest.chars().all(|c| c.is_ascii_digit());
    let address = match rest.parse::<Ipv6Addr>() {
        Ok(host) => format!("[{host}]:{port}"),
        Err(_) if is_destination(rest) => rest.to_owned(),
        Err(_) => format!("{}:{port}", rest.trim_end_matches(':')),
    };
    parse(&address, LOOPBACK).filter(|_| !is_number)
}

#[cfg(test)]
mod tests {
    use super::{corrected, host_and_port, parse};

    #[test]
    fn addresses_have_a_host_and_a_port() {
        assert_eq!(host_and_port("127.0.0.1:7001"), Some(("127.0.0.1", 7001)));
        assert_eq!(host_and_port("[::1]:0"), Some(("[::1]", 0)));
        assert_eq!(host_and_port("db-1.example:65535"), Some(("db-1.example", 65535)));
        let wrong =
            ["", ":1", "host", "host:", "host:65536", "host:+1", "::1:7001", "a b:1", "a,b:1"];
        for text in wrong {
            assert_eq!(host_and_port(text), None, "{text}");
        }
    }

    #[test]
    fn ports_and_urls_are_addresses() {
        for (text, address) in [
            (" db1:7001/ ", "db1:7001"),
            ("7001", "127.0.0.1:7001"),
            (":7001", "omitted:7001"),
            ("REDIS://db1:7001/0", "db1:7001"),
            ("redis://[::1]", "[::1]:6379"),
            ("http://db1:8080/status/", "db1:8080"),
        ] {
            assert_eq!(parse(text, "omitted").as_deref(), Some(address), "{text}");
        }
        let wrong =
            ["db1", "ftp://a:1", "redis://a:1/2", "redis://u:p@a:1", "http://a:x", "a\x1b:1"];
        for text in wrong.into_iter().chain(["", "65536", "tcp://a", "redis://", "::1"]) {
            assert_eq!(parse(text, "omitted"), None, "{text}");
        }
    }

    #[test]
    fn corrections_keep_the_host() {
        for (text, address) in [("db1", "db1:7"), ("::1", "[::1]:7"), ("redis://u:p@a:1/2", "a:1")]
        {
            assert_eq!(corrected(text, 7).as_deref(), Some(address), "{text}");
        }
        for text in ["", "0", "65536", "a:0", "a:65536", "a b"] {
            assert_eq!(corrected(text, 7), None, "{text}");
        }
    }
}
