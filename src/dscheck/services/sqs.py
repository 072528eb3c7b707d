"""Amazon SQS: its standard queues, which may duplicate any message, and its FIFO queues."""

from collections.abc import Callable, Iterable
from typing import Any

from dscheck import ModelError, Steps, action, choose, must_await, require, simplification, var
from dscheck.services.queue import Delivery, Entry, ReceiptExpired, SpecificQueue
from dscheck.services.retries import Retrying

_MAX_BATCH = 10


class _BaseSQS(SpecificQueue, Retrying):
    max_attempts: int = 3

    @must_await
    def receive(self, *, wait: bool = True) -> Steps[Any]:
        """Like `Queue.receive`. After a retry, the message of the lost reply stays hidden for a while."""
        attempts = 0
        while True:
            attempts += 1
            try:
                return (yield from SpecificQueue.receive(self, wait=wait))
            except TimeoutError:
                if not self._retries_after(attempts):
                    raise

    @must_await
    def receive_batch(self, max_messages: int = _MAX_BATCH, *, wait: bool = True) -> Steps[list[Delivery]]:
        """Like `receive`, but return a list of some messages. It may be shorter than it could be."""
        if not 1 <= max_messages <= _MAX_BATCH:
            raise ModelError(f"{self}.receive_batch: max_messages is {max_messages}; pass 1 to {_MAX_BATCH}")
        first = yield from self.receive(wait=wait)
        if first is None:
            return []
        # The others join the batch when the reply arrives. The server could have sent them all just now.
        batch = [first]
        while len(batch) < max_messages and first._receipt in self._current:
            candidates = self._list_candidates_for(batch)
            if not candidates or not choose((False, True)):
                break
            index, receipt = self._pick(candidates), self._open_receipt()
            self._deliver(index, receipt)
            batch.append(Delivery(self._entries[index].body, self._entries[index].deliveries, receipt))
        print(f"the batch is {batch}")
        return batch

    def reject(self, message: Delivery) -> Steps[None]:
        """SQS has no such request."""
        raise ModelError(
            f"{self}.reject: SQS has no request that moves a message to the dead letters; "
            "set max_deliveries and call nack, or publish it to another queue and call ack"
        )

    def _list_candidates_for(self, batch: list[Delivery]) -> list[int]:
        """Return the indices of the messages that may join a batch."""
        return self._list_candidates()

    @simplification()
    def _loses_single_messages(self) -> None:
        """A lost reply hides a whole batch, and not only its first message."""


class SQS(_BaseSQS):
    """A standard queue of Amazon SQS, and a client such as boto3. It delivers in any order.

    It may keep a copy of a message that it delivers. The copy can arrive at any time, even after the `ack`.

    Attributes:
        duplicates: How many such copies a run may have; by default 1.
        max_attempts: How often the client may send a request, by default 3.
    """

    duplicates: int = 1

    _duplicates_so_far: int = var(0)

    @action(fair=False)
    def keep_copy(self) -> None:
        """One of the servers that store a message misses its delivery."""
        require(self._duplicates_so_far < self.duplicates)
        hidden = [index for index, entry in enumerate(self._entries) if entry.state == "hidden"]
        entry = self._entries[self._pick(hidden)]
        self._duplicates_so_far += 1
        self._entries += (Entry(entry.body, None if entry.deliveries is None else entry.deliveries - 1),)
        print(f"a copy of {entry.body!r} is ready for delivery")


class SQSFifo(_BaseSQS):
    """A FIFO queue of Amazon SQS, and a client such as boto3.

    It delivers the messages of a group in order, and none while another is hidden. But one batch may have
    several, which then time out together. `publish` drops a message whose deduplication id it has seen. The
    end of that id's five minutes counts as one of the `timeouts`.

    A stale `ack` or `nack` has no effect, and raises `ReceiptExpired`.
    """

    order = "strict"

    _seen_ids: tuple[Any, ...] = var(())

    _accepts_stale_requests = None  # type: ignore[assignment]

    def publish(self, body: Any, *, deduplication_id: Any = None) -> None:  # type: ignore[override]
        """Add a message, unless its id is known. By default, the id is the body."""
        identity = body if deduplication_id is None else deduplication_id
        if identity in self._seen_ids:
            print(f"{body!r} is dropped as a duplicate")
            return
        self._seen_ids += (identity,)
        super().publish(body)

    def get_group(self, body: Any) -> Any:
        """Return the message group of a body. By default, all have the same."""
        return None

    @action(fair=False)
    def end_deduplication(self) -> None:
        """Forget some of the oldest deduplication ids."""
        require(self._timeouts_so_far < self.timeouts)
        count = choose(range(1, len(self._seen_ids) + 1))
        print(f"the deduplication interval of {list(self._seen_ids[:count])} ends")
        self._timeouts_so_far += 1
        self._seen_ids = self._seen_ids[count:]

    def _settle(self, method: Callable[[Delivery], Iterable[Any]], message: Delivery) -> Steps[None]:
        try:
            yield from _BaseSQS._settle(self, method, message)
        except ReceiptExpired:
            self._close(message._receipt)
            raise

    def _revoke(self, message: Delivery) -> int | None:
        receipt = message._receipt
        if receipt in self._current:
            return super()._revoke(message)
        # A repeated request succeeds if the first one has deleted the message, and the timeout still runs.
        may_be_repeated = not self._is_open(receipt) and self._find(receipt) is None
        if may_be_repeated and choose((False, True)):
            return None
        raise ReceiptExpired("the receipt handle has expired")

    def _list_candidates(self) -> list[int]:
        return self._list_candidates_for([])

    def _list_candidates_for(self, batch: list[Delivery]) -> list[int]:
        in_batch = [self._find(message._receipt) for message in batch]
        others = [(index, entry) for index, entry in enumerate(self._entries) if index not in in_batch]
        closed_groups = [self.get_group(entry.body) for _, entry in others if entry.state == "hidden"]
        candidates = []
        for index, entry in others:
            if entry.state == "ready" and self.get_group(entry.body) not in closed_groups:
                candidates.append(index)
                closed_groups.append(self.get_group(entry.body))
        return candidates

    def _end_visibility_timeout(self, index: int) -> None:
        group = self.get_group(self._entries[index].body)
        for other, entry in enumerate(self._entries):
            if self._is_held(entry) and self.get_group(entry.body) == group:
                self._put_back(other)
