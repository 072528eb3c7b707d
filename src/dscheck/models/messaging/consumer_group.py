"""A Kafka consumer group, with rebalances, committed offsets and fencing by generation.

The group coordinator assigns a partition to one consumer at a time, and stores the committed offset. When a
consumer's session times out, a rebalance assigns the partition to another. The first may still be running, as
a zombie, and its commit would move the offset backwards or forwards. So each rebalance starts a new
generation, and the coordinator rejects commits from earlier ones.

Processing is at-least-once: a record may be processed again after a crash or a rebalance, but none is
skipped. There is one partition, and a rebalance is one step; the JoinGroup and SyncGroup exchange is left
out.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)

Record = NewType("Record", int)


class Consumer(Node):
    generation: int = volatile(0)
    """The generation in which it was assigned the partition; 0 if none."""
    position: int = volatile(0)
    """The offset of the next record to process."""
    committed: int = volatile(0)
    """The last offset that it committed, or fetched when it joined."""


class ConsumerGroup(Model):
    """Kafka consumer group: every record is processed, and the committed offset never decreases."""

    pinned: ClassVar = (
        Count({"records": 1, "generations": 2}, 68, 161),
        Count({}, 723, 2_524),
        Count({"consumers": 3}, 2_058, 8_664),
    )
    consumers: int = param(2, "consumers", least=1)
    records: int = param(2, "records", least=1)
    generations: int = param(3, "generations of the group", least=2)
    crashes: int = budget("crash", 1)

    processed: set[Record] = var(set())
    generation: int = var(1)
    owner: Consumer | None = var(None)
    """The consumer that is assigned the partition in the current generation."""
    committed: int = var(0)
    """The group's committed offset."""

    def setup(self) -> None:
        self.domain(Record, range(self.records))
        self.owner, *_ = self.make(Consumer, self.consumers, "c")

    # -- the coordinator

    @action(fair=False)
    def rebalance(self, to: Consumer) -> None:
        """Reassign the partition, because a member has joined, left or timed out."""
        require(self.generation < self.generations)
        self.generation += 1
        self.owner = to

    # -- consumers

    @action
    def join(self, c: Consumer) -> None:
        """Join the new generation, and fetch the committed offset."""
        require(self.owner is c and c.generation != self.generation)
        c.generation = self.generation
        c.position = c.committed = self.start_offset(c)

    def start_offset(self, c: Consumer) -> int:
        return self.committed

    @action
    def process(self, c: Consumer, r: Record) -> None:
        require(c.generation > 0 and c.position == r)
        self.processed.add(r)
        c.position += 1

    @action
    def commit(self, c: Consumer) -> None:
        """Commit the position. If the generation is stale, give up the partition instead."""
        require(c.generation > 0 and c.committed < self.offset(c))
        if self.is_current(c):
            self.committed = c.committed = self.offset(c)
        else:
            c.generation = c.position = c.committed = 0

    def offset(self, c: Consumer) -> int:
        """Return the offset that the consumer would commit."""
        return c.position

    def is_current(self, c: Consumer) -> bool:
        return c.generation == self.generation

    # -- properties

    @always
    def nothing_skipped(self, r: Record) -> bool:
        """A record below the committed offset is processed, or a consumer has yet to reach it."""
        at_it = any(c.generation > 0 and c.position <= r for c in self.all(Consumer))
        return r >= self.committed or r in self.processed or at_it

    @every_step
    def monotonic_offset(self) -> bool:
        return before(lambda: self.committed) <= self.committed

    @eventually_always
    def catches_up(self) -> bool:
        return self.committed == self.records

    @sometimes
    def taken_over(self, c: Consumer) -> bool:
        return c.generation > 1 and c.position == self.records


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ConsumerGroup, breaks="monotonic_offset", steps=8)
class NoZombieFencing(ConsumerGroup):
    """The coordinator accepts commits from zombie consumers of earlier generations."""

    def is_current(self, c: Consumer) -> bool:
        return True


@mutant(of=ConsumerGroup, breaks="nothing_skipped", steps=3)
class CommitsBeforeProcessing(ConsumerGroup):
    """A consumer commits a record before processing it, as auto-commit can: at-most-once."""

    def offset(self, c: Consumer) -> int:
        return min(c.position + 1, self.records)


@mutant(of=ConsumerGroup, breaks="catches_up", steps=1)
class ResetsToLatestOffset(ConsumerGroup):
    """Without a committed offset, a consumer starts at the end: `auto.offset.reset=latest`."""

    def start_offset(self, c: Consumer) -> int:
        return self.committed or self.records
