"""XA transactions: two-phase commit across databases, with presumed abort and in-doubt recovery.

A branch is one database's part of the transaction. Once prepared, it is in doubt: it survives crashes, and
holds its locks until it gets the decision. The coordinator logs a commit before it sends it, and keeps the
record until every database has committed. So a branch without a record is rolled back (presumed abort: Mohan,
Lindsay and Obermarck, "Transaction Management in the R* Distributed Database Management System", 1986). After
a crash, the coordinator lists each database's in-doubt branches (xa_recover), and looks them up in its log. A
decision that is made without the log, as by an operator, is called heuristic.

Java application servers implement this, and so must every user of PREPARE TRANSACTION in PostgreSQL or XA
PREPARE in MySQL. There is one transaction, and a call with its reply is one step. Left out: the read-only and
one-phase optimizations.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    durable,
    eventually,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    volatile,
)


class Database(Node):
    branch: Literal["open", "prepared", "committed", "rolled back"] = durable("open")
    """Its branch of the transaction, which holds locks while it is open or prepared."""


class Coordinator(Node):
    remembers: bool = volatile(False)
    """The transaction is active in memory. After a crash, only the log remains."""
    prepared: set[Database] = volatile(set())
    """The databases that have voted to commit."""
    log: Literal["", "commit"] = durable("")
    """The commit record; empty before the decision and after its deletion. Aborts are not logged."""


class XaRecovery(Model):
    """XA two-phase commit with recovery: all branches commit or none does, and all release their locks."""

    pinned: ClassVar = (
        Count({"databases": 1}, 24, 43),
        Count({}, 70, 189),
        Count({"databases": 4}, 790, 3_673),
    )
    databases: int = param(2, "databases", least=1)
    crashes: int = budget("crash", 1)

    coordinator: ClassVar[type[Coordinator]] = Coordinator

    def setup(self) -> None:
        self.make(self.coordinator, 1, "c")[0].remembers = True
        self.make(Database, self.databases, "db")

    # -- the two phases

    @action
    def prepare(self, c: Coordinator, db: Database) -> None:
        require(c.remembers and db.branch == "open")
        db.branch = "prepared"
        c.prepared.add(db)

    @action
    def refuse(self, db: Database) -> None:
        """Roll back before preparing, after a deadlock or a lost connection."""
        require(db.branch == "open")
        db.branch = "rolled back"

    @action
    def decide(self, c: Coordinator) -> None:
        """Force the commit record to the log: the commit point."""
        require(c.remembers and not c.log and len(c.prepared) == self.databases)
        c.log = "commit"

    @action
    def give_up(self, c: Coordinator) -> None:
        """Abort, because a database or the client has rolled back."""
        require(c.remembers and not c.log)
        c.remembers = False

    @action
    def settle(self, c: Coordinator, db: Database) -> None:
        """Send the decision to a prepared branch, in phase two or during recovery."""
        require(db.branch == "prepared")
        require(self.is_committed(c) or not c.remembers)  # otherwise it may still commit
        db.branch = "committed" if self.is_committed(c) else "rolled back"

    def is_committed(self, c: Coordinator) -> bool:
        return c.log == "commit"

    @action
    def forget(self, c: Coordinator) -> None:
        require(c.log and self.may_forget())
        c.log, c.remembers = "", False

    def may_forget(self) -> bool:
        return all(db.branch == "committed" for db in self.all(Database))

    # -- properties

    @always
    def all_or_nothing(self, a: Database, b: Database) -> bool:
        return not (a.branch == "committed" and b.branch == "rolled back")

    @eventually
    def releases_locks(self, db: Database) -> bool:
        return db.branch in ("committed", "rolled back")

    @sometimes
    def all_commit(self) -> bool:
        return all(db.branch == "committed" for db in self.all(Database))

    @every_step
    def outcome_is_final(self, db: Database) -> bool:
        """A branch that has committed or rolled back never changes."""
        return before(lambda: db.branch) in ("open", "prepared", db.branch)

    @eventually_always
    def log_is_truncated(self, c: Coordinator) -> bool:
        """The commit record is eventually deleted."""
        return not c.log


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=XaRecovery, breaks="releases_locks", steps=3)
class NoInDoubtRecovery(XaRecovery):
    """Recovery scans only the log, and never calls xa_recover.

    A prepared branch without a log record holds its locks forever.
    """

    def settle(self, c: Coordinator, db: Database) -> None:
        require(c.log or db in c.prepared)
        super().settle(c, db)


@mutant(of=XaRecovery, breaks="all_or_nothing", steps=5)
class DuplicateNodeIds(XaRecovery):
    """Two application servers share a node identifier, and one recovers the other's branches.

    They are not in its log, so it rolls them back while their transaction is still active.
    """

    @action
    def recover_elsewhere(self, db: Database) -> None:
        require(db.branch == "prepared")
        db.branch = "rolled back"


@mutant(of=XaRecovery, breaks="all_or_nothing", steps=5)
class CommitsBeforeLogging(XaRecovery):
    """The coordinator sends the commit before it has forced the record to its log."""

    def is_committed(self, c: Coordinator) -> bool:
        return c.log == "commit" or len(c.prepared) == self.databases


@mutant(of=XaRecovery, breaks="all_or_nothing", steps=6)
class EarlyLogTruncation(XaRecovery):
    """The record is deleted after the first database has committed, while another is unreachable."""

    def may_forget(self) -> bool:
        return any(db.branch == "committed" for db in self.all(Database))


@mutant(of=XaRecovery, breaks="all_or_nothing", steps=6)
class HeuristicRollback(XaRecovery):
    """An operator makes a heuristic rollback of an in-doubt branch that blocks others."""

    @action(fair=False)
    def roll_back_by_hand(self, c: Coordinator, db: Database) -> None:
        require(db.branch == "prepared" and not c.remembers)
        db.branch = "rolled back"


class CoordinatorInContainer(Coordinator):
    """A coordinator whose log is volatile."""

    log: Literal["", "commit"] = volatile("")


@mutant(of=XaRecovery, breaks="all_or_nothing", steps=6)
class VolatileLog(XaRecovery):
    """The coordinator's log is on a container's ephemeral disk."""

    coordinator = CoordinatorInContainer
