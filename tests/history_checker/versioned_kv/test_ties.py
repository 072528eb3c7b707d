"""A call follows those of its process that returned at its start, also on other keys."""

import json
from collections import Counter

import pytest

from dscheck import verify
from history_checker.brute.versioned_kv import SECOND, Options, is_linearizable
from history_checker.versioned_kv.random_histories import (
    TICK,
    Settings,
    Simulation,
    format_lines,
    generate_ties,
)
from support.sampling import scale_count


def call(process, function, argument, result, start, end):
    times = {"call": start, "return": end}
    return {"process": process, "f": function, "argument": argument, "result": result, **times}


def put(process, key, start, end):
    return call(process, "put", {"key": key, "value": 1}, {}, start, end)


def get(process, key, value, start, end):
    return call(process, "get", {"key": key}, {"value": value}, start, end)


@pytest.fixture(params=["tags", "revisions"])
def check(request, tmp_path):
    """Return the verdict, after comparing it with that of brute force."""

    def run(*operations):
        path = tmp_path / "store.jsonl"
        path.write_text("".join(f"{json.dumps(operation)}\n" for operation in operations))
        result = verify(path, model=f"versioned-kv:versions={request.param}", allow_vacuous=True)
        expected = "holds" if is_linearizable(list(operations), Options(request.param)) else "violated"
        assert result.verdict.value == expected, path.read_text()
        return expected

    return run


@pytest.mark.slow
@pytest.mark.parametrize("keys", ["xy", "xyz"])
@pytest.mark.parametrize(("last", "verdict"), [(None, "violated"), (1, "holds")])
def test_not_every_process_can_miss_the_write_of_the_next(check, keys, last, verdict):
    puts = [put(process, key, 1, 5) for process, key in enumerate(keys)]
    gets = [get(process, key, None, 5, 9) for process, key in enumerate(keys[1:])]
    assert check(*puts, *gets, get(len(gets), "x", last, 5, 9)) == verdict


@pytest.mark.slow
@pytest.mark.parametrize("key", ["x", "y"])
def test_a_call_follows_every_part_of_a_range(check, key):
    listing = call(0, "range", {"keys": ["x", "y"], "atomic": False}, {"entries": [{"key": key}]}, 2, 5)
    snapshot = call(1, "range", {"keys": ["x", "y"]}, {"entries": []}, 0, 1)
    assert check(snapshot, listing, put(0, key, 5, 9)) == "violated"


def test_a_renewal_has_the_ttl_of_the_grant_that_it_touches(check):
    calls = [("grant", {"ttl": 100}), ("revoke", {}), ("grant", {"ttl": 2}), ("renew", {})]
    tied = [call(0, name, {"lease": 7} | ttl, {}, time, time + 1) for time, (name, ttl) in enumerate(calls)]
    assert check(*tied, call(0, "revoke", {"lease": 7}, {}, 50 * SECOND, 51 * SECOND)) == "violated"


@pytest.mark.slow
def test_a_long_run_with_a_coarse_clock_is_decided(tmp_path):
    settings = Settings(operations=5000, clients=8, keys=20, versions="none", timeouts=0.01, tick=TICK)
    operations = [
        operation | {name: operation[name] // (20 * TICK) for name in ("call", "return") if name in operation}
        for operation in Simulation(settings).run()
    ]
    path = tmp_path / "store.jsonl"
    path.write_text("".join(format_lines(operations, versions="none")))
    assert verify(path).verdict.value == "holds"


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
def test_random_ties_agree_with_brute_force(check):
    verdicts = Counter(check(*generate_ties(seed)) for seed in range(50 + scale_count(200)))
    assert verdicts.keys() == {"holds", "violated"}
