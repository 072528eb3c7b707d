"""Why a step does not complete in a state: the guard that fails, or the values at which it raises.

The step is run again, and explained while that run is still the current one. So the values are those at the
failing line, after whatever the step has assigned before it.
"""

import linecache
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from types import FrameType, TracebackType
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.presentation import is_service
from dscheck.checker.notation.run import running
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.faults import is_cut_off
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.traces.explain import MAX_DEPTH, explain_empty_choice, explain_exception, explain_guard
from dscheck.checker.traces.finding import DisabledStep, Location, Reason
from dscheck.checker.traces.listings import explain_service_guard
from dscheck.checker.traces.operands import UNEXPLAINED
from dscheck.common.user_frames import SERVICES, is_dscheck, last_user_frame

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


MAX_CHOICES: Final = 16
"""The number of combinations of one step's choices that are explained."""
_FAULT_GUARDS: Final = {
    "restart": "a node that is down",
    "partition": "the end of the current partition",
    "heal": "a partition",
}


def list_disabled_steps(system: System, state: State) -> tuple[DisabledStep, ...]:
    """Return the actions and the handlers of waiting messages, if none of them is enabled.

    The steps of one method are adjacent, and handlers come first. Otherwise, the more a step has read, the
    earlier it comes: one that fails only its last guard explains more than one that fails its first.
    """
    reads: dict[str, dict[DisabledStep, int]] = {}
    handlers = {method.name for method in system.model.declared("receive")}
    for tree in system.trees("action", "receive"):
        if system.instances[tree].repeats_steps:
            continue
        for number, footprint in enumerate(system.runs(tree, state)):
            if footprint.leaf != DISABLED:
                return ()
            if number < MAX_CHOICES and (step := explain_disabled(system, tree, state, footprint.run.picks)):
                reads.setdefault(step.name, {})[step] = len(footprint.path)
    names = sorted(reads, key=lambda name: (name not in handlers, -max(reads[name].values())))
    steps = [step for name in names for step, _ in Counter(reads[name]).most_common()]
    return (*steps, *_list_receivers(system, state))


def _list_receivers(system: System, state: State) -> Iterator[DisabledStep]:
    """Yield the processes that only ever wait for messages, and so have no action."""
    actions = {method.name for method in system.model.declared("action")}
    for place, process in system.model.layout.processes.places.items():
        paused = unpack(system.view(state).value(place))
        if process.name not in actions and paused.frame is not None:
            yield DisabledStep(str(place), process.name, (Reason(f"a message, since it is {paused}"),))


def explain_disabled(system: System, tree: int, state: State, picks: Sequence[int]) -> DisabledStep | None:
    """Return the guard that stops a step with these picks; None for a handler without a message."""
    return _rerun(system, tree, state, picks, partial(_describe, system, state))


def explain_raising(
    system: System, tree: int, state: State, picks: Sequence[int], expected: BaseException
) -> tuple[Reason, ...]:
    """Return the values at the line where a step or a property raises `expected`."""

    def describe(_instance: Instance, _run: TrackedRun, raised: BaseException) -> tuple[Reason, ...]:
        # A refinement mapping or a step property needs another kind of run, and may fail differently here.
        is_same = type(raised) is type(expected) and last_user_frame(raised) == last_user_frame(expected)
        return explain_raised(raised) if is_same else ()

    return _rerun(system, tree, state, picks, describe) or ()


def explain_raised(raised: BaseException) -> tuple[Reason, ...]:
    """As `explain_raising`, for an exception of the current run."""
    frame = last_user_frame(raised)
    entries = [
        entry
        for entry in _walk(raised)
        if frame and (entry.tb_frame.f_code.co_filename, entry.tb_lineno) == (frame.filename, frame.lineno)
    ]
    return explain_exception(entries[-1]) if entries else ()


def _rerun[T](
    system: System,
    tree: int,
    state: State,
    picks: Sequence[int],
    describe: Callable[[Instance, TrackedRun, BaseException], T | None],
) -> T | None:
    instance, run = system.instances[tree], TrackedRun(system.encoding, observe_state(state), picks)
    with suppress(*UNEXPLAINED), system.model.layout.lock, running(run):
        try:
            instance.perform(run)
        except KeyboardInterrupt:
            raise
        except BaseException as raised:
            return describe(instance, run, raised)
    return None


def _describe(
    system: System, state: State, instance: Instance, run: TrackedRun, raised: BaseException
) -> DisabledStep | None:
    """Return None for a handler without a message."""
    own = [entry for entry in _walk(raised) if not is_dscheck(entry.tb_frame.f_code.co_filename)]
    label = instance.label(run.delivered)
    if run.chosen and instance.kind == "action":
        label += f" with {', '.join(map(format_value, run.chosen))} chosen"
    has_no_turn = any(entry.tb_frame.f_code.co_qualname == "Tasks.choose_turn" for entry in _walk(raised))
    if not own or has_no_turn:
        obstacle = _find_fault(instance, run) or _find_wait(instance, run)
        return DisabledStep(label, instance.name, (Reason(obstacle),)) if obstacle else None
    frame, line = own[-1].tb_frame, own[-1].tb_lineno
    if service := _find_service(own):
        is_own_action = instance.args[:1] == (service,) and hasattr(type(service), instance.name)
        action = instance.name if is_own_action and not instance.processes else None
        if reason := explain_service_guard(system, state, service, action):
            return DisabledStep(instance.label(run.delivered), instance.name, (reason,))
    reasons = _explain_requirement(frame, line) or explain_empty_choice(frame, line)
    source = linecache.getline(frame.f_code.co_filename, line).strip()
    guard = Reason(f"the guard in line {line}" + (f": {source}" if source else ""))
    return DisabledStep(label, instance.name, reasons or (guard,), Location(frame.f_code.co_filename, line))


def _find_service(entries: Sequence[TracebackType]) -> Node | None:
    """Return the service in whose own code, and not a subclass's, the last of these calls has stopped."""
    for frame in (entry.tb_frame for entry in reversed(entries)):
        if not str(frame.f_globals.get("__name__")).startswith(SERVICES):
            return None
        if service := next(filter(is_service, frame.f_locals.values()), None):
            return service
    return None


def _explain_requirement(frame: FrameType, line: int) -> tuple[Reason, ...]:
    """Explain a guard. Its alternatives are joined into the first reason, since any of them would do."""
    reasons = explain_guard(frame, line, MAX_DEPTH)
    if len(reasons) < 2:
        return reasons
    alternatives = [reason.condition for reason in explain_guard(frame, line)]
    values = (pair for reason in reasons if reason.condition in alternatives for pair in reason.values)
    within_helpers = (reason for reason in reasons if reason.condition not in alternatives)
    return Reason(" or ".join(alternatives), tuple(dict.fromkeys(values))), *within_helpers


def _find_fault(instance: Instance, run: TrackedRun) -> str:
    """Return what a step needs of a crashed node or a partition; empty if it only lacks a message."""
    layout, message = run.layout, run.delivered
    if instance.delivery is not None and message is None:
        return ""
    if instance.kind == "fault":
        has_spent = any(run.effects())  # the first write of a fault is to its budget
        if (budget := layout.budgets.get(instance.name)) is not None and not (has_spent or run.read(budget)):
            return f"a budget, but {budget} is 0"
        if needed := _FAULT_GUARDS.get(instance.name):
            return needed
    for node in instance.args:
        if isinstance(node, Node) and node in layout.up and not run.read(layout.up[node]):
            return f"a restart of {node}, which is down"
    if message is not None and is_cut_off(run, layout, message):
        return f"the end of the partition between {message.src} and {message.dst}"
    return ""


def _find_wait(instance: Instance, run: TrackedRun) -> str:
    """Return what a step needs of a process that does not wait for it; empty if that is done."""
    processes = instance.processes
    if instance.kind == "receive":
        return f"a process of {instance.args[0]} that waits for it" if processes and run.delivered else ""
    paused = processes[0].read(run.model, instance.args) if processes else None
    if paused is None or paused.frame is None or instance.name != processes[0].name:
        return ""
    stacks = [stack for stack in paused.list_stacks() if not stack.running.awaits_tasks]
    if any(not stack.running.position.may_step for stack in stacks):
        return f"a message, since it is {paused}"
    if any(stack.running.awaits_future for stack in stacks):
        return f"a step of another process, since it is {'; '.join(map(paused.locate, stacks))}"
    return ""


def _walk(raised: BaseException) -> Iterator[TracebackType]:
    entry = raised.__traceback__
    while entry is not None:
        yield entry
        entry = entry.tb_next
