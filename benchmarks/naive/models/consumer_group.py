"""A dict of sets: consumers join and leave a group, and the least loaded ones take free partitions."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NewType

from benchmarks.naive.plain import search
from dscheck import Model, Node, action, always, param, require, var

Partition = NewType("Partition", int)


class Consumer(Node): ...


class ConsumerGroup(Model):
    n: int = param(4)
    partitions: int = param(6)
    assigned: dict[Consumer, set[int]] = var({})

    def setup(self) -> None:
        self.make(Consumer, self.n, "c")
        self.domain(Partition, range(self.partitions))

    @action
    def join(self, c: Consumer) -> None:
        require(c not in self.assigned)
        self.assigned[c] = set()

    @action
    def leave(self, c: Consumer) -> None:
        require(c in self.assigned)
        del self.assigned[c]

    @action
    def take(self, c: Consumer, p: Partition) -> None:
        require(c in self.assigned)
        require(len(self.assigned[c]) == min(len(held) for held in self.assigned.values()))
        require(all(p not in held for held in self.assigned.values()))
        self.assigned[c].add(p)

    @always
    def one_consumer_for_each_partition(self) -> bool:
        taken = [p for held in self.assigned.values() for p in held]
        return len(taken) == len(set(taken))


def by_hand(n: int, partitions: int) -> int:
    def successors(state: Any) -> Iterator[Any]:
        assigned = dict(state)
        for c in range(n):
            if c not in assigned:
                yield state | {(c, frozenset())}
                continue
            yield state - {(c, assigned[c])}
            if len(assigned[c]) == min(len(held) for held in assigned.values()):
                for p in range(partitions):
                    if all(p not in held for held in assigned.values()):
                        yield frozenset({**assigned, c: assigned[c] | {p}}.items())

    def holds(state: Any) -> bool:
        taken = [p for _, held in state for p in held]
        return len(taken) == len(set(taken))

    return search([frozenset()], successors, holds)
