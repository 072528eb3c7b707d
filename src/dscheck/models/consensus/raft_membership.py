"""Raft's single-server membership changes: one server at a time joins or leaves the configuration.

Configurations are log entries, and a server uses the latest one in its log, committed or not. Majorities of
two configurations that differ by one server overlap. So a leader waits until a change is committed before it
starts the next (Ongaro, "Consensus: Bridging Theory and Practice", 2014, chapter 4).

That is not enough, as Ongaro reported on the raft-dev list in 2015: an old leader may have an uncommitted
change that the new leader has not seen. So a new leader first commits an entry of its own term, after which
no server with the old change can be elected.

An election is one step, every new leader appends such a no-op entry, and a leader sends its whole log. Left
out: messages, crashes, joint consensus, the catch-up of new servers, and the resignation of a removed leader.
"""

from itertools import combinations, pairwise
from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    choose,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Entry(NamedTuple):
    """A configuration entry. One that repeats the previous configuration stands for any other entry."""

    term: int
    members: tuple[Server, ...]


class Server(Node):
    term: int = var(1)
    log: list[Entry] = var([])

    leads: bool = var(False)
    copies: set[Server] = var(set())
    """The servers that store this leader's whole log."""
    committed: int = var(1)
    """This leader's commitIndex."""

    @property
    def members(self) -> tuple[Server, ...]:
        return self.log[-1].members

    @property
    def last(self) -> tuple[int, int]:
        """The term and index of its last entry. The greater pair is the more up-to-date log."""
        return self.log[-1].term, len(self.log)


class RaftMembership(Model):
    """Raft membership changes: a committed entry survives every reconfiguration."""

    pinned: ClassVar = (
        Count({"servers": 2}, 88, 124),
        Count({"servers": 3}, 1_190),
        Count({}, 12_785, 37_786),
    )
    servers: int = param(4, "servers, all of them members at first", least=2)
    terms: int = param(3, "highest term", least=2)
    entries: int = param(3, "longest log", least=3)

    committed: list[Entry] = var([])
    """History: the longest committed log."""

    def setup(self) -> None:
        leader, *_ = servers = tuple(self.make(Server, self.servers, "s"))
        for s in servers:
            s.log = [Entry(1, servers)]
        self.committed = [Entry(1, servers)]
        leader.leads, leader.copies = True, set(servers)

    # -- elections

    @action
    def win_election(self, s: Server) -> None:
        """Start a new term, and win the votes of a majority of the candidate's configuration."""
        voters = choose(combinations(s.members, len(s.members) // 2 + 1))
        require(s in voters or s not in s.members)
        require(len(s.log) < self.entries and all(v.last <= s.last for v in voters))
        term = 1 + max(v.term for v in (s, *voters))
        require(term <= self.terms)
        for v in (s, *voters):
            self.become_follower(v, term)
        s.leads = True
        self.append(s, s.members)

    def become_follower(self, s: Server, term: int) -> None:
        s.term, s.leads, s.copies, s.committed = term, False, set(), 1

    # -- the log

    @action
    def add_server(self, s: Server, other: Server) -> None:
        """Append a configuration with one more server."""
        require(s.leads and other not in s.members)
        self.change_configuration(s, tuple(sorted((*s.members, other))))

    @action
    def remove_server(self, s: Server, other: Server) -> None:
        """Append a configuration without one server, which may be the leader itself."""
        require(s.leads and other in s.members and len(s.members) > 1)
        self.change_configuration(s, tuple(m for m in s.members if m is not other))

    def change_configuration(self, s: Server, members: tuple[Server, ...]) -> None:
        require(len(s.log) < self.entries and self.may_change(s))
        self.append(s, members)

    def may_change(self, s: Server) -> bool:
        """Require the previous change and this leader's first entry to be committed."""
        return s.committed == len(s.log)

    def append(self, s: Server, members: tuple[Server, ...]) -> None:
        s.log.append(Entry(s.term, members))
        s.copies = {s}

    @action
    def replicate(self, s: Server, to: Server) -> None:
        require(s.leads and to not in s.copies and to.term <= s.term)
        self.become_follower(to, s.term)
        to.log = list(s.log)
        s.copies.add(to)

    @action
    def commit(self, s: Server) -> None:
        require(s.leads and s.committed < len(s.log) and self.is_replicated(s))
        s.committed = len(s.log)
        if len(self.committed) < len(s.log):
            self.committed = list(s.log)

    def is_replicated(self, s: Server) -> bool:
        """Require a majority of the latest configuration; a removed leader does not count itself."""
        return 2 * sum(m in s.copies for m in s.members) > len(s.members)

    # -- properties

    @always
    def leader_completeness(self, s: Server) -> bool:
        """The leader of a commit's term, and of every later term, has the committed log."""
        is_due = s.leads and s.term >= self.committed[-1].term
        return not is_due or s.log[: len(self.committed)] == self.committed

    @always
    def state_machine_safety(self, s: Server) -> bool:
        """Whatever a leader has committed is a prefix of the one committed log."""
        return s.log[: s.committed] == self.committed[: s.committed]

    @every_step
    def election_safety(self, s: Server) -> bool:
        """A term has one leader. Its first entry marks the term, even after it has stepped down."""
        # Only the step in which `s` becomes the leader of this term is checked.
        if not s.leads or before(lambda: s.leads and s.term) == s.term:
            return True
        return all(entry.term != s.term for other in s.peers for entry in other.log)

    @sometimes
    def changes_after_an_election(self) -> bool:
        last = self.committed[-1]
        return last.term > 1 and last.members != self.committed[-2].members

    @sometimes
    def adds_a_server(self) -> bool:
        return any(len(old.members) < len(new.members) for old, new in pairwise(self.committed))

    @always
    def members_are_distinct(self, s: Server) -> bool:
        return len(set(s.members)) == len(s.members)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=RaftMembership, breaks="leader_completeness", steps=6)
class ChangesBeforeFirstCommit(RaftMembership):
    """A new leader changes the configuration before it commits an entry of its term: the bug of 2015.

    Of four servers, the leader s1 removes s2, and replicates that to none. s2 is elected, removes s1, and
    commits with s4 alone, a majority of its three members. But s1 and s3 are a majority of the other three,
    and elect s1, which lacks that commit.
    """

    def may_change(self, s: Server) -> bool:
        return all(entry.members == s.members for entry in s.log[s.committed - 1 :])


@mutant(of=RaftMembership, breaks="leader_completeness", steps=4, params={"servers": 3}, needs_params=True)
class OverlappingChanges(RaftMembership):
    """A leader starts a second change before the first is committed, so majorities need not overlap."""

    def may_change(self, s: Server) -> bool:
        return True


@mutant(of=RaftMembership, breaks="leader_completeness", steps=6)
class CountsNonMembers(RaftMembership):
    """A leader counts replicas outside the configuration, such as itself after its removal."""

    def is_replicated(self, s: Server) -> bool:
        return 2 * len(s.copies) > len(s.members)
