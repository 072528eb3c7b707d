"""The search for growing variables ends soon after the time limit."""

from itertools import count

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
