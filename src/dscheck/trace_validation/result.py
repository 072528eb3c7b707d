"""The result of `follow`, and its reports as text, JSON, HTML, JUnit XML and ITF."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.itf import render_itf
from dscheck.checker.traces.pictures.lanes import MODEL_LANE
from dscheck.checker.traces.pictures.page import render_evidence, render_trace_page
from dscheck.checker.traces.pictures.sequence import REJECTED
from dscheck.checker.traces.terminal import format_finding, format_start, format_step
from dscheck.checker.traces.trace import Step, Trace
from dscheck.common.account import Account
from dscheck.common.formatting import plural, shorten
from dscheck.common.notices import Notice
from dscheck.common.outcome import Outcome, to_plain_json
from dscheck.common.report.junit import list_case_facts, render_suite
from dscheck.common.report.text import VERDICT_ROLES
from dscheck.common.report.tree import (
    Block,
    Check,
    Fact,
    Facts,
    Figure,
    Paragraph,
    Preformatted,
    Report,
    Section,
)
from dscheck.common.stored import VALIDATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

PRINTED_STEPS: Final = 4
_PRINTED_EFFECTS: Final = 4
_PRINTED_STATES: Final = 6
_PRINTED_RUNS: Final = 10
_RUN_LABELS: Final = {Verdict.VIOLATED: "refuted", Verdict.UNDECIDED: "undecided", Verdict.HOLDS: "fits"}
"""From the worst verdict to the best."""
_MAX_WIDTH: Final = 200


@dataclass(frozen=True, repr=False, kw_only=True)
class Validation(Outcome):
    """The result of `follow`. It is true only if the log fits, or if the story is possible."""

    verdict: Verdict
    """HOLDS if it fits, VIOLATED if it does not, or UNDECIDED."""
    headline: str
    """The verdict as one sentence."""
    model: str
    """The name of the model. `params` has the values of its parameters."""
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
    last_write: str = ""
    """If a variable differs from the log: the one of `reasons` that names the last step that changed it."""
    finding: Finding | None = None
    """The property that is violated at that line, if that is the reason."""
    trace: Trace | None = None
    """The last steps of the run that got furthest; the whole run for a story, or with `keep_run`."""
    step_lines: tuple[str, ...] = ()
    """The place in the log of each step of the trace."""
    step_records: Mapping[str, str] = field(default_factory=dict)
    """If the log does not fit: the records of the last steps, by their places. JSON does not have them."""
    rejected_step: Step | None = None
    """The step at `line`, which the model cannot take after the trace; None if a property is violated."""
    states: tuple[Mapping[str, str], ...] = ()
    """With the option `until`, which stops after a given line: the variables of each possible state there."""
    events: int = 0
    """The number of events that the run explains."""
    account: Account = field(default_factory=Account)
    """What was checked, assumed and left out."""
    seconds: float = 0.0
    liberties: Mapping[str, int] = field(default_factory=dict)
    """What the model's run assumes although the log does not show it, counted by kind.

    One kind is `hidden_steps`: the steps that have no event in the log.
    """
    guesses_summary: str = ""
    """`liberties` in one line. If the log fits, the account has this text among its assumptions."""
    coverage: Mapping[str, Mapping[str, bool]] = field(default_factory=dict)
    """For each `step`, `variable`, `message field` and `property`, by name: whether the log tested it."""
    runs: tuple[Validation, ...] = ()
    """With `each` or `separate`: the result of each recorded run.

    `file`, `line` and `trace` are then those of the run that `find_worst` returns.
    """
    run: str | None = None
    """In one of those results: the name of the run."""
    was_interrupted: bool = False
    """Whether Ctrl-C, or the limit on time or memory, stopped it."""

    def sentence(self) -> str:
        return self.headline

    def _list_undecided_parts(self) -> Iterator[Notice]:
        for run in self.runs:
            if run.verdict is Verdict.UNDECIDED:
                yield Notice("undecided", run.describe_run(), part=str(run.run))

    def _list_doubt_notices(self) -> list[Notice]:
        if self.verdict is Verdict.VIOLATED and not self.runs:  # what was left out does not affect it
            return []
        return self.account.list_notices()

    def describe_run(self) -> str:
        """Return one line on a result in `runs`, which begins with its name."""
        name = shorten(str(self.run), _MAX_WIDTH)
        if self.verdict is Verdict.HOLDS:
            return f"{name}: {plural(self.events, 'event')}"
        is_named_by_logs = self.logs == (self.run,)  # then the headline already begins with that name
        return self.headline if is_named_by_logs else f"{name}: {self.headline}"

    def to_json(self) -> dict[str, Any]:
        """Return plain data; docs/reference/json.md#follow describes it."""
        data = {
            **VALIDATION.header(self.verdict, self.list_notices()),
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
        return to_plain_json(data)

    def to_html(self) -> str:
        """Return a page with the reasons and a sequence diagram of the trace."""
        return render_trace_page(self.report(), self._build_drawn_trace())

    def to_junit(self) -> str:
        """Return a JUnit XML report with a test case for each run."""
        checks = [run._build_check() for run in self.runs]
        # A result is true if it holds. If every run holds but the whole does not, no test case would show the
        # problem, so the whole gets one too. The same goes for its notices.
        if not self.runs or (all(self.runs) and self.list_notices()):
            checks.append(self._build_check())
        return render_suite(self.report(), checks, self.model, self.seconds)

    def to_itf(self) -> str | None:
        """Return the trace in the Informal Trace Format; None if there is none."""
        if self.trace is None:
            return None
        return render_itf(self.trace, self.headline, self.step_lines, self.params)

    def _build_check(self) -> Check:
        kinds = {Verdict.VIOLATED: "failure", Verdict.UNDECIDED: "error"}
        problem = (kinds[self.verdict], self.headline) if self.verdict in kinds else None
        name = self.run or ", ".join(self.logs) or "story"
        line = self.line if self.logs else None
        facts = list_case_facts(self, self.account.describe())
        return Check(name, problem, facts, self.file or "", line or 0)

    def report(self) -> Report:
        account = Facts([*self.account.describe(), *self._describe_notices()])
        evidence = Figure(
            lambda: render_evidence(self._build_drawn_trace(), self.finding), list(self._list_evidence())
        )
        blocks: list[Block] = [Facts(list(self._list_runs() if self.runs else self._list_reasons()))]
        # The account says what was checked and left out. That does not affect the violation of a single run.
        if self.verdict is not Verdict.VIOLATED:
            blocks += [account, evidence]
        elif self.runs:  # the account covers the other runs too
            blocks += [evidence, account]
        else:
            blocks.append(evidence)
        return Report(self.headline, self.verdict, [*blocks, *_list_states(self.states)])

    def _list_reasons(self) -> Iterator[Fact]:
        if self.reasons:
            first, *details = self.reasons
            if self.verdict is Verdict.HOLDS:
                yield Fact("note", first)
            else:
                yield Fact("reason", first, VERDICT_ROLES[self.verdict])
            yield from (Fact("", detail) for detail in details)
        if self.record:
            yield Fact("record", self.record)

    def _list_runs(self) -> Iterator[Fact]:
        worst = find_worst(self.runs)
        for verdict, label in _RUN_LABELS.items():
            role = VERDICT_ROLES[verdict]
            runs = [run for run in self.runs if run.verdict is verdict]
            for run in runs[:_PRINTED_RUNS]:
                yield Fact(label, run.describe_run(), role)
                if run is worst and verdict is not Verdict.HOLDS:
                    yield from run._list_reasons()
            if len(runs) > _PRINTED_RUNS:
                yield Fact(label, f"{len(runs) - _PRINTED_RUNS:,} more; the JSON output lists them", role)
        # Add the reasons of the whole result, unless they were shown with the worst run.
        shown = (worst.describe_run(), *worst.reasons)
        yield from (Fact("note", reason) for reason in self.reasons if reason not in shown)

    def _list_evidence(self) -> Iterator[Block]:
        if self.finding is not None:
            yield Preformatted([line for line in format_finding(self.finding) if line.text])
        if self.trace is None or not self.trace.steps:
            return
        trace = _add_places(self.trace, self.step_lines)
        if not self.logs:
            yield Preformatted(list(_format_story(trace)))
        elif self.verdict is Verdict.VIOLATED:
            scope = f" in {shorten(str(find_worst(self.runs).run), _MAX_WIDTH)}" if self.runs else ""
            records = find_worst(self.runs).step_records if self.runs else self.step_records
            steps = Preformatted(list(_format_last_steps(trace, records)))
            yield Section(f"The last steps of the model{scope}:", [steps])

    def _build_drawn_trace(self) -> Trace | None:
        trace = None if self.trace is None else _add_places(self.trace, self.step_lines)
        if self.rejected_step is None:
            return trace
        if trace is None:  # a story that fails at its first step
            # The diagram needs a lane for the step: that of its node, or else that of the model.
            trace = Trace(start={}, free=(), steps=(), nodes=(self.rejected_step.actor or MODEL_LANE,))
        return replace(trace, steps=(*trace.steps, replace(self.rejected_step, kind=REJECTED)))


def find_worst(runs: Sequence[Validation]) -> Validation:
    """Return the first run that does not fit, or else the first undecided one, or else the first."""
    return min(runs, key=lambda run: list(_RUN_LABELS).index(run.verdict))


def _add_places(trace: Trace, places: Sequence[str]) -> Trace:
    steps = (replace(step, place=place) for step, place in zip(trace.steps, places, strict=True))
    return replace(trace, steps=tuple(steps))


def _format_story(trace: Trace) -> Iterator[Line]:
    """Yield all steps of the run that was found. Those that the story does not mention have no place."""
    # Show the start only if `setup` has chosen among several values (`free`), or has sent messages.
    if trace.free or trace.in_flight:
        yield Line("step", "  0  set-up")
        yield from format_start(trace)
    for number, step in enumerate(trace.steps, 1):
        if step.place:
            yield Line("step", f"{number:3}  {step.label}  [{step.place}]")
        else:
            yield Line("note", f"{number:3}  {step.label}")
        yield from format_step(step)


def _format_last_steps(trace: Trace, records: Mapping[str, str]) -> Iterator[Line]:
    """Yield the last steps. One has its record too if that calls it by another name."""
    for step in trace.steps[-PRINTED_STEPS:]:
        yield Line("step", shorten(f"  {step.place}: {step.label}", _MAX_WIDTH))
        if (record := records.get(step.place)) and step.name not in record:
            yield Line("note", shorten(f"       record {record}", _MAX_WIDTH))
        effects = list(format_step(step))
        yield from (Line(line.role, shorten(line.text, _MAX_WIDTH)) for line in effects[:_PRINTED_EFFECTS])
        if len(effects) > _PRINTED_EFFECTS:
            yield Line("note", f"       and {len(effects) - _PRINTED_EFFECTS} more")


def _list_states(states: Sequence[Mapping[str, str]]) -> Iterator[Block]:
    def build_section(title: str, state: Mapping[str, str], names: Iterable[str]) -> Section:
        lines = [Line("change", f"    {name} = {state[name]}") for name in names]
        return Section(title, [Preformatted(lines)])

    if not states:
        return
    first = states[0]
    if len(states) == 1:
        yield build_section("The state there:", first, first.keys())
        return
    differing = [name for name, value in first.items() if any(state[name] != value for state in states)]
    common = [name for name in first if name not in differing]
    yield build_section(f"In all {len(states):,} possible states:", first, common)
    for number, state in enumerate(states[:_PRINTED_STATES], 1):
        yield build_section(f"In state {number}:", state, differing)
    if len(states) > _PRINTED_STATES:
        yield Paragraph(f"The JSON output has the other {len(states) - _PRINTED_STATES:,}.", "note")
