"""Decoding of the engine's numeric paths into traces in the model's terms.

The engine keeps only states, so each step is run again to get its choices and messages.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from inspect import isfunction
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.codec import pack_whole, unpack
from dscheck.checker.notation.entries import join_entries
from dscheck.checker.notation.messages import format_route
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import Abandoned, Failed, Invoked, Responded
from dscheck.checker.notation.processes.calls import LateRequest
from dscheck.checker.notation.values import format_value, key
from dscheck.checker.rules.instances import EngineFinding
from dscheck.checker.rules.slot import state_at
from dscheck.checker.traces.finding import Location, locate
from dscheck.checker.traces.hidden_changes import format_completely, hides_change
from dscheck.checker.traces.itf_values import (
    EncodedValues,
    encode_fields,
    encode_value,
    encode_variables,
    name_arguments,
)
from dscheck.checker.traces.listings import Listings, list_private_variables
from dscheck.checker.traces.slicing import compute_slice
from dscheck.checker.traces.trace import Change, OperationEvent, Step, Trace, TraceMessage
from dscheck.common.user_frames import is_service_file, is_user_code

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.notation.run import Collection, Place
    from dscheck.checker.rules.instances import Instance, Occurrence
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


def build_trace(
    system: System, path: Sequence[EngineStep], engine_finding: EngineFinding | None = None
) -> Trace:
    """Decode a path that starts in an initial state. With a finding, mark what is irrelevant to it."""
    needed = compute_slice(system, path, engine_finding) if engine_finding is not None else None
    steps = []
    for number, ((_, _, before), (tree, picks, after)) in enumerate(pairwise(path)):
        occurrence = system.rerun(tree, before, picks)
        decoded = build_step(system, occurrence, before, after, picks)
        if needed is not None:
            decoded = mark_irrelevant(system, occurrence, decoded, needed[number])
        steps.append(decoded)
    return assemble_trace(system, state_at(path, 0), tuple(steps))


def assemble_trace(system: System, start: State, steps: tuple[Step, ...]) -> Trace:
    layout = system.model.layout
    return Trace(
        start=format_variables(system, start),
        free=find_free_variables(system),
        steps=steps,
        nodes=tuple(node.name for node in layout.nodes),
        budgets=tuple(map(str, layout.budgets.values())),
        in_flight=tuple(count_messages(system, start).elements()),
        encoded=EncodedValues(
            encode_variables(read_variables(system, start).items()),
            encode_messages(system.view(start).messages()),
        ),
        listings=Listings.of_state(system, start).to_dict(),
        internal=list_private_variables(layout),
    )


def build_step(
    system: System, occurrence: Occurrence, before: State, after: State, picks: Sequence[int]
) -> Step:
    old, new = (list(map(describe_message, system.view(state).messages())) for state in (before, after))
    instance, changes = occurrence.instance, tuple(diff_variables(system, before, after, occurrence.instance))
    private = list_private_variables(system.model.layout)
    step = Step(
        label=occurrence.label,
        kind=instance.kind,
        name=instance.name,
        actor=find_actor(instance),
        message=None if occurrence.delivered is None else describe_message(occurrence.delivered),
        picks=tuple(picks),
        chosen=tuple(map(format_value, occurrence.chosen)),
        changes=changes,
        sent=_list_additions(old, new),
        removed=tuple((Counter(old) - Counter(new)).elements()),
        operations=tuple(map(describe_event, occurrence.recorded)),
        others=tuple(name for name in _list_nodes(instance) if name != find_actor(instance)),
        printed=occurrence.printed,
        encoded=_encode_step(system, occurrence, after, {change.variable for change in changes}),
        internal=tuple(change.variable for change in changes if change.variable in private),
        listings=tuple(Listings.of_state(system, after).list_changes(Listings.of_state(system, before))),
        location=_locate_method(occurrence),
    )
    if not system.model.layout.processes:
        return step
    from dscheck.checker.traces.process_steps import describe_process_step  # it imports the translation

    return describe_process_step(system, occurrence, step, (before, after))


def _locate_method(occurrence: Occurrence) -> Location | None:
    """Return None for a fault, and for a method of a service."""
    method, message = occurrence.instance.source, occurrence.delivered
    if isinstance(message, LateRequest):
        method = getattr(type(message.dst), message.request.method)
    location = locate(method) if isfunction(method) else None
    if location is None or not is_user_code(location.file) or is_service_file(location.file):
        return None
    return location


def _list_additions(old: Sequence[TraceMessage], new: Sequence[TraceMessage]) -> tuple[TraceMessage, ...]:
    """Return the messages that `new` has in addition to `old`, in the order of `new`.

    A FIFO channel appends at its end, so of equal messages the last count as added: from [a, b] to [a, b, c,
    a], the result is (c, a).
    """
    kept, added = Counter(old), []
    for message in new:
        kept[message] -= 1
        if kept[message] < 0:
            added.append(message)
    return tuple(added)


def _encode_step(system: System, occurrence: Occurrence, after: State, changed: set[str]) -> EncodedValues:
    instance = occurrence.instance
    # The last argument of a delivery may be a channel; the trace has the message that was at its head.
    args = instance.args if instance.delivery is None else (*instance.args[:-1], occurrence.delivered)
    return EncodedValues(
        encode_variables(
            (place, value) for place, value in read_variables(system, after).items() if str(place) in changed
        ),
        encode_messages(occurrence.sent),
        encode_fields(name_arguments(instance.kind, instance.name, instance.source, args)),
        tuple(map(encode_value, occurrence.chosen)),
    )


def encode_messages(messages: Iterable[Message]) -> dict[str, Any]:
    return {str(describe_message(message)): encode_value(message) for message in messages}


def mark_irrelevant(system: System, occurrence: Occurrence, step: Step, needed: set[int]) -> Step:
    """Set `step.irrelevant`. `needed` has the state slots on which the violation depends after this step."""
    slots, network = system.encoding.slots, system.encoding.network
    moved = [(message, network.place(message)) for message in (*occurrence.sent, *occurrence.removed)]
    needed_messages = {
        str(describe_message(message)) for message, place in moved if slots[place].number in needed
    }
    changed = [
        place
        for place, _, _ in occurrence.writes
        if any(slot.number in needed for slot in slots.list_slots(place))
    ]
    if system.model.layout.links in changed:  # later steps may read any variable from there
        changed = [place for place, _, _ in occurrence.writes]
    needed_variables = {display_name(place) for place in changed}
    effects = [*(change.variable for change in step.changes), *map(str, step.sent), *map(str, step.removed)]
    if not (needed_variables or needed_messages):
        return replace(step, irrelevant=None)
    relevant = needed_variables | needed_messages
    return replace(step, irrelevant=tuple(effect for effect in effects if effect not in relevant))


def find_actor(instance: Instance) -> str:
    """Return the destination of a step's message, or else its first node argument; "" for none, or for a
    loss."""
    if instance.delivery is not None:
        return str(instance.delivery.dst) if instance.name != "lose" else ""
    return next(_list_nodes(instance), "")


def _list_nodes(instance: Instance) -> Iterator[str]:
    return iter(dict.fromkeys(arg.name for arg in instance.args if isinstance(arg, Node)))


def describe_message(message: Message) -> TraceMessage:
    src = "" if message.src is None else str(message.src)
    return TraceMessage(
        format_value(message).removesuffix(f" {format_route(src, message.dst)}"), src, str(message.dst)
    )


def describe_event(event: Event) -> OperationEvent:
    on = "" if event.on is None else format_value(event.on)
    match event:
        case Invoked():
            argument = "" if event.argument is None else format_value(event.argument)
            return OperationEvent("invoke", event.process.name, f"{event.function}({argument})", on)
        case Responded():
            return OperationEvent("respond", event.process.name, format_value(event.result), on)
        case Failed():
            return OperationEvent("fail", event.process.name, "", on)
        case Abandoned():
            return OperationEvent("abandon", event.process.name, "", on)


def diff_variables(
    system: System, before: State, after: State, step: Instance | None = None
) -> Iterator[Change]:
    old, new = format_variables(system, before), format_variables(system, after)
    earlier, later = (
        {str(variable): value for variable, value in read_variables(system, state).items()}
        for state in (before, after)
    )
    processes = {str(place): place for place in system.model.layout.processes.places}
    for name, text in new.items():
        if name in processes:
            if key(pack_whole(earlier[name])) != key(pack_whole(later[name])):
                summary = later[name].describe_step(
                    earlier[name], [*map(format_value, processes[name].arguments)]
                )
                is_own = step is not None and _is_step_of(step, processes[name])
                if is_own or old[name] != text:  # otherwise only an object that it shares has changed
                    yield Change(name, old[name], text, summary if is_own else f"{name} is {summary}")
        elif hides_change(earlier[name], later[name]):
            yield Change(name, format_completely(earlier[name]), format_completely(later[name]))
        elif old[name] != text:
            yield Change(name, old[name], text)


def _is_step_of(step: Instance, place: ProcessPlace) -> bool:
    """Return whether the label of a step shows that it belongs to this instance of a process."""
    variables = [process.variable.name for process in step.processes]
    return variables == [place.name] and step.args[: len(place.arguments)] == place.arguments


def read_variables(system: System, state: State) -> dict[Place | Collection, Any]:
    """Return the value of each variable. A set or dict is one entry; a table has one entry per key."""
    members: dict[Collection, list[Any]] = {collection: [] for collection in system.model.layout.collections}
    values: dict[Place | Collection, Any] = {}
    for place, value in system.view(state).variables():
        # For a collection, this only reserves its position in `values`. The next loop sets its value.
        values[place.within or place] = unpack(value)
        if place.within is not None and value:
            members[place.within].append((place.key, value))
    for collection, entries in members.items():
        is_set = collection.empty is None
        values[collection] = frozenset(key for key, _ in entries) if is_set else _join(collection, entries)
    return values


def format_variables(system: System, state: State) -> dict[str, str]:
    """This does not format the result of `read_variables`, whose frozensets have lost the order of their
    members."""
    dicts = (collection for collection in system.model.layout.collections if collection.empty is not None)
    members: dict[Collection, list[Any]] = {collection: [] for collection in dicts}
    values: dict[str, str] = {}
    for place, value in system.view(state).variables():
        values[display_name(place)] = "" if place.within else format_value(value)  # "" reserves its position
        if place.within is not None:
            entries = members.setdefault(place.within, [])
            if value:
                entries.append((place.key, value))
    for collection, entries in members.items():
        if collection.empty is None:  # a set; the members of a finite type keep their declared order
            values[str(collection)] = f"{{{', '.join(format_value(key) for key, _ in entries)}}}"
        else:
            values[str(collection)] = format_value(_join(collection, entries))
    return values


def _join(collection: Collection, entries: list[tuple[Any, Any]]) -> dict[Any, Any]:
    by_key = dict(entries)
    return join_entries(collection, [(name, by_key[name]) for name in collection.sort(by_key)])


def display_name(place: Place) -> str:
    return str(place.within or place)


def count_messages(system: System, state: State) -> Counter[TraceMessage]:
    return Counter(map(describe_message, system.view(state).messages()))


def find_free_variables(system: System) -> tuple[str, ...]:
    first, *others = [format_variables(system, state) for state in system.initial]
    return tuple(name for name, value in first.items() if any(other[name] != value for other in others))
