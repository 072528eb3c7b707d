"""Export of a result as JUnit XML, with one test case per property."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.common.files import make_relative
from dscheck.common.report.junit import render_suite
from dscheck.common.report.tree import Check
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result


def render_junit(result: Result) -> str:
    """Return the file's text.

    A violated property is a failure, and an undecided one is skipped. An undecided or invalid search is an
    error of the case "search". Random walks can never decide that a model holds, so they pass that case if
    they ran to their end without a violation.
    """
    return render_suite(result.report(), _list_test_cases(result), result.model, result.seconds)


def _list_test_cases(result: Result) -> Iterator[Check]:
    for checked in result.properties:
        problem = _find_problem(result, checked.name)
        yield Check(checked.name, problem, file=make_relative(checked.file), line=checked.line)
    if result.request.deadlock:
        yield Check("deadlock", _find_problem(result, "deadlock"))
    is_inconclusive = result.verdict in (Verdict.UNDECIDED, Verdict.INVALID) and not result.has_clean_walks
    problem = ("error", result.sentence()) if is_inconclusive else None
    yield Check("search", problem, result.account.facts(result.verdict))


def _find_problem(result: Result, name: str) -> tuple[str, str] | None:
    """Return the element name and message of a property that did not pass."""
    finding = result.finding
    failed = finding.name if finding is not None else None
    # The finding names only one goal that no state reached, but all such goals have failed.
    if name == failed or (finding is not None and finding.kind == "sometimes" and name in result.unreached):
        return "failure", result.sentence()
    if not _is_decided(result, name):
        return "skipped", f"not decided: {result.undecided.get(name) or result.sentence()}"
    return None


def _is_decided(result: Result, name: str) -> bool:
    """Return whether a property that is not violated was checked in full."""
    if _is_reached(result, name):
        return True
    # A vacuous property counts as undecided only if the result has doubts.
    is_untested = bool(result.account.doubts) and name in dict(result.vacuous)
    is_open = is_untested or name in (*result.unreached, *result.unchecked_liveness, *result.undecided)
    return result.is_finished and result.states > 0 and not is_open


def _is_reached(result: Result, name: str) -> bool:
    """Return whether `name` is a reached goal, which is decided even if the search did not finish."""
    return any(goal.name == name and goal.reached for goal in result.goals)
