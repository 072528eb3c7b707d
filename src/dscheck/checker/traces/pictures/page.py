"""Rendering of a counterexample as a self-contained HTML page, with a diagram and a state inspector.

The caller adds the result of `render_evidence` to its `Report`, which `render_trace_page` turns into the
page. The inspector, page.js, shows the state after the step that the user selects.
"""

from collections.abc import Iterable, Iterator
from html import escape
from itertools import batched, groupby, zip_longest
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.traces.pictures import sequence
from dscheck.checker.traces.pictures.arrows import iter_in_flight
from dscheck.checker.traces.terminal import (
    format_caption,
    format_disabled,
    format_step,
    format_trace,
    list_folds,
)
from dscheck.checker.traces.trace import format_shown, list_lines
from dscheck.common.formatting import plural
from dscheck.common.report import html
from dscheck.common.report.tree import Paragraph, Preformatted, Report, Row, Section, Table

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace


_NODES_PER_TABLE: Final = 3


def render_trace_page(report: Report, trace: Trace | None) -> str:
    """Return the page of a report, with the data from which the state inspector shows `trace`."""
    data = {"start": [], "steps": []} if trace is None else _build_script_data(trace)
    # page.js is loaded from this package.
    return html.render_page(report, __package__, data)


def render_evidence(
    trace: Trace | None, finding: Finding | None, *, shows_states: bool = False, folds_rounds: bool = False
) -> str:
    """Return the HTML of the finding and of the trace's diagram. The options are those of
    `format_counterexample`."""
    parts: list[str] = []
    if finding is not None:
        parts += _render_finding(finding, verbose=shows_states)
    if trace is not None and shows_states:
        parts.append(_render_states(trace))
    if trace is not None and folds_rounds and (folds := list_folds(trace)):
        steps = Preformatted(list(format_trace(trace, folds)))
        parts.append(html.render_block(Section("The steps, with repeated rounds folded", [steps])))
    if trace is not None and trace.steps:
        parts += _render_diagram(trace, finding)
    return "\n".join(parts)


def _render_finding(finding: Finding, *, verbose: bool) -> Iterator[str]:
    suffix = f" <small>for {escape(finding.arguments_text)}</small>" if finding.arguments_text else ""
    yield f"<section><h2>{escape(finding.name)}{suffix}</h2>"
    if finding.failure is not None:
        yield f'<p class="sentence"><code>{escape(finding.failure.error)}</code></p>'
        yield f"<p><code>{escape(finding.failure.where)}\n  {escape(finding.failure.line)}</code></p>"
    yield html.render_block(Paragraph(format_caption(finding), "note"))
    for reason in finding.reasons:
        yield f'<p class="sentence"><code>{escape(reason.condition)}</code></p>'
        if reason.values:
            rows = (
                f"<tr><th>{escape(name)}<td><code>{escape(value)}</code></tr>"
                for name, value in reason.values
            )
            yield f"<table class='values'>{''.join(rows)}</table>"
    if finding.failure:
        for where, line in finding.failure.callers:
            yield f"<p><code>called from {escape(where)}\n  {escape(line)}</code></p>"
    yield html.render_block(Preformatted(list(format_disabled(finding.disabled, verbose=verbose))))
    yield "</section>"


def _render_states(trace: Trace) -> str:
    first, last = trace.shown_state(0), trace.shown_state()
    rows: list[Row] = []
    for name in first | last:
        columns = [name], list_lines(first.get(name)), list_lines(last.get(name))
        rows += map(Row, zip_longest(*columns, fillvalue=""))
    messages = ["; ".join(map(str, in_flight)) for in_flight in (trace.in_flight, trace.in_flight_at_end)]
    if any(messages):
        rows.append(Row(["in flight", *messages]))
    return html.render_block(Section("States", [Table(["variable", "first", "last"], rows)]))


def _render_diagram(trace: Trace, finding: Finding | None) -> Iterator[str]:
    count = len(trace.steps)
    left_out = f", the last {sequence.MAX_STEPS} of them drawn" if count > sequence.MAX_STEPS else ""
    yield f'<section class="story"><div class="wide"><h2>{plural(count, "step")}{left_out}</h2>'
    spent = ", ".join(_format_spent_budgets(trace))
    has_irrelevant = any(step.irrelevant is None or step.irrelevant for step in trace.steps)
    legend = [
        spent and f"Faults: {spent}.",
        "Faded items do not affect the violation." if has_irrelevant else "",
    ]
    yield f'<p class="note">{escape(" ".join(filter(None, legend)))}</p>' if any(legend) else ""
    yield sequence.draw(trace, finding) + "</div>"
    yield '<aside><h2><span id="when"></span>'
    yield '<button title="previous step">↑</button><button title="next step">↓</button></h2>'
    yield '<p><code id="label"></code> <code id="effects"></code></p><div id="state"></div>'
    yield '<p class="note">Choose a step, or press ↑ and ↓.</p></aside></section>'


def _format_spent_budgets(trace: Trace) -> Iterator[str]:
    """Yield how much of each fault budget the trace uses, as in "crashes 1 of 2"."""
    last = trace.end
    for name in trace.budgets:
        before, after = int(trace.start[name]), int(last[name])
        if before != after:
            yield f"{name} {before - after} of {before}"


def _build_script_data(trace: Trace) -> dict[str, Any]:
    first = trace.shown_state(0)
    names = dict.fromkeys([*first, *(change.name for step in trace.steps for change in step.listings)])
    return {
        "start": list(build_tables((name, format_shown(first.get(name))) for name in names)),
        "steps": [
            {
                "label": step.label,
                "effects": [line.text.strip() for line in format_step(step)],
                "changes": [
                    *([change.variable, change.after] for change in step.changes if change.variable in names),
                    *([change.name, format_shown(change.lines)] for change in step.listings),
                ],
            }
            for step in trace.steps
        ],
        "inFlight": list(iter_in_flight(trace)),
    }


def build_tables(variables: Iterable[tuple[str, str]]) -> Iterator[dict[str, Any]]:
    """Group variables such as `s1.term` into tables, with a row for each variable and a column for each node.

    Consecutive nodes with the same variables share a table, up to `_NODES_PER_TABLE` of them. The model's own
    variables have a separate one. So `leader`, `s1.term` and `s2.term` give:

        {"owners": [""], "rows": [["leader", ["s1"]]]}
        {"owners": ["s1", "s2"], "rows": [["term", ["2", "1"]]]}
    """
    owned: dict[str, dict[str, str]] = {}  # by node, or "" for the model: the value of each variable
    for name, value in variables:
        owner, dot, _ = name.partition("[")[0].partition(".")  # a dot in `x[a.b]` marks no node
        variable = name.removeprefix(f"{owner}.") if dot else name
        owned.setdefault(owner if dot else "", {})[variable] = value
    for (_, names), group in groupby(owned, lambda owner: (bool(owner), list(owned[owner]))):
        for owners in batched(group, _NODES_PER_TABLE, strict=False):
            rows = [[name, [owned[owner][name] for owner in owners]] for name in names]
            yield {"owners": list(owners), "rows": rows}
