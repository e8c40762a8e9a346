"""Safe designs in which common implementations differ from the plain server. They combine."""

from messages import RequestVote
from raft import Server


class SeparateVote(Server):
    """A candidate stores its new term first, and its own vote in a second write."""

    def vote_for_self(self) -> None:
        self.voted_for = None
        self.persist()
        super().vote_for_self()


class EarlyRequests(Server):
    """A candidate requests votes while its own is still in memory, and syncs before it leads."""

    def persist_candidacy(self) -> None:
        self.write()

    def become_leader(self) -> None:
        self.sync()
        super().become_leader()


class SeparateTruncation(Server):
    """A follower removes conflicting entries in one write, and appends the leader's in another."""

    def truncate(self, length: int) -> None:
        super().truncate(length)
        self.persist()


class LeaderAsVote(Server):
    """A follower stores the elected leader in place of its vote."""

    def follow(self, leader: str) -> None:
        super().follow(leader)
        if self.voted_for != leader:
            self.voted_for = leader
            self.persist()

    def may_vote_for(self, request: RequestVote) -> bool:
        # The stored name need not be a vote, so a repeated request is refused.
        return self.voted_for is None


class CommitOnAll(Server):
    """A leader also commits an entry of an older term, once every server stores it."""

    def may_commit(self, index: int) -> bool:
        return super().may_commit(index) or self.replicas(index) == len(self.peers) + 1


DESIGNS: dict[str, type[Server]] = {
    "separate-vote": SeparateVote,
    "early-requests": EarlyRequests,
    "separate-truncation": SeparateTruncation,
    "leader-as-vote": LeaderAsVote,
    "commit-on-all": CommitOnAll,
}
