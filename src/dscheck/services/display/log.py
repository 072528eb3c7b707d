"""A log in a trace: its records by partition, the committed offsets, and what each consumer is assigned."""

from collections.abc import Iterator
from typing import Any, ClassVar, Final, Self

from dscheck.checker.notation.presentation import Presentation, find_process
from dscheck.checker.notation.values import format_value
from dscheck.services.log import Consumer, Log, MemberId, Record, Stage

_OFFSETS: Final = "offsets"
_STATUSES: Final = {
    "new": "has not joined yet",
    "expelled": "is expelled",
    "fenced": "is expelled and fenced",
}
_STAGES: Final[dict[Stage | None, str]] = {
    "joining": "has given up its partitions",
    "assigned": "has yet to call on_assign",
    "in callback": "is in a callback of its listener",
}


class LogPresentation(Presentation):
    sizes = "consumers, partitions or records"
    requirements: ClassVar = {
        "rebalance": "a consumer that joins or has left, and that the others of its group are in poll",
        "expel": "a running member of a group, and that its timeouts are not used up",
        "auto_commit": "a consumer with auto_commit that may commit new positions now",
        "reset_offset": "a consumer in poll that has no offset for a partition",
    }

    def __init__(self, log: Log) -> None:
        self._log = log
        self._records = {
            f"records({partition})": list(map(_format_record, log.records(partition)))
            for partition in range(log.partitions)
        }
        self.listings = {
            **self._records,
            _OFFSETS: [
                f"{group!r} has committed offset {offset} of partition {partition}"
                for (group, partition), offset in sorted(log._committed.items())
            ],
            "consumers": [_describe_consumer(log, consumer) for consumer in log._list_consumers()],
        }

    def describe_changes(self, earlier: Self) -> Iterator[tuple[str, str]]:
        """A rebalance prints its assignments itself."""
        for partition, (name, records) in enumerate(self._records.items()):
            for record in records[len(earlier._records.get(name, ())) :]:
                yield name, f"{self._log}: partition {partition} gets {record}"
        for line in self.listings[_OFFSETS]:
            if line not in earlier.listings[_OFFSETS]:
                yield _OFFSETS, f"{self._log}: {line}"


def _format_record(record: Record) -> str:
    key = "" if record.key is None else f" with the key {format_value(record.key)}"
    return f"{format_value(record.value)}{key} at offset {record.offset}"


def _describe_consumer(log: Log, consumer: MemberId) -> str:
    def has_handle(values: list[Any]) -> bool:
        return any(
            isinstance(value, Consumer) and value._log is log and value._id == consumer for value in values
        )

    name = find_process(log, consumer.caller.node, has_handle)
    status = "has crashed" if consumer.caller.has_crashed else _STATUSES.get(log._get_status(consumer))
    stage = log._get_stage(consumer)
    status = status or _STAGES.get(stage)
    start = "its end" if stage in (None, "reading") else "no offset yet"
    assigned = ", ".join(
        f"partition {partition} at {start if offset is None else f'offset {offset}'}"
        for partition, offset in log._get_positions(consumer)
    )
    if status is None:
        text = f"reads {assigned or 'no partition'}"
    else:
        text = f"{status}, and was assigned {assigned}" if assigned else status
    return f"{name or consumer} of {consumer.group!r} {text}"
