"""An idempotent receiver with a bounded deduplication window: exactly-once effects.

At-least-once delivery causes duplicates, so a receiver must record which messages it has processed (Hohpe and
Woolf, "Enterprise Integration Patterns", 2003). It cannot keep all sequence numbers forever, and just
dropping old ones would let a late duplicate through. So it treats everything below its window as a duplicate.
The sender must then stay within that window, or a delayed message would be discarded unprocessed. Likewise, a
Kafka broker keeps the last five batches of a producer, which may have at most five in flight.

Messages may be reordered, and lost or duplicated within budgets. The sender retries an order until it is
acknowledged, so the receiver must acknowledge duplicates too. There is one sender.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    durable,
    each,
    eventually,
    mutant,
    param,
    receive,
    require,
    sometimes,
    volatile,
)

Number = NewType("Number", int)


class Order(Message):
    number: Number


class Done(Message):
    number: Number


class Sender(Node):
    sent: int = durable(0)
    """The sequence number of its latest order."""
    answered: set[Number] = durable(set())
    """The sequence numbers that the receiver has acknowledged."""


class Receiver(Node):
    latest: int = durable(0)
    """The highest sequence number that it has processed: the upper end of the window."""
    remembered: set[Number] = durable(set())
    """The processed sequence numbers within the window."""
    effects: dict[Number, int] = durable(each(0))
    """History variable: how often each order was processed."""


class IdempotentReceiver(Model):
    """Idempotent receiver with a deduplication window: every order takes effect exactly once."""

    pinned: ClassVar = (
        Count({"orders": 2}, 544, 2_934),
        Count({}, 2_236, 14_628),
        Count({"orders": 5, "window": 3}, 58_854, 561_744),
    )
    orders: int = param(3, "orders", least=1)
    window: int = param(2, "size of the deduplication window", least=1)
    crashes: int = budget("crash", 1)
    losses: int = budget("lose", 1)
    duplicates: int = budget("duplicate", 1)

    receiver_class: ClassVar[type[Receiver]] = Receiver

    def setup(self) -> None:
        self.domain(Number, range(1, self.orders + 1))
        self.make(Sender, 1, "sender")
        [self.receiver] = self.make(self.receiver_class, 1, "receiver")

    @action
    def send(self, s: Sender, number: Number) -> None:
        require(number == s.sent + 1 and self.may_send(s, number))
        s.sent = number
        s.send(self.receiver, Order(number=number))

    @action
    def resend(self, s: Sender, number: Number) -> None:
        require(number <= s.sent and number not in s.answered)
        s.send(self.receiver, Order(number=number))

    def may_send(self, s: Sender, number: Number) -> bool:
        """Return whether all orders that this one would push out of the window are acknowledged."""
        return all(Number(old) in s.answered for old in range(1, number - self.window + 1))

    @receive
    def on_done(self, s: Sender, m: Done) -> None:
        s.answered.add(m.number)

    @receive
    def on_order(self, r: Receiver, m: Order) -> None:
        if self.is_new(r, m.number):
            r.effects[m.number] += 1
            self.mark_processed(r, m.number)  # in the same transaction
        r.reply(m, Done(number=m.number))

    def is_new(self, r: Receiver, number: Number) -> bool:
        return number > r.latest - self.window and number not in r.remembered

    def mark_processed(self, r: Receiver, number: Number) -> None:
        r.remembered.add(number)
        r.latest = max(r.latest, number)
        r.remembered -= set(range(1, r.latest - self.window + 1))

    # -- properties

    @always
    def no_duplicates(self, r: Receiver, number: Number) -> bool:
        return r.effects[number] <= 1

    @always
    def nothing_lost(self, s: Sender, r: Receiver, number: Number) -> bool:
        """Every acknowledged order was processed."""
        return number not in s.answered or r.effects[number] > 0

    @eventually
    def all_acknowledged(self, s: Sender) -> bool:
        return len(s.answered) == self.orders

    @always
    def within_window(self, r: Receiver) -> bool:
        """The receiver's memory is bounded."""
        return len(r.remembered) <= self.window

    @sometimes
    def all_done(self, r: Receiver) -> bool:
        return all(r.effects.values())


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=IdempotentReceiver, breaks="no_duplicates", steps=6, params={"window": 1})
class AcceptsBelowWindow(IdempotentReceiver):
    """The receiver treats numbers below its window as new, and processes a late duplicate."""

    def is_new(self, r: Receiver, number: Number) -> bool:
        return number not in r.remembered


@mutant(of=IdempotentReceiver, breaks="nothing_lost", steps=5, params={"window": 1})
class SenderExceedsWindow(IdempotentReceiver):
    """The sender exceeds the window, so an overtaken order is discarded as a duplicate."""

    def may_send(self, s: Sender, number: Number) -> bool:
        return True


class ForgetfulReceiver(Receiver):
    """A receiver whose window is volatile."""

    latest: int = volatile(0)
    remembered: set[Number] = volatile(set())


@mutant(of=IdempotentReceiver, breaks="no_duplicates", steps=4)
class VolatileWindow(IdempotentReceiver):
    """The receiver loses its deduplication window in a crash."""

    receiver_class = ForgetfulReceiver


@mutant(of=IdempotentReceiver, breaks="all_acknowledged", steps=5, params={"orders": 1})
class NoAckForDuplicates(IdempotentReceiver):
    """Duplicates are not acknowledged: if the first acknowledgement is lost, retries never end."""

    def on_order(self, r: Receiver, m: Order) -> None:
        if self.is_new(r, m.number):
            super().on_order(r, m)
