"""Chooses a readable counterexample, among those that are as short as the one that the engine found.

Breadth-first search finds a shortest violation, but it may involve three clients where two suffice, or send
messages that play no part. So `build_counterexample` searches restricted copies of the model, never deeper
than the original path:

1. With only the steps of some nodes, the smallest sets of nodes first.
2. With only the path's own actions, and any deliveries to its nodes. Among the first few thousand states,
   this finds the violating path that sends the fewest messages.

Finally, independent steps are reordered, so that those of one node are adjacent. If time runs out, the
engine's path is used as it is.

Each restricted copy is a new `System`, with its own numbers for trees, state slots and values.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from itertools import accumulate, combinations, pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import LEMMAS, MONITORED
from dscheck.checker.rules.slot import number_at
from dscheck.checker.rules.system import System
from dscheck.checker.traces.evidence import build_finding
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.operations import explain_operations
from dscheck.checker.traces.ordering import group_by_node
from dscheck.common.limits import enforce_limits

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding, Instance
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace


_MAX_MESSAGE_SEARCH_STATES: Final = 2_000
_MAX_NODE_SEARCH_STATES: Final = 200_000
"""The total for all searches with fewer nodes."""
plain_counterexamples: Final = ContextVar("plain counterexamples", default=False)
"""Whether to skip minimisation and slicing, for a caller that needs only a counterexample's length."""


class Candidate(NamedTuple):
    """A counterexample in the engine's numbers, which are valid only for its own system."""

    system: System
    path: list[EngineStep]
    violation: EngineFinding


class Counterexample(NamedTuple):
    trace: Trace
    finding: Finding
    trace_unminimized: bool = False
    """Whether minimisation, and the marking of irrelevant steps, were skipped, as for lack of time."""


def build_counterexample(
    system: System, report: Report | SymbolicReport, *, seconds: float | None, minimize: bool = True
) -> Counterexample:
    """Build the counterexample of a report. After `seconds`, fall back to the engine's plain path.

    With `minimize`, a simpler path of the same length may replace the reported one.
    """
    assert report.finding is not None
    finding = system.find_whole(report.trace, report.finding)
    if seconds != 0 and not plain_counterexamples.get():
        with suppress(KeyboardInterrupt), enforce_limits(seconds):
            path_system, path, engine_finding = (
                minimize_path(system, report) if minimize else (system, report.trace, finding)
            )
            if path_system is system and path != report.trace:
                system.dict_order_audit.note_path(path)
            elif path != report.trace:
                path_system.dict_order_audit.check_path(path)
            trace = build_trace(path_system, path, engine_finding)  # with the violation, it also slices
            return Counterexample(
                trace, explain_operations(build_finding(path_system, path, engine_finding), trace)
            )
    trace = build_trace(system, report.trace)
    return Counterexample(
        trace,
        explain_operations(build_finding(system, report.trace, finding), trace),
        trace_unminimized=True,
    )


def minimize_path(system: System, report: Report | SymbolicReport) -> Candidate:
    assert report.finding is not None
    # `_minimize_messages` tests single states, so it needs an invariant. `group_by_node` changes the state
    # before the last step, which a step property reads.
    candidate = Candidate(system, list(report.trace), system.find_whole(report.trace, report.finding))
    kind, _, _ = candidate.violation
    if kind in ("always", "every_step") and len(report.trace) > 1:
        candidate = _minimize_nodes(candidate, min(report.states, _MAX_NODE_SEARCH_STATES))
    if kind == "always" and len(report.trace) > 1:
        candidate = _minimize_messages(candidate)
    system, path, engine_finding = candidate
    kind, _, _ = engine_finding
    if kind in ("always", "fault") and len(path) > 2:
        path = group_by_node(system, path)
    return Candidate(system, path, engine_finding)


def _minimize_nodes(candidate: Candidate, states_left: int) -> Candidate:
    """Return a counterexample with fewer nodes, if searches of `states_left` states in all find one."""
    system, path, _ = candidate
    involved = _list_involved_nodes(system, path)
    nodes = [node for node in system.model.layout.nodes if isinstance(node, Node)]
    for size in range(1, len(involved)):
        for subset in combinations(nodes, size):
            if states_left <= 0:
                return candidate
            restricted, report, _ = _search_restricted(
                candidate, partial(_is_among, set(subset)), states_left
            )
            states_left -= report.states
            if report.finding is not None:
                return Candidate(restricted, report.trace, report.finding)
    return candidate


def _minimize_messages(candidate: Candidate) -> Candidate:
    """Return a counterexample with the same actions that sends fewer messages, if one is found."""
    system, path, _ = candidate
    if not _count_sent(system, path):
        return candidate
    involved = _list_involved_nodes(system, path)
    taken = {system.instances[tree].label() for tree, _, _ in path[1:]}

    def is_allowed(instance: Instance) -> bool:
        # Steps are compared by their labels, because the new system numbers them differently.
        return find_actors(instance) <= involved and (
            instance.delivery is not None or instance.label() in taken
        )

    restricted, report, search = _search_restricted(candidate, is_allowed, _MAX_MESSAGE_SEARCH_STATES)
    if report.finding is None:
        return candidate
    _, violated, _ = report.finding
    cheapest = _find_cheapest_path(restricted, report, search, restricted.instances[violated].name)
    if cheapest is None:
        return candidate
    new_path, engine_finding = cheapest
    if _count_sent(restricted, new_path) >= _count_sent(system, path):
        return candidate
    return Candidate(restricted, new_path, engine_finding)


def _search_restricted(
    candidate: Candidate, is_allowed: Callable[[Instance], bool], states: int
) -> tuple[System, Report, Search]:
    """Search for the same violation with only the allowed steps, up to the same depth and `states` states."""
    system, path, (_, tree, _) = candidate
    name, direct = system.instances[tree].name, system.direct.policy.mode
    restricted = System(
        system.model,
        properties=[name],
        only=is_allowed,
        direct=direct,
        compile_mode=system.direct.compile_mode,
    )
    search = Search(restricted.rules, restricted, restricted.initial, direct=restricted.direct)
    report = search.breadth_first(depth=len(path) - 1, states=states)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    return restricted, report, search


def _find_cheapest_path(
    system: System, report: Report, search: Search, name: str
) -> tuple[list[EngineStep], EngineFinding] | None:
    """Of the shortest paths to a violation of property `name`, return one that sends the fewest messages.

    `search` has stopped at a violation in its last level. A shortest path goes one level deeper with each
    step, so one pass over those edges gives each state its least cost. The states of the last level are then
    tested for the violation, the cheapest first.
    """
    ends = list(accumulate(report.stored))  # BFS level n has the states from begins[n] up to ends[n]
    begins = [0, *ends]
    states = {index: search.state(index) for index in range(ends[-1])}
    last_level = range(begins[-2], ends[-1])
    costs = dict.fromkeys(range(ends[0]), 0)  # by state, the fewest messages that a shortest path sends
    parents: dict[int, tuple[int, int, list[int]]] = {}  # by state, that path's last (source, tree, picks)
    for index in range(last_level.start):  # in order, so a cost is final before the successors need it
        level = next(depth for depth, end in enumerate(ends) if index < end)
        for tree, picks, target in search.successors(index):
            cost = costs[index] + _count_new_messages(system, states[index], states[target])
            is_deeper = target >= begins[level + 1]
            if is_deeper and (target not in costs or cost < costs[target]):
                costs[target], parents[target] = cost, (index, tree, picks)
    reached = [index for index in last_level if index in costs]
    for index in sorted(reached, key=lambda index: (costs[index], index)):
        engine_finding = _find_violation(system, states[index], name)
        if engine_finding is not None:
            return list(_walk_back(states, parents, index))[::-1], engine_finding
    return None


def _find_violation(system: System, state: list[int], name: str) -> EngineFinding | None:
    for tree, instance in enumerate(list(system.instances)):
        # Lemmas and monitored properties, such as @linearizable, are checked in each state like invariants.
        is_match = instance.name == name and instance.kind in ("always", *LEMMAS, *MONITORED)
        if is_match and not system.run_in(tree, state).result:
            return "always", tree, []
    return None


def _walk_back(
    states: dict[int, list[int]], parents: dict[int, tuple[int, int, list[int]]], index: int
) -> Iterator[EngineStep]:
    while index in parents:
        before, tree, picks = parents[index]
        yield tree, picks, states[index]
        index = before
    yield -1, [], states[index]


def _count_sent(system: System, path: list[EngineStep]) -> int:
    states = [state for _, _, state in path]
    return sum(_count_new_messages(system, *pair) for pair in pairwise(states))


def _count_new_messages(system: System, before: list[int], after: list[int]) -> int:
    """Estimate the number of messages that a step sent: the network's state slots that it changed and left
    non-empty."""
    slots = system.encoding.slots
    count = 0
    for place in system.encoding.network.places():
        if slots.has(place):
            number = slots[place].number
            if number_at(after, number) not in (0, number_at(before, number)):
                count += 1
    return count


def _list_involved_nodes(system: System, path: list[EngineStep]) -> set[Node]:
    return {node for tree, _, _ in path[1:] for node in find_actors(system.instances[tree])}


def _is_among(nodes: set[Node], instance: Instance) -> bool:
    return find_actors(instance) <= nodes


def find_actors(instance: Instance) -> set[Node]:
    """Return the nodes that a step involves. A delivery involves only its destination."""
    if instance.delivery is not None:
        return {instance.delivery.dst}
    return {arg for arg in instance.args if isinstance(arg, Node)}
