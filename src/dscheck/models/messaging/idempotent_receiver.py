"""A receiver that acts once on what may come many times, though it remembers only the latest messages.

Who hears nothing sends again, so duplicates come, and a receiver must know what it has acted on (Hohpe and
Woolf, "Enterprise Integration Patterns", 2003).  It cannot remember all numbers for ever.  If it only forgets
the old ones, a copy that is later than that is acted on again.  So it refuses whatever is older than its
window; and the sender does not run ahead, for else the receiver would refuse what it has never seen.  Both
belong together: a Kafka broker remembers the last five batches of a producer, which may have five unanswered
at most.

Messages arrive late and in any order, and budgets allow some to be lost or duplicated.  The sender repeats an
order until it is answered, so the receiver must also answer an order that it has already acted on.
"""

from __future__ import annotations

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
    """The number of its latest order."""
    answered: set[Number] = durable(set())


class Receiver(Node):
    latest: int = durable(0)
    remembered: set[Number] = durable(set())
    """What it has acted on, as far as it is in the window."""
    effects: dict[Number, int] = durable(each(0))
    """How often it has acted on each order."""


class IdempotentReceiver(Model):
    """Every order has its effect once."""

    pinned: ClassVar = (
        Count({"orders": 2}, 544, 2_934),
        Count({}, 2_236, 14_628),
        Count({"orders": 5, "window": 3}, 58_854, 561_744),
    )
    orders: int = param(3, "orders", least=1)
    window: int = param(2, "how many numbers the receiver remembers", least=1)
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
        """Whether everything is answered that the receiver will then take for old."""
        return all(Number(old) in s.answered for old in range(1, number - self.window + 1))

    @receive
    def on_done(self, s: Sender, m: Done) -> None:
        s.answered.add(m.number)

    @receive
    def on_order(self, r: Receiver, m: Order) -> None:
        if self.is_new(r, m.number):
            r.effects[m.number] += 1
            self.remember(r, m.number)  # in the same transaction
        r.reply(m, Done(number=m.number))

    def is_new(self, r: Receiver, number: Number) -> bool:
        return number > r.latest - self.window and number not in r.remembered

    def remember(self, r: Receiver, number: Number) -> None:
        r.remembered.add(number)
        r.latest = max(r.latest, number)
        r.remembered -= set(range(1, r.latest - self.window + 1))

    # -- what must hold

    @always
    def nothing_twice(self, r: Receiver, number: Number) -> bool:
        return r.effects[number] <= 1

    @always
    def nothing_lost(self, s: Sender, r: Receiver, number: Number) -> bool:
        """What the sender believes to be done is done."""
        return number not in s.answered or r.effects[number] > 0

    @eventually
    def all_answered(self, s: Sender) -> bool:
        return len(s.answered) == self.orders

    @sometimes
    def all_done(self, r: Receiver) -> bool:
        return all(r.effects.values())


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=IdempotentReceiver, breaks="nothing_twice", steps=6, params={"window": 1})
class ForgetsTooSoon(IdempotentReceiver):
    """The receiver acts on everything that it does not remember: a late copy is new to it."""

    def is_new(self, r: Receiver, number: Number) -> bool:
        return number not in r.remembered


@mutant(of=IdempotentReceiver, breaks="nothing_lost", steps=5, params={"window": 1})
class RunsAhead(IdempotentReceiver):
    """The sender does not wait for answers: an order that was overtaken is refused as if it were done."""

    def may_send(self, s: Sender, number: Number) -> bool:
        return True


class ForgetfulReceiver(Receiver):
    """One that keeps in memory what it has acted on."""

    latest: int = volatile(0)
    remembered: set[Number] = volatile(set())


@mutant(of=IdempotentReceiver, breaks="nothing_twice", steps=4)
class RemembersInMemory(IdempotentReceiver):
    """The receiver forgets in a crash what it has acted on."""

    receiver_class = ForgetfulReceiver


@mutant(of=IdempotentReceiver, breaks="all_answered", steps=5, params={"orders": 1})
class IgnoresDuplicates(IdempotentReceiver):
    """The receiver does not answer a duplicate: if its first answer is lost, the sender never stops."""

    def on_order(self, r: Receiver, m: Order) -> None:
        if self.is_new(r, m.number):
            super().on_order(r, m)
