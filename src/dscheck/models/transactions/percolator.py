"""Percolator: snapshot isolation across rows, on a store with only single-row transactions.

A client gets a start timestamp from a central counter, the timestamp oracle. It then prewrites each row,
which locks it. The first row is the primary. With all locks, the client gets a commit timestamp, and replaces
each lock by a write record, which makes the version visible. It does the primary first, and that step commits
the transaction.

So any client that meets a lock can finish the transaction by looking at the primary. If that is committed, it
commits the locked row too (rolls it forward). Otherwise it removes the locks, the primary's first (rolls
back). A crashed client therefore blocks no row (Peng and Dabek, "Large-scale Incremental Processing Using
Distributed Transactions and Notifications", OSDI 2010, section 2.2). TiDB uses this protocol.

Every writer writes all rows, so a reader must see the same writer in each. Any lock may be cleaned up at any
time. Left out: values, lock leases, delayed or repeated prewrites with TiDB's rollback records, and
observers.
"""

from typing import ClassVar, Final, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    each,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)

Row = NewType("Row", int)

PRIMARY: Final = Row(1)


class Writer(Node):
    start: int = var(0)
    """The start timestamp; 0 before it begins."""
    locked: set[Row] = var(set())
    """The rows that it has prewritten."""
    end: int = var(0)
    """The commit timestamp; 0 until it has one."""


class Reader(Node):
    time: int = var(0)
    """The timestamp of its snapshot; 0 before it begins."""
    read: set[Row] = var(set())
    saw: set[Writer | None] = var(set())
    """The writers of the versions that it has read; None stands for the initial version."""


class Percolator(Model):
    """Percolator: MVCC snapshot isolation, by client-driven two-phase commit and a timestamp oracle."""

    pinned: ClassVar = (Count({"writers": 1}, 351, 767), Count({}, 15_332, 42_100))
    writers: int = param(2, "transactions that write all rows", least=1)
    readers: int = param(1, "transactions that read all rows", least=0)
    rows: int = param(2, "rows", least=1)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 0)

    now: int = var(0)
    """The timestamp oracle's last timestamp."""
    lock: dict[Row, Writer | None] = var(each(None))
    versions: dict[Row, set[Writer]] = var(each(set()))
    """The write records: the writers that have committed each row."""

    def setup(self) -> None:
        self.domain(Row, range(1, self.rows + 1))
        self.make(Writer, self.writers, "w")
        self.make(Reader, self.readers, "r")

    def next_timestamp(self) -> int:
        self.now += 1
        return self.now

    # -- writers

    @action
    def begin(self, w: Writer) -> None:
        require(w.start == 0)
        w.start = self.next_timestamp()

    @action
    def prewrite(self, w: Writer, row: Row) -> None:
        """Lock the row, unless it is locked or was written after the start timestamp."""
        require(w.start > 0 and row not in w.locked and (row == PRIMARY or PRIMARY in w.locked))
        require(self.lock[row] is None and self.is_unchanged(w, row))
        self.lock[row] = w
        w.locked.add(row)

    def is_unchanged(self, w: Writer, row: Row) -> bool:
        return all(other.end < w.start for other in self.versions[row])

    @action
    def get_commit_timestamp(self, w: Writer) -> None:
        require(w.end == 0 and self.is_prewritten(w))
        w.end = self.next_timestamp()

    def is_prewritten(self, w: Writer) -> bool:
        return len(w.locked) == self.rows

    @action
    def commit(self, w: Writer, row: Row) -> None:
        require(w.end > 0 and len(w.locked) == self.rows and w not in self.versions[row])
        require(row == PRIMARY or w in self.versions[PRIMARY])
        require(self.holds_lock(w, row))
        self.write(w, row)

    def holds_lock(self, w: Writer, row: Row) -> bool:
        return self.lock[row] is w

    def write(self, w: Writer, row: Row) -> None:
        self.lock[row] = None
        self.versions[row].add(w)

    # -- lock resolution, by any client that meets a lock

    @action
    def clean_up(self, row: Row) -> None:
        """Roll a lock forward or back, whether its owner has crashed or is only slow; the primary first."""
        owner = self.lock[row]
        require(owner is not None and (row == PRIMARY or self.lock[PRIMARY] is not owner))
        assert owner is not None
        if self.is_committed(owner):
            self.write(owner, row)
        else:
            self.lock[row] = None

    def is_committed(self, w: Writer) -> bool:
        return w in self.versions[PRIMARY]

    # -- readers

    @action
    def start_reading(self, r: Reader) -> None:
        require(r.time == 0)
        r.time = self.next_timestamp()

    @action
    def read(self, r: Reader, row: Row) -> None:
        require(r.time > 0 and row not in r.read and self.may_read(r, row))
        r.read.add(row)
        seen = [w for w in self.versions[row] if w.end < r.time]
        r.saw.add(max(seen, key=lambda w: w.end, default=None))

    def may_read(self, r: Reader, row: Row) -> bool:
        """Wait for a lock with an earlier start timestamp, which may commit inside the snapshot."""
        owner = self.lock[row]
        return owner is None or owner.start > r.time

    # -- properties

    @always
    def all_or_nothing(self, r: Reader) -> bool:
        """A reader sees the same writer in all rows."""
        return len(r.saw) <= 1

    @always
    def snapshot_is_complete(self, r: Reader, w: Writer) -> bool:
        """A snapshot contains every transaction with an earlier commit timestamp."""
        is_due = len(r.read) == self.rows and self.is_committed(w) and w.end < r.time
        return not is_due or any(seen is not None and seen.end >= w.end for seen in r.saw)

    @always
    def no_lost_update(self, a: Writer, b: Writer) -> bool:
        """First committer wins: two committed writers do not overlap in time."""
        both = a is not b and self.is_committed(a) and self.is_committed(b)
        return not both or a.end < b.start or b.end < a.start

    @recoverable
    def can_be_unlocked(self, row: Row) -> bool:
        """No row stays locked forever."""
        return self.lock[row] is None

    @sometimes
    def reads_a_commit(self, r: Reader, w: Writer) -> bool:
        return w in r.saw and len(r.read) == self.rows


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Percolator, breaks="all_or_nothing", steps=8)
class ReadsThroughLocks(Percolator):
    """A reader ignores locks, and sees the old version of a row whose primary is committed."""

    def may_read(self, r: Reader, row: Row) -> bool:
        return True


@mutant(of=Percolator, breaks="all_or_nothing", steps=8)
class EarlyCommitTimestamp(Percolator):
    """A writer gets its commit timestamp before all prewrites, so a later reader misses a lock.

    The reader's snapshot is after that timestamp. It reads row 2 before it is locked, and row 1 after the
    commit.
    """

    def is_prewritten(self, w: Writer) -> bool:
        return PRIMARY in w.locked


@mutant(of=Percolator, breaks="all_or_nothing", steps=10)
class CommitsWithoutItsLock(Percolator):
    """A slow client commits although its primary lock was rolled back."""

    def holds_lock(self, w: Writer, row: Row) -> bool:
        return row == PRIMARY or self.lock[row] is w


@mutant(of=Percolator, breaks="snapshot_is_complete", steps=6, params={"rows": 1})
class PointReadIgnoresLock(ReadsThroughLocks):
    """A single-row read ignores the lock, which then commits with a timestamp inside the snapshot."""


@mutant(of=Percolator, breaks="no_lost_update", steps=11)
class NoWriteConflictCheck(Percolator):
    """Prewrite does not check for write-write conflicts after the start timestamp."""

    def is_unchanged(self, w: Writer, row: Row) -> bool:
        return True


@mutant(of=Percolator, breaks="can_be_unlocked", steps=3)
class NoLockResolution(Percolator):
    """There is no lock resolution, so the locks of a crashed client block readers forever."""

    clean_up = None  # type: ignore[assignment]
