"""Online resharding: a shard is split by copy, catch-up and cutover while clients write.

The source shard starts to log its writes before the copy begins, and the target replays them. At the cutover,
the source stops accepting writes for the moving rows, and the target starts once it has replayed the whole
log. The source deletes its copies later, and until then a scatter-gather query must not return them. Vitess
works in these phases, and MongoDB calls the leftovers orphaned documents.

Only the moving rows are modelled. A query sees both shards atomically, and the source sees at once that the
target has opened. Left out: crashes, deletes, and aborting the split.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    eventually,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Row = NewType("Row", int)


class Shard(Node):
    accepts: bool = var(False)
    """Whether it accepts writes for the moving rows."""
    rows: dict[Row, int] = var(each(0))
    """The version of each row; 0 if it is absent."""


class Resharding(Model):
    """Online shard split: only one shard accepts writes, it has lost none, and queries see each row once."""

    pinned: ClassVar = (
        Count({"rows": 1, "writes": 1}, 16, 21),
        Count({}, 161, 313),
        Count({"writes": 3}, 524, 1_107),
    )
    rows: int = param(2, "rows that move", least=1)
    writes: int = param(2, "writes", least=1)

    written: int = var(1)
    """The latest version of any row. Version 1 is the initial data, and each write takes the next."""
    newest: dict[Row, int] = var(each(0))
    """History variable: the last accepted write of each row."""
    copied: set[Row] = var(set())
    """The rows that were copied from the source shard (`old`) to the target (`new`)."""
    log: list[tuple[Row, int]] = var([])
    """The writes that the target has yet to replay."""

    def setup(self) -> None:
        self.domain(Row, range(1, self.rows + 1))
        self.old, self.new = self.make(Shard, 2, "s")
        self.old.accepts = True
        self.old.rows[Row(1)] = self.newest[Row(1)] = 1  # older than the log: only the copy brings it

    @action(fair=False)
    def write(self, s: Shard, r: Row) -> None:
        require(s.accepts and self.written <= self.writes)
        self.written += 1
        s.rows[r] = self.newest[r] = self.written
        if s is self.old and self.keeps_log():
            self.log.append((r, self.written))

    def keeps_log(self) -> bool:
        return True

    # -- the split

    @action
    def copy(self, r: Row) -> None:
        require(r not in self.copied)
        self.copied.add(r)
        self.new.rows[r] = self.old.rows[r]

    @action
    def replay_write(self) -> None:
        """Replay a logged write. This may temporarily regress a row that was copied after it."""
        require(self.log)
        row, write = self.log.pop(0)
        self.new.rows[row] = write

    def is_copied(self) -> bool:
        return len(self.copied) == self.rows

    @action
    def close(self) -> None:
        """Stop writes at the source. This is done late, because no shard accepts them until `open`."""
        require(self.old.accepts and self.is_copied())
        self.old.accepts = False

    @action
    def open(self) -> None:
        """Start accepting writes at the target: the cutover."""
        require(not self.new.accepts and self.is_closed() and self.has_caught_up())
        self.new.accepts = True

    def is_closed(self) -> bool:
        return not self.old.accepts

    def has_caught_up(self) -> bool:
        return self.is_copied() and not self.log

    @action
    def clean_up(self, r: Row) -> None:
        require(self.new.accepts and self.old.rows[r])
        self.old.rows[r] = 0

    # -- properties

    @always
    def one_writable_shard(self) -> bool:
        return not (self.old.accepts and self.new.accepts)

    @always
    def nothing_lost(self, s: Shard, r: Row) -> bool:
        return not s.accepts or s.rows[r] == self.newest[r]

    @always
    def found_once(self, r: Row) -> bool:
        """A query of all shards returns each row exactly once."""
        return sum(self.finds(s, r) for s in self.all(Shard)) == (self.newest[r] > 0)

    def finds(self, s: Shard, r: Row) -> bool:
        """Return whether a query finds the row here. A shard filters out rows that it does not own."""
        # The source owns the rows until the target accepts writes.
        return s.rows[r] > 0 and (s is self.new) == self.new.accepts

    @eventually
    def is_split(self) -> bool:
        return self.new.accepts

    @sometimes
    def moves_a_late_write(self, r: Row) -> bool:
        """The last write went to the source, and the cutover has followed it."""
        return self.new.accepts and self.old.rows[r] > self.writes


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Resharding, breaks="nothing_lost", steps=5)
class LogsTooLate(Resharding):
    """Logging starts only after the copy, and misses a write to a row that was already copied."""

    def keeps_log(self) -> bool:
        return self.is_copied()


@mutant(of=Resharding, breaks="nothing_lost", steps=5)
class CutoverBeforeCatchUp(Resharding):
    """The target opens before it has replayed the log, and lacks the latest writes."""

    def has_caught_up(self) -> bool:
        return self.is_copied()


@mutant(of=Resharding, breaks="one_writable_shard", steps=3)
class SourceStaysWritable(Resharding):
    """The target opens while clients with a stale shard map still write to the source."""

    def is_closed(self) -> bool:
        return True


@mutant(of=Resharding, breaks="found_once", steps=1)
class NoOwnershipFilter(Resharding):
    """Shards do not filter by ownership, so a query counts the moving rows twice."""

    def finds(self, s: Shard, r: Row) -> bool:
        return s.rows[r] > 0
