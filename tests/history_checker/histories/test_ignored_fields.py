"""The option `ignore` in formats other than tables."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.errors import HistoryError

CALLS = [
    {"process": 0, "f": "write", "argument": 1, "call": 1, "return": 2, "trace": "a"},
    {"process": 0, "f": "read", "result": 1, "call": 3, "return": 4, "trace": {"span": [1]}},
]


@pytest.mark.parametrize("header", [[], [{"dscheck": 1, "trace": "run"}]])
def test_an_unknown_field_is_refused_unless_it_is_ignored(tmp_path: Path, header: list[object]) -> None:
    (path := tmp_path / "run.jsonl").write_text("".join(json.dumps(one) + "\n" for one in [*header, *CALLS]))
    with pytest.raises(HistoryError, match=r"unknown .*trace"):
        read(path)
    result = verify(path, ignore="trace", strict=True)
    assert result.verdict is Verdict.HOLDS
    assert "field trace" in [omission.what for omission in result.account.left_out]


def test_a_field_of_python_objects_may_have_any_value() -> None:
    assert verify([{**call, "trace": object()} for call in CALLS], ignore=["trace"])


def test_a_field_with_a_meaning_can_be_ignored(tmp_path: Path) -> None:
    events = [("invoke", 9), ("ok", 4)]
    lines = (
        f"{{:type :{kind}, :f :write, :value 1, :process 0, :index {index}}}\n" for kind, index in events
    )
    (path := tmp_path / "run.edn").write_text("".join(lines))
    with pytest.raises(HistoryError, match="indices run backwards"):
        read(path)
    assert len(read(path, ignore="index")) == 1


@pytest.mark.parametrize("text", ["0 :invoke :write 1\n0 :ok :write 1\n", "w(1,1,0,0)\n"])
def test_a_format_without_fields_refuses_the_option(tmp_path: Path, text: str) -> None:
    (path := tmp_path / "run.txt").write_text(text)
    with pytest.raises(HistoryError, match="has no fields to ignore"):
        read(path, ignore="trace")


def test_a_field_that_says_what_a_call_did_cannot_be_ignored() -> None:
    with pytest.raises(HistoryError, match="result says what a call did"):
        verify(CALLS, ignore=["trace", "result"])


@pytest.mark.parametrize(("error", "verdict"), [("timeout", Verdict.HOLDS), (None, Verdict.VIOLATED)])
def test_a_call_with_an_error_and_no_type_has_an_unknown_outcome(error: str | None, verdict: Verdict) -> None:
    second = {"process": 1, "f": "write", "argument": 2, "call": 2.2, "return": 2.4, "error": error}
    assert verify([CALLS[0], second, CALLS[1]], ignore="trace").verdict is verdict
