"""Export of a result as JUnit XML, with one test case per property."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.checker.search.property_verdicts import PropertyVerdict
from dscheck.checker.traces.finding import STUCK
from dscheck.common.files import make_relative
from dscheck.common.report.junit import list_case_facts, render_suite
from dscheck.common.report.tree import Check
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result


def render_junit(result: Result) -> str:
    """Return the file's text.

    A violated property is a failure, and an undecided one is skipped. An undecided or invalid search is an
    error of the case "search". Random walks can never decide that a model holds, so they pass that case if
    they ran to their end without a violation. The output of that case has all notices.

    With `keep_going`, a property or a step that has raised an exception is an error of its own case.
    """
    cases = [*_list_test_cases(result), _build_search_case(result)]
    return render_suite(result.report(), cases, result.model, result.seconds)


def _list_test_cases(result: Result) -> Iterator[Check]:
    if result.verdicts:
        yield from (_build_case(result, entry) for entry in result.verdicts)
        return
    for checked in result.properties:
        problem = _find_problem(result, checked.name)
        yield Check(checked.name, problem, file=make_relative(checked.file), line=checked.line)
    if result.request.deadlock:
        yield Check("deadlock", _find_problem(result, "deadlock"))
    if result.finding is not None and result.finding.kind == STUCK:
        yield Check(result.finding.name, ("failure", result.sentence()))


def _build_case(result: Result, entry: PropertyVerdict) -> Check:
    check = Check(entry.name)
    for checked in result.properties:
        if (checked.name, checked.kind) == (entry.name, entry.kind):
            check = Check(entry.name, file=make_relative(checked.file), line=checked.line)
    if entry.violation is not None:
        violation = result.violations[entry.violation]
        element = "error" if entry.verdict is Verdict.INVALID else "failure"
        return check._replace(problem=(element, violation.sentence()), report=violation.report())
    if entry.verdict is Verdict.UNDECIDED:
        return check._replace(problem=("skipped", f"not decided: {entry.detail}"))
    return check


def _build_search_case(result: Result) -> Check:
    last = result if result.remainder is None else result.remainder
    if last.has_clean_walks:
        message = ""
    elif result.found:
        message = result.unfinished
    else:
        message = result.sentence() if result.verdict in (Verdict.UNDECIDED, Verdict.INVALID) else ""
    facts = list_case_facts(result, result.total_account.describe())
    return Check("search", ("error", message) if message else None, facts)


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
    is_untested = name in dict(result.vacuous)
    is_open = is_untested or name in (*result.unreached, *result.unchecked_liveness, *result.undecided)
    return result.is_finished and result.states > 0 and not is_open


def _is_reached(result: Result, name: str) -> bool:
    """Return whether `name` is a reached goal, which is decided even if the search did not finish."""
    return any(goal.name == name and goal.reached for goal in result.goals)
