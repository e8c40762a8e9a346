#!/usr/bin/env bash
# Measures the small cluster of src/thin in a fresh clone of the last commit: its build times, its
# loom tests and its failover. The servers use the ports 7201 to 7203 and 7301 to 7303 of loopback.
set -euo pipefail
export LC_ALL=C
unset CARGO_TARGET_DIR

FAULTS=21
SERVERS=(127.0.0.1:7301,127.0.0.1:7201 127.0.0.1:7302,127.0.0.1:7202 127.0.0.1:7303,127.0.0.1:7203)

# The temporary folder of the system is often in memory, where a sync costs nothing.
root=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$root/target"
work=$(mktemp -d "$root/target/thin.XXXXXX")
declare -a pid
trap 'stop_all; rm -rf "$work"' EXIT

# start ID: starts a server, and waits until it listens.
start() {
    : >"n$1.out"
    cargo thin run "n$1.log" 2>>"n$1.out" &
    pid[$1]=$!
    until grep -q 'serves clients' "n$1.out"; do
        kill -0 "${pid[$1]}" 2>/dev/null || { cat "n$1.out" >&2 && exit 1; }
        sleep 0.05
    done
}

# The shell would report each killed server on standard error.
stop_all() {
    kill -9 "${pid[@]}" || true
    wait "${pid[@]}" || true
    pid=()
} 2>/dev/null

# write ID: returns when the cluster has acknowledged a write, beginning at this server.
write() {
    for _ in {1..5}; do
        src/thin/client.sh "127.0.0.1:720$1" set key value >/dev/null 2>&1 && return
    done
    echo "no write was acknowledged" >&2
    exit 1
}

first_write() {
    for id in 1 2 3; do cargo thin init "n$id.log" "$id" "${SERVERS[@]}"; done
    for id in 1 2 3; do start "$id"; done
    write 1
    # The CPU time of a process counts only after its end.
    stop_all
    rm n[123].log
}

clone_and_write() {
    git clone --quiet --no-local "$root" "$work/clone"
    cd "$work/clone"
    first_write
}

edit_and_write() {
    git apply models/mutants/vote_twice_in_a_term.patch
    first_write
    git apply --reverse models/mutants/vote_twice_in_a_term.patch
}

loom_tests() {
    RUSTFLAGS='--cfg quorate_loom' CARGO_TARGET_DIR=target/loom \
        cargo test --quiet --locked --package quorate-thin --test thin_threads "$@" >/dev/null
}

# cpu_seconds NAME COMMAND...
cpu_seconds() {
    local TIMEFORMAT='%U %S'
    { time "${@:2}" 2>&3; } 3>&2 2>"$work/time"
    awk -v name="$1" '{ printf "%-52s %6.1f CPU seconds\n", name, $1 + $2 }' "$work/time"
}

# Prints the milliseconds from each kill of the leader to the next acknowledged write.
failovers() {
    local leader begun
    for id in 1 2 3; do cargo thin init "n$id.log" "$id" "${SERVERS[@]}"; done
    for id in 1 2 3; do start "$id"; done
    for ((fault = 0; fault < FAULTS; fault++)); do
        write 1
        leader=$(grep -h 'leads term' n[123].out | sort -nk4 | tail -n 1 | cut -c2)
        begun=${EPOCHREALTIME/./}
        kill -9 "${pid[$leader]}"
        wait "${pid[$leader]}" 2>/dev/null || true
        write $((leader % 3 + 1))
        echo $(((${EPOCHREALTIME/./} - begun) / 1000))
        start "$leader"
    done
}

cpu_seconds 'from git clone to the first acknowledged write' clone_and_write
cpu_seconds 'the same after an edit of the core' edit_and_write
loom_tests --no-run
cpu_seconds 'the loom tests, without compilation' loom_tests
failovers >"$work/failovers"
median=$(sort -n "$work/failovers" | sed -n "$((FAULTS / 2 + 1))p")
printf '%-52s %6d ms\n' 'median time without writes after kill -9' "$median"
