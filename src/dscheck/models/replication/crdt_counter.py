"""The PN-Counter, a state-based conflict-free replicated data type (CRDT).

Each replica counts its own increments and decrements in two grow-only vectors (G-Counters), and merges those
of other replicas by taking the maximum of each entry. The merge is commutative, associative and idempotent,
so reordered and duplicated states do no harm: strong eventual consistency (Shapiro et al., "A comprehensive
study of Convergent and Commutative Replicated Data Types", 2011).

A merge here transfers the entries of one replica, not the whole vectors, and reads the sender's current
state. The set of replicas is fixed.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    eventually_always,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Replica(Node):
    added: dict[Replica, int] = var(each(0))
    """The vector P of increments."""
    taken: dict[Replica, int] = var(each(0))
    """The vector N of decrements."""

    @property
    def value(self) -> int:
        return sum(self.added.values()) - sum(self.taken.values())


class CrdtCounter(Model):
    """PN-Counter CRDT: every update counts once, and all replicas converge to the exact value."""

    pinned: ClassVar = (Count({"replicas": 2}, 152, 750), Count({}, 5_437))
    replicas: int = param(3, "replicas", least=2)
    changes: int = param(2, "increments, and as many decrements", least=1)

    added: int = var(0)
    """History variable: the total number of increments."""
    taken: int = var(0)
    """History variable: the total number of decrements."""

    def setup(self) -> None:
        self.make(Replica, self.replicas, "r")

    @action(fair=False)
    def increment(self, r: Replica) -> None:
        require(self.added < self.changes)
        self.added += 1
        r.added[self.replica_id(r)] += 1

    @action(fair=False)
    def decrement(self, r: Replica) -> None:
        require(self.taken < self.added)
        self.taken += 1
        self.subtract(r)

    def subtract(self, r: Replica) -> None:
        r.taken[self.replica_id(r)] += 1

    def replica_id(self, r: Replica) -> Replica:
        """Return the id under which a replica counts."""
        return r

    @action
    def merge(self, r: Replica, to: Replica, of: Replica) -> None:
        """Merge the entries for `of` from replica `r` into replica `to`."""
        require(r is not to)
        to.added[of] = self.merged(to.added[of], r.added[of])
        to.taken[of] = self.merged(to.taken[of], r.taken[of])

    def merged(self, known: int, told: int) -> int:
        """Merge the local entry (`known`) with the received one (`told`)."""
        return max(known, told)

    # -- properties

    @always
    def counts_once(self, r: Replica) -> bool:
        """No replica counts more updates than have happened."""
        return sum(r.added.values()) <= self.added and sum(r.taken.values()) <= self.taken

    @eventually_always
    def converges(self, r: Replica) -> bool:
        return r.value == self.added - self.taken

    @sometimes
    def has_all_updates(self, r: Replica) -> bool:
        return sum(r.added.values()) == sum(r.taken.values()) == self.changes


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CrdtCounter, breaks="counts_once", steps=3)
class NonIdempotentMerge(CrdtCounter):
    """The merge adds instead of taking the maximum, so it is not idempotent."""

    def merged(self, mine: int, told: int) -> int:
        return mine + told


@mutant(of=CrdtCounter, breaks="converges", steps=5)
class NoDecrementVector(CrdtCounter):
    """A decrement lowers the entry in P, and the merge discards it as an older state."""

    def subtract(self, r: Replica) -> None:
        r.added[r] -= 1


@mutant(of=CrdtCounter, breaks="converges", steps=3)
class DuplicateIds(CrdtCounter):
    """A cloned replica counts under the same id as the original."""

    def replica_id(self, r: Replica) -> Replica:
        return self.all(Replica)[0]
