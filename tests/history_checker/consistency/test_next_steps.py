"""An undecided report gives its reason in the headline, and says what to do next."""

from __future__ import annotations

import pickle
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from dscheck import Verdict, verify
from dscheck.consistency.level_result import (
    TIME_LIMIT_REASON,
    LevelResult,
    mark_unchecked,
    with_remark,
    with_undecided_reasons,
)
from dscheck.consistency.linearizability.sequential import HistorySearch
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.reports.next_steps import list_next_steps
from dscheck.consistency.verification import build_aborted
from history_checker.consistency.test_reports import build_sequential

NOT_DRAINED = (("p", "enqueue", 7, None), ("p", "enqueue", 8, None), ("c", "dequeue", None, 7))


def test_the_headline_names_only_the_undecided_levels_and_their_reason() -> None:
    result = verify(build_sequential(*NOT_DRAINED), consistency=["at-least-once", "at-most-once"])
    reason = "8 was never removed, but the queue was not drained"
    assert result.sentence() == f"run.jsonl is undecided for at-least-once: {reason}"
    assert str(result).count(reason) == 1
    assert "\n  next      stop the producers" in str(result)
    assert "<th>next<td>stop the producers" in result.to_html()


def test_a_search_for_a_sequential_order_names_its_limit() -> None:
    history = build_sequential(("a", "write", 1, None), ("a", "write", 2, None), ("b", "read", None, 1))
    report = SimpleNamespace(stop="memory", order=())
    with patch.object(HistorySearch, "find_sequential_order", return_value=report):
        result = verify(history, consistency=["sequentially-consistent"])
    assert "is undecided: the memory limit was reached" in result.sentence()
    assert "next      verify the history with a larger memory" in str(result)


def test_a_limit_before_the_check_has_a_next_step() -> None:
    result = build_aborted(build_sequential(*NOT_DRAINED), TIME_LIMIT_REASON, "while reading", [])
    assert "next      verify the history with a larger time" in str(result)


def test_the_reason_of_a_level_omits_its_size() -> None:
    size = "pram: holds; 3 reads; 2 writes"
    result = LevelResult(level="x", verdict=Verdict.UNDECIDED, covered=size, algorithm="")
    assert result.undecided_reason == "the history has too little information"
    for explained in (with_remark(result, "no order"), with_undecided_reasons(result, ["no order"])):
        assert (explained.size, explained.undecided_reason) == (size, "no order")


def test_a_name_in_the_history_does_not_choose_the_remedy() -> None:
    calls = (("p", "enqueue", 7, None), ("p", "enqueue", "time limit", None), ("c", "dequeue", None, 7))
    result = verify(build_sequential(*calls), consistency=["at-least-once"])
    assert "time limit" in result.sentence()
    assert "\n  next      stop the producers" in str(result)


@pytest.mark.parametrize(
    ("reasons", "expected"),
    [
        (["too many words; no timestamps"], ["request another level"]),
        ([Reason("a", Remedy.NONE)], []),
        (["a", Reason("b", Remedy.SMALLER_RUN), Reason("c", Remedy.DRAIN)], ["stop the producers"]),
        ([Reason("a", Remedy.DRAIN), TIME_LIMIT_REASON], ["verify the history with a larger time"]),
    ],
)
def test_the_earliest_declared_remedy_is_given(reasons: list[str], expected: list[str]) -> None:
    result = with_undecided_reasons(mark_unchecked("x", ""), reasons)
    steps = list_next_steps([pickle.loads(pickle.dumps(result))])  # as from a worker of `--disk`
    assert [step.text[: len(start)] for step, start in zip(steps, expected, strict=True)] == expected
