"""The observed-remove set (OR-Set), a state-based conflict-free replicated data type (CRDT).

Devices edit a shopping list offline. Each add has a unique tag, and a remove turns the tags that the device
has observed into tombstones. A concurrent add therefore survives: add wins (Shapiro et al., "A comprehensive
study of Convergent and Commutative Replicated Data Types", 2011).

There is one element, because elements are independent. A merge transfers one tag at a time. Tombstones are
never garbage-collected.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Addition = NewType("Addition", int)
"""The unique tag of an add."""


class Device(Node):
    listed: set[Addition] = var(set())
    """The live tags. The element is in the set if there is one."""
    removed: set[Addition] = var(set())
    """Tombstones."""
    knew: set[Addition] = var(set())
    """History variable: all tags that were ever live on this device."""


class CrdtSet(Model):
    """OR-Set CRDT: a remove deletes exactly the adds that it observed, and replicas converge."""

    pinned: ClassVar = (Count({"devices": 2}, 119, 630), Count({}, 2_001))
    devices: int = param(3, "devices", least=2)
    additions: int = param(2, "how often the element is added", least=2)

    added: set[Addition] = var(set())
    """The tags that have been used."""
    deleted: set[Addition] = var(set())
    """History variable: the tags that some remove has observed."""

    def setup(self) -> None:
        self.domain(Addition, range(1, self.additions + 1))
        self.make(Device, self.devices, "d")

    @action(fair=False)
    def add(self, d: Device, a: Addition) -> None:
        require(a not in self.added)
        self.added.add(a)
        d.listed.add(a)
        d.knew.add(a)

    @action(fair=False)
    def remove_element(self, d: Device) -> None:
        require(d.listed)
        self.deleted |= d.listed
        self.add_tombstones(d)
        d.listed = set()

    def add_tombstones(self, d: Device) -> None:
        d.removed |= d.listed

    @action
    def merge(self, d: Device, to: Device, a: Addition) -> None:
        """Merge the state of one tag from `d` into `to`."""
        require(d is not to)
        if a in d.removed:
            to.removed.add(a)
            to.listed.discard(a)
        elif a in d.listed and a not in to.removed:
            to.listed.add(a)
            to.knew.add(a)

    # -- properties

    @every_step
    def no_resurrection(self, d: Device, a: Addition) -> bool:
        """A tag that a device has removed never becomes live there again."""
        was_removed = before(lambda: a in d.knew and a not in d.listed)
        return not was_removed or a not in d.listed

    @always
    def nothing_lost(self, a: Addition) -> bool:
        """Every tag is live on some device, unless a remove has observed it."""
        return a not in self.added or a in self.deleted or any(a in d.listed for d in self.all(Device))

    @eventually_always
    def converges(self, d: Device, other: Device, a: Addition) -> bool:
        return (a in d.listed) == (a in other.listed)

    @always
    def tombstones_hide(self, d: Device, a: Addition) -> bool:
        """No device lists a tag for which it has a tombstone."""
        return a not in d.removed or a not in d.listed

    @sometimes
    def add_wins(self, d: Device) -> bool:
        """The element survives a remove, because of another add."""
        return len(d.removed) == 1 and len(d.listed) == 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CrdtSet, breaks="no_resurrection", steps=4)
class NoTombstones(CrdtSet):
    """There are no tombstones, so a merge with a stale device resurrects a removed element."""

    def add_tombstones(self, d: Device) -> None:
        pass


@mutant(of=CrdtSet, breaks="no_resurrection", steps=5)
class EarlyTombstoneRemoval(CrdtSet):
    """Tombstones are garbage-collected while a device is still offline.

    Cassandra keeps them for ten days by default. A node that was down for longer must not rejoin with its
    data.
    """

    @action
    def forget(self, d: Device) -> None:
        require(d.removed)
        d.removed = set()


@mutant(of=CrdtSet, breaks="nothing_lost", steps=4)
class RemovesUnobservedAdds(CrdtSet):
    """A remove also deletes concurrent adds that it has not observed."""

    def add_tombstones(self, d: Device) -> None:
        d.removed |= self.added
