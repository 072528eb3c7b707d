"""Assertions that compare the results of the explicit and symbolic engines."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from dscheck import Model, Result, explore, replay
from dscheck.checker.notation.properties import LIVENESS

Make = Callable[[], Model]

COUNTED = ("states", "transitions", "terminal_states", "pruned", "frontier", "depth", "levels", "actions")
"""The fields in which a layered symbolic search must equal an explicit one."""


def compare_engines(make: Make, *, layers: bool, **options: Any) -> tuple[Result, Result]:
    """Search with both engines, check that they agree, and return both results."""
    # Only the explicit engine would walk beyond a depth.
    explicit = explore(make(), workers=1, coverage=True, auto_walks=False, **options)
    symbolic = explore(make(), engine="symbolic", layers=layers, coverage=layers, **options)
    check(explicit, symbolic, make)
    return explicit, symbolic


def check(explicit: Result, symbolic: Result, make: Make) -> None:
    """Check that the verdicts are equal, and the counts as far as the symbolic search has them."""
    assert (explicit.engine, symbolic.engine) == ("explicit", "symbolic")
    assert symbolic.stop == explicit.stop
    assert symbolic.unreached_by_search == explicit.unreached_by_search or explicit.stop == "violation"
    if explicit.stop == "violation":
        check_findings(explicit, symbolic, make)
        return
    assert symbolic.verdict is explicit.verdict
    assert symbolic.finding == explicit.finding, "of goals that are never reached"
    assert (symbolic.properties, symbolic.vacuous) == (explicit.properties, explicit.vacuous)
    assert symbolic.states == explicit.states
    assert symbolic.terminal_states == explicit.terminal_states
    check_counts(explicit, symbolic)
    if symbolic.coverage is not None:
        check_layers(explicit, symbolic)


def check_findings(explicit: Result, symbolic: Result, make: Make) -> None:
    """Check that both counterexamples have the same length, and that the symbolic one replays.

    Lassos need not be shortest, so their lengths are not compared.
    """
    assert explicit.trace is not None
    assert symbolic.trace is not None
    assert symbolic.finding is not None
    if symbolic.finding.kind not in LIVENESS or symbolic.finding.kind == "recoverable":
        assert len(symbolic.trace.steps) == len(explicit.trace.steps)
    assert (symbolic.verdict.value == "at fault") == (symbolic.finding.kind == "fault")
    replayed = replay(symbolic.to_json(), make())
    assert replayed.obstacle is None
    assert replayed.finding == symbolic.finding


def check_counts(explicit: Result, symbolic: Result) -> None:
    """Check the exact counts, and that each uncounted action was taken."""
    assert symbolic.transitions in (None, explicit.transitions)
    assert symbolic.actions.keys() == explicit.actions.keys()
    for name, count in symbolic.actions.items():
        assert count == explicit.actions[name] or (count is None and explicit.actions[name])
    assert symbolic.never_enabled == explicit.never_enabled


def check_layers(explicit: Result, symbolic: Result) -> None:
    """Check that levels, goals and coverage are equal."""
    for name in COUNTED:
        assert getattr(symbolic, name) == getattr(explicit, name), name
    nearest = [[(goal.name, goal.depth) for goal in result.goals] for result in (explicit, symbolic)]
    assert nearest[0] == nearest[1]
    assert explicit.coverage is not None
    assert symbolic.coverage is not None
    assert symbolic.coverage.actions == explicit.coverage.actions
    assert get_sorted_values(symbolic) == get_sorted_values(explicit)
    lengths = [
        {goal: len(trace.steps) for goal, trace in result.coverage.goals.items()}
        for result in (explicit, symbolic)
        if result.coverage
    ]
    assert lengths[0] == lengths[1]


def get_sorted_values(result: Result) -> dict[str, list[str]]:
    """Return the covered values, sorted as text because histories have no natural order."""
    assert result.coverage is not None
    return {name: sorted(values) for name, values in result.coverage.values.items()}
