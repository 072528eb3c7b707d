"""Generated models with clients: the engine agrees with the oracle, with and without the monitor."""

from __future__ import annotations

from collections import Counter

import pytest
from hypothesis import HealthCheck, given, settings

from dscheck import Model, Verdict, explore
from model_checker.differential.agreement import compare, without_measurements
from model_checker.monitor.shops import Market, Plan, build, plans
from model_checker.oracle import search
from support.doubts import decide_without_coverage
from support.sampling import scale_count

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])


@settings(RELAXED)
@given(plans())
def test_engine_and_oracle_agree(plan: Plan) -> None:
    compare(build(plan), states=250)


@settings(RELAXED)
@given(plans())
def test_threads_make_no_difference(plan: Plan) -> None:
    one, two, four = (
        without_measurements(explore(build(plan), states=2_000, workers=workers)) for workers in (1, 2, 4)
    )
    assert one == two == four


@settings(RELAXED, max_examples=scale_count(50))
@given(plans())
def test_monitors_change_nothing_else(plan: Plan) -> None:
    """Without the property the states are the oracle's without its history; with it there are more."""
    plain = build(plan)
    unmonitored = explore(plain, properties=["all_done"], states=3_000)
    if unmonitored.stop != "exhausted":
        return
    bare: type[Model] = type("Bare", (Market,), {**vars(type(plain)), "makes_sense": None})
    assert unmonitored.states == search(bare()).states
    monitored = explore(build(plan))
    if monitored.verdict is Verdict.HOLDS:
        assert monitored.states >= unmonitored.states
        assert monitored.depth >= unmonitored.depth
        assert monitored.actions.keys() == unmonitored.actions.keys()
        assert all(
            (monitored.actions[name] > 0) == (taken > 0) for name, taken in unmonitored.actions.items()
        )


@pytest.mark.exhaustive
def test_generated_models_give_both_verdicts() -> None:
    verdicts: Counter[tuple[str, Verdict]] = Counter()

    @settings(RELAXED, max_examples=150)
    @given(plans())
    def tally(plan: Plan) -> None:
        verdicts[
            plan.property, decide_without_coverage(explore(build(plan), depth=12, auto_walks=False))
        ] += 1

    tally()
    for property in ("linearizable", "sequentially_consistent"):
        assert verdicts[property, Verdict.VIOLATED] > 1
        assert verdicts[property, Verdict.HOLDS] > 1


@pytest.mark.parametrize("workers", [2, 4])
def test_threads_make_no_difference_in_a_larger_model(workers: int) -> None:
    from dscheck.models.registers.single_copy_register import SingleCopyRegister

    model = SingleCopyRegister(clients=3)
    one, more = (without_measurements(explore(model, workers=count)) for count in (1, workers))
    assert one == more
