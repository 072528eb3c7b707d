"""The messages and the server state of `etcd_raft`, named as in the library.

A log is stored as the terms of its entries only. A log whose entries have the terms 1, 1, 1, 3, 3 has
`terms == ((1, 1), (4, 3))` and `last == 5`. A *Ready* is the step in which a server writes its state to disk
and then sends its outbox.
"""

from bisect import bisect_right
from dataclasses import replace
from operator import itemgetter
from typing import Literal

from dscheck import Message, Node, each, var

Terms = tuple[tuple[int, int], ...]
"""The terms of a log's entries, run-length encoded: the first index of each term, and that term."""


class RaftMessage(Message):
    term: int


class MsgVote(RaftMessage):
    """RequestVote, with the term and index of the candidate's last entry."""

    log_term: int
    index: int


class MsgVoteResp(RaftMessage):
    reject: bool


class MsgApp(RaftMessage):
    """AppendEntries."""

    index: int
    """The index and term of the entry before the new ones."""
    log_term: int
    entries: tuple[int, ...]
    """The term of each new entry."""
    commit: int


class MsgAppResp(RaftMessage):
    """The reply to MsgApp or MsgSnap. Unless it rejects, the logs match up to `index`."""

    index: int
    reject: bool


class MsgHeartbeat(RaftMessage):
    commit: int


class MsgHeartbeatResp(RaftMessage): ...


class MsgSnap(RaftMessage):
    """A snapshot, which stands for the leader's log up to `index`."""

    index: int
    terms: Terms


class Server(Node):
    term: int = var(0)
    vote: Server | None = var(None)
    terms: Terms = var(())
    last: int = var(0)
    """The index of the last entry."""
    commit: int = var(0)
    disk: tuple[int, Server | None, Terms, int, int] = var((0, None, (), 0, 0))
    """The five variables above, as of the last Ready."""
    outbox: tuple[RaftMessage, ...] = var(())
    """The messages that the next Ready sends, after it has written the disk."""
    role: Literal["follower", "candidate", "leader"] = var("follower")
    votes: frozenset[Server] = var(frozenset())
    """The servers that have granted this candidate their vote."""
    match: dict[Server, int] = var(each(0))
    """On a leader, the highest index that each server has acknowledged (matchIndex)."""
    voters: frozenset[Server] = var(frozenset())
    outgoing: frozenset[Server] = var(frozenset())
    """During a change of membership by joint consensus, the old voters; otherwise empty."""
    led: int = var(0)
    """History: the last term in which it was the leader."""
    restarts: int = var(0)

    def term_at(self, index: int) -> int:
        """Return the term of an entry, or 0 if there is none."""
        if index <= self.last:
            for first, term in reversed(self.terms):
                if first <= index:
                    return term
        return 0

    def terms_up_to(self, index: int) -> Terms:
        """Return the prefix of `terms` that covers the entries up to and including `index`."""
        return self.terms[: bisect_right(self.terms, index, key=itemgetter(0))]

    def terms_until(self, term: int) -> Terms:
        """Return the prefix of `terms` that covers the entries of `term` and of earlier terms."""
        return self.terms[: bisect_right(self.terms, term, key=itemgetter(1))]

    def find_common_term(self, other: Server) -> int:
        """Return the last term of which both logs have entries, or 0."""
        for _, term in reversed(self.terms):
            if (theirs := other.terms_until(term)) and theirs[-1][1] == term:
                return term
        return 0

    def store(self, index: int, term: int) -> None:
        """Write an entry at `index`, and truncate the log after it."""
        if index <= self.last or self.term_at(self.last) != term:
            terms = self.terms_up_to(index - 1)
            self.terms = terms if terms and terms[-1][1] == term else (*terms, (index, term))
        self.last = index

    def enqueue(self, to: Server, m: RaftMessage) -> None:
        """Put a message into the outbox."""
        self.outbox = (*self.outbox, replace(m, src=self, dst=to))

    def list_quorum_groups(self) -> list[frozenset[Server]]:
        """Return the voter sets: two in a joint configuration. A quorum needs a majority of each."""
        return [self.voters, self.outgoing] if self.outgoing else [self.voters]
