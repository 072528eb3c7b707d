"""Checks that a `Log` can give the results that Kafka has given, in the same order of events."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

from dscheck import Model, Node, bound, budget, caller, choose, explore, process, require, var
from dscheck.services.log import CommitFailed, Log

PARTITIONS = 2
CALLBACKS = ("on_assign", "on_revoke", "on_lost")


class Event(NamedTuple):
    client: int
    call: str
    """One of the cases in `Replay.perform`. A "poll" lasts until the client's next "polled".

    The events from a callback, such as "on_assign", up to the client's next "return" are in it.
    """
    argument: Any = None
    result: Any = None


History = tuple[Event, ...]


class Client(Node): ...


def count(call: str, events: Sequence[Event]) -> int:
    return sum(event.call == call for event in events)


def list_impossible(log_class: type[Log], histories: Sequence[History]) -> list[History]:
    """Return the histories that no run of the model has."""

    class Replay(Model):
        crashes: int = budget("crash", 1)
        number: int = var(0)
        turn: int = var(0)

        def setup(self) -> None:
            [self.log] = self.make(log_class, 1, "log")
            self.log.partitions, self.log.timeouts = PARTITIONS, 99
            self.clients = self.make(Client, 3, "c")
            self.number = choose(range(len(histories)))
            self.crashes = count("crash", histories[self.number])

        @bound
        def faults_are_in_turn(self) -> bool:
            events, after = histories[self.number], self.turn + 1
            may_expel = self.log._timeouts_so_far <= count("expel", events[:after])
            return may_expel and self.crashes >= count("crash", events[after:])

        def get_event(self, c: Client) -> Event:
            events = histories[self.number]
            require(self.turn < len(events) and self.clients[events[self.turn].client] is c)
            return events[self.turn]

        @process
        def run(self, c: Client):
            consumer = late = None
            while True:
                yield
                event = self.get_event(c)
                if event.call == "subscribe":
                    consumer = self.log.subscribe("g", **dict(event.argument))
                elif event.call == "listen":
                    callbacks = {name: partial(self.call_back, c, name) for name in CALLBACKS}
                    consumer = self.log.subscribe("g", **dict(event.argument), **callbacks)
                elif event.call == "delay commit":
                    late = self.log._issue_ticket(consumer._id), event.argument
                else:
                    yield from self.perform(c, event, consumer, late)
                self.turn += 1

        def call_back(self, c: Client, name: str, consumer: Any, partitions: list[int]):
            yield
            require(self.get_event(c)[1:3] == (name, tuple(partitions)))
            while True:
                self.turn += 1
                yield
                event = self.get_event(c)
                if event.call == "return":
                    self.turn += 1
                    return
                yield from self.perform(c, event, consumer, None)

        def perform(self, c: Client, event: Event, consumer: Any, late: Any):
            so_far = histories[self.number][: self.turn + 1]
            match event.call:
                case "append":
                    record = yield from self.log.append(*event.argument)
                    require((record.partition, record.offset) == event.result)
                case "poll":
                    self.turn += 1
                    records = yield from consumer.poll(event.argument, wait=False)
                    batch = tuple((record.value, record.partition, record.offset) for record in records)
                    require(self.get_event(c).result == (tuple(consumer.assignment), batch))
                case "commit" | "late commit":
                    try:
                        if event.call == "commit":
                            yield from consumer.commit(event.argument and dict(event.argument))
                        else:
                            yield from self.log._commit(*late)
                    except CommitFailed:
                        require(not event.result)
                    else:
                        require(event.result)
                case "committed":
                    require(tuple(self.log.committed("g", p) for p in range(PARTITIONS)) == event.result)
                case "seek":
                    consumer.seek(*event.argument)
                case "close":
                    yield from consumer.close()
                case "begin close":
                    self.turn += 1
                    yield from consumer.close()
                    require(self.get_event(c).call == "closed")
                case "expel":
                    require(self.log._timeouts_so_far == count("expel", so_far))
                    require(self.log._get_status(consumer._id) == "expelled")
                case "crash":
                    require(caller().crashes == so_far.count(event))
                case _:
                    require(False)  # a callback that the model does not make here

    graph = explore(Replay(), audit="none").to_networkx(limit=500_000)
    reached = {(int(state["number"]), int(state["turn"])) for _, state in graph.nodes(data="variables")}
    return [history for number, history in enumerate(histories) if (number, len(history)) not in reached]
