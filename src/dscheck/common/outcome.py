"""The base class of all results: a verdict that can be asserted, printed and rendered as HTML.

A subclass supplies `verdict`, `account`, `sentence`, `report` and `to_html`, and its undecided parts. Its
notices, its truth value, its text, its exit code and its display in a notebook follow from those.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Self

from dscheck.common.account import Account
from dscheck.common.notices import Notice, describe_notices
from dscheck.common.redaction import mask
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Fact, Report
from dscheck.common.text import Line, join_lines
from dscheck.common.verdict import Verdict


class CheckFailed(AssertionError):  # noqa: N818 - it names a finding
    """Raised by `check()` when the verdict is not "holds"; the result is in `outcome`."""

    def __init__(self, outcome: Outcome, text: str = "") -> None:
        super().__init__(mask(text) or str(outcome))
        self.outcome = outcome


class Outcome(ABC):
    """The result of a check. It is true only if it holds, so `assert verify(history)` is a test."""

    if TYPE_CHECKING:  # at run time, a property here would become the default of a subclass's dataclass field

        @property
        def verdict(self) -> Verdict:
            """The verdict of the check."""

        @property
        def account(self) -> Account:
            """What the verdict rests on."""

    @abstractmethod
    def sentence(self) -> str:
        """Return the verdict as one sentence."""

    @abstractmethod
    def report(self) -> Report:
        """Return the content of the report, for the back ends in `dscheck.common.report`."""

    def list_notices(self) -> list[Notice]:
        """Return what is undecided, and the doubts. Every output format has them."""
        whole = [Notice("undecided", self.sentence())] if self.verdict is Verdict.UNDECIDED else []
        return [*whole, *self._list_undecided_parts(), *self._list_doubt_notices()]

    def _list_undecided_parts(self) -> Iterable[Notice]:
        return ()

    def _list_doubt_notices(self) -> Iterable[Notice]:
        return self.account.list_notices()

    def _describe_notices(self) -> list[Fact]:
        """Return the rows of the report for the doubts."""
        advice = self.account.advise(self.verdict)
        return describe_notices(self.list_notices(), headline=self.sentence(), advice=advice)

    def lines(self) -> Iterator[Line]:
        """Yield the full report for a terminal."""
        return render_lines(self.report())

    @abstractmethod
    def to_html(self) -> str:
        """Return the report as a self-contained HTML page."""

    @property
    def exit_code(self) -> int:
        """The exit status of a command that ends with this outcome."""
        return self.verdict.exit_code

    def check(self) -> Self:
        """Return the result if it holds.

        Raises:
            CheckFailed: for any other verdict, including "undecided"; its message is the full report.
        """
        if not self:
            raise CheckFailed(self)
        return self

    def __bool__(self) -> bool:
        return self.verdict is Verdict.HOLDS

    def __repr__(self) -> str:
        return f"<{mask(self.sentence())}>"

    def __str__(self) -> str:
        return join_lines(self.lines())

    def _height(self) -> int:
        """Estimate the height of the HTML page in px."""
        return 500

    def _repr_html_(self) -> str:
        return render_frame(self.to_html(), f"{min(900, self._height())}px")


def to_plain_json(data: Mapping[str, Any]) -> dict[str, Any]:
    """Return JSON data as it would be read from a file, with a list for each tuple."""

    def convert(value: Any) -> Any:
        if isinstance(value, tuple | list):
            return list(map(convert, value))
        return to_plain_json(value) if isinstance(value, dict) else value

    return {field: convert(value) for field, value in data.items()}


def render_frame(page: str, height: str) -> str:
    """Return a page in an iframe of this CSS height, which isolates its styles from a notebook's."""
    from html import escape

    style = f"width:100%;height:{height};border:0"
    return f'<iframe style="{style}" sandbox="allow-scripts" srcdoc="{escape(page)}"></iframe>'
