"""Export of a verification as JUnit XML, with a test case for each level that was requested or given up."""

from dscheck.common.report.junit import list_case_facts, render_suite
from dscheck.common.report.tree import Check
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import format_untested, name_untested
from dscheck.consistency.reports.level_table import describe_coverage
from dscheck.consistency.verification import Verification


def render_junit(result: Verification) -> str:
    """A level that is undecided or not tested is an error, never a success."""
    names = result.requested_levels or ("verify",)  # a limit can end the run before a level is chosen
    facts = list_case_facts(result, result.account.describe())
    checks = [Check(name, _find_problem(result, name), facts) for name in names]
    checks += [Check(name, _describe_given_up(result, name), facts) for name in result.given_up_levels]
    return render_suite(result.report(verbose=True), checks, result.history.name, result.seconds)


def _describe_given_up(result: Verification, level: str) -> tuple[str, str]:
    """Such a level must not fail the suite of a run that passes, so it then counts as skipped."""
    kind = "skipped" if result else "error"
    return kind, f"{level} was given up: {result.level_result(level).undecided_reason}"


def _find_problem(result: Verification, level: str) -> tuple[str, str] | None:
    """Return the element name and message of a level that does not hold."""
    entry = next((entry for entry in result.level_results if entry.level == level), None)
    if entry is None:
        return "error", result.sentence()
    if entry.verdict is Verdict.HOLDS:
        is_untested = entry.vacuous and not (result or result.account.accepts(name_untested(level)))
        return ("error", format_untested(level, describe_coverage(entry))) if is_untested else None
    if entry.verdict is Verdict.VIOLATED:
        return "failure", entry.anomalies[0].witness.sentence if entry.anomalies else result.sentence()
    return "error", f"{level} is {entry.verdict}: covered {entry.covered}"
