"""What a run, up to one position, shows about each property of its model.

    an invariant, a @bound, an @ends    true or false in this state
    @every_step, @refines               true or false for the last step
    @sometimes, @eventually             true once the goal was met, and open until then
    other liveness properties           open, since they are about infinite runs

A liveness property is violated only with a counterexample: one that was loaded or found, a finite run that
refutes a formula, or a fair cycle that the user has closed. Staying in the last state is such a cycle too.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from inspect import getdoc
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.properties import (
    COUNTED,
    LEMMAS,
    LIVENESS,
    MONITORED,
    NEED_FAIRNESS,
    SAFETY,
    TEMPORAL,
)
from dscheck.checker.rules.instances import GOAL, TRIGGER
from dscheck.checker.traces.conditions import list_condition_values
from dscheck.checker.traces.evidence import (
    build_finding,
    explain_abstract_step,
    explain_state,
    explain_step,
    format_arguments,
)
from dscheck.checker.traces.explain import explain_result
from dscheck.checker.traces.fairness import is_fair
from dscheck.checker.traces.finding import Bindings, Finding, Location, Reason, locate
from dscheck.checker.traces.formulas import find_condition_trees, format_formula
from dscheck.checker.traces.liveness import evaluate_formula, explain_liveness, is_violation
from dscheck.checker.traces.operations import explain_operations
from dscheck.checker.traces.reproduce import reproduce_finding

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.stepping.positions import Position

_CONDITIONS: Final = ("bound", "ends", COUNTED)
"""The kinds of predicates that may be false without a violation."""
_KINDS: Final = (*SAFETY, *LEMMAS, *LIVENESS, "sometimes", *_CONDITIONS)


class Violation(NamedTuple):
    finding: Finding
    loop: int | None = None


@dataclass(frozen=True)
class Case:
    """The status of a property for one combination of its arguments."""

    holds: bool | None
    text: str
    explain: Callable[[], tuple[Reason, ...]] = field(default=tuple, repr=False, compare=False)
    """Returns the deciding conditions, with their values."""
    violation: Violation | None = field(default=None, repr=False)
    arguments: Bindings = ()

    @property
    def arguments_text(self) -> str:
        return ", ".join(f"{name} = {value}" for name, value in self.arguments)


@dataclass(frozen=True)
class PropertyStatus:
    """What the run so far shows about one property, or about a @bound, an @ends or a @counted method."""

    name: str
    kind: str
    """Its decorator, such as "always"."""
    holds: bool | None
    """Whether it is true in this state or for the last step, or its goal was met; None if that is open."""
    is_violated: bool
    """Whether the run is a counterexample to it. A false @bound or @ends alone is none."""
    text: str
    """The status in words."""
    cases: tuple[Case, ...] = field(repr=False)
    """One for each combination of its arguments, the deciding ones first."""
    description: str = field(repr=False)
    location: Location = field(repr=False)

    @property
    def reasons(self) -> tuple[Reason, ...]:
        """The deciding conditions, with their values."""
        return self.cases[0].explain() if self.cases else ()


def list_statuses(position: Position, selected: Sequence[str] | None) -> list[PropertyStatus]:
    """`selected` are the names of the properties that the system has; None for the default ones."""
    model, evaluator = position.system.model, _Evaluator(position)

    def is_selected(method: Declared) -> bool:
        if method.kind in ("bound", "ends"):
            return not method.is_implicit
        return method.kind not in LEMMAS if selected is None else method.name in selected

    return [
        evaluator.summarize(method)
        for kind in _KINDS
        for method in model.declared(kind)
        if is_selected(method)
    ]


class _Evaluator:
    def __init__(self, position: Position) -> None:
        self._position, self._system = position, position.system
        self._history = position.list_history()
        self._path = [earlier.entry for earlier in self._history]

    def summarize(self, method: Declared) -> PropertyStatus:
        instances = self._system.instances
        trees = [tree for tree in self._system.trees(method.kind) if instances[tree].name == method.name]
        cases = (
            [self._evaluate_refinement(trees)] if method.kind == "refines" else list(self._evaluate(trees))
        )
        # A goal needs only one true case, and any other property only one false case.
        order = (True, None, False) if method.kind in ("sometimes", COUNTED) else (False, None, True)
        cases.sort(key=lambda case: (case.violation is None, order.index(case.holds)))
        first = cases[0] if cases else Case(None, "not tested: its parameters have an empty range")
        is_for_all = all(case.text == first.text for case in cases) and first.violation is None
        return PropertyStatus(
            name=str(method.name),
            kind=method.kind,
            holds=first.holds,
            is_violated=first.violation is not None,
            text=first.text
            if is_for_all or not first.arguments
            else f"{first.text}, for {first.arguments_text}",
            cases=tuple(cases),
            description=getdoc(method.function) or "",
            location=locate(method.function),
        )

    def _evaluate(self, trees: Sequence[int]) -> Iterator[Case]:
        for tree in trees:
            yield replace(self._evaluate_case(tree), arguments=format_arguments(self._system.instances[tree]))

    def _evaluate_case(self, tree: int) -> Case:
        kind = self._system.instances[tree].kind
        if kind == "every_step":
            return self._evaluate_step(tree)
        conditions = find_condition_trees(self._system, tree).values() if kind == TEMPORAL else ()
        if raised := self._find_exception([tree, *conditions]):
            return raised
        if kind in LIVENESS and (violated := self._find_counterexample(tree)):
            return violated
        if kind == TEMPORAL:
            return Case(None, "open: the run so far does not refute it", partial(self._explain_formula, tree))
        if kind in (*LIVENESS, "sometimes"):
            return self._evaluate_goal(tree)
        return self._evaluate_state(tree)

    def _find_exception(self, trees: Sequence[int]) -> Case | None:
        for tree in trees:
            if self._position.evaluate(tree).error is not None:
                return _violate(build_finding(self._system, self._path, ("fault", tree, [])), "")
        return None

    # -- safety

    def _evaluate_state(self, tree: int) -> Case:
        instance = self._system.instances[tree]
        holds, explain = bool(self._position.evaluate(tree).result), partial(self._explain_state, tree)
        if instance.kind in _CONDITIONS:
            return Case(holds, f"@{instance.kind}, {str(holds).lower()} in this state", explain)
        if holds:
            subject = "for the operations so far" if instance.kind in MONITORED else "in this state"
            return Case(True, f"true {subject}", explain)
        finding = explain_state(self._system, instance, self._position.state)
        return _violate(explain_operations(finding, self._position.build_trace()), "false in this state")

    def _evaluate_step(self, tree: int) -> Case:
        if (parent := self._position.parent) is None:
            return Case(None, "open: no step was taken")
        holds, _ = self._system.check_step(tree, parent.state, self._position.state)
        if not holds:
            finding = explain_step(self._system, tree, parent.state, self._position.state)
            return _violate(finding, "false for the last step")

        def explain() -> tuple[Reason, ...]:
            instance = self._system.instances[tree]
            with self._system.reading_step(parent.state, self._position.state):
                return explain_result(instance.source, self._system.model, *instance.args)

        return Case(True, "true for the last step", explain)

    def _evaluate_refinement(self, trees: Sequence[int]) -> Case:
        """The instances of a mapping give one abstract state together, so they are one case."""
        if not trees:
            return Case(None, "not tested: its parameters have an empty range")
        if raised := self._find_exception(trees):
            return raised
        parent, name = self._position.parent, self._system.instances[trees[0]].name
        if parent is not None and any(parent.evaluate(tree).error for tree in trees):
            return Case(None, "open: the mapping has raised an exception in the previous state")
        kind, subject = ("initial", "the initial state") if parent is None else ("refines", "the last step")
        if violation := reproduce_finding(self._system, self._path, Finding(kind, name)):
            return _violate(violation[0], f"the abstract model does not allow {subject}")

        def explain() -> tuple[Reason, ...]:
            step = explain_abstract_step(self._system, (parent or self._position).state, self._position.state)
            return (Reason("the abstract state", step.values),)

        return Case(True, f"the abstract model allows {subject}", explain)

    # -- goals and liveness

    def _evaluate_goal(self, tree: int) -> Case:
        kind, explain = self._system.instances[tree].kind, partial(self._explain_state, tree)
        if kind in ("sometimes", "eventually"):
            met = next((earlier for earlier in self._history if earlier.evaluate(tree).result), None)
            if met is None:
                return Case(None, "open: not reached yet", explain)
            return Case(
                True, f"reached {describe_moment(met.number)}", partial(self._explain_state, tree, met)
            )
        if kind == "leads_to":
            if (trigger := find_waiting_trigger(self._history, tree)) is None:
                return Case(None, "open: no goal is awaited now", explain)
            return Case(None, f"open: awaits its goal, triggered {describe_moment(trigger)}", explain)
        is_met = self._position.evaluate(tree).result
        return Case(None, f"open: its goal is {'true' if is_met else 'false'} in this state", explain)

    def _find_counterexample(self, tree: int) -> Case | None:
        instance, replay = self._system.instances[tree], self._position.replay
        saved, case = (
            replay.finding if replay is not None else None,
            (instance.name, format_arguments(instance)),
        )
        if replay is not None and saved is not None and (saved.name, saved.arguments) == case:
            return self._violate_liveness(saved, replay.trace.loop)
        if instance.kind not in NEED_FAIRNESS:
            return None
        is_refuted = (
            instance.kind == TEMPORAL and evaluate_formula(self._system, tree, self._path, None).is_violated
        )
        loops = (loop for loop in self._fair_loops if is_violation(self._system, tree, self._path, loop))
        loop = None if is_refuted else next(loops, None)
        if loop is None and not is_refuted:
            return None
        finding = explain_liveness(self._system, tree, self._path, loop, uses_view=False)
        return self._violate_liveness(finding, loop)

    def _violate_liveness(self, finding: Finding, loop: int | None) -> Case:
        last = self._position.number
        if loop is None:
            text = "its goal is unreachable" if finding.kind == "recoverable" else "the run so far refutes it"
        elif loop == last:
            text = "violated if the run stays in this state, as fairness allows"
        else:
            text = f"violated if the run repeats from step {loop + 1} forever, as fairness allows"
        return _violate(finding, text, loop)

    @cached_property
    def _fair_loops(self) -> list[int]:
        """The starts of the fair cycles that end here. A search looks for none beyond a bound."""
        if not all(earlier.is_within_bounds for earlier in self._history):
            return []
        starts = filter(None, (self._position, self._position.find_repeated()))
        return [start.number for start in starts if is_fair(self._system, self._path[start.number :])]

    # -- explanations

    def _explain_state(self, tree: int, position: Position | None = None) -> tuple[Reason, ...]:
        position, instance = position or self._position, self._system.instances[tree]
        if instance.kind in MONITORED:
            return ()
        if not position.evaluate(tree).result and instance.kind != "leads_to":
            reasons = explain_state(self._system, instance, position.state).reasons
            return tuple(Reason(f"{reason.condition} is false", reason.values) for reason in reasons)
        with self._system.reading(position.state):
            return explain_result(instance.source, self._system.model, *instance.args)

    def _explain_formula(self, tree: int) -> tuple[Reason, ...]:
        formula = self._system.instances[tree].formula
        assert formula is not None
        reasons = [Reason(format_formula(formula))]
        for condition, condition_tree in find_condition_trees(self._system, tree).items():
            value = bool(self._position.evaluate(condition_tree).result)
            with self._system.reading(self._position.state):
                values = list_condition_values(condition.function, value=value)
            reasons.append(Reason(f"{format_formula(condition)} is {str(value).lower()}", values))
        return tuple(reasons)


def _violate(finding: Finding, text: str, loop: int | None = None) -> Case:
    if finding.failure is not None:
        text = f"raises {finding.failure.kind}"
    return Case(False, text, lambda: finding.reasons, Violation(finding, loop))


def find_waiting_trigger(history: Sequence[Position], tree: int) -> int | None:
    """Return the number of the first position whose trigger of a @leads_to no goal has followed yet."""
    waiting = None
    for position in history:
        result = position.evaluate(tree).result or 0
        if result & GOAL:
            waiting = None
        elif result & TRIGGER and waiting is None:
            waiting = position.number
    return waiting


def describe_moment(number: int) -> str:
    return f"after step {number}" if number else "at the start"
