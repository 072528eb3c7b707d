"""A single-writer quorum register with one-round reads: regular, but not linearizable.

This is `abd_register` without the write-back: a reader returns the newest value of a majority at once. That
is the value of the last completed write or of a concurrent one (a regular register, Lamport 1986). But during
a write, a later reader may return an older value (a new-old inversion). A reader that caches its newest value
has monotonic reads, and then the register is sequentially consistent.

The protocol is inherited from `abd_register`. A client's `turn` numbers its operations, and its `phase` is
"ask" while it queries a majority, and "store" while a write propagates. `heard` has the servers that have
replied, and `newest` the newest value among their replies.
"""

from typing import ClassVar

from dscheck import Count, always, lemma, linearizable, mutant, param, sequentially_consistent, var
from dscheck.models.registers.abd_register import (
    NOTHING,
    Client,
    Held,
    Query,
    ReplicatedRegister,
    Server,
    Stamp,
    Store,
    Stored,
    TaggedValue,
    Writer,
)
from dscheck.specifications import Register


class Reader(Client):
    """A client that caches the newest value that it has read."""

    seen: Held = var(NOTHING)
    """The cache: the result of its last read."""
    since: int = var(0)
    """History: the number of completed writes when its read began."""


class QuorumRegister(ReplicatedRegister):
    """A quorum register without write-back: regular and sequentially consistent, but not linearizable."""

    pinned: ClassVar = (
        Count({"servers": 2}, 641, 1_654),
        Count({"reads": 1}, 17_082, 66_960),
        Count({}, 252_072, 1_065_924),
    )
    reader = Reader
    writers: int = param(1, "clients that write", least=0, most=1)
    reads: int = param(2, "operations of each reader", least=1)
    written: int = var(0)
    """History: the number of completed writes."""

    def begin(self, c: Client) -> None:
        super().begin(c)
        if isinstance(c, Reader):
            c.since = self.written

    def finish_query(self, c: Client) -> None:
        if isinstance(c, Reader):
            c.newest = c.seen = self.read_result(c)
            self.finish(c)
        else:
            super().finish_query(c)

    def read_result(self, r: Reader) -> Held:
        """Return the result of a read."""
        return max(r.seen, r.newest)

    def finish(self, c: Client) -> None:
        super().finish(c)
        if isinstance(c, Writer):
            self.written += 1

    @always
    def regular(self, r: Reader) -> bool:
        """A read returns the value of the last completed write, or of a concurrent one."""
        # There is one writer, so the nth write has timestamp n.
        return r.phase != "idle" or r.seen.stamp.time >= r.since

    # -- lemmas for `dscheck prove`: further invariants, which together make `regular` inductive

    @lemma
    def majority_stores_writes(self) -> bool:
        return self.is_majority([s for s in self.replicas if s.held.stamp.time >= self.written], Server)

    @lemma
    def majority_reports_writes(self, c: Client) -> bool:
        """A majority has reported, or will report, the writes that completed before the query."""
        known = (
            [s for s in self.replicas if self.reports_at_least(s, c, self.start_of(c))]
            if c.phase == "ask"
            else []
        )
        return c.phase != "ask" or self.is_majority(known, Server)

    def start_of(self, c: Client) -> int:
        """Return the number of completed writes when a client's operation began."""
        return c.since if isinstance(c, Reader) else self.written

    def reports_at_least(self, s: Server, c: Client, time: int) -> bool:
        """Return whether `s` has a timestamp of at least `time`, and has reported no older one to `c`."""
        # Older replies must be neither in flight (`told`) nor already counted by the client (`is_told`).
        told = [self.make_reply(s, c, c.turn, held) for held in self.versions() if held.stamp.time < time]
        is_told = s not in c.heard or c.newest.stamp.time >= time
        return (
            s.held.stamp.time >= time and is_told and not any(m in self.in_flight(TaggedValue) for m in told)
        )

    def versions(self) -> list[Held]:
        """Return every value that a server can hold, indexed by timestamp."""
        turns = range(1, self.writes + 1)
        return [
            NOTHING,
            *(Held(Stamp(turn, 1), self.value_to_write(w, turn)) for w in self.authors for turn in turns),
        ]

    def make_reply(self, s: Server, c: Client, turn: int, held: Held) -> TaggedValue:
        return TaggedValue(turn=turn, held=held, src=s, dst=c)

    @lemma
    def no_future_messages(self, s: Server, c: Client) -> bool:
        """No message in flight belongs to an operation that has not begun."""
        return all(
            Query(turn=turn, src=c, dst=s) not in self.in_flight(Query)
            and all(
                self.make_reply(s, c, turn, held) not in self.in_flight(TaggedValue)
                for held in self.versions()
            )
            for turn in range(c.turn + 1, self.operation_count(c) + 1)
        )

    @lemma
    def idle_client_is_reset(self, c: Client) -> bool:
        return c.phase != "idle" or (not c.heard and c.newest == NOTHING)

    @lemma
    def counts_writes(self, w: Writer) -> bool:
        # Every invoked write is complete, except for the one in progress.
        return self.written == w.turn - (w.phase != "idle")

    def latest_timestamp(self, w: Writer) -> int:
        """Return the greatest timestamp so far. A write gets its timestamp after its query phase."""
        return w.turn - (w.phase == "ask")

    @lemma
    def writer_has_latest_timestamp(self, w: Writer, s: Server, c: Client) -> bool:
        """No stored or reported timestamp exceeds the writer's."""
        newer = [held for held in self.versions() if held.stamp.time > self.latest_timestamp(w)]
        turns = range(1, c.turn + 1)
        told = (self.make_reply(s, c, turn, held) for held in newer for turn in turns)
        held = max(s.held.stamp.time, c.newest.stamp.time)
        return held <= self.latest_timestamp(w) and not any(m in self.in_flight(TaggedValue) for m in told)

    @lemma
    def acknowledged_is_stored(self, w: Writer, s: Server) -> bool:
        """A write propagates only its own value, and a server that has acknowledged it holds it."""
        if w.phase == "store" and w.newest != self.versions()[w.turn]:
            return False
        if s in w.heard and w.phase == "store" and s.held.stamp.time < w.turn:
            return False
        # The same for the messages in flight: a Store has the value of its own write, and a Stored was sent
        # by a server that holds that value or a newer one.
        for turn, held in enumerate(self.versions()):
            for other in range(1, self.writes + 1):
                sent = Store(turn=other, held=held, src=w, dst=s) in self.in_flight(Store)
                if sent and (other != turn or turn > self.latest_timestamp(w)):
                    return False
            said = Stored(turn=turn, src=s, dst=w) in self.in_flight(Stored)
            if said and (s.held.stamp.time < turn or turn > self.latest_timestamp(w)):
                return False
        return True

    @sequentially_consistent(Register())
    def sequential_consistency(self) -> None:
        """All operations have one order that respects each client's own."""


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=QuorumRegister, breaks="sequential_consistency", steps=16)
class NoReaderCache(QuorumRegister):
    """A reader has no cache, so its second read may return an older value than its first."""

    def read_result(self, r: Reader) -> Held:
        return r.newest


@mutant(of=QuorumRegister, breaks="regular", steps=12)
class ReadQuorumOfOne(QuorumRegister):
    """A reader waits for only one server."""

    def has_quorum(self, c: Client) -> bool:
        return isinstance(c, Reader) or super().has_quorum(c)


@mutant(of=QuorumRegister, breaks="atomic", steps=16)
class ClaimsLinearizability(QuorumRegister):
    """The same register, claimed to be linearizable: two readers show a new-old inversion."""

    readers: int = param(2, "clients that read", least=0)
    reads: int = param(1, "operations of each reader", least=1)

    @linearizable(Register())
    def atomic(self) -> None:
        """Linearizability: every operation takes effect at one point between invocation and response."""
