"""The result of following a log or a story, and its reports."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.itf import render_itf
from dscheck.checker.traces.pictures.page import PageContent, render_page
from dscheck.checker.traces.terminal import format_finding, format_start, format_step
from dscheck.checker.traces.trace import Trace
from dscheck.common.account import Account
from dscheck.common.formatting import format_duration, plural, shorten
from dscheck.common.junit import Case, render_suite
from dscheck.common.outcome import Outcome
from dscheck.common.stored import VALIDATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

_PRINTED_STEPS: Final = 4
_PRINTED_EFFECTS: Final = 4
_PRINTED_STATES: Final = 6
_PRINTED_RUNS: Final = 10
_RUN_VERDICTS: Final = {Verdict.VIOLATED: "refuted", Verdict.UNDECIDED: "undecided", Verdict.HOLDS: "fits"}
_MAX_WIDTH: Final = 200
_ROLES: Final = {Verdict.HOLDS: "good", Verdict.VIOLATED: "bad", Verdict.UNDECIDED: "warning"}
_CSS_CLASSES: Final = {Verdict.HOLDS: "kept", Verdict.VIOLATED: "broken", Verdict.UNDECIDED: "unknown"}


@dataclass(frozen=True, repr=False, kw_only=True)
class Validation(Outcome):
    """The result of `follow`. It is true only if the log fits, or if the story is possible."""

    verdict: Verdict
    """HOLDS if it fits, VIOLATED if it does not, or UNDECIDED."""
    headline: str
    model: str
    params: Mapping[str, Any]
    logs: tuple[str, ...] = ()
    """The names of the logs; empty for a story."""
    file: str | None = None
    line: int | None = None
    """The first line that no run explains, or the first such step of a story; None if there is none."""
    record: str | None = None
    """The record at that line."""
    reasons: tuple[str, ...] = ()
    """Why it does not fit, or why it is undecided."""
    finding: Finding | None = None
    """The property that is violated at that line, if that is the reason."""
    trace: Trace | None = None
    """The last steps of the run that got furthest; the whole run for a story, or with `keep_run`."""
    step_lines: tuple[str, ...] = ()
    """The place in the log of each step of the trace."""
    states: tuple[Mapping[str, str], ...] = ()
    """With `until`: the variables of each possible state at that line."""
    events: int = 0
    """The number of events that the run explains."""
    account: Account = field(default_factory=Account)
    seconds: float = 0.0
    liberties: Mapping[str, int] = field(default_factory=dict)
    """What the run assumes although the log does not show it, counted by kind, such as `hidden_steps`."""
    coverage: Mapping[str, Mapping[str, bool]] = field(default_factory=dict)
    """For each `step`, `variable`, `message field` and `property`, by name: whether the log tested it."""
    runs: tuple[Validation, ...] = ()
    """With `each` or `separate`: the result of each run. The place and trace above are those of the worst."""
    run: str | None = None
    """In one of those results: the name of the run."""
    was_interrupted: bool = False
    """Whether Ctrl-C, or the limit on time or memory, stopped it."""

    def sentence(self) -> str:
        return self.headline

    def lines(self) -> Iterator[Line]:
        yield Line(_ROLES[self.verdict], self.headline)
        yield from (Line("plain", f"  {text}") for text in self._list_reasons())
        if self.finding is not None:
            yield from format_finding(self.finding)
        if self.runs:
            yield Line("plain", "")
            yield from (
                Line(_ROLES[verdict], f"  {name:<9} {text}") for verdict, name, text in self._list_runs()
            )
        if self.verdict is not Verdict.VIOLATED or self.runs:
            yield Line("plain", "")
            yield from self.account.lines()
            yield from (Line("warning", f"  {'warning':<9} {text}") for text in self._list_warnings())
            yield Line("note", f"  {'cost':<9} {format_duration(self.seconds)}")
        if self.trace and self.trace.steps and not self.logs:
            yield from self._format_story(self.trace)
        elif self.trace and self.trace.steps and self.verdict is Verdict.VIOLATED:
            yield from self._format_last_steps(self.trace)
        yield from self._format_states()

    def _list_reasons(self) -> list[str]:
        return [*self.reasons, *([f"the record is {self.record}"] if self.record else [])]

    def _list_warnings(self) -> tuple[str, ...]:
        return () if self.account.strict else self.account.warnings  # they are doubts then

    def describe_run(self) -> str:
        """Return one line on a result in `runs`, which begins with its name."""
        name, text = str(self.run), plural(self.events, "event") if self else self.headline
        return text if not self and text.startswith(name) else f"{shorten(name, _MAX_WIDTH)}: {text}"

    def _list_runs(self) -> Iterator[tuple[Verdict, str, str]]:
        """Yield a verdict, its name and a text for the first runs of each verdict, and for the rest."""
        for verdict, name in _RUN_VERDICTS.items():
            runs = [run for run in self.runs if run.verdict is verdict]
            yield from ((verdict, name, run.describe_run()) for run in runs[:_PRINTED_RUNS])
            if len(runs) > _PRINTED_RUNS:
                yield verdict, name, f"{len(runs) - _PRINTED_RUNS:,} more; the JSON output lists them"

    def _format_story(self, trace: Trace) -> Iterator[Line]:
        yield Line("plain", "")
        if trace.free or trace.in_flight:
            yield Line("step", "  0  set-up")
            yield from format_start(trace)
        for number, (step, place) in enumerate(zip(trace.steps, self.step_lines, strict=True), 1):
            yield Line(
                "step" if place else "note", f"{number:3}  {step.label}" + f"  [{place}]" * bool(place)
            )
            yield from format_step(step)

    def _format_last_steps(self, trace: Trace) -> Iterator[Line]:
        yield Line("plain", "")
        yield Line("heading", "  The last steps of the model:")
        for step, place in list(zip(trace.steps, self.step_lines, strict=True))[-_PRINTED_STEPS:]:
            yield Line("step", shorten(f"  {place}: {step.label}", _MAX_WIDTH))
            effects = list(format_step(step))
            yield from (Line(role, shorten(text, _MAX_WIDTH)) for role, text in effects[:_PRINTED_EFFECTS])
            if effects[_PRINTED_EFFECTS:]:
                yield Line("note", f"       and {len(effects) - _PRINTED_EFFECTS} more")

    def _format_states(self) -> Iterator[Line]:
        if not self.states:
            return
        first, count = self.states[0], len(self.states)
        differing = [name for name, value in first.items() if any(one[name] != value for one in self.states)]
        yield Line("plain", "")
        yield Line("heading", "  The state there:" if count == 1 else f"  In all {count:,} possible states:")
        yield from (Line("change", f"    {name} = {first[name]}") for name in first if name not in differing)
        for number, state in enumerate(self.states[:_PRINTED_STATES] if count > 1 else (), 1):
            yield Line("heading", f"  In state {number}:")
            yield from (Line("change", f"    {name} = {state[name]}") for name in differing)
        if count > _PRINTED_STATES:
            yield Line("note", f"  The JSON output has the other {count - _PRINTED_STATES:,}.")

    def to_json(self) -> dict[str, Any]:
        """Return plain data; docs/reference/mappings.md describes it."""
        return {
            "schema": VALIDATION.schema,
            "verdict": self.verdict.value,
            "sentence": self.headline,
            "model": {"name": self.model, "params": dict(self.params)},
            "logs": list(self.logs),
            "file": self.file,
            "line": self.line,
            "record": self.record,
            "reasons": list(self.reasons),
            "finding": self.finding and self.finding.to_json(),
            "trace": self.trace and self.trace.to_json(),
            "step_lines": list(self.step_lines),
            "states": [dict(state) for state in self.states],
            "events": self.events,
            "account": self.account.to_json(),
            "seconds": self.seconds,
            "liberties": dict(self.liberties),
            "coverage": {kind: dict(parts) for kind, parts in self.coverage.items()},
            "run": self.run,
            "runs": [run.to_json() for run in self.runs],
        }

    def to_html(self) -> str:
        """Return a page with the reasons and a sequence diagram of the trace."""
        trace = self.trace
        if trace is not None:
            placed = zip(trace.steps, self.step_lines, strict=True)
            trace = replace(trace, steps=tuple(replace(step, place=place) for step, place in placed))
        rows = [(name, text) for _, name, text in self._list_runs()]
        if self.verdict is not Verdict.VIOLATED or self.runs:
            rows += (*self.account.rows(), *self.account.doubt_rows())
            rows += (("warning", text) for text in self._list_warnings())
        content = PageContent(
            title=self.headline,
            kind=_CSS_CLASSES[self.verdict],
            facts=tuple(f"{title}: {text}" if title else text for title, text in rows),
            warnings=tuple(self._list_reasons()),
            finding=self.finding,
            trace=trace,
        )
        return render_page(content)

    def to_junit(self) -> str:
        """Return a JUnit XML report with a test case for each run."""
        cases = [run._build_case() for run in self.runs]
        if not self.runs or (not self and all(self.runs)):
            cases.append(self._build_case())
        return render_suite(self.model, self.seconds, cases, str(self))

    def _build_case(self) -> Case:
        kinds = {Verdict.VIOLATED: "failure", Verdict.UNDECIDED: "error"}
        problem = (kinds[self.verdict], self.headline) if self.verdict in kinds else None
        name, line = self.run or ", ".join(self.logs) or "story", self.line if self.logs else None
        return Case(name, problem, self.account, self.file or "", line or 0)

    def to_itf(self) -> str | None:
        """Return the trace in the Informal Trace Format; None if there is none."""
        return (
            None
            if self.trace is None
            else render_itf(self.trace, self.headline, self.step_lines, self.params)
        )
