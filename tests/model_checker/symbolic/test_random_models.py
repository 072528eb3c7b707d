"""On random models, the symbolic search agrees with the explicit one and with the oracle."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Model, explore
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.search.symbolic import warmup
from model_checker.differential.agreement import check_coverage, check_finding
from model_checker.differential.machine import Machine, Program, build
from model_checker.differential.strategies import programs
from model_checker.oracle import search
from model_checker.symbolic.agreement import check, compare_engines

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])
MAX_STATES = 400
WARM_UP_SIZES = st.sampled_from((1, 1, 10, 1_000))


@contextmanager
def limit_warm_up(states: int) -> Iterator[None]:
    """Limit the warm-up to `states` states, which leaves more rules to be learned from sets."""
    with patch.multiple(warmup, _BFS_STATES=states, _MAX_BATCHES=int(states > 1), _WALK_LENGTH=8):
        yield


@settings(RELAXED)
@given(programs(), WARM_UP_SIZES)
def test_layers_agree_with_the_oracle_and_the_explicit_search(program: Program, warm_up_size: int) -> None:
    answer = search(build(program), states=60, deadlock=program.deadlock)
    depth = len(answer.levels) - 1 if answer.frontier else None
    with limit_warm_up(warm_up_size):
        options: dict[str, Any] = {"depth": depth, "deadlock": program.deadlock, "audit": "all"}
        _, result = compare_engines(lambda: build(program), layers=True, **options)
    if answer.findings:
        check_finding(answer, result)
    else:
        check_coverage(answer, result, set(), any(map(build(program).declared, MONITORED)))


def build_unbounded(program: Program) -> Machine:
    """Return the model without its bound, so that saturation can be used."""
    cls: Any = type("Unbounded", (type(build(program)),), {"small": None})
    machine: Machine = cls()
    return machine


@settings(RELAXED)
@given(programs(), WARM_UP_SIZES)
def test_saturation_agrees_with_the_explicit_search(program: Program, warm_up_size: int) -> None:
    """Large models are skipped. One with a violation may be infinite, so saturation may time out."""

    def make() -> Model:
        return build_unbounded(program)

    options: dict[str, Any] = {"deadlock": program.deadlock, "audit": "none"}
    explicit = explore(make(), states=MAX_STATES, workers=1, **options)
    if explicit.stop == "states":
        return
    with limit_warm_up(warm_up_size):
        symbolic = explore(make(), engine="symbolic", layers=False, time=3.0, **options)
    if symbolic.stop != "time":
        check(explicit, symbolic, make)
    else:
        assert symbolic.finding is None
        assert explicit.finding is not None or symbolic.states <= explicit.states
