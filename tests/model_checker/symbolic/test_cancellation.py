"""Diagram operations can be aborted at any point without corrupting sets or later results.

Time is measured in work steps, so each abort point is deterministic.
"""

from __future__ import annotations

from contextlib import suppress
from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck import Model, Verdict, explore
from dscheck._engine import Aborted, Diagrams
from dscheck.checker.search.symbolic import state_space, warmup
from model_checker.ladder_models import Greets, Ladder, Overshoots
from model_checker.symbolic.agreement import check as check_agreement
from model_checker.symbolic.rulebook import Book, books
from model_checker.symbolic.test_sets import EXAMPLES, check, create_diagrams, create_set
from support.sampling import scale_count

pytestmark = pytest.mark.slow


def run_all_operations(diagrams: Diagrams, book: Book, sources: Any) -> None:
    diagrams.prepare(stops_at_findings=False)
    diagrams.saturate(sources, closed=False)
    diagrams.union(diagrams.successors(sources), diagrams.enabled(sources))
    diagrams.probe(sources)
    diagrams.probe_hits(sources)
    diagrams.values(sources)
    for tree, (kind, _) in enumerate(book.trees):
        if kind == "step":
            diagrams.count_steps(sources, tree)
        diagrams.find_gaps(sources, [tree])
    diagrams.find_predecessor(sources, list(book.states[0]))
    diagrams.sift(min_nodes=0)
    diagrams.reorder(book.order[::-1])


@EXAMPLES
@given(books(), st.integers(0, 3_000))
def test_sets_are_correct_after_an_abort(book: Book, steps: int) -> None:
    diagrams, states = create_diagrams(book), set(book.states)
    sources = create_set(diagrams, states)
    if not states:
        return
    diagrams.limit(steps=steps)
    with suppress(Aborted):
        run_all_operations(diagrams, book, sources)
    diagrams.limit()
    diagrams.prepare(stops_at_findings=False)
    check(diagrams, sources, states)
    successors = {after for state in states for _, _, after in book.steps(state)}
    check(diagrams, diagrams.union(diagrams.successors(sources), sources), successors | states)
    check(diagrams, diagrams.enabled(sources), {state for state in states if book.steps(state)})
    reached, new = set(states), successors
    while new - reached:
        reached |= new
        new = {after for state in new for _, _, after in book.steps(state)}
    actual, halted = diagrams.saturate(sources, closed=False)
    assert halted is None
    check(diagrams, actual, reached)


class StepLimitedDiagrams:
    """Diagrams that time out after `steps` work steps."""

    steps = 0

    def __init__(self, *args: Any) -> None:
        self._diagrams = Diagrams(*args)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._diagrams, name)

    def limit(self, **limits: Any) -> None:
        """Limit the search only, not the construction of its report."""
        self._diagrams.limit(**limits, steps=self.steps if "progress" in limits else None)


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("layers", [True, False], ids=["layers", "no layers"])
@pytest.mark.parametrize("seed", range(scale_count(12)))
@pytest.mark.parametrize("model", [Greets(climbers=2), Ladder(climbers=3, top=9)], ids=["greets", "ladder"])
def test_a_search_may_be_aborted_at_any_point(
    model: Model, seed: int, layers: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It either finishes, or is undecided with counts that do not exceed the true ones."""
    monkeypatch.setattr(state_space, "Diagrams", StepLimitedDiagrams)
    monkeypatch.setattr(StepLimitedDiagrams, "steps", int(10 ** Random(seed).uniform(0, 5)))
    expected = explore(model, properties=["arrives"])
    result = explore(model, properties=["arrives"], engine="symbolic", layers=layers)
    if result.stop == "time":
        assert (result.verdict, result.finding) == (Verdict.UNDECIDED, None)
        assert 1 <= result.states <= expected.states
        assert result.levels == expected.levels[: len(result.levels)]
    elif result.terminal_states is None:  # it finished, but the final statistics timed out
        assert (result.verdict, result.states) == (expected.verdict, expected.states)
    else:
        check_agreement(expected, result, lambda: model)


def test_a_violation_is_reported_even_without_time_for_its_trace(monkeypatch: pytest.MonkeyPatch) -> None:
    """Saturation finds the violation, and the layered search for its trace times out."""

    def create(*args: Any) -> StepLimitedDiagrams:
        diagrams = StepLimitedDiagrams(*args)
        diagrams.steps = next(times)
        return diagrams

    times = iter([10**9, 500])
    monkeypatch.setattr(state_space, "Diagrams", create)
    monkeypatch.setattr(warmup, "_BFS_STATES", 1)
    monkeypatch.setattr(warmup, "_MAX_BATCHES", 0)
    result = explore(Overshoots(climbers=3, top=9), engine="symbolic")
    assert (result.verdict, result.stop, result.trace) == (Verdict.UNDECIDED, "time", None)
    assert any("a violation exists, but" in warning for warning in result.notes)
