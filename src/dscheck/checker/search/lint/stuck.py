"""Processes that wait forever. Every invariant may hold only because their remaining code never runs.

A process is *stuck* in a terminal state unless it is done, down or idle (idleness.py). Other steps may
keep every state from being terminal. So a process that polls forever is reported too, and so is a position
that no step leaves.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Collection, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Report
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.endings import is_down_or_idle, is_idle, is_in_loop, list_servers
from dscheck.checker.notation.processes.positions import Paused, Stack
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.lint.idleness import Idleness
from dscheck.checker.search.lint.methods import quote
from dscheck.checker.search.lint.positions import list_known_values, list_reached_values
from dscheck.checker.search.lint.process_graph import ProcessGraph, estimate_work
from dscheck.common.option_names import format_option
from dscheck.common.syntax import list_syntax

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process, ProcessPlace
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.coverage import StateStore
    from dscheck.checker.search.symbolic.report import SymbolicReport

_MAX_NAMED: Final = 4


def find_stuck_processes(
    system: System,
    store: StateStore,
    report: Report | SymbolicReport,
    build_graph: Callable[[], ProcessGraph | None] | None,
) -> Iterator[str]:
    """`build_graph` is None if the search was too large or has not finished."""
    processes = system.model.layout.processes
    has_own_ends = not system.model.declared("ends")[0].is_implicit
    explained = set(processes.left_sites)
    if not has_own_ends:
        for warning, stuck in _warn_of_runs(system, store, report, build_graph):
            explained.update(stack.identify() for paused in stuck for stack in paused.list_stacks())
            yield warning
    is_complete = (
        report.stop == "exhausted" and not report.pruned and not (has_own_ends and report.ended != 0)
    )
    if is_complete and any(_is_unexplained(*value, explained) for value in list_known_values(system)):
        for process, paused in list_reached_values(system, store, list(processes)):
            yield from _warn_of_position(process, paused, explained)


class _Warning(NamedTuple):
    text: str
    stuck: Collection[Paused] = ()


def _warn_of_runs(
    system: System,
    store: StateStore,
    report: Report | SymbolicReport,
    build_graph: Callable[[], ProcessGraph | None] | None,
) -> Iterator[_Warning]:
    if isinstance(report, Report) and report.walks:
        if any(tree == system.trees("ends")[0] for tree, _ in report.reached):
            yield _Warning(f"a walk ends while a process still waits. {_advise()}")
        return
    state = _find_suspect_state(system, store, report)
    # The graph may show that a suspect is only idle, so the allowance limits only the search for polling.
    is_worthwhile = state is not None or _is_graph_affordable(system, report)
    if build_graph and is_worthwhile and _may_poll(system, store) and (graph := build_graph()):
        yield from _warn_from_graph(graph)
    elif state is not None:
        yield _warn_of_end(system, state, _list_stuck(system, state))


def _is_graph_affordable(system: System, report: Report | SymbolicReport) -> bool:
    """Compare it with the whole allowance, so that a warning does not depend on what the audits have left."""
    return estimate_work(report.states, report.transitions or 0) <= system.allowance.total


def _may_poll(system: System, store: StateStore) -> bool:
    reached = list_reached_values(system, store, list(system.model.layout.processes))
    return any(is_in_loop(paused) for _, paused in reached)


def _find_suspect_state(system: System, store: StateStore, report: Report | SymbolicReport) -> State | None:
    """Return a terminal state that fails the implicit @ends, if there is one."""
    tree = system.trees("ends")[0]
    if isinstance(report, Report):
        indexes = (index for reached, index in report.reached if reached == tree)
        return next((state_at(store.path(index), -1) for index in indexes), None)
    if not report.ended:
        return None
    space = report.sets.space
    return space.diagrams.pick(space.select_deadlocks(report.sets.expanded, [tree]))


def _warn_from_graph(graph: ProcessGraph) -> Iterator[_Warning]:
    """Yield the first terminal state with a stuck process, and an instance of each process that polls."""
    idleness, system = Idleness(graph), graph.system
    stuck = {place: idleness.list_stuck_states(place) for place in graph.moves}
    if terminal := [index for states in stuck.values() for index in states & graph.terminal]:
        index = min(terminal)
        waiting = {place: graph.get_paused(place, index) for place in stuck if index in stuck[place]}
        yield _warn_of_end(system, graph.states[index], waiting)
    reported: set[Process] = set()
    for place, process in system.model.layout.processes.places.items():
        if process not in reported and (paused := _find_polling(graph, place, stuck[place])):
            reported.add(process)
            location = " and ".join(map(paused.locate, paused.list_stacks()))
            yield _Warning(
                f"in some run, {place} polls forever {location}, and can never go on. A @recoverable "
                "property shows the trace; if that is intended, write an @ends method"
            )


def _find_polling(graph: ProcessGraph, place: ProcessPlace, stuck: set[int]) -> Paused | None:
    """Return a value with which a stuck instance always has further steps, and not only some last ones."""
    if not (stepping := stuck.intersection(move.source for move in graph.moves[place])):
        return None
    forever = stepping - graph.list_able(graph.list_unable(stepping))
    return graph.get_paused(place, min(forever)) if forever else None


def _warn_of_end(system: System, state: State, stuck: dict[ProcessPlace, Paused]) -> _Warning:
    text = f"a run ends with a stuck process: {_describe_all(system, state, stuck)}. {_advise()}"
    return _Warning(text, stuck.values())


def _advise() -> str:
    return f"{format_option('deadlock', 'True')} shows the trace; if that is intended, write an @ends method"


def _list_stuck(system: System, state: State) -> dict[ProcessPlace, Paused]:
    model, servers, stuck = system.model, list_servers(system.model), {}
    for place, process in model.layout.processes.places.items():
        paused = unpack(system.view(state).value(place))
        with system.reading(state):
            if paused.frame and not is_down_or_idle(model, process, place.arguments, process in servers):
                stuck[place] = paused
    return stuck


def _describe_all(system: System, state: State, stuck: dict[ProcessPlace, Paused]) -> str:
    from dscheck.checker.traces.stopped_steps import list_disabled_steps  # slow to import

    guarded, texts = [step for step in list_disabled_steps(system, state) if step.location], []
    for place, paused in list(stuck.items())[:_MAX_NAMED]:
        stacks = [stack for stack in paused.list_stacks() if not stack.running.awaits_tasks]
        text = f"{place} stays {' and '.join(map(paused.locate, stacks))}"
        if step := next((step for step in guarded if step.label.startswith(str(place))), None):
            text += f", and requires `{step.reasons[0].condition}`"
        elif len(stacks) == 1:
            text += _describe_guard(stacks[0])
        texts.append(text)
    if len(stuck) > _MAX_NAMED:
        texts.append(f"and {len(stuck) - _MAX_NAMED} more")
    return "; ".join(texts)


def _is_unexplained(process: Process, paused: Paused, explained: set[tuple[str, ...]]) -> bool:
    return any(_warn_of_position(process, paused, set(explained)))


def _warn_of_position(process: Process, paused: Paused, explained: set[tuple[str, ...]]) -> Iterator[str]:
    """A process that never leaves its start, or never gets a message, has a step that is "never enabled"."""
    for stack in paused.list_stacks():
        if (site := stack.identify()) in explained or stack.running.awaits_tasks:
            continue
        explained.add(site)
        is_start = site == process.initial.list_stacks()[0].identify()
        if not is_start and not (stack.running.position.awaited and is_idle(stack)):
            yield (
                f"{process.name} never goes on once it is {paused.locate(stack)}{_describe_guard(stack)}. "
                "To see why, take its steps up to there with dscheck step"
            )


def _describe_guard(stack: Stack) -> str:
    """Name the guard of its next step, if the source has only one up to the next pause."""
    if stack.running.awaits_future or stack.running.position.awaited or not stack.shown_calls:
        return ""
    call = stack.shown_calls[-1]
    expressions = (node for node in list_syntax(call.function.__code__) or () if isinstance(node, ast.expr))
    guards = []
    for node in sorted(
        (one for one in expressions if one.lineno >= call.site.line), key=lambda one: one.lineno
    ):
        match node:
            case ast.Yield() | ast.YieldFrom() | ast.Await() if node.lineno != call.site.pause_line:
                break
            case ast.Call(ast.Name("require"), [condition]):
                guards.append(condition)
    return f", and requires {quote(guards[0])}" if len(guards) == 1 else ""
