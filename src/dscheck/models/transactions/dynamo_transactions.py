"""DynamoDB transactions: two-phase commit with timestamp ordering, without locks or MVCC.

A write transaction gets its timestamp at the start, and its coordinator sends a prepare to each item. An item
accepts if no other transaction is pending there, and its last write has an earlier timestamp. One rejection
cancels the transaction. The decision is stored in a shared ledger, so any coordinator can take over, even
while the first is still running. The timestamps make their late and repeated requests harmless.

A read transaction reads every item twice, and succeeds if none was pending or has changed (Idziorek et al.,
"Distributed Transactions at Scale in Amazon DynamoDB", USENIX ATC 2023).

Every transaction writes all items. t1 has an earlier timestamp than t2, whichever starts first. Left out:
conditions (CheckItem and the preconditions of writes), deletes, and operations outside transactions.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    each,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Writer(Node):
    """A write transaction. Comparing two of them compares their timestamps."""

    ledger: Literal["preparing", "committed", "cancelled"] = var("preparing")
    """Its state in the transaction ledger, which all coordinators share."""


class Item(Node):
    pending: Writer | None = var(None)
    """The transaction that has prepared this item."""
    written: Writer | None = var(None)
    """The transaction that wrote its value, and so its timestamp."""
    replaced: set[Writer | None] = var(set())
    """History: the writers of its earlier values."""


class Reader(Node):
    """A read-only transaction."""

    saw: dict[Item, Writer | None] = var(each(None))
    """The writer of each value read in the first phase; None for an initial value or an unread item."""
    read: set[Item] = var(set())
    """The items that it has read in the first phase."""
    read_again: set[Item] = var(set())
    """The items that it has validated in the second phase."""


class DynamoTransactions(Model):
    """DynamoDB transactions by timestamp ordering: atomic writes, and serializable two-phase reads."""

    pinned: ClassVar = (
        Count({"items": 1}, 90, 160),
        Count({}, 662, 1_696),
        Count({"writers": 3, "items": 3}, 30_984, 123_170),
    )
    writers: int = param(2, "transactions that write", least=1)
    items: int = param(2, "items, which all of them write", least=1)
    readers: int = param(1, "transactions that read", least=0)

    def setup(self) -> None:
        self.make(Writer, self.writers, "t")
        self.make(Item, self.items, "i")
        self.make(Reader, self.readers, "r")

    # -- coordinators: any of them, at any time

    @action(fair=False)
    def prepare(self, t: Writer, i: Item) -> None:
        require(i.pending is None and self.is_later(t, i))
        i.pending = t

    def is_later(self, t: Writer, i: Item) -> bool:
        """Apply timestamp ordering: the transaction must be later than the item's last write."""
        return i.written is None or i.written < t

    @action
    def commit(self, t: Writer) -> None:
        require(t.ledger == "preparing" and all(i.pending is t for i in self.all(Item)))
        t.ledger = "committed"

    @action
    def cancel(self, t: Writer) -> None:
        """Cancel after a rejection, or after the failure of the coordinator."""
        require(t.ledger == "preparing")
        t.ledger = "cancelled"

    @action
    def finish(self, t: Writer, i: Item) -> None:
        """Apply the ledger's decision to a prepared item."""
        require(i.pending is t and t.ledger != "preparing")
        i.pending = None
        if t.ledger == "committed":
            i.replaced |= {i.written} - {t}
            i.written = t

    # -- readers

    @action(fair=False)
    def read(self, r: Reader, i: Item) -> None:
        require(i not in r.read and i.pending is None)
        r.saw[i] = i.written
        r.read.add(i)

    @action(fair=False)
    def read_again(self, r: Reader, i: Item) -> None:
        """Validate an item in the second phase; if it has changed, the transaction is rejected."""
        require(len(r.read) == self.items and i not in r.read_again)
        require(self.is_settled(i) and i.written is r.saw[i])
        r.read_again.add(i)

    def is_settled(self, i: Item) -> bool:
        return i.pending is None

    # -- properties

    @always
    def atomic_writes(self, a: Item, b: Item) -> bool:
        """Two items without a pending transaction have the same last writer."""
        return a.pending is not None or b.pending is not None or a.written is b.written

    @always
    def atomic_reads(self, r: Reader, a: Item, b: Item) -> bool:
        """A successful read transaction sees the same writer in all items."""
        return len(r.read_again) < self.items or r.saw[a] is r.saw[b]

    @always
    def no_resurrection(self, i: Item) -> bool:
        """An overwritten value never returns."""
        return i.written not in i.replaced

    @recoverable
    def can_be_released(self, i: Item) -> bool:
        return i.pending is None

    @sometimes
    def all_commit(self) -> bool:
        return all(t.ledger == "committed" for t in self.all(Writer))

    @always
    def in_timestamp_order(self, i: Item) -> bool:
        """A pending transaction is later than the last write, so none is applied twice."""
        return i.pending is None or i.written is None or i.written < i.pending

    @every_step
    def ledger_is_final(self, t: Writer) -> bool:
        return before(lambda: t.ledger) in ("preparing", t.ledger)

    @sometimes
    def reads_a_write(self) -> bool:
        """Every read transaction succeeds, and returns written values."""
        return all(len(r.read_again) == self.items and all(r.saw.values()) for r in self.all(Reader))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=DynamoTransactions, breaks="no_resurrection", steps=8, params={"items": 1, "readers": 0})
class NoTimestampCheck(DynamoTransactions):
    """There is no timestamp check, so a slow coordinator applies a finished transaction again."""

    in_timestamp_order = None  # type: ignore[assignment]

    def is_later(self, t: Writer, i: Item) -> bool:
        return True


@mutant(of=DynamoTransactions, breaks="atomic_writes", steps=6)
class RecoveryIgnoresLedger(DynamoTransactions):
    """A recovery coordinator ignores the ledger, and cancels a committed transaction."""

    ledger_is_final = None  # type: ignore[assignment]

    def cancel(self, t: Writer) -> None:
        t.ledger = "cancelled"


@mutant(of=DynamoTransactions, breaks="can_be_released", steps=2)
class BlocksOnConflict(DynamoTransactions):
    """A prepared item blocks other transactions instead of rejecting them, so two can deadlock."""

    cancel = None  # type: ignore[assignment]


@mutant(of=DynamoTransactions, breaks="atomic_reads", steps=6)
class SinglePhaseRead(DynamoTransactions):
    """There is no second phase: a reader sees one item before a transaction, and another after it."""

    def read(self, r: Reader, i: Item) -> None:
        super().read(r, i)
        r.read_again.add(i)


@mutant(of=DynamoTransactions, breaks="atomic_reads", steps=8)
class ReadIgnoresPending(DynamoTransactions):
    """The second phase ignores pending transactions, and only checks for changes.

    A reader reads i2 before a writer prepares it, and i1 after the writer has finished there. i2 is still
    pending, and so unchanged, in the second phase.
    """

    def is_settled(self, i: Item) -> bool:
        return True
