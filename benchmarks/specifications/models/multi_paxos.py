"""MultiPaxos for a replicated register, as nodes whose logs are lists of dicts.

A port of `MultiPaxos` by Guanzhou Hu, in specifications/MultiPaxos-SMR of
https://github.com/tlaplus/Examples. As there, a message has no recipient and stays visible to all replicas.
"""

from __future__ import annotations

from itertools import combinations, permutations
from typing import NamedTuple

from dscheck import Model, Node, action, always, choose, param, require, var


class Vote(NamedTuple):
    ballot: int
    command: str | None


class Packet(NamedTuple):
    kind: str
    src: Replica | None = None
    ballot: int = 0
    slot: int = 0
    command: str | None = None
    votes: tuple[Vote, ...] = ()


class Replica(Node):
    leader: Replica | None = var(None)
    value: str | None = var(None)
    committed: int = var(0)
    """The length of the committed prefix of the log."""
    prepared: int = var(0)
    ballot: int = var(0)
    log: list[dict] = var([])
    stopped: bool = var(False)

    def is_prepared_leader(self) -> bool:
        return self.leader is self and self.prepared == self.ballot

    def can_commit(self) -> bool:
        return self.committed < len(self.log) and self.log[self.committed]["status"] == "accepting"

    def join_ballot(self, leader: Replica, ballot: int) -> Packet:
        """Follow a new leader, and return the promise to it."""
        self.leader, self.ballot = leader, ballot
        for entry in self.log:
            if entry["status"] == "accepting":
                entry["status"] = "preparing"
        return Packet("promise", self, ballot, votes=tuple(entry["vote"] for entry in self.log))

    def accept(self, ballot: int, slot: int, command: str) -> Packet:
        self.log[slot].update(status="accepting", command=command, vote=Vote(ballot, command))
        return Packet("accepted", self, ballot, slot)

    def commit_next(self) -> str:
        entry = self.log[self.committed]
        entry["status"] = "committed"
        self.committed += 1
        if entry["command"].startswith("write"):
            self.value = entry["command"]
        return entry["command"]


class MultiPaxos(Model):
    replicas: int = param(3)
    writes: int = param(1)
    reads: int = param(0)
    max_ballot: int = param(3)

    packets: set[Packet] = var(set())
    pending: list[str] = var([])
    history: list[dict] = var([])
    """The requests and replies that the clients have seen."""

    def setup(self) -> None:
        self.commands = (
            *(f"write{i}" for i in range(self.writes)),
            *(f"read{i}" for i in range(self.reads)),
        )
        self.pending = list(self.commands)
        for r in self.make(Replica, self.replicas, "s"):
            r.log = [{"status": "empty", "command": None, "vote": Vote(0, None)} for _ in self.commands]

    def find(self, kind: str) -> list[Packet]:
        return [m for m in self.packets if m.kind == kind]

    def observe(self, **event: str | None) -> None:
        if event not in self.history:
            self.history.append(event)

    def collect_commands(self, kind: str) -> set[str]:
        return {event["command"] for event in self.history if event["kind"] == kind}

    def is_finished(self) -> bool:
        if self.pending:
            return False
        return self.collect_commands("request") == self.collect_commands("reply") == set(self.commands)

    @action
    def become_leader(self, r: Replica) -> None:
        require(not self.is_finished() and r.leader is not r)
        ballot = choose(range(r.ballot + 1, self.max_ballot + 1))
        require(all(m.ballot != ballot for m in self.find("prepare")))
        r.prepared = 0
        self.packets |= {Packet("prepare", r, ballot), r.join_ballot(r, ballot)}

    @action
    def handle_prepare(self, r: Replica) -> None:
        require(not self.is_finished())
        m = choose([m for m in self.find("prepare") if m.ballot > r.ballot])
        self.packets.add(r.join_ballot(m.src, m.ballot))

    @action
    def handle_promises(self, r: Replica) -> None:
        require(not self.is_finished() and r.leader is r and r.prepared == 0)
        promises = [m for m in self.find("promise") if m.ballot == r.ballot]
        require(len(promises) > self.replicas // 2)
        r.prepared = r.ballot
        for slot, entry in enumerate(r.log):
            entry["command"] = max((m.votes[slot] for m in promises), key=lambda vote: vote.ballot).command
            if entry["status"] == "preparing" or (entry["status"] == "empty" and entry["command"]):
                entry["status"] = "accepting"
            if entry["status"] == "accepting":
                self.packets.add(Packet("accept", r, r.ballot, slot, entry["command"]))

    @action
    def take_request(self, r: Replica) -> None:
        require(not self.is_finished() and r.is_prepared_leader())
        empty = [slot for slot, entry in enumerate(r.log) if entry["status"] == "empty"]
        logged = {entry["command"] for entry in r.log}
        unseen = [command for command in self.pending if command not in logged]
        require(empty and unseen)
        slot, command = empty[0], unseen[0]
        self.packets.add(Packet("accept", r, r.ballot, slot, command))
        self.packets.add(r.accept(r.ballot, slot, command))
        self.observe(kind="request", command=command)

    @action
    def handle_accept(self, r: Replica) -> None:
        require(not self.is_finished())
        m = choose(self.find("accept"))
        require(m.ballot >= r.ballot and m.ballot > r.log[m.slot]["vote"].ballot)
        r.leader, r.ballot = m.src, m.ballot
        self.packets.add(r.accept(m.ballot, m.slot, m.command))

    @action
    def handle_accepted(self, r: Replica) -> None:
        require(not self.is_finished() and r.is_prepared_leader() and r.can_commit())
        slot, old_value = r.committed, r.value
        voters = [m.src for m in self.find("accepted") if m.slot == slot and m.ballot == r.ballot]
        require(len(voters) > self.replicas // 2)
        command = r.commit_next()
        self.observe(kind="reply", command=command, value=old_value)
        if command in self.pending:
            self.pending.remove(command)
        self.packets.add(Packet("commit", slot=slot))

    @action
    def handle_commit(self, r: Replica) -> None:
        require(not self.is_finished() and r.leader is not r and r.can_commit())
        require(Packet("commit", slot=r.committed) in self.packets)
        r.commit_next()

    @action
    def stop(self, r: Replica) -> None:
        require(self.is_finished() and not r.stopped)
        r.stopped = True

    def is_vote(self, ballot: int, command: str | None) -> bool:
        return 0 <= ballot <= self.max_ballot and command in (None, *self.commands)

    @always
    def type_ok(self) -> bool:
        for m in self.packets:
            votes = [Vote(m.ballot, m.command), *m.votes]
            if m.slot >= len(self.commands) or not all(self.is_vote(*vote) for vote in votes):
                return False
        for r in self.all(Replica):
            if r.committed > len(self.commands) or not self.is_vote(max(r.ballot, r.prepared), r.value):
                return False
            for entry in r.log:
                if entry["status"] not in ("empty", "preparing", "accepting", "committed"):
                    return False
                if entry["command"] not in (None, *self.commands) or not self.is_vote(*entry["vote"]):
                    return False
        return (
            len(set(self.pending)) == len(self.pending)
            and set(self.pending) <= set(self.commands)
            and len(self.history) <= 2 * len(self.commands)
            and all(a != b for a, b in combinations(self.history, 2))
            and all(event["command"] in self.commands for event in self.history)
            and len(self.collect_commands("request")) >= len(self.collect_commands("reply"))
        )

    def is_linearization(self, order: tuple[str, ...]) -> bool:
        position = {(event["kind"], event["command"]): i for i, event in enumerate(self.history)}
        value = None
        for command in order:
            if self.history[position["reply", command]]["value"] != value:
                return False
            if command.startswith("write"):
                value = command
        return all(position["request", a] < position["reply", b] for a, b in combinations(order, 2))

    @always
    def linearizability(self) -> bool:
        return not self.is_finished() or any(map(self.is_linearization, permutations(self.commands)))
