"""The reader for the operations of etcd's robustness tests."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from dscheck.histories.history import History
from dscheck.histories.reading import read


def put(key: str, value: str, **more: Any) -> dict[str, Any]:
    return {"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value}, **more}}


def txn(*steps: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"Type": "txn", "Txn": {"OperationsOnSuccess": list(steps), **more}}


def get(key: str, **more: Any) -> dict[str, Any]:
    return {"Type": "range", "Range": {"Start": key, "Revision": 0, **more}}


DONE = {"Txn": {"Results": [{}]}, "Revision": 2}


def range_response(*values: str) -> dict[str, Any]:
    return {"Range": {"KVs": [{"Key": "x", "Value": {"Value": value}} for value in values]}}


def read_pairs(folder: Path, *pairs: tuple[dict[str, Any], dict[str, Any]]) -> History:
    """Write (request, response) pairs as etcd does, as concatenated multi-line objects, and read them."""
    lines = [
        json.dumps(
            {
                "ClientId": 1,
                "Input": request,
                "Call": 10 * index,
                "Output": response,
                "Return": 10 * index + 5,
            },
            indent=1,
        )
        for index, (request, response) in enumerate(pairs)
    ]
    (folder / "operations.json").write_text("\n".join(lines))
    return read(folder / "operations.json")


def test_single_step_requests_become_key_value_operations(tmp_path: Path) -> None:
    history = read_pairs(
        tmp_path,
        (txn(put("x", "1")), DONE),
        (get("x"), range_response("1")),
        (get("y"), range_response()),
        (txn(put("x", "2")), {"Error": "context deadline exceeded"}),
        (get("x", End="z"), range_response("1")),
    )
    assert history.format == "etcd"
    assert [history.operation(row)[1:7] for row in range(len(history))] == [
        (1, "put", "ok", "x", "1", None),
        (1, "get", "ok", "x", None, "1"),
        (1, "get", "ok", "y", None, None),
        (1, "put", "info", "x", "2", None),
    ]
    assert [doubt.reason for doubt in history.account.doubts] == [
        "a violation may be hidden in 1 read (of a range or an earlier revision)"
    ]


def test_transaction_uses_the_branch_that_was_taken(tmp_path: Path) -> None:
    request = txn(
        put("x", "1"), put("y", "1"), Conditions=[{"Key": "x"}], OperationsOnFailure=[put("x", "2")]
    )
    history = read_pairs(
        tmp_path,
        (request, {"Txn": {"Failure": True, "Results": [{}]}}),
        (txn(put("y", "1"), put("x", "3")), {}),
    )
    assert [history.operation(row).micro for row in range(2)] == [
        (("w", "x", "2"),),
        (("w", "y", "1"), ("w", "x", "3")),
    ]
    assert read_pairs(tmp_path, (request, {"Error": "timeout"})).hints["datatype"] == "versioned-kv"


def test_leased_keys_are_omitted(tmp_path: Path) -> None:
    history = read_pairs(
        tmp_path,
        (txn(put("x", "1", LeaseID=7)), DONE),
        (get("x"), range_response()),
        (txn(put("y", "1")), DONE),
    )
    assert [history.operation(row).key for row in range(len(history))] == ["y"]
    assert [doubt.reason for doubt in history.account.doubts] == [
        "a violation may be hidden in 2 operations (on 1 key with a lease, which may expire)"
    ]
