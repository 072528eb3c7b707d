"""The result of a conformance test, and its reports."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Final

from dscheck.checker.traces.pictures.page import PageContent, render_page
from dscheck.checker.traces.terminal import format_trace
from dscheck.checker.traces.trace import Trace
from dscheck.common.account import Account
from dscheck.common.outcome import Outcome
from dscheck.common.stored import CONFORMANCE
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.testing.model_based.accounting import Share

_ROLES: Final = {Verdict.HOLDS: "good", Verdict.VIOLATED: "bad", Verdict.UNDECIDED: "warning"}
_CSS_CLASSES: Final = {Verdict.HOLDS: "kept", Verdict.VIOLATED: "broken", Verdict.UNDECIDED: "unknown"}


@dataclass(frozen=True, repr=False, kw_only=True)
class Conformance(Outcome):
    """A failure has a trace and reasons; any other result has shares and an account."""

    verdict: Verdict
    headline: str
    model: str
    params: Mapping[str, Any]
    trace: Trace | None = None
    reasons: tuple[str, ...] = ()
    """What went wrong at the end of the trace. Indented lines quote the adapter's standard error."""
    shares: tuple[Share, ...] = ()
    account: Account = field(default_factory=Account)

    def sentence(self) -> str:
        return self.headline

    def _list_coverage(self) -> list[str]:
        return [f"{'covered':<9} {'; '.join(map(str, self.shares))}"] if self.shares else []

    def lines(self) -> Iterator[Line]:
        yield Line(_ROLES[self.verdict], self.headline)
        if self.trace is not None:
            yield Line("plain", "")
            if steps := list(format_trace(self.trace)):
                yield from (*steps, Line("plain", ""))
            yield from (Line("plain", f"     {reason}") for reason in self.reasons)
        yield from (Line("note", f"  {text}") for text in self._list_coverage())
        yield from self.account.lines()

    def to_json(self) -> dict[str, Any]:
        """Return plain data; docs/reference/adapters.md describes it."""
        return {
            "schema": CONFORMANCE.schema,
            "verdict": self.verdict.value,
            "sentence": self.headline,
            "model": {"name": self.model, "params": dict(self.params)},
            "reasons": list(self.reasons),
            "trace": self.trace and self.trace.to_json(),
            "covered": [asdict(share) for share in self.shares],
            "account": self.account.to_json(),
        }

    def to_html(self) -> str:
        """Return a page with the reasons and a sequence diagram of the trace."""
        rows = (*self.account.rows(), *self.account.doubt_rows())
        facts = (f"{title}: {text}" if title else text for title, text in rows)
        content = PageContent(
            title=self.headline,
            kind=_CSS_CLASSES[self.verdict],
            facts=(*self._list_coverage(), *facts),
            warnings=tuple(reason for reason in self.reasons if not reason.startswith(" ")),
            quotation="\n".join(reason for reason in self.reasons if reason.startswith(" ")),
            trace=self.trace,
        )
        return render_page(content)
