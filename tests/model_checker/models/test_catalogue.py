"""Checks for every model of the catalogue: pinned state counts, and detection of each mutant."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from dscheck import Count, Model, Verdict, explore, models
from dscheck.checker.notation.properties import SAFETY
from dscheck.cli.loading import load
from dscheck.cli.size_advice import advise_larger_sizes
from model_checker.trace_validation.counterexamples import assert_counterexample_is_refused
from support.doubts import decide_without_coverage

CATALOGUE = [load(name) for name in models.names()]
MUTANTS = [mutant for model in CATALOGUE for mutant in model.mutants]


def format_test_id(value: Any) -> str:
    return value.__name__ if isinstance(value, type) else str(value).replace(" ", "-")


def iter_pinned() -> Iterator[Any]:
    """Yield each model's counts. The one beyond a million states is checked in test_paxos_commit.py."""
    for model in CATALOGUE:
        for count in model.pinned:
            is_smallest = count.states == min(other.states for other in model.pinned)
            if is_smallest and count.states < 500:
                yield model, count
            elif is_smallest or count.states < 20_000:
                yield pytest.param(model, count, marks=pytest.mark.slow)
            elif count.states < 1_000_000:
                yield pytest.param(model, count, marks=pytest.mark.exhaustive)


@pytest.mark.sampled(3, ci=3)
@pytest.mark.parametrize(("model", "count"), list(iter_pinned()), ids=format_test_id)
def test_state_counts_match_the_pinned_ones(model: type[Model], count: Count) -> None:
    result = explore(model(**count.params), depth=count.depth)
    # A small size may leave an action or a property without use.
    assert (
        result.verdict if not (count.params or count.depth) else decide_without_coverage(result)
    ) is Verdict.HOLDS
    assert result.stop == ("depth" if count.depth else "exhausted")
    assert result.states == count.states
    assert count.transitions in (None, result.transitions)
    assert result.never_enabled == () or count != model.pinned[-1], "the largest size enables every action"


@pytest.mark.slow
@pytest.mark.sampled(ci=126)
@pytest.mark.parametrize("mutant", MUTANTS, ids=format_test_id)
def test_mutant_violates_its_declared_property(mutant: type[Model], tmp_path: Path) -> None:
    assert mutant.caught is not None
    result = explore(mutant(**mutant.caught.params), deadlock=mutant.breaks == "deadlock")
    assert result.verdict is Verdict.VIOLATED
    assert result.finding is not None
    assert result.finding.name == mutant.breaks
    assert result.trace is not None
    assert len(result.trace.steps) == mutant.caught.steps
    model = next(model for model in CATALOGUE if mutant in model.mutants)
    assert_counterexample_is_refused(model, mutant, result, tmp_path / "found.json")


def list_unadvised_mutants() -> Iterator[type[Model]]:
    """Yield the mutants that are pinned at another size, for which a plain run prints no command."""
    for model in CATALOGUE:
        defaults = {name: param.default for name, param in model.parameters().items()}
        advice = " ".join(line.text for line in advise_larger_sizes(model, defaults, "model"))
        is_too_large = model.__name__ in ("Raft", "PaxosCommit")  # their mutants only shrink the search
        for mutant in () if is_too_large else model.mutants:
            if mutant.caught and mutant.caught.params and not re.search(rf"\b{mutant.__name__}\b", advice):
                yield mutant


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("mutant", list(list_unadvised_mutants()), ids=format_test_id)
def test_mutant_is_caught_at_the_default_size_unless_another_is_advised(mutant: type[Model]) -> None:
    result = explore(mutant(), deadlock=mutant.breaks == "deadlock")
    assert result.finding is not None
    assert result.finding.kind != "sometimes" or result.finding.name == mutant.breaks


@pytest.mark.slow
@pytest.mark.parametrize("model", CATALOGUE, ids=format_test_id)
def test_every_model_has_properties_and_goals(model: type[Model]) -> None:
    assert all(variant.__doc__ for variant in (model, *model.mutants))
    assert any(model().declared(kind) for kind in SAFETY)
    assert model().declared("sometimes")
