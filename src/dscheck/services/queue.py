"""A work queue with acknowledgements, such as RabbitMQ, SQS or beanstalkd.

Each call of `receive` has a *receipt*, which names its delivery in `ack`, `nack` and `reject`. A real server
never repeats a receipt, so an endless loop would have infinitely many states. Here the client's side of a
call frees the receipt once no process and no late request can use it.
"""

from asyncio import CancelledError
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Final, Literal, NamedTuple

from dscheck import (
    Caller,
    ModelError,
    Node,
    Steps,
    Usage,
    action,
    caller,
    choose,
    must_await,
    remote,
    require,
    simplification,
    var,
    volatile,
)
from dscheck.checker.notation.processes.accesses import Access
from dscheck.checker.notation.processes.cancellation import is_running_cancelled
from dscheck.checker.notation.variables import unordered
from dscheck.services.recovery import Recovering

_IGNORED: Final = "to ignore the stale request"
_ACCEPTED: Final = "to accept the stale request"
_NEVER_OPEN: Final = -1
"""The number of the receipt of a request whose reply no consumer gets."""


class ReceiptExpired(Exception):  # noqa: N818 - SQS says that the receipt handle has expired
    """A FIFO queue of SQS has refused an `ack` or `nack`, because the visibility timeout has expired."""


@dataclass(frozen=True)
class Receipt:
    consumer: Caller
    number: int

    def __repr__(self) -> str:
        return str(self.consumer.node or "consumer")


@dataclass(frozen=True)
class Delivery:
    """A message as a consumer has received it."""

    body: Any
    _count: int | None
    """None above the queue's `count_limit`."""
    _receipt: Receipt

    @property
    def redelivered(self) -> bool:
        """Whether the queue has delivered the message before."""
        return self._count != 1

    @property
    def deliveries(self) -> int:
        """How often the queue has delivered the message, including this time."""
        if self._count is None:
            raise ModelError(
                f"deliveries: the message {self.body!r} was delivered more often than the queue counts; "
                "raise the queue's count_limit"
            )
        return self._count

    def __repr__(self) -> str:
        return f"Delivery({self.body!r}, redelivered)" if self.redelivered else f"Delivery({self.body!r})"


class Entry(NamedTuple):
    """A message in the queue, or a dead letter."""

    body: Any
    deliveries: int | None = 0
    state: Literal["ready", "hidden", "dead", "deleted"] = "ready"
    """A deleted one is still on the disk, so that a crash may bring it back."""
    receipts: tuple[Receipt, ...] = ()
    """The receipts of the message's deliveries that may still be acknowledged, including stale ones."""


class Queue(Node):
    """A work queue with at-least-once delivery.

    Prefer its subclasses `RabbitMQ`, `SQS`, `SQSFifo` and `Beanstalkd`, which have their system's defaults.

        def setup(self):
            [self.queue] = self.make(SQS, 1, "queue")
            self.queue.publish("job")

        @process
        async def work(self, w: Worker):
            while True:
                message = await self.queue.receive()
                self.done.add(message.body)
                await self.queue.ack(message)

    A received message is hidden from other consumers, and stays in the queue until its `ack`. In these cases
    a later step of the queue makes it ready again:

    * The consumer calls `nack`.
    * The consumer or the queue crashes.
    * A `receive`, `ack`, `nack` or `reject` of it times out or is cancelled, and leaves it in the queue.
    * Its visibility timeout expires while the consumer still works.

    After a visibility timeout or a crash of the queue, the delivery is *stale*. Its `ack`, `nack` or `reject`
    may or may not take effect. Only `SQSFifo` reports that. As in beanstalkd, a stale `ack` may also delete
    the message from the dead letters. A repeated `publish` may add the message twice.

    The queue has no clock, so for a consumer that extends its timeout in time, set `timeouts = 0`. The
    timeout never has to expire, so a consumer that gives up on a message must call `nack`, even if the real
    one just waits for the timeout.

    Attributes:
        order: With "any", the default, `receive` returns any ready message, as in SQS. With "fifo",
            it returns the oldest, as in RabbitMQ and beanstalkd; later messages may still overtake one that
            is not ready again yet. With "strict", a message also waits until all older ones have left the
            queue, as in one message group of an SQS FIFO queue.
        timeouts: How many visibility timeouts may expire in one run; by default 1.
        max_deliveries: After so many deliveries, a message becomes a dead letter instead of ready. This is
            `maxReceiveCount` in SQS. `RabbitMQ` counts only some deliveries.
        ignores_stale_acks: Whether a stale `ack`, `nack` or `reject` never takes effect, as in RabbitMQ.
            By default it may.
        count_limit: Without `max_deliveries`, the count stops here, by default at 4, so that endless retries
            have finitely many states. Reading a higher `deliveries` is an error.
    """

    _dscheck_presentation = "dscheck.services.display.queue:QueuePresentation"
    _dscheck_inspections: ClassVar = {
        "messages": "await its receive(wait=False)",
        "ready": "await its receive(wait=False)",
        "dead_letters": "await a @remote method of a subclass",
    }

    order: Literal["any", "fifo", "strict"] = "any"
    timeouts: int = 1
    max_deliveries: int | None = None
    ignores_stale_acks: bool = False
    count_limit: int = 4

    _entries: tuple[Entry, ...] = var(())
    _timeouts_so_far: int = var(0)
    _receipts: dict[Receipt, Literal["open", "sent", "retired"]] = unordered(var({}), counts_order=True)
    """The receipts in use. The consumer of an open one waits for a message, or works on it. A retired one is
    that of a failed call, and stays in use for a retry or a late request. A sent one is in a one-way
    request that is on its way."""
    _current: dict[Receipt, None] = unordered(volatile({}), counts_order=True)
    """The receipts of the deliveries that are not stale. A set would need an audit of its order."""
    _attached: dict[Receipt, None] = unordered(var({}))
    """The receipts that `_entries` has. After an `ack`, its client reads this instead of all messages."""

    @property
    def messages(self) -> list[Any]:
        """The bodies of the messages in the queue, oldest first, whether ready or not."""
        return [entry.body for entry in self._entries if entry.state in ("ready", "hidden")]

    @property
    def ready(self) -> list[Any]:
        """The bodies of those that wait for a consumer."""
        return [entry.body for entry in self._entries if entry.state == "ready"]

    @property
    def dead_letters(self) -> list[Any]:
        """The bodies of the messages that were rejected or have reached `max_deliveries`."""
        return [entry.body for entry in self._entries if entry.state == "dead"]

    @remote
    def publish(self, body: Any) -> None:
        """Add a message, and wait for the confirmation. In `setup`, call it without `await`."""
        self._entries += (Entry(body),)

    @must_await
    def receive(self, *, wait: bool = True) -> Steps[Any]:
        """Wait for a message, and return its `Delivery`.

        With `wait=False`, return None if none is ready. If the order is "any", that may also happen although
        one is, as with short polling in SQS.
        """
        receipt = self._open_receipt()
        try:
            delivery = yield from (self._receive(receipt) if wait else self._receive(receipt, wait=False))
        except TimeoutError:
            self._receipts[receipt] = "retired"
            raise
        except CancelledError:
            self._close(receipt)
            raise
        if delivery is None:
            self._close(receipt)
        return delivery

    @must_await
    def ack(self, message: Delivery) -> Steps[None]:
        """Delete a received message."""
        yield from self._settle(self._ack, message)

    @must_await
    def nack(self, message: Delivery) -> Steps[None]:
        """Give a received message back, for another delivery."""
        yield from self._settle(self._nack, message)

    @must_await
    def reject(self, message: Delivery) -> Steps[None]:
        """Move a received message to the dead letters. SQS has no such request, and refuses it."""
        yield from self._settle(self._reject, message)

    # -- the client's side

    def _settle(self, method: Callable[[Delivery], Iterable[Any]], message: Delivery) -> Steps[None]:
        if not isinstance(message, Delivery):
            raise ModelError(
                f"{self}: {message!r} is no Delivery; pass what `await {self}.receive()` returns"
            )
        receipt = message._receipt
        if self._is_settled(receipt):
            raise ModelError(
                f"{self}: {message!r} is already settled; "
                "call only one of ack, nack and reject, and again only after a timeout"
            )
        try:
            yield from method(message)
        except TimeoutError, CancelledError:
            self._receipts[receipt] = "retired"
            raise
        self._close(receipt)

    def _open_receipt(self) -> Receipt:
        receipt = Receipt(caller(), 0)
        while receipt in self._receipts:
            receipt = Receipt(receipt.consumer, receipt.number + 1)
        self._receipts[receipt] = "open"
        return receipt

    def _is_settled(self, receipt: Receipt) -> bool:
        return receipt not in self._receipts

    def _is_open(self, receipt: Receipt) -> bool:
        return self._receipts.get(receipt) == "open"

    def _close(self, receipt: Receipt) -> None:
        if self._is_open(receipt):
            self._free(receipt)

    def _free(self, receipt: Receipt) -> None:
        del self._receipts[receipt]
        self._current.pop(receipt, None)
        if (index := self._find(receipt)) is not None:
            entry = self._entries[index]
            others = tuple(other for other in entry.receipts if other != receipt)
            self._replace(index, entry._replace(receipts=others))

    def _is_private_access(self, access: Access) -> bool:
        """The queue looks at a receipt only while an entry has it, and `_close` then reads that entry.
        To retire a receipt releases its message.
        """
        is_receipt = access.variable in ("_receipts", "_current", "_attached")
        return is_receipt and access.key.consumer == access.caller and access.written in (None, "open")

    # -- the server's side

    @remote
    def _receive(self, receipt: Receipt, wait: bool = True) -> Delivery | None:
        if is_running_cancelled():  # a later call may have opened its receipt again
            receipt = Receipt(receipt.consumer, _NEVER_OPEN)
        candidates = self._list_candidates()
        if not wait and (not candidates or (self.order == "any" and choose((False, True)))):
            return None
        index = self._pick(candidates)
        self._deliver(index, receipt)
        entry = self._entries[index]
        return Delivery(entry.body, entry.deliveries, receipt)

    @remote
    def _ack(self, message: Delivery) -> None:
        if (index := self._revoke(message)) is not None:
            self._replace(index)

    @remote
    def _nack(self, message: Delivery) -> None:
        self._revoke(message)

    @remote
    def _reject(self, message: Delivery) -> None:
        if (index := self._revoke(message)) is not None:
            self._move_to_dead_letters(index)

    @action(fair=False)
    def time_out(self) -> None:
        """Let the visibility timeout of a message expire while its consumer still works."""
        require(self._timeouts_so_far < self.timeouts)
        index = self._pick([index for index, entry in enumerate(self._entries) if self._is_held(entry)])
        print(f"the visibility timeout of {self._entries[index].body!r} expires")
        self._timeouts_so_far += 1
        self._end_visibility_timeout(index)

    @action
    def requeue(self) -> None:
        """Make a message ready that no consumer holds any longer, or move it to the dead letters."""
        hidden = [index for index, entry in enumerate(self._entries) if entry.state == "hidden"]
        self._put_back(self._pick([index for index in hidden if not self._is_held(self._entries[index])]))

    def _end_visibility_timeout(self, index: int) -> None:
        self._put_back(index)

    def _put_back(self, index: int) -> None:
        entry = self._entries[index]
        self._make_stale(entry)
        if self.max_deliveries is not None and self._count_against_limit(index) == self.max_deliveries:
            print(f"{entry.body!r} has reached max_deliveries, and is a dead letter")
            self._move_to_dead_letters(index)
        else:
            self._replace(index, entry._replace(state="ready"))
            print(f"{entry.body!r} is ready for delivery")

    def _count_against_limit(self, index: int) -> int | None:
        return self._entries[index].deliveries

    def _get_count_limit(self) -> int:
        return self.max_deliveries or self.count_limit

    def _list_candidates(self) -> list[int]:
        """Return the indices of the messages that may be delivered next."""
        ready = [index for index, entry in enumerate(self._entries) if entry.state == "ready"]
        if self.order == "any":
            return ready
        if self.order == "fifo":
            return ready[:1]
        if self.order == "strict":
            living = [
                index for index, entry in enumerate(self._entries) if entry.state in ("ready", "hidden")
            ]
            return [index for index in living[:1] if index in ready]
        raise ModelError(f'{self}.order: {self.order!r} is unknown; write "any", "fifo" or "strict"')

    def _deliver(self, index: int, receipt: Receipt) -> None:
        if self.max_deliveries is not None and self.max_deliveries < 1:
            raise ModelError(
                f"{self}.max_deliveries: {self.max_deliveries} is below 1; for no limit, write None"
            )
        body, deliveries, _, receipts = self._entries[index]
        limit = self._get_count_limit()
        deliveries = None if deliveries is None or deliveries >= limit else deliveries + 1
        if self._is_open(receipt):  # otherwise the request is late, and no consumer gets the message
            receipts += (receipt,)
            self._current[receipt] = None
        self._replace(index, Entry(body, deliveries, "hidden", receipts))

    def _describe_spent_limit(self) -> str:
        """A real queue would deliver such a message again, which may free a process that seems stuck."""
        is_spent = self._timeouts_so_far >= self.timeouts and any(map(self._is_held, self._entries))
        return f"{self}.timeouts allows no further visibility timeout" if is_spent else ""

    def _is_held(self, entry: Entry) -> bool:
        return any(
            receipt in self._current
            and self._receipts.get(receipt) in ("open", "sent")
            and not receipt.consumer.has_crashed
            for receipt in entry.receipts
        )

    def _find(self, receipt: Receipt) -> int | None:
        if receipt not in self._attached:
            return None
        return next((index for index, entry in enumerate(self._entries) if receipt in entry.receipts), None)

    def _revoke(self, message: Delivery) -> int | None:
        """Take a message from its consumer and return its index, unless the request has no effect."""
        index = self._find(message._receipt)
        if index is None:
            return None
        is_stale = message._receipt not in self._current
        if is_stale and (self.ignores_stale_acks or choose((_IGNORED, _ACCEPTED)) == _IGNORED):
            return None
        self._make_stale(self._entries[index])
        return index

    def _make_stale(self, entry: Entry) -> None:
        for receipt in entry.receipts:
            self._current.pop(receipt, None)

    def _move_to_dead_letters(self, index: int) -> None:
        self._replace(index, self._entries[index]._replace(deliveries=None, state="dead"))

    def _replace(self, index: int, *entries: Entry) -> None:
        for receipt in self._entries[index].receipts:
            self._attached.pop(receipt, None)
        self._attached.update({receipt: None for entry in entries for receipt in entry.receipts})
        self._entries = (*self._entries[:index], *entries, *self._entries[index + 1 :])

    def _pick(self, indices: list[int]) -> int:
        """Choose a message, or block if there is none. A trace shows its body, unless it is the only one."""
        if len(indices) == 1:
            return indices[0]
        index, _ = choose([(index, self._entries[index].body) for index in indices])
        return index

    # -- where a plain Queue is kinder than one of its systems

    @simplification(
        "{self} delivers no message again after a timely ack", remedy="for SQS, use the class SQS"
    )
    def _keeps_no_copies(self, usage: Usage) -> bool:
        """A standard queue of SQS may deliver a deleted message again."""
        return self.order == "any" and not self.timeouts

    @simplification("no batch from {self} has several messages", remedy="use SQSFifo.receive_batch")
    def _has_no_batches(self, usage: Usage) -> bool:
        """A FIFO queue of SQS may deliver several messages of a group at once."""
        return self.order == "strict"

    @simplification("no client of {self} repeats a request by itself", remedy="for SQS, use the class SQS")
    def _never_retries(self, usage: Usage) -> bool:
        """The clients of AWS repeat a request after a timeout."""
        return self.order != "fifo" and usage.can_happen("lose")

    @simplification(
        "the messages and acks in {self} survive a crash", remedy="use the class RabbitMQ or Beanstalkd"
    )
    def _survives_crashes(self, usage: Usage) -> bool:
        """RabbitMQ and beanstalkd by default lose their messages in a crash."""
        return self.order != "strict" and usage.can_happen("crash")

    @simplification("{self} loses no dead letter", remedy="for RabbitMQ, use the class RabbitMQ")
    def _keeps_dead_letters(self, usage: Usage) -> bool:
        """RabbitMQ may lose a dead letter."""
        return self.order != "strict" and (self.max_deliveries is not None or usage.mentions("reject"))

    @simplification("the consumers of {self} prefetch nothing")
    def _prefetches_nothing(self, usage: Usage) -> bool:
        """RabbitMQ counts a prefetched message as delivered, even if its consumer never sees it."""
        is_counting = self.max_deliveries is not None or usage.mentions("redelivered", "deliveries")
        return self.order != "strict" and is_counting

    # -- what its subclasses leave out too

    @simplification("at most one visibility timeout expires in {self}", remedy="raise its timeouts")
    def _limits_timeouts(self, usage: Usage) -> bool:
        """Any number of visibility timeouts may expire."""
        return self.timeouts == 1  # another number is the user's own choice

    @simplification("no stale ack or nack to {self} raises an error")
    def _accepts_stale_requests(self, usage: Usage) -> bool:
        """beanstalkd and a standard queue of SQS may answer a stale `ack` or `nack` with an error."""
        return self._may_settle_stale(usage)

    def _may_settle_stale(self, usage: Usage) -> bool:
        may_be_stale = self.timeouts > 0 or usage.can_happen("lose") or usage.can_happen("crash")
        return may_be_stale and usage.mentions("ack", "nack", "reject")

    @simplification()
    def _has_plain_messages(self) -> None:
        """Messages may have priorities and delays, expire, or exceed a limit on the length."""


class SpecificQueue(Queue):
    """The base of the classes that stand for one system, and so need no assumptions about the others."""

    _keeps_no_copies = _has_no_batches = _never_retries = None  # type: ignore[assignment]
    _survives_crashes = _keeps_dead_letters = _prefetches_nothing = None  # type: ignore[assignment]


class MemoryQueue(SpecificQueue, Recovering):
    """A queue that loses its messages and dead letters in a crash, unless it is durable."""

    is_durable: bool = False

    def publish(self, body: Any) -> None:  # type: ignore[override]
        """Add a message, and wait for the confirmation. In `setup`, call it without `await`."""
        self._use_memory()
        super().publish(body)

    def _load_from_disk(self) -> None:
        if not self.is_durable:
            print(f"the messages {self.messages} are lost")
            while self._entries:
                self._replace(0)

    def _list_candidates(self) -> list[int]:
        self._wait_for_recovery()
        return super()._list_candidates()

    def _revoke(self, message: Delivery) -> int | None:
        self._wait_for_recovery()
        return super()._revoke(message)

    def _put_back(self, index: int) -> None:
        self._wait_for_recovery()
        super()._put_back(index)
