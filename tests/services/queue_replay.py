"""Checks that a `Queue` can give the results that a real server has given, in the same order of calls."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from dscheck import Model, Node, action, bound, budget, caller, choose, explore, process, require, var
from dscheck.services.queue import Queue


class Event(NamedTuple):
    client: int
    call: str
    """A method of `Queue`, or "crash", or "restart" for a crash of the server."""
    argument: Any = None
    """The body to publish, or the index of a message among those that the client holds."""
    result: Any = None
    """For `receive`: None, or the body with `deliveries`, or with `redelivered`."""


class History(NamedTuple):
    """It ends with an empty queue."""

    events: tuple[Event, ...]
    dead_letters: tuple[str, ...]
    timeouts: int = 0


class Client(Node): ...


def count_crashes(events: Sequence[Event]) -> int:
    return sum(event.call in ("crash", "restart") for event in events)


def matches(message: Any, result: Any) -> bool:
    if message is None or result is None:
        return message is result
    body, count = result
    return (body, count) == (message.body, message.redelivered if type(count) is bool else message.deliveries)


def list_impossible(queue_class: type[Queue], histories: Sequence[History]) -> list[History]:
    """Return the histories that no run of the model has."""

    class Replay(Model):
        crashes: int = budget("crash", 1)
        number: int = var(0)
        turn: int = var(0)
        is_complete: bool = var(False)

        def setup(self) -> None:
            [self.queue] = self.make(queue_class, 1, "queue")
            self.clients = self.make(Client, 3, "c")
            self.number = choose(range(len(histories)))
            self.crashes = count_crashes(histories[self.number].events)
            self.queue.timeouts = 0
            self.queue._timeouts_so_far = -histories[self.number].timeouts
            self.queue.count_limit = 99

        @bound
        def crashes_in_turn(self) -> bool:
            return self.crashes >= count_crashes(histories[self.number].events[self.turn + 1 :])

        @process
        def run(self, c: Client):
            held = ()
            while True:
                yield
                events = histories[self.number].events
                require(self.turn < len(events) and self.clients[events[self.turn].client] is c)
                held = yield from self.perform(events[self.turn], held)
                self.turn += 1

        def perform(self, event: Event, held: tuple[Any, ...]):
            if event.call in ("crash", "restart"):
                events = histories[self.number].events
                own = [one for one in events[: self.turn + 1] if one[:2] == (event.client, "crash")]
                require(
                    caller().crashes == len(own) and self.crashes == count_crashes(events[self.turn + 1 :])
                )
            elif event.call == "publish":
                yield from self.queue.publish(event.argument)
            elif event.call == "receive":
                message = yield from self.queue.receive(wait=False)
                require(matches(message, event.result))
                held += (message,) if message else ()
            else:
                settle = {"ack": self.queue.ack, "nack": self.queue.nack, "reject": self.queue.reject}
                yield from settle[event.call](held[event.argument])
                held = held[: event.argument] + held[event.argument + 1 :]
            return held

        @action
        def finish(self) -> None:
            history = histories[self.number]
            require(self.turn == len(history.events) and not self.queue.messages)
            require(sorted(self.queue.dead_letters) == sorted(history.dead_letters))
            self.is_complete = True

    graph = explore(Replay(), audit="none").to_networkx(limit=500_000)
    states = [variables for _, variables in graph.nodes(data="variables")]
    possible = {int(state["number"]) for state in states if state["is_complete"] == "True"}
    return [history for number, history in enumerate(histories) if number not in possible]
