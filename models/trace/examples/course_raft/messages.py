"""Log entries, and the messages between servers."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Entry:
    term: int
    command: str


@dataclass(frozen=True)
class Message:
    sender: str
    term: int


@dataclass(frozen=True)
class RequestVote(Message):
    last_index: int
    last_term: int


@dataclass(frozen=True)
class VoteReply(Message):
    granted: bool


@dataclass(frozen=True)
class AppendEntries(Message):
    previous_index: int
    previous_term: int
    entries: tuple[Entry, ...]
    commit_index: int


@dataclass(frozen=True)
class AppendReply(Message):
    success: bool
    # The logs match up to this index. After a rejection, the leader continues from there.
    index: int
