"""A state graph says whether its search left anything out."""

import pytest

from dscheck import Model, action, always, bound, eventually, explore, var, view


class Dial(Model):
    level: int = var(0)

    @action
    def turn(self):
        self.level = (self.level + 1) % 6


class Unsafe(Dial):
    @always
    def is_low(self):
        return self.level < 2


class Bounded(Dial):
    @bound
    def is_low(self):
        return self.level < 2


class Merged(Dial):
    @view
    def parity(self):
        return self.level % 2


class Endless(Dial):
    @eventually
    def is_high(self):
        return self.level > 6


@pytest.mark.parametrize(
    ("model", "options", "reason"),
    [
        (Dial, {"states": 2}, "state limit"),
        (Dial, {"depth": 2}, "depth 2"),
        (Unsafe, {}, "violation"),
        (Bounded, {}, "@bound"),
        (Merged, {}, "@view"),
    ],
)
def test_an_incomplete_graph_has_its_reason(model, options, reason):
    graph = explore(model, **options).to_networkx()
    assert reason in graph.graph["incomplete"]
    assert reason in str(graph)


def test_a_violation_of_liveness_leaves_the_graph_whole():
    graph = explore(Endless).to_networkx()
    assert (len(graph), graph.graph["incomplete"]) == (6, "")
