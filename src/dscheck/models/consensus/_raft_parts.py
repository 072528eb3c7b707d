"""The state and the messages of Raft's servers. Comments give their names in figure 2 of the paper."""

from __future__ import annotations

from typing import Literal, NamedTuple

from dscheck import Message, Node, durable, each, var, volatile


class Entry(NamedTuple):
    """A log entry."""

    term: int
    leader: Server  # stands for the command, so that the entries of two leaders differ


Log = tuple[Entry, ...]


class RequestVote(Message):
    term: int
    last: tuple[int, int]  # lastLogTerm and lastLogIndex


class Vote(Message):
    term: int
    granted: bool


class AppendEntries(Message):
    """The AppendEntries request."""

    term: int
    prev: int  # prevLogIndex
    prev_term: int  # prevLogTerm
    entries: Log
    commit: int  # leaderCommit


class Ack(Message):
    """The AppendEntries response."""

    term: int
    match: int | None  # the new matchIndex; None: the request was rejected


class Server(Node):
    """A member of the cluster."""

    term: int = durable(0)
    voted_for: Server | None = durable(None)
    log: Log = durable(())

    role: Literal["follower", "candidate", "leader"] = volatile("follower")
    votes: set[Server] = volatile(set())
    commit: int = volatile(0)  # commitIndex
    next: dict[Server, int] = volatile(each(1))  # nextIndex
    match: dict[Server, int] = volatile(each(0))  # matchIndex

    # History variables: only properties read them, and a crash does not erase them.
    overwrote: bool = var(False)  # it has dropped entries while it was leader
    logs: frozenset[Log] = var(frozenset())  # every log that it has written
    elections: frozenset[tuple[int, Log]] = var(frozenset())  # its term and log whenever it was elected
    commits: frozenset[tuple[int, Log]] = var(frozenset())  # its term and committed prefix at each commit

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index else 0

    @property
    def last(self) -> tuple[int, int]:
        return self.term_at(len(self.log)), len(self.log)

    @property
    def committed(self) -> Log:
        return self.log[: self.commit]

    def reset_progress(self, next_index: int) -> None:
        """Initialize nextIndex and matchIndex for all followers."""
        self.next, self.match = each(next_index), each(0)

    def commit_up_to(self, index: int) -> None:
        """Raise commitIndex, and apply the newly committed entries to the state machine."""
        if index > self.commit:
            self.commit = index
            self.commits |= {(self.term, self.committed)}

    # Each of these includes the present, in case a subclass changes a variable without recording it.

    @property
    def terms_led(self) -> set[int]:
        """The terms in which it is or was leader."""
        return {term for term, _ in self.elections} | ({self.term} if self.role == "leader" else set())

    @property
    def prefixes(self) -> set[Log]:
        """The non-empty prefixes of every log that it has or had."""
        return {log[:index] for log in (self.log, *self.logs) for index in range(1, len(log) + 1)}

    @property
    def applied(self) -> set[tuple[int, Entry]]:
        """Every entry that it has ever applied, with its index."""
        logs = (self.committed, *(prefix for _, prefix in self.commits))
        return {item for log in logs for item in enumerate(log, 1)}

    def commits_missed_by(self, leader: Server) -> set[Log]:
        """Return its committed prefixes that `leader` lacked when it won a later term."""
        return {
            prefix
            for committed_in, prefix in self.commits
            for elected_in, log in leader.elections
            if elected_in > committed_in and log[: len(prefix)] != prefix
        }
