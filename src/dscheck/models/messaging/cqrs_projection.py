"""CQRS: writes go to an event log, and reads to a projection (read model) that lags and can be rebuilt.

For read-your-writes, a write returns its log position, and a read waits until the projection has reached it.
A changed projection is rebuilt from the first event in a second table, and readers switch to that table once
it has caught up, which preserves monotonic reads. A table and its log position are written in one
transaction, or a crash could apply an event twice.

After Young, "CQRS Documents", 2010. The session guarantees are from Terry et al., "Session Guarantees for
Weakly Consistent Replicated Data", 1994. There is one log, and the read model is only a count.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    choose,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Table(Node):
    """A read model (materialized view): the number of comments."""

    live: bool = var(False)
    """Whether it serves reads."""
    place: int = var(0)
    """Its log position: the number of events applied."""
    comments: int = var(0)


class Client(Node):
    wrote: int = var(0)
    """The log position of its latest comment."""
    read: int | None = var(None)
    """The number of comments that it last read; None if it has not read since its last write."""


class CqrsProjection(Model):
    """CQRS projection: read-your-writes and monotonic reads hold, even during a rebuild."""

    pinned: ClassVar = (
        Count({"clients": 1, "comments": 1}, 16, 38),
        Count({}, 336, 1_192),
        Count({"comments": 4}, 2_464, 9_744),
    )
    clients: int = param(2, "clients", least=1)
    comments: int = param(2, "comments that are written", least=1)

    log: int = var(0)
    """The number of events. Each adds one comment."""

    def setup(self) -> None:
        self.make(Client, self.clients, "c")
        first, _ = self.make(Table, 2, "t")
        first.live = True

    # -- clients

    @action(fair=False)
    def write(self, c: Client) -> None:
        require(self.log < self.comments)
        self.log += 1
        c.wrote, c.read = self.log, None

    @action(fair=False)
    def read(self, c: Client, t: Table) -> None:
        require(t.live and self.may_read(c, t))
        c.read = t.comments

    def may_read(self, c: Client, t: Table) -> bool:
        return t.place >= c.wrote

    # -- the projection

    @action
    def project(self, t: Table) -> None:
        require(t.place < self.log)
        t.comments += 1
        self.advance(t)

    def advance(self, t: Table) -> None:
        t.place += 1

    @action(fair=False)
    def switch(self, old: Table, new: Table) -> None:
        """Switch readers to the other table."""
        require(old.live and not new.live and self.may_switch(old, new))
        old.live, new.live = False, True

    def may_switch(self, old: Table, new: Table) -> bool:
        return new.place >= old.place

    # -- properties

    @always
    def read_your_writes(self, c: Client) -> bool:
        return c.read is None or c.read >= c.wrote

    @every_step
    def monotonic_reads(self, c: Client) -> bool:
        """No client reads fewer comments than before."""
        seen = before(lambda: c.read)
        return seen is None or c.read is None or seen <= c.read

    @always
    def nothing_invented(self, c: Client) -> bool:
        return c.read is None or c.read <= self.log

    @eventually_always
    def catches_up(self, t: Table) -> bool:
        return not t.live or t.comments == self.log

    @always
    def one_is_live(self) -> bool:
        return sum(t.live for t in self.all(Table)) == 1

    @sometimes
    def reads_a_rebuilt_table(self, c: Client) -> bool:
        return c.read == self.comments and not self.all(Table)[0].live

    @sometimes
    def reads_the_last_write(self, c: Client) -> bool:
        """The author of the last comment can read it, without waiting for another."""
        return c.wrote == c.read == self.comments


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CqrsProjection, breaks="read_your_writes", steps=2)
class NoPositionCheck(CqrsProjection):
    """A read does not wait for the projection to reach the client's last write."""

    def may_read(self, c: Client, t: Table) -> bool:
        return True


@mutant(of=CqrsProjection, breaks="monotonic_reads", steps=5)
class RebuildsInPlace(CqrsProjection):
    """The live table is emptied and rebuilt while it serves reads."""

    @action(fair=False)
    def rebuild(self, t: Table) -> None:
        require(t.live)
        t.place = t.comments = 0


@mutant(of=CqrsProjection, breaks="monotonic_reads", steps=5)
class SwitchesBeforeCatchUp(CqrsProjection):
    """Readers switch to the new table before it has caught up."""

    def may_switch(self, old: Table, new: Table) -> bool:
        return True


@mutant(of=CqrsProjection, breaks="nothing_invented", steps=4)
class NonAtomicCheckpoint(CqrsProjection):
    """The log position is stored after the table: a crash in between applies an event twice."""

    def advance(self, t: Table) -> None:
        if choose(("stored", "crashed")) == "stored":
            super().advance(t)
