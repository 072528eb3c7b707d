"""A last-write-wins (LWW) register with hybrid logical clocks.

Of two versions, a replica keeps the one with the later timestamp, as Cassandra does. With physical clocks,
clock skew can give a later write an earlier timestamp, and it is silently dropped (Kingsbury, "The trouble
with timestamps", 2013). A hybrid logical clock (HLC) gives each write a timestamp above that of the version
that it overwrites (Kulkarni et al., "Logical Physical Clocks", 2014). Here it is a single number, where the
paper has a physical part and a counter.

One of two concurrent writes is still lost; `version_vectors` keeps both.
"""

from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    Node,
    action,
    before,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Version(NamedTuple):
    time: int
    by: Replica
    """The replica that accepted the write, which breaks ties between equal timestamps."""
    number: int
    """The write's position in real-time order, which stands for its value."""
    replaced: tuple[int, ...]
    """History variable: the numbers of the writes that this one has overwritten, transitively."""


class Replica(Node):
    value: Version | None = var(None)


class LastWriteWins(Model):
    """Last-write-wins register: an overwritten value never returns, and replicas can converge."""

    pinned: ClassVar = (Count({"replicas": 2}, 18), Count({}, 102, 431), Count({"writes": 3}, 597))
    replicas: int = param(3, "replicas", least=2)
    writes: int = param(2, "writes", least=2)
    skew: int = param(2, "how far the clock of the first replica is ahead", least=0)

    written: int = var(0)
    """The number of writes so far."""

    def setup(self) -> None:
        self.fast, *_ = self.make(Replica, self.replicas, "r")

    @action
    def write(self, r: Replica) -> None:
        require(self.written < self.writes)
        self.written += 1
        replaced = (*r.value.replaced, r.value.number) if r.value else ()
        r.value = Version(self.next_timestamp(r), r, self.written, replaced)

    def next_timestamp(self, r: Replica) -> int:
        """Return the physical time, raised if necessary to exceed the timestamp of the current version."""
        return max(self.clock(r), r.value.time + 1) if r.value else self.clock(r)

    def clock(self, r: Replica) -> int:
        """Return the replica's physical time, which advances by one with each write."""
        return self.written + (self.skew if r is self.fast else 0)

    @action
    def copy(self, r: Replica, to: Replica) -> None:
        """Send a replica's version to another (anti-entropy)."""
        new, old = r.value, to.value
        require(new != old)
        if new and (old is None or self.wins(new, old)):
            to.value = new

    def wins(self, new: Version, old: Version) -> bool:
        return (new.time, new.by) > (old.time, old.by)

    # -- properties

    @every_step
    def no_resurrection(self, r: Replica) -> bool:
        """A replica never returns to a write that its version has overwritten."""
        old = before(lambda: r.value)
        return old is None or r.value is None or r.value.number not in old.replaced

    @recoverable
    def can_converge(self, a: Replica, b: Replica) -> bool:
        return a.value == b.value

    @sometimes
    def loses_a_write(self) -> bool:
        """Of two concurrent writes, only one remains on any replica."""
        [value, *others] = {r.value for r in self.all(Replica)}
        return self.written == 2 and not others and value is not None and not value.replaced


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LastWriteWins, breaks="no_resurrection", steps=4)
class PhysicalTimestamps(LastWriteWins):
    """Timestamps are physical: under clock skew, a write loses against the value that it overwrote.

    r1, whose clock is ahead, writes at time 3. r2 receives that version, and overwrites it at its own time 2.
    The next copy from r1 brings the old version back.
    """

    def next_timestamp(self, r: Replica) -> int:
        return self.clock(r)


@mutant(of=LastWriteWins, breaks="can_converge", steps=2, params={"skew": 1}, needs_params=True)
class NoTieBreak(LastWriteWins):
    """Ties are not broken, so replicas with equal timestamps diverge forever."""

    def wins(self, new: Version, old: Version) -> bool:
        return new.time > old.time
