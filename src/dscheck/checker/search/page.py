"""Rendering of a result or proof as an HTML page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.pictures import page
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.outcome import ModelOutcome

_CSS_CLASSES: Final = {Verdict.HOLDS: "kept", Verdict.UNDECIDED: "unknown"}


def render_html(outcome: ModelOutcome) -> str:
    """Return a self-contained HTML document."""
    finding, trace = outcome.evidence
    doubts = (f"{title}: {text}" if title else text for title, text in outcome.account.doubt_rows())
    return page.render_page(
        page.PageContent(
            title=outcome.sentence(),
            kind=_CSS_CLASSES.get(outcome.verdict, "broken"),
            facts=tuple(outcome.summary_lines()),
            warnings=(*doubts, *(() if outcome.account.strict else outcome.warnings)),
            finding=finding,
            trace=trace,
        )
    )
