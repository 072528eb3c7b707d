"""Compares the engine's result with the oracle's, in everything but time and memory."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from typing import Any

from dscheck import Model, Result, Verdict, explore, replay
from dscheck.checker.notation.properties import LIVENESS, MONITORED
from dscheck.checker.rules.direct.policy import Direct
from model_checker.oracle import OracleResult, search
from model_checker.oracle.liveness import build_graph, verdict
from support.doubts import decide_without_coverage

DIRECT_MODES: tuple[Direct, ...] = ("off", "on", "auto")


def compare(
    model: Model,
    *,
    states: int,
    deadlock: bool = False,
    direct: Iterable[Direct] = DIRECT_MODES,
    max_transitions: float = math.inf,
) -> OracleResult:
    """Search with both, to the depth at which the oracle has found `states` states."""
    expected = search(model, states=states, deadlock=deadlock, max_transitions=max_transitions)
    depth = len(expected.levels) - 1 if expected.frontier else None
    liveness = set() if expected.findings else liveness_verdicts(model, depth, expected)
    for mode in direct:
        fresh = type(model)(**model.params)
        result = explore(
            fresh, depth=depth, auto_walks=False, deadlock=deadlock, workers=1, audit="all", direct=mode
        )
        if expected.findings:
            check_finding(expected, result)
            check_trace(fresh, result)
        else:
            check_coverage(expected, result, liveness, any(map(model.declared, MONITORED)))
    return expected


def liveness_verdicts(model: Model, depth: int | None, expected: OracleResult) -> set[Verdict]:
    properties = [declared for kind in LIVENESS for declared in model.declared(kind)]
    graph = build_graph(model, depth, expected.steps) if properties else None
    return {verdict(graph, model, declared) for declared in properties if graph}


def check_finding(expected: OracleResult, result: Result) -> None:
    """Check that the engine's finding is one of the oracle's shortest."""
    assert result.finding is not None
    assert result.trace is not None
    assert len(result.trace.steps) == expected.depth_of_finding
    # Strip the arguments from the label of a step that raised: `on_vote(s2) Vote(...)`.
    name = re.split(r"\W", result.finding.name)[0]
    assert (result.finding.kind, name) in expected.shortest
    is_invalid = result.finding.kind == "fault"
    assert result.verdict is (Verdict.INVALID if is_invalid else Verdict.VIOLATED)


def check_trace(model: Model, result: Result) -> None:
    """Check that replaying the trace in Python reproduces the finding."""
    replayed = replay(result.to_json(), model)
    assert (replayed.obstacle, replayed.differences) == (None, ())
    assert replayed.finding == result.finding


def check_coverage(
    expected: OracleResult, result: Result, liveness: set[Verdict], is_monitored: bool
) -> None:
    """Check that goals, liveness verdicts, states per level and transitions agree."""
    is_live = Verdict.VIOLATED not in liveness
    assert is_live is (result.finding is None or result.finding.kind == "sometimes")
    assert {goal.name for goal in result.goals} - set(result.unreached_by_search) == expected.reached
    missed = bool(result.unreached) and result.stop == "exhausted"
    holds = Verdict.HOLDS if expected.states and Verdict.UNDECIDED not in liveness else Verdict.UNDECIDED
    assert decide_without_coverage(result) is (Verdict.VIOLATED if missed or not is_live else holds)
    if is_monitored:
        # The oracle keeps the whole history, so it distinguishes more states, and finds some later.
        assert len(result.levels) <= len(expected.levels)
        assert all(
            engine_count <= oracle_count
            for engine_count, oracle_count in zip(result.levels, expected.levels, strict=False)
        )
        return
    assert list(result.levels) == expected.levels
    assert result.states == expected.states
    assert result.transitions == expected.transitions
    assert result.counts == {name: expected.counts[name] for name in result.counts}
    assert {name: taken for name, taken in result.actions.items() if taken} == expected.taken
    assert (result.terminal_states, result.pruned, result.frontier) == (
        expected.terminal_states,
        expected.pruned,
        expected.frontier,
    )


def without_measurements(result: Result) -> dict[str, Any]:
    """Return a result as JSON, without the times and memory figures that vary between runs."""
    data = result.to_json()
    for measured in ("seconds", "python_seconds", "store_bytes", "value_bytes", "bytes_per_state"):
        del data["cost"][measured]
    del data["request"]["memory"]
    return data
