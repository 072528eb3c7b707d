"""An undecided report gives its reason in the headline, and says what to do next."""

from __future__ import annotations

import ast
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from consistency.test_reports import build_sequential
from dscheck import Verdict, verify
from dscheck.consistency.level_result import TIME_LIMIT_REASON, LevelResult
from dscheck.consistency.linearizability.sequential import HistorySearch
from dscheck.consistency.reports.next_steps import REMEDIES, find_remedy
from dscheck.consistency.verification import build_aborted
from source_tree import PACKAGE, parse_file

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


@pytest.mark.parametrize(
    ("covered", "warnings"),
    [
        ("3 reads; no order", ()),
        ("3 reads; undecided because no order", ("a warning",)),
        ("pram: holds; together: undecided; 3 reads; no order", ()),
        ("3 reads", ("no order",)),
    ],
)
def test_the_reason_of_a_level_omits_its_size(covered: str, warnings: tuple[str, ...]) -> None:
    result = LevelResult(
        level="x", verdict=Verdict.UNDECIDED, covered=covered, algorithm="", warnings=warnings
    )
    assert result.undecided_reason == "no order"


@pytest.mark.slow
def test_each_phrase_occurs_in_a_checker_and_finds_a_remedy() -> None:
    files = [file for file in (PACKAGE / "consistency").rglob("*.py") if file.name != "next_steps.py"]
    nodes = (node for file in [*files, PACKAGE / "common/limits.py"] for node in ast.walk(parse_file(file)))
    texts = "\n".join(str(node.value) for node in nodes if isinstance(node, ast.Constant))
    phrases = [phrase for group in REMEDIES for phrase in group]
    assert [phrase for phrase in phrases if phrase not in texts or not find_remedy(phrase)] == []
