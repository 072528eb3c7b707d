"""A resource allocator: clients request sets of resources, get them piecemeal, and return them.

Follows SimpleAllocator.tla and SchedulingAllocator.tla (Merz, TLA+ Examples) step by step.
"""

from __future__ import annotations

from itertools import chain, combinations, permutations
from typing import Literal

from dscheck import Model, Node, action, always, always_eventually, choose, leads_to, require, var

Resource = Literal["r1", "r2"]
Resources = frozenset[Resource]


def subsets(resources: Resources) -> list[Resources]:
    """Return the non-empty subsets."""
    sizes = range(1, len(resources) + 1)
    return [frozenset(subset) for subset in chain(*(combinations(sorted(resources), size) for size in sizes))]


class Client(Node):
    wants: Resources = var(frozenset())
    has: Resources = var(frozenset())


class SimpleAllocator(Model):
    """Allocation is strongly fair, and clients eventually return everything."""

    def setup(self) -> None:
        self.clients = self.make(Client, 3, "c")

    @action(fair=False)
    def request(self, c: Client) -> None:
        require(not c.wants and not c.has)
        c.wants = choose(subsets(frozenset(("r1", "r2"))))

    @action(fair="strong")
    def allocate(self, c: Client) -> None:
        subset = choose(subsets(c.wants.difference(*(other.has for other in self.clients))))
        self.give(c, subset)

    def give(self, c: Client, subset: Resources) -> None:
        c.wants, c.has = c.wants - subset, c.has | subset

    @action(fair=False)
    def return_some(self, c: Client) -> None:
        c.has -= choose(subsets(c.has))

    @action
    def return_all(self, c: Client) -> None:
        c.has = frozenset()

    @always
    def one_owner(self, c: Client, other: Client) -> bool:
        return c is other or not c.has & other.has

    @leads_to
    def returns(self, c: Client) -> tuple[bool, bool]:
        return not c.wants, not c.has

    @leads_to
    def obtains(self, c: Client, r: Resource) -> tuple[bool, bool]:
        return r in c.wants, r in c.has

    @always_eventually
    def is_satisfied(self, c: Client) -> bool:
        return not c.wants


class WeakAllocator(SimpleAllocator):
    """With only weak fairness, a client can starve."""

    @action(fair="weak")
    def allocate(self, c: Client) -> None:
        super().allocate(c)


class HoldingClients(SimpleAllocator):
    """Clients must return resources only after their whole request has been granted."""

    @action
    def return_all(self, c: Client) -> None:
        require(not c.wants)
        super().return_all(c)


class SchedulingAllocator(HoldingClients):
    """Clients are served in schedule order, so weak fairness suffices."""

    schedule: tuple[Client, ...] = var(())

    @action
    def plan(self) -> None:
        """Append the unscheduled clients with a request, in any order."""
        new = [c for c in self.clients if c.wants and c not in self.schedule]
        self.schedule += choose(tuple(permutations(new)))

    @action(fair="weak")
    def allocate(self, c: Client) -> None:
        require(c in self.schedule)
        super().allocate(c)

    def give(self, c: Client, subset: Resources) -> None:
        """Grant only resources that no earlier client has requested."""
        earlier = self.schedule[: self.schedule.index(c)]
        require(not any(subset & other.wants for other in earlier))
        if subset == c.wants:
            self.schedule = tuple(other for other in self.schedule if other is not c)
        super().give(c, subset)
