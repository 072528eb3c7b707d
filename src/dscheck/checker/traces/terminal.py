"""Terminal output of traces and findings.

         this condition is false:
         self.likes == 2
           self.likes = 1

      4  write(c2)
           c2.done: False => True

A message that a step sends has "+", and one that leaves the network "-". Steps and effects on which the
violation does not depend get the text style "note", which fades them.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, groupby, islice, repeat
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.rounds import LONG_TRACE_LINES, Fold, find_folds
from dscheck.checker.traces.trace import format_shown
from dscheck.common.files import make_relative
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.common.text import Line

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import DisabledStep, Finding, Reason
    from dscheck.checker.traces.trace import Shown, Step, Trace


_MAX_SOURCE_LINES: Final = 6
_MAX_NEGLECTED_STEPS: Final = 2
_MAX_DISABLED_STEPS: Final = 6
_MAX_DISABLED_PER_METHOD: Final = 2
_GOAL_KINDS: Final = ("eventually", "leads_to", "always_eventually", "eventually_always", "recoverable")
_BLANK: Final = Line("plain", "")


def format_trace(
    trace: Trace, folds: Sequence[Fold] = (), *, shows_local_steps: bool = True
) -> Iterator[Line]:
    """Yield each step with its changes. The initial state is shown only if set-up chose or sent something."""
    if trace.free or trace.in_flight:
        yield Line("step", "  0  set-up")
        yield from format_start(trace)
    folds_by_step, folded_until = {fold.first: fold for fold in folds}, 0
    for number, step in enumerate(trace.steps, 1):
        if trace.loop == number - 1:
            yield Line("heading", "     the following steps repeat forever:")
        if fold := folds_by_step.get(number):
            yield Line("warning", f"  :  steps {fold.first} to {fold.last} are {fold.content}")
            yield Line("warning", f"  :  from round to round, {fold.differences}")
            folded_until = fold.last
        if number > folded_until and (shows_local_steps or not step.is_local):
            yield Line("step" if step.is_needed else "note", f"{number:3}  {step.label}")
            yield from format_step(step)


def _is_long(trace: Trace) -> bool:
    return any(islice(format_trace(trace, shows_local_steps=False), LONG_TRACE_LINES, None))


def list_folds(trace: Trace) -> list[Fold]:
    """Return the repeated rounds of a long trace. No fold crosses the start of a lasso's cycle."""
    if not _is_long(trace):
        return []
    texts = [[step.label, *(line.text for line in format_step(step))] for step in trace.steps]
    actors, loop = [step.actor for step in trace.steps], trace.loop or 0
    return [
        *find_folds(texts[:loop], actors[:loop], 1, trace.nodes),
        *find_folds(texts[loop:], actors[loop:], loop + 1, trace.nodes),
    ]


def format_start(trace: Trace) -> Iterator[Line]:
    yield from _format_variables(trace.shown_setup)
    yield from (Line("sent", f"     + {message}") for message in trace.in_flight)


def _format_variables(state: Mapping[str, Shown]) -> Iterator[Line]:
    for name, value in state.items():
        if isinstance(value, str):
            yield Line("change", f"       {name} = {value}")
        elif len(value) <= 1:
            yield Line("change", f"       {name}: {format_shown(value)}")
        else:
            yield Line("change", f"       {name}:")
            yield from (Line("change", f"         {line}") for line in value)


def format_step(step: Step, *, shows_calls: bool = True) -> Iterator[Line]:
    """The message in the step's label is left out."""

    def role(effect: object, default: str) -> str:
        return "note" if step.is_irrelevant(str(effect)) else default

    plain = "plain" if step.is_needed else "note"
    yield from (Line(plain, f"       {line}") for line in step.source[:_MAX_SOURCE_LINES])
    if further := len(step.source[_MAX_SOURCE_LINES:]):
        yield Line(plain, f"       and {plural(further, 'more statement')}")
    if step.shown_choices:
        yield Line(plain, f"       chose {', '.join(step.shown_choices)}")
    if shows_calls:
        for call in step.calls:
            yield Line("sent" if step.is_needed else "note", f"       calls {call}")
    for event in step.operations:
        yield Line("note", f"       {event}")
    for text in step.printed:
        yield Line("plain", f"       printed: {text}")
    for note in step.notes:
        yield Line("change" if step.is_needed else "note", f"       {note}")
    for change in step.shown_changes:
        yield Line(role(change.variable, "change"), f"       {change}")
    for message in step.removed:
        if message != step.message:
            yield Line(role(message, "gone"), f"     - {message}")
    for message in step.sent:
        yield Line(role(message, "sent"), f"     + {message}")


def format_counterexample(
    trace: Trace, finding: Finding | None, *, shows_states: bool = False, folds_rounds: bool = False
) -> list[Line]:
    """Return the violation if there is one, and then the trace. A long trace repeats it at its end.

    Args:
        shows_states: whether to list the first and the last state in full, and every disabled step.
        folds_rounds: whether to replace the repeated rounds of a long trace by summaries, and to leave out
            local steps.
    """
    reason = [] if finding is None else list(format_finding(finding, verbose=shows_states))
    folds = list_folds(trace) if folds_rounds else []
    lines = list(format_trace(trace, folds, shows_local_steps=not folds_rounds))
    if folds_rounds and (count := sum(step.is_local for step in trace.steps)):
        note = f"left out: {plural(count, 'step')} in which a process only prepares its next call"
        lines = [Line("note", f"     {note}; {format_option('all_steps', 'True')} shows all"), *lines]
    if finding is not None:
        lines += format_raising_step(finding, len(trace.steps) + 1)
    if folds:
        hidden = sum(fold.last - fold.first + 1 for fold in folds)
        option = format_option("all_steps", "True")
        lines = [Line("note", f"     {plural(hidden, 'step')} are folded; {option} shows them"), *lines]
    if shows_states:
        first, last = _format_states(trace)
        lines = [*first, _BLANK, *lines, _BLANK, *last] if lines else first
    if reason and _is_long(trace):
        lines = [*lines, _BLANK, *reason]
    return [*reason, _BLANK, *lines] if reason and lines else [*reason, *lines]


def format_raising_step(finding: Finding, number: int) -> Iterator[Line]:
    if finding.raising_step and finding.failure:
        yield Line("step", f"{number:3}  {finding.raising_step.label}")
        yield from format_step(finding.raising_step)
        yield Line("bad", f"       raises {finding.failure.kind}")


def _format_states(trace: Trace) -> tuple[list[Line], list[Line]]:
    def format_state(title: str, position: int | None, messages: Sequence[object]) -> list[Line]:
        return [
            Line("heading", f"     {title}:"),
            *_format_variables(trace.shown_state(position)),
            *(Line("sent", f"       in flight: {message}") for message in messages),
        ]

    return (
        format_state("the first state", 0, trace.in_flight),
        format_state("the last state", None, trace.in_flight_at_end),
    )


def list_facts(finding: Finding) -> list[Fact]:
    """Return the rows of a report for the fairness of a lasso, and the property's source location."""
    facts = []
    if fairness := finding.fairness:
        unfair = f"; none of {', '.join(fairness.unfair)}" if fairness.unfair else ""
        is_any_fair = fairness.weak or fairness.strong
        facts.append(Fact("assumed", fairness.format_assumption() + (unfair if is_any_fair else "")))
        advised = [step for step in fairness.neglected if step.removes_violation]
        for step in advised[:_MAX_NEGLECTED_STEPS]:
            verb = "stays" if step.strength == "weak" else "becomes"
            problem = f"{step.label} {verb} enabled in the loop, and is never taken"
            facts.append(
                Fact("fairness", f"{problem}: {step.decorator} on {step.name} would remove the violation")
            )
    if finding.location is not None and finding.failure is None:  # a failure shows its own line
        facts.append(Fact("property", f"{make_relative(finding.location.file)}:{finding.location.line}"))
    return facts


def format_caption(finding: Finding) -> str:
    """Return the label for reasons that begin with a false condition. Sentences need none."""
    if not finding.reasons or finding.reasons[0].is_caption:
        return ""
    if finding.kind in _GOAL_KINDS:
        return "the goal is not met:"
    if finding.kind not in ("always", "lemma", "every_step"):
        return ""
    subject = "this condition is" if len(finding.reasons) == 1 else "these conditions are"
    return f"{subject} false:"


def format_finding(finding: Finding, *, verbose: bool = False) -> Iterator[Line]:
    if failure := finding.failure:
        yield Line("bad", f"     {failure.error}")
        if failure.where:
            yield Line("note", f"       {failure.where}")
        if failure.line:
            yield Line("note", f"         {failure.line}")
    if caption := format_caption(finding):
        yield Line("bad", f"     {caption}")
    for reason in finding.reasons:
        yield Line("plain", f"     {reason.condition}")
        yield from _format_values(reason)
    if failure:
        for where, line in failure.callers:
            yield Line("note", f"     called from {where}")
            yield Line("note", f"       {line}")
    yield from format_disabled(finding.disabled, verbose=verbose)


def _format_values(reason: Reason) -> Iterator[Line]:
    return (Line("change", f"       {name} = {value}") for name, value in reason.values)


def format_disabled(steps: Sequence[DisabledStep], *, verbose: bool) -> Iterator[Line]:
    """Yield what each step requires. By default, only the first steps of each method are shown."""
    shown = list(steps) if verbose else _select_disabled(steps)
    if shown:
        yield Line("bad", "     these guards fail:")
    for step in shown:
        subjects = chain(
            [f"{step.label} requires", "which fails because this is false:"], repeat("and this:")
        )
        for subject, reason in zip(subjects, step.reasons, strict=False):
            yield Line("plain", f"     {subject} {reason.condition}")
            yield from _format_values(reason)
    if hidden := len(steps) - len(shown):
        yield Line("note", f"     and {hidden:,} more; {format_option('verbose', 'True')} shows them")


def _select_disabled(steps: Sequence[DisabledStep]) -> list[DisabledStep]:
    by_method = groupby(steps, key=attrgetter("name"))
    firsts = [step for _, group in by_method for step in islice(group, _MAX_DISABLED_PER_METHOD)]
    return firsts[:_MAX_DISABLED_STEPS]
