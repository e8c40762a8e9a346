"""Runs servers with clients, crashes and partitions. The seed determines the whole run."""

from collections.abc import Iterator
from contextlib import contextmanager
from random import Random

from disk import Disk
from network import Network
from raft import Server
from tracer import Tracer

# Probabilities for each tick.
PROPOSAL = 0.06
NEW_PARTITION = 0.03
IDLE_CRASH = 0.002
RESTART = 0.2

# The probability of a crash before a write, before a sync, and after a sync.
CRASH_AT_DISK = 0.01


class Crash(Exception):
    """Stops a server in the middle of an input."""


class Simulation:
    def __init__(self, server_class: type[Server], tracers: dict[str, Tracer], seed: int) -> None:
        """Starts one server for each name in `tracers`."""
        self.server_class = server_class
        self.tracers = tracers
        self.names = list(tracers)
        self.random = Random(seed)
        self.network = Network(self.random)
        self.disks = {name: Disk(self.crash_point) for name in self.names}
        self.running: dict[str, Server] = {}
        self.commands = 0
        for name in self.names:
            self.start(name)

    def tick(self) -> None:
        self.inject_faults()

        for receiver, message in self.network.tick():
            if receiver in self.running:
                with self.surviving_crash(receiver):
                    self.running[receiver].receive(message)

        for name, server in list(self.running.items()):
            with self.surviving_crash(name):
                server.tick()
                # Each server has a client, so a deposed leader also gets commands.
                if self.happens(PROPOSAL):
                    self.commands += 1
                    server.propose(f"x={self.commands}")

    def inject_faults(self) -> None:
        if self.happens(NEW_PARTITION):
            # An empty minority heals the network.
            size = self.random.randint(0, len(self.names) // 2)
            self.network.isolated = set(self.random.sample(self.names, size))

        for name in self.names:
            if name in self.running:
                if self.happens(IDLE_CRASH):
                    self.crash(name)
            elif self.happens(RESTART):
                self.start(name)

    def start(self, name: str) -> None:
        self.running[name] = self.server_class(
            name, self.names, self.disks[name], self.network, self.tracers[name], self.random
        )

    def crash(self, name: str) -> None:
        del self.running[name]
        self.disks[name].crash(self.random)

    def crash_point(self) -> None:
        if self.happens(CRASH_AT_DISK):
            raise Crash

    @contextmanager
    def surviving_crash(self, name: str) -> Iterator[None]:
        """Lets the simulation continue if the server crashes within the block."""
        try:
            yield
        except Crash:
            self.crash(name)

    def happens(self, probability: float) -> bool:
        return self.random.random() < probability
