"""The result of a conformance test, and its reports."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from dscheck.checker.notation.model import Model
from dscheck.checker.traces.pictures.page import render_evidence, render_trace_page
from dscheck.checker.traces.terminal import format_trace
from dscheck.checker.traces.trace import Trace
from dscheck.common.account import Account
from dscheck.common.outcome import Outcome, to_plain_json
from dscheck.common.report.html import render_block
from dscheck.common.report.tree import Fact, Facts, Figure, Preformatted, Report
from dscheck.common.stored import CONFORMANCE
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.testing.model_based.accounting import Share


@dataclass(frozen=True, repr=False, kw_only=True)
class Conformance(Outcome):
    """Whether an implementation conforms to a model.

    After a mismatch it has a `trace` and `reasons`. Otherwise it has `shares` and a full `account`.
    """

    verdict: Verdict
    headline: str
    model: str
    params: Mapping[str, Any]
    trace: Trace | None = None
    reasons: tuple[str, ...] = ()
    """What went wrong at the end of the trace, or of the test. Indented lines quote standard error."""
    shares: tuple[Share, ...] = ()
    account: Account = field(default_factory=Account)
    repeat: str = ""
    """The command that repeats the test, which the report of a mismatch ends with."""

    def sentence(self) -> str:
        return self.headline

    def report(self) -> Report:
        steps = [] if self.trace is None else list(format_trace(self.trace))
        facts = [Fact("covered", "; ".join(map(str, self.shares)), "note")] if self.shares else []
        reasons = Preformatted([Line("plain", f"     {reason}") for reason in self.reasons])
        evidence = Figure(
            lambda: render_block(reasons) + render_evidence(self.trace, None),
            fallback=[reasons, Preformatted(steps)],
        )
        facts += [*self.account.describe(), *self._describe_notices()]
        if self.reasons and self.repeat:
            facts.append(Fact("repeat", self.repeat))
        return Report(self.headline, self.verdict, [evidence, Facts(facts)])

    def to_json(self) -> dict[str, Any]:
        """Return plain data; docs/reference/json.md#conform describes it."""
        data = {
            **CONFORMANCE.header(self.verdict, self.list_notices()),
            "sentence": self.headline,
            "model": {"name": self.model, "params": dict(self.params)},
            "reasons": list(self.reasons),
            "trace": self.trace and self.trace.to_json(),
            "covered": [asdict(share) for share in self.shares],
            "account": self.account.to_json(),
        }
        return to_plain_json(data)

    def to_html(self) -> str:
        return render_trace_page(self.report(), self.trace)


def build_result(model: Model, verdict: Verdict, headline: str, **fields: Any) -> Conformance:
    return Conformance(
        verdict=verdict,
        headline=headline,
        model=type(model).__name__,
        params=model.params,
        **fields,
    )
