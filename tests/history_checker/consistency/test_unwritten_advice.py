"""What the report says of a read whose value was never written."""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify
from support.command import dscheck


def write_history(folder: Path, *calls: dict[str, Any]) -> Path:
    """Write a history in which one client makes these calls, one after the other."""
    records = [{"process": "ann", "call": 2 * i, "return": 2 * i + 1, **call} for i, call in enumerate(calls)]
    path = folder / "run.jsonl"
    path.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    return path


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "is_transaction", "advice"),
    [
        ("bob", False, """--initial '"bob"'"""),
        (7, True, "--initial 7"),
        ("unknown", False, "--model"),  # `--initial unknown` has another meaning
    ],
)
def test_the_advised_initial_value_is_accepted(
    value: Any, is_transaction: bool, advice: str, tmp_path: Path
) -> None:
    if is_transaction:
        calls = [{"txn": [["r", "x", value]]}, {"txn": [["w", "x", 1]]}]
    else:
        calls = [{"f": "get", "key": "x", "result": value}, {"f": "put", "key": "x", "argument": "ann"}]
    path = write_history(tmp_path, *calls)
    output = dscheck("verify", path).output
    assert advice in output
    options = shlex.split(output[output.index(advice) :].splitlines()[0])
    assert dscheck("verify", path, *options).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("level", ["linearizable", "causal-consistency"])
def test_a_value_of_another_key_was_never_written_to_this_key(level: str, tmp_path: Path) -> None:
    path = write_history(
        tmp_path,
        {"f": "put", "key": "x", "argument": "ann"},
        {"f": "put", "key": "y", "argument": "bob"},
        {"f": "get", "key": "x", "result": "bob"},
    )
    assert "never written to this key" in str(verify(path, consistency=[level]))


@pytest.mark.slow
@pytest.mark.parametrize("repeats", [1, 2])  # a repeated value needs the search
@pytest.mark.parametrize(("failures", "words"), [(1, "the only write"), (2, "every write")])
def test_a_failed_write_is_named(failures: int, words: str, repeats: int, tmp_path: Path) -> None:
    put = {"f": "put", "key": "x"}
    path = write_history(
        tmp_path,
        *[{**put, "argument": "ann"}, {"f": "get", "key": "x", "result": "ann"}] * repeats,
        *[{**put, "argument": "bob", "type": "fail"}] * failures,
        {"f": "get", "key": "x", "result": "bob"},
    )
    report = str(verify(path))
    assert f"{words} of that value to this key failed" in report
    assert "never written" not in report
    assert "initial" not in report


def test_an_appended_value_is_not_taken_for_the_initial_one(tmp_path: Path) -> None:
    appends = ({"f": "append", "key": "x", "argument": text} for text in "ab")
    result = verify(write_history(tmp_path, *appends, {"f": "get", "key": "x", "result": "a"}), model="kv")
    assert result.exit_code == 1
    assert "initial value" not in str(result)
