"""The kinds of network, and `Model.in_flight`, a read-only set of the messages in the network.

`explore` and `follow` store messages differently, but both take the rules of each kind from here.

``self.in_flight(Vote, term=2)`` returns an `InFlight`, with one `MessageFilter` for `Vote` and one for each
subclass. It holds no messages: its `in`, `len` and iteration each read from the current run.
"""

import sys
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final, NamedTuple

from dscheck._engine import Packed
from dscheck.checker.notation.bytecode import is_starting_loop
from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message, unseal
from dscheck.checker.notation.run import Run, require_run
from dscheck.checker.notation.sets import ObservedSet
from dscheck.checker.notation.values import format_value, key
from dscheck.common.errors import ModelError


class NetworkKind(NamedTuple):
    counts_copies: bool
    """Whether sending a message that is in flight adds a copy, instead of changing nothing."""
    is_ordered: bool
    """Whether only the oldest message of each channel can be delivered, lost or duplicated."""
    removes_delivered: bool


NETWORK_KINDS: Final = {
    "set": NetworkKind(counts_copies=False, is_ordered=False, removes_delivered=True),
    "bag": NetworkKind(counts_copies=True, is_ordered=False, removes_delivered=True),
    "persistent": NetworkKind(counts_copies=False, is_ordered=False, removes_delivered=False),
    "fifo": NetworkKind(counts_copies=True, is_ordered=True, removes_delivered=True),
}


@dataclass(frozen=True)
class MessageFilter:
    """Selects the messages of exactly one class, optionally by the values of their fields."""

    message_class: type[Message]
    fields: tuple[tuple[str, Any], ...] = field(default=(), compare=False)
    identity: Hashable = ()
    """`fields` in a form that distinguishes types. Filters are compared by it, since `1 == True`."""

    def matches(self, message: Any) -> bool:
        return type(message) is self.message_class and all(
            getattr(message, name) == value for name, value in self.fields
        )


class InFlight(ObservedSet):
    """The distinct messages of a class and its subclasses that are in the network."""

    _invalid_reason = (
        "a view of the network, which differs from state to state; write frozenset(...) around it"
    )

    def __init__(self, message_class: type[Message], field_values: Mapping[str, Any]) -> None:
        conditions = tuple(sorted(field_values.items()))
        self._description = ", ".join(
            [message_class.__name__, *(f"{name}={format_value(value)}" for name, value in conditions)]
        )
        field_names = [declared_field.name for declared_field in fields(message_class)]
        for name in field_values:
            if name not in field_names:
                raise ModelError(
                    f"{self!r}: {message_class.__name__} has no field `{name}`; it has "
                    f"{', '.join(field_names)}"
                )
        packed = pack(conditions, repr(self))  # the filter outlives the run, so it needs a copy
        classes = with_subclasses([message_class])
        self._filters = [MessageFilter(cls, unpack(packed), key(packed)) for cls in classes]

    @property
    def _run(self) -> Run:
        return require_run(self)

    def __contains__(self, message: Any) -> bool:
        run = self._run
        if not any(type(message) is message_filter.message_class for message_filter in self._filters):
            return False
        # The messages of an anonymous class record no sender, so they are in flight with `src=None`.
        if message.dst is None or (message.src is None and not message._is_anonymous):
            raise ModelError(
                f"{message!r} in {self!r}: a message in flight needs a source and a destination; "
                f"write {type(message).__name__}(..., src=a, dst=b)"
            )
        if message._is_anonymous:
            message = replace(message, src=None)
        if type(pack(message, repr(self))) is Packed:  # equal messages may differ in the order of their dicts
            return message in self._messages(is_loop=False)
        is_selected = any(message_filter.matches(message) for message_filter in self._filters)
        return is_selected and run.is_in_flight(message)

    def __iter__(self) -> Iterator[Message]:
        return self._messages(is_starting_loop(sys._getframe(1)))

    def _messages(self, is_loop: bool) -> Iterator[Message]:
        """Yield the messages. With `is_loop`, they go straight to a `Loop`, which may skip some."""
        for message_filter in self._filters:
            run = self._run
            loop = run.open_loop(sys._getframe(1), None) if is_loop else None
            yield from map(
                unseal, loop.messages(message_filter) if loop else run.list_in_flight(message_filter)
            )

    def list_classes(self) -> list[type[Message]]:
        """Return the classes of its messages, in the order of iteration."""
        return [message_filter.message_class for message_filter in self._filters]

    def __len__(self) -> int:
        return sum(self._run.count_in_flight(message_filter) for message_filter in self._filters)

    def __repr__(self) -> str:
        return f"in_flight({self._description})"
