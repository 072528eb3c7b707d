"""The isolation matrix as text and as a page. The text of one system begins like this:

    PostgreSQL 15.18
                              G0    G1a   G1b   G1c   OTV   P2    PMP   PMP-w P4
    read-committed            vw    v     v     v     vw    X     X     X     X

A row takes seconds to compute, so the text is printed row by row, in columns of a fixed width.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from html import escape
from itertools import groupby, tee
from typing import Final

from dscheck.common.notices import describe_notices
from dscheck.common.report import html
from dscheck.common.report.text import format_block
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report, Section
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.recording.matrix.cells import LEGEND, Cell, Row, collect_columns, list_notices, sum_accounts
from dscheck.recording.matrix.schedules import Schedule

_VERDICTS: Final = {"X": Verdict.VIOLATED, "?": Verdict.UNDECIDED, "v": Verdict.HOLDS}
_LEVEL_WIDTH: Final = 26
_MARK_WIDTH: Final = 6
_MARKS_PER_LINE: Final = 9
"""As many as fit 80 columns."""


def format_system(system: str, rows: Iterable[Row]) -> Iterator[Line]:
    """Yield each row as soon as it is computed, and then a second table with the columns that did not fit."""
    yield Line("plain", "")
    yield Line("heading", system)
    rows, rows_again = tee(rows)
    yield from _format_table(rows, slice(_MARKS_PER_LINE))
    if wide_rows := [row for row in rows_again if len(row.cells) > _MARKS_PER_LINE]:
        yield Line("plain", "")
        yield from _format_table(wide_rows, slice(_MARKS_PER_LINE, None))


def _format_table(rows: Iterable[Row], columns: slice) -> Iterator[Line]:
    for number, row in enumerate(rows):
        if number == 0:
            yield _format_line("heading", "", map(_abbreviate, row.schedules[columns]))
        prevents_all = all(cell.mark.startswith("v") for cell in row.cells)
        marks = [cell.mark for cell in row.cells[columns]]
        yield _format_line("good" if prevents_all else "plain", row.level, marks)


def _format_line(role: str, level: str, marks: Iterable[str]) -> Line:
    return Line(role, level.ljust(_LEVEL_WIDTH) + "".join(mark.ljust(_MARK_WIDTH) for mark in marks).rstrip())


def _abbreviate(schedule: Schedule) -> str:
    return schedule.name.replace("G-single", "Gs").replace("G2-item", "G2-i")


def format_footer(rows: list[Row]) -> Iterator[Line]:
    permitted = {cell.schedule.name for row in rows for cell in row.cells if not cell.mark.startswith("v")}
    for block in (*_build_legend(rows, _abbreviate, shown=permitted), _describe_account(rows)):
        yield Line("plain", "")
        yield from format_block(block)


def _describe_account(rows: list[Row]) -> Facts:
    account, notices = sum_accounts(rows), list_notices(rows)
    undecided = [notice.to_fact() for notice in notices if notice.part]
    return Facts([*account.describe(), *undecided, *describe_notices(notices, advice=account.advise(None))])


def _build_legend(
    rows: list[Row], get_label: Callable[[Schedule], str], *, shown: set[str] | None = None
) -> list[Block]:
    """Explain the marks and the anomalies. Those in `shown`, by default all, get a command for an example."""
    anomalies = []
    for schedule in collect_columns(rows):
        anomalies.append(Fact(get_label(schedule), schedule.description, "note"))
        if shown is None or schedule.name in shown:
            anomalies.append(Fact("", f"{schedule.model_label}: dscheck explore {schedule.model}", "note"))
    return [Preformatted([Line("note", text) for text in LEGEND]), Facts(anomalies)]


def render_page(rows: list[Row]) -> str:
    blocks: list[Block] = [_describe_account(rows)]
    for system, levels in groupby(rows, lambda row: row.system):
        blocks.append(Section(system, [Figure(partial(_render_marks, list(levels)))]))
    blocks.append(Section("Anomalies", _build_legend(rows, lambda schedule: schedule.name)))
    subtitle = "Hermitage's schedules, run step by step on real databases; exhaustive search for a model"
    return html.render_page(Report("Anomalies by isolation level", None, blocks, subtitle), __package__)


def _render_marks(rows: list[Row]) -> str:
    titles = "".join(
        f'<th title="{escape(schedule.description)}">{escape(schedule.name)}'
        for schedule in rows[0].schedules
    )
    body = "".join(f"<tr><th>{escape(row.level)}{''.join(map(_render_cell, row.cells))}</tr>" for row in rows)
    head = f"<thead><tr><th>level{titles}</tr></thead>"
    return f'<div class="wide"><table>{head}<tbody>{body}</tbody></table></div>'


def _render_cell(cell: Cell) -> str:
    verdict = _VERDICTS[cell.mark[0]]
    model = (
        f"; {cell.schedule.model_label}: dscheck explore {cell.model}" if verdict is not Verdict.HOLDS else ""
    )
    tooltip = escape(f"{cell.schedule.description}: {cell.summary}{model}")
    return f'<td class="{html.VERDICT_CLASSES[verdict]}" title="{tooltip}">{cell.mark}'
