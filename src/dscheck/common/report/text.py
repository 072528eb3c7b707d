"""The text back end: a report as lines for a terminal.

Each paragraph, fact and table row is one `Line`, which the console wraps to its width.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from dscheck.common.report.tree import (
    Block,
    Fact,
    Facts,
    Figure,
    Paragraph,
    Preformatted,
    Report,
    Row,
    Section,
    Table,
)
from dscheck.common.text import Line, escape_unprintable
from dscheck.common.verdict import Verdict

VERDICT_ROLES: Final = {
    Verdict.HOLDS: "good",
    Verdict.VIOLATED: "bad",
    Verdict.UNDECIDED: "warning",
    Verdict.INVALID: "bad",
}

_MARGIN: Final = "  "
_COLUMN_GAP: Final = "  "
_MIN_LABEL_WIDTH: Final = 9


def render_lines(report: Report) -> Iterator[Line]:
    yield Line("heading" if report.verdict is None else VERDICT_ROLES[report.verdict], report.headline)
    yield from format_block(Paragraph(report.subtitle, "note"))
    if body := _format_blocks(report.blocks):
        yield Line("plain", "")
        yield from body


def _format_blocks(blocks: Iterable[Block]) -> list[Line]:
    """Return the lines of the blocks, with a blank line between those that are not empty."""
    lines: list[Line] = []
    for block in blocks:
        block_lines = list(format_block(block))
        if lines and block_lines:
            lines.append(Line("plain", ""))
        lines += block_lines
    return lines


def format_block(block: Block) -> Iterator[Line]:
    match block:
        case Paragraph() if block.text:
            yield Line(block.role, _MARGIN + block.text, hanging_indent=len(_MARGIN))
        case Facts():
            yield from format_facts(block.rows)
        case Table():
            yield from format_table(block)
        case Preformatted():
            yield from block.lines
        case Figure():  # only an HTML page can show the diagram itself
            yield from _format_blocks(block.fallback)
        case Section():
            yield Line("heading", _MARGIN + block.title)
            yield from _format_blocks(block.blocks)


def format_facts(facts: Sequence[Fact], margin: str = _MARGIN) -> Iterator[Line]:
    """Yield a line for each fact, with the texts aligned after the labels."""
    width = max([_MIN_LABEL_WIDTH, *(len(fact.label) for fact in facts)])
    for fact in facts:
        label = f"{margin}{fact.label:<{width}} "
        yield Line(fact.role, label + fact.text, hanging_indent=len(label))


def format_table(table: Table, margin: str = _MARGIN) -> Iterator[Line]:
    if not table.rows:
        return
    rows = [Row(table.header, "heading"), *table.rows] if table.header else table.rows
    escaped = [[escape_unprintable(cell) for cell in row.cells] for row in rows]
    widths = [max(map(len, column)) for column in zip(*escaped, strict=True)]
    for row, cells in zip(rows, escaped, strict=True):
        padded = [
            cell.rjust(widths[column]) if column in table.right_aligned else cell.ljust(widths[column])
            for column, cell in enumerate(cells)
        ]
        text = margin + _COLUMN_GAP.join(padded)
        yield Line(row.role, text.rstrip(), hanging_indent=len(text) - widths[-1])
