"""Saturation stays correct when queries add rules and slots between its rounds."""

from __future__ import annotations

import random
from dataclasses import dataclass

import pytest

from dscheck._engine import Diagrams, Rules
from support.sampling import scale_count

pytestmark = pytest.mark.slow

State = tuple[int, ...]
SLOTS, VALUES = 6, 3
CASES = scale_count(150)
"""Cases per part. Only about one in several hundred exposes stale caches."""


@dataclass(frozen=True)
class Rule:
    """A guarded assignment."""

    reads: dict[int, int]
    writes: dict[int, int]

    def after(self, state: State) -> State | None:
        if any(state[slot] != value for slot, value in self.reads.items()):
            return None
        return tuple(self.writes.get(slot, value) for slot, value in enumerate(state))

    def add_to(self, rules: Rules) -> None:
        outcome = rules.add_outcome(list(self.writes.items()), [])
        path = [(rules.observe_slot(slot), value) for slot, value in self.reads.items()]
        rules.learn(rules.add_tree("step"), path, outcome)


def reachable(rules: list[Rule]) -> set[State]:
    reached = {(0,) * SLOTS}
    new = set(reached)
    while new:
        new = {after for state in new for rule in rules if (after := rule.after(state))} - reached
        reached |= new
    return reached


def generate_rule(rng: random.Random, slot_count: int) -> Rule:
    reads = rng.sample(range(slot_count), min(slot_count, rng.randint(0, 3)))
    writes = rng.sample(range(slot_count), min(slot_count, rng.randint(1, 3)))
    guards = {slot: rng.randrange(VALUES) if rng.random() < 0.5 else 0 for slot in reads}
    return Rule(guards, {slot: rng.randrange(VALUES) for slot in writes})


def check(rng: random.Random, sifts: bool) -> None:
    rules, learned = Rules(), list[Rule]()
    slot_count = rng.randint(1, 3)
    for _ in range(slot_count):
        rules.grow_slot(rules.add_slot(), VALUES)
    order = list(range(slot_count))
    rng.shuffle(order)
    diagrams = Diagrams(rules, order, 1 << 28)
    states = diagrams.states([[0]])
    for number in range(rng.randint(2, 5)):
        slot_count = min(SLOTS, slot_count + rng.randint(0, 2))
        while rules.slot_count() < slot_count:
            rules.grow_slot(rules.add_slot(), VALUES)
        for _ in range(rng.randint(1, 6)):
            learned.append(generate_rule(rng, slot_count))
            learned[-1].add_to(rules)
        if sifts and rng.random() < 0.3:
            diagrams.sift(min_nodes=0)
        diagrams.prepare()
        states, _ = diagrams.saturate(states, closed=number > 0)
        diagrams.mark_fixpoint()
        expected = reachable(learned)
        assert diagrams.count(states) == len(expected)
        assert not diagrams.difference(states, diagrams.states([list(state) for state in expected]))


@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("part", range(6))
@pytest.mark.parametrize("sifts", [False, True])
def test_nothing_is_lost_between_rounds(part: int, sifts: bool) -> None:
    """New slots are inserted between old ones, which invalidates results that are cached by position."""
    for case in range(part * CASES, (part + 1) * CASES):
        check(random.Random(case), sifts)
