"""RabbitMQ: a queue that by default keeps neither its messages in a crash, nor its dead letters."""

from typing import Any, Final

from dscheck import Caller, Steps, Usage, action, choose, must_await, one_way, require, simplification, var
from dscheck.checker.notation.processes.one_way import list_unfinished
from dscheck.services.queue import Delivery, Entry, MemoryQueue, Queue, Receipt

_ARRIVES: Final = "that the dead letter arrives"
_IS_LOST: Final = "that the dead letter is lost"
_ONE_MESSAGE: Final = "that its channel has no other message"
_WHOLE_CHANNEL: Final = "that its channel closes with the consumer's other messages"


class RabbitMQ(MemoryQueue):
    """A classic queue of RabbitMQ. It delivers in order, and ignores a stale `ack`.

    `ack`, `nack` and `reject` get no reply, so they return before they take effect. A crash of the consumer
    or the budget "lose" may lose them without an error. A timeout closes a channel, so it may give back all
    messages of a consumer.

    Attributes:
        max_deliveries: With it, the queue is a quorum queue, and this is its `x-delivery-limit` plus one.
            As since RabbitMQ 4.3, a delivery that ends in `nack` or in a timeout does not count. One that
            ends in `reject(message, requeue=True)`, a crash or a lost connection does.
        counts_all_deliveries: Whether all count, as before RabbitMQ 4.3.
        is_durable: Whether the queue is durable and its messages are persistent. Otherwise a crash loses
            them. If so, a crash may bring back a message after its `ack`, and mark all as `redelivered`.
        has_dead_letter_exchange: Without one, which is the default, dead letters are discarded.
        lost_dead_letters: How many may be lost on their way to that exchange; by default 1.
    """

    order = "fifo"
    ignores_stale_acks = True
    counts_all_deliveries: bool = False
    has_dead_letter_exchange: bool = False
    lost_dead_letters: int = 1

    _lost_so_far: int = var(0)
    _counted: tuple[int, ...] = var(())
    """For each entry, its deliveries that count towards `max_deliveries`, including a current one."""

    _accepts_stale_requests = None  # type: ignore[assignment]
    _prefetches_nothing = Queue._prefetches_nothing  # type: ignore[assignment]

    def publish(self, body: Any) -> None:  # type: ignore[override]
        """Add a message, and wait for the confirmation. In `setup`, call it without `await`."""
        super().publish(body)
        self._counted += (0,)

    @must_await
    def reject(self, message: Delivery, *, requeue: bool = False) -> Steps[None]:
        """Move a received message to the dead letters. With `requeue`, give it back as a failed delivery."""
        yield from self._settle(self._reject_and_requeue if requeue else self._reject, message)

    @action
    def sync(self) -> None:
        """Write the acknowledgements to the disk."""
        self._wait_for_recovery()
        require(any(entry.state == "deleted" for entry in self._entries))
        for index in reversed(range(len(self._entries))):
            if self._entries[index].state == "deleted":
                self._replace(index)

    def _is_settled(self, receipt: Receipt) -> bool:
        return self._receipts.get(receipt) in (None, "sent")

    def _close(self, receipt: Receipt) -> None:
        """The request that settles a message needs its receipt until it arrives."""
        is_sent = any(request.arguments[0]._receipt == receipt for request in list_unfinished(self))
        if is_sent and self._is_open(receipt):
            self._receipts[receipt] = "sent"
        else:
            super()._close(receipt)

    @one_way
    def _ack(self, message: Delivery) -> None:
        if (index := self._revoke(message)) is not None:
            self._remove(index)
        self._free_if_sent(message._receipt)

    @one_way
    def _nack(self, message: Delivery) -> None:
        if (index := self._revoke(message)) is not None:
            self._discount(index)
        self._free_if_sent(message._receipt)

    @one_way
    def _reject(self, message: Delivery) -> None:
        if (index := self._revoke(message)) is not None:
            self._move_to_dead_letters(index)
        self._free_if_sent(message._receipt)

    @one_way
    def _reject_and_requeue(self, message: Delivery) -> None:
        self._revoke(message)
        self._free_if_sent(message._receipt)

    def _free_if_sent(self, receipt: Receipt) -> None:
        if self._receipts.get(receipt) == "sent":
            self._free(receipt)

    def _deliver(self, index: int, receipt: Receipt) -> None:
        super()._deliver(index, receipt)
        self._add_to_count(index, 1)

    def _discount(self, index: int) -> None:
        """Take back the count of the current delivery."""
        if not self.counts_all_deliveries:
            self._add_to_count(index, -1)

    def _add_to_count(self, index: int, amount: int) -> None:
        if self.max_deliveries is not None:
            counted = self._counted
            self._counted = (*counted[:index], counted[index] + amount, *counted[index + 1 :])

    def _count_against_limit(self, index: int) -> int:
        """A crash may bring back a deleted message that had reached the limit."""
        return min(self._counted[index], self.max_deliveries or 0)

    def _get_count_limit(self) -> int:
        return max(self.max_deliveries or 0, self.count_limit)

    def _replace(self, index: int, *entries: Entry) -> None:
        super()._replace(index, *entries)
        if len(entries) != 1:
            counted = self._counted
            self._counted = (*counted[:index], *(counted[index] for _ in entries), *counted[index + 1 :])

    def _end_visibility_timeout(self, index: int) -> None:
        consumer = self._find_consumer(index)
        held = [other for other in range(len(self._entries)) if self._find_consumer(other) == consumer]
        is_whole_channel = len(held) > 1 and choose((_ONE_MESSAGE, _WHOLE_CHANNEL)) == _WHOLE_CHANNEL
        for other in held if is_whole_channel else [index]:
            self._make_stale(self._entries[other])
            self._discount(other)
        self._put_back(index)

    def _find_consumer(self, index: int) -> Caller | None:
        receipts = self._entries[index].receipts
        return next((receipt.consumer for receipt in receipts if receipt in self._current), None)

    def _move_to_dead_letters(self, index: int) -> None:
        body = self._entries[index].body
        if self.has_dead_letter_exchange and not self._loses_dead_letter():
            self._replace(index, self._entries[index], Entry(body, None, "dead"))
        else:
            print(f"{body!r} is discarded")
        self._remove(index)

    def _loses_dead_letter(self) -> bool:
        if self._lost_so_far >= self.lost_dead_letters or choose((_ARRIVES, _IS_LOST)) == _ARRIVES:
            return False
        self._lost_so_far += 1
        return True

    def _remove(self, index: int) -> None:
        """Equal deleted messages are kept once, so that an endless loop has finitely many states."""
        deleted = self._entries[index]._replace(state="deleted", receipts=())
        if self.is_durable and self._may_crash() and deleted not in self._entries:
            self._replace(index, deleted)
        else:
            self._replace(index)

    def _load_from_disk(self) -> None:
        for index, entry in enumerate(self._entries):
            if entry.state == "deleted":
                self._replace(index, entry._replace(state="ready"))
        super()._load_from_disk()
        # A queue with a delivery limit is a quorum queue, which knows what it has delivered.
        new = [index for index, entry in enumerate(self._entries) if entry.deliveries == 0]
        if new and self.max_deliveries is None and choose((False, True)):
            print("all messages are marked as redelivered")
            for index in new:
                self._replace(index, self._entries[index]._replace(deliveries=1))

    @simplification("each publish to {self} waits for a publisher confirm")
    def _confirms(self, usage: Usage) -> bool:
        """Without publisher confirms, a message may be lost although `publish` has returned."""
        return usage.can_happen("lose") or (self.is_durable and usage.can_happen("crash"))

    @simplification(
        "each ack or nack to {self} uses the channel of its delivery, and ignores that it has closed"
    )
    def _keeps_channels(self, usage: Usage) -> bool:
        """A stale `ack` fails on its closed channel. On a new channel, its delivery tag settles another
        message, or closes that channel with error 406.
        """
        return self._may_settle_stale(usage)

    @simplification()
    def _has_no_exchanges(self) -> None:
        """An exchange drops a message that it cannot route."""
