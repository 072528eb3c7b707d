"""Generated models: the engine agrees with the oracle, for any number of threads."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, given, reject, settings

from dscheck import explore
from model_checker.differential.agreement import compare, without_measurements
from model_checker.differential.machine import Program, build
from model_checker.differential.strategies import programs
from model_checker.oracle.search import TooManyTransitionsError
from support.sampling import scale_count

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("batch", range(5))  # each has its own examples, and its own time limit
@settings(RELAXED, max_examples=scale_count(60))
@given(programs())
def test_engine_and_oracle_agree(batch: int, program: Program) -> None:
    try:
        compare(build(program), states=100, deadlock=program.deadlock, max_transitions=10_000)
    except TooManyTransitionsError:
        reject()  # n pending messages give 2^n batches, so a single level can take minutes


@pytest.mark.exhaustive
@settings(RELAXED)
@given(programs())
def test_threads_make_no_difference(program: Program) -> None:
    one, two, four = (
        without_measurements(
            explore(build(program), states=1_000, deadlock=program.deadlock, workers=workers)
        )
        for workers in (1, 2, 4)
    )
    assert one == two == four
