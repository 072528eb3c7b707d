"""A real class in a variable, which the search by hand copies with `deepcopy`: leases on named resources."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator
from copy import deepcopy
from typing import Any, NewType

from benchmarks.naive.plain import search
from dscheck import Model, action, always, param, var

Client = NewType("Client", int)
Resource = NewType("Resource", int)


class Lease:
    def __init__(self, holder: int) -> None:
        self.holder = holder
        self.remaining = 2


class LeaseTable:
    """Evicts the least recently renewed lease when it is full."""

    def __init__(self) -> None:
        self.capacity = 3
        self.leases: OrderedDict[int, Lease] = OrderedDict()

    def acquire(self, client: int, resource: int) -> None:
        if resource in self.leases and self.leases[resource].holder != client:
            return
        self.leases[resource] = Lease(client)
        self.leases.move_to_end(resource)
        if len(self.leases) > self.capacity:
            self.leases.popitem(last=False)

    def tick(self) -> None:
        for resource, lease in list(self.leases.items()):
            lease.remaining -= 1
            if not lease.remaining:
                del self.leases[resource]


class Leases(Model):
    n: int = param(2)
    resources: int = param(4)
    table: LeaseTable = var(LeaseTable())

    def setup(self) -> None:
        self.domain(Client, range(self.n))
        self.domain(Resource, range(self.resources))

    @action
    def acquire(self, client: Client, resource: Resource) -> None:
        self.table.acquire(client, resource)

    @action
    def tick(self) -> None:
        self.table.tick()

    @always
    def within_capacity(self) -> bool:
        return len(self.table.leases) <= self.table.capacity


def by_hand(n: int, resources: int) -> int:
    tables: dict[Any, LeaseTable] = {}

    def store(table: LeaseTable) -> Any:
        state = tuple((resource, lease.holder, lease.remaining) for resource, lease in table.leases.items())
        tables.setdefault(state, table)
        return state

    def successors(state: Any) -> Iterator[Any]:
        for client in range(n):
            for resource in range(resources):
                table = deepcopy(tables[state])
                table.acquire(client, resource)
                yield store(table)
        table = deepcopy(tables[state])
        table.tick()
        yield store(table)

    def holds(state: Any) -> bool:
        return len(tables[state].leases) <= tables[state].capacity

    return search([store(LeaseTable())], successors, holds)
