"""Chang-Roberts leader election on a unidirectional ring: the process with the greatest id wins.

After Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in Circular Configurations
of Processes" (1979). Each process forwards greater ids and discards smaller ones. Only the greatest returns
to its owner, which then announces itself. Messages may be reordered. Crashes are left out.
"""

from collections.abc import Iterable
from itertools import permutations
from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    choose,
    ends,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)


class Candidate(Message):
    id: int


class Elected(Message):
    id: int


class Process(Node):
    id: int = var(0)
    state: Literal["asleep", "eager", "awake"] = var("asleep")
    """Eager: it will start an election. Asleep: it waits for a message. Awake: it is a participant."""
    leader: int | None = var(None)


class RingElection(Model):
    """Ring election (Chang-Roberts): the greatest id becomes the leader, and all processes learn it."""

    pinned: ClassVar = (
        Count({}, 138, 272),
        Count({"repeats": 1}, 458, 1_319),
        Count({"nodes": 5}, 27_042, 88_439),
    )
    nodes: int = param(3, "processes", least=2)
    losses: int = budget("lose", 0)
    repeats: int = budget("duplicate", 0)

    def setup(self) -> None:
        """Choose the order of the ids around the ring, and the initiators."""
        self.ring = self.make(Process, self.nodes, "p")
        for p, number in zip(self.ring, choose(self.orders()), strict=True):
            p.id = number
            p.state = choose(("asleep", "eager"))
        require(any(p.state == "eager" for p in self.ring))

    def orders(self) -> Iterable[tuple[int, ...]]:
        """Return the orders up to rotation, with the greatest id first."""
        return [(self.nodes, *others) for others in permutations(range(1, self.nodes))]

    def send_to_next(self, p: Process, m: Candidate | Elected) -> None:
        p.send(self.ring[(self.ring.index(p) + 1) % self.nodes], m)

    @action
    def begin(self, p: Process) -> None:
        require(p.state == "eager")
        self.become_candidate(p)

    def become_candidate(self, p: Process) -> None:
        p.state = "awake"
        self.send_to_next(p, Candidate(id=p.id))

    @receive
    def on_candidate(self, p: Process, m: Candidate) -> None:
        if m.id > p.id:
            p.state = "awake"
            self.send_to_next(p, m)
        elif m.id < p.id:
            self.discard_candidate(p, m)
        else:
            p.leader = p.id
            self.send_to_next(p, Elected(id=p.id))

    def discard_candidate(self, p: Process, m: Candidate) -> None:
        """Discard a smaller id, and become a candidate unless already a participant."""
        if p.state != "awake":
            self.become_candidate(p)

    @receive
    def on_elected(self, p: Process, m: Elected) -> None:
        if p.leader != m.id:
            p.leader = m.id
            self.send_to_next(p, m)

    # -- properties

    @always
    def greatest_leads(self, p: Process) -> bool:
        return p.leader in (None, self.nodes)

    @always
    def one_leader(self, a: Process, b: Process) -> bool:
        return a is b or not (a.leader == a.id and b.leader == b.id)

    @ends
    def leader_is_known(self, p: Process) -> bool:
        """In a terminal state, every process has a leader."""
        return p.leader is not None

    @sometimes
    def elects(self, p: Process) -> bool:
        return p.leader == p.id

    @sometimes
    def terminates(self) -> bool:
        """Every process has a leader, and no message is left."""
        is_known = all(self.leader_is_known(p) for p in self.ring)
        return is_known and not len(self.in_flight(Candidate)) and not len(self.in_flight(Elected))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=RingElection, breaks="greatest_leads", steps=4)
class ForwardsSmallerIds(RingElection):
    """A process forwards smaller ids too, so every candidate gets its own id back."""

    def discard_candidate(self, p: Process, m: Candidate) -> None:
        super().discard_candidate(p, m)
        self.send_to_next(p, m)


@mutant(of=RingElection, breaks="greatest_leads", steps=2)
class DeclaresLeaderEarly(RingElection):
    """A process declares itself the leader as soon as it has discarded one smaller id."""

    def discard_candidate(self, p: Process, m: Candidate) -> None:
        super().discard_candidate(p, m)
        p.leader = p.id


@mutant(of=RingElection, breaks="deadlock", steps=2)
class NeverWakesUp(RingElection):
    """A process discards smaller ids, but does not become a candidate."""

    def discard_candidate(self, p: Process, m: Candidate) -> None: ...


@mutant(of=RingElection, breaks="one_leader", steps=4)
class DuplicateIds(RingElection):
    """Ids are not unique: two processes have the greatest one, and both become leaders."""

    def orders(self) -> Iterable[tuple[int, ...]]:
        return [(self.nodes, *range(1, self.nodes - 1), self.nodes)]
