"""The report tree: the content of a report, independent of its output format.

>>> from dscheck.common.report.text import render_lines
>>> report = Report("run.jsonl is linearizable", Verdict.HOLDS, [Facts([Fact("checked", "4 operations")])])
>>> [line.text for line in render_lines(report)]
['run.jsonl is linearizable', '', '  checked   4 operations']

All strings are plain text, which the back ends escape. Only `Figure.draw` returns markup. A block without
content is left out, so callers need not test for that.
"""

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from dscheck.common.text import Line
from dscheck.common.verdict import Verdict


class Paragraph(NamedTuple):
    text: str
    role: str = "plain"


class Fact(NamedTuple):
    """A text with a short label, such as "covered"."""

    label: str
    text: str
    role: str = "plain"


class Facts(NamedTuple):
    """Facts whose texts are aligned."""

    rows: Sequence[Fact]


class Row(NamedTuple):
    cells: Sequence[str]
    role: str = "plain"


class Table(NamedTuple):
    """Rows with equally many cells. On a narrow terminal, only the last column wraps well."""

    header: Sequence[str]
    """Empty for a table without a header."""
    rows: Sequence[Row]
    right_aligned: Collection[int] = ()
    """The indices of the columns that hold numbers."""


class Preformatted(NamedTuple):
    """Lines whose layout is kept, such as a trace."""

    lines: Sequence[Line]


class Figure(NamedTuple):
    """A part that only a page can show, such as a diagram."""

    draw: Callable[[], str]
    """Returns HTML, in which it has escaped all text. It is called only for a page."""
    fallback: Sequence[Block] = ()
    """What the text report shows instead."""


class Section(NamedTuple):
    title: str
    blocks: Sequence[Block]


Block = Paragraph | Facts | Table | Preformatted | Figure | Section


class Check(NamedTuple):
    """The result for one property or level: a test case in JUnit XML."""

    name: str
    problem: tuple[str, str] | None = None
    """None if it passed. Otherwise the JUnit element ("failure", "error" or "skipped"), and a message."""
    facts: Sequence[Fact] = ()
    file: str = ""
    line: int = 0
    report: Report | None = None
    """What a failure or error quotes, if not the report of the whole suite."""


class Report(NamedTuple):
    headline: str
    verdict: Verdict | None
    """None if the command checks nothing."""
    blocks: Sequence[Block]
    subtitle: str = ""
