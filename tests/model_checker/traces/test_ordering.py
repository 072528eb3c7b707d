"""Only commuting steps are reordered, and the sort scales to long traces."""

from __future__ import annotations

from random import Random
from typing import Literal

import pytest

from dscheck import Model, Node, action, always, bound, explore, require, var
from dscheck.checker.traces.ordering import Move, sort_moves
from support.sampling import scale_count

ACTORS = ["a", "b", "c", ""]


def generate_moves(random: Random, count: int, slots: int) -> list[Move]:
    """Generate steps that read and write a few slots."""

    def some(maximum: int) -> set[int]:
        return set(random.sample(range(slots), random.randint(0, maximum)))

    return [Move((number, [], []), random.choice(ACTORS), some(3), some(2)) for number in range(count)]


def commute(first: Move, second: Move) -> bool:
    return not (first.writes & (second.reads | second.writes) or second.writes & first.reads)


def sort_naively(waiting: list[Move]) -> list[Move]:
    """Repeatedly take the best move that commutes with all earlier ones."""
    waiting, done = list(waiting), list[Move]()
    while waiting:
        ready = [
            move for at, move in enumerate(waiting) if all(commute(move, earlier) for earlier in waiting[:at])
        ]
        current = done[-1].actor if done else ""
        done.append(min(ready, key=lambda move: (move.actor != current, ACTORS.index(move.actor))))
        waiting.remove(done[-1])
    return done


@pytest.mark.sampled(24)
@pytest.mark.parametrize("seed", range(scale_count(200)))
def test_matches_the_naive_sort(seed: int) -> None:
    random = Random(seed)
    steps = generate_moves(random, random.randint(0, 30), random.randint(3, 12))
    assert list(sort_moves(steps, ACTORS)) == sort_naively(steps)


def test_independent_steps_are_grouped_by_actor() -> None:
    steps = [Move((number, [], []), "ab"[number % 2], set(), {number % 2}) for number in range(6)]
    assert [move.actor for move in sort_moves(steps, ACTORS)] == list("aaabbb")


class Guest(Node):
    has_knocked: bool = var(False)
    place: Literal["outside", "door", "table"] = var("outside")


class NarrowDoor(Model):
    """The first guest stays in the door until the second one knocks."""

    def setup(self) -> None:
        self.first, self.second = self.make(Guest, 2, "g")

    @action
    def knock(self, g: Guest) -> None:
        g.has_knocked = True

    @action
    def enter(self, g: Guest) -> None:
        require(g.place == "outside" and (g is self.first or g.has_knocked))
        g.place = "door"

    @action
    def sit(self, g: Guest) -> None:
        require(g.place == "door" and self.second.has_knocked)
        g.place = "table"

    @bound
    def one_at_a_time(self) -> bool:
        return not self.first.place == self.second.place == "door"

    @always
    def room_is_left(self) -> bool:
        return not self.first.place == self.second.place == "table"


def test_a_reordered_trace_stays_within_the_bound() -> None:
    result = explore(NarrowDoor())
    assert result.trace is not None
    steps = [step.label for step in result.trace.steps]
    assert steps.index("sit(g1)") < steps.index("enter(g2)")


@pytest.mark.exhaustive
def test_sorts_a_long_trace_quickly() -> None:
    """Comparing all pairs of steps would take an hour."""
    assert len(list(sort_moves(generate_moves(Random(0), 50_000, 9), ACTORS))) == 50_000
