"""A simulated network that loses, duplicates, delays and reorders messages, and has partitions."""

from collections import defaultdict
from random import Random

from messages import Message

# Probabilities for each message.
LOSS = 0.05
DUPLICATION = 0.05
LONG_DELAY = 0.05

# The longest delays, in ticks. A long delay can outlast an election.
SHORT_DELAY_TICKS = 3
LONG_DELAY_TICKS = 40


class Network:
    def __init__(self, random: Random) -> None:
        self.random = random
        self.now = 0
        # The receivers and their messages, by the tick of arrival.
        self.in_flight: dict[int, list[tuple[str, Message]]] = defaultdict(list)
        # The servers on one side of the partition.
        self.isolated: set[str] = set()

    def send(self, receiver: str, message: Message) -> None:
        if self.random.random() < LOSS:
            return
        self.schedule(receiver, message)
        if self.random.random() < DUPLICATION:
            self.schedule(receiver, message)

    def schedule(self, receiver: str, message: Message) -> None:
        is_slow = self.random.random() < LONG_DELAY
        delay = self.random.randint(1, LONG_DELAY_TICKS if is_slow else SHORT_DELAY_TICKS)
        self.in_flight[self.now + delay].append((receiver, message))

    def tick(self) -> list[tuple[str, Message]]:
        """Advances the time, and returns the messages that arrive, with their receivers."""
        self.now += 1
        due = self.in_flight.pop(self.now, [])
        return [
            (receiver, message)
            for receiver, message in due
            if (receiver in self.isolated) == (message.sender in self.isolated)
        ]
