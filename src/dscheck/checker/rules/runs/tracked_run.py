"""A tracked run: executes a method on one state, and records what it reads and writes.

A run reads the state only through observations. So the list of its observations and choices determines its
outcome in every state that gives the same results:

    run = TrackedRun(encoding, observe_state(state), picks=[1])
    with running(run):
        model.timeout(s1)      its first `choose` returns the option with index 1
    run.path                   the observations and choices, with their results
    run.effects()              the writes

`SlotRun` handles the variables. This subclass adds choices, messages and client operations.
"""

from collections.abc import Hashable, Iterator, Sequence
from itertools import chain
from types import FrameType
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import FIRST_MEMBER_LABEL, NO_MEMBER
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.run import Collection, Disabled, Loop, Place
from dscheck.checker.notation.values import format_value, key
from dscheck.checker.rules.runs.slot_run import SlotRun
from dscheck.checker.rules.slot import Observation, Observe, State, pad_state
from dscheck.common.errors import ControlFlow, ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.filters.loops import Loops

_MAX_OPTIONS: Final = 4_000_000
"""The engine allocates about 30 bytes for each option of a choice at once, before it tests any limit."""


class StateObserver:
    """Supplies the observations of one state."""

    __slots__ = ("state",)

    def __init__(self, state: State) -> None:
        self.state = state

    def __call__(self, observation: Observation) -> int:
        return observation.evaluate(self.state)


def observe_state(state: State) -> Observe:
    return StateObserver(state)


class Diverged(ControlFlow):
    """The run has read or chosen something else than the earlier run that it repeats."""


class TrackedRun(SlotRun):
    def __init__(self, encoding: Encoding, observe: Observe, picks: Sequence[int] = ()) -> None:
        super().__init__(encoding.layout, encoding.slots, observe)
        self.picks: list[int] = []
        """The index of the option that each choice so far has taken; `chosen` has the options."""
        self.chosen: list[Any] = []
        self.sent: list[Message] = []
        self.removed: list[Message] = []
        self.delivered: Message | None = None
        """The message that this run delivers, duplicates or loses."""
        self.recorded: list[Event] = []
        self._model, self._network = encoding.model, encoding.network
        self._monitored = encoding.monitored
        self._loops: Loops | None = encoding.loops
        self._prescribed_picks, self.key_orders = picks, encoding.key_orders

    @property
    def model(self) -> Model:
        return self._model

    @property
    def observer(self) -> TrackedRun:
        """The run that records the footprint.

        That is this one. A run over two states, as for a step property, may return one of its parts instead.
        """
        return self

    def open_loop(self, frame: FrameType, owner: Model | Node | None) -> Loop | None:
        """Return a filter for the loop that the model's code is starting in `frame`, if there is one.

        There is none if the encoding has filters turned off, or if the collection's `owner` belongs to
        another model.
        """
        if self._loops is None or (owner is not None and owner.layout is not self.layout):
            return None
        return self._loops.open(self, frame)

    # -- choices and messages

    def choose(self, options: Sequence[Any]) -> Any:
        """Return the option that `picks` prescribes, or the first one beyond the end of `picks`."""
        if not options:
            raise Disabled
        if len(options) > _MAX_OPTIONS:
            raise ModelError(
                f"this choice has {len(options):,} options, and a search tries at most {_MAX_OPTIONS:,}; "
                "choose among a few values that stand for the others"
            )
        position = len(self.picks)
        picked = self._prescribed_picks[position] if position < len(self._prescribed_picks) else 0
        if picked >= len(options):
            raise Diverged(f"it has only {len(options)} options where it had more than {picked} before")
        self.path.append((-len(options), picked))
        self.picks.append(picked)
        self.chosen.append(self.snapshot(options[picked]))
        return options[picked]

    def choose_member(self, selection: Collection, collection: Collection) -> Place | None:
        """Make a member choice from a part of a collection. Beyond the end of `picks`, take no member."""
        group, position = self._slots.group(selection), len(self.picks)
        picked = self._prescribed_picks[position] if position < len(self._prescribed_picks) else NO_MEMBER
        if not NO_MEMBER <= picked <= NO_MEMBER + len(group.places):
            raise Diverged(f"it chooses from {collection} where it had other options before")
        self._slots.rank_members(group, collection)
        self.path.append((FIRST_MEMBER_LABEL - group.number, picked))
        self.picks.append(picked)
        self.has_chosen_member = True
        return None if picked == NO_MEMBER else group.places[picked - NO_MEMBER - 1]

    def find_collection(self, message_filter: MessageFilter) -> Collection | None:
        return self._network.find_collection(message_filter)

    def send(self, message: Message) -> None:
        self.sent.append(message)
        self._network.put(self, message)

    def take(self, message: Message) -> None:
        """Remove a delivered or lost message, unless the network is persistent: it keeps all messages."""
        if self._network.removes_delivered or message._ignores_network_kind:
            self.removed.append(message)
            self._network.take(self, message)

    def is_in_flight(self, message: Message) -> bool:
        return self._network.contains(self, message)

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return self._network.count(self, message_filter)

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        yield from self._network.select(self, message_filter)

    def copies_in_flight(self, message: Message) -> list[Message]:
        return [message] * self._network.copies(self, message)

    # -- operations of clients

    def record(self, event: Event) -> None:
        check_event_is_monitored(self._model, event)
        self.recorded.append(event)
        for monitored_property in self._monitored:
            if monitored_property.covers(event):
                monitored_property.record(self, event)


def encode_initial_states(encoding: Encoding) -> list[list[int]]:
    """Return the distinct initial states, with the messages that set-up has sent."""
    slots, states = encoding.slots, []
    # A cache, since most values occur in many states: (slot, code) pairs, by the place and the value's id.
    writes: dict[tuple[Place, int], list[tuple[int, int]]] = {}
    distinct: dict[Hashable, Any] = {}
    for start in encoding.layout.starts:
        state, values = encoding.default.copy(), dict(start.values)
        for place in slots.splits:
            value = values[place] if place in values else encoding.layout.default(place)
            values[place] = distinct.setdefault(key(value), value)
        assigned = list(zip(values, map(id, values.values()), strict=True))
        if not all(map(writes.__contains__, assigned)):
            # A slot numbers its values in the order in which it first sees them, and saved searches
            # (checkpoints) contain these numbers. So the order of this loop, which includes the declared
            # values, must not change.
            for place, value in (encoding.declared_values | values).items():
                if (place, id(value)) not in writes:
                    writes[place, id(value)] = [
                        (slots[target].number, slots[target].number_of(stored))
                        for target, stored in encoding.list_stored(place, value)
                    ]
        for slot, number in chain.from_iterable(map(writes.__getitem__, assigned)):
            state[slot] = number
        if start.sent:
            run = TrackedRun(encoding, observe_state(state))
            for message in start.sent:
                run.send(message)
            state = slots.apply(state, *run.effects())
        states.append(state)
    # The messages of later states have added slots, which the earlier states lack. Padding fills these slots
    # with 0, which means that the message is not in flight.
    slot_count = encoding.rules.slot_count()
    padded = (tuple(pad_state(state, slot_count)) for state in states)
    return [list(state) for state in dict.fromkeys(padded)]


def check_event_is_monitored(model: Model, event: Event) -> None:
    """Reject an event on an object that none of the model's monitored properties covers.

    A model with several objects, such as one register for each key, records events with `on=key`. A property
    such as @linearizable then takes the object as its first argument. Without arguments it covers the events
    whose `on` is None. A model without any such property may record any event.
    """
    declared = [method for kind in MONITORED for method in model.declared(kind)]
    objects = [args[0] if args else None for method in declared for args in model.instances_of(method)]
    if declared and key(event.on) not in map(key, objects):
        names = ", ".join(sorted({format_value(on) for on in objects if on is not None}))
        advice = (
            f"write on=... with one of {names}"
            if names
            else "leave out on=..., or give the property a parameter"
        )
        raise ModelError(f"{event}, but no property covers that object; {advice}")
