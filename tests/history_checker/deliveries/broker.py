"""A simulated broker like Kafka, with producers and consumer groups. It shares no code with the checker.

The invocation, the effect and the reply of a call interleave with those of other calls. A call that times out
takes effect before that, later, or never.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, History

Steps = Iterator[None]

FAULTS = {
    "lose": {"at-least-once"},  # a send is acknowledged, but not stored
    "truncate": {"at-least-once", "in-order", "durable-acks"},  # the log's tail is dropped, and overwritten
    "duplicate": {"at-most-once"},  # a send is stored twice
    "store-failed": {"at-most-once"},  # a send is refused, but stored
    "reorder": {"in-order"},  # a send is stored below an earlier one
    "skip": {"at-least-once", "in-order", "durable-acks"},  # a poll omits a record
    "repeat": {"in-order", "durable-acks"},  # a poll starts too early
    "lose-commit": {"durable-acks"},  # a commit is acknowledged, but not stored
    "forget-commits": {"durable-acks"},  # a group's offset goes back
    "advance-commit": {"at-least-once"},  # a group's offset goes forward
}
"""The faults that can be planted, each with the levels that it may violate."""


@dataclass(frozen=True)
class Shape:
    """What the clients do, and what their history records."""

    records: int = 20
    joining: str = "subscribe"
    """`subscribe`, `assign`, `mixed`, or `implicit` if consumers only poll."""
    commits: str = "automatic"
    """A commit names the `next` offset or the `last` one, is `bare`, or is `automatic` and not recorded."""
    send_offsets: bool = True
    poll_offsets: bool = True
    partitions: int = 1
    producers: int = 1
    consumers: int = 1
    consumers_send: bool = False
    groups: int = 1
    names_groups: bool = False
    reads_offsets: bool = False
    """Whether members read their group's committed offsets."""
    gaps: bool = False
    """Whether transaction markers and aborted sends take up offsets."""
    unknown_sends: bool = False
    retries: bool = False
    """Whether a producer sends a value again after a timeout."""
    unknown_polls: bool = False
    unknown_commits: bool = False
    crashes: bool = False
    seeks: bool = False
    late_start: bool = False
    """Whether consumers may start at the end of the log, as with `auto.offset.reset=latest`."""
    drains: bool = True
    final_read: bool = False

    @classmethod
    def draw(cls, random: Random, *, is_small: bool = False) -> Shape:
        """A small run suits the brute-force check."""

        def chance(rate: float) -> bool:
            return random.random() < rate

        return cls(
            records=random.randint(4, 8) if is_small else random.randint(15, 45),
            joining=random.choice(
                ["subscribe", "subscribe", "subscribe", "assign", "assign", "mixed", "implicit"]
            ),
            commits=random.choice(["automatic", "next", "next", "last", "bare"]),
            send_offsets=chance(0.75),
            poll_offsets=is_small or chance(0.8),
            partitions=random.choice([1, 1, 2]) if is_small else random.randint(1, 3),
            producers=random.randint(1, 3),
            consumers=random.randint(1, 3),
            consumers_send=chance(0.3),
            groups=random.choice([1, 1, 2]),
            names_groups=chance(0.5),
            reads_offsets=chance(0.4),
            gaps=chance(0.4),
            unknown_sends=chance(0.5),
            retries=chance(0.4),
            unknown_polls=chance(0.35),
            unknown_commits=chance(0.5),
            crashes=chance(0.5),
            seeks=chance(0.2),
            late_start=chance(0.2),
            drains=chance(0.8),
            final_read=chance(0.3),
        )


@dataclass(eq=False)
class Group:
    name: str
    members: list[Consumer] = field(default_factory=list)
    committed: dict[int, int] = field(default_factory=dict)
    """By partition, the next offset."""
    start: dict[int, int] = field(default_factory=dict)
    """Its first offsets, below which no fault takes it."""
    owners: dict[int, Consumer] = field(default_factory=dict)
    generation: int = 0


@dataclass(eq=False)
class Consumer:
    """One process of the history. One that does not subscribe is alone in its group."""

    name: str
    joining: str
    group: Group
    positions: dict[int, int] = field(default_factory=dict)
    """The next offset of each partition that it believes to own."""
    generation: int = -1
    has_timed_out: bool = False


class Broker:
    """`fault` is one of FAULTS, and happens once or twice. `struck` then has the values that it concerned."""

    def __init__(self, shape: Shape, random: Random, *, fault: str | None = None) -> None:
        self._shape, self._random, self._fault = shape, random, fault
        self._builder = Builder(hints={"whole_final_polls": True} if shape.final_read else {})
        self._logs: list[list[str | None]] = [[] for _ in range(shape.partitions)]
        self._groups = [Group(f"g{number}") for number in range(shape.groups)]
        self._unsent = [f"m{number}." for number in range(shape.records)]
        self._producing = shape.producers
        self._tasks: list[Steps] = []
        self._most_strikes = random.choice([1, 1, 2])
        self.struck: list[str | None] = []
        self.undelivered: set[str] = set()
        """The acknowledged values that no poll has returned."""
        self._delivered: set[str] = set()

    def run(self) -> History:
        self._tasks += [self._produce(f"p{number}") for number in range(self._shape.producers)]
        self._tasks += [self._consume(number) for number in range(self._shape.consumers)]
        while self._tasks:
            task = self._random.choice(self._tasks)
            if next(task, "done") == "done":
                self._tasks.remove(task)
        if self._shape.final_read:
            self._read_all()
        self.undelivered -= self._delivered
        return self._builder.build()

    def _chance(self, rate: float) -> bool:
        return self._random.random() < rate

    def _strikes(self, fault: str, value: str | None = None) -> bool:
        rate = min(0.5, 3 / self._shape.records)
        strikes = fault == self._fault and len(self.struck) < self._most_strikes and self._chance(rate)
        if strikes:
            self.struck.append(value)
        return strikes

    def _time_out(self, row: int, effect: Callable[[], object]) -> None:
        def apply_later() -> Steps:
            for _ in range(self._random.randint(0, 12)):
                yield
            effect()

        match self._random.choice(["before", "later", "never"]):
            case "before":
                effect()
            case "later":
                self._tasks.append(apply_later())
        self._builder.respond(row, outcome=INFO)

    # -- producers

    def _produce(self, name: str) -> Steps:
        while self._unsent:
            yield from self._send_next(name)
            for _ in range(self._random.randint(0, 3)):
                yield
        self._producing -= 1

    def _send_next(self, name: str) -> Steps:
        return self._send(name, self._unsent.pop(0), self._random.randrange(self._shape.partitions))

    def _send(self, name: str, value: str, key: int) -> Steps:
        shape, log = self._shape, self._logs[key]
        row = self._builder.invoke(name, "send", value, key=key)
        yield
        if shape.gaps and self._chance(0.3):
            log.append(None)
        if self._strikes("store-failed", value):
            log.append(value)
            self._builder.respond(row, outcome=FAIL)
        elif shape.unknown_sends and self._chance(0.08):
            self._builder.respond(row, outcome=FAIL)
        elif shape.unknown_sends and self._chance(0.2):
            self._time_out(row, lambda: log.append(value))
            if shape.retries:
                yield from self._send(name, value, key)
        else:
            offset = self._store(log, value)
            yield
            self._builder.respond(row, offset if shape.send_offsets else None)
            self.undelivered.add(value)

    def _store(self, log: list[str | None], value: str) -> int:
        if log and self._strikes("truncate"):
            del log[-self._random.randint(1, 2) :]
        offset = len(log)
        log.append(None if self._strikes("lose", value) else value)
        if self._strikes("duplicate", value):
            log.append(value)
        if self._fault == "reorder":
            # A free offset is used, unless a consumer has passed it.
            free = [at for at in range(offset) if log[at] == ""]
            if free:
                log[offset], log[free[0]], offset = None, value, free[0]
            elif self._strikes("reorder"):
                log[offset:] = ["", value]
                offset += 1
        return offset

    # -- consumers

    def _consume(self, number: int) -> Steps:
        shape = self._shape
        joining = ("subscribe", "assign")[number % 2] if shape.joining == "mixed" else shape.joining
        group = self._groups[number % shape.groups] if joining == "subscribe" else Group(f"own{number}")
        for _ in range(self._random.choice([0, 0, shape.records, 2 * shape.records])):
            yield
        consumer, restarts = Consumer(f"c{number}", joining, group), 0
        yield from self._join(consumer)
        while self._producing or (shape.drains and self._lags(consumer)):
            if joining == "subscribe" and self._chance(0.15):
                self._rebalance(group)
            if joining != "implicit" and self._chance(0.05):
                yield from self._join(consumer)
            if shape.seeks and consumer.positions and self._chance(0.1):
                key = self._random.choice(list(consumer.positions))
                offset = consumer.positions[key] = self._random.randint(0, len(self._logs[key]))
                self._builder.respond(self._builder.invoke(consumer.name, "seek", offset, key=key))
            if shape.consumers_send and self._unsent and self._chance(0.3):
                yield from self._send_next(consumer.name)
            yield from self._poll(consumer)
            if shape.reads_offsets and joining == "subscribe" and self._chance(0.25):
                yield from self._read_offsets(consumer)
            if shape.crashes and self._chance(0.6 if consumer.has_timed_out else 0.15):
                if self._chance(0.5):
                    self._builder.respond(self._builder.invoke(consumer.name, "crash"), outcome=INFO)
                group.members.remove(consumer)
                restarts += 1
                consumer = Consumer(f"c{number}.{restarts}", joining, group)
                yield from self._join(consumer)
        if shape.drains:
            yield from self._poll(consumer)
        group.members.remove(consumer)
        if group.members:
            self._rebalance(group)

    def _lags(self, consumer: Consumer) -> bool:
        is_behind = any(offset < len(self._logs[key]) for key, offset in consumer.positions.items())
        return is_behind or consumer.generation != consumer.group.generation

    def _join(self, consumer: Consumer) -> Steps:
        shape, group, keys = self._shape, consumer.group, list(range(self._shape.partitions))
        is_named = shape.names_groups and consumer.joining == "subscribe"
        argument = {"group": group.name} if is_named else keys
        is_recorded = consumer.joining != "implicit"
        row = self._builder.invoke(consumer.name, consumer.joining, argument) if is_recorded else None
        yield
        if consumer not in group.members:
            group.members.append(consumer)
        if not group.committed or (consumer.joining == "assign" and shape.late_start):
            is_late = shape.late_start and self._chance(0.5)
            group.start = {key: len(self._logs[key]) if is_late else 0 for key in keys}
            group.committed = dict(group.start)
        self._rebalance(group)
        if consumer.joining != "subscribe" or self._chance(0.3):  # otherwise its next poll does this
            self._take_positions(consumer)
        if row is not None:
            self._builder.respond(row)

    def _rebalance(self, group: Group) -> None:
        group.generation += 1
        group.owners = {key: self._random.choice(group.members) for key in group.committed}
        for key, offset in group.committed.items():
            if offset > group.start[key] and self._strikes("forget-commits"):
                group.committed[key] = self._random.randrange(group.start[key], offset)
            if offset < len(self._logs[key]) and self._strikes("advance-commit"):
                group.committed[key] += 1

    def _take_positions(self, consumer: Consumer) -> None:
        """A member resumes at the committed offsets, but may keep its position in a partition that it had."""
        group = consumer.group
        kept = consumer.positions if consumer.joining == "subscribe" and self._chance(0.3) else {}
        owned = (key for key, owner in group.owners.items() if owner is consumer)
        consumer.positions = {key: kept.get(key, group.committed[key]) for key in owned}
        consumer.generation = group.generation

    def _fetch(self, consumer: Consumer) -> dict[int, list[tuple[int, str]]]:
        # A member may not have heard of a rebalance yet.
        if consumer.generation != consumer.group.generation and self._chance(0.85):
            self._take_positions(consumer)
        result = {}
        for key, start in consumer.positions.items():
            log = self._logs[key]
            if start > consumer.group.start[key] and self._strikes("repeat"):
                start = self._random.randrange(consumer.group.start[key], start)
            end = max(start, min(len(log), start + self._random.choice([0, 1, 1, 2, 2, 4])))
            log[start:end] = [value or None for value in log[start:end]]
            records = [(at, value) for at, value in enumerate(log[start:end], start) if value]
            if records := [record for record in records if not self._strikes("skip", record[1])]:
                result[key] = records
            consumer.positions[key] = end
        return result

    def _poll(self, consumer: Consumer) -> Steps:
        shape, row = self._shape, self._builder.invoke(consumer.name, "poll", None)
        yield
        if shape.unknown_polls and self._chance(0.12):
            self._time_out(row, lambda: self._fetch(consumer))
            consumer.has_timed_out = True
            return
        before, result = dict(consumer.positions), self._fetch(consumer)
        yield
        if shape.unknown_polls and self._chance(0.08):
            if self._chance(0.5):  # the client goes back, to poll the same records again
                consumer.positions |= {key: before[key] for key in before.keys() & consumer.positions.keys()}
            self._builder.respond(row, outcome=FAIL)
            return
        self._respond_to_poll(row, result)
        if result and self._chance(0.75):
            yield from self._commit(consumer, {key: records[-1][0] + 1 for key, records in result.items()})

    def _respond_to_poll(self, row: int, result: dict[int, list[tuple[int, str]]]) -> None:
        shown: dict[int, Any] = {
            key: [(at if self._shape.poll_offsets else None, value) for at, value in records]
            for key, records in result.items()
        }
        self._delivered.update(value for records in result.values() for _, value in records)
        self._builder.respond(row, shown)

    def _commit(self, consumer: Consumer, offsets: dict[int, int]) -> Steps:
        shape, group = self._shape, consumer.group
        if shape.commits == "automatic" or (shape.joining == "mixed" and consumer.joining == "assign"):
            yield  # it may arrive after a rebalance
            group.committed |= offsets
            return
        if shape.commits == "bare":
            offsets, argument = consumer.positions | offsets, None
        else:
            argument = {key: self._show_offset(offset) for key, offset in offsets.items()}
        row = self._builder.invoke(consumer.name, "commit", argument)
        yield
        if consumer.generation != group.generation and self._chance(0.6):  # the broker refuses an old member
            self._builder.respond(row, outcome=FAIL)
        elif shape.unknown_commits and self._chance(0.25):
            self._time_out(row, lambda: group.committed.update(offsets))
            consumer.has_timed_out = True
        else:
            if not self._strikes("lose-commit"):
                group.committed |= offsets
            yield
            self._builder.respond(row)

    def _show_offset(self, offset: int) -> int:
        return offset - 1 if self._shape.commits == "last" else offset

    def _read_offsets(self, consumer: Consumer) -> Steps:
        row = self._builder.invoke(consumer.name, "committed", list(consumer.group.committed))
        yield
        offsets = {
            key: self._show_offset(offset) for key, offset in consumer.group.committed.items() if offset
        }
        yield
        self._builder.respond(row, offsets)

    def _read_all(self) -> None:
        self._builder.respond(self._builder.invoke("final", "assign", list(range(self._shape.partitions))))
        logs = ([(at, value) for at, value in enumerate(log) if value] for log in self._logs)
        for result in ({key: records for key, records in enumerate(logs) if records}, {}):
            self._respond_to_poll(self._builder.invoke("final", "poll", None, final=True), result)
