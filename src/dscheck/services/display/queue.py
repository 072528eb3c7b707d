"""A queue in a trace: its messages that are ready, in flight at a consumer, and dead."""

from collections import Counter
from collections.abc import Iterator
from typing import Any, ClassVar, Final, NamedTuple, Self

from dscheck.checker.notation.presentation import Presentation, find_process
from dscheck.checker.notation.values import format_value
from dscheck.services.queue import Delivery, Entry, Queue, Receipt

_LISTINGS: Final = {"ready": "ready", "hidden": "in_flight", "dead": "dead_letters"}
"""By the state of an entry."""


class _Message(NamedTuple):
    body: str
    listing: str
    status: str


class QueuePresentation(Presentation):
    awaited = "a message from {node}"
    sizes = "consumers or messages"
    requirements: ClassVar = {
        "time_out": "a message in flight at a consumer, and that its timeouts are not used up",
        "requeue": "a message in flight that no consumer holds",
        "keep_copy": "a message in flight, and that its duplicates are not used up",
        "end_deduplication": "a deduplication id, and that its timeouts are not used up",
        "sync": "an acknowledgement that is not on the disk",
        "recover": "a crash",
    }

    def __init__(self, queue: Queue) -> None:
        self._queue = queue
        self._messages = [
            _Message(format_value(entry.body), _LISTINGS[entry.state], _find_status(queue, entry))
            for entry in queue._entries
            if entry.state in _LISTINGS
        ]
        self.listings = {name: [] for name in _LISTINGS.values()}
        for body, listing, status in self._messages:
            self.listings[listing].append(f"{body} is {status}" if listing == "in_flight" else body)

    def describe_changes(self, earlier: Self) -> Iterator[tuple[str, str]]:
        old, new = Counter(earlier._messages), Counter(self._messages)
        left = list((old - new).elements())
        for body, listing, status in (new - old).elements():
            former = next((message for message in left if message.body == body), None)
            if former is not None:
                left.remove(former)
            if former is None or listing != "ready":  # the queue prints that a message is ready again
                yield listing, f"{self._queue}: {body} is {status}"
        yield from ((listing, f"{self._queue}: {body} is removed") for body, listing, _ in left)


def _find_status(queue: Queue, entry: Entry) -> str:
    if entry.state != "hidden":
        return "ready" if entry.state == "ready" else "a dead letter"
    if not queue._is_held(entry):
        return "in flight, but no consumer holds it"
    receipt = next(one for one in entry.receipts if queue._is_held(entry._replace(receipts=(one,))))

    def has_handle(values: list[Any]) -> bool:
        handles = (value._receipt if isinstance(value, Delivery) else value for value in values)
        return any(isinstance(handle, Receipt) and handle == receipt for handle in handles)

    return f"in flight at {find_process(queue, receipt.consumer.node, has_handle) or receipt}"
