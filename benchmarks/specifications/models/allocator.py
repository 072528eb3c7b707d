"""A resource allocator, as nodes with sets, and a set of named tuples as the network.

A port of `AllocatorImplementation` by Stephan Merz, in specifications/allocator of
https://github.com/tlaplus/Examples.
"""

from itertools import permutations
from typing import NamedTuple, NewType

from dscheck import Model, Node, action, always, choose, param, require, var

Resource = NewType("Resource", str)


class Client(Node):
    requests: set[Resource] = var(set())
    holding: set[Resource] = var(set())


class Msg(NamedTuple):
    kind: str
    client: Client
    resources: frozenset[Resource]


def union(sets):
    return set().union(*sets)


class Allocator(Model):
    clients: int = param(2)
    resources: int = param(2)

    unsat: dict[Client, set[Resource]] = var({})
    alloc: dict[Client, set[Resource]] = var({})
    sched: list[Client] = var([])
    msgs: set[Msg] = var(set())

    def setup(self) -> None:
        self.all_resources = frozenset(f"r{i + 1}" for i in range(self.resources))
        self.domain(Resource, sorted(self.all_resources))
        for c in self.make(Client, self.clients, "c"):
            self.unsat[c] = set()
            self.alloc[c] = set()

    def available(self):
        return self.all_resources - union(self.alloc.values())

    def to_schedule(self):
        return [c for c in self.all(Client) if self.unsat[c] and c not in self.sched]

    def take(self, kind):
        m = choose([m for m in self.msgs if m.kind == kind])
        self.msgs.remove(m)
        return m

    def in_transit(self, kind, c):
        return [m.resources for m in self.msgs if m.kind == kind and m.client == c]

    # The clients

    @action
    def request(self, c: Client, wanted: frozenset[Resource]) -> None:
        require(wanted and not c.requests and not c.holding)
        c.requests = set(wanted)
        self.msgs.add(Msg("request", c, wanted))

    @action
    def receive_allocation(self) -> None:
        m = self.take("allocate")
        m.client.holding |= m.resources
        m.client.requests -= m.resources

    @action
    def give_back(self, c: Client, returned: frozenset[Resource]) -> None:
        require(returned and returned <= c.holding)
        c.holding -= returned
        self.msgs.add(Msg("return", c, returned))

    # The allocator

    @action
    def receive_request(self) -> None:
        m = self.take("request")
        require(not self.alloc[m.client])
        self.unsat[m.client] = set(m.resources)

    @action
    def allocate(self, c: Client, granted: frozenset[Resource]) -> None:
        require(granted and granted <= self.available() & self.unsat[c])
        require(c in self.sched)
        earlier = self.sched[: self.sched.index(c)]
        require(all(self.unsat[other].isdisjoint(granted) for other in earlier))
        self.alloc[c] |= granted
        self.unsat[c] -= granted
        if not self.unsat[c]:
            self.sched.remove(c)
        self.msgs.add(Msg("allocate", c, granted))

    @action
    def receive_return(self) -> None:
        m = self.take("return")
        self.alloc[m.client] -= m.resources

    @action
    def schedule(self) -> None:
        waiting = self.to_schedule()
        require(waiting)
        self.sched.extend(choose(list(permutations(waiting))))

    # Invariants

    @always
    def type_invariant(self) -> bool:
        clients = self.all(Client)
        return (
            all(self.unsat[c] | self.alloc[c] | c.requests | c.holding <= self.all_resources for c in clients)
            and all(c in clients for c in self.sched)
            and all(
                m.kind in ("request", "allocate", "return")
                and m.client in clients
                and m.resources <= self.all_resources
                for m in self.msgs
            )
        )

    @always
    def resource_mutex(self, a: Client, b: Client) -> bool:
        return a == b or not (a.holding & b.holding)

    @always
    def allocator_invariant(self) -> bool:
        if not all(self.unsat[c] for c in self.sched + self.to_schedule()):
            return False
        obtainable = self.available() | union(self.alloc[c] for c in self.all(Client) if c not in self.sched)
        for i, c in enumerate(self.sched):
            earlier = self.sched[:i]
            if any(self.alloc[c] & self.unsat[other] for other in earlier):
                return False
            if not self.unsat[c] <= obtainable | union(
                self.unsat[other] | self.alloc[other] for other in earlier
            ):
                return False
        return True

    @always
    def views_agree(self, c: Client) -> bool:
        requested = self.in_transit("request", c)
        allocated = union(self.in_transit("allocate", c))
        returned = union(self.in_transit("return", c))
        return (
            len(requested) <= 1
            and c.requests == self.unsat[c] | union(requested) | allocated
            and self.alloc[c] == c.holding | allocated | returned
        )
