"""A minimal `Run` for tests: a dict of values, with a log of the observations."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import AbstractContextManager
from typing import Any

from dscheck import Message, Model
from dscheck.checker.notation.network import MessageFilter
from dscheck.checker.notation.operations import Event
from dscheck.checker.notation.precision import call_precisely
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, running
from dscheck.checker.notation.stand_ins import confirm_error
from dscheck.checker.notation.values import format_value, order


class PlainRun(Run):
    """Reads and writes its own dict. It chooses by `picks`, and after that the first option."""

    def __init__(
        self, model: Model, *, start: int = 0, picks: Sequence[int] = (), after: PlainRun | None = None
    ) -> None:
        self.layout = model.layout
        self.values: dict[Place, Any] = dict(after.values if after else model.layout.starts[start].values)
        self.picks = list(picks)
        self.sent: list[Message] = []
        self.recorded: list[Event] = []
        self.log: list[str] = []
        """Every observation."""

    def peek(self, place: Place) -> Any:
        return self.values.get(place, self.layout.default(place))

    def elements(self, collection: Collection) -> list[Any]:
        return [place.key for place in self.layout.member_places(collection) if self.peek(place)]

    def read(self, place: Place) -> Any:
        self.log.append(str(place))
        return self.peek(place)

    def write(self, place: Place, value: Hashable) -> None:
        self.values[place] = value

    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        self.log.append(f"{place} {name}")
        return function(self.peek(place))

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        self.values[place] = function(self.peek(place))

    def contains(self, collection: Collection, element: Hashable) -> bool:
        return bool(self.read(self.layout.member_place(collection, element)))

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self.write(self.layout.member_place(collection, element), member)

    def size(self, collection: Collection) -> int:
        self.log.append(f"len({collection.owner}.{collection.name})")
        return len(self.elements(collection))

    def members(self, collection: Collection) -> Iterator[Any]:
        for element in self.elements(collection):
            self.log.append(f"{collection.owner}.{collection.name} next {format_value(element)}")
            yield element

    def choose(self, options: Sequence[Any]) -> Any:
        if not options:
            raise Disabled
        return options[self.picks.pop(0) if self.picks else 0]

    def send(self, message: Message) -> None:
        self.sent.append(message)

    def is_in_flight(self, message: Message) -> bool:
        return message in self.sent

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return len(set(self.list_in_flight(message_filter)))

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        return iter(sorted((m for m in set(self.sent) if message_filter.matches(m)), key=order))

    def record(self, event: Event) -> None:
        self.recorded.append(event)


def run(model: Model, **options: Any) -> AbstractContextManager[PlainRun]:
    """Return a context in which the model's variables can be used; `after` continues an earlier run."""
    return running(PlainRun(model, **options))  # type: ignore[return-value]


def run_steps(model: Model, *steps: Callable[[Any], object]) -> object:
    """Call each step with the model in its own run, as precisely as they need; return the last result."""

    def run_all(instance: Model) -> object:
        last = result = None
        for step in steps:
            with run(instance, after=last) as last:
                result = step(instance)
        return result

    def run_confirmed(instance: Model) -> object:
        try:
            return run_all(instance)
        except Exception as error:
            confirm_error(error, lambda: run_all(instance))
            raise

    return call_precisely(run_confirmed, model)
