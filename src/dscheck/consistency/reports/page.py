"""Rendering of a verification as one self-contained HTML page of bounded size."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from html import escape
from typing import TYPE_CHECKING, Final

from dscheck.common.formatting import plural
from dscheck.common.html.document import document
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.levels import IMPLICATIONS
from dscheck.consistency.reports import cycle, lattice, timeline
from dscheck.consistency.reports.anomaly_groups import AnomalyGroup, group_anomalies
from dscheck.consistency.reports.staleness_chart import draw
from dscheck.consistency.reports.terminal import (
    VACUOUS_NOTE,
    elide_middle,
    format_consequences,
    format_title,
    is_measurement,
    is_vacuous,
    split_repeats,
)
from dscheck.consistency.reports.timeline import select_rows
from dscheck.consistency.reports.witness_formatting import WitnessFormatter
from dscheck.consistency.sessions.registers.staleness import format_measures
from dscheck.histories.history import History

if TYPE_CHECKING:
    from dscheck.consistency.verification import Verification

_MAX_DIAGRAMS: Final = 8
"""The number of anomaly groups that get diagrams. The others are only listed."""
_CSS_CLASSES: Final = {Verdict.HOLDS: "kept", Verdict.VIOLATED: "broken", Verdict.UNDECIDED: "unknown"}


def render_page(result: Verification) -> str:
    groups, repeats = split_repeats(group_anomalies(result.level_results))
    parts = [
        *_render_header(result),
        *(part for group in groups[:_MAX_DIAGRAMS] for part in _render_group(result.history, group)),
        *_render_remaining([*groups[_MAX_DIAGRAMS:], *repeats]),
        *(f'<p class="warning">{escape(text)}</p>' for text in result.warnings),
        *_render_levels(result),
        *(part for entry in result.level_results for part in _render_staleness(entry)),
    ]
    return document(result.sentence(), parts, __package__)


def _render_header(result: Verification) -> Iterator[str]:
    kind = _CSS_CLASSES.get(result.verdict, "broken")
    yield f'<header class="{kind}"><h1>{escape(result.sentence())}</h1>{result.account.to_html()}</header>'
    yield from (f"<p>{escape(text)}</p>" for text in result.remarks)


def _render_levels(result: Verification) -> Iterator[str]:
    verdicts = {entry.level: entry.verdict for entry in result.level_results if not is_measurement(entry)}
    if len(verdicts) > 2:
        diagram = lattice.render(verdicts, IMPLICATIONS)
        yield f'<section><h2>Levels</h2><div class="wide">{diagram}</div>'
        yield '<p class="key"><i class="kept"></i> holds <i class="broken"></i> violated '
        yield '<i class="unknown"></i> undecided; a level implies those linked below it</p></section>'
        yield "<section><details><summary>Each level, and how it was checked</summary>"
    else:
        yield "<section><details open><summary>How it was checked</summary>"
    yield "<table><thead><tr><th>level<th>verdict<th>covered<th>algorithm</tr></thead><tbody>"
    yield from map(_render_level_row, result.level_results)
    yield "</tbody></table></details></section>"


def _render_level_row(result: LevelResult) -> str:
    method = f"follows from {result.implied_by}" if result.implied_by else result.algorithm
    kind = "measured" if is_measurement(result) else _CSS_CLASSES.get(result.verdict, "broken")
    status = "measured" if is_measurement(result) else str(result.verdict)
    covered = f"{VACUOUS_NOTE}; {result.covered}" if is_vacuous(result) else result.covered
    return (
        f'<tr class="{kind}"><th>{escape(result.level)}'
        f"<td>{status}<td>{escape(covered)}<td>{escape(method)}</tr>"
    )


def _render_staleness(result: LevelResult) -> Iterator[str]:
    if summary := list(format_measures(result.measures)):
        yield f"<section><h2>Staleness of reads</h2><p>{'<br>'.join(map(escape, summary))}</p>"
        charts = filter(None, (draw(result.measures, unit) for unit in ("versions", "time")))
        yield from (f'<div class="wide">{chart}</div>' for chart in charts)
        yield "</section>"


def _render_group(history: History, group: AnomalyGroup) -> Iterator[str]:
    witness = group.primary.witness
    formatter = WitnessFormatter(history, witness, group.primary.key)
    yield f"<section><h2>{escape(format_title(group))}</h2>"
    yield f'<p class="sentence">{escape(witness.sentence)}</p>'
    for text in witness.details:
        yield f'<pre class="wide">{escape(text)}</pre>' if "\n" in text else f"<p>{escape(text)}</p>"
    if diagram := cycle.render(history, witness):
        yield f'<div class="wide">{diagram}</div>'
    if witness.edges:
        yield "<ol>"
        for number, edge in elide_middle(list(enumerate(witness.edges))):
            if edge is None:
                yield f'<li class="fold">… {number:,} more …'
                continue
            endpoints = "".join(
                f"<li><code>{escape(formatter.format_line(row))}</code>" for row in (edge.source, edge.target)
            )
            yield (
                f'<li data-for="{number}" value="{number + 1}"><details><summary>'
                f'<b class="{escape(edge.kind)}">{escape(edge.kind)}</b> '
                f"{escape(edge.sentence)}</summary><ul>{endpoints}</ul></details>"
            )
        yield "</ol>"
    witness = replace(witness, operations=group.operations)
    rows = select_rows(history, witness)
    if len(rows):
        yield f'<div class="wide centred">{timeline.render(history, witness, rows)}</div>'
    if missing := len({*witness.operations, *witness.stuck} - set(rows)):
        yield f'<p class="note">{plural(missing, "operation")} of the witness are not shown.</p>'
    if witness.states:
        yield f"<p>Possible states before the impossible operation: {escape(', '.join(witness.states))}</p>"
    yield f'<p class="note">It {escape(format_consequences(group))}.</p>'
    yield from _render_list("Related anomalies", group.anomalies[1:])
    yield "</section>"


def _render_remaining(groups: list[AnomalyGroup]) -> Iterator[str]:
    if groups:
        yield "<section>"
        yield from _render_list(f"And {len(groups):,} more", [group.primary for group in groups])
        yield "</section>"


def _render_list(heading: str, anomalies: list[Anomaly]) -> Iterator[str]:
    """Render a collapsed list of anomalies with one sentence each."""
    if anomalies:
        yield f"<details><summary>{heading}</summary><ul>"
        yield from (
            f"<li>{escape(anomaly.name)}: {escape(anomaly.witness.sentence)}" for anomaly in anomalies[:200]
        )
        yield "</ul></details>"
