"""Snapshot isolation: MVCC reads from the snapshot at a transaction's start, and first committer wins.

A transaction reads the versions that were committed when it began. Its writes are buffered, and it aborts if
a transaction that committed in the meantime has written one of the same keys.

After Berenson et al., "A Critique of ANSI SQL Isolation Levels" (1995), section 4.2. No update is lost. But
two transactions may each overwrite what the other has read (write skew, A5B), and then the history is not
serializable. Timestamps are positions in the commit order. Left out: predicates (see `isolation`) and
voluntary aborts. Serializable snapshot isolation (SSI), which prevents write skew, is not modelled.
"""

from itertools import permutations
from typing import ClassVar, Literal, NewType

from dscheck import Count, Model, Node, action, always, each, mutant, param, require, sometimes, var

Key = NewType("Key", str)


class Transaction(Node):
    state: Literal["new", "active", "committed", "aborted"] = var("new")
    snapshot: int = var(0)
    """The start timestamp: the number of commits before it began."""
    saw: dict[Key, int | None] = var(each(None))
    """The version that it has read of each key: a commit timestamp, or 0 for the initial version."""
    writes: set[Key] = var(set())


class SnapshotIsolation(Model):
    """Snapshot isolation (MVCC): consistent reads and no lost update, but write skew."""

    pinned: ClassVar = (
        Count({}, 2_369, 3_986),
        Count({"keys": 3}, 37_121),
        Count({"transactions": 3}, 315_425),
    )
    transactions: int = param(2, "transactions", least=2)
    keys: int = param(2, "keys", least=2)

    log: tuple[Transaction, ...] = var(())
    """The committed transactions, in commit order."""

    def setup(self) -> None:
        self.names = [Key(f"k{number}") for number in range(1, self.keys + 1)]
        self.domain(Key, self.names)
        self.make(Transaction, self.transactions, "t")

    @action
    def begin(self, t: Transaction) -> None:
        require(t.state == "new")
        t.state, t.snapshot = "active", len(self.log)

    @action
    def read(self, t: Transaction, k: Key) -> None:
        """Read a key that the transaction has not written itself."""
        require(t.state == "active" and t.saw[k] is None and k not in t.writes)
        t.saw[k] = self.visible(t, k)

    def visible(self, t: Transaction, k: Key) -> int:
        return self.newest(k, t.snapshot)

    def newest(self, k: Key, commits: int) -> int:
        """Return the version of a key after this number of commits."""
        return max((i for i in range(1, commits + 1) if k in self.log[i - 1].writes), default=0)

    @action
    def write(self, t: Transaction, k: Key) -> None:
        """Buffer a write until the commit."""
        require(t.state == "active" and k not in t.writes)
        t.writes.add(k)

    @action
    def commit(self, t: Transaction) -> None:
        require(t.state == "active")
        if self.may_commit(t):
            t.state = "committed"
            self.log += (t,)
        else:
            t.state = "aborted"

    def may_commit(self, t: Transaction) -> bool:
        """First committer wins: no key of the write set was committed since the snapshot."""
        return all(self.newest(k, len(self.log)) <= t.snapshot for k in t.writes)

    # -- properties

    @always
    def reads_its_snapshot(self, t: Transaction, k: Key) -> bool:
        return t.saw[k] in (None, self.newest(k, t.snapshot))

    @always
    def no_lost_update(self, t: Transaction, k: Key) -> bool:
        """No other write comes between a transaction's read and its write of a key."""
        if t.state != "committed" or t.saw[k] is None or k not in t.writes:
            return True
        return t.saw[k] == self.newest(k, self.log.index(t))

    @sometimes
    def write_skew(self, t: Transaction, u: Transaction) -> bool:
        return t is not u and self.overwrites(t, u) and self.overwrites(u, t)

    def overwrites(self, t: Transaction, u: Transaction) -> bool:
        """Return whether both committed, and t overwrote a version that u read (an anti-dependency)."""
        if not t.state == u.state == "committed":
            return False
        seen = [(k, version) for k in self.names if (version := u.saw[k]) is not None]
        # The commit timestamp of t is its index in the log plus 1, so `<=` means an older version.
        return any(k in t.writes and version <= self.log.index(t) for k, version in seen)

    @always
    def commits_once(self, t: Transaction) -> bool:
        return self.log.count(t) == (t.state == "committed")

    @sometimes
    def reads_a_write(self, t: Transaction, k: Key) -> bool:
        """A snapshot contains an earlier commit."""
        return bool(t.saw[k])

    @sometimes
    def aborts(self, t: Transaction) -> bool:
        return t.state == "aborted"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SnapshotIsolation, breaks="no_lost_update", steps=7)
class NoWriteConflictCheck(SnapshotIsolation):
    """There is no write-write conflict check."""

    def may_commit(self, t: Transaction) -> bool:
        return True


@mutant(of=SnapshotIsolation, breaks="reads_its_snapshot", steps=5)
class ReadsLatestCommitted(SnapshotIsolation):
    """A transaction reads the latest committed version instead of its snapshot."""

    def visible(self, t: Transaction, k: Key) -> int:
        return self.newest(k, len(self.log))


@mutant(of=SnapshotIsolation, breaks="no_lost_update", steps=9, params={"transactions": 3})
class ChecksOnlyLastCommit(SnapshotIsolation):
    """The conflict check looks only at the most recent commit."""

    def may_commit(self, t: Transaction) -> bool:
        last = len(self.log)
        return last == t.snapshot or all(self.newest(k, last) < last for k in t.writes)


@mutant(of=SnapshotIsolation, breaks="serializable", steps=8)
class ClaimsSerializability(SnapshotIsolation):
    """The same database, claimed to be serializable: write skew refutes that."""

    @always
    def serializable(self) -> bool:
        """Some serial order of the committed transactions explains their reads and the final state."""
        return any(self.explains(order) for order in permutations(self.log))

    def explains(self, order: tuple[Transaction, ...]) -> bool:
        """Return whether a serial run in this order gives the same reads and the same final state."""
        there = dict.fromkeys(self.names, 0)
        for t in order:
            if any(t.saw[k] not in (None, version) for k, version in there.items()):
                return False
            there |= {k: self.log.index(t) + 1 for k in self.names if k in t.writes}
        return all(version == self.newest(k, len(self.log)) for k, version in there.items())
