"""A verification's HTML page: the anomalies with their diagrams, or else the timeline, and the levels."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from html import escape
from typing import Final

import numpy as np

from dscheck._engine import resident_bytes
from dscheck.common.formatting import plural, shorten
from dscheck.common.limits import Limits
from dscheck.common.report.html import render_block, render_page
from dscheck.common.report.tree import Figure, Report, Row, Table
from dscheck.consistency import orders
from dscheck.consistency.level_result import Anomaly, LevelResult, Unexplained, Witness
from dscheck.consistency.levels import IMPLICATIONS
from dscheck.consistency.operation_formatting import format_location, format_value
from dscheck.consistency.reports import cycle, lattice, timeline
from dscheck.consistency.reports.anomaly_groups import AnomalyGroup
from dscheck.consistency.reports.evidence import (
    describe_states,
    describe_unexplained,
    format_consequences,
    format_title,
    list_unexplained_rows,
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
_PART_OPERATIONS: Final = 100
_MAX_OPERATIONS: Final = 10_000
_ORDER_SECONDS: Final = 10
_PREFIX_SECONDS: Final = 2
_ORDER_BYTES: Final = 500 << 20
_LEGEND: Final = "The highlighted operations cannot all be right."
_RED_LEGEND: Final = "The red operation is impossible, whatever the others returned."
_UNEXPLAINED_LEGEND: Final = "The highlighted call is where the search stopped. It is not known to be wrong."
_ORDER_LEGEND: Final = "The dots give a valid order{}. Point at a call for the states before and after it."
_NO_ORDER_LEGEND: Final = "No order is shown: the level has none, or none could be found and replayed."
_QUOTED: Final = re.compile(r"<(svg|script|style|title|select)\b.*?</\1>|<[^>]*>|`([^`<]*)`", re.DOTALL)
"""Its second group is text in backticks, where an element may stand."""


def render(report: Report, history: History, results: Sequence[LevelResult]) -> str:
    """Return the page. With `results`, it begins with the timeline of the whole history."""
    if results and len(history):
        figure = Figure(lambda: _render_history(history, results), [])
        report = report._replace(blocks=[figure, *report.blocks])
    return _mark_code(render_page(report, "dscheck.consistency.reports"), history)


def _mark_code(html: str, history: History) -> str:
    """Turn what sentences quote with backticks into code, unless a backtick may be the user's own."""
    if any("`" in str(text) for text in (history.name, *history.functions, *history.values.atoms)):
        return html
    return _QUOTED.sub(lambda match: match[0] if match[2] is None else f"<code>{match[2]}</code>", html)


def _limit_search(seconds: float) -> Limits:
    used = resident_bytes()
    return Limits(seconds=seconds, memory=None if used is None else used + _ORDER_BYTES)


def _render_history(history: History, results: Sequence[LevelResult]) -> str:
    """Draw the operations in parts, of which page.js shows the one that is selected."""
    order = orders.find_order(history, results, _limit_search(_ORDER_SECONDS))
    legend, keys, rows = _NO_ORDER_LEGEND, history.key, np.arange(len(history))
    if order:
        # Parts follow the order, since a call that timed out may take effect long after its invocation.
        ordered, moments = list(order.rows), history.invoked.copy()
        moments[ordered] = np.maximum.accumulate(moments[ordered])
        rows = np.lexsort((np.array([order.positions.get(row, -1) for row in rows.tolist()]), moments))
        legend = _ORDER_LEGEND.format(f" ({order.level})")
    if order and order.level not in orders.REAL_TIME_LEVELS:
        legend += " The calls are placed by that order, and not by their times."
        places, keys = 2 * rows.argsort(), np.zeros_like(keys)
        history = replace(history, invoked=places, returned=places + 1, events=())
    rows = rows[np.argsort(keys[rows], kind="stable")]
    groups = np.split(rows, np.flatnonzero(np.diff(keys[rows])) + 1)
    share = (
        max(_MAX_OPERATIONS // len(groups), _PART_OPERATIONS) if len(rows) > _MAX_OPERATIONS else len(rows)
    )
    options, pictures, count = [], [], 0
    for group in groups:
        first = int(group[0])
        key = f"key {shorten(format_value(history.operation(first).key), 40)}, " if len(groups) > 1 else ""
        shown = group[: min(share, _MAX_OPERATIONS - count)].tolist()
        count += len(shown)
        for start in range(0, len(shown), _PART_OPERATIONS):
            part = shown[start : start + _PART_OPERATIONS]
            options.append(f"<option>{escape(key)}from {escape(format_location(history, part[0]))}</option>")
            picture = timeline.render(history, Witness(operations=(), sentence=""), part, order)
            pictures.append(
                f'<div class="wide centred"{" hidden" if len(options) > 1 else ""}>{picture}</div>'
            )
    if count < len(history):
        legend += f" Only {count:,} of {len(history):,} calls are drawn: the first ones of each key."
    menu = f'<select id="part" aria-label="part">{"".join(options)}</select>'
    label = "go to line" if history.index is None else "go to index"
    controls = f'<p>{menu} <input id="line" type="number" placeholder="{label}" aria-label="{label}"></p>'
    return f'<section><h2>Timeline</h2>{controls}{"".join(pictures)}<p class="note">{legend}</p></section>'


def render_anomalies(
    history: History,
    results: Sequence[LevelResult],
    evidence: Sequence[AnomalyGroup],
    further: Sequence[AnomalyGroup],
    others: Sequence[AnomalyGroup],
) -> str:
    """Return the evidence, and a collapsed section for the anomalies beyond it.

    Args:
        further: those of the requested levels. The first of each kind is drawn.
        others: those of other levels, which are only listed.
    """
    parts = [part for group in evidence for part in _render_group(history, results, group)]
    if further or others:
        distinct, repeats = split_repeats(further)
        parts.append(f"<section><details><summary>Other witnesses ({len(further) + len(others):,})</summary>")
        parts += [
            part for group in distinct[:_MAX_DIAGRAMS] for part in _render_group(history, results, group)
        ]
        parts += _render_items([group.primary for group in (*distinct[_MAX_DIAGRAMS:], *repeats, *others)])
        parts.append("</details></section>")
    return _mark_code("\n".join(parts), history)


def render_unexplained(history: History, unexplained: Unexplained) -> str:
    highlighted = Witness(operations=(unexplained.operation,), sentence="")
    picture = timeline.render(history, highlighted, list_unexplained_rows(history, unexplained))
    parts = [
        "<section><h2>Where the search stopped</h2>",
        f"<p>{escape(describe_unexplained(history, unexplained))}</p>",
        f'<div class="wide centred">{picture}</div>',
        f'<p class="note">{_UNEXPLAINED_LEGEND}</p></section>',
    ]
    return _mark_code("\n".join(parts), history)


def render_levels(results: Sequence[LevelResult], requested: Sequence[str]) -> str:
    statuses = {result.level: get_status(result) for result in results if get_status(result) != MEASURED}
    rows = [_build_row(result) for result in results]
    table = render_block(Table(("level", "verdict", "covered", "algorithm"), rows))
    picture = "".join(_render_lattice(statuses)) if len(statuses) > 2 else ""
    summary = "<summary>Each level, and how it was checked</summary>"
    parts = [f"<section><details{'' if picture else ' open'}>{summary}{picture}{table}</details></section>"]
    for result in results:
        if result.level in requested:
            parts += _render_staleness(result)
    return "\n".join(parts)


def _render_lattice(statuses: dict[str, str]) -> Iterator[str]:
    yield f'<div class="wide">{lattice.render(statuses, IMPLICATIONS)}</div>'
    used = [status for status in reversed(STATUS_ROLES) if status in statuses.values()]
    legend = " ".join(f'<i class="{lattice.get_css_class(status)}"></i> {status}' for status in used)
    yield f'<p class="key">{legend}; a level implies those linked below it</p>'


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


def _render_group(history: History, results: Sequence[LevelResult], group: AnomalyGroup) -> Iterator[str]:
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
    for anomaly in group.anomalies:
        is_drawn = anomaly.name == "not linearizable" and {*anomaly.witness.operations} <= {*group.operations}
        if is_drawn and (states := describe_states(history, anomaly.witness)):
            witness = replace(anomaly.witness, operations=group.operations)
            yield f"<p>{escape(states)}</p>"
            break
    rows, omitted = select_rows(history, witness)
    if rows:
        order = orders.find_order_before(history, results, witness, _limit_search(_PREFIX_SECONDS))
        yield f'<div class="wide centred">{timeline.render(history, witness, rows, order)}</div>'
        legend = _RED_LEGEND if witness.impossible else _LEGEND
        if order and any(row in order.positions for row in rows):
            yield f'<p class="note">{legend} {_ORDER_LEGEND.format(" up to the violation")}</p>'
    if omitted:
        yield f'<p class="note">Not drawn: {plural(omitted, "operation")} in or during the witness.</p>'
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
