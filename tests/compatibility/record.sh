#!/usr/bin/env bash
# Lets the binaries of a release write its stored files and describe its surface. See README.md.
#
# usage: record.sh BINARY THIN_BINARY COMPOSE_FILE NEW_FOLDER

# shellcheck disable=SC2016 # The variables in single quotes belong to jq.
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C

if (($# != 4)) || [[ -e $4 ]]; then
    echo "usage: $0 BINARY THIN_BINARY COMPOSE_FILE NEW_FOLDER (a release is never recorded again)" >&2
    exit 64
fi
quorate=$(realpath "$1")
thin=$(realpath "$2")
client_of_thin=$(realpath "$(dirname "$0")/../../src/thin/client.sh")
compose=$(<"$3")
out=$(realpath "$4")
work=$(mktemp -d)
files=$work/files content=$work/content surface=$work/surface
declare -A pid peer client http
trap 'kill -KILL "${pid[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
mkdir "$files" "$content" "$surface"
cd "$files"

# Servers ----------------------------------------------------------------------------------------

# wait_until COMMAND...
wait_until() {
    for _ in {1..300}; do
        "$@" >/dev/null 2>&1 && return
        sleep 0.05
    done
    echo "timeout: $*" >&2
    tail -n 5 "$work"/*.log >&2
    return 1
}

# launch NAME ARGUMENT...: runs the binary in the background. Its memory limit of 2 GiB gives a
# server a budget, unless `max-memory` is 0.
launch() {
    : >"$work/$1.log"
    (ulimit -d $((2 << 20)) && exec "$quorate" "${@:2}") >>"$work/$1.log" 2>&1 &
    pid[$1]=$!
}

# serve NAME OPTION...: starts a server on ports that the system chooses, unless options name them.
serve() {
    launch "$1" serve --config "$work/defaults.toml" "${@:2}"
}

# await NAME: waits until a server serves clients, and notes its ports.
await() {
    wait_until grep 'serves clients' "$work/$1.log"
    read -r "client[$1]" "peer[$1]" "http[$1]" < <(
        grep 'serves clients' "$work/$1.log" | grep -oP '127\.0\.0\.1:\K\d+' | xargs
    )
}

stop() {
    for name in "$@"; do
        kill "${pid[$name]}"
        wait "${pid[$name]}" || true
        unset "pid[$name]"
    done
}

# status NAME JQ_ARGUMENT...
status() {
    curl -sf "http://127.0.0.1:${http[$1]}/status" | jq "${@:2}"
}

# serve_alone NAME OPTION...: starts a cluster of one server.
serve_alone() {
    serve "$1" --id 1 "${@:2}"
    await "$1"
    wait_until status "$1" -e '.role == "leader"'
}

# bootstrap DIRECTORY OPTION...: starts n1, n2 and n3. n1 has the shortest timeout, so it leads.
bootstrap() {
    local id other options
    for id in 1 2 3; do
        serve_alone "n$id" --init --data "$(mktemp -dp "$work")"
    done
    stop n1 n2 n3
    for id in 1 2 3; do
        options=(--peer-listen "127.0.0.1:${peer[n$id]}")
        for other in 1 2 3; do
            ((other == id)) || options+=(--peer "$other=127.0.0.1:${peer[n$other]}")
        done
        ((id == 1)) || options+=(--election-min 3s --election-max 4s)
        serve "n$id" --id "$id" --init --data "$1/n$id" "${options[@]}" "${@:2}"
    done
    for id in 1 2 3; do
        await "n$id"
    done
    wait_until status n1 -e '.role == "leader" and all(.peers[]; .progress.match_index > 0)'
}

cat >"$work/defaults.toml" <<'END'
cluster = "test"
peer-listen = "127.0.0.1:0"
client-listen = "127.0.0.1:0"
segment-bytes = "64K"
max-memory = 0
heartbeat = "200ms"
election-min = "1s"
election-max = "1500ms"
# After two of these, a leader appends an entry that removes the kept replies of an idle server.
request-timeout = "2m"
END

# Facts ------------------------------------------------------------------------------------------

json_facts() {
    jq -r '
        def name(index): map(if type == "number" then "[\(index)]" else ".\(.)" end) | join("");
        paths as $path | getpath($path) as $value | '"$1"
}

# The path and the type of each field. A field that is null may have any type.
json_types() {
    json_facts '($path | name("")) + if $value == null then "" else " \($value | type)" end' |
        sort -u
}

# Each value at its place, and the length of each array.
json_values() {
    json_facts '($path | name(.)) + ($value |
        (arrays | " length \(length)"), (scalars | " = \(tojson)"))'
}

# Each value, at any place of its array.
json_members() {
    json_facts '($path | name("")) + ($value | scalars | " = \(tojson)")'
}

# Prints standard input as `escape_ascii` of Rust does.
escaped() {
    od -An -v -tu1 | awk '{
        for (i = 1; i <= NF; i++) {
            if ($i == 9) printf "\\t"
            else if ($i == 10) printf "\\n"
            else if ($i == 13) printf "\\r"
            else if ($i == 34 || $i == 39 || $i == 92) printf "\\%c", $i
            else if ($i >= 32 && $i < 127) printf "%c", $i
            else printf "\\x%02x", $i
        }
    } END { print "" }'
}

# exchange NAME: sends standard input to the client port of a server, and prints the replies.
exchange() {
    {
        cat >&3
        printf 'QUIT\r\n' >&3
        head -c -5 <&3
    } 3<>"/dev/tcp/127.0.0.1/${client[$1]}"
}

# send NAME 'COMMAND; COMMAND'
send() {
    printf '%s\r\n' "${2//; /$'\r\n'}" | exchange "$1"
}

# request WORD...: prints a command in RESP, which permits longer words than an inline command.
request() {
    printf '*%d\r\n' $#
    for word in "$@"; do printf '$%d\r\n%s\r\n' "${#word}" "$word"; done
}

# replies NAME: sends each line of standard input, and prints the exact replies.
replies() {
    while read -r request; do
        printf '$ %s\nreply %s\n' "$request" "$(send "$1" "$request" | escaped)"
    done
}

# shapes NAME: like `replies`, for replies that vary and for errors, whose prefix is the promise.
shapes() {
    while read -r request; do
        echo "\$ $request"
        send "$1" "$request" >"$work/reply"
        sed -En '1s/^([-+][A-Z]+|.).*/begins \1/p' "$work/reply"
        if [[ $(head -c 1 "$work/reply") != [-+] ]]; then
            tr -cs 'A-Za-z0-9_:=-' '\n' <"$work/reply" |
                sed -En 's/^([a-z][a-z0-9_-]*)[:=].*/field \1/p' | sort -u
            sed -En 's/^([a-z]+)\r$/word \1/p' "$work/reply" | sort -u
        fi
    done
}

# errors NAME 'COMMAND; COMMAND': prints the prefix of each error. `shapes` sees only one reply.
errors() {
    echo "\$ $2"
    send "$1" "$2" | sed -En 's/^(-[A-Z]+) .*/word \1/p'
}

# run ARGUMENT...: runs a command without solvers. Leaves its output in $work/output.
run() {
    local code=0
    echo "\$ $*"
    env PATH=/nonexistent "$quorate" "$@" >"$work/output" 2>/dev/null || code=$?
    echo "exit $code"
    sed -En 's/^([A-Z]{4,}( \w+)?):.*/verdict \1/p' "$work/output" | sort -u
}

# report ARGUMENT...: prints the fields of a JSON report. Lists of unreached items may become empty.
report() {
    run "$@" --format json
    json_types <"$work/output" | grep -Ev '\.(never[a-z_.]*|missing|unseen)\[\]'
    json_values <"$work/output" | sed -n '/^\.verdict /p'
    # jq does not tell an integer from a float.
    sed -En 's/^  "(collision_one_in)": [0-9]+,?$/.\1 integer/p' "$work/output"
}

# values ARGUMENT...: prints the values in a JSON report, without its duration and its sentences.
values() {
    run "$@" --format json
    jq 'del(.seconds, .limits, .missing, .violation.why, .violation.place, .violation.hints,
        .invariant.remarks, .invariant.unchecked, .warnings, .harm.what,
        .deviations[]?.what)' "$work/output" | json_values
}

# verdicts ARGUMENT...: prints the verdicts in the JSON report of a search, without its counts.
verdicts() {
    run "$@" --threads 1 --format json
    jq '{
        verdict,
        invariant: (.invariant | del(.remarks, .unchecked)),
        violation: {property: .violation.property}
    }' "$work/output" | json_values | grep -v ' = null$'
}

# [accept=TYPE] fetch PORT METHOD PATH [FILE]: sends an HTTP request. Leaves the body in
# $work/output.
fetch() {
    echo "\$ ${*:2}${accept:+ Accept:$accept}"
    curl -s -H "Accept:${accept:-}" -X "$2" ${4:+--data-binary "@$4"} -o "$work/output" \
        -w 'status %{http_code}\ntype %{content_type}\n' "http://127.0.0.1:$1$3" | sed 's/;.*//'
}

# Data directories, backups and recordings -------------------------------------------------------

# flush NAME PREFIX: sends the writes that affect the whole store, before all others.
flush() {
    send "$1" "SET $2-flushed 1; MULTI; SET $2-atomic 7; FLUSHDB; EXEC" >/dev/null
    send "$1" "SET $2-flushed 2; FLUSHDB; SET $2-flushed 3; FLUSHALL" >/dev/null
    "$quorate" reset-time "${client[$1]}" >&2
    # A flush of over 1,000 keys aborts the watcher of a missing key, and pins it for the retry.
    local flood
    flood="WATCH $2-missing; MSET$(printf ' %s ""' {0..1000}); FLUSHDB"
    send "$1" "$flood; MULTI; SET $2-pinned no; EXEC" | grep -x $'\*-1\r' >/dev/null
    send "$1" "$flood; MULTI; SET $2-pinned yes; EXEC" >/dev/null
}

# transact NAME PREFIX SESSION: sends transactions with every kind of step and of outcome.
transact() {
    local p=$2
    send "$1" "MULTI; INCR $p-atomic; INCR $p-text; SET $p-leased g PXAT 4102444800005; EXEC"
    send "$1" "WATCH $p-atomic $p-missing; MULTI; SET $p-watched yes; EXEC"
    send "$1" "MULTI; SET $p-discarded no; DISCARD"
    send "$1" "MULTI; INCR $p-atomic; GET $p-atomic; TYPE $p-atomic; PING; ONCE $3 7 0 EXEC"
    send "$1" "WATCH $p-atomic; APPEND $p-atomic 0; MULTI; SET $p-aborted no; ONCE $3 8 0 EXEC"
    send "$1" "WATCH $p-brief; SET $p-brief 1; DEL $p-brief; MULTI; SET $p-aborted no; EXEC"
    send "$1" "MULTI; SET $p-timed h EX 3000000000; TIME; EXEC"
    # A script enters the log as a transaction.
    send "$1" "EVAL \"redis.call('SET', KEYS[1], 'i', 'EX', 3000000000)\" 1 $p-scripted"
}

# mix NAME PREFIX: sends every kind of carried read between two writes. The session of the server
# keeps their replies until its next write.
mix() {
    local key=$2-mixed
    exchange "$1" <<END
SET $key carried PXAT 4102444800006
GET $key
MGET $key $2-missing
EXISTS $key $2-missing
STRLEN $key
TTL $key
PTTL $key
EXPIRETIME $key
PEXPIRETIME $key
APPEND $key !
END
}

# write NAME PREFIX: sends every other kind of write. Deadlines lie after the year 2100.
write() {
    local p=$2 first second
    first=$(send "$1" SESSION | tr -dc 0-9)
    second=$(send "$1" SESSION | tr -dc 0-9)
    exchange "$1" >/dev/null <<END
MSET $p-text old $p-empty "" "$p-\x00\xff\r\n" "\x80\x00\xfe\r\n" $p-deleted 1 $p-unlocked 1
SET $p-text new XX GET
SET $p-text newer IFEQ new
APPEND $p-text !
SET $p-text ignored NX
SETNX $p-greatest 9223372036854775807
DECRBY $p-counter 300
DEL $p-deleted $p-missing
DELEX $p-unlocked IFEQ 1
SET $p-absolute a PXAT 4102444800001
SET $p-absolute b KEEPTTL
SET $p-relative c EX 3000000000
SET $p-expired d PX 1
SET $p-persistent e PXAT 4102444800002
PERSIST $p-persistent
SET $p-moved f
PEXPIREAT $p-moved 4102444800003 NX
PEXPIREAT $p-moved 4102444800004 XX
PEXPIREAT $p-moved 4102444800009 GT
PEXPIREAT $p-moved 4102444800008 LT
PEXPIREAT $p-moved 4102444800007 XX LT
GETEX $p-empty EX 3000000000
ONCE $first 1 0 SET $p-once "\x00\xff"
ONCE $first 2 0 SET $p-once ignored NX
ONCE $first 3 0 INCR $p-counter
ONCE $first 4 0 GETSET $p-once again
ONCE $first 5 0 INCR $p-text
ONCE $first 6 0 INCR $p-greatest
ONCE $second 1 0 INCR $p-counter
ONCE $second 2 1 INCR $p-counter
MSET $p-unlinked 1 $p-taken 1
UNLINK $p-unlinked
GETDEL $p-taken
END
    transact "$1" "$p" "$first" >/dev/null
    mix "$1" "$p" >/dev/null
    for key in text empty '\x00\xff\r\n' deleted unlocked greatest counter absolute relative \
        expired persistent moved once unlinked taken flushed atomic leased watched aborted \
        discarded pinned timed scripted refused mixed; do
        printf 'GET "%s"; PEXPIRETIME "%s"\n' "$p-$key" "$p-$key"
    done >"$work/$p.keys"
    printf 'ONCE %s 0 INCR repeated\n' "$first "{1..6} "$second 2" >"$work/$p.remembered"
    printf 'MULTI; INCR repeated; ONCE %s 0 EXEC\n' "$first "{7,8} >>"$work/$p.remembered"
    echo "WATCH $p-atomic; MULTI; TYPE $p-atomic; GET $p-atomic; EXEC" >>"$work/$p.keys"
    echo "ONCE $second 1 0 INCR repeated" >"$work/$p.forgotten"
    # The leader removes the expired key with an entry of its own.
    sleep 1.5
}

# store NAME PREFIX...: prints all keys and sessions. A repeated write must have no effect.
store() {
    for p in "${@:2}"; do
        replies "$1" <"$work/$p.keys"
        "${remembered:-replies}" "$1" <"$work/$p.remembered"
        shapes "$1" <"$work/$p.forgotten"
    done
    replies "$1" <<<'GET repeated; DBSIZE'
}

# state NAME DIRECTORY: prints the state that the log of an idle server must restore.
state() {
    wait_until status "$1" -e '.durable_index == .last_index and .commit_index == .last_index'
    echo "\$ $(status "$1" -r '.server[1:]') $2"
    status "$1" '{
        term, vote, last_index,
        terms: ([range(.snapshot.last_index; .last_index) as $before |
            [.log_terms[] | select(.first_index <= $before + 1)][-1].term | tostring] | join(" ")),
        snapshot: (.snapshot | {last_index, last_term}),
        cluster: (.cluster | del(.name, .id, .committed, .removed_at))
    }' | json_values
}

# ballast LENGTH: a write without an effect, which counts towards the next snapshot.
ballast() {
    request SET a-text "$(printf '%*s' "$1" '')" NX | exchange n1 >/dev/null
}

# replace DIRECTORY OLD NEW OPTION...
replace() {
    serve "n$3" --id "$3" --data "$1/n$3" "${@:4}" \
        --join "127.0.0.1:${peer[n1]}" --election-min 3s --election-max 4s
    await "n$3"
    "$quorate" member replace "$2" "$3=127.0.0.1:${peer[n$3]}" --at "${client[n1]}" >&2
    stop "n$2"
    rm -r "${1:?}/n$2"
}

# restart_as_leader DIRECTORY ID OPTION...: after a restart, a server has no entries before its
# snapshot. So it sends the snapshot to a new server.
restart_as_leader() {
    local name=n$2
    stop "$name"
    serve "$name" --id "$2" --data "$1/$name" "${@:3}" --peer-listen "127.0.0.1:${peer[$name]}" \
        --client-listen "127.0.0.1:${client[$name]}" --http-listen "127.0.0.1:${http[$name]}"
    await "$name"
    "$quorate" transfer "$2" --at "${client[n1]}" >&2
}

record_single_server() {
    serve_alone single --init --data single --max-memory 1M
    flush single s
    write single s
    # The log gets the leader's refusal in place of a write beyond the quota.
    local session
    session=$(send single SESSION | tr -dc 0-9)
    request ONCE "$session" 1 0 SET s-refused "$(printf '%*s' $((1 << 20)) '')" |
        exchange single | grep '^-OOM' >/dev/null
    echo "ONCE $session 1 0 INCR repeated" >>"$work/s.remembered"
    # This stop appends the confirmation of the carried reads, so the last stop changes no state.
    stop single
    serve_alone single --data single --max-memory 1M --peer-listen "127.0.0.1:${peer[single]}" \
        --client-listen "127.0.0.1:${client[single]}" --http-listen "127.0.0.1:${http[single]}"
    wait_until curl -sf "http://127.0.0.1:${http[single]}/readyz"
    store single s >"$content/single.txt"
    state single single >>"$content/logs.txt"
    stop single
}

# The snapshot holds the writes `a` and the first replacement. The log holds `b` and the second.
# The first leader has a budget, so the snapshot has a limit of kept replies. n4 has no budget, and
# removes that limit with an entry when it leads. n2 writes nothing after `a`, so the snapshot has
# the replies to its carried reads. n4 stops after `b`, so the log has the confirmation of its
# replies.
record_cluster() {
    mkdir cluster
    bootstrap cluster --max-memory 8M
    # A follower forwards writes in a session of its own.
    flush n2 a
    write n2 a
    replace cluster 3 4
    # A snapshot is due after 64 MiB of writes. Short ones come last, because their segment stays.
    for _ in {1..63}; do ballast $((1 << 20)); done
    ballast $(((1 << 20) - 26000))
    # The budget causes an earlier snapshot, which has no checksum, and which n4 does not take.
    until status n1 -e '.snapshot.checksum' >/dev/null; do
        ballast 500
        sleep 0.1
    done
    store n1 a >"$content/snapshot.txt"
    {
        echo '$ GET /status'
        status n1 '{snapshot: (.snapshot | {checksum, checksum_index})}' | json_values
    } >"$content/checksum.txt"
    write n4 b
    restart_as_leader cluster 4
    replace cluster 2 5
    store n4 a b >"$content/cluster.txt"
    "$quorate" backup "${client[n4]}" backup >&2
    sleep 1
    for name in n1 n5 n4; do state "$name" "cluster/$name"; done >>"$content/logs.txt"
    stop n1 n5 n4
}

# The last snapshot of this server has no checksum, so only its file `checksums` has the last two.
record_checksums() {
    serve_alone n1 --init --data checksummed
    local count
    for count in 1 2; do
        send n1 "SET a-text $count" >/dev/null
        for _ in {1..64}; do ballast $((1 << 20)); done
        wait_until awk "END { exit NR != 2 + $count }" checksummed/checksums
    done
    # The checksum is stored before its snapshot, which a stop would abandon.
    wait_until status n1 -e '.snapshot.last_index == .last_index'
    stop n1
    serve_alone n1 --data checksummed --max-log-bytes 1M
    ballast 480000
    until status n1 -e '.snapshot | .last_index > .checksum_index' >/dev/null; do
        ballast 2000
        sleep 0.1
    done
    {
        echo '$ INFO health'
        send n1 'INFO health' | grep -o '^.*store_checksums:[0-9a-f=,]*' | tr , '\n' |
            sed 's/^/word /'
    } >"$content/kept_checksums.txt"
    stop n1
}

# The audit is slow on long logs, so this cluster has few entries, but every kind of input.
record_recordings() {
    local data=$work/recorded settings=(--record recordings --max-log-bytes 1M)
    mkdir "$data"
    bootstrap "$data" "${settings[@]}"
    send n2 'SET a-text 1; GET a-text' >/dev/null
    ballast 600000
    wait_until status n2 -e '.snapshot.last_index > 0'
    restart_as_leader "$data" 2 "${settings[@]}"
    replace "$data" 3 4 "${settings[@]}"
    status n4 -e '.snapshot.fetched > 0' >/dev/null
    stop n1 n4 n2
}

record_restored_server() {
    "$quorate" restore backup --id 1 --cluster test --data restored >&2
    cp -r restored "$work/restored"
    serve_alone restored --data "$work/restored"
    # A backup has no sessions.
    remembered=shapes store restored a b >"$content/backup.txt"
    stop restored
}

record_survivors() {
    "$quorate" restore cluster/n4 cluster/n5 --id 1 --cluster test --data "$work/survivors" >&2
    serve_alone survivors --data "$work/survivors"
    remembered=shapes store survivors a b >"$content/survivors.txt"
    stop survivors
}

# A copy of a server has a new port and a new `join`, so its address history overrides its log.
record_copied_server() {
    serve_alone other --init --data "$work/other" --cluster other
    cp -r cluster/n5 "$work/copied"
    cat >joining.toml <<END
# The key that settings.toml cannot have, because its server bootstraps a cluster.
join = "127.0.0.1:${peer[other]}"
END
    launch copied serve --config joining.toml --id 5 --cluster test --data "$work/copied" \
        --peer-listen 127.0.0.1:0 --client-listen 127.0.0.1:0
    wait_until grep '^seed ' "$work/copied/peers"
    stop copied other
    mkdir copied
    cp "$work/copied/peers" copied
}

record_cluster_command() {
    launch local cluster --servers 1 --data local
    wait_until grep 'http://' "$work/local.log"
    client["local"]=$(grep -oP -m1 'redis-cli -p \K\d+' "$work/local.log")
    http["local"]=$(grep -oP -m1 'http://127\.0\.0\.1:\K\d+' "$work/local.log")
    wait_until status local -e '.role == "leader"'
    write local l
    store local l >"$content/local.txt"
    stop local
    # Each start writes these again.
    rm local/n1.toml local/n1.log
}

# A server that has lost its disk violates a property.
record_wiped_server() {
    for _ in 1 2; do
        serve_alone wiped --init --data "$(mktemp -dp "$work")" --record wiped
        send wiped 'SET key value' >/dev/null
        stop wiped
    done
}

record_entries() {
    mkdir "$content/entries"
    for directory in single restored local/n1 cluster/*; do
        "$quorate" log "$directory" | grep '^ \{13\}' >"$content/entries/${directory/\//-}.txt"
    done
}

# Settings and credentials -----------------------------------------------------------------------

# This server also answers the commands that take an HTTP address.
record_switches() {
    cat >switches.toml <<'END'
# The keys whose options take no value.
init-if-empty = true
hold-version = true
insecure = true
END
    launch switched serve --config switches.toml --id 1 --cluster test --data "$work/switched" \
        --peer-listen 127.0.0.1:0 --client-listen 127.0.0.1:0
    await switched
    wait_until curl -sf "http://127.0.0.1:${http[switched]}/readyz"
    send switched 'SET key value' >/dev/null
    for command in health 'health --live' status; do
        read -ra words <<<"$command"
        run "${words[@]}" --at "127.0.0.1:${http[switched]}" | sed 's/ --at .*//'
    done >"$surface/probes.txt"
    stop switched
}

record_settings() {
    "$quorate" certificates --cluster test credentials 1=127.0.0.1 >&2
    printf '# The password is "secret".\n\nreader read %s\n' \
        "$(printf secret | sha256sum | cut -d' ' -f1)" >>credentials/n1/users
    cat >settings.toml <<'END'
# Every key except those of joining.toml and switches.toml.
id = 1
data = "configured"
cluster = "test"
peer = []
peer-listen = "127.0.0.1:0"
client-listen = "127.0.0.1:0"
http-listen = "127.0.0.1:0"
peer-advertise = "localhost"
client-advertise = "127.0.0.1"
http-advertise = "localhost:8080"
credentials = "credentials/n1"
log-format = "json"
log-level = "info"
heartbeat = "20ms"
election-min = "100ms"
election-max = "200ms"
request-timeout = "1m"
max-log-bytes = "1G"
segment-bytes = 65536
scrub-interval = "12h"
record = "configured-recordings"
record-bytes = "64M"
max-memory = "3M"
max-clients = 77
max-pipeline = 55
max-key-bytes = "1K"
max-value-bytes = "2K"
max-input-bytes = "1.5 MiB"
max-output-bytes = "3K"
output-timeout = "7s"
scripts = "off"
END
    # Fails if the release has a key that these files lack.
    diff <(grep -ohP '^[a-z-]+' {settings,joining,switches}.toml | sort) <(
        "$quorate" serve --help | sed '1,/^Settings/d' | grep -oP '^ {6}--\K[a-z-]+' | sort
    )
    launch configured serve --config settings.toml --init
    await configured
    wait_until curl -sf "http://127.0.0.1:${http[configured]}/readyz"
    {
        replies configured <<END
AUTH operator $(cat credentials/operator/password); SET key value
AUTH reader secret; GET key
END
        shapes configured <<<'GET key'$'\n''AUTH reader wrong'
        errors configured "AUTH operator $(cat credentials/operator/password); EVAL return 0"
        echo '$ AUTH reader secret; INFO health'
        send configured 'AUTH reader secret; INFO health' | grep -oP '^\w+_expiry(?=:)' |
            sed 's/^/field /'
        # Servers of two releases compare these digests, so their values must stay.
        local health
        health="AUTH operator $(cat credentials/operator/password); INFO health"
        echo "\$ $health"
        send configured "$health" | grep -oP '^users_(full_)?digest:\w+' | sed 's/^/word /'
        send configured 'AUTH reader secret; CONFIG GET *' | tr -d '\r' | grep -v '^[*$+]' |
            sed -n 'p;n' | sed 's/^/AUTH reader secret; CONFIG GET /' | replies configured
    } >"$content/settings.txt"
    stop configured
    # The test renews the certificates, so that they never expire.
    rm -r configured configured-recordings credentials/*/tls.key
    # `certificates` must refuse to replace a CA whose key is missing.
    mkdir -p keyless/authority
    cp credentials/authority/ca.crt keyless/authority
    # It must also refuse a CA that has signed none of the earlier certificates.
    "$quorate" certificates --cluster test "$work/foreign" 1=127.0.0.1 >&2
    mkdir -p foreign/n1
    cp "$work/foreign/n1/tls.crt" foreign/n1
    cp -r credentials/authority foreign
}

# The small cluster ------------------------------------------------------------------------------

# start_thin ID...: starts servers at the default addresses.
start_thin() {
    for id in "$@"; do
        "$thin" run "n$id.log" "n$id.trace" >>"$work/thin$id.log" 2>&1 &
        pid[thin$id]=$!
    done
}

# ask_thin ID COMMAND...
ask_thin() {
    "$client_of_thin" "127.0.0.1:700$1" "${@:2}"
}

# Prints the term, the vote and the last index in the file of each server.
thin_states() {
    for file in n?.log; do
        tail -n 1 "$file" | cut -d ' ' -f 2- |
            jq -r '"\(.term) \(.voted_for) \(.truncate_to + (.entries | length))"' | sed "s/^/$file /"
    done
}

thin_logs_are_equally_long() {
    [[ $(thin_states | cut -d ' ' -f 2,4 | sort -u | wc -l) == 1 ]]
}

# The files have a host name, several terms, each kind of write, and a follower that had to catch up.
record_small_cluster() {
    mkdir small_cluster
    cd small_cluster
    "$thin" init n1.log=127.0.0.1:7101,127.0.0.1:7001 n2.log=127.0.0.1:7102,127.0.0.1:7002 \
        n3.log=localhost:7103,localhost:7003
    {
        start_thin 1 2 3
        ask_thin 1 set plain old
        ask_thin 1 set 'ü"\' '{日本}'
        stop thin1 thin2 thin3
        start_thin 2 3
        ask_thin 2 set swapped old
        ask_thin 2 cas swapped old new
        ask_thin 2 cas plain other wrong
        ask_thin 2 cas missing old wrong
        start_thin 1
    } >&2
    for key in plain 'ü"\' swapped missing; do
        printf '%s %s\n' "$key" "$(ask_thin 2 get "$key")"
    done >"$content/small_cluster_store.txt"
    wait_until thin_logs_are_equally_long
    stop thin1 thin2 thin3
    thin_states >"$content/small_cluster_states.txt"
    for id in 1 2 3; do echo '{"event":"end"}' >>"n$id.trace"; done
    cd ..
}

# Files of the checker ---------------------------------------------------------------------------

# The tests repeat these commands without optimisation, so each one is as small as its purpose allows.
safe_check=(check small --servers 1 --refinement yes)
unsafe_check=(check small --servers 2 --elections 2 --crashes 0 --commands 0 --wipes 1 --property VoteOnce)
own_check=(check small --servers 2 --crashes 0 --commands 0 --invariant properties/false.tla)
tiny_check=(check small --servers 1 --crashes 0 --commands 0)
live_check=(check small --servers 2 --crashes 0 --commands 0 --invariant liveness/false.tla)
mapped=(--invariant specification/Spec.cfg --mapping specification/mapping.tla)
unsafe_simulation=(simulate --seed 3 --faults 'loss,wipes' --steps 50000)
short_seeds=(simulate-servers --servers 3 --clients 2 --rate 10 --duration 1s --audit no)

# People and other programs write these files, and the release reads them.
write_properties() {
    mkdir properties
    cat >properties/true.tla <<'END'
\* An invariant, a property of steps, and an implication whose premise is never true.
OneLeader == \A i, j \in Server :
    (state[i] = Leader /\ state[j] = Leader /\ currentTerm[i] = currentTerm[j]) => i = j
CommitGrows(i) == restarted \/ commitIndex'[i] >= commitIndex[i]
Vacuous == \A i \in Server : currentTerm[i] > 1000 => Len(log[i]) = 0
END
    cat >properties/false.tla <<'END'
(* False on purpose. *)
NoCommit == \A i \in Server : commitIndex[i] = 0
END
}

write_step_formulas() {
    mkdir steps
    cat >steps/true.tla <<'END'
\* Each name that only a formula about a step can read.
SentByActor(i) == \A m \in sent : m.msource = actor
ReceivedByActor(i) == \A m \in received : m.mdest = actor
NoRead(i) == ReadServed \notin replies
END
    cat >steps/leader.tla <<'END'
\* The leader that a server knows.
LeaderKnowsItself(i) == state'[i] = Leader => leader'[i] = i
END
    cat >steps/false.tla <<'END'
\* False on purpose.
NoRequest(i) == \A m \in sent : m.mtype # RequestVoteRequest
END
    cat >steps/own_names.tla <<'END'
\* A definition of the user hides the built-in name.
sent(i) == Len(log[i])
ShortLogs == \A i \in Server : sent(i) < 1000
END
}

write_liveness() {
    mkdir -p liveness scenarios
    cat >liveness/true.tla <<'END'
\* Each temporal form.
Led == \E i \in Server : state[i] = Leader
StaysLed == <>[]Led
OftenLed == []<>Led
CandidateWins == (\E i \in Server : state[i] = Candidate) ~> Led
END
    cat >liveness/false.tla <<'END'
\* False on purpose.
AllLead == []<>(\A i \in Server : state[i] = Leader)
END
    cat >scenarios/calm.txt <<'END'
# The lasting faults of a calm network.
scenario version=3
setting servers=5 network=faulty
calm down={n4} hung={n5}
end
END
    # The search of all orders takes seconds with five servers.
    printf '%s\n' 'scenario version=3' 'setting servers=2 network=faulty' 'calm order=any' end \
        >scenarios/any_order.txt
    cat >scenarios/star.txt <<'END'
# Only n1 has links to a quorum.
scenario version=3
setting servers=4 network=faulty
cut n2>n3
cut n3>n2
cut n2>n4
cut n4>n2
cut n3>n4
cut n4>n3
calm
end
END
    # Each field of version 4 may stand alone. The release itself saves a loop with both.
    local field
    for field in pre_vote leader_timeouts; do
        printf '%s\n' 'scenario version=4' 'setting servers=2 network=faulty' "calm $field=no" end \
            >"scenarios/no_$field.txt"
    done
    # The candidate's write is still pending at the end.
    printf '%s\n' 'scenario version=3' 'setting servers=2 network=faulty' 'election_timeout n1' \
        calm end >scenarios/outstanding.txt
}

# The second snapshot ends inside the first.
write_late_compaction() {
    printf '%s\n' 'scenario version=1' 'setting servers=2 network=faulty' 'elect n1 {n2}' \
        'propose n1 r1' settle 'compact n1 2' 'compact n1 1' end >scenarios/late_compaction.txt
}

write_specification() {
    mkdir specification
    cat >specification/Base.tla <<'END'
---- MODULE Base ----
EXTENDS Naturals
CONSTANTS Servers, Primary, Observer, MaxTerm
VARIABLES state, currentTerm, inbox
Init == inbox = {}
Next == inbox' = inbox
====
END
    cat >specification/Spec.tla <<'END'
---- MODULE Spec ----
EXTENDS Base
Bounded == \A s \in Servers : currentTerm[s] <= MaxTerm /\ state[s] # Observer
TermGrows == [][\A s \in Servers : currentTerm'[s] >= currentTerm[s]]_currentTerm
Vacuous == \A s \in Servers : currentTerm[s] > MaxTerm => state[s] = "Follower"
NoPrimary == \A s \in Servers : state[s] # Primary
NoMail == inbox = {}
====
END
    printf '%s\n' 'Servers == Server' 'Primary == Leader' 'Observer == OtherRole(1)' \
        >specification/mapping.tla
    local name properties
    while read -r name properties; do
        printf '%s\n' 'INIT Init' 'NEXT Next' 'CONSTANT MaxTerm = 9' "$properties" \
            >"specification/$name.cfg"
        [[ $name == Spec ]] || printf '%s\n' "---- MODULE $name ----" 'EXTENDS Spec' '====' \
            >"specification/$name.tla"
    done <<'END'
Spec INVARIANTS Bounded Vacuous PROPERTY TermGrows
Violated INVARIANT NoPrimary
Unchecked INVARIANTS Bounded NoMail
END
}

# Version 2, with both kinds of membership changes. In each, b replaces a by joint consensus.
write_traces_with_changes() {
    cat >traces/append.ndjson <<'END'
{"format":"raft-trace","version":2,"changes":"append","voters":["a"]}
{"server":"a","event":"state","term":1,"vote":"a","role":"candidate","commit":0}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":0,"keep":0,"entries":[{"term":1}]}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1,"keep":1,"entries":[{"term":1,"configuration":{"voters":["b"],"outgoing":["a"],"learners":["c"]}}]}
{"server":"a","event":"sync"}
{"server":"b","event":"state","term":1,"vote":null,"role":"follower","commit":1,"keep":0,"entries":[{"term":1},{"term":1,"configuration":{"voters":["b"],"outgoing":["a"],"learners":["c"]}}]}
{"server":"b","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":2}
{"event":"end"}
END
    cat >traces/apply.ndjson <<'END'
{"format":"raft-trace","version":2,"changes":"apply","voters":["a"]}
{"server":"a","event":"state","term":1,"vote":"a","role":"candidate","commit":0}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":0,"keep":0,"entries":[{"term":1}]}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1,"configuration":{"voters":["b"],"outgoing":["a"],"learners":["c"]}}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1,"keep":1,"entries":[{"term":1,"value":"x=1"}]}
{"server":"b","event":"state","term":1,"vote":null,"role":"follower","commit":1,"keep":0,"entries":[{"term":1},{"term":1,"value":"x=1"}],"configuration":{"voters":[]}}
{"server":"b","event":"sync"}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":2}
{"event":"end"}
END
    # These commit before the new voter has synced, and before the outgoing one has.
    sed 10d traces/append.ndjson >traces/append_early.ndjson
    sed 11d traces/apply.ndjson >traces/apply_early.ndjson
    # The same violation, with the names of etcd and raft-rs for the outgoing voters.
    sed s/outgoing/voters_outgoing/ traces/apply_early.ndjson >traces/snake_case.ndjson
    sed s/outgoing/votersOutgoing/ traces/apply_early.ndjson >traces/camel_case.ndjson
    # The safe design in which an only voter commits the addition of a second one alone.
    sed '9,10d; s/"voters":\["b"\][^}]*/"voters":["a","b"]/' traces/append.ndjson \
        >traces/second_voter.ndjson
    # A leader that begins its term by repeating the configuration, as NuRaft does.
    sed 's/\[{"term":1}/[{"term":1,"configuration":{"voters":["a"]}}/' traces/append.ndjson \
        >traces/repeated_configuration.ndjson
}

write_traces() {
    mkdir traces
    cat >traces/whole.ndjson <<'END'
{"format":"raft-trace","version":1,"voters":["a","b"],"learners":[3],"entries":[{"term":1}]}
{"server":"a","event":"state","term":2,"vote":"a","role":"candidate","commit":1,"seq":1}
{"server":"a","event":"sync","seq":1}
{"server":"b","event":"state","term":"2","vote":"a","role":"follower","commit":1,"time":"ignored"}
{"server":"b","event":"sync"}
{"server":"b","event":"send","type":"vote","term":2,"to":"a"}
{"server":"a","event":"state","term":2,"vote":"a","role":"leader","commit":1,"seq":2,"keep":1,"entries":[{"term":2,"value":"x=1"}]}
{"server":"a","event":"sync","seq":2}
{"server":"b","event":"state","term":2,"vote":"a","role":"follower","commit":1,"keep":1,"entries":[{"term":2,"value":"x=1"}]}
{"server":"b","event":"sync"}
{"server":"b","event":"send","type":"ack","term":2,"index":2}
{"server":"a","event":"state","term":2,"vote":"a","role":"leader","commit":2,"seq":3}
{"server":"a","event":"apply","index":2,"entry":{"term":2,"value":"x=1"}}
{"server":"b","event":"restart","term":2,"vote":"a","role":"follower","commit":0,"keep":0,"entries":[{"term":1},{"term":2,"value":"x=1"}]}
{"server":3,"event":"state","term":2,"vote":null,"role":"follower","commit":2,"snapshot":{"index":2,"term":2},"entries":[]}
{"server":3,"event":"sync"}
{"event":"end"}
END
    sed 10d traces/whole.ndjson >traces/early_ack.ndjson
    for server in a b 3; do
        sed -En "1p; /\"server\":\"?$server/p; \$p" traces/whole.ndjson >"traces/$server.ndjson"
    done
    sed '2,$d' traces/b.ndjson >traces/b_cut.ndjson
    # A restarted process repeats the header.
    sed '1h; /"restart"/{x;G}' traces/whole.ndjson >traces/repeated_header.ndjson
    # The follower stores the string "1" in place of the leader's number.
    sed '/"server":"a"/s/"x=1"/1/; s/"x=1"/"1"/' traces/whole.ndjson >traces/quoted_value.ndjson
    # Version 1 has no membership changes.
    sed 's/"value":"x=1"/"configuration":{"voters":["a"]}/' traces/whole.ndjson \
        >traces/change_in_version_1.ndjson
}

# trace NAME 'EVENT; EVENT'...: writes a trace of a, b and c. An event is `SERVER sync`, or
# `SERVER ROLE TERM VOTE COMMIT [KEEP TERM_OF_ENTRY...]`.
trace() {
    {
        echo '{"format":"raft-trace","version":1,"voters":["a","b","c"]}'
        printf '%s\n' "${@:2}" | jq -Rc 'split("; ")[] | split(" ") | map(tonumber? // .) |
            {server: .[0]} + if length == 2 then {event: .[1]} else
                {event: "state", role: .[1], term: .[2], vote: .[3], commit: .[4]} +
                if length > 5 then {keep: .[5], entries: [{term: .[6:][]}]} else {} end
            end | if .vote == "-" then .vote = null else . end'
        echo '{"event":"end"}'
    } >"traces/$1.ndjson"
}

# The five safe designs that need no membership change, a violation with harm, and a warning.
write_traces_of_designs() {
    local first='a candidate 1 a 0; a sync; b follower 1 a 0; b sync; a leader 1 a 0 0 1; a sync'
    local second='c candidate 2 c 0; c sync; b follower 2 c 0; b sync; c leader 2 c 0'
    trace split_vote 'a candidate 1 - 0; a sync' "$first"
    trace early_request 'a candidate 1 a 0; b follower 1 a 0; b sync; a sync; a leader 1 a 0'
    trace lone_truncation "$first" "$second" 'a follower 2 - 0 0; a sync'
    trace leader_as_vote "$first" "$second" 'a follower 2 c 0; a sync'
    trace older_commit "$first" 'b follower 1 a 0 0 1; b sync; c follower 1 - 0 0 1; c sync' \
        "$second" 'a follower 2 - 0; a sync; c leader 2 c 1'
    trace two_leaders "$first" 'c candidate 1 c 0; c sync; c leader 1 c 0'
    sed s/value/command/ traces/whole.ndjson >traces/ignored_field.ndjson
}

write_histories() {
    mkdir histories
    cat >histories/stale.edn <<'END'
; The read misses the second write.
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :cas, :value [3 4]}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok, :f :write, :value 2}
{:process 1, :type :info, :f :cas, :value nil}
{:process 3, :type :invoke, :f :write, :value 1}
{:process 3, :type :fail, :f :write, :value 1}
{:process 2, :type :invoke, :f :read, :value nil}
{:process 2, :type :ok, :f :read, :value 1}
END
    cat >histories/store.json <<'END'
{"process": 0, "type": "invoke", "f": "put", "key": "k", "value": "a"}
{"process": 1, "type": "invoke", "f": "append", "key": "k", "value": "b"}
{"process": 0, "type": "ok", "f": "put", "key": "k", "value": "a"}
{"process": 1, "type": "ok", "f": "append", "key": "k", "value": "b"}
{"process": 0, "type": "invoke", "f": "get", "key": "k", "value": null}
{"process": 0, "type": "ok", "f": "get", "key": "k", "value": "ab"}
{"process": 1, "type": "invoke", "f": "delete", "key": "other", "value": null}
{"process": 1, "type": "ok", "f": "delete", "key": "other", "value": null}
END
    cat >histories/late.edn <<'END'
; The client logs some arguments only when an operation ends.
{:process 0, :type :invoke, :f :write, :value nil}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :cas, :value [1 nil]}
{:process 0, :type :ok, :f :cas, :value [1 2]}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 2}
END
    cat >histories/late_info.edn <<'END'
; Only the line `info` has the argument of a write whose outcome is unknown.
{:process 0, :type :invoke, :f :write, :value nil}
{:process 0, :type :info, :f :write, :value 1}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 1}
END
    cat >histories/jepsen.log <<'END'
INFO jepsen.util - 0 :invoke :cas [1 2]
INFO jepsen.util - :nemesis :info :start nil
INFO jepsen.util - 0 :ok :cas [1 2]
END
    cat >ambiguous_cas.edn <<'END'
; This history is refused, because its `cas` may have succeeded or failed.
{:process 0, :type :invoke, :f :cas, :value [1 2]}
{:process 0, :type :ok, :f :cas, :value {:swapped false}}
END
}

record_checker_files() {
    mkdir -p scenarios checkpoints
    {
        run "${unsafe_check[@]}" --threads 1 --save scenarios/counterexample.txt
        run "${unsafe_simulation[@]}" --threads 1 --save scenarios/failure.txt
        run "${own_check[@]}" --threads 1 --save scenarios/property.txt
        run "${live_check[@]}" --convergence down --threads 1 --save scenarios/loop.txt
        run "${live_check[@]}" --convergence down --pre-vote no --leader-timeouts no --threads 1 \
            --save scenarios/loop_of_version_4.txt
        run "${tiny_check[@]}" "${mapped[@]/Spec.cfg/Violated.cfg}" --threads 1 \
            --save scenarios/specification.txt
        run show snapshot_installed --save scenarios/goal.txt
        run check pair --coverage check.json
        run simulate --steps 5000 --coverage simulate.json
        run "${short_seeds[@]}" --seeds 2 --progress progress.json
        run check pair --threads 1 --state-limit 1 --checkpoint checkpoints/memory
        run check pair --threads 1 --state-limit 1 --checkpoint checkpoints/disk --search disk
    } >&2
    mkdir "$content/scenarios"
    for file in scenarios/*; do
        run replay "$file" --verbose
        sed '/^end$/q' "$work/output" >"$content/$file"
    done >"$content/replays.txt"
}

# Runs on a copy, because some commands change their files.
record_reports_of_files() (
    cp -r "$files" "$work/copy"
    cd "$work/copy"
    for directory in recordings wiped; do
        values audit "$directory"
    done >"$content/recordings.txt"
    {
        for name in whole early_ack append append_early apply apply_early {snake,camel}_case \
            split_vote early_request lone_truncation leader_as_vote older_commit two_leaders \
            second_voter repeated_header repeated_configuration quoted_value; do
            values audit --trace "traces/$name.ndjson"
        done
        values audit --trace traces/{a,b,3}.ndjson
        values audit --trace small_cluster/n{1,2,3}.trace
    } >"$content/traces.txt"
    {
        for file in histories/*; do
            case $file in
            histories/late*) values history "$file" --late-arguments ;;
            *) values history "$file" ;;
            esac
        done
        values history histories/jepsen.log --object register --initial 1
    } >"$content/histories.txt"
    for file in properties/*; do
        values audit --trace traces/whole.ndjson --invariant "$file"
        run replay scenarios/property.txt --invariant "$file"
        verdicts "${safe_check[@]}" --invariant "$file"
    done >"$content/properties.txt"
    {
        verdicts "${tiny_check[@]}" --invariant liveness/true.tla
        for file in steps/*; do
            verdicts check small --servers 2 --crashes 0 --commands 0 --invariant "$file"
        done
        for name in Spec Violated Unchecked; do
            verdicts "${tiny_check[@]}" "${mapped[@]/Spec.cfg/$name.cfg}"
        done
    } >>"$content/properties.txt"
    for names in check.json simulate.json 'check.json simulate.json'; do
        read -ra names_of_files <<<"$names"
        run coverage "${names_of_files[@]}" --format json
        jq '{runs, compared, happened}' "$work/output" | json_members
    done >"$content/coverage.txt"
    {
        run "${safe_check[@]}" --coverage simulate.json --format json
        jq '{coverage: (.coverage | {runs, compared, happened})}' "$work/output" | json_members
    } >>"$content/coverage.txt"
    {
        run "${short_seeds[@]}" --seeds 2 --progress progress.json --format json
        jq 'del(.seconds)' "$work/output" | json_values
        run "${short_seeds[@]}" --seeds 3 --progress progress.json --format json
        jq '{runs, next_seed}' "$work/output" | json_values
    } >"$content/progress.txt"
)

# The surface ------------------------------------------------------------------------------------

# accepts ARGUMENT...: the parser checks the arguments before it sees --help.
accepts() {
    "$quorate" "$@" --help >/dev/null 2>&1
}

# Prints the values that the error on standard input lists.
listed_values() {
    sed -En 's/.*expected one of ([^;]*);.*/\1/p' | tr -d , | tr ' ' '\n'
}

# Prints the values that the parser expects. The help hides long lists.
expected_values() {
    { "$quorate" "$@" --help 2>&1 >/dev/null || true; } | listed_values
}

# options SUBCOMMAND...: prints each option with every listed value, or else with one example.
options() {
    local short long value values
    "$quorate" "$@" --help |
        sed -En 's/^  ((-\w), |    )(--[a-z-]+)( (\[?<[^>]*>)[].]*)?( .*)?$/\2:\3:\5/p' |
        while IFS=: read -r short long value; do
            [[ $long == --help ]] && continue
            [[ -z $short ]] || echo "$short"
            [[ -n $value ]] || { echo "$long" && continue; }
            # A value in brackets is optional.
            [[ $value != \[* ]] || echo "$long"
            values=$(expected_values "$@" "$long=?")
            if [[ -n $values ]]; then
                for value in $values; do echo "$long=$value"; done
                continue
            fi
            case $value in
            '<TIME>') values=5s ;;
            '<SIZE>') values='1M auto' ;;
            '<ADDRESS>' | '<HOST'*) values=127.0.0.1:1 ;;
            '[<FAULTS>') values='none down hung two-way one-way down,hung' ;;
            '<TIME|no>') values='5s no' ;;
            '<ID='*) values=2=127.0.0.1:1,127.0.0.1:2 ;;
            '<N|'*) values="1 ${value:3:-1}" ;;
            '<LIST>') values='all none 1,2 3,8-12 crashes loss duplication partitions hanging-disks
                changes wipes' ;;
            *) values=1 ;;
            esac
            for value in $values; do
                if accepts "$@" "$long=$value"; then echo "$long=$value"; fi
            done | grep . || { echo "no example for: $* $long" >&2 && exit 1; }
        done
}

# operands SUBCOMMAND...
operands() {
    case $* in
    check | list | show | completions) expected_values "$1" '?' ;;
    explore) echo pair http://127.0.0.1:1 ;;
    audit | coverage | restore) echo first second ;;
    history | log | man | prove | replay | snapshot) echo path ;;
    backup) echo 1 path ;;
    certificates) echo path 1=host,127.0.0.1 2=host ;;
    health | reset-time | status | transfer | 'member promote' | 'member remove') echo 1 ;;
    'member add' | 'member move') echo 4=127.0.0.1:1 ;;
    'member replace') echo 3 4=127.0.0.1:1 ;;
    esac
}

subcommands() {
    "$quorate" "$@" --help | sed -En '/^[A-Z][a-z ]*:$/,/^$/{
        /^  help /d
        s/^  ([a-z][a-z-]*) .*/\1/p
    }'
}

# command_line SUBCOMMAND...
command_line() {
    echo "\$ $*"
    options "$@"
    operands "$@"
    for subcommand in $(subcommands "$@"); do command_line "$@" "$subcommand"; done
}

# Checks each property alone. The parser accepts any name, so only a search shows that one is known.
check_each_property() {
    local name needed
    for name in $("$quorate" check small --property '?' 2>&1 | listed_values); do
        case $name in
        Refinement | Coupling) needed=(--refinement yes) ;;
        Formulas) needed=(--refinement yes --formulas) ;;
        *) needed=() ;;
        esac
        run "${tiny_check[@]}" "${needed[@]}" --property "$name"
        # A refused command line would record nothing about the property.
        grep -qE '^(EXHAUSTED|INCOMPLETE)' "$work/output"
    done
}

record_command_line() {
    for subcommand in $(subcommands); do
        command_line "$subcommand"
    done >"$surface/command_line.txt"
    {
        run --help
        sed -En 's/^  ([0-9]+) .*/name \1/p' "$work/output"
        run --version
        run version
        run help check
        run list
        sed -En 's/^  ([^ ]+) .*/name \1/p' "$work/output"
        run list stories
        sed -En 's/^  ([^ ]+) .*/name \1/p' "$work/output"
        run "${safe_check[@]}"
        run check pair --state-limit 1
        run "${unsafe_check[@]}"
        run "${tiny_check[@]}" --search product
        run "${tiny_check[@]}" --voters 2
        run "${tiny_check[@]}" --max-log 1 --changes 1
        check_each_property
        run check no-such-model
        run replay check.json
        run replay no-such-file
        run check pair --save no-such-folder/file
        run certificates --cluster test keyless 1=127.0.0.1
        run certificates --cluster test foreign 1=127.0.0.1
        run log single
        run snapshot backup
        run snapshot check.json
        run replay figure-8
        run show failover
        run show leader_elected --servers 2 --threads 1
        run show --from scenarios/late_compaction.txt --until 'Len(committed)>2'
        run show --from scenarios/late_compaction.txt --crashes 0 --until 'Len(committed)>2'
        run show --from scenarios/no_pre_vote.txt --until FALSE
        run show --from scenarios/outstanding.txt --until FALSE
        run show --model single --until 'leaders#{}'
        run show --model pair --until 'received#{}'
        run "${safe_check[@]}" --invariant check.json
        run audit --trace traces/whole.ndjson
        run audit --trace traces/early_ack.ndjson
        run audit --trace traces/change_in_version_1.ndjson
        run audit --trace check.json
        run history histories/store.json
        run history histories/stale.edn
        run history ambiguous_cas.edn
        run prove --solver z3
        run prove --mutation vote_twice
        run prove --mutation vote_for_nobody
    } >"$surface/verdicts.txt"
    rm until.txt
}

record_reports() (
    cd "$work/copy"
    {
        report "${safe_check[@]}" --validate --coverage new.json
        report "${safe_check[@]}" --formulas --invariant properties/true.tla
        report "${safe_check[@]}" --search disk --threads 1
        report check small --servers 2 --crashes 0 --search covering --threads 1
        report "${tiny_check[@]}" --search stateright --threads 1
        report "${tiny_check[@]}" --search product --threads 1
        report "${own_check[@]}" --threads 1
        report check small --servers 1 --wipes 1 --threads 1
        report check pair --threads 1
        report check pair --state-limit 1 --threads 1 | grep -vF '[]'
        report check quorum-without-leader
        report "${tiny_check[@]}" --property ReadNeverStale --threads 1
        report check small --servers 1 --crashes 0 --commands 3 --max-log 2 --threads 1
        report "${unsafe_check[@]}" --threads 1
        report "${tiny_check[@]}" --convergence --message-order any --threads 1
        report "${tiny_check[@]}" --convergence --threads 1
        report "${tiny_check[@]}" --convergence --pre-vote no --leader-timeouts no --threads 1
        report "${tiny_check[@]}" --max-log 1 --changes 1 --threads 1
        report "${tiny_check[@]}" "${mapped[@]}" --threads 1
        report "${tiny_check[@]}" --reads 1 --leader-timeouts ordered --property RequestsKept \
            --without symmetry,dead-fields,dead-messages --threads 1
        report "${tiny_check[@]}" --invariant properties/false.tla --continue --threads 1
        report simulate --steps 200 --episode 100 --formulas --threads 1 --coverage new.json \
            --voters 3 --invariant properties/true.tla
        report simulate --steps 200 --property end-to-end --threads 1
        report simulate --steps 200 --rare-inputs --threads 1
        report "${unsafe_simulation[@]}" --threads 1
        report inductive --states 5 --threads 1
        report inductive --without ack_seen --states 2000 --threads 1
        report "${short_seeds[@]}" --seeds 1
        report audit recordings --invariant properties/true.tla
        report audit wiped
        report audit --trace traces/{a,b_cut,3}.ndjson
        report audit --trace traces/early_ack.ndjson
        for name in split_vote two_leaders ignored_field; do
            report audit --trace "traces/$name.ndjson"
        done
        report history histories/stale.edn
        report coverage check.json
    } >"$surface/reports.txt"
    for source in 'replay scenarios/property.txt' 'replay scenarios/loop.txt' 'audit wiped'; do
        read -ra words <<<"$source"
        run "${words[@]}" --itf run.json
        json_types <run.json
        jq '{vars}' run.json | json_members
        run "${words[@]}" --last 3 --mermaid run.mmd
        sed -En 's/^ *((sequenceDiagram|participant).*)/line \1/p' run.mmd
    done >"$surface/exports.txt"
)

# scripts NAME: prints the replies to each command for scripts, and uses each name that Lua offers.
scripts() {
    local sha1
    sha1=$(printf 'return 1' | sha1sum | cut -d' ' -f1)
    replies "$1" <<END
SCRIPT LOAD "return 1"; SCRIPT EXISTS $sha1; EVALSHA $sha1 0
SCRIPT FLUSH; SCRIPT FLUSH ASYNC; SCRIPT FLUSH SYNC; SCRIPT EXISTS $sha1
EVAL "return {KEYS[1], ARGV[1], 3.7, true, false, {1}, nil, 2}" 1 k a
EVAL "return {redis.call('SET', KEYS[1], 1), redis.call('INCR', KEYS[1])}" 1 k; GET k
EVAL "redis.call('DEL', KEYS[1]) return redis.error_reply('OWN text')" 1 k; GET k
EVAL "return {type(redis.pcall('INCRBY', KEYS[1], 'x').err), redis.status_reply('FINE')}" 1 k
EVAL "return {redis.replicate_commands(), redis.call('SELECT', 0), #redis.call('TIME')}" 0
EVAL "return {assert(1), select(2, 1, 2), tonumber('3'), tostring(1 / 3), unpack({4, 5})}" 0
EVAL "return {type(error), type(ipairs), type(next), type(pairs), type(pcall), 10 / 2 .. ''}" 0
EVAL "return {string.byte('a'), string.char(98), string.format('%d', 3), string.len('ab')}" 0
EVAL "return {string.lower('A'), string.rep('a', 2), string.sub('ab', 2), string.upper('a')}" 0
EVAL "local t = {1, 2} table.insert(t, 3) return {table.remove(t, 1), table.concat(t)}" 0
EVAL "return {table.getn({1}), table.unpack({2, 3})}" 0
EVAL "return {math.abs(-1), math.ceil(1.5), math.floor(1.5), math.fmod(5, 3)}" 0
EVAL "return {math.max(1, 2), math.min(1, math.huge), math.pow(2, 3), math.sqrt(9)}" 0
EVAL "return {redis.sha1hex('a'), tostring(math.pi), math.max('9', '10')}" 0
EVAL "return redis.call('MSETNX', KEYS[1], 'abc', KEYS[2], 'd')" 2 old new; MGET old new
EVAL "return redis.call('RENAME', KEYS[1], KEYS[2])" 2 old new; MGET old new
EVAL "return redis.call('GETRANGE', KEYS[1], 1, -1)" 1 new
END
    shapes "$1" <<<"EVALSHA $sha1 0"
}

record_redis_commands() {
    serve_alone redis --init --data "$work/redis"
    wait_until curl -sf "http://127.0.0.1:${http[redis]}/readyz"
    {
        replies redis <<'END'
PING; PING text; ECHO text; SELECT 0; READONLY; READWRITE; RESET
SET k 1; GET k; STRLEN k; EXISTS k other; GETSET k 2; SETNX k 3; APPEND k 0
INCR k; INCRBY k 5; DECR k; DECRBY k 2
DBSIZE; KEYS k*; SCAN 0; SCAN 0 MATCH k* COUNT 10 TYPE string
MSET a 1 b 2; MGET a b c; DEL a c; DELEX b IFEQ 1; DELEX b
SET k 1 NX; SET k 2 XX GET; SET k 3 IFEQ 2
SET k 1 EX 1000; SET k 1 PX 1000000; SET k 1 PXAT 4102444800001; SET k 2 KEEPTTL; PEXPIRETIME k
SET k 1 EXAT 4102444800; EXPIRETIME k; PERSIST k; TTL k; PTTL k
SETEX k 1000 1; PSETEX k 1000000 2
EXPIRE k 2000 NX; EXPIRE k 2000 XX; PEXPIRE k 3000000 GT; PEXPIRE k 1000000 LT
EXPIREAT k 4102444800; PEXPIREAT k 4102444800001
GETEX k; GETEX k EX 1000; GETEX k PX 1000000; GETEX k EXAT 4102444800
GETEX k PXAT 4102444800001; GETEX k PERSIST
CLIENT SETNAME me; CLIENT GETNAME; CLIENT SETINFO LIB-NAME a; CLIENT SETINFO LIB-VER 1
CLIENT NO-EVICT on; CLIENT NO-TOUCH off
MULTI; DISCARD
MSET a 1 b 2; TYPE a; TYPE c; GETDEL a; GETDEL a; UNLINK a b
MULTI; SET k 1; INCR k; GET k; TYPE k; PING; EXEC
MULTI; GET k; EXEC; MULTI; EXEC
WATCH k a; MULTI; INCR k; EXEC
WATCH k; INCR k; MULTI; INCR k; EXEC
WATCH k; INCR k; UNWATCH; MULTI; INCR k; EXEC
MULTI; FLUSHDB; DBSIZE; EXEC; FLUSHDB; FLUSHDB ASYNC; FLUSHDB SYNC
SET k 1; FLUSHALL; DBSIZE; FLUSHALL ASYNC; FLUSHALL SYNC
WATCH k; SET k 1; DEL k; MULTI; INCR k; EXEC
WATCH k; WAITWATCH 1
WATCH k; SET k 1; WAITWATCH 60000; MULTI; DEL k; EXEC
SET k 1; GET k; INCR k; MGET k c; PING; MULTI; INCR k; EXEC; STRLEN k; TTL k; DEL k; EXISTS k
COMMAND GETKEYS MSET a 1 b 2
MEMBER ADD; MEMBER PROMOTE; MEMBER REPLACE; MEMBER REMOVE; MEMBER MOVE
END
        # "are:" is a word in the help, and no field.
        shapes redis <<'END' | grep -vx 'field are'
HELLO
HELLO 2 SETNAME me
HELLO 3
HELLO 4
HELLO 3 AUTH user password
AUTH user password
SESSION
ONCE 999 1 0 INCR k
CLIENT ID
CLIENT INFO
CLIENT LIST
CLIENT LIST TYPE normal
CLIENT LIST ID 999999
CLIENT HELP
CONFIG HELP
EXEC
DISCARD
EVAL script 0
WAITWATCH 1
RESETTIME
COMMAND
COMMAND INFO get
COMMAND DOCS get
COMMAND LIST
COMMAND HELP
COMMAND COUNT
CONFIG GET maxclients
SET counted-by-info 1
INFO
INFO quorate
INFO health
INFO restart
TIME
ROLE
MEMBER LIST
MEMBER PROMOTE 1
MEMBER REMOVE 1 IFLEARNER
TRANSFER 1
END
        errors redis 'MULTI; NO-SUCH-COMMAND; EXEC'
        scripts redis
    } >"$surface/redis.txt"
    # One server survives no failure, so `--check` fails.
    for command in status 'status --all' 'status --check' 'member list' 'transfer 1' \
        'member remove 1 --if-learner' reset-time "backup $work/new_backup"; do
        read -ra words <<<"$command"
        run "${words[@]}" --at "${client[redis]}" | sed "s/ --at .*//; s|$work/||"
    done >"$surface/operator.txt"
    stop redis
}

# Prints the type of each metric and the labels of each sample. Names of servers, bounds of buckets
# and the version vary.
metrics() {
    awk -F '[{}, ]' '
        /^# TYPE / { print "metric", $3, $4 }
        /^#/ { next }
        { print "sample", $1 }
        { for (i = 2; i < NF; i++) if ($i ~ /=/) print "label", $1, $i }
    ' | sed -E 's/ (le|peer|follower|id|version)=.*/ \1/' | sort -u
}

record_http() {
    local port
    mkdir "$work/http"
    bootstrap "$work/http" --log-format json --log-level debug
    send n1 'SET key value; GET key' >/dev/null
    {
        for path in / /healthz /readyz /no-such-page; do fetch "${http[n1]}" GET "$path"; done
        fetch "${http[n1]}" GET /status
        json_types <"$work/output"
        fetch "${http[n1]}" GET /metrics
        metrics <"$work/output"
        accept='*/*' fetch "${http[n1]}" GET /metrics
        metrics <"$work/output"
        for type in text/plain application/openmetrics-text; do
            accept=$type fetch "${http[n1]}" GET /metrics
        done
    } >"$surface/http.txt"
    for name in n1 n2; do
        echo "\$ $(status $name -r .role)"
        send $name 'INFO' | sed -En 's/^([a-z][a-z0-9_]*):.*/field \1/p'
    done >"$surface/info.txt"
    { echo '$ leader' && json_types <"$work/n1.log"; } >"$surface/log_lines.txt"

    launch explorer explore --port 0 "http://127.0.0.1:${http[n1]}"
    wait_until grep -F /live "$work/explorer.log"
    port=$(grep -oP -m1 ':\K\d+(?=/live)' "$work/explorer.log")
    mkdir -p requests scenarios
    printf '%s\n' leader_elected 'scenario version=1' 'setting servers=1 network=faulty' end \
        >requests/search.txt
    {
        fetch "$port" GET /
        fetch "$port" GET /live
        fetch "$port" GET /servers
        jq 'map({address, status: {}})' "$work/output" | json_types
        jq -c 'map({status, is_down: false})' "$work/output" >requests/servers.json
        fetch "$port" POST /servers requests/servers.json
        # A scenario that begins with the states of servers.
        jq -j . "$work/output" >scenarios/live.txt
        fetch "$port" POST /run scenarios/live.txt
        json_types <"$work/output"
        fetch "$port" POST /steps scenarios/live.txt
        json_types <"$work/output"
        fetch "$port" POST /search requests/search.txt
        fetch "$port" GET /search
        fetch "$port" DELETE /search
        # The counts are absent if the search has already found its goal.
        jq '{state, states: null, depth: null, random_runs: null, number}' "$work/output" |
            json_types
    } >"$surface/explorer.txt"
    stop explorer n3 n2 n1
}

# Lists the volume of each service in the Compose file. Each variable takes its default.
record_volumes() {
    sed -E 's/\$\{\w+:-([^}]*)\}/\1/g; s/[][{}":]/ /g' <<<"$compose" | awk '
        /^  [a-z]/ { key = $1 }
        /^    volumes/ { service[$2] = key }
        $2 == "name" { printf "$ %s\nvolume %s\n", service[key], $3 }
    ' >"$surface/volumes.txt"
}

# Segments end in preallocated zeros. Cuts them off, and lists the lengths.
trim_segments() {
    local file used
    find . -name '*.wal*' | sort | while read -r file; do
        echo "$(wc -c <"$file") ${file#./}"
        used=$({ cmp -l "$file" /dev/zero 2>/dev/null || true; } | awk 'END { print $1 + 0 }')
        truncate -s "$used" "$file"
    done >"$work/lengths.txt"
}

record_single_server
record_cluster
record_checksums
record_recordings
record_restored_server
record_survivors
record_copied_server
record_cluster_command
record_wiped_server
record_small_cluster
record_entries
record_switches
record_settings
record_http
write_properties
write_step_formulas
write_liveness
write_late_compaction
write_specification
write_traces
write_traces_with_changes
write_traces_of_designs
write_histories
record_checker_files
record_reports_of_files
record_command_line
record_reports
record_redis_commands
record_volumes
trim_segments
mkdir "$out"
cp -r "$files" "$content" "$surface" "$work/lengths.txt" "$out"
