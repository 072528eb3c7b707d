"""More threads than cores give the result of one. The searches are large enough for every parallel stage."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from dscheck import Model, Node, Verdict, action, always, choose, explore, models, param, require, var
from model_checker.differential.agreement import without_measurements

THREADS = 16


class Wheel(Node):
    turns: int = var(0)
    double: int = var(0)
    square: int = var(0)


class Wheels(Model):
    """A state has several leaves. `total` keeps outgrowing its bits, so all states are encoded again."""

    limit: int = param(100, "the total that must not be reached")
    total: int = var(0)

    def setup(self) -> None:
        self.wheels = self.make(Wheel, 8, "w")

    @action
    def turn(self, w: Wheel) -> None:
        require(w.turns < 3 or (w is self.wheels[0] and self.total > 15 and w.turns < 12))
        w.turns += 1
        w.double, w.square = 2 * w.turns, w.turns**2
        self.total += 1

    @always
    def is_low(self) -> bool:
        return self.total < self.limit


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(100, Verdict.HOLDS), (23, Verdict.VIOLATED)])
def test_states_that_are_encoded_again_keep_their_order(limit: int, verdict: Verdict) -> None:
    one, many = (explore(Wheels(limit=limit), symmetry="off", workers=count) for count in (1, THREADS))
    assert one.verdict is verdict
    assert one.states > 60_000
    assert without_measurements(many) == without_measurements(one)


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), [(1, THREADS), (THREADS, 1)])
def test_a_checkpoint_resumes_with_other_threads(first: int, second: int, tmp_path: Path) -> None:
    options: dict[str, Any] = {"symmetry": "off", "checkpoint": tmp_path}
    expected = explore(Wheels(), symmetry="off", workers=1)
    stopped = explore(Wheels(), states=expected.states - 2000, workers=first, **options)
    assert stopped.verdict is Verdict.UNDECIDED
    resumed = explore(Wheels(), workers=second, **options)
    assert (resumed.levels, resumed.transitions) == (expected.levels, expected.transitions)


class Climb(Model):
    """Each height needs a query. Most walks end at once, and so the others are carried over."""

    top: int = param(1000, "the height that must not be reached")
    height: int = var(0)
    side: int = var(0)

    @action
    def start(self) -> None:
        require(self.side == 0)
        self.side = 1 + choose(range(400))

    @action
    def climb(self) -> None:
        require(self.side % 20 == 1)
        self.height += self.side

    @always
    def is_low(self) -> bool:
        return self.height != self.top


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"compile": "off"}, {"direct": "off"}])
def test_walks_that_go_on_while_python_answers_agree(options: dict[str, Any]) -> None:
    one, many = (explore(Climb(), walks=900, length=30, workers=count, **options) for count in (1, THREADS))
    assert (one.verdict, one.walks, one.depth) == (Verdict.UNDECIDED, 900, 30)
    assert without_measurements(many) == without_measurements(one)


@pytest.mark.slow
def test_a_long_walk_reports_its_violation() -> None:
    one, many = (explore(Climb(top=381 * 29), walks=9000, length=30, workers=count) for count in (1, THREADS))
    assert one.verdict is Verdict.VIOLATED
    assert without_measurements(many) == without_measurements(one)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", models.names())
def test_walks_on_the_catalogue_agree(name: str) -> None:
    one, many = (explore(name, walks=700, workers=count) for count in (1, THREADS))
    assert without_measurements(many) == without_measurements(one)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("raft", {"depth": 14}),
        ("raft", {"depth": 12, "symmetry": "off", "direct": "on"}),
        ("two_phase_commit", {"nodes": 8, "symmetry": "off"}),
        ("two_phase_commit", {"nodes": 9, "symmetry": "off", "properties": ["consistent"]}),
        ("raft", {"terms": 5, "requests": 3, "walks": 3000}),
    ],
)
def test_repeated_searches_agree(model: str, options: dict[str, Any]) -> None:
    expected = without_measurements(explore(model, workers=1, **options))
    for _ in range(2):
        assert without_measurements(explore(model, workers=THREADS, **options)) == expected
