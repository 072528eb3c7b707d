"""Replay of a saved counterexample against the current model, in Python.

Each saved step is found by its label, and is taken with the saved picks. Saved effects that differ from the
current ones are reported, but do not stop a replay.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.properties import COUNTED, LEMMAS, LIVENESS, MONITORED, PROPERTIES, SAFETY
from dscheck.checker.notation.values import format_value, sort_entries
from dscheck.checker.rules.audits.set_order import require_saved_orders
from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.system import System
from dscheck.checker.traces.finding import STUCK, Finding, name_progress
from dscheck.checker.traces.from_engine import build_step, build_trace, count_messages, format_variables
from dscheck.checker.traces.operations import explain_operations
from dscheck.checker.traces.pictures.page import render_evidence, render_trace_page
from dscheck.checker.traces.reproduce import reproduce_finding
from dscheck.checker.traces.saved_results import migrate_saved, read_saved_trace
from dscheck.checker.traces.terminal import format_counterexample, list_facts
from dscheck.checker.traces.trace import Step, Trace, TraceMessage
from dscheck.common.account import Account
from dscheck.common.errors import HiddenState, ModelError
from dscheck.common.limits import Budget, Limits
from dscheck.common.migration import find_renames, rename_label
from dscheck.common.outcome import Outcome
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report
from dscheck.common.user_frames import is_service_class
from dscheck.common.verdict import Verdict
from dscheck.common.version import version

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.slot import State

_MAX_BRANCHES: Final = 4_096


@dataclass(frozen=True)
class Replay(Outcome):
    """The outcome of a replay: how far the saved trace applies, and whether it is still a counterexample."""

    trace: Trace
    """The steps that could be taken, with their current effects."""
    saved: Trace
    finding: Finding | None
    """The violation at the end of the trace; None if it no longer occurs."""
    differences: tuple[str, ...]
    """The differences between the current and the saved effects of the steps."""
    obstacle: str | None
    """The reason why a saved step could not be taken; None if all could."""
    shows_states: bool = False
    """Whether the report has the full first and last state of the trace."""
    folds_rounds: bool = True
    """Whether the report folds the repeated rounds of a long trace."""
    had_finding: bool = True
    """False for a run that `dscheck step` has saved without a violation."""
    outdated: Finding | None = None
    """The saved violation, if another release saved it for a catalogue model, and it does not recur. The
    model may have been corrected, so the report shows the trace as it was saved."""

    @property
    def verdict(self) -> Verdict:
        """VIOLATED or INVALID if the finding recurs. Otherwise UNDECIDED, since one run proves nothing."""
        if self.finding is None:
            return Verdict.UNDECIDED
        return Verdict.INVALID if self.finding.kind == "fault" else Verdict.VIOLATED

    @property
    def account(self) -> Account:
        """The account of a replay is empty, since it never passes."""
        return Account()

    def sentence(self) -> str:
        if self.obstacle is not None:
            number, count = len(self.trace.steps) + 1, len(self.saved.steps)
            return f"The trace no longer applies at step {number} of {count}"
        if not self.had_finding:
            return "The trace still applies; it had no violation, and none was looked for"
        if self.finding is None:
            return "The trace still applies, but the violation no longer occurs"
        return f"The trace still applies, and {self.finding.name} still fails at its end"

    def report(self) -> Report:
        facts = [Fact("changed", difference) for difference in self.differences]
        if self.obstacle is not None:
            facts.append(Fact("stopped", f"step {len(self.trace.steps) + 1}: {self.obstacle}"))
        if self.finding is not None:
            facts += list_facts(self.finding)
        evidence = self._draw(self.trace, self.finding)
        blocks: list[Block] = [evidence, Facts(facts)] if self.finding else [Facts(facts), evidence]
        if self.outdated is not None:
            note = (
                f"another release saved this trace, in which {self.outdated.name} failed; the catalogue's "
                "model may have been corrected since"
            )
            facts = [Fact("as saved", note, "warning"), *list_facts(self.outdated)]
            blocks += [Facts(facts), self._draw(self.saved, self.outdated)]
        return Report(self.sentence(), self.verdict, blocks)

    def _draw(self, trace: Trace, finding: Finding | None) -> Figure:
        options = {"shows_states": self.shows_states, "folds_rounds": self.folds_rounds}
        return Figure(
            lambda: render_evidence(trace, finding, **options),
            fallback=[Preformatted(format_counterexample(trace, finding, **options))],
        )

    def __bool__(self) -> bool:
        """Return whether all steps still apply and the violation is gone."""
        return self.obstacle is None and self.finding is None

    def to_html(self) -> str:
        return render_trace_page(self.report(), self.trace)


def replay(saved: Mapping[str, Any], model: Model) -> Replay:
    """Replay a saved counterexample, as far as the model still allows its steps.

    Args:
        saved: the output of `Result.to_json`.
        model: the model to replay it on.

    Returns:
        The replayed trace, its differences from the saved one, and the violation if it recurs.

    Raises:
        DscheckError: `saved` is damaged or has no counterexample.
    """
    return replay_saved(saved, model, "the saved result")


def replay_saved(saved: Mapping[str, Any], model: Model, source: object) -> Replay:
    """As `replay`; errors name `source` as the origin of the data."""
    saved = migrate_saved(saved, source, type(model))
    trace, finding = read_saved_trace(saved, source)
    outcome = replay_trace(model, trace, finding, saved.get("request", {}).get("properties"))
    is_from_catalogue = any(base.__module__.startswith("dscheck.models.") for base in type(model).__mro__)
    if outcome.finding is None and is_from_catalogue and saved.get("dscheck") != version():
        return replace(outcome, outdated=finding)
    return outcome


def retrace(
    model: Model,
    *steps: str | tuple[str | int, ...],
    breaks: str,
    start: Mapping[str, str] | None = None,
    loop: int | None = None,
) -> Replay:
    """Take steps by their labels, to test that a former counterexample is fixed.

    Args:
        model: the model, such as ``Raft(nodes=3)``.
        steps: the label of each step, as traces show it. For a step that calls `choose`, a tuple of the label
            and the index of each chosen option.
        breaks: the property that was violated, "deadlock", the label of the method that raised, or for a
            stuck process a text such as "progress of work(w1)".
        start: the variables that set-up chose for the initial state, as traces show them.
        loop: for a lasso, the number of steps before its cycle.

    Returns:
        The replay. Its `finding` is None if the violation does not recur.
    """
    taken = [step if isinstance(step, tuple) else (step,) for step in steps]
    trace_steps = tuple(Step(str(label), picks=tuple(map(int, picks))) for label, *picks in taken)
    renames = find_renames(type(model))
    for label in (breaks, *(step.label for step in trace_steps)):
        if (current := rename_label(label, renames)) != label:  # else the test would pass without its steps
            raise ModelError(f"retrace: `{label}` is now `{current}`")
    kinds = {
        declared.name: kind for kind in (*SAFETY, *LIVENESS, *LEMMAS) for declared in model.declared(kind)
    }
    kinds |= {name_progress(place): STUCK for place in model.layout.processes.places}
    kind = kinds.get(breaks, "deadlock" if breaks == "deadlock" else "fault")
    if kind == "refines" and not steps:
        kind = "initial"  # the abstract model did not allow the initial state
    outcome = replay_trace(model, Trace(start or {}, (), trace_steps, loop=loop), Finding(kind, breaks))
    return replace(outcome, differences=())  # labels carry no effects to compare with


@capturing_prints()
def replay_trace(
    model: Model, trace: Trace, finding: Finding | None, selected: Collection[str] | None = None
) -> Replay:
    """Take the steps of a trace as Python does, with every dict in its order of insertion."""

    def run(model: Model) -> Replay:
        return replay_once(model, trace, finding, selected)

    return run_precisely(run, with_precision(model, Precision(keeps_all_orders=trace.loop is None)))


def replay_once(
    model: Model, saved: Trace, saved_finding: Finding | None, selected: Collection[str] | None
) -> Replay:
    """`selected` has the properties that the original search checked; None for all."""
    system = System(model, properties=_select_properties(model, saved_finding, selected))
    retraced = Retraced(system, saved)
    path, obstacle = retraced.path, retraced.obstacle
    system.audit_precision(path, len(path), Budget(Limits()))
    violation = None
    if saved_finding is not None and not obstacle:
        violation = reproduce_finding(system, path, saved_finding, saved.loop)
    finding, engine_finding = violation or (None, None)
    trace = replace(build_trace(system, path, engine_finding), free=saved.free, loop=saved.loop)
    finding = finding and explain_operations(finding, trace)
    differences = tuple(retraced.differences)
    return Replay(trace, saved, finding, differences, obstacle, had_finding=saved_finding is not None)


class Retraced:
    """The steps of a trace, taken in a system as far as it allows them."""

    def __init__(self, system: System, trace: Trace, preferred: int = 0) -> None:
        """`preferred` is the index of the initial state to take if several print alike."""
        self._system, self._trace = system, trace
        start = self._find_start(preferred)
        self.path: list[EngineStep] = [(-1, [], list(start))]
        self.steps: list[Step] = []
        """The steps of `path`, with their current effects."""
        self.differences: list[str] = []
        self.obstacle: str | None = None
        """The reason why the next step could not be taken; None if all could."""
        self._processes = set(map(str, system.model.layout.processes.places))
        """Their variables are not compared, since any edit above them changes their line numbers."""
        services = (node for node in system.model.layout.nodes if is_service_class(type(node)))
        self._private_prefixes = tuple(f"{node}._" for node in services)
        """Nor are the private variables of services, which no report shows and any release may change."""
        current = format_variables(system, start)
        for name, value in trace.start.items():
            if (
                name in current
                and self._is_compared(name)
                and sort_entries(current[name]) != sort_entries(value)
            ):
                self.differences.append(f"at the start {name} is {current[name]} instead of {value}")
        for saved in trace.steps:
            self.obstacle = self._take_step(saved)
            if self.obstacle is not None:
                break

    def _is_compared(self, variable: str) -> bool:
        return variable not in self._processes and not variable.startswith(self._private_prefixes)

    def _find_start(self, preferred: int) -> State:
        """Return the initial state that is most similar to the saved one: the model may have changed."""
        saved, sent = (
            {(name, sort_entries(text)) for name, text in self._trace.start.items()},
            Counter(self._trace.in_flight),
        )

        def similarity(start: State) -> tuple[int, bool]:
            same = saved & {
                (name, sort_entries(text)) for name, text in format_variables(self._system, start).items()
            }
            return len(same), count_messages(self._system, start) == sent

        initial = self._system.initial
        return max([*initial[preferred : preferred + 1], *initial], key=similarity)

    def _take_step(self, saved: Step) -> str | None:
        """Take a step and return None, or return the reason why it cannot be taken.

        The label of a step that receives a message is known only once the step has run. So every instance
        whose name begins the saved label is run.
        """
        _, _, state = self.path[-1]
        obstacle, wanted, diverged = "", sort_entries(saved.label), list[int]()
        for tree, instance in enumerate(list(self._system.instances)):
            if instance.kind not in STEPS or not saved.label.startswith(instance.name):
                continue
            if instance.lacks_message(state) and sort_entries(instance.label()) != wanted:
                continue
            try:
                picks = self._find_picks(tree, state, saved)
                after, occurrence = self._system.apply_step(tree, state, picks)
            except HiddenState:  # the step now makes fewer choices, or has fewer options
                diverged.append(tree)
                if instance.label() == saved.label:
                    obstacle = f"{saved.label} can no longer choose {', '.join(saved.chosen)}"
                continue
            if sort_entries(occurrence.label) != wanted:
                continue
            if occurrence.enabled and occurrence.exception is None:
                self.path.append((tree, list(picks), after))
                self.steps.append(build_step(self._system, occurrence, state, after, picks))
                self._record_differences(saved, self.steps[-1])
                return None
            raised = occurrence.exception
            obstacle = f"{saved.label} raises {raised!r}" if raised else f"{saved.label} is not enabled"
        for tree in diverged:  # only now, since these may be other instances than the saved one
            require_saved_orders(self._system, tree, state)
        return obstacle or self._explain_missing(saved, state)

    def _explain_missing(self, saved: Step, state: State) -> str:
        """The steps for a message exist only once it has been sent."""
        in_flight = {sort_entries(str(message)) for message in count_messages(self._system, state)}
        if saved.message is not None and sort_entries(str(saved.message)) not in in_flight:
            return f"{saved.message} is not in flight"
        return f"the model has no step {saved.label}"

    def _find_picks(self, tree: int, state: State, saved: Step) -> Sequence[int]:
        """Return the picks that give the saved choices. Options from a dict may be in another order now."""
        if saved.chosen:
            wanted = list(map(sort_entries, saved.chosen))
            runs = (footprint.run for footprint in islice(self._system.runs(tree, state), _MAX_BRANCHES))
            same = [
                run.picks
                for run in runs
                if [sort_entries(format_value(option)) for option in run.chosen] == wanted
            ]
            if same and list(saved.picks) not in same:
                return same[0]
        return saved.picks

    def _record_differences(self, saved: Step, current: Step) -> None:
        number = len(self.path) - 1
        self.differences += (
            f"step {number}, {saved.label}: {text}" for text in _diff_steps(saved, current, self._is_compared)
        )


def _select_properties(model: Model, finding: Finding | None, selected: Collection[str] | None) -> list[str]:
    """Return the properties to compile into the model.

    An exception may have come from any selected property or lemma. The selected monitors are always needed,
    since they are a part of the state.
    """

    def names(*kinds: str) -> list[str]:
        return [declared.name for kind in kinds for declared in model.declared(kind)]

    may_raise = finding is not None and finding.kind == "fault"
    candidates = names(*PROPERTIES, COUNTED) if may_raise else names(*MONITORED)
    properties = [name for name in candidates if selected is None or name in selected]
    if may_raise:
        properties += names(*LEMMAS)
    elif finding is not None and finding.kind not in ("deadlock", STUCK) and finding.name not in properties:
        properties.append(finding.name)
    return properties


def _diff_steps(saved: Step, current: Step, is_compared: Callable[[str], bool]) -> Iterator[str]:
    old_changes = {change.variable: change for change in saved.changes if is_compared(change.variable)}
    new_changes = {change.variable: change for change in current.changes if is_compared(change.variable)}
    for variable in old_changes | new_changes:
        old, new = old_changes.get(variable), new_changes.get(variable)
        if new is None:
            yield f"{variable} no longer becomes {old_changes[variable].after}"
        elif old is None or sort_entries(old.after) != sort_entries(new.after):
            yield f"{variable} becomes {new.after}" + (f" instead of {old.after}" if old else "")
    old_events, new_events = saved.operations, current.operations
    yield from (f"no longer recorded: {event}" for event in old_events if event not in new_events)
    yield from (f"newly recorded: {event}" for event in new_events if event not in old_events)
    yield from (
        f"no longer sends {message}" for message in saved.sent if not _is_among(message, current.sent)
    )
    yield from (f"sends {message}" for message in current.sent if not _is_among(message, saved.sent))


def _is_among(message: TraceMessage, others: Iterable[TraceMessage]) -> bool:
    return sort_entries(str(message)) in (sort_entries(str(other)) for other in others)
