"""Searches for a shortest behaviour that matches a story: a sequence of steps, with `...` for any between.

>>> story = parse_story("timeout(s1); crash(s2) ... become_leader(s1)")
>>> [(step.label, step.follows_gap) for step in story]
[('timeout(s1)', False), ('crash(s2)', False), ('become_leader(s1)', True)]

The model is extended with a variable that counts the matched steps. A step is enabled only if it is the
story's next one, or lies in a gap. An added invariant fails when all steps are matched, so the engine's
shortest counterexample to it is the behaviour. The verdict is "holds" if there is one, and "violated" if a
complete search finds none.

A story writes a step as its label in a trace, such as `timeout(s1)` or `on_vote(s2) Vote(term=1) s1->s2`, and
may leave out the arguments or the message.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import fields, replace
from enum import Enum
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import Report, Search
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, repeat_precisely, requested_precision
from dscheck.checker.notation.properties import always
from dscheck.checker.notation.values import format_value
from dscheck.checker.notation.variables import var
from dscheck.checker.rules import faults
from dscheck.checker.rules.audits.repeated_orders import StoredStates
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.checker.rules.instances import STEPS, Instance, fixed_steps
from dscheck.checker.rules.system import System
from dscheck.checker.search.auditing import AUDIT_SAMPLE_SIZE
from dscheck.checker.search.counterexample import build_counterexample
from dscheck.checker.traces.trace import Step
from dscheck.common.account import Account, Exercise, Guess
from dscheck.common.errors import DscheckError, ModelError
from dscheck.common.formatting import plural
from dscheck.common.limits import STOP_REASONS, Budget, LimitReached, Progress, enforce_limits
from dscheck.common.resources import default_memory, default_workers
from dscheck.common.spelling import suggest
from dscheck.common.verdict import Verdict
from dscheck.trace_validation.following.decoding import find_named_node
from dscheck.trace_validation.following.follower import follow_logs
from dscheck.trace_validation.inputs.saved_trace import list_trace_records
from dscheck.trace_validation.readings import LogError, Reading
from dscheck.trace_validation.request import Request
from dscheck.trace_validation.result import Validation
from dscheck.trace_validation.semantics.matching import abridge, quote
from dscheck.trace_validation.semantics.steps import (
    describe_unknown_step,
    fits_label,
    get_step_name,
    list_step_names,
)

if TYPE_CHECKING:
    from dscheck.checker.rules.runs.tracked_run import TrackedRun
    from dscheck.checker.traces.trace import Trace


_TOKEN: Final = re.compile(r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+"|\.\.\.|.""", re.DOTALL)
"""A quoted string, `...`, or any single character."""
_STRING: Final = re.compile(r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+\"""")
_BARE_NAME: Final = re.compile(r"(?<![\w.])[^\W\d]\w*+(?!\s*+[=(.])")
"""A name that is no field, class or member of an enum."""
_MESSAGE: Final = re.compile(r"\w++(?:\s*+\(\w++\))?\s++(\w++)\((.*)")
"""A label with a message, such as `on_vote(s2) Vote(term=1)`. The groups are `Vote` and `term=1)`."""
_FIELD: Final = re.compile(r"(?<!\w)(\w++)\s*+=")
_CONSTANTS: Final = ("True", "False", "None", "inf", "nan")
_POSITION: Final = "story_position"
"""The added variable that counts the matched steps."""


class StoryStep(NamedTuple):
    label: str
    chosen: str
    """The text after `chose`; empty if any choices will do."""
    follows_gap: bool
    """Whether other steps may come before it."""

    def __str__(self) -> str:
        return abridge(f"{self.label} chose {self.chosen}" if self.chosen else self.label)


def parse_story(text: str) -> list[StoryStep]:
    steps, current, depth, follows_gap = [], "", 0, False
    for token in _TOKEN.findall(f"{text};"):
        if token == "(":
            depth += 1
        elif token == ")":
            depth -= 1
        if depth or token not in (";", "\n", "...", "…"):
            current += token
            continue
        if current.strip():
            label, _, chosen = current.strip().partition(" chose ")
            steps.append(StoryStep(label.strip(), chosen.strip(), follows_gap))
            follows_gap = False
        current, follows_gap = "", follows_gap or token in ("...", "…")
    if depth:
        raise DscheckError(
            f"the story has unbalanced parentheses in {quote(current.removesuffix(';').strip())}"
        )
    if not steps:
        raise DscheckError("the story has no steps; write, for example, 'timeout(s1) ... become_leader(s1)'")
    return steps


class _Match(Enum):
    """A nondeterministic choice: match a step with the story's next step, or leave it in the `...` gap."""

    YES = 1
    NO = 0


class _StorySystem(System):
    """A system whose steps also advance through the story. Reaching its end violates an invariant."""

    def __init__(self, model: Model, story: Sequence[StoryStep]) -> None:
        self._story = story
        self.furthest = 0
        """The greatest number of the story's steps that any run has matched."""

        def story_goes_on(self: Any) -> bool:
            return bool(self.story_position < len(story))

        members = {
            _POSITION: var(0),
            "story_goes_on": always(story_goes_on),
            "__module__": type(model).__module__,
        }
        product: Model = type(type(model).__name__, (type(model),), members)(**model.params)
        self._place = product.layout.place(product, _POSITION)
        # The model's own properties are not checked. `_perform_step` needs tracked runs.
        super().__init__(
            product, properties=["story_goes_on"], surroundings=Surroundings(product), direct="off"
        )

    def _add(self, instances: Iterable[Instance]) -> None:
        """Wrap each step in `_perform_step`. Those that exist only for fairness are left out."""
        super()._add(
            replace(instance, perform=partial(self._perform_step, instance))
            if instance.kind in STEPS
            else instance
            for instance in instances
            if not instance.repeats_steps
        )

    def _perform_step(self, instance: Instance, run: TrackedRun) -> None:
        """Run a step of the model. Disable it unless it is the story's next step, or lies in a gap."""
        # The step runs first, because its label and its choices are known only afterwards. A `require` that
        # fails then disables the whole step.
        instance.perform(run)
        position = run.read(self._place)
        faults.require(position < len(self._story))
        wanted, following = self._story[position], self._story[position + 1 : position + 2]
        chosen = ",".join(map(format_value, run.chosen))
        fits = fits_label(instance.label(run.delivered), wanted.label) and (
            not wanted.chosen or "".join(wanted.chosen.split()) == "".join(chosen.split())
        )
        # The run `a, c, a, b` matches the story `... a; b` only if its first `a` stays in the gap. So both
        # alternatives are tried. In `... a ... b`, matching the first `a` loses nothing, because a later `a`
        # can lie in the second gap. No choice is needed there, nor for the story's last step.
        if fits and wanted.follows_gap and not all(step.follows_gap for step in following):
            fits = run.choose(tuple(_Match)) is _Match.YES
        faults.require(fits or wanted.follows_gap)
        if fits:
            run.write(self._place, position + 1)
            self.furthest = max(self.furthest, position + 1)


class _SearchResult(NamedTuple):
    trace: Trace | None
    step_lines: tuple[str, ...]
    """For each step of the run, a text such as "step 2 of the story"; empty for a step in a gap."""
    furthest: int
    report: Report


def find_story(
    model: Model,
    text: str,
    *,
    depth: int | None,
    time: float | None,
    memory: int | None,
    progress: Progress | None,
) -> Validation:
    story = list(parse_story(text))
    for number, step in enumerate(story, 1):
        if problem := _find_mistake(model, step.label, step.chosen):
            raise DscheckError(f"step {number} of the story: {problem}")
    # A story with three crashes needs a budget of at least three, whatever the model's parameters say.
    needed = Counter(get_step_name(step.label) for step in story)
    raised = {
        name: needed[param.fault]
        for name, param in model.parameters().items()
        if param.fault and needed[param.fault] > model.params[name]
    }
    model = type(model)(**{**model.params, **raised})
    account = Account(guesses=tuple(Guess(name, str(value)) for name, value in raised.items()))
    result = Validation(
        verdict=Verdict.UNDECIDED, headline="", model=str(model), params=model.params, account=account
    )
    with enforce_limits(time, memory or default_memory()) as budget:
        try:
            result = _decide(result, model, story, partial(_search, model, depth, budget, progress), budget)
        except KeyboardInterrupt as interrupt:
            stop = interrupt.limit if isinstance(interrupt, LimitReached) else "interrupted"
            result = replace(
                result, headline=f"The story is undecided in {model}", reasons=(STOP_REASONS[stop],)
            )
    return replace(result, seconds=budget.elapsed())


def _decide(
    result: Validation,
    model: Model,
    story: Sequence[StoryStep],
    search: Callable[[Sequence[StoryStep]], _SearchResult],
    budget: Budget,
) -> Validation:
    trace, step_lines, furthest, report = search(story)
    params = ", ".join(f"{name}={value}" for name, value in model.params.items())
    limits = [params] if params else []
    if report.pruned:  # some states were beyond a bound, and were not expanded
        limits.append("the model's bounds")
    account = result.account + Account(
        exercised=(Exercise("state", report.states),), assumptions=tuple(limits)
    )
    result = replace(result, account=account, events=furthest, trace=trace, step_lines=step_lines)
    if trace is not None:
        headline = f"The story is possible in {model}, in {plural(len(trace.steps), 'step')}"
        return replace(result, verdict=account.verdict(complete=True), headline=headline)
    step = story[min(furthest, len(story) - 1)]
    place = f"step {furthest + 1} of {len(story)}, {step}"
    if (stop := budget.resolve_stop(report.stop)) != "exhausted":
        reason = (
            f"{STOP_REASONS.get(stop, stop)} after {plural(report.states, 'state')}; no run has got further"
        )
        return replace(result, headline=f"The story is undecided in {model} at {place}", reasons=(reason,))
    if furthest:  # find a run of the possible part, to show where the story gets stuck
        trace, step_lines, _, _ = search(story[:furthest])
    reasons = []
    if step.follows_gap:
        reasons.append(f"no run gets there with {' and '.join(limits) or 'any steps'}")
    reasons += _explain_step(model, trace, step, budget)
    headline = f"The story is impossible in {model} at {place}"
    return replace(
        result,
        verdict=Verdict.VIOLATED,
        headline=headline,
        line=furthest + 1,
        rejected_step=Step(
            str(step), actor=find_named_node(model, step.label), place=f"step {furthest + 1} of the story"
        ),
        reasons=tuple(reasons),
        trace=trace,
        step_lines=step_lines,
    )


def _search(
    model: Model, depth: int | None, budget: Budget, progress: Progress | None, story: Sequence[StoryStep]
) -> _SearchResult:
    """Search with every dict in its order of insertion, since "impossible" must not rest on a sample."""

    def search(precision: Precision) -> _SearchResult:
        with requested_precision.set(precision):
            system = _StorySystem(model, story)
        assert system.surroundings is not None
        with system.surroundings.undoing_on_restart():
            return _search_system(system, depth, budget, progress)

    return repeat_precisely(search, Precision(keeps_all_orders=True))


def _search_system(
    system: _StorySystem, depth: int | None, budget: Budget, progress: Progress | None
) -> _SearchResult:
    def report_progress(counters: dict[str, int]) -> None:
        if progress:
            progress({**counters, "python_calls": system.python_calls, "seconds": budget.elapsed()})

    search = Search(system.rules, system, system.initial, workers=default_workers())
    report = search.breadth_first(
        depth=depth,
        seconds=budget.seconds_left,
        memory=budget.memory,
        deadlock=False,
        progress=report_progress,
    )
    furthest = system.furthest
    system.audit_precision(
        report.trace, report.states, budget, scope=StoredStates(sum(report.stored), search.state)
    )
    if report.finding is None:
        # "Impossible" relies on the cached runs of the methods, so a sample of them is run again as a check.
        system.audit(AUDIT_SAMPLE_SIZE, budget.seconds_left)
        if report.stop == "exhausted" and budget.is_expired:  # that check may have left out some runs
            raise LimitReached("time")
        return _SearchResult(None, (), furthest, report)
    trace, finding, _ = build_counterexample(system, report, seconds=budget.seconds_left, minimize=False)
    assert trace is not None
    assert finding is not None
    if failure := finding.failure:  # the search ended at an exception in the model
        labels = "; ".join(step.label for step in trace.steps) or "no steps"
        raise ModelError(f"{failure.where}: {finding.name} raised {failure.error}, after {labels}")
    return _SearchResult(*_project(trace), furthest, report)


def _project(trace: Trace) -> tuple[Trace, tuple[str, ...]]:
    steps, places = [], []
    for step in trace.steps:
        position = next((change.after for change in step.changes if change.variable == _POSITION), None)
        places.append("" if position is None else f"step {position} of the story")
        choice_count = len(step.chosen)
        if step.chosen and step.chosen[-1] in map(format_value, _Match):
            choice_count -= 1  # the last choice is the story's, not the model's
        changes = tuple(change for change in step.changes if change.variable != _POSITION)
        steps.append(
            replace(
                step,
                changes=changes,
                picks=step.picks[:choice_count],
                chosen=step.chosen[:choice_count],
                irrelevant=(),  # no effect is marked as irrelevant to the added invariant
            )
        )
    start = {name: value for name, value in trace.start.items() if name != _POSITION}
    return replace(trace, start=start, steps=tuple(steps)), tuple(places)


def _explain_step(model: Model, trace: Trace | None, step: StoryStep, budget: Budget) -> list[str]:
    """Return why a step is not possible at the end of a trace, or else at the start.

    The search shows only that the step is impossible, but `follow_logs` also says which guard fails. So the
    trace and the step are given to it as a log. Bounds and fault budgets do not apply to a log, so if the log
    fits, they are the likely cause.
    """
    records: list[Any] = list(list_trace_records(trace, {})) if trace else []
    records.append(Reading(step.label))
    request = Request(sources=[("the story", records)], mapping=lambda reading: reading, hidden=())
    try:
        followed = follow_logs(model, request, budget)
    except LogError as error:
        return [str(error)]
    prefix = "after the run below, " if trace else "at the start, "
    if followed.verdict is Verdict.VIOLATED:
        return [
            prefix + followed.reasons[0],
            *(text for text in followed.reasons[1:] if text != followed.last_write),
        ]
    cause = "is beyond a bound or a fault budget, or needs a loss or a duplicate"
    if step.chosen:
        cause = f"cannot choose {abridge(step.chosen)}, or {cause}"
    return [f"{prefix}{abridge(step.label)} {cause}"]


def _find_mistake(model: Model, label: str, chosen: str) -> str:
    """Return why no step of the model can ever have this label and these choices; empty if one may.

    Without this check, a typo would be reported as an impossible step.
    """
    name = get_step_name(label)
    if name not in list_step_names(model):
        return describe_unknown_step(model, name)
    known = [*(node.name for node in model.layout.nodes), *_CONSTANTS]
    unquoted = _STRING.sub("0", label)
    for word in _BARE_NAME.findall(f"{unquoted[len(name) :]}, {_STRING.sub('0', chosen)}"):
        if word not in known:
            return f"{abridge(word)} is not a node, and a string needs quotes. {suggest(word, known)}"
    # Steps such as actions and crashes are known in advance, so the label must fit one of them. Steps that
    # take a message are not, so only the class and the fields of the message can be checked.
    labels = [step.label() for step in fixed_steps(model) if step.name == name]
    if labels and not any(fits_label(candidate, label) for candidate in labels):
        return f"{model} has no step {abridge(label)}. {suggest(label, labels[:20])}"
    if labels or not (message := _MESSAGE.match(unquoted)):
        return ""
    classes = {cls.__name__: cls for cls in model._behaviour.list_received()}
    class_name, arguments = message.groups()
    if class_name not in classes:
        return f"{model} has no message {abridge(class_name)}. {suggest(class_name, classes)}"
    names = [field.name for field in fields(classes[class_name]) if field.name not in ("src", "dst")]
    written = iter(_FIELD.findall(arguments))
    if not all(field in written for field in names):  # `in` consumes the iterator, so this checks the order
        return f"write all fields of {class_name} in order ({', '.join(names)}), or leave out the message"
    return ""
