"""Generated histories have the requested properties, according to the history checkers."""

from __future__ import annotations

from functools import cache
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, find, given, settings
from hypothesis import strategies as st
from hypothesis.errors import FailedHealthCheck, Unsatisfiable

from dscheck import DscheckError, History, Specification, Verdict, verify
from dscheck.consistency.definitions.isolation_levels import LEVELS
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.register import MultiRegister
from dscheck.specifications.specification import REFUSED, Call
from dscheck.testing import anomalies, histories
from dscheck.testing.strategies.simulation import Simulation
from dscheck.testing.strategies.transaction_anomalies import (
    EXAMPLES,
    MAX_EXAMPLE_TRANSACTIONS,
    VIOLATED_LEVELS,
    insert_example,
)

DATATYPES = [*SPECIFICATIONS, "list-append", "rw-register"]
ANOMALIES = [(datatype, anomaly) for datatype in DATATYPES for anomaly in anomalies(datatype)]

cached_histories = cache(histories)
"""Hypothesis validates each new strategy, which is too slow to repeat for every example."""


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("datatype", DATATYPES)
@given(st.data())
def test_valid_histories_hold(datatype: str, data: st.DataObject) -> None:
    verify(data.draw(cached_histories(datatype, keys=2))).check()


@pytest.mark.sampled(39, ci=4)
@pytest.mark.parametrize("level", LEVELS)
@given(st.data())
def test_transactions_satisfy_the_requested_level(level: str, data: st.DataObject) -> None:
    datatype = data.draw(st.sampled_from(["list-append", "rw-register"]))
    verify(data.draw(cached_histories(datatype, consistency=level)), consistency=[level]).check()


@pytest.mark.sampled(33, ci=5)
@pytest.mark.parametrize("datatype", [name for name in SPECIFICATIONS if name != "bank"])
@given(st.data())
def test_sequentially_consistent_histories_hold(datatype: str, data: st.DataObject) -> None:
    history = data.draw(cached_histories(datatype, consistency="sequentially-consistent"))
    verify(history, consistency=["sequentially-consistent"]).check()


@pytest.mark.sampled(7)
@pytest.mark.parametrize("anomaly", EXAMPLES)
def test_examples_violate_no_weaker_level(anomaly: str) -> None:
    example = Simulation(
        MultiRegister(), insert_example("list-append", anomaly, [], [0] * MAX_EXAMPLE_TRANSACTIONS)
    )
    assert set(verify(example.build_history("list-append")).weakest_violated) == VIOLATED_LEVELS[anomaly]


@pytest.mark.slow
def test_some_histories_satisfy_only_the_requested_level() -> None:
    for datatype, satisfied, violated in [
        ("register", "sequentially-consistent", "linearizable"),
        ("list-append", "snapshot-isolation", "serializable"),
    ]:
        find(
            histories(datatype, consistency=satisfied),
            lambda history, level=violated: not verify(history, consistency=[level]),
            settings=settings(phases=[Phase.generate], max_examples=200),
        )


@pytest.mark.slow
@pytest.mark.sampled(ci=34)
@pytest.mark.parametrize(("datatype", "anomaly"), ANOMALIES)
def test_an_anomaly_is_found_and_named(datatype: str, anomaly: str) -> None:
    @settings(suppress_health_check=[HealthCheck.too_slow])
    @given(histories(datatype, anomaly=anomaly))
    def check(history: History) -> None:
        outcome = verify(history)
        assert outcome.verdict is Verdict.VIOLATED, str(outcome)
        if outcome.history.micro is not None and anomaly in EXAMPLES:
            names = {reported.everyday for level in outcome.level_results for reported in level.anomalies}
            assert anomaly in {name.replace(" ", "-") for name in names}, str(outcome)

    try:
        check()
    except FailedHealthCheck, Unsatisfiable:
        raise AssertionError(
            f"hardly any generated history of {datatype} shows the anomaly {anomaly}; if no client could "
            "notice it, add the type to UNOBSERVABLE in src/dscheck/testing/strategies/object_anomalies.py"
        ) from None


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("datatype", "anomaly", "minimum"),
    [("register", "stale-read", 2), ("queue", "duplicate", 3), ("list-append", "write-skew", 3)],
)
def test_an_anomaly_shrinks_to_few_operations(datatype: str, anomaly: str, minimum: int) -> None:
    assert len(find(histories(datatype, anomaly=anomaly), lambda _: True)) == minimum


@pytest.mark.exhaustive
def test_a_failing_test_shows_the_history() -> None:
    @given(histories("queue", anomaly="duplicate"))
    def fails(history: History) -> None:
        raise AssertionError

    with pytest.raises(AssertionError) as failed:
        fails()
    notes = "\n".join(failed.value.__notes__)
    assert "c1  0-1  enqueue 1\n  c1  2-3  dequeue returned 1\n  c1  4-5  dequeue returned 1" in notes
    assert "history=<3 operations of history (built)>" in notes


@pytest.mark.exhaustive
def test_operations_can_overlap_fail_and_be_indeterminate() -> None:
    for outcome in ("fail", "info"):
        single = find(histories(), lambda history, wanted=outcome: history.operation(0).outcome == wanted)
        assert len(single) == 1
    overlapping = find(
        histories(), lambda history: len(history) > 1 and history.invoked[1] < history.returned[0]
    )
    assert len(overlapping) == 2


@given(histories("queue", clients=2))
def test_process_is_sequential_and_ends_after_an_indeterminate_operation(history: History) -> None:
    busy: dict[str, int | None] = {}
    for row in range(len(history)):
        operation = history.operation(row)
        end = busy.get(operation.process, -1)
        assert end is not None
        assert end < operation.invoked
        busy[operation.process] = operation.returned
    assert len({name.partition("/")[0] for name in busy}) <= 2


def test_impossible_anomaly_is_rejected() -> None:
    with pytest.raises(DscheckError, match="choose from stale-read, lost-write, aborted-read"):
        histories("register", anomaly="write-skew")
    with pytest.raises(DscheckError, match="lost-update"):
        histories("list-append", anomaly="lost-marbles")


class Thermometer(Specification):
    """Shows the last temperature, and resets when it is shaken."""

    name = "thermometer"
    functions = ("measure", "show", "shake")
    none_is_a_state = True

    def initial(self) -> None:
        return None

    def step(self, state: float | None, call: Call) -> Any:
        if call.function == "show":
            return state if call.returned(state) else REFUSED
        return call.argument if call.function == "measure" else None


def test_custom_specification_needs_only_argument_strategies() -> None:
    with pytest.raises(DscheckError, match="the argument of measure: add arguments="):
        histories(Thermometer())
    arguments = {"measure": st.integers(35, 42), "show": st.none(), "shake": st.none()}
    valid = histories(Thermometer(), arguments=arguments)
    anomalous = histories(Thermometer(), arguments=arguments, anomaly="aborted-read")

    @given(valid, anomalous)
    def check(valid: History, anomalous: History) -> None:
        assert verify(valid, model=Thermometer())
        assert verify(anomalous, model=Thermometer()).verdict is Verdict.VIOLATED

    check()
