"""The expected version 0 creates a key, unless entries have that version."""

from __future__ import annotations

import pytest

from dscheck import Verdict, verify


def put(expected, version):
    condition = {"if_absent": True} if expected is None else {"if_version": expected}
    result = False if version is None else {"version": version}
    return {
        "process": "a",
        "f": "put",
        "key": "k",
        "argument": {"value": version, **condition},
        "result": result,
    }


def check(calls, model="versioned-kv", **options):
    timed = [one | {"call": 2 * row, "return": 2 * row + 1} for row, one in enumerate(calls)]
    return verify(timed, model=model, **options)


@pytest.mark.parametrize("level", ["linearizable", "sequentially-consistent"])
def test_it_creates_an_absent_key(level):
    result = check([put(0, 1), put(0, None), put(1, 2)], consistency=[level])
    assert result.verdict is Verdict.HOLDS
    assert "expected version 0=if absent" in str(result)


def test_it_creates_a_key_only_once():
    [anomaly] = check([put(0, 1), put(0, 2)]).level_results[0].anomalies
    assert 1 in anomaly.witness.operations


def test_it_is_an_ordinary_version_if_an_entry_has_it():
    assert check([put(0, None), put(None, 0), put(0, 1)]).verdict is Verdict.HOLDS
    assert check([put(0, 0), put(None, None)]).verdict is Verdict.VIOLATED


def test_a_pass_that_needs_it_to_be_an_ordinary_version_is_in_doubt():
    calls = [put(0, None), put(None, 1), put(1, 2)]
    assert "the expected version 0" in check(calls).sentence()
    assert check(calls, model="versioned-kv:versions=reusable").verdict is Verdict.HOLDS
