"""Coverage of a search: how often each action was taken, the values of variables, the goals reached.

Every result has the counts of actions and the goals. `measure_coverage` adds the rest for `--coverage`.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, Protocol

from dscheck.checker.notation.values import format_value, order
from dscheck.checker.rules.instances import STEPS
from dscheck.common.formatting import plural
from dscheck.common.report.tree import Block, Preformatted, Row, Section, Table
from dscheck.common.text import Line
from dscheck.common.user_frames import SERVICES

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.traces.trace import Trace


@dataclass(frozen=True, slots=True)
class Goal:
    """A @sometimes property, and whether any state satisfies it."""

    name: str
    reached: bool
    depth: int | None
    """The distance of the nearest such state; None if it is unknown."""
    state: int | None = None
    """The number of that state in the state graph."""
    is_only_walked: bool = False
    """Whether only the random walks besides an exhaustive search have reached it."""

    def describe_way(self) -> str:
        """Return the phrase that follows "reached", such as " after 4 steps"; empty if nothing is known."""
        if self.is_only_walked:
            return " by a random walk"
        return "" if self.depth is None else f" after {plural(self.depth, 'step')}"


@dataclass(frozen=True, slots=True)
class GoalRun:
    """A shortest run to a state that satisfies a @sometimes property."""

    name: str
    trace: Trace

    def to_json(self) -> dict[str, Any]:
        """Return the run as JSON-compatible data."""
        return {"name": str(self.name), "trace": self.trace.to_json()}


class StateStore(Protocol):
    def path(self, index: int, /) -> list[EngineStep]:
        """Return a path from an initial state to a state."""

    def values(self) -> list[list[int]]:
        """Return, for each slot, the values that it has in any state."""


def count_actions(system: System, tree_counts: Sequence[int | None]) -> dict[str, int | None]:
    """Sum the engine's per-tree counts by action, handler and fault. None means an unknown count above 0."""
    declared = [*system.model.declared("action"), *system.model.declared("receive")]
    counts: dict[str, int | None] = {method.name: 0 for method in declared}
    for instance, count in zip(system.instances, tree_counts, strict=False):
        if instance.kind in STEPS:
            total = counts.get(instance.name, 0)
            counts[instance.name] = None if total is None or count is None else total + count
    optional = {method.name for method in declared if _is_optional(method)}
    return {name: count for name, count in counts.items() if count != 0 or name not in optional}


def _is_optional(method: Declared) -> bool:
    """Return whether a step is built in, so that a correct model may never enable it."""
    return "is_late_request" in method.options or method.owner.__module__.startswith(SERVICES)


def collect_goals(
    system: System, search: StateStore, report: Report | SymbolicReport, properties: Collection[str] | None
) -> tuple[Goal, ...]:
    """Return the goals whose names are in `properties`, or all goals if that is None.

    A goal with parameters is reached if it holds for some arguments. So it is unreached if a parameter has no
    possible value.
    """
    nearest: dict[str, tuple[int, int] | None] = {}  # the depth and number of a state; None if unknown
    for tree, index in report.reached:  # the index is -1 if the search knows no path to the state
        name = system.instances[tree].name
        candidate = (len(search.path(index)) - 1, index) if index >= 0 else None
        best = nearest.setdefault(name, candidate)
        if candidate is not None and best is not None:
            nearest[name] = min(candidate, best)
    goals = []
    for method in system.model.declared("sometimes"):
        if properties is None or method.name in properties:
            depth, state = nearest.get(method.name) or (None, None)
            goals.append(Goal(method.name, method.name in nearest, depth, state))
    return tuple(goals)


@dataclass(frozen=True, slots=True)
class ActionCoverage:
    """The counts of one action, handler or fault."""

    name: str
    enabled: int | None
    """The number of (state, arguments) pairs in which it was enabled; None if not counted."""
    taken: int | None
    """The number of its transitions, which is larger if it makes choices."""


@dataclass(frozen=True, slots=True)
class Coverage:
    """The actions, values and goals that a search covered."""

    actions: tuple[ActionCoverage, ...]
    values: Mapping[str, tuple[str, ...]]
    """For each variable, table entry and set member: all values that it had in any state."""
    goals: Mapping[str, Trace]
    """A shortest trace to each goal that was reached."""

    def to_json(self) -> dict[str, Any]:
        """Return the coverage as JSON-compatible data."""
        return {
            "actions": [asdict(action) for action in self.actions],
            "values": {name: list(values) for name, values in self.values.items()},
            "goals": {name: trace.to_json() for name, trace in self.goals.items()},
        }


def measure_coverage(
    system: System, search: StateStore | None, report: Report | SymbolicReport, goals: Iterable[Goal]
) -> Coverage:
    """Collect the coverage. Random walks store no states (`search` is None), so they cover only actions."""
    taken = count_actions(system, report.taken)
    if search is None:
        return cover_actions(taken)
    from dscheck.checker.traces.from_engine import build_trace

    enabled = count_actions(system, report.enabled)
    actions = (ActionCoverage(name, enabled.get(name, 0), taken[name]) for name in taken)
    nearest = {
        goal.name: build_trace(system, search.path(goal.state)) for goal in goals if goal.state is not None
    }
    return Coverage(tuple(actions), _format_values(system, search.values()), nearest)


def cover_actions(taken: Mapping[str, int | None]) -> Coverage:
    return Coverage(tuple(ActionCoverage(name, None, count) for name, count in taken.items()), {}, {})


def _format_values(system: System, slot_values: list[list[int]]) -> dict[str, tuple[str, ...]]:
    """`slot_values` has the value codes that occur in each state slot."""
    slots = system.encoding.slots
    formatted = {}
    for place, _ in system.view(system.initial[0]).variables():
        # A place without a slot in the stored states has always had its declared value, whose code is 0.
        is_stored = slots.has(place) and slots[place].number < len(slot_values)
        numbers = slot_values[slots[place].number] if is_stored else [0]
        values = [slots.decode(place, number) for number in numbers]
        # The entry of a dict is stored as `(value,)`, or as a false value if the key is absent.
        if place.within is not None and place.within.empty is not None:
            texts = (format_value(entry[0]) if entry else "absent" for entry in sorted(values, key=order))
            formatted[str(place)] = tuple(dict.fromkeys(texts))
        else:
            formatted[str(place)] = tuple(map(format_value, sorted(values, key=order)))
    return formatted


def describe_coverage(coverage: Coverage) -> Iterator[Block]:
    actions = []
    for action in coverage.actions:
        counts = ["" if count is None else f"{count:,}" for count in (action.enabled, action.taken)]
        actions.append(Row([action.name, *counts], "warning" if action.taken == 0 else "plain"))
    yield Table(["action", "enabled", "taken"], actions, right_aligned=(1, 2))
    variables = [Row([name, _abbreviate_values(values)]) for name, values in coverage.values.items()]
    yield Table(["variable", "values"], variables)
    for name, trace in coverage.goals.items():
        steps = [Line("plain", f"{number:5}  {step.label}") for number, step in enumerate(trace.steps, 1)]
        yield Section(f"trace to {name}", [Preformatted(steps)])


def _abbreviate_values(values: tuple[str, ...], limit: int = 8) -> str:
    shown = ", ".join(values[:limit])
    return shown if len(values) <= limit else f"{shown}, ... {len(values):,} in all"
