"""The transactional outbox pattern, with at-least-once delivery and idempotent consumers.

A database and a message broker share no transaction, so a crash between two writes loses an event or invents
one. The service therefore stores the event in an outbox, in the same transaction as the order. A relay
publishes the event, and only then removes it. The relay may publish it again after a crash, and the broker
may redeliver it, so consumers deduplicate: its effect happens exactly once (Richardson, "Microservices
Patterns", 2018, chapter 3). The order of events is left out; see `dual_write`.

With n orders, one consumer, one crash and no duplicate there are 6^n + 10^n states.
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
    ends,
    mutant,
    param,
    receive,
    require,
    sometimes,
    volatile,
)

Order = NewType("Order", int)


class Placed(Message):
    order: Order


class Service(Node):
    """The order service, with its relay."""

    orders: set[Order] = durable(set())
    outbox: set[Order] = durable(set())
    published: set[Order] = volatile(set())
    """The events that the relay has published, and not yet removed from the outbox."""


class Consumer(Node):
    """A consumer that ships orders."""

    seen: set[Order] = durable(set())
    """The events that it has processed, for deduplication."""
    shipped: dict[Order, int] = durable(each(0))
    """History variable: how often each order was shipped."""


class TransactionalOutbox(Model):
    """Transactional outbox: each consumer ships every placed order exactly once, and no other."""

    pinned: ClassVar = (
        Count({"orders": 1}, 26),
        Count({}, 275, 922),
        Count({"orders": 3, "consumers": 2}, 38_771),
    )
    orders: int = param(2, "orders", least=1)
    consumers: int = param(1, "consumers", least=1)
    crashes: int = budget("crash", 1)
    repeats: int = budget("duplicate", 1)

    service: ClassVar[type[Service]] = Service
    consumer: ClassVar[type[Consumer]] = Consumer

    def setup(self) -> None:
        self.domain(Order, range(1, self.orders + 1))
        self.make(self.service, 1, "service")
        self.make(self.consumer, self.consumers, "c")

    # -- the service

    @action
    def place(self, s: Service, order: Order) -> None:
        require(order not in s.orders)
        s.orders.add(order)
        s.outbox.add(order)  # in the same transaction

    @action
    def publish(self, s: Service, order: Order) -> None:
        require(order in s.outbox and order not in s.published)
        s.published.add(order)
        self.send_event(s, order)

    @action
    def mark(self, s: Service, order: Order) -> None:
        """Mark a published event as sent, by removing it from the outbox."""
        require(order in s.published)
        s.published.remove(order)
        self.remove_from_outbox(s, order)

    def send_event(self, s: Service, order: Order) -> None:
        for consumer in self.all(Consumer):
            s.send(consumer, Placed(order=order))

    def remove_from_outbox(self, s: Service, order: Order) -> None:
        s.outbox.discard(order)

    # -- consumers

    @receive
    def on_placed(self, c: Consumer, m: Placed) -> None:
        if self.is_new(c, m.order):
            c.seen.add(m.order)
            c.shipped[m.order] += 1  # in the same transaction

    def is_new(self, c: Consumer, order: Order) -> bool:
        return order not in c.seen

    # -- properties

    @always
    def nothing_invented(self, s: Service, c: Consumer, order: Order) -> bool:
        """Only placed orders are shipped."""
        return not c.shipped[order] or order in s.orders

    @always
    def no_duplicates(self, c: Consumer, order: Order) -> bool:
        return c.shipped[order] <= 1

    @ends
    def nothing_lost(self, c: Consumer, order: Order) -> bool:
        """In a terminal state, every order is shipped."""
        return c.shipped[order] == 1

    @sometimes
    def all_shipped(self) -> bool:
        return all(shipped for c in self.all(Consumer) for shipped in c.shipped.values())

    @sometimes
    def outbox_drains(self, s: Service) -> bool:
        return len(s.orders) == self.orders and not s.outbox


# -- deliberately wrong variants: each must be caught by the property that it names


class ForgetfulService(Service):
    """A service whose outbox is volatile."""

    outbox: set[Order] = volatile(set())


@mutant(of=TransactionalOutbox, breaks="deadlock", steps=2, params={"orders": 1})
class WritesThenPublishes(TransactionalOutbox):
    """The service commits and then publishes: a crash in between loses the event."""

    service = ForgetfulService


@mutant(of=TransactionalOutbox, breaks="nothing_invented", steps=2)
class PublishesThenWrites(TransactionalOutbox):
    """The service publishes and then commits: an order can be shipped without being stored."""

    def place(self, s: Service, order: Order) -> None:
        require(order not in s.orders and order not in s.published)
        s.published.add(order)
        self.send_event(s, order)

    def remove_from_outbox(self, s: Service, order: Order) -> None:
        s.orders.add(order)


@mutant(of=TransactionalOutbox, breaks="deadlock", steps=3, params={"orders": 1})
class MarksThenPublishes(TransactionalOutbox):
    """The relay removes an event from the outbox before it publishes it."""

    def send_event(self, s: Service, order: Order) -> None:
        super().remove_from_outbox(s, order)

    def remove_from_outbox(self, s: Service, order: Order) -> None:
        super().send_event(s, order)


@mutant(of=TransactionalOutbox, breaks="no_duplicates", steps=4)
class NoDeduplication(TransactionalOutbox):
    """A consumer does not deduplicate."""

    def is_new(self, c: Consumer, order: Order) -> bool:
        return True


class ForgetfulConsumer(Consumer):
    """A consumer whose set of processed events is volatile."""

    seen: set[Order] = volatile(set())


@mutant(of=TransactionalOutbox, breaks="no_duplicates", steps=5)
class VolatileDeduplication(TransactionalOutbox):
    """A consumer keeps the processed events in memory, and ships again after a crash."""

    consumer = ForgetfulConsumer
