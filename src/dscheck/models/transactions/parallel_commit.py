"""CockroachDB's parallel commits: atomic commit in one round of consensus instead of two.

A transaction writes a provisional value, an intent, to each of its keys, and has one record with its status.
Normally the record could be written only after all intents. Here the coordinator sends both in parallel, with
the status STAGING and the list of keys in the record. Once all those intents exist, the transaction is
implicitly committed, and the client is acknowledged. The record becomes COMMITTED later.

If the coordinator crashes, another transaction that meets an intent must find out the outcome (status
recovery). It queries every listed key, and commits the record if all intents exist. If one is missing, it
might still arrive. So the query raises the key's timestamp cache, which rejects any write at or below its
timestamp. The record can then be aborted, unless the transaction has restarted at a later timestamp (Taft et
al., "CockroachDB: The Resilient Geo-Distributed SQL Database", SIGMOD 2020).

There is one transaction. An attempt stands for both its epoch and its timestamp, so every retry rewrites all
intents. Left out: read refreshes, write pipelining and intent resolution.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    every_step,
    leads_to,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Key(Node):
    written: int = var(0)
    """The attempt that wrote its intent; 0 if there is no intent."""
    barred: int = var(0)
    """The timestamp cache: attempts up to this one can no longer write the key."""


class Coordinator(Node):
    attempt: int = var(1)
    """The epoch and timestamp."""


class Finder(Node):
    """A conflicting transaction, which has met an intent and runs status recovery (a preventer)."""

    attempt: int = var(0)
    """The attempt that it is recovering; 0 if none."""
    found: set[Key] = var(set())
    """The keys whose intents it has found."""
    misses_one: bool = var(False)
    """Whether it has found an intent to be missing, and prevented it."""


class ParallelCommit(Model):
    """CockroachDB's parallel commits: an acknowledged commit survives a crash of the coordinator."""

    pinned: ClassVar = (
        Count({"keys": 1}, 14, 23),
        Count({}, 152, 338),
        Count({"keys": 3, "finders": 2}, 20_868, 89_055),
    )
    keys: int = param(2, "keys that the transaction writes", least=1)
    attempts: int = param(2, "attempts (epochs) of the transaction", least=1)
    finders: int = param(1, "transactions that run status recovery", least=1)

    record: Literal["none", "staging", "committed", "aborted"] = var("none")
    """The status of the transaction record; "none" until the record is written."""
    staged: int = var(0)
    """The attempt in the transaction record."""
    told: bool = var(False)
    """The commit was acknowledged to the client."""

    def setup(self) -> None:
        self.make(Key, self.keys, "k")
        self.make(Coordinator, 1, "c")
        self.make(Finder, self.finders, "f")

    # -- the coordinator, which may crash at any time: its actions are unfair

    @action(fair=False)
    def write(self, c: Coordinator, k: Key) -> None:
        require(k.written < c.attempt and k.barred < c.attempt)
        k.written = c.attempt

    @action(fair=False)
    def stage(self, c: Coordinator) -> None:
        require(self.staged < c.attempt and self.may_stage())
        self.record, self.staged = "staging", c.attempt

    def may_stage(self) -> bool:
        return self.record in ("none", "staging")

    @action(fair=False)
    def acknowledge(self, c: Coordinator) -> None:
        """Acknowledge the implicit commit: the record is staged, and all intents are written."""
        require(not self.told and self.staged == c.attempt)
        require(all(k.written == c.attempt for k in self.all(Key)))
        self.told = True

    @action(fair=False)
    def commit(self) -> None:
        """Make the commit explicit."""
        require(self.told and self.record == "staging")
        self.record = "committed"

    @action(fair=False)
    def retry(self, c: Coordinator) -> None:
        """Retry at a later timestamp."""
        require(c.attempt < self.attempts and self.has_failed(c))
        c.attempt += 1

    def has_failed(self, c: Coordinator) -> bool:
        """Return whether a write was prevented, so that this attempt can never be implicitly committed."""
        return any(k.written < c.attempt <= k.barred for k in self.all(Key))

    # -- transaction status recovery, after the coordinator's heartbeat has expired

    @action
    def push_txn(self, f: Finder, k: Key) -> None:
        """Read the record after meeting an intent, and abort the transaction if it has not staged."""
        require(k.written > 0 and f.attempt == 0)
        if self.record == "none":
            self.record = "aborted"
        elif self.record == "staging":
            f.attempt = self.staged

    @action
    def query_intent(self, f: Finder, k: Key) -> None:
        """Find the key's intent, or prevent it from being written."""
        require(f.attempt > 0 and k not in f.found and not f.misses_one)
        if k.written == f.attempt:
            f.found.add(k)
        else:
            f.misses_one = True
            self.prevent_write(k, f.attempt)

    def prevent_write(self, k: Key, attempt: int) -> None:
        k.barred = max(k.barred, attempt)

    @action
    def recover_txn(self, f: Finder) -> None:
        """Finalize the record, if it is still staging in the same attempt."""
        require(f.misses_one or len(f.found) == self.keys)
        if self.record == "staging" and self.is_same_attempt(f):
            self.record = "aborted" if f.misses_one else "committed"
        f.attempt, f.misses_one, f.found = 0, False, set()

    def is_same_attempt(self, f: Finder) -> bool:
        return self.staged == f.attempt

    # -- properties

    @always
    def acknowledged_never_aborts(self) -> bool:
        """An acknowledged transaction is never aborted."""
        return not self.told or self.record != "aborted"

    @always
    def complete(self, k: Key) -> bool:
        """A committed transaction has all its intents."""
        return self.record != "committed" or k.written == self.staged

    @every_step
    def outcome_is_final(self) -> bool:
        """A committed or aborted record never changes."""
        old = before(lambda: self.record)
        return old in ("none", "staging", self.record)

    @leads_to
    def non_blocking(self, k: Key) -> tuple[bool, bool]:
        """The status of an intent is eventually decided, even if the coordinator has crashed."""
        return k.written > 0, self.record in ("committed", "aborted")

    @sometimes
    def recovery_commits(self) -> bool:
        return self.record == "committed" and not self.told

    @sometimes
    def commits_in_the_last_attempt(self) -> bool:
        """The last attempt commits. With one key any attempt counts, since recovery never forces a retry."""
        return self.told and self.record == "committed" and (self.staged == self.attempts or self.keys == 1)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ParallelCommit, breaks="complete", steps=1)
class SkipsStaging(ParallelCommit):
    """The record is COMMITTED instead of STAGING while writes are in flight, and one may fail."""

    def stage(self, c: Coordinator) -> None:
        super().stage(c)
        self.record = "committed"


@mutant(of=ParallelCommit, breaks="acknowledged_never_aborts", steps=5)
class AbortsStagingRecord(ParallelCommit):
    """A STAGING record is aborted without status recovery, although it may be implicitly committed."""

    def push_txn(self, f: Finder, k: Key) -> None:
        require(k.written > 0 and self.record in ("none", "staging"))
        self.record = "aborted"


@mutant(of=ParallelCommit, breaks="acknowledged_never_aborts", steps=7)
class NoTimestampCacheUpdate(ParallelCommit):
    """QueryIntent does not raise the timestamp cache, so the missing write can still arrive."""

    def prevent_write(self, k: Key, attempt: int) -> None:
        pass


@mutant(of=ParallelCommit, breaks="acknowledged_never_aborts", steps=10)
class AbortsALaterAttempt(ParallelCommit):
    """Recovery misses an intent of the first attempt, and aborts the second."""

    def is_same_attempt(self, f: Finder) -> bool:
        return True


@mutant(of=ParallelCommit, breaks="complete", steps=9)
class RetriesAmbiguousCommit(ParallelCommit):
    """After an ambiguous result the coordinator retries, although recovery has found all intents.

    CockroachDB's issue 103817 is of this kind.
    """

    def has_failed(self, c: Coordinator) -> bool:
        return not self.told


@mutant(of=ParallelCommit, breaks="outcome_is_final", steps=3)
class RecreatesAbortedRecord(ParallelCommit):
    """A slow coordinator recreates the record of a transaction that others have aborted."""

    def may_stage(self) -> bool:
        return True


@mutant(of=ParallelCommit, breaks="non_blocking", steps=3)
class NoStatusRecovery(ParallelCommit):
    """There is no status recovery, so the intents of a crashed coordinator block forever."""

    query_intent = None  # type: ignore[assignment]
