"""MultiPaxos for a log of writes and reads, translated step for step so that its states match TLC's.

After "MultiPaxos-SMR" of github.com/tlaplus/Examples, by Guanzhou Hu. It is used for its published state
count under the symmetry of replicas. The original never removes messages, so each is a variable of its sender
here.
"""

from __future__ import annotations

from itertools import permutations
from typing import NamedTuple, NewType

from dscheck import Model, Node, action, always, each, param, require, var

Ballot = NewType("Ballot", int)
Slot = NewType("Slot", int)
Command = str
NO_COMMAND = "nothing"


class BallotSlot(NamedTuple):
    ballot: int
    slot: int


class Vote(NamedTuple):
    ballot: int = 0
    command: Command = NO_COMMAND


class Entry(NamedTuple):
    """A replica's state of one slot."""

    status: str = "empty"
    command: Command = NO_COMMAND
    voted: Vote = Vote()


class Event(NamedTuple):
    """A client's request, or the response with the previous value."""

    kind: str
    command: Command
    value: Command = NO_COMMAND


class Replica(Node):
    leader: Replica | None = var(None)
    value: Command = var(NO_COMMAND)
    committed: int = var(0)
    prepared: int = var(0)
    ballot: int = var(0)
    log: dict[Slot, Entry] = var(each(Entry()))
    is_done: bool = var(False)
    joined: dict[Ballot, tuple[Vote, ...] | None] = var(each(None))
    proposals: dict[BallotSlot, Command | None] = var(each(None))
    accepted: dict[BallotSlot, bool] = var(each(False))

    @property
    def leads(self) -> bool:
        return self.leader is self and self.prepared == self.ballot

    def join(self, ballot: int, leader: Replica) -> None:
        """Join a new ballot, and report the votes of earlier ballots."""
        self.leader, self.ballot = leader, ballot
        for slot, entry in self.log.items():
            if entry.status == "accepting":
                self.log[slot] = entry._replace(status="preparing")
        self.joined[Ballot(ballot)] = tuple(entry.voted for entry in self.log.values())

    def is_next(self, slot: Slot) -> bool:
        """Whether this is the slot to commit."""
        return slot == self.committed + 1 and self.log[slot].status == "accepting"

    def commit(self, slot: Slot) -> Command:
        entry = self.log[slot]
        self.log[slot] = entry._replace(status="committed")
        self.committed = slot
        if entry.command.startswith("write"):
            self.value = entry.command
        return entry.command


class MultiPaxos(Model):
    """Once all requests are answered, the responses are linearizable."""

    nodes: int = param(3)
    writes: int = param(1)
    reads: int = param(1)
    ballots: int = param(2)
    initiator: dict[Ballot, Replica | None] = var(each(None))
    """The replica that started each ballot."""
    notices: dict[Slot, bool] = var(each(False))
    pending: tuple[Command, ...] = var(())
    observed: tuple[Event, ...] = var(())

    def setup(self) -> None:
        kinds = (("write", self.writes), ("read", self.reads))
        self.commands = tuple(f"{kind} {number}" for kind, count in kinds for number in range(count))
        ballots, slots = range(1, self.ballots + 1), range(1, len(self.commands) + 1)
        self.domain(Ballot, ballots)
        self.domain(Slot, slots)
        self.domain(BallotSlot, [BallotSlot(ballot, slot) for ballot in ballots for slot in slots])
        self.replicas = self.make(Replica, self.nodes, "s")
        self.pending = self.commands

    def is_over(self) -> bool:
        return not self.pending and len(self.observed) == 2 * len(self.commands)

    def observe(self, event: Event) -> None:
        if event not in self.observed:
            self.observed = (*self.observed, event)

    @action
    def stop(self, r: Replica) -> None:
        require(self.is_over())
        r.is_done = True

    @action
    def become_leader(self, r: Replica, b: Ballot) -> None:
        require(not self.is_over() and r.leader is not r and b > r.ballot and self.initiator[b] is None)
        r.prepared = 0
        r.join(b, r)
        self.initiator[b] = r

    @action
    def follow(self, r: Replica, b: Ballot) -> None:
        require(not self.is_over() and b > r.ballot)
        leader = self.initiator[b]
        require(leader is not None)
        r.join(b, leader)

    @action
    def prepare(self, r: Replica) -> None:
        """Once a majority has joined, propose its latest votes again."""
        require(not self.is_over() and r.leader is r and r.prepared == 0)
        reports = [votes for other in self.replicas if (votes := other.joined[Ballot(r.ballot)])]
        require(self.is_majority(reports, Replica))
        r.prepared = r.ballot
        for slot, entry in r.log.items():
            latest = max((votes[slot - 1] for votes in reports), key=lambda vote: vote.ballot).command
            is_open = entry.status == "preparing" or (entry.status == "empty" and latest != NO_COMMAND)
            status = "accepting" if is_open else entry.status
            r.log[slot] = entry._replace(status=status, command=latest)
            if status == "accepting":
                r.proposals[BallotSlot(r.ballot, slot)] = latest

    @action
    def take_request(self, r: Replica) -> None:
        """Propose the next request that is not in the log yet."""
        require(not self.is_over() and r.leads)
        empty = [slot for slot, entry in r.log.items() if entry.status == "empty"]
        logged = [entry.command for entry in r.log.values()]
        unseen = [command for command in self.pending if command not in logged]
        require(empty and unseen)
        vote, turn = Vote(r.prepared, unseen[0]), BallotSlot(r.prepared, empty[0])
        r.log[empty[0]] = Entry("accepting", unseen[0], vote)
        r.proposals[turn], r.accepted[turn] = unseen[0], True
        self.observe(Event("request", unseen[0]))

    @action
    def accept(self, r: Replica, leader: Replica, turn: BallotSlot) -> None:
        require(not self.is_over() and turn.ballot >= r.ballot)
        require(turn.ballot > r.log[Slot(turn.slot)].voted.ballot)
        command = leader.proposals[turn]
        require(command is not None)
        r.leader, r.ballot = leader, turn.ballot
        r.log[Slot(turn.slot)] = Entry("accepting", command, Vote(turn.ballot, command))
        r.accepted[turn] = True

    @action
    def commit(self, r: Replica, slot: Slot) -> None:
        """Once a majority has accepted the next slot, respond to its client."""
        require(not self.is_over() and r.leads and r.is_next(slot))
        require(
            self.is_majority([o for o in self.replicas if o.accepted[BallotSlot(r.prepared, slot)]], Replica)
        )
        before = r.value
        command = r.commit(slot)
        self.observe(Event("answer", command, before))
        self.pending = tuple(item for item in self.pending if item != command)
        self.notices[slot] = True

    @action
    def learn_commit(self, r: Replica, slot: Slot) -> None:
        require(not self.is_over() and r.leader is not r and r.is_next(slot) and self.notices[slot])
        r.commit(slot)

    @always
    def answers_are_linearizable(self) -> bool:
        return not self.is_over() or any(map(self.explains, permutations(self.commands)))

    def explains(self, order: tuple[Command, ...]) -> bool:
        """Whether this order of the commands explains the responses and respects real time."""
        times = {(event.kind, event.command): index for index, event in enumerate(self.observed)}
        value = NO_COMMAND
        for index, command in enumerate(order):
            if self.observed[times["answer", command]].value != value:
                return False
            if any(times["answer", later] < times["request", command] for later in order[index + 1 :]):
                return False
            value = command if command.startswith("write") else value
        return True
