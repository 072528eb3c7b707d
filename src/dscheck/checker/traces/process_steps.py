"""Adds to the steps of a model with processes what they did: their source, their calls and their nodes."""

from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.traces.execution import trace_step
from dscheck.checker.traces.slicing import find_read_slots
from dscheck.common.user_frames import is_service_class

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.instances import Instance, Occurrence
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System
    from dscheck.checker.traces.trace import Step


def describe_process_step(
    system: System, occurrence: Occurrence, step: Step, states: tuple[State, State]
) -> Step:
    """`states` are those before and after it."""
    layout = system.model.layout
    written = [place for place, _, _ in occurrence.writes]
    step = replace(step, internal=tuple(_name(place) for place in written if _is_private(layout, place)))
    if not occurrence.instance.processes:
        return step
    source, calls = trace_step(system, occurrence.instance, states, step.picks)
    own = [place for place in written if layout.processes.find_owner(place)]
    step = replace(step, process=_find_process(layout, occurrence.instance, own))
    if any(call.is_remote for call in calls):  # the process stays in its line
        step = replace(step, internal=(*step.internal, *map(_name, own)))
    numbers = find_read_slots(system, occurrence.path)
    read = [slot.place for slot in system.encoding.slots.all() if slot.number in numbers]
    built_in = {*layout.processes.places, *layout.up.values(), *layout.crash_counts.values()}
    variables = [place for place in (*read, *written) if place not in built_in]
    owners = {place.owner for place in variables}
    accessed = tuple(node.name for node in layout.nodes if node in owners and node.name != step.actor)
    has_effect = any((calls, step.chosen, step.sent, step.removed, step.printed, step.operations))
    is_local = (
        not has_effect
        and all(_is_private(layout, place) for place in variables)
        and any(_is_calling(system, place, states[1]) for place in own)
    )
    return replace(step, source=source, calls=calls, accessed=accessed, is_local=is_local)


def _find_process(layout: Layout, instance: Instance, written: list[Place]) -> str:
    """A handler's arguments do not say which process takes the message, but that one has moved on."""
    processes = instance.processes
    places = [place for place, process in layout.processes.places.items() if process in processes]
    called = [place for place in places if instance.args[: len(place.arguments)] == place.arguments]
    found = called if len(called) == 1 else [place for place in called or places if place in written]
    return str(found[0]) if found else ""


def _name(place: Place) -> str:
    return str(place.within or place)


def _is_private(layout: Layout, place: Place) -> bool:
    """Return whether it is a count of crashes, or a variable such as `_sessions` of a service."""
    if not isinstance(node := place.owner, Node):
        return False
    is_service = node in layout.remote_nodes or is_service_class(type(node))
    return (is_service and place.name.startswith("_")) or place is layout.crash_counts.get(node)


def _is_calling(system: System, place: Place, state: State) -> bool:
    return any(stack.request for stack in unpack(system.view(state).value(place)).list_stacks())
