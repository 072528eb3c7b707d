"""The HTML back end: a report as a self-contained page."""

from collections.abc import Iterable
from html import escape
from typing import Any, Final

from dscheck.common.html.document import document
from dscheck.common.report.tree import (
    Block,
    Fact,
    Facts,
    Figure,
    Paragraph,
    Preformatted,
    Report,
    Section,
    Table,
)
from dscheck.common.text import escape_unprintable
from dscheck.common.verdict import Verdict

VERDICT_CLASSES: Final = {
    Verdict.HOLDS: "kept",
    Verdict.VIOLATED: "broken",
    Verdict.UNDECIDED: "unknown",
    Verdict.INVALID: "broken",
}
"""The CSS class of the header, which sets its colour."""


def render_page(report: Report, package: str, data: Any = None) -> str:
    """Return a complete page. `package` and `data` are those of `document`."""
    css_class = "" if report.verdict is None else VERDICT_CLASSES[report.verdict]
    subtitle = f"<p>{_escape(report.subtitle)}</p>" if report.subtitle else ""
    header = f'<header class="{css_class}"><h1>{_escape(report.headline)}</h1>{subtitle}</header>'
    return document(report.headline, [header, *map(render_block, report.blocks)], package, data)


def render_block(block: Block) -> str:
    match block:
        case Paragraph() if block.text:
            return f"<p{_class_attribute(block.role)}>{_escape(block.text)}</p>"
        case Facts() if block.rows:
            return _render_facts(block.rows)
        case Table() if block.rows:
            return _render_table(block)
        case Preformatted() if block.lines:
            text = "\n".join(line.text for line in block.lines)
            return f"<pre>{escape(text)}</pre>"
        case Figure():
            return block.draw()
        case Section():
            content = "\n".join(map(render_block, block.blocks))
            return f"<section><h2>{_escape(block.title)}</h2>{content}</section>"
    return ""


def _render_facts(facts: Iterable[Fact]) -> str:
    rows = "".join(
        f"<tr{_class_attribute(fact.role)}><th>{_escape(fact.label)}<td>{_escape(fact.text)}</tr>"
        for fact in facts
    )
    return f'<table class="account">{rows}</table>'


def _render_table(table: Table) -> str:
    def render_cell(tag: str, column: int, text: str) -> str:
        alignment = ' class="right"' if column in table.right_aligned else ""
        return f"<{tag}{alignment}>{_escape(text)}"

    titles = "".join(render_cell("th", column, title) for column, title in enumerate(table.header))
    head = f"<thead><tr>{titles}</tr></thead>" if titles else ""
    rows = []
    for row in table.rows:
        cells = (
            render_cell("th" if column == 0 else "td", column, text) for column, text in enumerate(row.cells)
        )
        rows.append(f"<tr{_class_attribute(row.role)}>{''.join(cells)}</tr>")
    return f'<div class="wide"><table>{head}<tbody>{"".join(rows)}</tbody></table></div>'


def _class_attribute(role: str) -> str:
    return "" if role == "plain" else f' class="{role}"'


def _escape(text: str) -> str:
    return escape(escape_unprintable(text))
