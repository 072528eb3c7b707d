"""Limits stop the engine's searches promptly, with the right reason and a consistent partial report."""

from __future__ import annotations

import os
import resource

import pytest

from dscheck._engine import Report, Rules, Search
from support.interrupting import ctrl_c_trigger

VALUES = 12


class Counting:
    """Ten independent counters: far more states than a test can visit."""

    def __init__(self) -> None:
        self.rules = Rules()
        self.slots = [self.rules.add_slot() for _ in range(10)]
        for slot in self.slots:
            self.rules.grow_slot(slot, VALUES)
        self.trees = [self.rules.add_tree("step") for _ in self.slots]

    def learn(self, misses: list[tuple[int, list[int], list[int]]]) -> None:
        for tree, state, _ in misses:
            slot = self.slots[tree]
            incremented = state[slot] + 1
            leaf = self.rules.add_outcome([(slot, incremented)], []) if incremented < VALUES else -1
            self.rules.learn(tree, [(self.rules.observe_slot(slot), state[slot])], leaf)

    def learn_updates(self, gaps: list[tuple[int, int]]) -> None:
        raise AssertionError("there are no blind updates")

    def search(self, workers: int) -> Search:
        return Search(self.rules, self, [[0] * len(self.slots)], workers=workers)


def measure_resident_bytes() -> int:
    with open("/proc/self/statm") as file:
        return int(file.read().split()[1]) * resource.getpagesize()


def check_partial(report: Report) -> None:
    assert report.finding is None
    assert report.frontier > 0
    assert sum(report.levels) == report.states


@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize("seconds", [0.0, 0.05])
def test_stops_at_the_time_limit(workers: int, seconds: float) -> None:
    report = Counting().search(workers).breadth_first(seconds=seconds)
    assert report.stop == "time"
    check_partial(report)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize("states", [100, 50_000])
def test_stops_exactly_at_the_state_limit(workers: int, states: int) -> None:
    report = Counting().search(workers).breadth_first(states=states)
    assert (report.stop, report.states) == ("states", states)
    check_partial(report)


@pytest.mark.slow
@pytest.mark.skipif(not os.path.exists("/proc/self/statm"), reason="needs /proc")
def test_stops_at_the_memory_limit() -> None:
    headroom = 20_000_000
    limit = measure_resident_bytes() + headroom
    report = Counting().search(2).breadth_first(memory=limit)
    assert report.stop == "memory"
    assert measure_resident_bytes() < limit + headroom
    check_partial(report)


SEARCHES = {
    "breadth first": lambda search, **options: search.breadth_first(**options),
    "walks": lambda search, **options: search.walks(walks=10**9, length=100, seed=1, **options),
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", SEARCHES)
def test_stops_on_ctrl_c(name: str) -> None:
    with ctrl_c_trigger() as press:
        report = SEARCHES[name](Counting().search(2), progress=press)
    assert report.stop == "interrupted"
    assert report.finding is None
