"""The search for growing variables looks into objects, and ends soon after the time limit."""

from dataclasses import dataclass
from itertools import count

import pytest

from dscheck import Model, action, explore, var
from dscheck.checker.search.diagnostics.growth import find_growing


class Counts(Model):
    total: int = var(0)

    @action
    def add(self) -> None:
        self.total += 1


def test_only_a_time_limit_ends_the_measuring(monkeypatch):
    result = explore(Counts(), states=50)
    arguments = result.graph.system, result.graph.search, result.levels
    monkeypatch.setattr("dscheck.common.limits.monotonic", count().__next__)
    assert find_growing(*arguments) == ("total",)
    assert find_growing(*arguments, seconds_left=5) == ()


@dataclass
class Clock:
    ticks: int = 0


class Clocks(Model):
    endless: Clock = var(Clock())
    cyclic: Clock = var(Clock())

    @action
    def tick(self) -> None:
        self.endless.ticks += 1
        self.cyclic.ticks = (self.cyclic.ticks + 1) % 40


@pytest.mark.slow
def test_a_counter_in_an_object_is_found_in_a_sample_of_its_values():
    result = explore(Clocks(), states=100, auto_walks=False)
    assert find_growing(result.graph.system, result.graph.search, result.levels) == ("endless",)
