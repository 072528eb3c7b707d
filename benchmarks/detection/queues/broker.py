"""A simulated message broker and its clients. A seed determines a run, whose truth is known.

A call is invoked, takes effect and returns in three separate steps, between which other clients run. A call
that times out takes effect before that, later, or never. A consumer that crashes leaves its deliveries open,
until they expire. At the end, the producers stop, and consumers may drain the queues.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from random import Random
from typing import Any, Final

FAULTS: Final = {
    "loses a ready message": {"at-least-once"},
    "loses a nacked message": {"at-least-once"},
    "loses an expired message": {"at-least-once"},
    "forgets an ack": {"durable-acks", "at-most-once"},
    "duplicates a message": {"durable-acks", "at-most-once"},
    "invents a message": {"at-most-once"},
    "applies a failed enqueue": {"durable-acks", "at-most-once"},
}
"""The levels that each fault can violate."""
_ACK_FAULTS: Final = ("loses a nacked message", "loses an expired message", "forgets an ack")


@dataclass(frozen=True)
class Settings:
    steps: int = 5
    """The calls of each consumer before the drain. The producers make half as many."""
    producers: int = 1
    consumers: int = 2
    queues: int = 1
    acks: str = "element"
    """none, or what settlements name: element, tag (1, 2, ... by connection), receipt, bare or mixed."""
    has_keyed_acks: bool = True
    prefetch: int = 1
    values: str = "words"
    """words or numbers (1, 2, ...), which are unique; or repeated."""
    timeouts: float = 0.0
    """The chance that a call times out. Half as many fail."""
    crashes: float = 0.0
    nacks: float = 0.0
    expiries: float = 0.0
    """The chance at each step that some delivery expires, also one of a live consumer."""
    keeps_names: bool = False
    """Whether a consumer is the same process after a crash."""
    records_crashes: bool = False
    accepts_late_acks: bool = False
    """Whether the ack of an expired delivery removes the message, or else fails."""
    drain: str = "marked"
    """none, unmarked, marked, or whole: marked and with the hint whole_final_reads."""
    drainers: int = 1
    waits: bool = True
    """Whether all deliveries have expired before the drain."""
    fault: str = ""
    fault_rate: float = 0.4

    @classmethod
    def draw(cls, random: Random) -> Settings:
        acks = random.choice(["none", "none", "element", "element", "tag", "tag", "receipt", "bare", "mixed"])
        drain = random.choice(["none", "unmarked", "unmarked", "marked", "marked", "marked", "whole"])
        faults = [fault for fault in FAULTS if acks != "none" or fault not in _ACK_FAULTS]
        consumers = random.randint(1, 3)
        return cls(
            steps=random.randint(6, 10) // consumers + 1,
            producers=random.randint(1, 2),
            consumers=consumers,
            queues=random.choice([1, 1, 2]),
            acks=acks,
            has_keyed_acks=random.random() < 0.7,
            prefetch=random.choice([1, 1, 2, 3]),
            values=random.choice(["words", "numbers", "repeated"]),
            timeouts=random.choice([0, 0.05, 0.2]),
            crashes=random.choice([0, 0.15]),
            nacks=random.choice([0, 0.3]),
            expiries=random.choice([0, 0.05]),
            keeps_names=random.random() < 0.5,
            records_crashes=random.random() < 0.5,
            drainers=random.choice([1, 1, 2]),
            accepts_late_acks=random.random() < 0.5,
            drain=drain,
            waits=drain == "whole" or random.random() < 0.8,
            fault=random.choice(faults) if random.random() < 0.6 else "",
        )


@dataclass
class Call:
    process: str
    function: str
    key: str | None
    argument: Any
    invoked: int
    is_final: bool = False
    has_tag: bool = False
    """Whether the argument is a delivery tag."""
    outcome: str = "info"
    result: Any = None
    returned: int = 0
    """When the client got the reply, or gave up."""


@dataclass
class Run:
    settings: Settings
    calls: list[Call] = field(default_factory=list)
    violated: set[str] = field(default_factory=set)
    """The levels that the broker may have violated. It has certainly kept the others."""
    has_loss: bool = False
    """Whether a message is gone whose enqueue succeeded, and which no ack has removed."""


@dataclass(eq=False)
class _Message:
    key: str
    value: Any
    put: Call


@dataclass(eq=False)
class _Delivery:
    message: _Message
    tag: int = 0


_Client = Generator[None, None, Any]
_REFUSED: Final = object()


def simulate(settings: Settings, random: Random) -> Run:
    return _Simulation(settings, random).run()


class _Broker:
    def __init__(self, run: Run, random: Random, keys: list[str]) -> None:
        self._run, self._settings, self._random = run, run.settings, random
        self._ready = {key: deque[_Message]() for key in keys}
        self.held: dict[_Message, _Delivery] = {}
        self._acknowledged, self._delivered = set[_Message](), set[_Message]()
        self._dropped: list[_Message] = []

    def misbehaves(self, fault: str) -> bool:
        happens = self._settings.fault == fault and self._random.random() < self._settings.fault_rate
        if happens:
            self._run.violated |= FAULTS[fault]
        return happens

    @property
    def has_loss(self) -> bool:
        return any(one.put.outcome == "ok" and one not in self._acknowledged for one in self._dropped)

    def enqueue(self, put: Call) -> None:
        message = _Message(put.key, put.argument, put)
        ready = self._ready[message.key]
        if self.misbehaves("loses a ready message"):
            self._dropped.append(message)
        else:
            ready.append(message)
        if self.misbehaves("duplicates a message"):
            ready.append(replace(message))
        if self.misbehaves("invents a message"):
            ready.append(replace(message, value=f"invented {self._random.random():.6f}"))

    def dequeue(self, key: str) -> _Delivery | None:
        ready = self._ready[key]
        while ready and ready[0] in self._acknowledged:
            ready.popleft()
        if not ready:
            return None
        delivery = _Delivery(message := ready.popleft())
        if message in self._delivered:
            self._run.violated.add("at-most-once")
        self._delivered.add(message)
        if self._settings.acks != "none":
            self.held[message] = delivery
        return delivery

    def settle(self, delivery: _Delivery, function: str) -> object:
        message = delivery.message
        is_current = self.held.get(message) is delivery
        if not is_current and not self._settings.accepts_late_acks:
            return _REFUSED
        if function == "nack":
            if is_current:
                self.requeue(message, "loses a nacked message")
        elif is_current and self.misbehaves("forgets an ack"):
            self.requeue(message)
        else:
            self.held.pop(message, None)
            self._acknowledged.add(message)
        return None

    def requeue(self, message: _Message, fault: str | None = None) -> None:
        del self.held[message]
        if fault and self.misbehaves(fault):
            self._dropped.append(message)
        else:
            ready = self._ready[message.key]
            ready.insert(self._random.choice([0, len(ready)]), message)


class _Simulation:
    def __init__(self, settings: Settings, random: Random) -> None:
        self._settings, self._random, self._run = settings, random, Run(settings)
        self._keys = ["red", "blue"][: settings.queues]
        self._broker = _Broker(self._run, random, self._keys)
        self._clock, self._numbers = count(1), count(1)
        self._delayed: list[Callable[[], object]] = []

    def run(self) -> Run:
        settings, broker = self._settings, self._broker
        producers = [self._produce(f"p{number}") for number in range(settings.producers)]
        self._interleave(producers + [self._consume(f"c{number}") for number in range(settings.consumers)])
        if settings.waits:
            while self._delayed:
                self._delayed.pop()()
            for message in list(broker.held):
                broker.requeue(message, "loses an expired message")
        if settings.drain != "none":
            self._interleave([self._drain(f"drain{number}") for number in range(settings.drainers)])
        if {"at-least-once", "at-most-once"} & self._run.violated:
            self._run.violated.add("exactly-once")
        self._run.has_loss = broker.has_loss
        return self._run

    def _interleave(self, clients: list[_Client]) -> None:
        random, broker = self._random, self._broker
        while clients:
            client = random.choice(clients)
            if next(client, client) is client:
                clients.remove(client)
            if self._delayed and random.random() < 0.1:
                self._delayed.pop(random.randrange(len(self._delayed)))()
            if broker.held and random.random() < self._settings.expiries:
                broker.requeue(next(iter(broker.held)), "loses an expired message")

    def _call(self, call: Call, effect: Callable[[], Any], *, is_reliable: bool = False) -> _Client:
        """Return the result of the effect if the call succeeds."""
        self._run.calls.append(call)
        chance, timeouts = 1 if is_reliable else self._random.random(), self._settings.timeouts
        result = None
        yield
        if chance < timeouts:
            if (fate := self._random.randrange(3)) == 0:
                effect()
            elif fate == 1:
                self._delayed.append(effect)
        elif chance < 1.5 * timeouts:
            call.outcome = "fail"
            if call.function == "enqueue" and self._broker.misbehaves("applies a failed enqueue"):
                effect()
        else:
            result = effect()
            call.outcome = "fail" if result is _REFUSED else "ok"
        yield
        call.returned = next(self._clock)
        return result

    def _produce(self, process: str) -> _Client:
        settings, random, call = self._settings, self._random, None
        for _ in range(max(2, settings.steps * settings.consumers // 2) // settings.producers):
            if call is None or call.outcome == "ok" or random.random() < 0.7:  # or else it retries
                number = next(self._numbers)
                values = {"words": f"m{number}", "numbers": number, "repeated": random.choice("ab")}
                key, value = random.choice(self._keys), values[settings.values]
            call = Call(process, "enqueue", key, value, next(self._clock))
            yield from self._call(call, partial(self._broker.enqueue, call))

    def _consume(self, name: str) -> _Client:
        settings, random = self._settings, self._random
        process, tags, deliveries = name, count(1), list[_Delivery]()
        for step in range(settings.steps):
            if deliveries and random.random() < settings.crashes:
                if settings.records_crashes:
                    crash = Call(process, "crash", None, None, next(self._clock))
                    yield from self._call(crash, lambda: None, is_reliable=True)
                process, tags, deliveries = name if settings.keeps_names else f"{name}.{step}", count(1), []
            if len(deliveries) >= settings.prefetch or (deliveries and random.random() < 0.3):
                delivery = deliveries.pop(random.randrange(len(deliveries)))
                function = "nack" if random.random() < settings.nacks else "ack"
                call = yield from self._settle(process, function, delivery)
                if call.outcome != "ok" and random.random() < 0.4:  # it will try again
                    deliveries.append(delivery)
            elif delivery := (yield from self._take(process, random.choice(self._keys), tags)):
                deliveries += [] if settings.acks == "none" else [delivery]

    def _drain(self, process: str) -> _Client:
        tags = count(1)
        for key in self._keys:
            while delivery := (yield from self._take(process, key, tags, is_drain=True)):
                if self._settings.acks != "none":
                    yield from self._settle(process, "ack", delivery, is_drain=True)

    def _take(self, process: str, key: str, tags: Iterator[int], *, is_drain: bool = False) -> _Client:
        is_final = is_drain and self._settings.drain != "unmarked"
        call = Call(process, "dequeue", key, None, next(self._clock), is_final)
        delivery = yield from self._call(call, lambda: self._broker.dequeue(key), is_reliable=is_drain)
        if delivery:
            call.result = delivery.message.value
            delivery.tag = next(self._numbers if self._settings.acks == "receipt" else tags)
        return delivery

    def _settle(self, process: str, function: str, delivery: _Delivery, *, is_drain: bool = False) -> _Client:
        settings, message = self._settings, delivery.message
        style = self._random.choice(["element", "bare"]) if settings.acks == "mixed" else settings.acks
        argument = {"element": message.value, "tag": delivery.tag, "receipt": f"r{delivery.tag}"}.get(style)
        key = message.key if settings.has_keyed_acks else None
        call = Call(process, function, key, argument, next(self._clock), has_tag=style in ("tag", "receipt"))
        yield from self._call(call, lambda: self._broker.settle(delivery, function), is_reliable=is_drain)
        return call
