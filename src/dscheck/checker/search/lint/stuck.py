"""Processes that wait or poll forever. Every invariant may hold only because their remaining code never runs.

A process is *stuck* in a state if no run from there lets it change anything, finish, go down, become idle
(idleness.py) or reach a state that the model's @ends allows. That is a violation. A run that a depth or a
@bound cuts off may go anywhere, so it counts as a way out.

The engine notes the first terminal state with a waiting process, the *suspect*. That decides a model whose
runs all end. Otherwise the state graph is needed, since the process may be idle, or others may keep running.

    what is known                                                 result
    it is stuck                                                   a violation
    it is stuck, but a larger budget of faults might free it      a doubt
    it waits for what may be a lock, or a queue of work           a doubt
    there is a suspect in a loop, and the graph is too large      a doubt
    there is no suspect, and the graph is too large               a row, which `strict` refuses
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Report, Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.presentation import is_service
from dscheck.checker.notation.processes.endings import is_idle, is_in_loop
from dscheck.checker.rules.slot import number_at, pad_state, state_at
from dscheck.checker.rules.system import System
from dscheck.checker.search.lint.idleness import Idleness
from dscheck.checker.search.lint.positions import list_known_values, list_reached_values
from dscheck.checker.traces import process_graph
from dscheck.checker.traces.fairness import iter_successors
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.process_graph import ProcessGraph, search_unreduced
from dscheck.checker.traces.stuck import (
    describe_guard,
    describe_wait,
    explain_stuck,
    has_own_ends,
    list_waiting,
)
from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.errors import ModelError
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from collections.abc import Callable

    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.processes.instances import Process, ProcessPlace
    from dscheck.checker.notation.processes.positions import Paused
    from dscheck.checker.rules.slot import State
    from dscheck.checker.search.diagnostics.coverage import StateStore
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace

USUAL_STATES: Final = 20_000
"""A larger graph is built only to decide a suspect, or with `strict`."""
ADVICE: Final = "if a run may end like that, write an @ends method"


class StuckResult(NamedTuple):
    finding: Finding | None = None
    trace: Trace | None = None
    account: Account = Account()


@dataclass
class StuckCheck:
    """Looks for a stuck process after a search that has found no violation."""

    system: System
    request: Request
    store: StateStore
    report: Report | SymbolicReport
    has_graph: bool
    """Whether `store` has all states and steps in memory, without a reduction."""
    seconds: float | None
    walk_to_dead_end: Callable[[Report], list[EngineStep]]
    """Random walks store no paths, so this takes them again."""
    _doubts: dict[str, Doubt] = field(default_factory=dict)

    def run(self) -> StuckResult:
        has_suspect = self._has_suspect()
        if has_suspect and (found := self._check_suspect()):
            return found
        left_out: tuple[Omission, ...] = ()
        if self.report.stop in ("exhausted", "depth") and (has_suspect or self._may_run_forever()):
            if (graph := self._build_graph(has_suspect)) is None:
                left_out = (_omit_graph(),)
                self._check_positions()
            else:
                self._doubts.clear()
                if found := self._search_graph(graph):
                    return found
        return StuckResult(account=Account(left_out=left_out, untested=tuple(self._doubts.values())))

    def _has_suspect(self) -> bool:
        """With its own @ends, the engine has reported each terminal state that is not allowed."""
        if has_own_ends(self.system):
            return False
        if isinstance(self.report, Report):
            return find_suspect(self.system, self.report) is not None
        space, trees = self.report.sets.space, self.system.trees("ends")[:1]
        return bool(self.report.ended and space.select_deadlocks(self.report.sets.expanded, trees))

    def _may_run_forever(self) -> bool:
        """Faults have budgets, so only a loop of a process, an action or a handler can repeat."""
        steps = (*self.system.model.declared("action"), *self.system.model.declared("receive"))
        has_plain_steps = any("processes" not in step.options for step in steps)
        return has_plain_steps or any(is_in_loop(paused) for _, paused in list_known_values(self.system))

    # -- with the graph

    def _build_graph(self, has_suspect: bool) -> ProcessGraph | None:
        report = self.report
        limit = process_graph.MAX_STATES if has_suspect or self.request.strict else USUAL_STATES
        if report.states > limit:
            return None
        if self.has_graph:
            assert isinstance(self.store, Search)
            assert isinstance(report, Report)
            return ProcessGraph(self.system, self.store, report)
        system, search, report = self._search_again(limit)
        return ProcessGraph(system, search, report) if report.stop in ("exhausted", "depth") else None

    def _search_again(self, states: int) -> tuple[System, Search, Report]:
        system = self.system
        if system.merges_steps:
            system = System(system.model, properties=(), surroundings=system.surroundings)
        system.disable_symmetry()
        limits = {"depth": self.request.depth, "seconds": self.seconds, "memory": self.request.memory}
        return system, *search_unreduced(system, system.initial, states=states, **limits)

    def _search_graph(self, graph: ProcessGraph) -> StuckResult | None:
        """Prefer a terminal state, and then the nearest."""
        idleness = Idleness(graph)
        stuck = {place: _list_final_states(graph, place, idleness) for place in graph.moves}
        tried: set[tuple[object, ...]] = set()
        for index in sorted(set().union(*stuck.values()), key=lambda one: (one not in graph.terminal, one)):
            state = graph.states[index]
            here = {place: states[index] for place, states in stuck.items() if index in states}
            slots = (*graph.fault_slots, *(graph.slots[place] for place in here))
            if (
                key := (*here, *(state[slot] for slot in slots), _describe_spent_limit(graph.system, state))
            ) in tried:
                continue
            tried.add(key)
            for place in [
                one for one, polls in here.items() if not polls and idleness.is_uncertain(one, index)
            ]:
                del here[place]
                wait = describe_wait(place, graph.get_paused(place, index))
                self._add_doubt(place, f"in some run, {wait}; it is stuck unless it only waits for work")
            if certain := self._drop_doubtful(graph.system, state, here):
                return _conclude(graph.system, graph.search.path(index), certain)
        return None

    # -- without it

    def _check_suspect(self) -> StuckResult | None:
        system, path = self._find_path_to_suspect()
        waiting = list_waiting(system, state_at(path, -1)) if path else {}
        if not waiting:
            self._doubts["stuck"] = Doubt("a run ends while a process still waits", ADVICE, name="stuck")
            return None
        outside_loops = {place: False for place, paused in waiting.items() if not is_in_loop(paused)}
        if certain := self._drop_doubtful(system, state_at(path, -1), outside_loops):
            return _conclude(system, path, certain)
        for place, paused in waiting.items():
            reason = f"a run ends while {describe_wait(place, paused)}; only a small, finished search shows"
            self._add_doubt(place, f"{reason} whether it is idle or stuck")
        return None

    def _find_path_to_suspect(self) -> tuple[System, list[EngineStep]]:
        """The path is empty if a second search does not get there."""
        system, store, report = self.system, self.store, self.report
        if not isinstance(report, Report):
            system, store, report = self._search_again(process_graph.MAX_STATES)
        elif self.request.walks is not None:
            return system, self.walk_to_dead_end(report)
        index = find_suspect(system, report)
        return system, [] if index is None else list(store.path(index))

    def _check_positions(self) -> None:
        """Doubt each position that no step leaves, if all states are known."""
        report, processes = self.report, self.system.model.layout.processes
        if report.stop != "exhausted" or report.pruned or (has_own_ends(self.system) and report.ended != 0):
            return
        # The known values may include others than the reached ones, but need no scan of the states.
        if any(any(self._describe_unleft(*value)) for value in list_known_values(self.system)):
            for process, paused in list_reached_values(self.system, self.store, list(processes)):
                name = name_doubt("stuck", process.name)
                for reason in self._describe_unleft(process, paused):
                    self._doubts.setdefault(name, Doubt(reason, ADVICE, name=name))

    def _describe_unleft(self, process: Process, paused: Paused) -> Iterator[str]:
        """A process that never leaves its start or gets no message has a step that is "never enabled"."""
        left, start = self.system.model.layout.processes.left_sites, process.initial.list_stacks()[0]
        for stack in paused.list_stacks():
            if stack.identify() in left or stack.identify() == start.identify() or stack.running.awaits_tasks:
                continue
            if not (stack.running.position.awaited and is_idle(stack)):
                yield f"{process.name} never goes on once it is {paused.locate(stack)}{describe_guard(stack)}"

    # -- doubts

    def _drop_doubtful(
        self, system: System, state: State, stuck: Mapping[ProcessPlace, bool]
    ) -> dict[ProcessPlace, bool]:
        """Return the processes that are stuck whatever the budgets are. The others get a doubt."""
        certain = {}
        for place, polls in stuck.items():
            if cause := _blame_budget(system, state, place):
                wait = describe_wait(place, unpack(system.view(state).value(place)), polls=polls)
                self._add_doubt(place, f"in some run, {wait}, perhaps only because {cause}")
            else:
                certain[place] = polls
        return certain

    def _add_doubt(self, place: ProcessPlace, reason: str) -> None:
        name = name_doubt("stuck", self.system.model.layout.processes.places[place].name)
        self._doubts.setdefault(name, Doubt(reason, ADVICE, name=name))


def find_suspect(system: System, report: Report) -> int | None:
    """Return the number of a terminal state that fails the first implicit @ends, if there is one."""
    ends = system.trees("ends")[0]
    return next((index for tree, index in report.reached if tree == ends), None)


def _omit_graph() -> Omission:
    what = "processes that are stuck while some step is possible"
    remedy = f"{format_option('strict', 'True')} examines up to {process_graph.MAX_STATES:,} states"
    return Omission(what, 1, "too many states", f"{remedy}; check a smaller size too", name="stuck-unchecked")


def _list_final_states(graph: ProcessGraph, place: ProcessPlace, idleness: Idleness) -> dict[int, bool]:
    """Return the stuck states in which an instance has no further step (False), or always has more (True)."""
    if not (stuck := idleness.list_stuck_states(place)):
        return {}
    stepping = stuck.intersection(move.source for move in graph.moves[place])
    stopped = stuck - graph.list_able(stepping)
    return dict.fromkeys(stopped, False) | dict.fromkeys(stepping - graph.list_able(stopped), True)


def _blame_budget(system: System, state: State, place: ProcessPlace) -> str:
    """Return how a budget may keep a process waiting, as one for a restart does; empty if none does.

    A lost message, or a crash and a restart, is a fault that the model has asked for, and so is no excuse.
    """
    layout, view = system.model.layout, system.view(state)
    if limit := _describe_spent_limit(system, state):
        return limit
    if not layout.can_happen("crash"):
        return ""
    down = next((node for node, up in layout.up.items() if not view.value(up)), None)
    if down is not None and not view.value(layout.budgets["restart"]):
        return f"no budget is left to restart {down}"
    awaited = next((node for node in layout.up if _awaits_crash(system, state, place, node)), None)
    return "" if awaited is None else f"no budget is left for a crash of {awaited}"


def _describe_spent_limit(system: System, state: State) -> str:
    """A service with a limit of its own, such as on timeouts, has a method of this name."""
    methods = (
        getattr(node, "_describe_spent_limit", None) for node in filter(is_service, system.model.layout.nodes)
    )
    with system.reading(state):
        return next(filter(None, (describe() for describe in filter(None, methods))), "")


def _awaits_crash(system: System, state: State, place: ProcessPlace, node: Node) -> bool:
    """Return whether a process would get anywhere new if this node were down."""
    slots = system.encoding.slots
    up, own = slots[system.model.layout.up[node]], slots[place].number
    code = next((code for code, value in enumerate(up.values) if not value), None)
    if code is None:
        return False
    crashed = list(pad_state(state, len(list(slots.all()))))
    crashed[up.number] = code

    def list_next_values(start: State) -> set[int]:
        steps = (step for tree in system.trees("action") for step in iter_successors(system, tree, start))
        return {number_at(after, own) for _, after in steps}

    try:
        return bool(list_next_values(crashed) - list_next_values(state) - {number_at(state, own)})
    except ModelError:  # such a state need not be reachable
        return True


def _conclude(system: System, path: list[EngineStep], stuck: Mapping[ProcessPlace, bool]) -> StuckResult:
    path = system.replace_member_picks(path)
    system.dict_order_audit.note_path(path)
    return StuckResult(explain_stuck(system, state_at(path, -1), stuck), build_trace(system, path))
