"""The measured staleness against a simulated replica whose true lag is known."""

from __future__ import annotations

import json
from bisect import bisect_left
from math import ceil
from xml.etree import ElementTree

import numpy as np
import pytest

from dscheck import Verdict
from dscheck.consistency.reports import staleness_chart
from dscheck.consistency.sessions.registers import staleness
from dscheck.consistency.sessions.registers.check import check
from dscheck.consistency.sessions.registers.uncertain_reads import PossibleWorlds
from dscheck.histories.building import Builder
from history_checker.sessions.replica import Simulation, simulate_replica

CASES = [
    {"operations": 400, "clients": 3, "lag": 0, "seed": 1},
    {"operations": 600, "clients": 4, "lag": 300, "seed": 2},
    {"operations": 600, "clients": 8, "lag": 1000, "seed": 3, "writes": 0.5},
    {"operations": 300, "clients": 2, "lag": 5000, "seed": 4, "latency": 400},
    *(
        {"operations": 60, "clients": 6, "lag": 100, "seed": seed, "latency": 400, "lists": True}
        for seed in range(8)
    ),
]


@pytest.fixture(params=CASES, ids=str)
def truth(request: pytest.FixtureRequest) -> Simulation:
    return simulate_replica(**request.param)


@pytest.mark.slow
def test_each_reads_lag_lies_in_its_bounds(truth: Simulation) -> None:
    world = PossibleWorlds.from_history(truth.history)
    row = world.accesses.columns["row"]
    reads = np.flatnonzero(truth.history.functions.index("read") == truth.history.function)
    for measure, true_lags in (("versions", truth.versions), ("time", truth.time)):
        access, lower, upper = (np.frombuffer(part, np.int64) for part in world.certain.lags(measure))
        lag = dict(zip(reads.tolist(), true_lags, strict=True))
        assert len(access) == len(lag)
        for index, low, high in zip(row[access].tolist(), lower.tolist(), upper.tolist(), strict=True):
            assert low <= lag[index] <= high, (measure, index)


@pytest.mark.sampled(12)
def test_shares_and_quantiles_lie_in_their_bounds(truth: Simulation) -> None:
    result = check(truth.history, ["bounded-staleness"])[0]
    for measure, true_lags in (("versions", truth.versions), ("time", truth.time)):
        measures, ordered = result.measures["staleness"][measure], sorted(true_lags)
        assert measures["reads"] == len(true_lags)
        low, high = measures["stale"]["between"]
        assert low <= sum(lag > 0 for lag in true_lags) / len(true_lags) <= high
        assert measures["stale"]["confidence"][0] <= low <= high <= measures["stale"]["confidence"][1]
        assert measures["most"][0] <= ordered[-1] <= measures["most"][1]
        for share, quantile in measures["quantiles"].items():
            low, high = quantile["between"]
            assert low <= ordered[ceil(float(share) * len(true_lags)) - 1] <= high
        for lag, lower, upper in measures["curve"]:
            assert lower - 1e-9 <= 1 - bisect_left(ordered, lag) / len(true_lags) <= upper + 1e-9


@pytest.mark.sampled(12)
def test_lower_bounds_do_not_exceed_the_true_staleness(truth: Simulation) -> None:
    """The true execution is one explanation of the history, so the minimal bounds cannot exceed its own."""
    upper = max(truth.versions) + 1, max(truth.time)
    names = [f"bounded-staleness:k={upper[0]}", f"bounded-staleness:t={upper[1]}ns"]
    for result in check(truth.history, names):
        assert result.verdict is not Verdict.VIOLATED
        assert result.measures.get("least_k", 1) <= upper[0]
        assert result.measures.get("least_t", 0) <= upper[1]


@pytest.mark.slow
def test_too_narrow_bounds_are_refuted_with_the_operations_that_show_it() -> None:
    truth = simulate_replica(operations=500, clients=3, lag=4000, seed=5)
    for name in ("bounded-staleness:k=2", "bounded-staleness:t=100ns"):
        result = check(truth.history, [name])[0]
        assert result.verdict is Verdict.VIOLATED
        assert 2 <= len(result.anomalies[0].witness.operations) <= 5
        builder = Builder(hints={"initial": None})
        for row in result.anomalies[0].witness.operations:
            operation = truth.history.operation(row)
            start, end = int(truth.history.invoke_time[row]), int(truth.history.return_time[row])
            number = builder.invoke(
                operation.process, operation.function, operation.argument, key=operation.key, at=start
            )
            builder.respond(number, operation.result, at=end)
        assert check(builder.build(), [name, "cosmos-strong"])[0].verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_confidence_holds_for_repeated_histories() -> None:
    """The interval contains the long-run share of stale reads for nearly all histories."""
    shape = {"clients": 3, "lag": 400}
    long = simulate_replica(operations=20_000, seed=99, **shape)
    share = sum(lag > 0 for lag in long.versions) / len(long.versions)
    covered = 0
    for seed in range(40):
        measures = check(simulate_replica(operations=250, seed=seed, **shape).history, ["bounded-staleness"])[
            0
        ].measures
        low, high = measures["staleness"]["versions"]["stale"]["confidence"]
        covered += low <= share <= high
    assert covered >= 36


def test_text_and_chart_render_and_survive_a_json_round_trip() -> None:
    truth = simulate_replica(operations=400, clients=3, lag=2000, seed=6)
    result = check(truth.history, ["bounded-staleness:k=3,t=1us"])[0]
    lines = list(staleness.format_measures(result.measures))
    assert len(lines) == 4
    assert lines[0].startswith("stale by versions: ")
    decoded = json.loads(json.dumps(result.to_json()))["measures"]
    for measure in ("versions", "time"):
        svg = staleness_chart.draw(result.measures, measure)
        assert svg == staleness_chart.draw(decoded, measure)
        ElementTree.fromstring(svg)
        assert "nan" not in svg


def test_renders_no_chart_without_stale_reads() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "write", 1, key="x", at=0), at=5)
    written = check(builder.build(), ["bounded-staleness"])[0]
    assert list(staleness.format_measures(written.measures)) == []
    assert staleness_chart.draw(written.measures, "versions") == ""
    builder.respond(builder.invoke(0, "read", key="x", at=6), 1, at=9)
    fresh = check(builder.build(), ["bounded-staleness:k=1"])[0]
    assert fresh.verdict is Verdict.HOLDS
    assert staleness_chart.draw(fresh.measures, "time") == ""
    assert next(staleness.format_measures(fresh.measures)).startswith("stale by versions: 0 % of 1 read ")
