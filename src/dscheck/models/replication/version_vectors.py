"""Dotted version vectors: a write replaces the versions that it has read, and concurrent ones are siblings.

Each replica numbers the writes that it coordinates. The id of a write, such as (r1, 2), is its dot. A
replica's version vector (often called a vector clock) has the highest number that it has seen from each
replica. A read returns that vector as the causal context. The client passes the context with its write, which
replaces only the versions whose dots the context covers.

For example, two clients read (r1, 1), and both write at r1. The first write gets the dot (r1, 2), and
replaces (r1, 1). The second gets (r1, 3). Its context does not cover (r1, 2), so both stay, as siblings.

After Parker et al., "Detection of Mutual Inconsistency in Distributed Systems", 1983, and Preguiça et al.,
"Dotted Version Vectors", 2010. Amazon's shopping carts kept siblings in this way. There is one key, and each
client writes once. A replica has one vector for all its siblings. Left out: deletes, and pruning of vectors.
"""

from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Dot(NamedTuple):
    """The id of a write: its coordinating replica, and that replica's counter."""

    replica: Replica
    number: int


class Client(Node):
    """A client that may read, and then writes once."""

    wrote: bool = var(False)
    saw: set[Client] = var(set())
    """History variable: the clients whose versions it has read."""
    context: dict[Replica, int] = var(each(0))
    """The causal context: the version vector of its last read."""


class Replica(Node):
    versions: dict[Client, Dot | None] = var(each(None))
    """The siblings: the dot of each client's version, or None if it is not stored here."""
    knows: dict[Replica, int] = var(each(0))
    """Its version vector."""


class VersionVectors(Model):
    """Dotted version vectors: concurrent writes are kept, and overwritten ones never return."""

    pinned: ClassVar = (Count({}, 57, 186), Count({"replicas": 3}, 325), Count({"clients": 3}, 1_183))
    replicas: int = param(2, "replicas", least=1)
    clients: int = param(2, "clients", least=1)

    def setup(self) -> None:
        self.make(Replica, self.replicas, "r")
        self.make(Client, self.clients, "c")

    # -- clients

    @action
    def read(self, c: Client, r: Replica) -> None:
        require(not c.wrote)
        c.context = dict(r.knows)
        c.saw = {other for other in self.all(Client) if r.versions[other]}

    @action
    def write(self, c: Client, r: Replica) -> None:
        require(not c.wrote)
        c.wrote = True
        r.knows[r] += 1
        for other, dot in r.versions.items():
            if dot and self.is_replaced(dot, c, r):
                r.versions[other] = None
        r.versions[c] = Dot(r, r.knows[r])
        self.merge_vector(r, c.context)

    def is_replaced(self, dot: Dot, by: Client, at: Replica) -> bool:
        return dot.number <= by.context[dot.replica]

    # -- replicas

    @action
    def copy(self, r: Replica, to: Replica) -> None:
        """Merge the siblings and the version vector of `r` into `to` (anti-entropy)."""
        require(r is not to)
        for c in self.all(Client):
            to.versions[c] = self.merged(r, to, c)
        self.merge_vector(to, r.knows)

    def merge_vector(self, r: Replica, known: dict[Replica, int]) -> None:
        for other, number in known.items():
            r.knows[other] = max(r.knows[other], number)

    def merged(self, a: Replica, b: Replica, c: Client) -> Dot | None:
        """Keep a version that only one replica has, unless the other's vector covers its dot."""
        if a.versions[c] and b.versions[c]:
            return a.versions[c]
        dot, other = (a.versions[c], b) if a.versions[c] else (b.versions[c], a)
        return dot if dot and dot.number > other.knows[dot.replica] else None

    # -- properties

    @always
    def nothing_lost(self, c: Client) -> bool:
        """Every write is stored somewhere, or was overwritten by a client that had read it."""
        is_there = any(r.versions[c] for r in self.all(Replica))
        return not c.wrote or is_there or any(other.wrote and c in other.saw for other in c.peers)

    @always
    def no_resurrection(self, r: Replica, old: Client, new: Client) -> bool:
        """No replica holds a version together with one that has overwritten it."""
        return old not in new.saw or not (r.versions[old] and r.versions[new])

    @recoverable
    def can_converge(self, a: Replica, b: Replica) -> bool:
        return a.versions == b.versions

    @sometimes
    def keeps_siblings(self, r: Replica) -> bool:
        return all(r.versions.values())


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=VersionVectors, breaks="nothing_lost", steps=2)
class OverwritesSiblings(VersionVectors):
    """A write replaces all versions that its replica coordinated, even concurrent ones."""

    def is_replaced(self, dot: Dot, by: Client, at: Replica) -> bool:
        return dot.replica is at or super().is_replaced(dot, by, at)


@mutant(of=VersionVectors, breaks="no_resurrection", steps=4)
class UnionMerge(VersionVectors):
    """The merge is a union of siblings, so an item removed from the shopping cart reappears."""

    def merged(self, a: Replica, b: Replica, c: Client) -> Dot | None:
        return a.versions[c] or b.versions[c]


@mutant(of=VersionVectors, breaks="nothing_lost", steps=5)
class ReusesIdAfterDataLoss(VersionVectors):
    """A replica loses its disk but keeps its id, so its new writes reuse dots and are discarded.

    Since version 2.1, Riak gives such a replica a new id.
    """

    @action
    def lose_disk(self, r: Replica) -> None:
        """Lose all data, of which another replica has a copy."""
        require(any(r.versions.values()))
        require(any(other.versions == r.versions for other in r.peers))
        r.versions, r.knows = each(None), each(0)
