"""Event sourcing with optimistic concurrency control (OCC) and snapshots.

The state is derived from a stream of events. A customer loads the stream, decides, and appends an event with
the expected version. If another event was appended meanwhile, the store rejects the append, and the customer
starts again. A customer also starts again after a lost reply, and then finds its own event if that was
stored.

A snapshot avoids replaying the whole stream, and must record the version that it reflects (Young, "CQRS
Documents", 2010). There is one stream, and one type of event.
"""

from typing import ClassVar, Literal, NamedTuple

from dscheck import Count, Model, Node, action, always, eventually, mutant, param, require, sometimes, var


class Customer(Node):
    version: int | None = var(None)
    """The expected version: the length of the stream when it was loaded."""
    seated: frozenset[Customer] = var(frozenset())
    """The customers who had a seat in the state that it loaded."""
    answer: Literal["seated", "full"] | None = var(None)
    """The outcome of its command; None until it is known."""


class Seating(NamedTuple):
    """The state of the aggregate after a prefix of the stream."""

    version: int  # the length of the prefix
    seated: frozenset[Customer]


class EventStore(Model):
    """Event sourcing with expected versions: concurrent commands never sell a seat twice."""

    pinned: ClassVar = (
        Count({"customers": 1}, 19, 33),
        Count({}, 128, 314),
        Count({"customers": 3, "seats": 2}, 3_661, 11_971),
    )
    customers: int = param(2, "customers, who want a seat each", least=1)
    seats: int = param(1, "seats", least=1)

    events: list[Customer] = var([])
    """The stream: the customers who took a seat, in order."""
    snapshot: Seating = var(Seating(0, frozenset()))
    drafts: list[Seating] = var([])
    """The snapshot that is computed but not yet written, as a list of at most one."""

    def setup(self) -> None:
        self.make(Customer, self.customers, "c")

    def seating(self) -> Seating:
        """Return the current state: the snapshot with the later events applied."""
        since = self.events[self.snapshot.version :]
        return Seating(len(self.events), self.snapshot.seated.union(since))

    # -- customers

    @action
    def load(self, c: Customer) -> None:
        require(c.version is None and c.answer is None)
        c.version, c.seated = self.seating()

    @action
    def decide(self, c: Customer) -> None:
        """Append an event, unless the customer is already seated or all seats are taken.

        A customer gets no reply to its append. It learns the outcome by loading the stream again.
        """
        require(c.version is not None)
        if self.is_done(c):
            c.answer = "seated"
        elif len(c.seated) == self.seats:
            c.answer = "full"
        elif self.has_expected_version(c):
            self.events.append(c)
        c.version, c.seated = None, frozenset()

    def is_done(self, c: Customer) -> bool:
        return c in c.seated

    def has_expected_version(self, c: Customer) -> bool:
        return c.version == len(self.events)

    # -- snapshots

    @action
    def compute_snapshot(self) -> None:
        require(not self.drafts)
        self.drafts.append(self.seating())

    @action
    def write_snapshot(self) -> None:
        require(self.drafts)
        self.snapshot = self.drafts.pop()

    # -- properties

    @always
    def not_overbooked(self) -> bool:
        return len(self.events) <= self.seats

    @always
    def one_seat_each(self, c: Customer) -> bool:
        return self.events.count(c) <= 1

    @eventually
    def answered(self, c: Customer) -> bool:
        return c.answer is not None

    @sometimes
    def seated_after_a_snapshot(self, c: Customer) -> bool:
        return c.answer == "seated" and self.snapshot.version > 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=EventStore, breaks="not_overbooked", steps=4)
class NoVersionCheck(EventStore):
    """The store does not check the expected version."""

    def has_expected_version(self, c: Customer) -> bool:
        return True


@mutant(of=EventStore, breaks="one_seat_each", steps=4, params={"seats": 2})
class NonIdempotentRetry(EventStore):
    """A retry appends again, without checking whether the first attempt was stored."""

    def is_done(self, c: Customer) -> bool:
        return False


@mutant(of=EventStore, breaks="not_overbooked", steps=6)
class WrongSnapshotVersion(EventStore):
    """A snapshot gets the version at which it is written, so the events in between are skipped."""

    def write_snapshot(self) -> None:
        require(self.drafts)
        self.snapshot = Seating(len(self.events), self.drafts.pop().seated)
