"""A change feed that polls a table by sequence number, although transactions commit out of order.

Each row takes a number from a sequence, and the reader polls for rows above its cursor. A row can be numbered
early and committed late, so the reader must not pass the oldest open transaction. It must skip the gap that a
rollback leaves. It stores its cursor only after delivering a change, or a crash in between would lose that
change.

The reader can see here which numbers are still open. PostgreSQL reports that only for transaction ids
(`pg_snapshot_xmin`), so there each row stores the id of its transaction, and rows are read in that order.
Log-based change data capture (CDC), as in Debezium, avoids the problem: the log is in commit order. Left out:
updates, deletes, and duplicate deliveries after a crash.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    choose,
    every_step,
    leads_to,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Transaction(Node):
    """A transaction that inserts one row."""

    number: int  # of its row
    state: Literal["new", "open", "committed", "rolled back"] = var("new")


class ChangeFeed(Model):
    """Change feed by polling: exactly the committed rows are delivered, in sequence order."""

    pinned: ClassVar = (
        Count({"transactions": 2}, 19, 27),
        Count({}, 65, 130),
        Count({"transactions": 5}, 665, 2_098),
    )
    transactions: int = param(3, "transactions", least=1)

    sequence: int = var(0)
    """The last sequence number that was taken."""
    place: int = var(0)
    """The reader's cursor: the number of the last row that it delivered."""
    passed_on: set[Transaction] = var(set())
    """The transactions whose rows the reader has delivered."""

    def setup(self) -> None:
        self.rows = self.make(Transaction, self.transactions, "t")
        for number, t in enumerate(self.rows, 1):
            t.number = number

    # -- the database

    @action(fair=False)
    def insert(self, t: Transaction) -> None:
        require(t.number == self.sequence + 1)
        self.sequence, t.state = t.number, "open"

    @action
    def commit(self, t: Transaction) -> None:
        require(t.state == "open")
        t.state = "committed"

    @action(fair=False)
    def roll_back(self, t: Transaction) -> None:
        require(t.state == "open")
        t.state = "rolled back"

    # -- the reader

    @action
    def read(self, t: Transaction) -> None:
        """Deliver the next committed row, and advance the cursor."""
        require(t.state == "committed" and self.place < t.number)
        # Numbers start at 1, so the slice holds the rows strictly between the cursor and `t`.
        require(all(self.may_skip(gap) for gap in self.rows[self.place : t.number - 1]))
        self.passed_on.add(t)
        self.place = t.number

    def may_skip(self, gap: Transaction) -> bool:
        """Return whether this row will never be committed."""
        return gap.state == "rolled back"

    # -- properties

    @always
    def nothing_missed(self, t: Transaction) -> bool:
        """Every committed row up to the cursor was delivered."""
        return t.state != "committed" or t.number > self.place or t in self.passed_on

    @leads_to
    def eventually_delivered(self, t: Transaction) -> tuple[bool, bool]:
        """Every committed row is eventually delivered."""
        return t.state == "committed", t in self.passed_on

    @always
    def only_committed(self, t: Transaction) -> bool:
        """No row of an open or rolled-back transaction is delivered."""
        return t not in self.passed_on or t.state == "committed"

    @every_step
    def in_order(self) -> bool:
        """The cursor never moves backwards."""
        return before(lambda: self.place) <= self.place

    @sometimes
    def all_delivered(self) -> bool:
        return len(self.passed_on) == self.transactions

    @sometimes
    def rolls_back(self, t: Transaction) -> bool:
        return t.state == "rolled back"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ChangeFeed, breaks="nothing_missed", steps=5)
class SkipsOpenTransactions(ChangeFeed):
    """The reader skips every gap, and so misses a row that commits late."""

    def may_skip(self, gap: Transaction) -> bool:
        return gap.state != "committed"


@mutant(of=ChangeFeed, breaks="eventually_delivered", steps=4)
class NeverSkipsGaps(ChangeFeed):
    """The reader skips no gap, and so waits forever after a rollback."""

    def may_skip(self, gap: Transaction) -> bool:
        return False


@mutant(of=ChangeFeed, breaks="nothing_missed", steps=3)
class SavesCursorBeforeDelivery(ChangeFeed):
    """The reader stores its cursor first, and crashes before it delivers the change."""

    def read(self, t: Transaction) -> None:
        super().read(t)
        if choose(("passed on", "crashed")) == "crashed":
            self.passed_on.remove(t)
