//! Fuzzes requests to the HTTP port, and the list of users.

use crate::Numbers;
use crate::request::{Request, parse};
use crate::response::Response;
use crate::users::Users;
use quorate_kv::Right;
use std::sync::LazyLock;

/// The users `a`, who may write, and `b`, who may read.
pub(crate) const LIST: &str = "\
a write 7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed
b read 3fc4ccfe745870e2c0d99f71f30ff0656c8dedd41cc1d7d3d376b0dbe685e2f3
";
/// Their passwords.
pub(crate) const PASSWORDS: [&str; 2] = ["one", "two"];
/// Their names and passwords in a header field.
const ENCODED: [&str; 2] = ["YTpvbmU=", "Yjp0d28="];

/// Returns these users. All calls return the same, because a list costs time.
pub(crate) fn users() -> Users {
    static USERS: LazyLock<Users> = LazyLock::new(|| loaded(LIST));
    USERS.clone()
}

fn loaded(list: &str) -> Users {
    let users = Users::default();
    users.load(list).expect("a valid list");
    users
}

/// Parses bytes as a request or as a list of users.
///
/// # Panics
/// If a part of a request gives a different result from the whole, a path was not requested, a
/// request other than a probe is allowed without a password, or a response has more header fields
/// than intended.
pub fn http(bytes: &[u8]) {
    let mut numbers = Numbers(bytes);
    let (kind, cut) = (numbers.below(4), numbers.byte());
    match kind {
        0 => load(&String::from_utf8_lossy(numbers.0)),
        1 => request(numbers.0, cut, &Users::default()),
        _ => request(numbers.0, cut, &users()),
    }
}

/// Parses a request when its first part has arrived, and again when all of it has.
fn request(bytes: &[u8], cut: u8, users: &Users) {
    let parse = |bytes| parse(bytes, users, "10.0.0.1");
    let whole = parse(bytes);
    let part = parse(&bytes[..bytes.len() * usize::from(cut) / usize::from(u8::MAX)]);
    assert!(part.is_none() || part == whole, "{part:?}, and then {whole:?}");
    let contains = |text: &str| bytes.windows(text.len()).any(|part| part == text.as_bytes());
    match whole {
        None => {}
        Some(Request { path: Ok(path), head_only, status_only, .. }) => {
            assert!(path.starts_with('/') && !path.contains('?'));
            assert!(path == "/" || contains(&path), "{path:?} was not requested");
            assert!(contains(if head_only { "HEAD " } else { "GET " }));
            let is_probe = status_only && ["/healthz", "/readyz"].contains(&path.as_str());
            let has_password = ENCODED.into_iter().any(contains);
            assert!(users.is_empty() || is_probe || has_password, "without a password");
        }
        Some(Request { path: Err(response), .. }) => check(&response),
    }
}

/// Checks that the response to any invalid request has one head and one line.
fn check(response: &Response) {
    let head = String::from_utf8(response.head()).expect("a text");
    let fields = head.strip_suffix("\r\n\r\n").expect("an empty line at the end");
    assert!(fields.split("\r\n").all(|field| !field.is_empty()), "{head:?}");
    assert!(fields.split("\r\n").count() <= 7 && (400..500).contains(&response.status.0));
    let body = str::from_utf8(&response.body).expect("a text");
    let line = body.strip_suffix('\n').expect("a line");
    assert!(!line.contains(char::is_control), "{line:?}");
}

/// Loads a list, and checks the right of the user `a` with its old password.
fn load(list: &str) {
    let users = loaded(LIST);
    let hash = LIST.split_whitespace().nth(2).expect("a hash");
    let expected = match users.load(list) {
        Ok(()) => list.lines().find_map(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let is_same =
                words.len() == 3 && words[0] == "a" && words[2].eq_ignore_ascii_case(hash);
            is_same.then(|| if words[1] == "write" { Right::Write } else { Right::Read })
        }),
        Err(error) => {
            let line = error.strip_prefix("line ").and_then(|rest| rest.split_once(": "));
            let line = line.map(|(number, _)| number.parse::<usize>().expect("a number"));
            assert!(line.is_none_or(|line| (1..=list.lines().count()).contains(&line)), "{error}");
            Some(Right::Write)
        }
    };
    let access = users.log_in("10.0.0.1", b"a", PASSWORDS[0].as_bytes());
    assert_eq!(access.map(|access| access.right), expected, "{list:?}");
}
