"""Sleep sets, regrouping, the bitmap index and the caches save time and memory, and change no result."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import (
    Model,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    every_step,
    explore,
    param,
    refines,
    require,
    sometimes,
    var,
)
from dscheck.models.services.dns_failover import RestartsTtl
from model_checker.differential.agreement import without_measurements

pytestmark = pytest.mark.slow

VALUES = 5


class Scales(Model):
    """Both weights can be added, but only the right one first: the other order leaves the bound."""

    left: int = var(0)
    right: int = var(0)

    @action
    def add_left(self) -> None:
        self.left = 1

    @action
    def add_right(self) -> None:
        self.right = 1

    @bound
    def is_level(self) -> bool:
        return self.left <= self.right

    @always
    def is_light(self) -> bool:
        return self.left + self.right < 2


def test_a_step_is_taken_if_its_other_order_leaves_a_bound() -> None:
    result = explore(Scales())
    assert result.verdict is Verdict.VIOLATED
    assert result.trace is not None
    assert len(result.trace.steps) == 2


def test_successors_keep_their_order_when_later_states_wait_for_python_too() -> None:
    # Its countdowns are blind updates, learned in most levels.
    result = explore(RestartsTtl(), symmetry="off")
    assert result.trace is not None
    assert len(result.trace.steps) == len(result.levels) - 1


class Dial(Node):
    value: int = var(0)
    double: int = var(0)
    triple: int = var(0)
    square: int = var(0)


class Dials(Model):
    """Independent counters. Together they need more than one word, and fill one leaf of the first layout."""

    limit: int = param(VALUES, "the value that not all counters may reach")

    def setup(self) -> None:
        self.dials = self.make(Dial, 7, "d")

    @action
    def turn(self, d: Dial) -> None:
        require(d.value < VALUES - 1)
        d.value += 1
        d.double, d.triple, d.square = 2 * d.value, 3 * d.value, d.value**2

    @always
    def is_low(self) -> bool:
        return any(d.value < self.limit for d in self.dials)


@pytest.mark.parametrize("workers", [1, 2])
def test_regrouped_states_share_their_leaves(workers: int) -> None:
    result = explore(Dials(), symmetry="off", workers=workers)
    assert (result.states, result.transitions) == (VALUES**7, 7 * (VALUES - 1) * VALUES**6)
    assert result.store_bytes < 17 * result.states  # a leaf for each state would add more than 20


@pytest.mark.exhaustive
def test_a_regrouped_search_resumes_and_gives_a_shortest_trace(tmp_path: Path) -> None:
    expected = explore(Dials(limit=VALUES - 1), symmetry="off")
    assert expected.trace is not None
    assert len(expected.trace.steps) == 28
    journal = tmp_path / "journal"
    for fraction in (0.9, 0.2, 1):
        result = explore(Dials(limit=VALUES - 1), symmetry="off", checkpoint=tmp_path, checkpoint_interval=0)
        assert without_measurements(result) == without_measurements(expected)
        journal.write_bytes(journal.read_bytes()[: int(journal.stat().st_size * fraction)])


SWITCHES = 14
LATE = 8


class Ratchet(Model):
    position: int = var(0)

    @action
    def advance(self) -> None:
        self.position = 1


class Switch(Node):
    is_on: bool = var(False)


class Switches(Ratchet):
    """Levels of thousands of states. The ratchet slips late, from a position whose other steps are valid."""

    def setup(self) -> None:
        self.switches = self.make(Switch, SWITCHES, "s")

    def is_late(self) -> bool:
        return all(s.is_on for s in self.switches[-LATE:])

    @action
    def switch_on(self, s: Switch) -> None:
        s.is_on = True

    @action
    def slip(self) -> None:
        require(self.is_late())
        self.position = 0

    @always
    def is_early(self) -> bool:
        return not (self.position and self.is_late())

    @sometimes
    def gets_late(self) -> bool:
        return self.is_late()

    @every_step
    def never_slips(self) -> bool:
        return before(lambda: self.position) <= self.position

    @refines(lambda self: Ratchet())
    def ratchet(self, spec: Ratchet) -> None:
        spec.position = self.position


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("name", "steps"), [("is_early", LATE + 1), ("never_slips", LATE + 2), ("ratchet", LATE + 2)]
)
def test_one_violation_in_a_large_level_is_found(name: str, steps: int) -> None:
    one, two = (explore(Switches(), properties=[name], symmetry="off", workers=count) for count in (1, 2))
    assert one.trace is not None
    assert len(one.trace.steps) == steps
    assert without_measurements(one) == without_measurements(two)


def test_goals_and_counts_in_large_levels_are_exact() -> None:
    result = explore(Switches(), properties=["gets_late"], symmetry="off")
    states = 2 ** (SWITCHES + 1)
    assert (result.verdict, result.states) == (Verdict.HOLDS, states)
    assert result.actions == {"advance": states, "switch_on": SWITCHES * states, "slip": states // 2**LATE}
