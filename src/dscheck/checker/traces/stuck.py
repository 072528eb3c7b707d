"""The finding that a process can never go on, and its test in a replay. search/lint/stuck.py finds it."""

import ast
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.endings import is_down_or_idle, list_servers
from dscheck.checker.traces.finding import STUCK, Finding, Reason, name_progress
from dscheck.checker.traces.process_graph import ProcessGraph, search_unreduced
from dscheck.checker.traces.stopped_steps import list_disabled_steps
from dscheck.common.errors import DscheckError
from dscheck.common.syntax import list_syntax

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.notation.processes.positions import Paused, Stack
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System

_MAX_NAMED: Final = 4
_MAX_REPLAYED_STATES: Final = 300_000


def list_waiting(system: System, state: State) -> dict[ProcessPlace, Paused]:
    """Return the processes that are not done, down or evidently idle."""
    model, servers, waiting = system.model, list_servers(system.model), {}
    for place, process in model.layout.processes.places.items():
        paused = unpack(system.view(state).value(place))
        with system.reading(state):
            if paused.frame and not is_down_or_idle(model, process, place.arguments, process in servers):
                waiting[place] = paused
    return waiting


def explain_stuck(system: System, state: State, stuck: Mapping[ProcessPlace, bool]) -> Finding:
    """`stuck` has the processes, each with whether it polls. The finding is named after the first."""
    view, first = system.view(state), next(iter(stuck))
    disabled = list_disabled_steps(system, state)
    lines = [
        describe_wait(place, unpack(view.value(place)), polls=polls, has_guard=not disabled)
        for place, polls in list(stuck.items())[:_MAX_NAMED]
    ]
    if len(stuck) > _MAX_NAMED:
        lines.append(f"and {len(stuck) - _MAX_NAMED} more")
    reasons = tuple(Reason(line, is_caption=True) for line in lines)
    arguments = (("process", str(first)),)
    return Finding(STUCK, name_progress(first), arguments, reasons, disabled=disabled)


def describe_wait(place: ProcessPlace, paused: Paused, *, polls: bool = False, has_guard: bool = True) -> str:
    stacks = [stack for stack in paused.list_stacks() if not stack.running.awaits_tasks]
    location = " and ".join(map(paused.locate, stacks))
    if polls:
        return f"{place} polls forever {location}"
    return f"{place} stays {location}{describe_guard(stacks[0]) if has_guard and len(stacks) == 1 else ''}"


def describe_guard(stack: Stack) -> str:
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
    return f", and requires `{ast.unparse(guards[0])}`" if len(guards) == 1 else ""


def reproduce_stuck(system: System, state: State, name: str) -> Finding | None:
    """Return the finding of this name if its process still never changes anything, ends or becomes idle."""
    place = next((one for one in list_waiting(system, state) if name_progress(one) == name), None)
    if place is None:
        return None
    search, report = search_unreduced(system, [state], states=_MAX_REPLAYED_STATES)
    if report.finding is not None:
        return None
    too_large = DscheckError(f"too many states are reachable for a replay to check the {name}: search again")
    if (graph := ProcessGraph.build(system, search, report)) is None:
        raise too_large
    moves = graph.list_moves(place)
    if any(move.has_effect for move in moves):
        return None
    ends = system.trees("ends") if has_own_ends(system) else []
    for later in map(graph.read_state, range(len(graph))):
        is_intended = bool(ends) and all(system.run_in(tree, later).result for tree in ends)
        if is_intended or place not in list_waiting(system, later):
            return None
    if report.stop != "exhausted":
        raise too_large
    return explain_stuck(system, state, {place: bool(moves)})


def has_own_ends(system: System) -> bool:
    return not system.model.declared("ends")[0].is_implicit
