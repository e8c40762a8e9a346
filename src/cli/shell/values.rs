//! Parsers for the values of options and settings. The modules inside have the grammars.
//!
//! An error says what is expected. If it can tell what was meant, it has a correction, from which
//! the suggested command is built.

mod address;
mod name;
mod path;
mod quantity;

#[cfg_attr(not(feature = "servers"), allow(unused_imports))]
pub(crate) use address::{host_and_port, is_destination, without_url};
pub(crate) use name::{find_name, is_name, nearest_name};
pub(crate) use path::{expanded, with_expanded_paths};

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use quorate_core::ServerId;
use std::ffi::OsStr;
use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The default client port.
const CLIENT_PORT: u16 = 6379;
/// The default peer port.
const PEER_PORT: u16 = 7379;
/// The HTTP port in examples.
const HTTP_PORT: u16 = 8080;

/// The error of a parser.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Expected {
    pub(crate) what: String,
    /// The accepted value that is nearest to the given one, or an empty string. It is never a mere
    /// example: a pasted suggestion would run with a value that the user did not mean.
    pub(crate) correction: String,
}

impl Expected {
    pub(crate) fn new(what: impl fmt::Display, correction: impl fmt::Display) -> Expected {
        Expected { what: what.to_string(), correction: correction.to_string() }
    }

    /// Creates an error with a correction, if there is one.
    pub(crate) fn maybe(what: impl fmt::Display, correction: Option<impl fmt::Display>) -> Self {
        Expected::new(what, correction.map(|value| value.to_string()).unwrap_or_default())
    }
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected {}", self.what)
    }
}

impl std::error::Error for Expected {}

/// The output format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    /// Human-readable text.
    Human,
    /// One JSON object.
    Json,
}

/// Parses an output format.
pub(crate) fn format() -> impl TypedValueParser<Value = Format> {
    one_of([("human", Format::Human), ("json", Format::Json)])
}

/// Returns a parser of names that stand for values.
pub(crate) fn one_of<T: Clone + Send + Sync + 'static>(
    known: impl IntoIterator<Item = (&'static str, T)>,
) -> impl TypedValueParser<Value = T> {
    let (names, values): (Vec<&'static str>, Vec<T>) = known.into_iter().unzip();
    Names(names).map(move |place| values[place].clone())
}

/// Parses a name in any spelling, and returns its position.
#[derive(Clone)]
struct Names(Vec<&'static str>);

impl TypedValueParser for Names {
    type Value = usize;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        word: &OsStr,
    ) -> Result<usize, clap::Error> {
        let found = word.to_str().and_then(|word| find_name(word, self.0.iter().copied()));
        let word = found.map_or(word, OsStr::new);
        let name = PossibleValuesParser::new(&self.0).parse_ref(command, argument, word)?;
        Ok(self.0.iter().position(|known| *known == name).expect("the parser knows these names"))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.0.iter().map(PossibleValue::new)))
    }
}

/// Returns the value of a text, also if it is spelled as in another locale.
fn meant<T>(text: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
    parse(text).or_else(|| quantity::respellings(text).iter().find_map(|text| parse(text)))
}

/// Returns a parser of counts in a range. An error shows the example if there is no maximum.
pub(crate) fn number<T: TryFrom<u64>>(
    range: RangeInclusive<u64>,
    example: u64,
) -> impl Fn(&str) -> Result<T, Expected> + Clone + Send + Sync + 'static {
    move |text| {
        let number = quantity::count(text).filter(|number| range.contains(number));
        number.and_then(|number| T::try_from(number).ok()).ok_or_else(|| {
            let (least, most) = (*range.start(), *range.end());
            let what = match most {
                u64::MAX => format!("a number from {least}, like {example}"),
                _ => format!("a number from {least} to {most}"),
            };
            Expected::maybe(what, meant(text, quantity::count).map(|n| n.clamp(least, most)))
        })
    }
}

/// Parses the id of a server: `3`, or `n3` as servers are printed. The error suggests no other id,
/// because that is another server.
pub(crate) fn server(text: &str) -> Result<ServerId, Expected> {
    let digits = text.trim().strip_prefix(['n', 'N']).unwrap_or(text);
    let id = number::<u32>(1..=u32::MAX.into(), 1)(digits).ok().and_then(ServerId::new);
    id.ok_or_else(|| Expected::new(format_args!("a number from 1 to {}", u32::MAX), ""))
}

/// Parses the id of the server in a membership change.
pub(crate) fn member(text: &str) -> Result<ServerId, Expected> {
    server(text).map_err(|_| Expected::new("the number of a server, like 3", ""))
}

/// A server and its peer address, written `4=10.0.0.4:7379`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ServerAt {
    pub(crate) id: ServerId,
    pub(crate) address: String,
}

impl fmt::Display for ServerAt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.id.get(), self.address)
    }
}

/// Parses a server with its address.
pub(crate) fn server_at(text: &str) -> Result<ServerAt, Expected> {
    let what = "ID=HOST:PORT, like 4=10.0.0.4:7379";
    let parts = text.split_once('=').and_then(|(id, address)| Some((server(id).ok()?, address)));
    let (id, address) = parts.ok_or_else(|| Expected::new(what, ""))?;
    let at = |address| ServerAt { id, address };
    let corrected = || address::corrected(address, PEER_PORT).map(at);
    destination(address).map(at).ok_or_else(|| Expected::maybe(what, corrected()))
}

/// Parses an address to connect to, and returns it as `HOST:PORT`.
pub(crate) fn destination(text: &str) -> Option<String> {
    address::parse(text, address::LOOPBACK).filter(|address| address::is_destination(address))
}

fn expected_address(text: &str, port: u16) -> Expected {
    let what = match text.contains('@') {
        true => "an address without a login; commands take theirs from QUORATE_CREDENTIALS".into(),
        false => format!("a port, or a host and a port, like 127.0.0.1:{port}"),
    };
    Expected::maybe(what, address::corrected(text, port))
}

/// Parses the address of a client port.
pub(crate) fn client_address(text: &str) -> Result<String, Expected> {
    destination(text).ok_or_else(|| expected_address(text, CLIENT_PORT))
}

/// Parses the address of a peer port.
pub(crate) fn peer_address(text: &str) -> Result<String, Expected> {
    destination(text).ok_or_else(|| expected_address(text, PEER_PORT))
}

/// Parses the address of an HTTP port.
pub(crate) fn http_address(text: &str) -> Result<String, Expected> {
    destination(text).ok_or_else(|| expected_address(text, HTTP_PORT))
}

/// Returns a parser of addresses to listen on, whose corrections have this port. As for other
/// servers, `:PORT` means all interfaces.
pub(crate) fn listener(
    port: u16,
) -> impl Fn(&str) -> Result<String, Expected> + Clone + Send + Sync + 'static {
    move |text| address::parse(text, "0.0.0.0").ok_or_else(|| expected_address(text, port))
}

/// Returns a parser of ports from `least`. The error suggests none, because no port is near another.
pub(crate) fn port(least: u16) -> impl Fn(&str) -> Result<u16, Expected> + Clone + Send + Sync {
    let parse = number(least.into()..=u16::MAX.into(), 1);
    move |text| parse(text).map_err(|wrong| Expected::new(wrong.what, ""))
}

/// Parses a number of threads.
pub(crate) fn threads(text: &str) -> Result<usize, Expected> {
    number(1..=1_024, 1)(text)
}

/// Returns the number of CPUs, which is the default number of threads.
pub(crate) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Parses a time limit. A number without a unit means seconds.
pub(crate) fn time_limit(text: &str) -> Result<Duration, Expected> {
    let parse = |text: &str| {
        let is_number = !text.contains(|c: char| c.is_alphabetic() && !"eE".contains(c));
        let unit = if is_number { "s" } else { "" };
        quantity::time(&format!("{text}{unit}")).filter(|time| !time.is_zero())
    };
    // In `1m30`, the last number could have any unit.
    let mut candidates = quantity::respellings(text).into_iter().chain([format!("{text}s")]);
    let what = "a time like 90s, 5m or 2h";
    parse(text).ok_or_else(|| Expected::maybe(what, candidates.find(|text| parse(text).is_some())))
}

/// Parses a time that is usually some seconds, in whole milliseconds. The unit is required.
pub(crate) fn duration(text: &str) -> Result<Duration, Expected> {
    let is_large = quantity::count(text).is_some_and(|number| number >= 1_000);
    milliseconds(text, if is_large { "ms" } else { "s" })
}

/// Parses a time like [`duration`] that is usually less than a second.
pub(crate) fn short_duration(text: &str) -> Result<Duration, Expected> {
    milliseconds(text, if text.contains('.') { "s" } else { "ms" })
}

/// Parses a time, rounded down to milliseconds. The correction of a bare number has this unit.
fn milliseconds(text: &str, unit: &str) -> Result<Duration, Expected> {
    let parse = |text: &str| {
        let time = quantity::time(text)?;
        Some(Duration::from_millis(time.as_millis() as u64)).filter(|time| !time.is_zero())
    };
    let mut candidates = quantity::respellings(text).into_iter().chain([format!("{text}{unit}")]);
    let what = "a time like 50ms, 5s or 1m";
    parse(text).ok_or_else(|| Expected::maybe(what, candidates.find(|text| parse(text).is_some())))
}

/// Parses a size in bytes.
pub(crate) fn size(text: &str) -> Result<u64, Expected> {
    let parse = |text: &str| quantity::bytes(text).filter(|bytes| *bytes > 0);
    let corrected = || meant(text, parse).map(quantity::written_bytes);
    parse(text).ok_or_else(|| Expected::maybe("a size like 800M or 4G", corrected()))
}

/// Returns a parser of sizes in a range, whose bounds are written in command-line syntax. An empty
/// maximum means none.
pub(crate) fn size_within<T: TryFrom<u64>>(
    least: &'static str,
    most: &'static str,
) -> impl Fn(&str) -> Result<T, Expected> + Clone + Send + Sync + 'static {
    move |text| {
        let [low, high] = [least, most].map(|text| size(text).unwrap_or(u64::MAX));
        let bytes = size(text).ok().filter(|bytes| (low..=high).contains(bytes));
        bytes.and_then(|bytes| T::try_from(bytes).ok()).ok_or_else(|| {
            let to = if most.is_empty() { "" } else { " to " };
            let nearest = meant(text, quantity::bytes).map(|bytes| bytes.clamp(low, high));
            let what = format_args!("a size from {least}{to}{most}");
            Expected::maybe(what, nearest.map(quantity::written_bytes))
        })
    }
}

#[cfg(test)]
mod tests;
