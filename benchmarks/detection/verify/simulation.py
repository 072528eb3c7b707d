"""Concurrent clients of a correct store, and a scripted episode in which the buggy twin differs.

Each call takes effect at one instant, so the correct twin is linearizable. That instant is at least `MARGIN`
from both ends of the call, and calls that follow each other are as far apart. So an export may cut times and
durations to whole milliseconds: that neither breaks the correct twin nor hides the bug.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from random import Random
from typing import Any, ClassVar, Final, NamedTuple

MILLISECOND: Final = 1_000_000
MARGIN: Final = 3 * MILLISECOND


class Request(NamedTuple):
    function: str
    key: str | None = None
    argument: Any = None
    ttl: int | None = None
    """Milliseconds until the written value expires."""


@dataclass(frozen=True)
class Call:
    client: int
    function: str
    key: str | None
    argument: Any
    result: Any
    outcome: str
    """`ok`; `fail`, without an effect; or `unknown`, a timeout with or without one."""
    start: int
    end: int
    """Nanoseconds since the run began."""
    ttl: int | None = None
    version: int | None = None


class Store(ABC):
    """A correct sequential object, the requests that its clients send, and the scripts of its bugs."""

    bugs: ClassVar[tuple[str, ...]]
    """The methods that take a `Simulation`, and script an anomaly that no pending call can explain."""
    may_time_out: ClassVar[tuple[str, ...]] = ()
    is_mapped: ClassVar[bool] = True
    """Whether the shapes' mappings read the field that shows the bug. If not, they must give no verdict."""
    model: ClassVar[str | None] = None
    """The data type that a user must name, because the functions fit another one too."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.now = 0
        self.version: int | None = None
        """The version that the latest call returned, in a store that has versions."""
        self._numbers = random.sample(range(100, 10_000), 2_000)
        self._prefix = random.choice(["", "", "v", "item-"])

    def new_value(self) -> int | str:
        number = self._numbers.pop()
        return f"{self._prefix}{number}" if self._prefix else number

    @abstractmethod
    def choose(self, client: int) -> Request: ...

    @abstractmethod
    def apply(self, client: int, request: Request) -> Any: ...

    def list_final_requests(self) -> list[Request]:
        """Return what a test sends after all else."""
        return []


class Simulation:
    def __init__(self, store: Store, clients: int) -> None:
        self.store = store
        self.random = store.random
        self.clients = range(1, clients + 1)
        self.correct: list[Call] = []
        self.buggy: list[Call] = []
        self._idle = 0
        """The time at which all calls so far have returned."""

    def run_concurrently(self, count: int) -> None:
        """Add calls of all clients, of which some fail or time out."""
        free = dict.fromkeys(self.clients, self._idle)
        slots = []
        for _ in range(count):
            client = min(free, key=free.__getitem__)
            start = free[client] + self._draw_delay()
            instant = start + self._draw_delay()
            free[client] = instant + self._draw_delay()
            slots.append((instant, client, start, free[client]))
        timeouts = min(0.06, 4 / max(count, 1))  # each doubles the cost of a general search
        for instant, client, start, end in sorted(slots):
            self.store.now = instant
            request = self.store.choose(client)
            outcome = self.random.choices(["ok", "fail", "unknown"], [0.96 - timeouts, 0.04, timeouts])[0]
            if outcome == "unknown" and request.function not in self.store.may_time_out:
                outcome = "ok"
            self._execute(client, request, outcome, start, end)

    def call(
        self, *request: Any, client: int | None = None, outcome: str = "ok", overlapping: bool = False
    ) -> Any:
        """Add a call after all others, or one that overlaps only the last, and return its result."""
        start = self._idle + self._draw_delay()
        self.store.now = start + self._draw_delay()
        clients = list(self.clients)
        if overlapping:
            start = self.correct[-1].start + MILLISECOND
            clients.remove(self.correct[-1].client)
        end = self.store.now + self._draw_delay()
        self._execute(client or self.random.choice(clients), Request(*request), outcome, start, end)
        return self.correct[-1].result

    def corrupt(self, **fields: Any) -> None:
        """Change the last call in the buggy twin."""
        self.buggy[-1] = replace(self.buggy[-1], **fields)

    def wait(self, milliseconds: int) -> None:
        self._idle += milliseconds * MILLISECOND

    def _draw_delay(self) -> int:
        return MARGIN + int(self.random.expovariate(1 / (4 * MILLISECOND)))

    def _execute(self, client: int, request: Request, outcome: str, start: int, end: int) -> None:
        result = version = None
        if outcome == "ok":
            result = self.store.apply(client, request)
            version = self.store.version
        elif outcome == "unknown" and self.random.random() < 0.5:
            self.store.apply(client, request)
        function, key, argument, ttl = request
        call = Call(client, function, key, argument, result, outcome, start, end, ttl, version)
        self.correct.append(call)
        self.buggy.append(call)
        self._idle = max(self._idle, end)


class Twins(NamedTuple):
    correct: list[Call]
    buggy: list[Call]


def generate_twins(store: type[Store], bug: str, size: int, random: Random) -> Twins:
    """Return two histories of `size` calls and a short episode, which differ only in that episode."""
    simulation = Simulation(store(random), clients=random.randint(2, 6))
    before = random.randint(size // 4, size)
    simulation.run_concurrently(before)
    getattr(simulation.store, bug)(simulation)
    simulation.run_concurrently(size - before)
    for request in simulation.store.list_final_requests():
        simulation.call(*request)
    return Twins(simulation.correct, simulation.buggy)
