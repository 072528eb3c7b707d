"""Kafka's hanging transactions, and their prevention by KIP-890.

A producer writes the records of a transaction to partitions. The coordinator ends the transaction by writing
a marker, commit or abort, to each of them. Consumers with `read_committed` stop at the first record that no
marker has decided yet, the last stable offset (LSO).

Suppose that a record is delayed, the transaction times out, and the record arrives after the abort marker. No
further marker follows, so the transaction hangs, and consumers are stuck. If the producer has begun another
transaction, the old record may instead be committed with that one, which breaks exactly-once semantics.

With KIP-890, a partition verifies the transaction with the coordinator before it accepts the first record,
and since Kafka 4.0 each transaction has its own producer epoch. Before that, an operator had to find and
abort the transaction (KIP-664).

One producer runs its transactions in sequence, and all markers arrive before the next one begins. Left out:
failover of the coordinator, replication, sequence numbers and consumer offsets.
"""

from typing import ClassVar, Literal, NewType

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    always_eventually,
    choose,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)

Epoch = NewType("Epoch", int)


class Record(Message):
    epoch: Epoch
    """The producer epoch, which identifies the transaction."""


class Producer(Node): ...


class Partition(Node):
    epoch: int = var(0)
    """The verified transaction whose records it accepts; 0 if none."""
    undecided: set[Epoch] = var(set())
    """The transactions that have records here without a later marker."""
    committed: set[Epoch] = var(set())
    """The transactions whose records are visible to consumers."""
    sent: set[Epoch] = var(set())
    """History variable: the transactions that have sent records to this partition."""


class HangingTransaction(Model):
    """Kafka transactions (KIP-890): consumers see exactly the committed records, and never hang."""

    pinned: ClassVar = (
        Count({"transactions": 1}, 18, 28),
        Count({}, 103, 168),
        Count({"partitions": 2}, 1_415, 3_724),
    )
    transactions: int = param(2, "transactions, one after the other", least=1)
    partitions: int = param(1, "partitions", least=1)

    epoch: Epoch = var(Epoch(0))
    """The epoch of the current transaction."""
    state: Literal["open", "committed", "aborted"] = var("aborted")
    """The state of the current transaction. The initial "aborted" only means that none is open."""
    taking_part: set[Partition] = var(set())
    """The partitions that need a marker."""
    committed: set[Epoch] = var(set())
    """History variable: the transactions that the coordinator has committed."""

    def setup(self) -> None:
        self.domain(Epoch, range(1, self.transactions + 1))
        self.make(Producer, 1, "producer")
        self.make(Partition, self.partitions, "p")

    # -- the producer

    @action(fair=False)
    def begin(self) -> None:
        require(self.state != "open" and not self.taking_part and self.epoch < self.transactions)
        self.epoch = Epoch(self.epoch + 1)
        self.state = "open"

    @action(fair=False)
    def write(self, producer: Producer, p: Partition) -> None:
        require(self.state == "open")
        p.sent.add(self.epoch)
        producer.send(p, Record(epoch=self.epoch))

    # -- the coordinator

    @action
    def end(self) -> None:
        """Commit once all records are acknowledged, or abort after a timeout."""
        require(self.state == "open")
        self.state = choose(("committed", "aborted"))
        if self.state == "committed":
            require(self.may_commit())
            self.committed.add(self.epoch)

    def may_commit(self) -> bool:
        """Return whether all records are acknowledged. A lost record stays in flight forever here."""
        return not self.in_flight(Record, epoch=self.epoch)

    @action
    def mark(self, p: Partition) -> None:
        """Write the marker, which decides all undecided records of the partition."""
        require(self.state != "open" and p in self.taking_part)
        self.taking_part.remove(p)
        if self.state == "committed":
            p.committed |= p.undecided
        p.undecided = set()
        self.clear_verification(p)

    def clear_verification(self, p: Partition) -> None:
        p.epoch = 0

    # -- partitions

    @action
    def add_partition(self, p: Partition) -> None:
        """Verify the transaction with the coordinator, and add the partition to it."""
        require(self.state == "open" and p.epoch != self.epoch)
        p.epoch = self.epoch
        self.taking_part.add(p)

    @receive
    def on_record(self, p: Partition, m: Record) -> None:
        require(self.accepts(p, m))
        p.undecided.add(m.epoch)

    def accepts(self, p: Partition, m: Record) -> bool:
        return p.epoch == m.epoch

    # -- properties

    @always
    def read_committed(self, p: Partition, e: Epoch) -> bool:
        return e not in p.committed or e in self.committed

    @always
    def nothing_is_missing(self, p: Partition, e: Epoch) -> bool:
        """The records of a committed transaction are stored, and visible after the marker."""
        return e not in self.committed or e not in p.sent or e in p.undecided or e in p.committed

    @always_eventually
    def no_hanging_transaction(self, p: Partition) -> bool:
        """Every record is eventually decided by a marker, so the last stable offset advances."""
        return not p.undecided

    @sometimes
    def record_is_visible(self, p: Partition, e: Epoch) -> bool:
        return e in p.committed

    @sometimes
    def commits_after_a_marker(self, p: Partition) -> bool:
        """A partition has the committed records of every transaction."""
        return len(p.committed) == self.transactions


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=HangingTransaction, breaks="no_hanging_transaction", steps=5, params={"transactions": 1})
class NoVerification(HangingTransaction):
    """Partitions do not verify transactions, and accept a record even after the marker."""

    def write(self, producer: Producer, p: Partition) -> None:
        super().write(producer, p)
        self.taking_part.add(p)

    def accepts(self, p: Partition, m: Record) -> bool:
        return True


@mutant(of=HangingTransaction, breaks="read_committed", steps=8)
class NoEpochBump(HangingTransaction):
    """Transactions share an epoch, so a late record of an aborted one is committed with the next."""

    def accepts(self, p: Partition, m: Record) -> bool:
        return p.epoch > 0


@mutant(of=HangingTransaction, breaks="no_hanging_transaction", steps=6, params={"transactions": 1})
class StaleVerification(HangingTransaction):
    """A partition keeps its verification after the marker, and accepts a late record."""

    def clear_verification(self, p: Partition) -> None:
        pass


@mutant(of=HangingTransaction, breaks="nothing_is_missing", steps=3)
class CommitsBeforeFlush(HangingTransaction):
    """The producer commits without waiting for its records to be acknowledged."""

    def may_commit(self) -> bool:
        return True


@mutant(of=HangingTransaction, breaks="no_hanging_transaction", steps=4)
class NoTransactionTimeout(HangingTransaction):
    """There is no transaction timeout, so a crashed producer blocks consumers forever."""

    @action(fair=False)
    def end(self) -> None:
        super().end()
