"""The sections of a verification's HTML page: the anomalies with their diagrams, and the levels."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from html import escape
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.report.html import render_block
from dscheck.common.report.tree import Row, Table
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness
from dscheck.consistency.levels import IMPLICATIONS
from dscheck.consistency.reports import cycle, lattice, timeline
from dscheck.consistency.reports.anomaly_groups import AnomalyGroup
from dscheck.consistency.reports.evidence import (
    describe_states,
    format_consequences,
    format_title,
    repeats_headline,
    split_repeats,
)
from dscheck.consistency.reports.level_table import MEASURED, STATUS_ROLES, describe_coverage, get_status
from dscheck.consistency.reports.staleness_chart import draw
from dscheck.consistency.reports.timeline import select_rows
from dscheck.consistency.reports.witness_formatting import WitnessFormatter, elide_middle
from dscheck.consistency.sessions.registers.staleness import format_measures
from dscheck.histories.history import History

_MAX_DIAGRAMS: Final = 8
_MAX_LISTED_ANOMALIES: Final = 200
_LEGEND: Final = "The highlighted operations cannot all be right."
_RED_LEGEND: Final = "The red operation is impossible, whatever the others returned."
_NUMBERS_LEGEND: Final = "The numbers give the longest valid order."


def render_evidence(history: History, evidence: Sequence[AnomalyGroup]) -> str:
    return "\n".join(part for group in evidence for part in _render_group(history, group))


def render_other_anomalies(
    history: History, further: Sequence[AnomalyGroup], others: Sequence[AnomalyGroup]
) -> str:
    """Return a collapsed section for the anomalies beyond the evidence.

    Args:
        further: those of the requested levels. The first of each kind is drawn.
        others: those of other levels, which are only listed.
    """
    if not (further or others):
        return ""
    distinct, repeats = split_repeats(further)
    parts = [part for group in distinct[:_MAX_DIAGRAMS] for part in _render_group(history, group)]
    listed = [group.primary for group in (*distinct[_MAX_DIAGRAMS:], *repeats, *others)]
    summary = f"<summary>Other witnesses ({len(further) + len(others):,})</summary>"
    return "\n".join([f"<section><details>{summary}", *parts, *_render_items(listed), "</details></section>"])


def render_levels(results: Sequence[LevelResult]) -> str:
    statuses = {result.level: get_status(result) for result in results if get_status(result) != MEASURED}
    rows = [_build_row(result) for result in results]
    table = render_block(Table(("level", "verdict", "covered", "algorithm"), rows))
    if len(statuses) > 2:
        parts = list(_render_lattice(statuses))
        details = "<details><summary>Each level, and how it was checked</summary>"
    else:
        parts = []
        details = "<details open><summary>How it was checked</summary>"
    parts.append(f"<section>{details}{table}</details></section>")
    for result in results:
        parts += _render_staleness(result)
    return "\n".join(parts)


def _render_lattice(statuses: dict[str, str]) -> Iterator[str]:
    yield f'<section><h2>Levels</h2><div class="wide">{lattice.render(statuses, IMPLICATIONS)}</div>'
    used = [status for status in reversed(STATUS_ROLES) if status in statuses.values()]
    legend = " ".join(f'<i class="{lattice.get_css_class(status)}"></i> {status}' for status in used)
    yield f'<p class="key">{legend}; a level implies those linked below it</p></section>'


def _build_row(result: LevelResult) -> Row:
    status = get_status(result)
    method = f"follows from {result.implied_by}" if result.implied_by else result.algorithm
    return Row((result.level, status, describe_coverage(result), method), STATUS_ROLES[status])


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
        yield from _render_edges(formatter, witness)
    # The timeline also shows the operations that the related anomalies need, as far as they fit.
    witness = replace(witness, operations=group.operations)
    rows = select_rows(history, witness)
    if len(rows):
        yield f'<div class="wide centred">{timeline.render(history, witness, rows)}</div>'
    if missing := len({*witness.operations, *witness.stuck} - set(rows)):
        yield f'<p class="note">{plural(missing, "operation")} of the witness are not shown.</p>'
    if witness.order:
        yield f'<p class="note">{_RED_LEGEND if witness.impossible else _LEGEND} {_NUMBERS_LEGEND}</p>'
    if witness.stuck and witness.states:
        yield f"<p>{escape(describe_states(history, witness))}</p>"
    # The note is left out if it would only say that "not linearizable" violates linearizability.
    if not repeats_headline(group) or group.primary.count > 1:
        yield f'<p class="note">This anomaly {escape(format_consequences(group))}.</p>'
    if related := group.anomalies[1:]:
        yield "<details><summary>Related anomalies</summary>"
        yield from _render_items(related)
        yield "</details>"
    yield "</section>"


def _render_edges(formatter: WitnessFormatter, witness: Witness) -> Iterator[str]:
    yield "<ol>"
    for number, edge in elide_middle(list(enumerate(witness.edges))):
        # This entry stands for the middle of a long cycle, and `number` is the count of the omitted steps.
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


def _render_items(anomalies: Sequence[Anomaly]) -> Iterator[str]:
    if anomalies:
        yield "<ul>"
        for anomaly in anomalies[:_MAX_LISTED_ANOMALIES]:
            yield f"<li>{escape(anomaly.name)}: {escape(anomaly.witness.sentence)}"
        yield "</ul>"
