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
    it can never finish, but goes on changing something           a doubt
    the graph is needed, and too large                            a doubt
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Report, Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.presentation import is_service
from dscheck.checker.notation.processes.endings import is_in_loop
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.slot import number_at, pad_state, state_at
from dscheck.checker.rules.system import System
from dscheck.checker.search.lint.idleness import Idleness
from dscheck.checker.search.lint.positions import list_known_values
from dscheck.checker.traces.fairness import iter_successors
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.process_graph import ProcessGraph, search_unreduced
from dscheck.checker.traces.stuck import (
    describe_wait,
    explain_stuck,
    has_own_ends,
    list_waiting,
)
from dscheck.common.account import Account, Doubt, name_doubt
from dscheck.common.errors import ModelError
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from collections.abc import Callable

    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.rules.slot import State
    from dscheck.checker.search.diagnostics.coverage import StateStore
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace
    from dscheck.common.limits import Budget

MAX_STATES: Final = 5_000_000
"""The limit of a second search, which the check needs if the first was symmetric, symbolic or distributed."""
UNCHECKED: Final = "stuck-unchecked"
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
    """Whether `store` is an explicit search on this machine, without symmetry reduction."""
    is_symmetric: bool
    budget: Budget
    walk_to_dead_end: Callable[[Report], list[EngineStep]]
    """Random walks store no paths, so this takes them again."""
    _doubts: dict[str, Doubt] = field(default_factory=dict)

    def run(self) -> StuckResult:
        has_suspect = self._has_suspect()
        if has_suspect and (found := self._check_suspect()):
            return found
        if self.report.stop in ("exhausted", "depth") and (has_suspect or self._may_run_forever()):
            for graph, is_exact in self._build_graphs():
                idleness = Idleness(graph)
                stuck = {place: _list_final_states(graph, place, idleness) for place in graph.slots}
                if is_exact or not any(stuck.values()):
                    self._doubts.clear()
                    if found := self._explain_stuck_states(graph, idleness, stuck):
                        return found
                    self._doubt_endless_retries(graph, idleness)
                    break
            else:
                self._doubts.setdefault(UNCHECKED, self._doubt_size())
        return StuckResult(account=Account(untested=tuple(self._doubts.values())))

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
        has_plain_steps = any(not step.processes for step in steps)
        return has_plain_steps or any(is_in_loop(paused) for _, paused in list_known_values(self.system))

    # -- with the graph

    def _build_graphs(self) -> Iterator[tuple[ProcessGraph, bool]]:
        """Yield the graph of the search, and then that of a second one without reductions.

        Each comes with whether it has every step. If not, it can only show that no process is stuck.
        """
        system, store, report = self.system, self.store, self.report
        if self.has_graph:
            assert isinstance(store, Search)
            assert isinstance(report, Report)
            is_exact = not (system.merges_steps or system.model.declared(VIEW))
            if (graph := self._build_graph(system, store, report)) is None:
                return
            yield graph, is_exact
        if report.states <= MAX_STATES:
            system, store, report = self._search_again(MAX_STATES)
            if report.stop in ("exhausted", "depth") and (graph := self._build_graph(system, store, report)):
                yield graph, True

    def _build_graph(self, system: System, search: Search, report: Report) -> ProcessGraph | None:
        seconds, memory = self.budget.seconds_left, self.request.memory
        return ProcessGraph.build(system, search, report, seconds=seconds, memory=memory)

    def _doubt_size(self) -> Doubt:
        reason = "a process may be stuck while others go on; only the graph of all states shows that"
        options = [
            format_option(name, value)
            for name, value, is_needed in (
                ("engine", "explicit", self.request.engine != "explicit"),
                ("symmetry", "off", self.is_symmetric),
                ("merge_steps", "off", self.system.merges_steps),
            )
            if is_needed
        ]
        remedy = f"search with {' and '.join(options)}" if options else "give it more time and memory"
        return Doubt(f"{reason}, and it is too large", f"{remedy}, or check a smaller size", name=UNCHECKED)

    def _search_again(self, states: int) -> tuple[System, Search, Report]:
        system = self.system
        if system.merges_steps:
            system = System(system.model, properties=(), surroundings=system.surroundings)
        system.disable_symmetry()
        limits = {
            "depth": self.request.depth,
            "seconds": self.budget.seconds_left,
            "memory": self.request.memory,
        }
        return system, *search_unreduced(system, system.initial, states=states, **limits)

    def _explain_stuck_states(
        self, graph: ProcessGraph, idleness: Idleness, stuck: Mapping[ProcessPlace, Mapping[int, bool]]
    ) -> StuckResult | None:
        """Prefer a terminal state, and then the nearest."""
        tried: set[tuple[object, ...]] = set()
        for index in sorted(set().union(*stuck.values()), key=lambda one: (not graph.is_terminal(one), one)):
            state = graph.read_state(index)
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

    def _doubt_endless_retries(self, graph: ProcessGraph, idleness: Idleness) -> None:
        """Add a doubt for each process that loops forever in some runs, and finishes in others.

        The process may be a server that is meant to run forever, so this is no violation.
        """
        for place in graph.slots:
            if (index := idleness.find_endless_retry(place)) is not None:
                paused = graph.get_paused(place, index)
                where = " and ".join(map(paused.locate, paused.list_stacks()))
                reason = f"in some run, {place} loops forever {where}, although it finishes in others"
                self._add_doubt(place, reason, "if it may go on like that, write an @ends method")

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
            reason = f"a run ends while {describe_wait(place, paused)}; only the graph of all states shows"
            self._add_doubt(place, f"{reason} whether it is idle or stuck")
        return None

    def _find_path_to_suspect(self) -> tuple[System, list[EngineStep]]:
        """The path is empty if a second search does not get there."""
        system, store, report = self.system, self.store, self.report
        if not isinstance(report, Report):
            system, store, report = self._search_again(MAX_STATES)
        elif self.request.walks is not None:
            return system, self.walk_to_dead_end(report)
        index = find_suspect(system, report)
        return system, [] if index is None else list(store.path(index))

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

    def _add_doubt(self, place: ProcessPlace, reason: str, remedy: str = ADVICE) -> None:
        name = name_doubt("stuck", self.system.model.layout.processes.places[place].name)
        self._doubts.setdefault(name, Doubt(reason, remedy, name=name))


def find_suspect(system: System, report: Report) -> int | None:
    """Return the number of a terminal state that fails the first implicit @ends, if there is one."""
    ends = system.trees("ends")[0]
    return next((index for tree, index in report.reached if tree == ends), None)


def _list_final_states(graph: ProcessGraph, place: ProcessPlace, idleness: Idleness) -> dict[int, bool]:
    """Return the stuck states in which an instance has no further step (False), or always has more (True)."""
    if not (stuck := idleness.list_stuck_states(place)):
        return {}
    stepping = {index for index in stuck if graph.has_move(place, index)}
    stopped = graph.select_unable(stuck, stepping)
    return dict.fromkeys(stopped, False) | dict.fromkeys(graph.select_unable(stepping, stopped), True)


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
