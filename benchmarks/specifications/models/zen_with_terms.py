"""Elasticsearch's cluster coordination: elections, publication of cluster states, and reconfiguration.

Ported from github.com/elastic/elasticsearch-formal-models, commit ca30663506a7e18de9d23fabbc70a369903d7c98,
file ZenWithTerms/tla/ZenWithTerms.tla (Apache License 2.0).

Messages are never removed from the set, so each may be handled any number of times, or never.
"""

from __future__ import annotations

from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple, NewType, TypeVar

from dscheck import Model, Node, action, always, bound, choose, param, require, var

Term = NewType("Term", int)
Version = NewType("Version", int)
Value = NewType("Value", str)


class Server(Node):
    initial_accepted_version: int = var(0)
    current_term: int = var(0)
    last_committed_configuration: frozenset[Server] = var(frozenset())
    last_accepted_term: int = var(0)
    last_accepted_version: int = var(0)
    last_accepted_value: Value | None = var(None)
    last_accepted_configuration: frozenset[Server] = var(frozenset())
    join_votes: set[Server] = var(set())
    started_join_since_last_reboot: bool = var(False)
    election_won: bool = var(False)
    last_published_version: int = var(0)
    last_published_configuration: frozenset[Server] = var(frozenset())
    publish_votes: set[Server] = var(set())

    def has_election_quorum(self) -> bool:
        configs = (self.last_committed_configuration, self.last_accepted_configuration)
        return all(is_quorum(self.join_votes, config) for config in configs)

    def has_publish_quorum(self) -> bool:
        configs = (self.last_committed_configuration, self.last_published_configuration)
        return all(is_quorum(self.publish_votes, config) for config in configs)

    def forget_election(self) -> None:
        self.join_votes = set()
        self.election_won = False
        self.last_published_version = 0
        self.last_published_configuration = self.last_accepted_configuration
        self.publish_votes = set()


@dataclass(frozen=True)
class Rpc:
    source: Server
    dest: Server
    term: int


@dataclass(frozen=True)
class Join(Rpc):
    last_accepted_term: int
    last_accepted_version: int


@dataclass(frozen=True)
class PublishRequest(Rpc):
    version: int
    value: Value
    config: frozenset[Server]
    committed_config: frozenset[Server]


@dataclass(frozen=True)
class PublishResponse(Rpc):
    version: int


@dataclass(frozen=True)
class Commit(Rpc):
    version: int


class Descent(NamedTuple):
    """The cluster state of the next term and version derives from that of the previous ones."""

    prev_term: int
    prev_version: int
    next_term: int
    next_version: int


R = TypeVar("R", bound=Rpc)


def is_quorum(votes: AbstractSet[Server], config: AbstractSet[Server]) -> bool:
    return len(votes & config) * 2 > len(config)


def nonempty_subsets(servers: list[Server]) -> list[frozenset[Server]]:
    return [frozenset(some) for size in range(1, len(servers) + 1) for some in combinations(servers, size)]


class ZenWithTerms(Model):
    nodes: int = param(3)
    values: int = param(2)
    max_term: int = param(2)
    max_version: int = param(3)
    max_initial_version: int = param(2)
    max_messages: int = param(15)

    messages: set[Rpc] = var(set())
    descendant: set[Descent] = var(set())
    initial_configuration: frozenset[Server] = var(frozenset())
    initial_value: Value | None = var(None)

    def setup(self) -> None:
        values = [Value(f"v{k + 1}") for k in range(self.values)]
        self.domain(Value, values)
        self.domain(Term, range(self.max_term + 1))
        self.domain(Version, range(self.max_version + 1))
        servers = self.make(Server, self.nodes, "n")
        self.initial_configuration = choose(nonempty_subsets(servers))
        self.initial_value = choose(values)
        common_value = choose(values)
        for n in servers:
            n.initial_accepted_version = choose(range(self.max_initial_version + 1))
            n.last_accepted_version = n.initial_accepted_version
            n.last_accepted_value = common_value

    def sent(self, kind: type[R]) -> list[R]:
        return [m for m in self.messages if isinstance(m, kind)]

    def committed_requests(self) -> list[PublishRequest]:
        return [
            m
            for m in self.sent(PublishRequest)
            if any(c.term == m.term and c.version == m.version for c in self.sent(Commit))
        ]

    def descends(self, older: PublishRequest, newer: PublishRequest) -> bool:
        return Descent(older.term, older.version, newer.term, newer.version) in self.descendant

    @action
    def set_initial_state(self, n: Server) -> None:
        require(not n.last_accepted_configuration)
        assert n.last_accepted_term == 0
        assert n.last_published_version == 0
        assert not n.last_committed_configuration
        assert not n.last_published_configuration
        assert not n.election_won
        assert not n.join_votes
        assert not n.publish_votes
        n.last_accepted_configuration = self.initial_configuration
        n.last_accepted_value = self.initial_value
        n.last_committed_configuration = self.initial_configuration
        assert n.last_accepted_configuration
        assert n.last_committed_configuration

    @action
    def handle_start_join(self, n: Server, master: Server, t: Term) -> None:
        require(t > n.current_term)
        n.current_term = t
        n.forget_election()
        n.started_join_since_last_reboot = True
        self.messages.add(Join(n, master, t, n.last_accepted_term, n.last_accepted_version))

    @action
    def handle_join(self) -> None:
        m = choose(self.sent(Join))
        n = m.dest
        require(m.term == n.current_term and n.started_join_since_last_reboot)
        require(
            (m.last_accepted_term, m.last_accepted_version) <= (n.last_accepted_term, n.last_accepted_version)
        )
        require(n.last_accepted_configuration)
        had_won = n.election_won
        n.join_votes.add(m.source)
        n.election_won = n.has_election_quorum()
        if n.election_won and not had_won:
            n.last_published_version = n.last_accepted_version

    @action
    def handle_client_value(self, n: Server, v: Version, value: Value, config: frozenset[Server]) -> None:
        require(n.election_won and n.last_published_version == n.last_accepted_version)
        require(v > n.last_published_version)
        if config != n.last_accepted_configuration:
            require(n.last_committed_configuration == n.last_accepted_configuration)
        require(is_quorum(n.join_votes, config))  # never true of the empty configuration
        t = n.current_term
        new = Descent(n.last_accepted_term, n.last_accepted_version, t, v)
        self.descendant |= {new} | {
            Descent(d.prev_term, d.prev_version, t, v)
            for d in self.descendant
            if d.next_term == new.prev_term and d.next_version == new.prev_version
        }
        n.last_published_version = v
        n.last_published_configuration = config
        n.publish_votes = set()
        for dest in self.all(Server):
            self.messages.add(PublishRequest(n, dest, t, v, value, config, n.last_committed_configuration))

    @action
    def handle_publish_request(self) -> None:
        m = choose(self.sent(PublishRequest))
        n = m.dest
        require(m.term == n.current_term)
        require(m.term != n.last_accepted_term or m.version > n.last_accepted_version)
        n.last_accepted_term = m.term
        n.last_accepted_version = m.version
        n.last_accepted_value = m.value
        n.last_accepted_configuration = m.config
        n.last_committed_configuration = m.committed_config
        self.messages.add(PublishResponse(n, m.source, m.term, m.version))

    @action
    def handle_publish_response(self) -> None:
        m = choose(self.sent(PublishResponse))
        n = m.dest
        require(n.election_won and m.term == n.current_term and m.version == n.last_published_version)
        n.publish_votes.add(m.source)
        if n.has_publish_quorum():
            for dest in self.all(Server):
                self.messages.add(Commit(n, dest, n.current_term, n.last_published_version))

    @action
    def handle_commit(self) -> None:
        m = choose(self.sent(Commit))
        n = m.dest
        require(m.term == n.current_term == n.last_accepted_term and m.version == n.last_accepted_version)
        require(not n.election_won or n.last_accepted_version == n.last_published_version)
        n.last_committed_configuration = n.last_accepted_configuration

    @action
    def restart_node(self, n: Server) -> None:
        n.forget_election()
        n.started_join_since_last_reboot = False

    @bound
    def state_constraint(self) -> bool:
        return len(self.messages) <= self.max_messages and all(
            n.last_published_version <= (2 if n.current_term <= 1 else 3) for n in self.all(Server)
        )

    @always
    def single_node_invariant(self, n: Server) -> bool:
        if n.last_accepted_term > n.current_term or n.election_won != n.has_election_quorum():
            return False
        if n.election_won:
            return n.last_published_version >= n.last_accepted_version and n.started_join_since_last_reboot
        return n.last_published_version == 0 and not n.publish_votes

    @always
    def one_master_per_term(self) -> bool:
        requests = self.sent(PublishRequest)
        return all(a.source == b.source for a in requests for b in requests if a.term == b.term)

    @always
    def log_matching(self) -> bool:
        requests = self.sent(PublishRequest)
        return all(
            a.value == b.value
            for a in requests
            for b in requests
            if a.term == b.term and a.version == b.version
        )

    @always
    def descendant_relation_is_strictly_ordered(self) -> bool:
        return all(d.prev_term <= d.next_term and d.prev_version < d.next_version for d in self.descendant)

    @always
    def descendant_relation_is_transitive(self) -> bool:
        return all(
            Descent(a.prev_term, a.prev_version, b.next_term, b.next_version) in self.descendant
            for a in self.descendant
            for b in self.descendant
            if a.next_term == b.prev_term and a.next_version == b.prev_version
        )

    @always
    def newer_ops_based_on_older_committed_ops(self) -> bool:
        return all(
            self.descends(a, b)
            for a in self.committed_requests()
            for b in self.sent(PublishRequest)
            if b.term >= a.term and b.version > a.version
        )

    @always
    def committed_values_descend_from_committed_values(self) -> bool:
        committed = self.committed_requests()
        return all(
            self.descends(a, b) or self.descends(b, a)
            for a in committed
            for b in committed
            if a.term != b.term or a.version != b.version
        )

    @always
    def committed_values_descend_from_initial_value(self) -> bool:
        config = self.initial_configuration
        return any(
            is_quorum({n for n in config if n.initial_accepted_version <= v}, config)
            and all(Descent(0, v, m.term, m.version) in self.descendant for m in self.committed_requests())
            for v in {n.initial_accepted_version for n in self.all(Server)}
        )

    @always
    def commit_has_quorum_of_previous_committed_configuration(self) -> bool:
        return all(
            is_quorum(
                {r.source for r in self.sent(PublishResponse) if r.term == m.term and r.version == m.version},
                m.committed_config,
            )
            for m in self.committed_requests()
        )

    @always
    def p2b_invariant(self) -> bool:
        return all(
            m.version > c.version
            for c in self.sent(Commit)
            for m in self.sent(PublishRequest)
            if m.term > c.term
        )
