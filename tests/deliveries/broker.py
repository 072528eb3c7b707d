"""A simulated broker like Kafka, with producers and consumer groups. It shares no code with the checker.

The invocation, the effect and the reply of a call interleave with those of other calls.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, History

Steps = Iterator[None]


@dataclass(frozen=True)
class Shape:
    """What the clients do, and what their history records."""

    joining: str = "subscribe"
    """`subscribe`, `assign`, `mixed`, or `implicit` if consumers only poll."""
    send_offsets: bool = True
    poll_offsets: bool = True
    partitions: int = 1
    producers: int = 1
    consumers: int = 1
    groups: int = 1
    gaps: bool = False
    """Whether transaction markers and aborted sends take up offsets."""
    unknown_sends: bool = False
    unknown_polls: bool = False
    seeks: bool = False
    late_start: bool = False
    """Whether consumers may start at the end of the log, as with `auto.offset.reset=latest`."""
    drains: bool = True

    @classmethod
    def draw(cls, random: Random) -> Shape:
        def chance(rate: float) -> bool:
            return random.random() < rate

        return cls(
            joining=random.choice(["subscribe", "subscribe", "assign", "mixed", "implicit"]),
            send_offsets=chance(0.65),
            poll_offsets=chance(0.8),
            partitions=random.randint(1, 3),
            producers=random.randint(1, 3),
            consumers=random.randint(1, 3),
            groups=random.randint(1, 2),
            gaps=chance(0.4),
            unknown_sends=chance(0.4),
            unknown_polls=chance(0.25),
            seeks=chance(0.2),
            late_start=chance(0.2),
            drains=chance(0.8),
        )


@dataclass
class Group:
    members: list[str] = field(default_factory=list)
    committed: dict[int, int] = field(default_factory=dict)


class Broker:
    """If `loses`, it acknowledges one send and never stores its record. That value is then `lost`."""

    def __init__(self, shape: Shape, random: Random, *, loses: bool = False) -> None:
        self._shape, self._random, self._builder = shape, random, Builder()
        self._logs: list[list[str | None]] = [[] for _ in range(shape.partitions)]
        self._groups = [Group() for _ in range(shape.groups)]
        self._positions: dict[str, dict[int, int]] = {}  # by consumer, for the partitions that it owns
        self._unsent = [f"m{number}." for number in range(random.randint(15, 45))]
        self.lost = random.choice(self._unsent) if loses else None
        self._producing = shape.producers

    def run(self) -> History:
        clients = [self._produce(f"p{number}") for number in range(self._shape.producers)]
        clients += [self._consume(number) for number in range(self._shape.consumers)]
        while clients:
            client = self._random.choice(clients)
            if next(client, "done") == "done":
                clients.remove(client)
        return self._builder.build()

    def _chance(self, rate: float) -> bool:
        return self._random.random() < rate

    def _produce(self, name: str) -> Steps:
        shape = self._shape
        while self._unsent:
            value, key = self._unsent.pop(0), self._random.randrange(shape.partitions)
            row, log = self._builder.invoke(name, "send", value, key=key), self._logs[key]
            yield
            if shape.gaps and self._chance(0.3):
                log.append(None)
            if value != self.lost and shape.unknown_sends and self._chance(0.2):
                outcome = self._random.choice([FAIL, INFO])
                self._builder.respond(row, outcome=outcome)
                yield  # it may be stored after its timeout
                log.append(value if outcome == INFO and self._chance(0.5) else None)
                continue
            offset = len(log)
            log.append(None if value == self.lost else value)
            yield
            self._builder.respond(row, offset if shape.send_offsets else None)
        self._producing -= 1

    def _consume(self, number: int) -> Steps:
        shape, name = self._shape, f"c{number}"
        joining = ("subscribe", "assign")[number % 2] if shape.joining == "mixed" else shape.joining
        group = self._groups[number % shape.groups] if joining == "subscribe" else Group()
        for _ in range(self._random.choice([0, 0, 10, 60])):
            yield
        yield from self._join(name, joining, group)
        while self._producing or (shape.drains and self._lags(group)):
            if joining == "subscribe" and self._chance(0.1):
                self._rebalance(group)
            if joining != "implicit" and self._chance(0.03):
                yield from self._join(name, joining, group)
            if shape.seeks and self._positions[name] and self._chance(0.1):
                key = self._random.choice(list(self._positions[name]))
                offset = self._positions[name][key] = self._random.randint(0, len(self._logs[key]))
                self._builder.respond(self._builder.invoke(name, "seek", offset, key=key))
            yield from self._poll(name, group)
        if shape.drains:
            yield from self._poll(name, group)

    def _lags(self, group: Group) -> bool:
        positions = (position for name in group.members for position in self._positions[name].items())
        return any(offset < len(self._logs[key]) for key, offset in positions)

    def _join(self, name: str, joining: str, group: Group) -> Steps:
        keys = list(range(self._shape.partitions))
        row = None if joining == "implicit" else self._builder.invoke(name, joining, keys)
        yield
        if name not in group.members:
            group.members.append(name)
        if not group.committed or (joining == "assign" and self._shape.late_start):
            is_late = self._shape.late_start and self._chance(0.5)
            group.committed = {key: len(self._logs[key]) if is_late else 0 for key in keys}
        self._rebalance(group)
        if row is not None:
            self._builder.respond(row)

    def _rebalance(self, group: Group) -> None:
        """Give each partition to any member, which resumes at the committed offset."""
        for name in group.members:
            self._positions[name] = {}
        for key, offset in group.committed.items():
            self._positions[self._random.choice(group.members)][key] = offset

    def _poll(self, name: str, group: Group) -> Steps:
        shape, row = self._shape, self._builder.invoke(name, "poll", None)
        yield
        positions, result = self._positions[name], dict[int, Any]()
        for key, start in positions.items():
            batch = self._logs[key][start : start + self._random.randint(0, 4)]  # it may be empty too early
            positions[key] += len(batch)
            records = enumerate(batch, start)
            if polled := [(at if shape.poll_offsets else None, value) for at, value in records if value]:
                result[key] = polled
        reached = dict(positions)
        yield
        if shape.unknown_polls and self._chance(0.1):
            self._builder.respond(row, outcome=self._random.choice([FAIL, INFO]))
        else:
            self._builder.respond(row, result)
        if self._chance(0.7):  # an automatic commit, which may arrive after a rebalance
            group.committed |= reached
