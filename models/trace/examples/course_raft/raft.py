"""A plain Raft server, as in Figure 2 of the Raft paper, with the calls of its tracer.

It has no snapshots and no membership changes. The entry with index `i` is `log[i - 1]`.
"""

from random import Random
from typing import Literal

from disk import Disk, Stored
from messages import AppendEntries, AppendReply, Entry, Message, RequestVote, VoteReply
from network import Network
from tracer import Tracer

HEARTBEAT_TICKS = 4
ELECTION_TICKS = 12
ENTRIES_PER_MESSAGE = 3

Role = Literal["follower", "candidate", "leader"]


class Server:
    def __init__(
        self,
        name: str,
        voters: list[str],
        disk: Disk,
        network: Network,
        tracer: Tracer,
        random: Random,
    ) -> None:
        self.name = name
        self.peers = [voter for voter in voters if voter != name]
        self.majority = len(voters) // 2 + 1
        self.disk = disk
        self.network = network
        self.tracer = tracer
        self.random = random

        # Persistent state.
        self.term = disk.durable.term
        self.voted_for = disk.durable.voted_for
        self.log = list(disk.durable.log)

        # Volatile state.
        self.role: Role = "follower"
        self.commit_index = 0
        self.last_applied = 0
        self.state_machine: list[str] = []
        self.votes: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
        self.reset_election_timer()

        self.tracer.state(self, "restart")

    # Inputs

    def tick(self) -> None:
        self.ticks_left -= 1
        if self.ticks_left > 0:
            return
        if self.role == "leader":
            self.broadcast_entries()
        else:
            self.start_election()

    def propose(self, command: str) -> None:
        if self.role != "leader":
            return
        self.log.append(Entry(self.term, command))
        self.persist()
        self.broadcast_entries()

    def receive(self, message: Message) -> None:
        if message.term > self.term:
            self.become_follower(message.term)

        match message:
            case RequestVote():
                self.on_request_vote(message)
            case VoteReply():
                self.on_vote_reply(message)
            case AppendEntries():
                self.on_append_entries(message)
            case AppendReply():
                self.on_append_reply(message)

    # Storage

    def write(self) -> None:
        self.tracer.state(self)
        self.disk.write(Stored(self.term, self.voted_for, tuple(self.log)))

    def sync(self) -> None:
        self.disk.sync()
        self.tracer.event(self, "sync")

    def persist(self) -> None:
        self.write()
        self.sync()

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index > 0 else 0

    # Elections

    def reset_election_timer(self) -> None:
        self.ticks_left = self.random.randint(ELECTION_TICKS, 2 * ELECTION_TICKS)

    def become_follower(self, term: int) -> None:
        if term == self.term and self.role == "follower":
            return
        if self.role == "leader":
            self.reset_election_timer()
        # A vote lasts for its whole term (§5.2).
        if term > self.term:
            self.term = term
            self.voted_for = None
        self.role = "follower"
        self.persist()

    def start_election(self) -> None:
        self.role = "candidate"
        self.term += 1
        self.vote_for_self()
        self.votes = {self.name}
        self.reset_election_timer()

        last_index = len(self.log)
        request = RequestVote(self.name, self.term, last_index, self.term_at(last_index))
        for peer in self.peers:
            self.network.send(peer, request)

    def vote_for_self(self) -> None:
        self.voted_for = self.name
        self.persist_candidacy()

    def persist_candidacy(self) -> None:
        self.persist()

    def on_request_vote(self, request: RequestVote) -> None:
        if request.term == self.term and self.may_vote_for(request) and self.is_up_to_date(request):
            self.reset_election_timer()
            self.grant_vote(request.sender)
        else:
            self.network.send(request.sender, VoteReply(self.name, self.term, granted=False))

    def may_vote_for(self, request: RequestVote) -> bool:
        return self.voted_for in (None, request.sender)

    def is_up_to_date(self, request: RequestVote) -> bool:
        """Returns whether the candidate's log is at least as up to date as this one (§5.4.1)."""
        last_index = len(self.log)
        return (request.last_term, request.last_index) >= (self.term_at(last_index), last_index)

    def grant_vote(self, candidate: str) -> None:
        self.voted_for = candidate
        self.persist()
        self.send_vote(candidate)

    def send_vote(self, candidate: str) -> None:
        self.tracer.event(self, "send", type="vote", term=self.term, to=candidate)
        self.network.send(candidate, VoteReply(self.name, self.term, granted=True))

    def on_vote_reply(self, reply: VoteReply) -> None:
        if self.role != "candidate" or reply.term != self.term or not reply.granted:
            return
        self.votes.add(reply.sender)
        if len(self.votes) >= self.majority:
            self.become_leader()

    def become_leader(self) -> None:
        self.role = "leader"
        self.next_index = dict.fromkeys(self.peers, len(self.log) + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        self.tracer.state(self)
        self.broadcast_entries()

    # Replication: the leader

    def broadcast_entries(self) -> None:
        self.ticks_left = HEARTBEAT_TICKS
        for peer in self.peers:
            self.send_entries(peer)

    def send_entries(self, peer: str) -> None:
        previous = min(self.next_index[peer] - 1, len(self.log))
        entries = tuple(self.log[previous : previous + ENTRIES_PER_MESSAGE])
        request = AppendEntries(
            self.name, self.term, previous, self.term_at(previous), entries, self.commit_index
        )
        self.network.send(peer, request)

    def on_append_reply(self, reply: AppendReply) -> None:
        if self.role != "leader" or reply.term != self.term:
            return
        peer = reply.sender
        if reply.success:
            # Replies can arrive out of order.
            self.match_index[peer] = max(self.match_index[peer], reply.index)
            self.advance_commit_index()
        self.next_index[peer] = max(self.match_index[peer], reply.index) + 1

    def advance_commit_index(self) -> None:
        for index in range(len(self.log), self.commit_index, -1):
            if self.may_commit(index):
                self.commit(index)
                return

    def may_commit(self, index: int) -> bool:
        # A majority commits only entries of the current term (§5.4.2).
        return self.replicas(index) >= self.majority and self.term_at(index) == self.term

    def replicas(self, index: int) -> int:
        """Returns how many servers store the entry, including this one."""
        return 1 + sum(matched >= index for matched in self.match_index.values())

    # Replication: the follower

    def on_append_entries(self, request: AppendEntries) -> None:
        if request.term < self.term:
            self.reject_entries(request.sender)
            return
        self.follow(request.sender)

        previous = request.previous_index
        if previous > len(self.log) or self.term_at(previous) != request.previous_term:
            self.reject_entries(request.sender)
            return

        matched = previous + len(request.entries)
        self.accept_entries(request, matched)
        self.learn_commit_index(request.commit_index, matched)

    def follow(self, leader: str) -> None:
        self.become_follower(self.term)
        self.reset_election_timer()

    def reject_entries(self, leader: str) -> None:
        # Committed entries are in the log of every later leader, so they match.
        self.network.send(leader, AppendReply(self.name, self.term, False, self.commit_index))

    def accept_entries(self, request: AppendEntries, matched: int) -> None:
        if self.merge_entries(request):
            self.persist()
        self.send_ack(request.sender, matched)

    def merge_entries(self, request: AppendEntries) -> bool:
        """Adds the entries that the log lacks, and returns whether the log has changed."""
        has_changed = False
        for index, entry in enumerate(request.entries, start=request.previous_index + 1):
            # Only a conflict removes entries, because the request may be an old one (§5.3).
            if index <= len(self.log) and self.term_at(index) != entry.term:
                self.truncate(index - 1)
            if index > len(self.log):
                self.log.append(entry)
                has_changed = True
        return has_changed

    def truncate(self, length: int) -> None:
        del self.log[length:]

    def send_ack(self, leader: str, matched: int) -> None:
        self.tracer.event(self, "send", type="ack", term=self.term, index=matched)
        self.network.send(leader, AppendReply(self.name, self.term, True, matched))

    def learn_commit_index(self, leader_commit: int, matched: int) -> None:
        # Entries after `matched` may differ from the leader's.
        self.commit(min(leader_commit, matched))

    # The state machine

    def commit(self, index: int) -> None:
        if index <= self.commit_index:
            return
        self.commit_index = index
        self.tracer.state(self)
        self.apply_committed()

    def apply_committed(self) -> None:
        while self.last_applied < self.commit_index:
            self.apply(self.last_applied + 1)

    def apply(self, index: int) -> None:
        entry = self.log[index - 1]
        traced = {"term": entry.term, "value": entry.command}
        self.tracer.event(self, "apply", index=index, entry=traced)
        self.state_machine.append(entry.command)
        self.last_applied = index
