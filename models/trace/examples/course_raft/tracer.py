"""Writes the trace that `quorate audit --trace` checks."""

import json
from typing import Any, TextIO


class Tracer:
    def __init__(self, file: TextIO, voters: list[str]) -> None:
        self.file = file
        self.write(format="raft-trace", version=1, voters=voters)

    def write(self, **fields: object) -> None:
        self.file.write(json.dumps(fields) + "\n")
        self.file.flush()

    def event(self, server: Any, event: str, **fields: object) -> None:
        self.write(server=server.name, event=event, **fields)

    def state(self, server: Any, event: str = "state") -> None:
        entries = [{"term": entry.term, "value": entry.command} for entry in server.log]
        self.event(server, event, term=server.term, vote=server.voted_for, role=server.role,
                   commit=server.commit_index, keep=0, entries=entries)

    def end(self) -> None:
        self.write(event="end")
