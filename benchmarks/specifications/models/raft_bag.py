"""Raft with a bag of messages, in Jack Vanlightly's variant of Diego Ongaro's specification.

Ported from github.com/Vanlightly/raft-tlaplus, commit 69ad9d6092f1ff32536726e4dd945e306bc1b73d,
file specifications/standard-raft/Raft.tla (MIT licence, copyright 2022 Jack Vanlightly).

The bag maps each message to its number of undelivered copies. A delivered message stays in it with the
count 0, which is how the model remembers that some messages must not be sent again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, NamedTuple, NewType, TypeVar

from dscheck import Model, Node, action, always, choose, each, param, require, var

Value = NewType("Value", str)


class Entry(NamedTuple):
    term: int
    value: Value


class Server(Node):
    current_term: int = var(1)
    state: Literal["follower", "candidate", "leader"] = var("follower")
    voted_for: Server | None = var(None)
    log: list[Entry] = var([])
    commit_index: int = var(0)
    votes_granted: set[Server] = var(set())
    next_index: dict[Server, int] = var(each(1))
    match_index: dict[Server, int] = var(each(0))
    pending_response: dict[Server, bool] = var(each(False))

    def last_term(self) -> int:
        return self.log[-1].term if self.log else 0


@dataclass(frozen=True)
class Rpc:
    source: Server
    dest: Server
    term: int


@dataclass(frozen=True)
class RequestVoteRequest(Rpc):
    last_log_term: int
    last_log_index: int


@dataclass(frozen=True)
class RequestVoteResponse(Rpc):
    vote_granted: bool


@dataclass(frozen=True)
class AppendEntriesRequest(Rpc):
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    commit_index: int


@dataclass(frozen=True)
class AppendEntriesResponse(Rpc):
    success: bool
    match_index: int


R = TypeVar("R", bound=Rpc)


class RaftBag(Model):
    servers: int = param(3)
    values: int = param(1)
    max_elections: int = param(2)
    max_restarts: int = param(0)

    messages: dict[Rpc, int] = var({})
    acked: dict[Value, bool | None] = var(each(None))  # None until a client has submitted the value
    election_ctr: int = var(0)
    restart_ctr: int = var(0)

    def setup(self) -> None:
        self.domain(Value, [f"v{k + 1}" for k in range(self.values)])
        self.make(Server, self.servers, "n")

    def send(self, m: Rpc) -> None:
        self.messages[m] = self.messages.get(m, 0) + 1

    def send_once(self, m: Rpc) -> None:
        require(m not in self.messages)
        self.messages[m] = 1

    def discard(self, m: Rpc) -> None:
        self.messages[m] -= 1

    def reply(self, response: Rpc, request: Rpc) -> None:
        self.discard(request)
        self.send(response)

    def receivable(self, kind: type[R]) -> list[R]:
        return [m for m, copies in self.messages.items() if copies > 0 and isinstance(m, kind)]

    def log_ok(self, i: Server, m: AppendEntriesRequest) -> bool:
        if m.prev_log_index == 0:
            return True
        return m.prev_log_index <= len(i.log) and m.prev_log_term == i.log[m.prev_log_index - 1].term

    def reset_leader_state(self, i: Server, next_index: int) -> None:
        for j in self.all(Server):
            i.next_index[j] = next_index
            i.match_index[j] = 0
            i.pending_response[j] = False

    @action
    def restart(self, i: Server) -> None:
        require(self.restart_ctr < self.max_restarts)
        i.state = "follower"
        i.votes_granted = set()
        self.reset_leader_state(i, next_index=1)
        i.commit_index = 0
        self.restart_ctr += 1

    @action
    def request_vote(self, i: Server) -> None:
        require(self.election_ctr < self.max_elections and i.state in ("follower", "candidate"))
        i.state = "candidate"
        i.current_term += 1
        i.voted_for = i
        i.votes_granted = {i}
        self.election_ctr += 1
        for j in i.peers:
            self.send_once(RequestVoteRequest(i, j, i.current_term, i.last_term(), len(i.log)))

    @action
    def become_leader(self, i: Server) -> None:
        require(i.state == "candidate" and self.is_majority(i.votes_granted, Server))
        i.state = "leader"
        self.reset_leader_state(i, next_index=len(i.log) + 1)

    @action
    def client_request(self, i: Server, v: Value) -> None:
        require(i.state == "leader" and self.acked[v] is None)
        i.log.append(Entry(i.current_term, v))
        self.acked[v] = False

    @action
    def advance_commit_index(self, i: Server) -> None:
        require(i.state == "leader")
        agreed = [
            index
            for index in range(1, len(i.log) + 1)
            if self.is_majority({i} | {k for k in self.all(Server) if i.match_index[k] >= index}, Server)
        ]
        require(agreed)
        new_index = max(agreed)
        require(i.log[new_index - 1].term == i.current_term and i.commit_index < new_index)
        for entry in i.log[i.commit_index : new_index]:
            self.acked[entry.value] = True
        i.commit_index = new_index

    @action
    def append_entries(self, i: Server, j: Server) -> None:
        require(i is not j and i.state == "leader" and not i.pending_response[j])
        prev_index = i.next_index[j] - 1
        prev_term = i.log[prev_index - 1].term if prev_index > 0 else 0
        last_entry = min(len(i.log), i.next_index[j])
        entries = tuple(i.log[prev_index:last_entry])
        commit_index = min(i.commit_index, last_entry)
        i.pending_response[j] = True
        m = AppendEntriesRequest(i, j, i.current_term, prev_index, prev_term, entries, commit_index)
        if entries:
            self.send(m)
        else:
            self.send_once(m)

    @action
    def update_term(self) -> None:
        m = choose(self.messages)
        require(m.term > m.dest.current_term)
        m.dest.current_term = m.term
        m.dest.state = "follower"
        m.dest.voted_for = None

    @action
    def handle_request_vote_request(self) -> None:
        m = choose(self.receivable(RequestVoteRequest))
        i, j = m.dest, m.source
        require(m.term <= i.current_term)
        log_ok = (m.last_log_term, m.last_log_index) >= (i.last_term(), len(i.log))
        grant = m.term == i.current_term and log_ok and i.voted_for in (None, j)
        if grant:
            i.voted_for = j
        self.reply(RequestVoteResponse(i, j, i.current_term, grant), m)

    @action
    def handle_request_vote_response(self) -> None:
        m = choose(self.receivable(RequestVoteResponse))
        require(m.term == m.dest.current_term)
        if m.vote_granted:
            m.dest.votes_granted.add(m.source)
        self.discard(m)

    @action
    def reject_append_entries_request(self) -> None:
        m = choose(self.receivable(AppendEntriesRequest))
        i, j = m.dest, m.source
        require(
            m.term < i.current_term
            or (m.term == i.current_term and i.state == "follower" and not self.log_ok(i, m))
        )
        self.reply(AppendEntriesResponse(i, j, i.current_term, success=False, match_index=0), m)

    @action
    def accept_append_entries_request(self) -> None:
        m = choose(self.receivable(AppendEntriesRequest))
        i, j = m.dest, m.source
        require(m.term == i.current_term and i.state in ("follower", "candidate") and self.log_ok(i, m))
        i.state = "follower"
        i.commit_index = m.commit_index
        i.log = i.log[: m.prev_log_index] + list(m.entries)
        matched = m.prev_log_index + len(m.entries)
        self.reply(AppendEntriesResponse(i, j, i.current_term, success=True, match_index=matched), m)

    @action
    def handle_append_entries_response(self) -> None:
        m = choose(self.receivable(AppendEntriesResponse))
        i, j = m.dest, m.source
        require(m.term == i.current_term)
        if m.success:
            i.next_index[j] = m.match_index + 1
            i.match_index[j] = m.match_index
        else:
            i.next_index[j] = max(i.next_index[j] - 1, 1)
        i.pending_response[j] = False
        self.discard(m)

    @always
    def leader_has_all_acked_values(self, v: Value, i: Server) -> bool:
        is_newest_leader = i.state == "leader" and all(j.current_term <= i.current_term for j in i.peers)
        return not (self.acked[v] and is_newest_leader) or any(entry.value == v for entry in i.log)

    @always
    def no_log_divergence(self, a: Server, b: Server) -> bool:
        return a is b or all(a.log[k] == b.log[k] for k in range(min(a.commit_index, b.commit_index)))
