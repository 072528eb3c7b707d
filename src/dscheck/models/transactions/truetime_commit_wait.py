"""Spanner's commit wait: TrueTime makes commit timestamps follow real time, although clocks are skewed.

A transaction's commit timestamp decides which snapshot reads see it. External consistency (strict
serializability) requires that a transaction that starts after another has committed gets a greater timestamp.
TrueTime returns an interval that contains the absolute time. The start rule takes its upper end,
`TT.now().latest`, as the timestamp. The commit-wait rule hides the commit until `TT.after(timestamp)`, which
takes twice the uncertainty (Corbett et al., "Spanner: Google's Globally-Distributed Database", OSDI 2012,
section 4).

For example, with an uncertainty of 1, a coordinator whose clock shows 10 takes the timestamp 11, and waits
until its clock shows 13. The absolute time is then at least 12, so every later transaction gets at least 12.

Each transaction has its own coordinator, with a constant clock offset. Left out: clock drift, data and locks,
Paxos, two-phase commit, and read-only transactions.
"""

from typing import ClassVar, Literal

from dscheck import Count, Model, Node, action, always, choose, mutant, param, require, sometimes, var


class Transaction(Node):
    ahead: int = var(0)
    """The offset of its coordinator's clock; negative if the clock is behind."""
    state: Literal["working", "waiting", "done"] = var("working")
    """When it is done, its locks are released and its client has the reply."""
    time: int = var(0)
    """The commit timestamp."""
    before: set[Transaction] = var(set())
    """History: the transactions that were done when it got its timestamp."""


class TruetimeCommitWait(Model):
    """Spanner's TrueTime commit wait: commit timestamps are externally consistent."""

    pinned: ClassVar = (
        Count({}, 3_735, 4_869),
        Count({"uncertainty": 2}, 32_200, 43_350),
        Count({"transactions": 3}, 744_471, 1_195_236),
    )
    transactions: int = param(2, "transactions", least=2)
    uncertainty: int = param(1, "epsilon, the bound on clock error", least=0)

    now: int = var(0)
    """The absolute time, which no server can read."""

    def setup(self) -> None:
        for t in self.make(Transaction, self.transactions, "t"):
            t.ahead = choose(self.clock_offsets())
        self.longest = self.transactions * (2 * self.uncertainty + 1)  # enough for all waits in sequence

    def clock_offsets(self) -> range:
        return range(-self.uncertainty, self.uncertainty + 1)

    @action
    def tick(self) -> None:
        require(self.now < self.longest)
        self.now += 1

    # -- TrueTime: TT.now() is the interval [earliest, latest]

    def clock(self, t: Transaction) -> int:
        return self.now + t.ahead

    def earliest(self, t: Transaction) -> int:
        return self.clock(t) - self.uncertainty

    def latest(self, t: Transaction) -> int:
        return self.clock(t) + self.uncertainty

    # -- transactions

    @action
    def commit(self, t: Transaction) -> None:
        """Assign the commit timestamp, once all locks are held."""
        require(t.state == "working")
        t.state, t.time = "waiting", self.commit_timestamp(t)
        t.before = {other for other in t.peers if other.state == "done"}

    def commit_timestamp(self, t: Transaction) -> int:
        """Apply the start rule."""
        return self.latest(t)

    @action
    def end(self, t: Transaction) -> None:
        """End the commit wait: release the locks, and reply to the client."""
        require(t.state == "waiting" and self.is_past(t, t.time))
        t.state = "done"

    def is_past(self, t: Transaction, time: int) -> bool:
        """Apply the commit-wait rule, TT.after: the time has definitely passed."""
        return self.earliest(t) > time

    # -- properties

    @always
    def external_consistency(self, t: Transaction, old: Transaction) -> bool:
        """A transaction has a greater timestamp than all that were done before it."""
        return old not in t.before or old.time < t.time

    @sometimes
    def all_done(self) -> bool:
        return all(t.state == "done" for t in self.all(Transaction))

    @sometimes
    def run_in_sequence(self, t: Transaction) -> bool:
        """A transaction starts after all others are done, and finishes its own wait."""
        return t.state == "done" and len(t.before) == self.transactions - 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=TruetimeCommitWait, breaks="external_consistency", steps=3)
class NoCommitWait(TruetimeCommitWait):
    """There is no commit wait, so the client's next transaction may get an earlier timestamp."""

    def is_past(self, t: Transaction, time: int) -> bool:
        return True


@mutant(of=TruetimeCommitWait, breaks="external_consistency", steps=5)
class WaitsOnLocalClock(TruetimeCommitWait):
    """Commit wait ends when the local clock passes the timestamp, although that clock may be ahead."""

    def is_past(self, t: Transaction, time: int) -> bool:
        return self.clock(t) > time


@mutant(of=TruetimeCommitWait, breaks="external_consistency", steps=5)
class CommitWaitOffByOne(TruetimeCommitWait):
    """Commit wait ends when `earliest` equals the timestamp, so a later transaction can get the same one."""

    def is_past(self, t: Transaction, time: int) -> bool:
        return self.earliest(t) >= time


@mutant(of=TruetimeCommitWait, breaks="external_consistency", steps=5)
class TimestampFromLocalClock(TruetimeCommitWait):
    """The timestamp is the local clock's reading, which may be behind that of a finished transaction."""

    def commit_timestamp(self, t: Transaction) -> int:
        return self.clock(t)


@mutant(of=TruetimeCommitWait, breaks="external_consistency", steps=6)
class ClockErrorExceedsBound(TruetimeCommitWait):
    """A clock's error exceeds the uncertainty that TrueTime reports, and its server is not evicted."""

    def clock_offsets(self) -> range:
        return range(-self.uncertainty - 1, self.uncertainty + 2)
