"""Lamport's bakery algorithm: threads take numbers, and enter in the order of these.

A thread reads the others' numbers one by one, and takes a higher one. Two threads may so get the same number,
and then the one with the lower id goes first. While a thread is choosing, the others wait for it, since its
number may turn out lower than theirs.

After the PlusCal algorithm `Bakery` (Lamport) of the TLA+ examples, with atomic reads and writes. A step
reads or writes one shared variable. Numbers grow without limit, so each thread enters only a few times.
"""

from collections.abc import Iterator
from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    always,
    at,
    ends,
    leads_to,
    mutant,
    param,
    process,
    require,
    sometimes,
    var,
)


class Thread(Node):
    choosing: bool = var(False)
    number: int = var(0)
    """0 while it does not compete."""


class Bakery(Model):
    """The bakery lock, written as a process: mutual exclusion in shared memory, without starvation."""

    pinned: ClassVar = (Count({}, 602, 988), Count({"nodes": 3, "turns": 1}, 4_256, 9_874))
    nodes: int = param(2, "threads", least=2)
    turns: int = param(2, "entries of each thread into the critical section", least=1)

    def setup(self) -> None:
        self.threads = self.make(Thread, self.nodes, "t")

    @process(fair_at={"idle": False})
    def compete(self, me: Thread) -> Iterator[str | None]:
        yield "idle"
        for _ in range(self.turns):
            yield from self.take_number(me)
            for other in me.peers:
                yield "waiting"
                require(self.has_chosen(other))
                yield "waiting"
                require(other.number == 0 or self.is_ahead(me, other))
            yield "critical"
            me.number = 0
            yield "idle"

    def take_number(self, me: Thread) -> Iterator[None]:
        me.choosing, highest = True, 0
        for other in me.peers:
            yield
            highest = max(highest, other.number)
        yield
        me.number = highest + 1
        yield
        me.choosing = False

    def has_chosen(self, other: Thread) -> bool:
        return not other.choosing

    def is_ahead(self, me: Thread, other: Thread) -> bool:
        return (me.number, me) < (other.number, other)

    # -- properties

    @always
    def mutual_exclusion(self) -> bool:
        return sum(at("critical", self.compete, t) for t in self.threads) <= 1

    @leads_to
    def no_starvation(self, t: Thread) -> tuple[bool, bool]:
        return t.choosing, at("critical", self.compete, t)

    @ends
    def all_have_finished(self, t: Thread) -> bool:
        return at("done", self.compete, t) and t.number == 0

    @sometimes
    def two_get_the_same_number(self, a: Thread, b: Thread) -> bool:
        return a is not b and a.number == b.number != 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Bakery, breaks="mutual_exclusion", steps=12)
class IgnoresChoosing(Bakery):
    """A thread does not wait for one that is choosing, which then gets the same number with a lower id."""

    def has_chosen(self, other: Thread) -> bool:
        return True


@mutant(of=Bakery, breaks="mutual_exclusion", steps=12)
class BothWinTies(Bakery):
    """Two threads with the same number both enter."""

    def is_ahead(self, me: Thread, other: Thread) -> bool:
        return me.number <= other.number


@mutant(of=Bakery, breaks="deadlock", steps=10)
class BothLoseTies(Bakery):
    """Two threads with the same number wait for each other."""

    def is_ahead(self, me: Thread, other: Thread) -> bool:
        return me.number < other.number
