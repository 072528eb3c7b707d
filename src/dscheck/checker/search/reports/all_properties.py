"""The report of `keep_going`: a table of all properties, each violation, and what the last search covered.

Queue violates fits_the_buffer and fits_the_disk

  fits_the_buffer    violated  after 2 steps
  fits_the_disk      violated  after 4 steps
  is_never_negative  holds     in all its 6 states
"""

from collections.abc import Iterator
from dataclasses import replace

from dscheck.checker.search.property_verdicts import DEADLOCK
from dscheck.checker.search.reports.summary import format_lost_paths, format_remainder
from dscheck.checker.search.search_outcome import SearchOutcome
from dscheck.checker.traces.finding import STUCK
from dscheck.common.formatting import format_duration, join_first, join_with_and
from dscheck.common.notices import describe_notices
from dscheck.common.outcome import render_frame
from dscheck.common.report.text import VERDICT_ROLES, render_lines
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report, Row, Table
from dscheck.common.verdict import Verdict


def build_report(result: SearchOutcome, parameters: str, diagnostics: list[Block]) -> Report:
    """`diagnostics` has the coverage and the profile of the last search."""
    blocks: list[Block] = [tabulate_verdicts(result)]
    blocks += (_show_violation(violation, result) for violation in result.violations)
    blocks += [Facts(list(_list_facts(result))), *diagnostics]
    return Report(_format_headline(result), result.verdict, blocks, subtitle=parameters)


def tabulate_verdicts(result: SearchOutcome) -> Table:
    rows = [
        Row([entry.name, entry.verdict.name.lower(), entry.detail], VERDICT_ROLES[entry.verdict])
        for entry in result.verdicts
    ]
    return Table((), rows)


def _format_headline(result: SearchOutcome) -> str:
    violated = [entry for entry in result.verdicts if entry.verdict is Verdict.VIOLATED]
    clauses = []
    if names := [entry.name for entry in violated if entry.kind not in (DEADLOCK, STUCK)]:
        clauses.append(f"violates {_join_names(names)}")
    if any(entry.kind == DEADLOCK for entry in violated):
        clauses.append("deadlocks")
    if any(entry.kind == STUCK for entry in violated):
        clauses.append("gets stuck")
    if names := [entry.name for entry in result.verdicts if entry.verdict is Verdict.INVALID]:
        clauses.append(f"raises an exception in {_join_names(names)}")
    return f"{result.model} {', and '.join(clauses)}"


def _join_names(names: list[str]) -> str:
    return join_with_and(names) if len(names) <= 4 else join_first(names)


def _show_violation(violation: SearchOutcome, whole: SearchOutcome) -> Figure:
    """On a page, each violation is in a frame, where it has its own state inspector."""
    shown = replace(violation, coverage=None, shows_profile=False, shows_states=whole.shows_states)
    lines = render_lines(shown.report()._replace(subtitle=""))
    height = "90vh" if shown.trace is not None and shown.trace.steps else "400px"
    return Figure(lambda: render_frame(shown.to_html(), height), fallback=[Preformatted(list(lines))])


def _list_facts(result: SearchOutcome) -> Iterator[Fact]:
    """Yield the scope of the verdicts "holds" and "undecided"."""
    if result.unfinished and all(entry.detail != result.unfinished for entry in result.verdicts):
        yield Fact("stopped", result.unfinished, "warning")
    if (last := result.remainder) is not None:
        yield from (Fact(title, text) for title, text in format_remainder(last))
        yield from result.total_account.describe(without="checked")
    shown = {notice for violation in result.violations for notice in violation.list_notices()}
    yield from describe_notices([notice for notice in result.list_notices() if notice not in shown])
    if last is not None:
        yield from (Fact("note", text, "warning") for text in last.notes)
    yield Fact("total", format_duration(result.seconds))
    yield from (Fact(title, text) for title, text in format_lost_paths(result))
