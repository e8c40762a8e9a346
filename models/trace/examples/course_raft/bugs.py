"""Common bugs of Raft implementations, as subclasses of the plain server."""

from messages import AppendEntries, RequestVote
from raft import Server


class VoteBeforeSync(Server):
    """A voter replies before its vote is durable. After a crash, it can vote again."""

    def grant_vote(self, candidate: str) -> None:
        self.voted_for = candidate
        self.write()
        self.send_vote(candidate)
        self.sync()


class AckBeforeSync(Server):
    """A follower replies before the entries are durable. A crash can lose committed entries."""

    def accept_entries(self, request: AppendEntries, matched: int) -> None:
        if self.merge_entries(request):
            self.write()
        self.send_ack(request.sender, matched)
        self.sync()


class UnsyncedCandidate(Server):
    """A candidate leads without a durable vote. After a crash, it can vote for another one."""

    def persist_candidacy(self) -> None:
        self.write()

    def become_leader(self) -> None:
        # Bypasses the sync that `EarlyRequests` adds.
        Server.become_leader(self)


class ErasedVote(Server):
    """Stepping down erases the vote, even within a term. The server can then vote twice."""

    def become_follower(self, term: int) -> None:
        super().become_follower(term)
        if self.voted_for is not None:
            self.voted_for = None
            self.persist()


class NoLogCheck(Server):
    """A voter ignores the candidate's log, so a leader can lack committed entries."""

    def is_up_to_date(self, request: RequestVote) -> bool:
        return True


class CommitOldTerm(Server):
    """A majority commits an entry of an older term, which a later leader can replace (Figure 8)."""

    def may_commit(self, index: int) -> bool:
        return self.replicas(index) >= self.majority


class AlwaysTruncate(Server):
    """Every AppendEntries replaces the rest of the log, so a late one removes accepted entries."""

    def merge_entries(self, request: AppendEntries) -> bool:
        before = self.log
        self.log = [*before[: request.previous_index], *request.entries]
        return self.log != before


class CommitUnmatched(Server):
    """A follower commits up to the end of its log, where entries can differ from the leader's."""

    def learn_commit_index(self, leader_commit: int, matched: int) -> None:
        self.commit(min(leader_commit, len(self.log)))


class SkippedApply(Server):
    """A server applies only the last of the entries that are committed together."""

    def apply_committed(self) -> None:
        self.apply(self.commit_index)


BUGS: dict[str, type[Server]] = {
    "vote-before-sync": VoteBeforeSync,
    "ack-before-sync": AckBeforeSync,
    "unsynced-candidate": UnsyncedCandidate,
    "erased-vote": ErasedVote,
    "no-log-check": NoLogCheck,
    "commit-old-term": CommitOldTerm,
    "always-truncate": AlwaysTruncate,
    "commit-unmatched": CommitUnmatched,
    "skipped-apply": SkippedApply,
}
