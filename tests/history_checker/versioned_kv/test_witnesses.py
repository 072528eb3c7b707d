"""The calls that a witness of a versioned-kv lists, and its wording."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify


def _write(folder: Path, *calls: Any) -> Path:
    """Write calls of (function, argument, result), optionally followed by other fields."""
    records = [
        {
            "process": "p",
            "f": f,
            "argument": argument,
            "result": result,
            "call": 10 * row,
            "return": 10 * row + 5,
        }
        | dict(*fields)
        for row, (f, argument, result, *fields) in enumerate(calls)
    ]
    path = folder / "history.jsonl"
    path.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    return path


def _put(value: int, version: Any = None, key: str = "a") -> Any:
    return "put", {"key": key, "value": value}, {"version": version}


def _watch(start: int, *versions: int) -> Any:
    return (
        "watch",
        {"key": "a", "from": start, "stream": 1},
        [{"key": "a", "version": one} for one in versions],
    )


A = {"key": "a"}
CREATE = {"key": "a", "value": 9, "if_absent": True}
GRANT = ("grant", {"lease": 1}, True)
MUCH_LATER = {"call": 10**10, "return": 10**10 + 1}
TWO = [_put(1, 1), _put(2, 2)]


@pytest.mark.sampled(16)
@pytest.mark.parametrize(
    ("calls", "lines", "wording"),
    [
        ([_put(1), ("get", A, None)], [1, 2], "does not find key a, but key a exists"),
        ([_put(1), ("put", CREATE, True)], [1, 2], "succeeded, but its condition is false"),
        ([("put", CREATE, False)], [1], "was refused, but its condition is true"),
        ([("grant", {"lease": 1}, False)], [1], "was refused, but lease 1 is absent"),
        ([GRANT, GRANT], [1, 2], "succeeded, but lease 1 exists"),
        ([GRANT, ("renew", {"lease": 1}, False)], [1, 2], "was refused, but lease 1 exists"),
        ([("renew", {"lease": 1}, True)], [1], "succeeded, but lease 1 is absent"),
        ([_put(1), ("delete", {"prefix": ""}, 2)], [2], "another number of keys than the 1 key"),
        ([_put(1), _put(2), ("get", A, 1)], [1, 2, 3], "(line 2) has replaced it"),
        ([_put(1, "x"), _put(2, "x")], [1, 2], "under the same version x"),
        ([_put(1, 5), ("get", A, {"revision": 4})], [1, 2], "too small a revision"),
        ([*TWO, _watch(1, 2)], [1, 3], "passes revision 1 without an event for key a"),
        ([*TWO, _watch(1, 1), _watch(1, 1)], [3, 4], "has already passed"),
        ([*TWO, _watch(2, 1, 2)], [3], "before the revision that it requested"),
        ([_put(1), ("range", {"prefix": "b"}, ["a"])], [2], "which it did not request"),
        ([_put(1), ("range", {"prefix": ""}, ["a", "a"])], [2], "returns key a twice"),
        ([*TWO, ("compact", {"at": 2}, None), ("get", {**A, "at": 1}, 1)], [3, 4], "has compacted the store"),
        ([*TWO, ("get", {**A, "at": 1}, {"error": "compacted"})], [3], "was refused as compacted"),
        (
            [_put(1, "x"), _put(2, "y"), ("get", A, {"version": "x"})],
            [1, 2, 3],
            "finds key a with the version x",
        ),
        ([_put(1, "x"), _put(2), ("get", A, {"version": "x"})], [2, 3], "does not allow that"),
        (
            [(*_put(1, 1), {"process": "q", "return": 99}), _put(2, 1, "b"), _watch(1)],
            [1, 2],
            "both made revision 1",
        ),
        ([_put(1, 1), _watch(1, 1, 2)], [1, 2], "revision 2 exists, but no write"),
        (
            [
                _put(1, 1),
                _put(2, 2, "b"),
                ("watch", {"prefix": ""}, [{"key": key, "version": 2} for key in "ab"]),
            ],
            [1, 3],
            "no write of key a can have made it",
        ),
        ([*TWO, _watch(1, 1, 2), (*_watch(1)[:2], {"progress": 1})], [3, 4], "progress up to revision 1"),
        ([_put(1, 1, "b"), _put(2), _watch(1, 1)], [1, 3], "(line 1) made that revision without it"),
        ([_put(1), ("delete", A, 2)], [2], "impossible in any state"),
        ([("put", {**CREATE, "ttl": 1}, True), ("get", A, 9, MUCH_LATER)], [1, 2], "after the expiry set by"),
    ],
)
def test_lines_and_wording(calls: Any, lines: list[int], wording: str, tmp_path: Path) -> None:
    witness = verify(_write(tmp_path, *calls), model="versioned-kv").level_results[0].anomalies[0].witness
    assert wording in witness.sentence
    assert [row + 1 for row in witness.operations] == lines
    assert not any("concurrent" in detail for detail in witness.details)


def test_an_early_expiry_cites_the_renewal(tmp_path: Path) -> None:
    path = _write(
        tmp_path,
        ("grant", {"lease": 1, "ttl": 5}, True),
        ("put", {**A, "value": 1, "lease": 1}, {"revision": 1}),
        ("renew", {"lease": 1}, True),
        ("watch", {**A, "from": 2}, [{**A, "value": None, "version": 2}], {"return": 10**9}),
    )
    assert "lease 1 cannot have expired: its ttl is 5 s, and the renew (line 3)" in str(verify(path))


def test_a_replaced_tag_cites_both_writes(tmp_path: Path) -> None:
    read = ("get", A, {"version": "x"})
    path = _write(tmp_path, _put(1), read, _put(2), read)
    witness = verify(path, model="versioned-kv:versions=tags").level_results[0].anomalies[0].witness
    assert witness.operations == (0, 2, 3)
    assert "the version x of key a from p's put (line 1), after p's put (line 3)" in witness.sentence


def test_concurrent_writes_of_the_key_are_listed(tmp_path: Path) -> None:
    puts = [(*_put(n, key=key), {"process": n, "return": 50}) for n, key in enumerate("aaab")]
    path = _write(tmp_path, *puts, ("get", A, None, {"call": 60, "return": 61}))
    witness = verify(path, model="versioned-kv").level_results[0].anomalies[0].witness
    assert witness.operations == (0, 1, 2, 4)
    assert any("no other order" in detail for detail in witness.details)


def test_a_long_range_shows_the_wrong_entry(tmp_path: Path) -> None:
    puts = [_put(int(n == 9), key=f"k{n}") for n in range(20)]
    entries = [{"key": f"k{n}", "value": 0} for n in range(20)]
    result = verify(_write(tmp_path, *puts, ("range", {"prefix": "k"}, entries)))
    assert "[{key: k9, value: 0}, and 19 others]" in str(result)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("argument", "is_advised"), [({"value": 1, "if_absent": True}, True), ({"value": 1}, False)]
)
def test_conditions_in_a_kv_get_advice(argument: Any, is_advised: bool, tmp_path: Path) -> None:
    result = verify(_write(tmp_path, ("put", argument, None, A), ("get", None, 1, A)))
    assert ("versioned-kv" in str(result)) == is_advised
