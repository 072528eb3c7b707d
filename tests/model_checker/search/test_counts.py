"""State counts: within a bound, and by @counted method."""

from __future__ import annotations

import pytest

from dscheck import Model, Node, action, bound, counted, explore, param, var

pytestmark = pytest.mark.slow


class Walker(Node):
    at: int = var(0)


class Walks(Model):
    """Each walker advances up to a bound."""

    walkers: int = param(2)

    def setup(self) -> None:
        self.make(Walker, self.walkers, "w")

    @action
    def walk(self, w: Walker) -> None:
        w.at += 1

    @bound
    def wall(self, w: Walker) -> bool:
        return w.at < 4

    @counted
    def someone_left(self, w: Walker) -> bool:
        return w.at > 0

    @counted
    def together(self) -> bool:
        return len({w.at for w in self.all(Walker)}) == 1

    @counted
    def beyond(self, w: Walker) -> bool:
        return w.at == 4


@pytest.mark.parametrize("options", [{}, {"engine": "symbolic"}, {"symmetry": "on"}])
def test_states_outside_a_bound_are_not_counted(options: dict[str, object]) -> None:
    result = explore(Walks(), **options)  # type: ignore[arg-type]
    assert (result.states, result.pruned, result.depth) == (4 * 4, 2 * 4, 6)
    assert result.levels == (1, 2, 3, 4, 3, 2, 1)
    assert result.counts == {"someone_left": 15, "together": 4, "beyond": 0}
    assert "  counted   someone_left in 15 states, together in 4 states, beyond in 0 states" in str(result)


def test_a_partial_search_counts_the_visited_states() -> None:
    result = explore(Walks(), depth=1)
    assert (result.states, result.counts["together"]) == (3, 1)
    assert set(explore(Walks(), walks=3).counts.values()) == {None}
    assert explore(Walks(), properties=["together"]).counts == {"together": 4}


def test_the_state_graph_includes_states_outside_the_bound() -> None:
    graph = explore(Walks()).to_networkx()
    assert len(graph) == 5 * 5 - 1, "all but the one state that is beyond for both"
