#!/usr/bin/env python3
"""Converts a log of etcd's TraceLogger for `quorate audit --trace`.

Usage: etcd.py < etcd.ndjson > run.ndjson
The log begins at the bootstrap, and has all servers in their real order.
"""

import json
import sys
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

UNCHECKED = """etcd logs no entries and no writes. So these go unchecked:
- log matching: a follower is assumed to have the leader's entries that it acknowledges;
- state machine safety: there are no values, and no applied entries;
- durability: each Ready is assumed to be synced before its messages leave.
Terms, votes, commit indices and the quorums of the declared configurations are checked."""

ROLES = {"StateLeader": "leader", "StateCandidate": "candidate"}

Event = dict[str, Any]


@dataclass
class Server:
    """The terms of a server's entries, and the replies that wait for its next Ready."""

    log: list[int] = field(default_factory=list)
    replies: list[Event] = field(default_factory=list)


def translate(event: Event, server: Server, leader_logs: dict[int, list[int]]) -> list[Event]:
    """Returns the lines for one event, and updates the logs."""
    state, message, old = event["state"], event.get("msg", {}), server.log
    term, role = state["term"], ROLES.get(event["role"], "follower")
    if role == "leader":
        server.log = leader_logs[term] = old + [term] * (event["log"] - len(old))
    elif event["name"].startswith("Send") and not message["reject"]:
        reply = {"event": "send", "term": message["term"], "to": message["to"]}
        if message["type"] == "MsgVoteResp":
            server.replies.append(reply | {"type": "vote"})
        elif message["type"] == "MsgAppResp":
            server.replies.append(reply | {"type": "ack", "index": message["index"]})
            copied = leader_logs.get(term, [])[: message["index"]]
            server.log = old if old[: len(copied)] == copied else copied
    if len(server.log) != event["log"]:
        raise ValueError("entries that no leader explains")
    keep = len(old) if server.log[: len(old)] == old else 0
    memory = state | {
        "event": "state",
        "vote": None if state["vote"] == "0" else state["vote"],
        "role": role,
        "keep": keep,
        "entries": [{"term": term} for term in server.log[keep:]],
        "configuration": {"voters": event["conf"][0], "outgoing": event["conf"][1]},
    }
    if event["name"] != "Ready":
        return [memory]
    replies, server.replies = server.replies, []
    return [memory, {"event": "sync"}, *replies]


def main() -> None:
    """Converts the standard input. After an error, the trace has no end mark."""
    servers: defaultdict[str, Server] = defaultdict(Server)
    leader_logs: dict[int, list[int]] = {}
    voters: list[str] = []
    for number, text in enumerate(sys.stdin.buffer, 1):
        if not text.strip():
            continue
        try:
            event = json.loads(text)["event"]
            name, kind = event["nid"], event["name"]
            if kind == "InitState" and (name in servers or event["log"]):
                raise ValueError("a restart")
            # The header replaces the bootstrap. The next event shows an applied configuration.
            is_starting = name not in servers and kind in ("InitState", "BecomeFollower")
            if is_starting or kind == "ApplyConfChange":
                continue
            if not servers:
                voters = event["conf"][0]
                header = {"format": "raft-trace", "version": 2, "changes": "apply"}
                entries = [{"term": 1}] * len(voters)
                print(json.dumps(header | {"voters": voters, "entries": entries}))
            if name in voters and name not in servers:
                servers[name].log = [1] * len(voters)
            for line in translate(event, servers[name], leader_logs):
                print(json.dumps({"server": name, "etcd_line": number} | line))
        except (LookupError, TypeError, ValueError) as error:
            sys.exit(f"line {number}: {error}; expected etcd's events from a bootstrap, no restart")
    print(json.dumps({"event": "end"}))
    print(UNCHECKED, file=sys.stderr)


if __name__ == "__main__":
    main()
