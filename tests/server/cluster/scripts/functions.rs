//! Calls each function of scripts with strings, integers and floats, here and in Redis.
//!
//! The promise is the result of Redis, or an error of the whole script. Each call runs inside `pcall`,
//! so an error that only one of the two raises and catches counts as a difference too.

use super::start_redis;
use crate::harness::HARNESS;
use quorate_kv::resp::Value;

/// The values for calls with one or two arguments.
const VALUES: &str = r"nil;true;0;1;2;-1;10;65;3.7;-0.5;2.0;1e15;2^53;2^63;1/0;'';'abc';'10';'9';'2.5';'-0';' 7 ';'0x1F';'1e2';'inf';'a\0b';{};{1,2.0,'x'}";

/// The values for the third argument. The others then come from this list too.
const FEW_VALUES: &str = "nil;1;2;-1;2.5;'2';'abc';{1,2.0,'x'}";

const FUNCTIONS: &str = "assert ipairs next pairs select tonumber tostring type unpack \
    string.byte string.char string.len string.lower string.rep string.sub string.upper \
    table.concat table.getn table.insert table.remove \
    math.abs math.ceil math.floor math.fmod math.max math.min math.pow math.sqrt \
    redis.sha1hex redis.status_reply redis.error_reply";

const FORMATS: &str = "%d %i %5d %x %o %c %e %g %.2f %s %5s %.1s %q %% %y";

/// Shows all results of a call exactly. It lists the first argument too, which a call may change.
const SHOW: &str = "local function show(value)
    if type(value) == 'number' then return value ~= value and 'nan' or string.format('number %.17g', value) end
    if type(value) == 'string' then return 'string ' .. value end
    if type(value) == 'boolean' then return tostring(value) end
    if type(value) ~= 'table' then return type(value) end
    local items = { show(value.ok), show(value.err) }
    for place = -1, 11 do items[#items + 1] = show(value[place]) end
    return items
end
local function show_all(first, has_succeeded, ...)
    if not has_succeeded then return 'caught' end
    local results = { show(first) }
    for place = 1, select('#', ...) do results[place + 1] = show((select(place, ...))) end
    return results
end
local function try(call, ...) return show_all((...), pcall(call, ...)) end
";

fn argument_lists() -> Vec<String> {
    let mut lists = vec![String::new()];
    for first in VALUES.split(';') {
        lists.push(format!(", {first}"));
        lists.extend(VALUES.split(';').map(|second| format!(", {first}, {second}")));
    }
    for first in FEW_VALUES.split(';') {
        for second in FEW_VALUES.split(';') {
            lists
                .extend(FEW_VALUES.split(';').map(|third| format!(", {first}, {second}, {third}")));
        }
    }
    lists
}

/// Returns each function with the arguments to try.
fn calls() -> Vec<(&'static str, Vec<String>)> {
    let mut calls = Vec::new();
    for function in FUNCTIONS.split_whitespace() {
        let mut lists = argument_lists();
        // The text of a table is its address.
        lists.retain(|list| function != "tostring" || !list.starts_with(", {"));
        // Redis has no limit, so a huge count or position could take minutes.
        let may_be_slow = ["string.rep", "table.insert"].contains(&function);
        lists.retain(|list| !may_be_slow || !list.contains("1e15"));
        calls.push((function, lists));
    }

    let with_values = |format| VALUES.split(';').map(move |value| format!(", '{format}', {value}"));
    let mut lists = argument_lists();
    lists.extend(FORMATS.split(' ').flat_map(with_values));
    calls.push(("string.format", lists));
    calls
}

#[test]
#[ignore = "needs the program redis-server"]
fn each_function_gives_the_result_of_redis_or_an_error() {
    let cluster = HARNESS.start("functions_of_redis", 1);
    let mut ours = cluster.connect(cluster.leader());
    let (_process, mut redis) = start_redis();

    let mut differences = Vec::new();
    for (function, lists) in calls() {
        let mut results = 0;
        for list in lists {
            let words = ["EVAL", &format!("{SHOW}return try({function}{list})"), "0"];
            let reply = ours.request(&words).expect("a reply");
            if matches!(reply, Value::Error(_)) {
                continue;
            }
            results += usize::from(matches!(reply, Value::Array(_)));
            let expected = redis.request(&words).expect("a reply");
            if reply != expected {
                differences.push(format!(
                    "{function}{list}: {}; Redis: {}",
                    shown(&reply),
                    shown(&expected)
                ));
            }
        }
        assert!(results > 0, "no call of {function} has a result");
    }
    assert!(
        differences.is_empty(),
        "{} differences:\n{}",
        differences.len(),
        differences.join("\n")
    );
}

fn shown(reply: &Value) -> String {
    match reply {
        Value::Bulk(bytes) => bytes.escape_ascii().to_string(),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(shown)).join(", ")),
        other => format!("{other:?}"),
    }
}
