"""A simulated disk, on which a crash loses writes that were not synced."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random

from messages import Entry


@dataclass(frozen=True)
class Stored:
    """The persistent state of a server."""

    term: int = 0
    voted_for: str | None = None
    log: tuple[Entry, ...] = ()


class Disk:
    def __init__(self, crash_point: Callable[[], None]) -> None:
        """Creates an empty disk. `crash_point` raises an exception if the server crashes."""
        self.crash_point = crash_point
        self.durable = Stored()
        self.pending: list[Stored] = []

    def write(self, stored: Stored) -> None:
        self.crash_point()
        self.pending.append(stored)

    def sync(self) -> None:
        self.crash_point()
        if self.pending:
            self.durable = self.pending[-1]
            self.pending.clear()
        self.crash_point()

    def crash(self, random: Random) -> None:
        """Keeps some of the oldest pending writes. The last of them may be torn."""
        states = [self.durable, *self.pending]
        kept = random.randrange(len(states))
        if kept > 0:
            self.durable = tear(states[kept - 1], states[kept], random)
        self.pending.clear()


def tear(before: Stored, after: Stored, random: Random) -> Stored:
    """Returns the state after a write that has stored at least the first of its new entries."""
    for index, entry in enumerate(after.log, start=1):
        if index > len(before.log) or entry != before.log[index - 1]:
            length = random.randint(index, len(after.log))
            return replace(after, log=after.log[:length])
    return after
