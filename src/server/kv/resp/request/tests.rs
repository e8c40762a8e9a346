use super::*;
use proptest::prelude::*;

type Command = Vec<Vec<u8>>;

/// Returns all complete commands, and the error after them.
fn take_all(requests: &mut Requests) -> (Vec<Command>, Option<ProtocolError>) {
    let mut found = Vec::new();
    loop {
        // Every second command is peeked at first, which must change nothing.
        let words = |request: Request<'_>| Vec::from_iter(request.iter().map(<[u8]>::to_vec));
        let peeked = (found.len() % 2 == 1).then(|| requests.peek().map(words));
        match requests.next_request() {
            Ok(Some(request)) => {
                assert!(peeked.is_none_or(|peeked| peeked == Some(words(request))));
                found.push(words(request));
            }
            Ok(None) => return (found, None),
            Err(error) => return (found, Some(error)),
        }
    }
}

fn parse(bytes: &[u8]) -> (Vec<Command>, Option<ProtocolError>) {
    let mut requests = Requests::new(Limits::default());
    requests.feed(bytes);
    take_all(&mut requests)
}

fn command(words: &[&str]) -> Command {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

fn encode(command: &Command) -> Vec<u8> {
    let mut out = Vec::new();
    crate::resp::write_array(&mut out, command.len());
    command.iter().for_each(|argument| crate::resp::write_bulk(&mut out, argument));
    out
}

#[test]
fn commands_are_arrays_of_bulk_strings() {
    let (found, error) = parse(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\n");
    assert_eq!((found, error), (vec![command(&["GET", "k"]), command(&["PING"])], None));
}

#[test]
fn commands_can_be_lines_of_words() {
    let (found, error) = parse(b"PING\r\nset a \"b c\"\n\r\n  \r\nget a\r\n");
    let expected = vec![command(&["PING"]), command(&["set", "a", "b c"]), command(&["get", "a"])];
    assert_eq!((found, error), (expected, None));
}

#[test]
fn commands_without_arguments_are_skipped() {
    let (found, error) = parse(b"*0\r\n*-1\r\n*-5\r\n*1\r\n$4\r\nPING\r\n");
    assert_eq!((found, error), (vec![command(&["PING"])], None));
}

#[test]
fn invalid_commands_have_the_errors_of_redis() {
    let long = vec![b'x'; 70_000];
    let with = |start: &str| [start.as_bytes(), &long].concat();
    let cases = [
        (b"*x\r\n".to_vec(), "invalid multibulk length"),
        (b"*01\r\n".to_vec(), "invalid multibulk length"),
        (b"*2147483648\r\n".to_vec(), "invalid multibulk length"),
        (b"*1\r\n$-1\r\n".to_vec(), "invalid bulk length"),
        (b"*1\r\n$x\r\n".to_vec(), "invalid bulk length"),
        (b"*1\r\n$\r\n".to_vec(), "invalid bulk length"),
        (b"*1\r\n$4194305\r\n".to_vec(), "invalid bulk length"),
        (b"*1\r\n:1\r\n".to_vec(), "expected '$', got ':'"),
        (b"*1\r\n\r\n".to_vec(), "expected '$', got ' '"),
        (with("*"), "too big mbulk count string"),
        (with("*1\r\n$"), "too big bulk count string"),
        (with("GET "), "too big inline request"),
        (b"get \"a\r\n".to_vec(), "unbalanced quotes in request"),
        (
            b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4194300\r\n".to_vec(),
            "a command of more than 4194304 bytes",
        ),
    ];
    for (bytes, text) in cases {
        let shown = String::from_utf8_lossy(&bytes[..bytes.len().min(40)]).into_owned();
        let (found, error) = parse(&[b"PING\r\n", &bytes[..]].concat());
        assert_eq!(found, [command(&["PING"])], "{shown}");
        let error = error.unwrap_or_else(|| panic!("{shown}: no error")).to_string();
        assert_eq!(error, format!("Protocol error: {text}"), "{shown}");
    }
}

#[test]
fn errors_are_repeated() {
    let mut requests = Requests::new(Limits::default());
    requests.feed(b"*1\r\n:1\r\n");
    let first = requests.next_request().map(|_| ());
    assert_eq!(first, Err(ProtocolError::ExpectedDollar(b':')));
    assert_eq!(requests.next_request().map(|_| ()), first);
}

#[test]
fn oversized_commands_can_be_skipped() {
    let limits = Limits { bulk: 20, arguments: 4, inline: 32, request: 50 };
    let (long, longer) = ("x".repeat(20), "*1\r\n$4\r\nQUIT\r\n".repeat(1000));
    let oversized = [&["SET", "k", &longer, "NX"][..], &["MGET", &long, &long], &["DEL"; 5]];
    let pair = |words| [encode(&command(words)), encode(&command(&["PING"]))].concat();
    let bytes = oversized.map(pair).concat();
    for size in [1, 2, 7, 100, bytes.len()] {
        let (mut requests, mut names) = (Requests::new(limits), Vec::new());
        for piece in bytes.chunks(size) {
            requests.feed(piece);
            loop {
                let (found, error) = take_all(&mut requests);
                names.extend(found.concat());
                let Some(error) = error else { break };
                assert!(requests.skip_oversized(), "{error}");
                names.push(b"skipped".to_vec());
            }
            assert!(requests.capacity() < 1000 + 2 * size, "the skipped bytes are kept");
        }
        assert_eq!(names, command(&["skipped", "PING"].repeat(3)), "pieces of {size} bytes");
    }
}

#[test]
fn invalid_commands_cannot_be_skipped() {
    let cases = [
        "*x\r\n",
        "*2147483648\r\n",
        "*1\r\n$536870913\r\n",
        "*1\r\n:1\r\n",
        "'1\r\n",
        "*9\r\n$x\r\n",
    ];
    for case in cases {
        let mut requests = Requests::new(Limits { arguments: 4, ..Limits::default() });
        requests.feed(case.as_bytes());
        let mut errors = (0..3).map(|_| (take_all(&mut requests).1, requests.skip_oversized()));
        assert!(errors.any(|(error, is_skipped)| error.is_some() && !is_skipped), "{case}");
    }
}

#[test]
fn lines_of_http_are_recognised() {
    let http = ["POST / HTTP/1.1", "post", "GET /a HTTP/1.1", "PUT / HTTP/1.0", "host: a"];
    for line in http.into_iter().chain(["SET / HTTP/1.1", "GET HTTP/1.1", "ECHO Host:"]) {
        let mut requests = Requests::new(Limits::default());
        requests.feed(format!("{line}\r\n").as_bytes());
        let request = requests.next_request().expect("valid").expect("complete");
        assert_eq!(request.is_http(), http.contains(&line), "{line}");
    }
}

#[test]
fn claimed_lengths_reserve_no_memory() {
    let mut requests = Requests::new(Limits::default());
    requests.feed(b"*1048576\r\n$4000000\r\nx");
    assert!(requests.next_request().is_ok_and(|request| request.is_none()));
    assert!(requests.capacity() < 100_000, "{}", requests.capacity());
}

#[test]
fn memory_of_a_large_command_is_released() {
    let mut requests = Requests::new(Limits::default());
    let many: Command = vec![b"x".to_vec(); 300_000];
    let bytes = encode(&many);
    let (most, last) = bytes.split_at(bytes.len() - 1);
    requests.feed(most);
    assert_eq!(take_all(&mut requests), (vec![], None));
    assert!(requests.capacity() > 1_000_000);
    requests.feed(last);
    assert_eq!(take_all(&mut requests), (vec![many], None));
    assert!(requests.capacity() < 100_000, "{}", requests.capacity());
}

fn any_command() -> impl Strategy<Value = Command> {
    prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 1..8)
}

/// Returns bytes that often resemble the protocol.
fn likely_bytes() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![
        prop::collection::vec(any::<u8>(), 1..4),
        prop::sample::select(vec!["*", "$", "\r\n", "\n", "\"", "'", "*2\r\n", "$1\r\nx\r\n", "-"])
            .prop_map(|text| text.as_bytes().to_vec()),
        (0..30_u32).prop_map(|number| number.to_string().into_bytes()),
    ];
    prop::collection::vec(piece, 0..60).prop_map(|pieces| pieces.concat())
}

/// Parses bytes that arrive in pieces.
fn parse_in_pieces(bytes: &[u8], cuts: &[usize]) -> (Vec<Command>, Option<ProtocolError>) {
    let mut requests = Requests::new(Limits::default());
    let (mut found, mut rest, mut cuts) = (Vec::new(), bytes, cuts.iter().cycle());
    while !rest.is_empty() {
        let (now, later) = rest.split_at(rest.len().min(*cuts.next().expect("endless")));
        requests.feed(now);
        let (more, error) = take_all(&mut requests);
        found.extend(more);
        if error.is_some() {
            return (found, error);
        }
        rest = later;
    }
    (found, None)
}

proptest! {
    #![proptest_config(crate::fixed())]

    #[test]
    fn commands_do_not_depend_on_the_pieces_of_a_stream(
        commands in prop::collection::vec(any_command(), 0..10),
        cuts in prop::collection::vec(1_usize..60, 1..10),
    ) {
        let bytes: Vec<u8> = commands.iter().flat_map(encode).collect();
        prop_assert_eq!(parse_in_pieces(&bytes, &cuts), (commands, None));
    }

    #[test]
    fn errors_do_not_depend_on_the_pieces_of_a_stream(
        bytes in likely_bytes(),
        cuts in prop::collection::vec(1_usize..20, 1..10),
    ) {
        prop_assert_eq!(parse_in_pieces(&bytes, &cuts), parse(&bytes));
    }
}

#[test]
fn idle_connection_returns_its_buffer() {
    let (mut requests, mut buffer) = (Requests::new(Limits::default()), BytesMut::new());
    for round in 0..3 {
        requests.borrow_buffer(&mut buffer);
        requests.feed(b"*1\r\n$4\r\nPING\r\n*1\r\n$4");
        assert_eq!(take_all(&mut requests), (vec![command(&["PING"])], None));
        requests.return_buffer(&mut buffer);
        assert!(buffer.capacity() >= MIN_BUFFER, "round {round}");
        assert!(requests.capacity() < 200, "round {round}: {}", requests.capacity());
        requests.feed(b"\r\nPING\r\n");
        assert_eq!(take_all(&mut requests), (vec![command(&["PING"])], None));
        requests.return_buffer(&mut buffer);
    }
}

#[test]
fn the_thread_keeps_its_buffer_whether_a_turn_uses_none_or_all_of_it() {
    let mut requests = Requests::new(Limits::default());
    let mut buffer = BytesMut::with_capacity(MIN_BUFFER);
    let address = buffer.as_ptr();
    requests.return_buffer(&mut buffer);
    assert_eq!(buffer.as_ptr(), address, "a turn without input allocates no buffer");
    assert_eq!(requests.capacity(), 0);

    let request = b"*1\r\n$6\r\nDBSIZE\r\n";
    let count = MIN_BUFFER / request.len();
    requests.borrow_buffer(&mut buffer);
    requests.feed(&request.repeat(count));
    assert_eq!(take_all(&mut requests), (vec![command(&["DBSIZE"]); count], None));
    assert_eq!(requests.buffer.capacity(), 0, "the commands have filled the buffer exactly");
    requests.return_buffer(&mut buffer);
    assert!(buffer.capacity() >= MIN_BUFFER);
}
