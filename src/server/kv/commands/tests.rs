use super::*;
use crate::resp::{self, Protocol, Requests};
use crate::{Access, Bytes, Condition, Deadline, DeadlineCondition, Expiry, Info, MemberCommand};

/// The server's clock.
const NOW: u64 = 5_000_000;

struct Follower;

impl Host for Follower {
    fn info(&self) -> Info {
        let leader = Some((2, "10.0.0.2".to_string(), 7002));
        Info { server: 1, role: "follower".into(), term: 3, leader, ..Info::default() }
    }

    fn other_clients(&self, _: u64) -> Vec<String> {
        vec!["id=1 the other".into()]
    }

    fn members(&self) -> Vec<String> {
        vec!["index=0".into(), "n1 voter".into()]
    }

    fn settings(&self) -> Vec<(&'static str, String)> {
        vec![("save", String::new()), ("appendonly", "yes".into())]
    }
}

/// A server that may have the users `default` and `reader`, with the password `p`.
struct Leader {
    has_users: bool,
}

impl Host for Leader {
    fn info(&self) -> Info {
        let follower = crate::Follower { host: "10.0.0.2".into(), port: 7002, acknowledged: 9 };
        let followers = vec![follower];
        Info {
            server: 1,
            is_leader: true,
            commit_index: 10,
            followers,
            keys: 3,
            expiring: 2,
            ..Info::default()
        }
    }

    fn other_clients(&self, _: u64) -> Vec<String> {
        Vec::new()
    }

    fn members(&self) -> Vec<String> {
        Vec::new()
    }

    fn settings(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    fn update_access(&self, access: &mut Access) {
        if self.has_users && access.version == 0 {
            *access = Access { version: 1, login: [0; 32], right: Right::Login };
        }
    }

    fn log_in(&self, client: &str, name: &[u8], password: &[u8]) -> Option<Access> {
        assert_eq!(client, "127.0.0.1:5000");
        let right = if name == b"reader" { Right::Read } else { Right::Write };
        let is_known = [&b"default"[..], b"reader"].contains(&name) && password == b"p";
        is_known.then_some(Access { version: 1, login: [1; 32], right })
    }
}

fn state() -> ConnectionState {
    ConnectionState::new(7, "127.0.0.1:5000".into(), Limits { key: 20, value: 30, command: 200 })
}

fn parse_bytes(state: &mut ConnectionState, words: &[&[u8]], host: &dyn Host) -> Parsed {
    let mut bytes = Vec::new();
    resp::write_array(&mut bytes, words.len());
    words.iter().for_each(|word| resp::write_bulk(&mut bytes, word));
    let mut requests = Requests::new(resp::Limits::default());
    requests.feed(&bytes);
    let request = requests.next_request().expect("it is a command").expect("it is whole");
    parse(&request, state, host, NOW)
}

fn parse_words(state: &mut ConnectionState, words: &[&str]) -> Parsed {
    let words: Vec<&[u8]> = words.iter().map(|word| word.as_bytes()).collect();
    parse_bytes(state, &words, &Follower)
}

/// Returns the reply to a command on a new connection that needs no store.
fn answer(words: &[&str]) -> String {
    match parse_words(&mut state(), words) {
        Parsed::Reply(value) | Parsed::Quit(value) => written(&value),
        other => panic!("{words:?}: {other:?}"),
    }
}

fn written(value: &Value) -> String {
    let mut out = Vec::new();
    value.write(Protocol::Resp2, &mut out);
    String::from_utf8_lossy(&out).into_owned()
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn commands_become_requests_to_the_store() {
    let key = || Bytes::from("k");
    let set = |condition, get| Command::Set { key: key(), value: "v".into(), condition, get };
    let add = |amount| Command::Add { key: key(), amount };
    let cases = [
        ("SET k v", set(Condition::Always, false)),
        ("set k v nx", set(Condition::IfAbsent, false)),
        ("set k v NX nx GET get", set(Condition::IfAbsent, true)),
        ("set k v GET XX", set(Condition::IfPresent, true)),
        ("set k v IFEQ nx", set(Condition::IfEqual("nx".into()), false)),
        ("getset k v", set(Condition::Always, true)),
        ("setnx k v", Command::SetIfAbsent { key: key(), value: "v".into() }),
        ("mset k v j w", Command::SetMany(vec![(key(), "v".into()), ("j".into(), "w".into())])),
        ("del k j", Command::Delete(vec![key(), "j".into()])),
        ("delex k", Command::Delete(vec![key()])),
        ("delex k IFEQ v", Command::DeleteIfEqual { key: key(), value: "v".into() }),
        ("incr k", add(1)),
        ("decr k", add(-1)),
        ("incrby k -5", add(-5)),
        ("decrby k -5", add(5)),
        ("incrby k -9223372036854775808", add(i64::MIN)),
        ("append k v", Command::Append { key: key(), value: "v".into(), max_length: 30 }),
    ];
    for (line, command) in cases {
        assert_eq!(parse_words(&mut state(), &words(line)), Parsed::Write(command), "{line}");
    }
    let cases = [
        ("GET k", Query::Get(key())),
        ("mget k k", Query::GetMany(vec![key(), key()])),
        ("exists k", Query::Exists(vec![key()])),
        ("strlen k", Query::Length(key())),
        ("dbsize", Query::Size),
    ];
    for (line, query) in cases {
        assert_eq!(parse_words(&mut state(), &words(line)), Parsed::Read(query), "{line}");
    }
    let binary: &[u8] = &[0, 255, b'\r', b'\n'];
    let step = parse_bytes(&mut state(), &[b"set", binary, binary], &Follower);
    let Parsed::Write(Command::Set { key, value, .. }) = step else { panic!("{step:?}") };
    assert_eq!((&*key, &*value), (binary, binary));
}

#[test]
fn commands_carry_deadlines_and_the_clock() {
    let key = || Bytes::from("k");
    let deadline = |expiry| Some(Deadline { now: NOW, expiry });
    let set = |condition, get, deadline| Command::SetExpiring {
        key: key(),
        value: "v".into(),
        condition,
        get,
        deadline,
    };
    let plain = |expiry| set(Condition::Always, false, deadline(expiry));
    let change = |deadline, get| {
        let condition = DeadlineCondition::Always;
        Command::SetDeadline { key: key(), deadline, get, condition }
    };
    let change_if = |condition| {
        let deadline = deadline(Expiry::At(10_000));
        Command::SetDeadline { key: key(), deadline, get: false, condition }
    };
    let cases = [
        ("SET k v EX 10", plain(Expiry::After(10_000))),
        ("set k v px 1 PX 10", plain(Expiry::After(10))),
        ("set k v exat 10", plain(Expiry::At(10_000))),
        ("set k v pxat 10", plain(Expiry::At(10))),
        ("set k v keepttl get", set(Condition::Always, true, None)),
        ("set k v px 7 nx", set(Condition::IfAbsent, false, deadline(Expiry::After(7)))),
        ("set k v ifeq px px 7", {
            set(Condition::IfEqual("px".into()), false, deadline(Expiry::After(7)))
        }),
        ("setex k 10 v", plain(Expiry::After(10_000))),
        ("psetex k 10 v", plain(Expiry::After(10))),
        ("expire k 10", change(deadline(Expiry::After(10_000)), false)),
        ("pexpire k 10", change(deadline(Expiry::After(10)), false)),
        ("pexpire k -10", change(deadline(Expiry::After(0)), false)),
        ("expireat k 10", change(deadline(Expiry::At(10_000)), false)),
        ("pexpireat k -10", change(deadline(Expiry::At(0)), false)),
        ("expireat k 10 NX", change_if(DeadlineCondition::IfNone)),
        ("expireat k 10 xx xx", change_if(DeadlineCondition::IfSome)),
        ("expireat k 10 gt", change_if(DeadlineCondition::IfLater)),
        ("expireat k 10 gt xx", change_if(DeadlineCondition::IfLater)),
        ("expireat k 10 lt", change_if(DeadlineCondition::IfEarlier)),
        ("expireat k 10 xx lt", change_if(DeadlineCondition::IfSomeAndEarlier)),
        ("persist k", change(None, false)),
        ("getex k persist", change(None, true)),
        ("getex k exat 10", change(deadline(Expiry::At(10_000)), true)),
    ];
    for (line, command) in cases {
        assert_eq!(parse_words(&mut state(), &words(line)), Parsed::Write(command), "{line}");
    }
    let time = |in_seconds| Query::TimeToLive { key: key(), now: NOW, in_seconds };
    for (line, query) in [
        ("ttl k", time(true)),
        ("pttl k", time(false)),
        ("expiretime k", Query::ExpiryTime { key: key(), in_seconds: true }),
        ("pexpiretime k", Query::ExpiryTime { key: key(), in_seconds: false }),
        ("getex k", Query::Get(key())),
    ] {
        assert_eq!(parse_words(&mut state(), &words(line)), Parsed::Read(query), "{line}");
    }
}

/// The errors of redis-server 7.0.15, except for options of SET and for size limits.
#[test]
fn errors_have_the_words_of_redis() {
    let cases = [
        ("nosuch a b", "ERR unknown command 'nosuch', with args beginning with: 'a' 'b' "),
        ("nosuch", "ERR unknown command 'nosuch', with args beginning with: "),
        ("get", "ERR wrong number of arguments for 'get' command"),
        ("GET a b", "ERR wrong number of arguments for 'get' command"),
        ("mset a 1 b", "ERR wrong number of arguments for 'mset' command"),
        ("ping a b", "ERR wrong number of arguments for 'ping' command"),
        ("set k v xx nx", "ERR syntax error"),
        ("set k v foo", "ERR syntax error"),
        ("set k v ifeq", "ERR syntax error"),
        ("set k v ifeq a nx", "ERR syntax error"),
        ("set k v ifeq a ifeq b", "ERR syntax error"),
        ("delex k ifeq", "ERR syntax error"),
        ("delex k foo v", "ERR syntax error"),
        ("set k v ex", "ERR syntax error"),
        ("set k v ex 10 px 10", "ERR syntax error"),
        ("set k v ex 10 keepttl", "ERR syntax error"),
        ("set k v ex x", "ERR value is not an integer or out of range"),
        ("set k v ex 0", "ERR invalid expire time in 'set' command"),
        ("set k v pxat -1", "ERR invalid expire time in 'set' command"),
        ("set k v px 9223372036854775807", "ERR invalid expire time in 'set' command"),
        ("setex k 0 v", "ERR invalid expire time in 'setex' command"),
        ("psetex k 0 v", "ERR invalid expire time in 'psetex' command"),
        ("expire k 9223372036854775807", "ERR invalid expire time in 'expire' command"),
        ("expire k 10 nx foo", "ERR Unsupported option foo"),
        (
            "expire k 10 nx xx",
            "ERR NX and XX, GT or LT options at the same time are not compatible",
        ),
        ("expire k 10 gt lt", "ERR GT and LT options at the same time are not compatible"),
        ("getex k ex", "ERR syntax error"),
        ("getex k foo", "ERR syntax error"),
        ("getex k ex 0", "ERR invalid expire time in 'getex' command"),
        ("set k v ifne a", "ERR SET option IFNE is not supported: use NX, XX or IFEQ"),
        ("incrby k x", "ERR value is not an integer or out of range"),
        ("decrby k -9223372036854775808", "ERR decrement would overflow"),
        ("client nosuch", "ERR unknown subcommand 'nosuch'. Try CLIENT HELP."),
        ("client setname", "ERR wrong number of arguments for 'client|setname' command"),
        ("client", "ERR wrong number of arguments for 'client' command"),
        ("auth u p", "WRONGPASS invalid username-password pair or user is disabled."),
        ("auth u p q", "ERR syntax error"),
        ("client no-evict maybe", "ERR syntax error"),
        ("config get", "ERR wrong number of arguments for 'config|get' command"),
        ("select 1", "ERR DB index is out of range"),
        ("select x", "ERR value is not an integer or out of range"),
        ("hello 4", "NOPROTO unsupported protocol version"),
        ("hello x", "ERR Protocol version is not an integer or out of range"),
        ("hello 3 foo", "ERR Syntax error in HELLO option 'foo'"),
        ("hello 2 auth u", "ERR Syntax error in HELLO option 'auth'"),
        ("get 123456789012345678901", "ERR a key of 21 bytes is over the limit of 20 bytes"),
        (
            "set k 1234567890123456789012345678901",
            "ERR a value of 31 bytes is over the limit of 30 bytes",
        ),
    ];
    for (line, error) in cases {
        assert_eq!(answer(&words(line)), format!("-{error}\r\n"), "{line}");
    }
    let many = ["mget"; 60];
    assert_eq!(answer(&many), "-ERR a command of 480 bytes is over the limit of 200 bytes\r\n");
    let (x, y) = ("x".repeat(100), "y".repeat(100));
    let expected = format!("args beginning with: '{x}' '{}' \r\n", "y".repeat(25));
    assert!(answer(&["nosuch", &x, &y]).ends_with(&expected));
    let spaced = answer(&["no\r\nsuch", "a\r\nb"]);
    assert_eq!(spaced, "-ERR unknown command 'no  such', with args beginning with: 'a  b' \r\n");
    let names = "-ERR Client names cannot contain spaces, newlines or special characters.\r\n";
    assert_eq!(answer(&["client", "setname", "a b"]), names);
    assert_eq!(answer(&["hello", "3", "setname", "a b"]), names);
}

#[test]
fn connections_can_ask_about_themselves() {
    let mut state = state();
    let mut ask = |line: &str| match parse_words(&mut state, &words(line)) {
        Parsed::Reply(value) => written(&value),
        other => panic!("{line}: {other:?}"),
    };
    assert_eq!(ask("ping"), "+PONG\r\n");
    assert_eq!(ask("ping a"), "$1\r\na\r\n");
    assert_eq!(ask("echo a"), "$1\r\na\r\n");
    assert_eq!(ask("client id"), ":7\r\n");
    assert_eq!(ask("client getname"), "$-1\r\n");
    assert_eq!(ask("client setname bob"), "+OK\r\n");
    assert_eq!(ask("client getname"), "$3\r\nbob\r\n");
    assert_eq!(ask("client setinfo lib-name mine"), "+OK\r\n");
    assert!(
        ask("client info")
            .contains("id=7 addr=127.0.0.1:5000 name=bob flags=N db=0 resp=2 lib-name=mine")
    );
    let list = ask("client list");
    assert!(list.contains("\r\nid=7 addr=") && list.ends_with("\nid=1 the other\n\r\n"), "{list}");
    assert_eq!(ask("config get save"), "*2\r\n$4\r\nsave\r\n$0\r\n\r\n");
    assert_eq!(ask("config get a* nosuch"), "*2\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n");
    assert_eq!(ask("select 0"), "+OK\r\n");
    assert_eq!(ask("client no-evict ON"), "+OK\r\n");
    assert_eq!(ask("client no-touch off"), "+OK\r\n");
    assert_eq!(ask("reset"), "+RESET\r\n");
    assert_eq!(ask("client getname"), "$-1\r\n");
    assert!(
        ask("info replication").contains("role:slave\r\nmaster_host:10.0.0.2\r\nmaster_port:7002")
    );
    assert_eq!(ask("info nosuch"), "$0\r\n\r\n");
    let all = ask("info");
    let mut names: Vec<&str> =
        all.lines().filter_map(|line| Some(line.split_once(':')?.0)).collect();
    names.sort_unstable();
    assert!(names.is_sorted_by(|one, other| one != other), "a name comes twice: {all}");
    assert!(all.contains("# Cluster\r\ncluster_enabled:0\r\n"));
    assert!(all.contains(&format!("arch_bits:{}\r\n", usize::BITS)));
    assert!(all.contains("term:3\r\nleader:n2\r\n"));
    assert_eq!(
        ask("role"),
        "*5\r\n$5\r\nslave\r\n$8\r\n10.0.0.2\r\n:7002\r\n$9\r\nconnected\r\n:0\r\n"
    );
    let mut of_leader =
        |words: &[&[u8]]| match parse_bytes(&mut state, words, &Leader { has_users: false }) {
            Parsed::Reply(value) => written(&value),
            other => panic!("{other:?}"),
        };
    let expected = "$169\r\n# Replication\r\nrole:master\r\nconnected_slaves:1\r\n\
        slave0:ip=10.0.0.2,port=7002,state=online,offset=9\r\nmaster_repl_offset:10\r\n\r\n\
        # Keyspace\r\ndb0:keys=3,expires=2,avg_ttl=0\r\n\r\n";
    assert_eq!(of_leader(&[b"info", b"replication", b"KEYSPACE"]), expected);
    let expected =
        "*3\r\n$6\r\nmaster\r\n:10\r\n*1\r\n*3\r\n$8\r\n10.0.0.2\r\n$4\r\n7002\r\n$1\r\n9\r\n";
    assert_eq!(of_leader(&[b"role"]), expected);
    assert_eq!(parse_words(&mut state, &["quit", "now"]), Parsed::Quit(Value::OK));
}

#[test]
fn client_list_has_filters() {
    let ids = |line| {
        let list = answer(&words(line));
        ["id=7 ", "id=1 "].map(|id| list.contains(id))
    };
    assert_eq!(ids("client list type NORMAL"), [true, true]);
    assert_eq!(ids("client list id 1 99"), [false, true]);
    assert_eq!(answer(&words("client list type pubsub")), "$0\r\n\r\n");
}

#[test]
fn commands_describe_themselves() {
    assert_eq!(answer(&words("command count")), format!(":{}\r\n", COMMANDS.len()));
    for line in ["command", "command info", "command list"] {
        assert!(answer(&words(line)).starts_with(&format!("*{}\r\n", COMMANDS.len())), "{line}");
    }
    let docs = "*2 $3 get *6 $7 summary $16 Returns a value. $5 since $5 1.0.0 $5 group $6 string ";
    assert_eq!(answer(&words("command docs GET nosuch")).replace("\r\n", " "), docs);
    assert_eq!(answer(&words("command getkeys once 1 1 0 incr k")), "*1\r\n$1\r\nk\r\n");
    let many = [&["command", "info"][..], &["get"; 1001]].concat();
    assert!(answer(&many).starts_with("-ERR more than 1000 names"));
    for name in ["client", "command", "config"] {
        let help = answer(&[name, "help"]);
        assert!(help.ends_with("+HELP\r\n+    Returns this text.\r\n"), "{help}");
        assert!(answer(&["command", "info", name]).contains(&format!("{name}|help")));
    }
}

#[test]
fn functions_are_refused_with_the_remedy() {
    for line in ["EVAL_RO return 0", "function load x", "fcall f 0"] {
        let error = answer(&words(line));
        assert!(error.starts_with("-ERR unknown command") && error.contains("use EVAL"), "{error}");
    }
}

#[test]
fn hello_changes_the_protocol_version() {
    let mut state = state();
    parse_words(&mut state, &words("hello 3 setname"));
    parse_words(&mut state, &words("hello 3 setname bob auth a b"));
    assert_eq!((state.protocol(), &*state.name), (Protocol::Resp2, &b""[..]));
    let step = parse_words(&mut state, &words("hello 3 setname bob"));
    assert_eq!((state.protocol(), &*state.name), (Protocol::Resp3, &b"bob"[..]));
    let Parsed::Reply(Value::Map(pairs)) = step else { panic!("{step:?}") };
    assert!(pairs.contains(&(Value::bulk("proto"), Value::Integer(3))));
    assert!(pairs.contains(&(Value::bulk("role"), Value::bulk("replica"))));
    parse_words(&mut state, &["hello"]);
    assert_eq!(state.protocol(), Protocol::Resp3);
    parse_words(&mut state, &["readonly"]);
    assert!(state.is_readonly());
    parse_words(&mut state, &["readwrite"]);
    assert!(!state.is_readonly());
    parse_words(&mut state, &["readonly"]);
    parse_words(&mut state, &["reset"]);
    assert_eq!((state.protocol(), state.is_readonly()), (Protocol::Resp2, false));
}

#[test]
fn names_are_unique_and_arities_are_checked() {
    for command in COMMANDS {
        assert_eq!(command.name, command.name.to_lowercase());
        let same = COMMANDS.iter().filter(|other| other.name == command.name);
        assert_eq!(same.count(), 1, "{}", command.name);
        let arguments = usize::try_from(command.arity.unsigned_abs()).expect("small");
        assert!(command.accepts(arguments) && !command.accepts(arguments - 1));
        assert_eq!(command.accepts(arguments + 1), command.arity < 0, "{}", command.name);
    }
}

#[test]
fn member_commands_name_servers_and_addresses() {
    let parsed = |line: &str| {
        let words: Vec<&str> = line.split(' ').collect();
        parse_words(&mut state(), &words)
    };
    let address = || "10.0.0.4:7379".to_string();
    let commands = [
        ("member add 4=10.0.0.4:7379", MemberCommand::Add(4, address())),
        ("MEMBER PROMOTE n4", MemberCommand::Promote(4)),
        ("MEMBER REPLACE 3 4=10.0.0.4:7379", MemberCommand::Replace(3, 4, address())),
        ("MEMBER REMOVE 3", MemberCommand::Remove(3)),
        ("MEMBER MOVE 3=10.0.0.4:7379", MemberCommand::Move(3, address())),
        ("TRANSFER 2", MemberCommand::Transfer(Some(2))),
        ("TRANSFER", MemberCommand::Transfer(None)),
    ];
    for (line, command) in commands {
        assert_eq!(parsed(line), Parsed::Member(command), "{line}");
    }
    let list = Value::Array(vec![Value::bulk("index=0"), Value::bulk("n1 voter")]);
    assert_eq!(parsed("MEMBER LIST"), Parsed::Reply(list));
    for (line, text) in [
        ("MEMBER GROW", "ERR MEMBER: expected LIST, ADD 4=HOST:PORT"),
        ("MEMBER ADD", "ERR wrong number of arguments for 'member|add' command"),
        ("MEMBER ADD 4", "ERR server '4': expected number and address, like 4=10.0.0.4:7379"),
        ("MEMBER ADD 4=10.0.0.4", "expected number and address"),
        ("MEMBER MOVE 0=10.0.0.4:7379", "expected number and address"),
        ("MEMBER REPLACE x 4=10.0.0.4:7379", "ERR server 'x': expected its number, like 3"),
        ("TRANSFER 1 2", "ERR wrong number of arguments for 'transfer' command"),
    ] {
        match parsed(line) {
            Parsed::Reply(Value::Error(error)) => assert!(error.contains(text), "{error}"),
            other => panic!("{line}: {other:?}"),
        }
    }
}

/// Returns the reply of a server with users, or `None` if the request reaches the store.
fn ask_guarded(state: &mut ConnectionState, line: &str) -> Option<String> {
    let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
    match parse_bytes(state, &words, &Leader { has_users: true }) {
        Parsed::Reply(value) | Parsed::Quit(value) => Some(written(&value)),
        _ => None,
    }
}

#[test]
fn clients_must_log_in_first() {
    let mut state = state();
    let refused = ["get k", "set k v", "ping", "info", "member list", "multi", "exec", "nosuch"];
    for line in refused {
        let reply = ask_guarded(&mut state, line);
        assert_eq!(reply.as_deref(), Some("-NOAUTH Authentication required.\r\n"), "{line}");
    }
    for (line, expected) in [
        ("hello", "-NOAUTH HELLO must be called with the client already authenticated, "),
        ("hello 3 setname x", "-NOAUTH HELLO must be called "),
        ("auth x", "-WRONGPASS invalid username-password pair or user is disabled.\r\n"),
        ("auth nobody p", "-WRONGPASS "),
        ("auth default p p", "-ERR syntax error\r\n"),
        ("hello 3 auth reader x setname x", "-WRONGPASS "),
        ("hello 3 auth reader p setname", "-ERR Syntax error in HELLO option 'setname'\r\n"),
        ("reset", "+RESET\r\n"),
        ("quit", "+OK\r\n"),
    ] {
        let reply = ask_guarded(&mut state, line).expect("a reply");
        assert!(reply.starts_with(expected), "{line}: {reply}");
        assert!(state.needs_login() && state.protocol() == Protocol::Resp2, "{line}");
    }
    assert_eq!(state.name, b"");
    assert_eq!(ask_guarded(&mut state, "auth p").as_deref(), Some("+OK\r\n"));
    for line in ["set k v", "once 1 1 0 set k v", "session", "member remove 3", "transfer"] {
        assert_eq!(ask_guarded(&mut state, line), None, "{line}");
    }
    // A failed login does not end the current one.
    assert!(ask_guarded(&mut state, "auth x").is_some_and(|reply| reply.starts_with("-WRONGPASS")));
    assert_eq!(ask_guarded(&mut state, "set k v"), None);
    ask_guarded(&mut state, "reset");
    assert!(state.needs_login());
}

#[test]
fn some_users_may_only_read() {
    let mut state = state();
    let hello = ask_guarded(&mut state, "hello 3 auth reader p setname x");
    assert!(hello.is_some_and(|reply| reply.starts_with('*')));
    assert_eq!((state.protocol(), &*state.name), (Protocol::Resp3, &b"x"[..]));
    assert!(state.describe().ends_with(" user=reader"));
    for line in ["get k", "scan 0", "ttl k", "getex k"] {
        assert_eq!(ask_guarded(&mut state, line), None, "{line}");
    }
    for line in ["ping", "info", "role", "client list", "config get save", "member list", "hello"] {
        let reply = ask_guarded(&mut state, line).expect("a reply");
        assert!(!reply.starts_with('-'), "{line}: {reply}");
    }
    for line in [
        "set k v",
        "del k",
        "expire k 10",
        "getex k persist",
        "once 1 1 0 set k v",
        "session",
        "member remove 3",
        "transfer",
    ] {
        let reply = ask_guarded(&mut state, line);
        assert!(reply.is_some_and(|reply| reply.starts_with("-NOPERM ")), "{line}");
    }
}

#[test]
fn flushdb_is_refused_until_the_client_returns_to_database_0() {
    let is_refused = |lines: &str| {
        let mut state = state();
        let replies = lines.split("; ").map(|line| parse_words(&mut state, &words(line)));
        match replies.last() {
            Some(Parsed::Reply(reply)) => written(&reply).starts_with("-ERR SELECT was refused"),
            _ => false,
        }
    };
    for flush in ["flushdb", "FLUSHDB async", "multi; flushdb", "once 1 1 0 flushdb"] {
        for before in [
            "select 1",
            "select x",
            "select 0; select 1; get k",
            "multi; select 1; exec",
            "select 1; multi; select 0; discard",
        ] {
            assert!(is_refused(&format!("{before}; {flush}")), "{before}; {flush}");
        }
        for before in ["ping", "select 0", "select 1; select 0", "select 1; reset"] {
            assert!(!is_refused(&format!("{before}; {flush}")), "{before}; {flush}");
        }
    }
    assert!(is_refused("multi; select 1; flushdb"));
    assert!(!is_refused("select 1; flushall"), "it means all databases");
}
