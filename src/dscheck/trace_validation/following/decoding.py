"""Converts the end of a behaviour that `follow` has found into a `Trace`, which reports can print and draw.

The search keeps only the last state, and for each `Move` the old values of the cells that it wrote. So
`build_trace` goes backwards, and undoes one move at a time:

    last state    term = 3
    move 2        old: {term: 2}    gives the step "term: 2 => 3"
    move 1        old: {term: 1}    gives the step "term: 1 => 2", and the start term = 1
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.network import NETWORK_KINDS
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import format_value, order
from dscheck.checker.traces.changes import format_entry_changes
from dscheck.checker.traces.from_engine import describe_event, describe_message, encode_messages
from dscheck.checker.traces.hidden_changes import format_completely, hides_change
from dscheck.checker.traces.itf_values import (
    EncodedValues,
    encode_fields,
    encode_value,
    name_arguments,
)
from dscheck.checker.traces.listings import Listings, list_private_variables
from dscheck.checker.traces.trace import Change, Step, Trace, TraceMessage
from dscheck.trace_validation.following.rendering import Renderer
from dscheck.trace_validation.readings import Reading
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.large_values import Entries
from dscheck.trace_validation.semantics.matching import abridge, describe
from dscheck.trace_validation.semantics.network import Envelope, count_copies
from dscheck.trace_validation.semantics.state import Cell, Cells, Move, Write, decode
from dscheck.trace_validation.semantics.steps import get_actor

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.following.search import Snapshot
    from dscheck.trace_validation.semantics.mismatch import Mismatch

_MAX_SEARCHED_TEXT: Final = 2_000


def build_trace(model: Model, snapshot: Snapshot, length: int | None) -> tuple[Trace, tuple[str, ...]]:
    """Return the last `length` steps that lead to a state (all for None), and the line of each.

    `snapshot` is the state with a copy of its variables, but not of its messages. So the messages in flight
    at the start are inferred: those that the steps remove without having sent them. If the trace is the
    whole run, those that the model's `setup` sends are included too.
    """
    links = list(islice(snapshot.state.path or (), length))
    variables, steps, renderer = dict(snapshot.variables), [], Renderer()
    private = list_private_variables(model.layout)
    context = Context.create(model, ()) if private else None
    listings = Listings(model.layout, Execution(context, dict(variables))) if context else None
    for link in links:
        step = _build_step(link.move, variables, renderer)
        variables.update((cell, value) for cell, value in link.move.old.items() if cell in variables)
        if context and listings:
            later, listings = listings, Listings(model.layout, Execution(context, dict(variables)))
            internal = tuple(change.variable for change in step.changes if change.variable in private)
            step = replace(step, internal=internal, listings=tuple(later.list_changes(listings)))
        steps.append(step)
    steps.reverse()
    start = {str(cell): renderer.format(cell, value) for cell, value in variables.items()}
    # If older links were dropped, the oldest remaining one has no parent either, but has `earlier_writes`.
    is_whole = not links or (links[-1].parent is None and links[-1].earlier_writes is None)
    in_flight = Counter(_list_initial_messages(model, start) if is_whole else ())
    trace = Trace(
        start=start,
        free=(),
        steps=tuple(steps),
        nodes=tuple(node.name for node in model.layout.nodes),
        in_flight=tuple((in_flight | _find_unsent(steps)).elements()),
        encoded=EncodedValues(
            renderer.encode(variables.items()),
            encode_messages(message for initial in model.layout.starts for message in initial.sent),
        ),
        listings=listings.to_dict() if listings else {},
        internal=private,
    )
    moves = (link.move for link in reversed(links))
    lines = (f"before {move.where}" if move.is_hidden else str(move.where) for move in moves)
    return trace, tuple(lines)


def _describe_change(move: Move, cell: Cell, value: Any, renderer: Renderer) -> Change:
    before, after = renderer.format(cell, move.old[cell]), renderer.format(cell, value)
    # The search for a hidden attribute reads the whole value, which a long log may have made large.
    is_searched = before == after or len(after) <= _MAX_SEARCHED_TEXT
    if is_searched and hides_change(old := decode(cell, move.old[cell]), new := decode(cell, value)):
        return Change(str(cell), format_completely(old), format_completely(new))
    return Change(str(cell), before, after, _summarize_entries(move, cell, value))


def _build_step(move: Move, after: Cells, renderer: Renderer) -> Step:
    changes = [_describe_change(move, cell, after[cell], renderer) for cell in after if cell in move.changed]
    changed = tuple(change for change in changes if change.before != change.after)
    variables = renderer.encode((cell, after[cell]) for cell in after if cell in move.changed)
    if (step := move.step) is None:
        owner = next((cell.owner.name for cell in move.old if isinstance(cell.owner, Node)), "")
        return Step(
            get_label(move), name="assign", actor=owner, changes=changed, encoded=EncodedValues(variables)
        )
    copies = Counter[TraceMessage]()  # the change in the number in flight: positive if sent
    for cell, held in move.copies.items():
        assert isinstance(cell, Envelope)
        copies[describe_message(cell.message)] = count_copies(held) - count_copies(move.old[cell])
    actor, last = get_actor(step), step.args[-1] if step.args else None
    return Step(
        label=step.label(),
        kind=step.kind,
        name=step.name,
        actor="" if actor is None else actor.name,
        message=describe_message(last) if isinstance(last, Message) else None,
        picks=tuple(move.picks),
        chosen=tuple(map(format_value, move.chosen)),
        changes=changed,
        sent=tuple((+copies).elements()),
        removed=tuple((-copies).elements()),
        operations=tuple(map(describe_event, move.recorded)),
        others=tuple(
            dict.fromkeys(arg.name for arg in step.args if isinstance(arg, Node) and arg is not actor)
        ),
        encoded=EncodedValues(
            variables,
            encode_messages(cell.message for cell in move.copies if isinstance(cell, Envelope)),
            encode_fields(name_arguments(step.kind, step.name, step.source, step.args)),
            tuple(map(encode_value, move.chosen)),
        ),
    )


def _summarize_entries(move: Move, cell: Cell, after: Any) -> str:
    """Format a move's changes to a dict, as in `next[s2]: 1 => 2`, without examining its other entries.

    The result is empty for other variables, and for an `OrderedDict`, whose order may have changed too.
    """
    if type(after) is not Entries or cell.has_positions:
        return ""
    keys = sorted((place.key for place in move.entries if place.within is cell), key=order)
    old, new = (
        {format_value(key): format_value(entry[0]) for key in keys if (entry := entries.get(key))}
        for entries in (move.old[cell], after)
    )
    return format_entry_changes(str(cell), old, new)


def _find_unsent(steps: list[Step]) -> Counter[TraceMessage]:
    available, unsent = Counter[TraceMessage](), Counter[TraceMessage]()
    for step in steps:
        unsent += Counter(step.removed) - available
        available = available - Counter(step.removed) + Counter(step.sent)
    return unsent


def _list_initial_messages(model: Model, start: dict[str, str]) -> Iterator[TraceMessage]:
    """Yield the messages that `setup` sends in every initial state that agrees with the variables in `start`.

    Several initial states may agree, and the run began in one of them, so only their common messages are
    certain. A message is repeated only if the model's kind of network counts copies.
    """
    candidates = [
        Counter(map(describe_message, initial.sent))
        for initial in model.layout.starts
        if all(
            start.get(str(place)) in (None, format_value(value)) for place, value in initial.values.items()
        )
    ]
    common = candidates[0] if candidates else Counter()
    for other in candidates:
        common &= other
    return common.elements() if NETWORK_KINDS[model.network].counts_copies else iter(common)


def build_rejected_step(model: Model, mismatch: Mismatch, place: str) -> Step:
    """Return the step that does not fit the log. It has no effects, since the model could not take it.

    If no step of the model was found to try, the label comes from the reading. `place` is where the log has
    the record.
    """
    if step := mismatch.step:
        actor = get_actor(step)
        message = next((describe_message(arg) for arg in step.args if isinstance(arg, Message)), None)
        return Step(step.label(), actor=actor.name if actor else "", message=message, place=place)
    reading = mismatch.reading or Reading()
    label, node = reading.action or "values in the log", reading.node
    if isinstance(reading.receives, Mapping) and reading.receives:
        label = f"{reading.action or 'receive'} {describe(reading.receives)}"
        node = node or reading.receives.get("dst")
    actor_name = find_named_node(model, str(node or reading.args or reading.action))
    return Step(abridge(label), actor=actor_name, place=place)


def find_named_node(model: Model, text: str) -> str:
    """Return the first word of a text that is the name of a node; empty if there is none."""
    names = {node.name for node in model.layout.nodes}
    return next((word for word in re.findall(r"[\w-]+", text) if word in names), "")


def get_label(move: Move | Write) -> str:
    return "values from the log" if move.step is None else move.step.label()
