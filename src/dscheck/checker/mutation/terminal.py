"""Terminal output of a mutation report."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from dscheck.checker.mutation.source import MARKER
from dscheck.checker.traces.terminal import format_trace
from dscheck.common.formatting import format_duration, plural
from dscheck.common.text import Line

if TYPE_CHECKING:
    from dscheck.checker.mutation.outcome import Mutant
    from dscheck.checker.mutation.report import MutationReport

_WORDS: Final = {
    "caught": ("caught", "caught"),
    "raises": ("raises an error", "raise an error"),
    "loops": ("loops", "loop"),
    "unchanged": ("changes nothing", "change nothing"),
    "accepted": ("accepted", "accepted"),
    "undecided": ("undecided", "undecided"),
    "survived": ("survives", "survive"),
}
"""The singular and plural words for each count."""
_MAX_COLUMN: Final = 48
"""After a longer description, the explanation starts a new line."""


def format_headline(report: MutationReport) -> str:
    if not report.original:
        return f"{report.original.sentence()}; mutate needs a model that holds"
    if not report.mutants and not report.unchecked:
        return f"{report.original.model} is undecided: there is no mutant to check"
    counts = report.counts
    parts = [
        f"{counts[status]:,} {words[counts[status] != 1]}"
        for status, words in _WORDS.items()
        if counts[status]
    ]
    parts += [f"{report.unchecked:,} not checked"] if report.unchecked else []
    return f"{plural(len(report.mutants) + report.unchecked, 'mutant')}: {', '.join(parts)}"


def format_report(report: MutationReport, verbose: bool) -> Iterator[Line]:
    yield Line("good" if report else "bad", report.sentence())
    if not report.original:
        yield from list(report.original.lines())[1:]
        return
    listed = [*report.survivors, *report.undecided]
    yield from _format_mutants(
        [*listed, *(m for m in report.mutants if verbose and m not in listed)], verbose
    )
    yield Line("plain", "")
    for title, text in list_facts(report):
        yield Line("warning" if title in ("warning", "doubt") else "note", f"  {title:<9} {text}")


def format_warnings(report: MutationReport) -> Iterator[str]:
    """Yield the signs that properties or comments are of no use."""
    if report.idle_properties and report.mutants:
        yield f"no mutant is caught by {', '.join(report.idle_properties)}"
    if not report.catches:
        yield "no property was checked: mark one with @always, @sometimes or @eventually"
    for file, line in report.stale_comments:
        yield f"{Path(file).name}:{line}: `{MARKER} REASON` accepts no mutant at this size"


def list_facts(report: MutationReport) -> Iterator[tuple[str, str]]:
    """Yield the rows below the mutants, as (title, text)."""
    original = report.original
    params = ", ".join(f"{name} {value}" for name, value in original.params.items())
    yield "original", original.sentence() + (f" ({params})" if params else "")
    if catches := [f"{name} {count}" for name, count in report.catches.items() if count]:
        yield "caught by", ", ".join(catches)
    if not report.strict:  # otherwise they are among the doubts
        yield from (("warning", text) for text in format_warnings(report))
    yield from (row for row in report.account.rows() if row[0] != "checked")
    yield from report.account.doubt_rows()
    yield "cost", f"{format_duration(report.seconds)}, at most {report.max_states:,} states for each mutant"
    if report.survivors or report.undecided:
        yield "next", f"add a property, raise the size, or accept a line's mutants with `{MARKER} REASON`"


def explain(mutant: Mutant) -> str:
    """Return the explanation, with the status where that does not show."""
    if mutant.is_accepted:
        return f"accepted: {mutant.mutation.reason}"
    prefix = {"survived": "", "unchanged": "changes nothing: ", "raises": "", "loops": ""}
    return prefix.get(mutant.status, f"{mutant.status}: ") + mutant.explanation


def _format_mutants(mutants: Sequence[Mutant], verbose: bool) -> Iterator[Line]:
    places = [f"{Path(mutant.mutation.file).name}:{mutant.mutation.line}" for mutant in mutants]
    place_width = max(map(len, places), default=0)
    lengths = [len(mutant.mutation.description) for mutant in mutants]
    width = max((length for length in lengths if length <= _MAX_COLUMN), default=0)
    indent = " " * (place_width + 6)
    for place, mutant in zip(places, mutants, strict=True):
        is_open = mutant.status == "survived" and not mutant.is_accepted
        role = "plain" if is_open else "note"
        start = f"  {place:<{place_width}}  {mutant.mutation.description:<{width}}"
        if len(mutant.mutation.description) > width:
            yield Line(role, start)
            yield Line(role, f"{indent}{explain(mutant)}")
        else:
            yield Line(role, f"{start}  {explain(mutant)}")
        if mutant.trace is not None and verbose:
            yield from (Line(line.role, f"{indent}{line.text}") for line in format_trace(mutant.trace))
        elif mutant.trace is not None:
            yield Line("note", f"{indent}new run: {'; '.join(step.label for step in mutant.trace.steps)}")
        if mutant.contrast:
            yield Line("note", f"{indent}{'' if verbose else ' ' * len('new run: ')}{mutant.contrast}")
