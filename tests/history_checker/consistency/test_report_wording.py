"""The words of a report: impossible results, renamed functions, and the advice on doubts."""

from __future__ import annotations

import json
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.consistency.junit import render_junit
from dscheck.specifications.catalogue import SPECIFICATIONS


def write_history(folder: Path, *calls: tuple[str, object, object]) -> Path:
    """Write consecutive calls on the key k by different processes, each as (function, argument, result)."""
    rows = (
        {"process": n, "f": f, "key": "k", "argument": arg, "result": result, "call": n, "return": n + 1}
        for n, (f, arg, result) in zip(count(step=2), calls)
    )
    (file := folder / "history.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    return file


def test_a_read_after_a_delete_finds_no_value(tmp_path: Path) -> None:
    file = write_history(tmp_path, ("put", "a", None), ("delete", None, None), ("get", None, "a"))
    result = verify(file)
    assert "(line 3) is impossible: while it ran, the key held nothing" in str(result)
    assert "the state was" not in str(result) + result.to_html()


def test_any_other_state_is_quoted(tmp_path: Path) -> None:
    file = write_history(tmp_path, ("put", "a", None), ("append", "b", None), ("get", None, "a"))
    assert "is impossible: while it ran, the only possible state was `" in str(verify(file))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "functions", "override"), [("set", None, ""), ("zap", "zap=put", "--functions")]
)
def test_a_renaming_is_printed_as_its_option_takes_it(
    tmp_path: Path, name: str, functions: str | None, override: str
) -> None:
    file = write_history(tmp_path, (name, "a", None), ("get", None, "a"), ("delete", None, None))
    result = verify(file, functions=functions)
    assert f"{name}=put" in str(result)
    assert {"name": "put", "value": name, "override": override} in result.account.to_json()["guesses"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("read", "verdict"), [("a", Verdict.UNDECIDED), ("b", Verdict.VIOLATED)])
def test_acceptance_is_not_offered_for_a_violation(tmp_path: Path, read: str, verdict: Verdict) -> None:
    history = verify(write_history(tmp_path, ("put", "a", None), ("get", None, read))).history
    result = verify(replace(history, account=Account(untested=(Doubt("no fault struck", name="no-fault"),))))
    assert result.verdict is verdict
    assert "no fault struck" in render_junit(result)
    for text in (str(result), result.to_html()):
        assert ("no fault struck" in text) is (verdict is Verdict.UNDECIDED)
    for text in (str(result), result.to_html(), render_junit(result)):
        assert ("to accept such a run anyway" in text) is (verdict is Verdict.UNDECIDED)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("options", "phrase"),
    [
        ({"consistency": ["read-committed"]}, "has operations on an unordered-queue, but read-committed"),
        ({"consistency": ["convergent"]}, "has operations on an unordered-queue, but convergent"),
        ({"initial": 5}, "an unordered-queue begins with a list"),
        ({"initial": [None]}, "the initial value of an unordered-queue"),
    ],
)
def test_the_article_fits_the_data_type(options: dict[str, Any], phrase: str, tmp_path: Path) -> None:
    file = write_history(tmp_path, ("enqueue", 1, None), ("dequeue", None, 1))
    with pytest.raises(DscheckError, match=phrase):
        verify(file, model="unordered-queue", **options)


def test_each_data_type_has_the_right_article() -> None:
    phrases = {with_article(name) for name in SPECIFICATIONS}
    with_an = {"an append-list", "an owned-lock", "an unordered-queue"}
    assert {phrase for phrase in phrases if not phrase.startswith("a ")} == with_an
