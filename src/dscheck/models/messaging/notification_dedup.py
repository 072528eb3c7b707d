"""Deduplication of notifications that an external provider sends, outside any transaction.

A worker passes a text message to a provider, and then marks it as sent. After a crash in between, the outcome
is unknown. Marking first would lose messages (at-most-once), and resending duplicates them (at-least-once).
So the worker resends with the same idempotency key, and the provider drops duplicates. The key identifies the
event: neither the attempt, nor the recipient, who may get two parcels on one day.

The provider keeps its keys forever here. Without such keys, exactly-once delivery is impossible.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    durable,
    eventually,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Parcel(Node):
    """An event that the recipient must be notified of."""

    noted: bool = durable(False)
    """Whether the notification is marked as sent."""
    told: int = durable(0)
    """History variable: how often the recipient was notified."""


class Worker(Node):
    parcel: Parcel | None = volatile(None)
    """The event that it is handling."""
    sent: bool = volatile(False)
    """Whether it has passed that event's notification to the provider."""


class NotificationDedup(Model):
    """Notifications with idempotency keys: the recipient is notified exactly once of each event."""

    pinned: ClassVar = (Count({"parcels": 1}, 32, 94), Count({}, 208, 736), Count({"parcels": 3}, 952, 3_640))
    parcels: int = param(2, "parcels for one person", least=1)
    pool: int = param(2, "workers", least=1)
    crashes: int = budget("crash", 1)

    keys: set[Parcel] = var(set())
    """The idempotency keys that the provider has seen."""

    def setup(self) -> None:
        self.make(Parcel, self.parcels, "parcel")
        self.make(Worker, self.pool, "w")

    @action
    def take(self, w: Worker, p: Parcel) -> None:
        """Take an event without locking it: a lock would either expire or outlive its holder."""
        require(w.parcel is None and not p.noted)
        w.parcel = p

    @action
    def send(self, w: Worker, p: Parcel) -> None:
        require(w.parcel is p and not w.sent)
        w.sent = True
        if self.is_new(p):
            p.told += 1
        self.keys.add(self.key(p))

    def is_new(self, p: Parcel) -> bool:
        return self.key(p) not in self.keys

    def key(self, p: Parcel) -> Parcel:
        return p

    @action
    def mark_sent(self, w: Worker, p: Parcel) -> None:
        require(w.parcel is p and w.sent)
        p.noted = True
        w.parcel, w.sent = None, False

    # -- properties

    @always
    def no_duplicates(self, p: Parcel) -> bool:
        return p.told <= 1

    @eventually
    def nothing_lost(self, p: Parcel) -> bool:
        return p.told > 0

    @sometimes
    def all_marked_sent(self) -> bool:
        return all(p.noted for p in self.all(Parcel))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=NotificationDedup, breaks="nothing_lost", steps=2, params={"parcels": 1})
class MarksBeforeSending(NotificationDedup):
    """A worker marks the message as sent before sending it, so a crash in between loses it."""

    def take(self, w: Worker, p: Parcel) -> None:
        super().take(w, p)
        p.noted = True


@mutant(of=NotificationDedup, breaks="no_duplicates", steps=4)
class NoIdempotencyKey(NotificationDedup):
    """Without keys at the provider, workers rely on the mark, which is set only after sending."""

    def is_new(self, p: Parcel) -> bool:
        return not p.noted


@mutant(of=NotificationDedup, breaks="nothing_lost", steps=6)
class KeyPerRecipient(NotificationDedup):
    """The key identifies the recipient, so the notification of a second parcel is dropped."""

    def key(self, p: Parcel) -> Parcel:
        return self.all(Parcel)[0]


@mutant(of=NotificationDedup, breaks="no_duplicates", steps=3)
class FallbackOnTimeout(NotificationDedup):
    """After a timeout of the provider, the worker falls back to email, and both messages arrive."""

    @action(fair=False)
    def send_mail(self, w: Worker, p: Parcel) -> None:
        require(w.parcel is p and w.sent)
        p.told += 1
        w.parcel, w.sent, p.noted = None, False, True
