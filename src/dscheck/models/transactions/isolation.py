"""Isolation levels: a multi-version (MVCC) database, and the anomalies that each level permits.

`--level` selects what a read returns, and what a commit validates. Read-uncommitted reads the newest version
of a row, and read-committed the newest committed one. Repeatable-read reads like read-committed, and aborts
if a row that it found has changed since.

Snapshot-isolation reads from a snapshot, and aborts if a row that it wrote has changed since (the first
committer wins). Serializable reads from a snapshot, and aborts if any read is out of date, even one that
found no row.

Each anomaly has a property, and a mutant that shows it. Codes such as P0 and A5B are from Berenson et al., "A
Critique of ANSI SQL Isolation Levels" (1995, table 4), and codes such as G0 from Adya's thesis (1999), whose
PL-2.99 is repeatable-read. PostgreSQL's "repeatable read" and Oracle's "serializable" are snapshot-isolation.

Where a database would block, this one refuses the commit, so only committed transactions are checked. A
search by a predicate is modelled as the lookup of a row that does not exist at first. Left out: deletes,
range reads, and a second write of a row.

Two operations per transaction show every anomaly; the read-only one needs `--transactions 3`. `no_phantom`
covers only a search that is repeated (A3). Write skew on a predicate (G2) is caught only by the property
`serializable`.
"""

from collections.abc import Callable
from typing import ClassVar, Literal, NewType

from dscheck import (
    Count,
    Model,
    ModelError,
    Node,
    action,
    always,
    each,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Row = NewType("Row", str)

LEVELS = ("read-uncommitted", "read-committed", "repeatable-read", "snapshot-isolation", "serializable")
LEVEL = f"isolation level: {', '.join(LEVELS)}"
"""The help text of the `level` parameter."""


class Transaction(Node):
    state: Literal["active", "committed", "aborted"] = var("active")
    operations: int = var(0)
    snapshot: set[Transaction] = var(set())
    """The transactions that had committed when it began."""
    saw: dict[Row, set[Transaction | None]] = var(each(set()))
    """The writers of the versions that it has read; None stands for the initial version."""


class Isolation(Model):
    """Isolation levels in an MVCC database: serializability, and eight anomalies of weaker levels."""

    pinned: ClassVar = (
        Count({"inserts": 0}, 2_250, 3_540),
        Count({}, 8_920, 15_012),
        Count({"transactions": 3, "inserts": 0}, 233_980, 434_664),
    )
    level: str = param("serializable", LEVEL)
    transactions: int = param(2, "transactions", least=2)
    operations: int = param(2, "reads and writes of each transaction", least=1)
    inserts: int = param(1, "rows that do not exist initially", least=0)

    versions: dict[Row, list[Transaction]] = var(each([]))
    """The version order of each row. A version is represented by its writer, which may have aborted."""

    def setup(self) -> None:
        if self.level not in LEVELS:
            raise ModelError(f"level={self.level!r}; write one of {', '.join(LEVELS)}")
        self.missing = [Row(f"new{number}") for number in range(1, self.inserts + 1)]
        self.domain(Row, [Row("x"), Row("y"), *self.missing])
        self.make(Transaction, self.transactions, "t")

    # -- transactions

    @action
    def read(self, t: Transaction, row: Row) -> None:
        """Look up a row that the transaction has not written itself."""
        self.start_operation(t, row)
        t.saw[row].add(self.newest(row, lambda writer: self.is_visible(t, writer)))

    @action
    def write(self, t: Transaction, row: Row) -> None:
        """Update or insert a row."""
        self.start_operation(t, row)
        require(self.is_unlocked(row))
        self.versions[row].append(t)

    def start_operation(self, t: Transaction, row: Row) -> None:
        """Count an operation. The first one takes the snapshot, at the levels that have one."""
        require(t.state == "active" and t.operations < self.operations and t not in self.versions[row])
        if t.operations == 0 and self.level in ("snapshot-isolation", "serializable"):
            t.snapshot = {other for other in t.peers if other.state == "committed"}
        t.operations += 1

    @action
    def commit(self, t: Transaction) -> None:
        require(t.state == "active" and t.operations > 0)
        t.state = "committed" if all(self.may_commit(t, row) for row in t.saw) else "aborted"

    @action
    def abort(self, t: Transaction) -> None:
        require(t.state == "active" and t.operations > 0)
        t.state = "aborted"

    # -- the database

    def is_visible(self, t: Transaction, writer: Transaction) -> bool:
        match self.level:
            case "read-uncommitted":
                return writer.state != "aborted"
            case "read-committed" | "repeatable-read":
                return writer.state == "committed"
        return writer in t.snapshot

    def is_unlocked(self, row: Row) -> bool:
        """Write locks are held until the transaction ends, at every level."""
        return all(writer.state != "active" for writer in self.versions[row])

    def may_commit(self, t: Transaction, row: Row) -> bool:
        """Validate the transaction's reads or write of one row against its newest committed version."""
        now = self.newest(row, lambda writer: writer.state == "committed")
        match self.level:
            case "repeatable-read":  # no predicate locks: a missing row is not protected
                return all(seen is now or (seen is None and row in self.missing) for seen in t.saw[row])
            case "snapshot-isolation":
                return t not in self.versions[row] or now is None or now in t.snapshot
            case "serializable":
                return t.saw[row] <= {now}
        return True

    def newest(self, row: Row, counts: Callable[[Transaction], bool]) -> Transaction | None:
        """Return the row's last writer that satisfies `counts`; None for the initial version."""
        return next((writer for writer in reversed(self.versions[row]) if counts(writer)), None)

    def was_missing(self, t: Transaction, row: Row) -> bool:
        """Return whether the transaction looked up the row before it existed."""
        return row in self.missing and None in t.saw[row]

    # -- properties

    @always
    def no_dirty_write(self, t: Transaction, u: Transaction, row: Row) -> bool:
        """No transaction overwrites an uncommitted version (P0, G0)."""
        both = t is not u and t.state == u.state == "active"
        return not (both and t in self.versions[row] and u in self.versions[row])

    @always
    def no_dirty_read(self, t: Transaction, u: Transaction, row: Row) -> bool:
        """No committed transaction has read an uncommitted version (P1, G1a)."""
        return t.state != "committed" or u not in t.saw[row] or u.state == "committed"

    @always
    def no_non_repeatable_read(self, t: Transaction, row: Row) -> bool:
        """A second read of a row returns the same version (P2)."""
        return t.state != "committed" or len(t.saw[row]) <= 1 or self.was_missing(t, row)

    @always
    def no_phantom(self, t: Transaction, row: Row) -> bool:
        """A repeated search finds no new row (A3, PMP)."""
        return t.state != "committed" or len(t.saw[row]) <= 1 or not self.was_missing(t, row)

    @always
    def no_read_skew(self, t: Transaction, u: Transaction, a: Row, b: Row) -> bool:
        """No transaction sees one write of another and misses a second (A5A, G-single)."""
        return a == b or not (self.has_anti_dependency(t, u, a) and u in t.saw[b])

    @always
    def no_lost_update(self, t: Transaction, u: Transaction, row: Row) -> bool:
        """A read-modify-write overwrites only the version that it read (P4)."""
        return not (self.has_anti_dependency(t, u, row) and self.is_before(u, t, row))

    @always
    def no_write_skew(self, t: Transaction, u: Transaction, a: Row, b: Row) -> bool:
        """No two transactions each overwrite what the other has read (A5B, G2-item)."""
        return a == b or not (self.has_anti_dependency(t, u, a) and self.has_anti_dependency(u, t, b))

    @always
    def no_read_only_anomaly(self, r: Transaction, t: Transaction, u: Transaction, a: Row, b: Row) -> bool:
        """If t missed u's write, no reader sees u and misses t (Fekete, O'Neil and O'Neil, 2004)."""
        return not (self.has_anti_dependency(t, u, b) and u in r.saw[b] and self.has_anti_dependency(r, t, a))

    def has_anti_dependency(self, t: Transaction, u: Transaction, row: Row) -> bool:
        """Return whether both committed, and t read a version older than u's: an item anti-dependency."""
        if t is u or not t.state == u.state == "committed" or self.was_missing(t, row):
            return False
        return any(self.is_before(version, u, row) for version in t.saw[row])

    def is_before(self, old: Transaction | None, new: Transaction, row: Row) -> bool:
        """Return whether the version that `old` wrote precedes that of `new` in the row's version order."""
        versions = self.versions[row]
        return new in versions and (old is None or old in versions[: versions.index(new)])

    @always
    def serializable(self) -> bool:
        """The serialization graph of the committed transactions has no cycle, predicate reads included."""
        left = [t for t in self.all(Transaction) if t.state == "committed"]
        # A topological sort: if every remaining transaction has a predecessor, there is a cycle.
        while len(left) > 1:
            first = next((t for t in left if not any(self.precedes(u, t) for u in left if u is not t)), None)
            if first is None:
                return False
            left.remove(first)
        return True

    @always
    def reads_a_snapshot(self, t: Transaction, row: Row) -> bool:
        """From snapshot isolation up, even a transaction that aborts reads one committed version."""
        is_clean = len(t.saw[row]) <= 1 and all(u is None or u.state == "committed" for u in t.saw[row])
        return is_clean or self.level not in ("snapshot-isolation", "serializable")

    def precedes(self, t: Transaction, u: Transaction) -> bool:
        """Return whether u has a write-read, write-write or read-write dependency on t."""
        return any(
            t in u.saw[row] or any(self.is_before(version, u, row) for version in (t, *t.saw[row]))
            for row in t.saw
        )

    @sometimes
    def all_commit(self) -> bool:
        return all(t.state == "committed" for t in self.all(Transaction))

    @sometimes
    def reads_a_commit(self, t: Transaction, row: Row) -> bool:
        return t.state == "committed" and any(t.saw[row])


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Isolation, breaks="no_dirty_write", steps=2)
class DirtyWrite(Isolation):
    """Dirty write: there are no write locks, so two transactions interleave. No level permits that."""

    def is_unlocked(self, row: Row) -> bool:
        return True


@mutant(of=Isolation, breaks="no_dirty_read", steps=3)
class DirtyRead(Isolation):
    """Dirty read: a report with NOLOCK counts a write that may be rolled back."""

    level: str = param("read-uncommitted", LEVEL)


@mutant(of=Isolation, breaks="no_non_repeatable_read", steps=5)
class NonRepeatableRead(Isolation):
    """Non-repeatable read: at read committed, the price on the bill differs from the one shown."""

    level: str = param("read-committed", LEVEL)
    inserts: int = param(0, "rows that do not exist initially", least=0)

    def write(self, t: Transaction, row: Row) -> None:
        require(not any(t.saw.values()))  # readers do not write
        super().write(t, row)


@mutant(of=Isolation, breaks="no_read_skew", steps=6)
class ReadSkew(NonRepeatableRead):
    """Read skew: a report reads each account once, while a transfer moves money between them."""

    def read(self, t: Transaction, row: Row) -> None:
        require(not t.saw[row])
        super().read(t, row)


@mutant(of=Isolation, breaks="no_lost_update", steps=6)
class LostUpdate(Isolation):
    """Lost update: two transactions read the same number, and each writes it back plus one."""

    level: str = param("read-committed", LEVEL)

    def read(self, t: Transaction, row: Row) -> None:
        require(t.operations == 0)
        super().read(t, row)

    def write(self, t: Transaction, row: Row) -> None:
        require(t.saw[row])
        super().write(t, row)


@mutant(of=Isolation, breaks="no_phantom", steps=5)
class Phantom(Isolation):
    """Phantom: a search finds no booking and so locks no row; the same search then finds one."""

    level: str = param("repeatable-read", LEVEL)


@mutant(of=Isolation, breaks="no_write_skew", steps=6)
class WriteSkew(Isolation):
    """Write skew: under snapshot isolation, two doctors each see the other on call, and both leave."""

    level: str = param("snapshot-isolation", LEVEL)


@mutant(of=Isolation, breaks="no_read_only_anomaly", steps=8, params={"transactions": 3, "inserts": 0})
class ReadOnlyAnomaly(Isolation):
    """Read-only anomaly: under snapshot isolation, a read-only transaction sees no serial order.

    t1 reads x before t2 overwrites it, so t1 must come first. But t3 sees the write of t2, and not that of t1
    to y, so t2 must come first.
    """

    level: str = param("snapshot-isolation", LEVEL)
    transactions: int = param(3, "transactions", least=3)
    inserts: int = param(0, "rows that do not exist initially", least=0)
    no_write_skew = serializable = None  # type: ignore[assignment]
