"""The partitioned log: records have offsets, and each consumer has its own position."""

from collections.abc import Hashable, Iterator
from itertools import pairwise
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.collection import format_elements
from dscheck.specifications.equality import same
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, writer
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification, format_literal

NO_OFFSET: Final = -1
"""What a send to Kafka returns if the offset is unknown, as with `acks=0`."""


class Log(Specification):
    """One partition of a log, such as Kafka's. The key of an operation is its partition.

    `send` appends its argument and returns its offset, which exceeds all earlier ones, or None. `poll`
    returns any number of the calling process's next records, as a list of [offset, value]. A process may
    start at any position, initially and after `assign`. `commit` is ignored.

    For example, after `send("a") -> 0` and `send("b") -> 1`, a first poll may return [[1, "b"]], but a
    process that has polled [[0, "a"]] cannot poll it again.

    On the command line, it is `--model log`.
    """

    name = "log"
    declarations = (
        writer("send", "produce", "publish", result=ResultKind.NUMBER),
        Function(
            "poll",
            ("consume", "receive", "fetch"),
            argument=ArgumentKind.NONE,
            result=ResultKind.VALUE_OR_NIL,
            effect=Effect.UPDATE,
        ),
        Function(
            "assign", argument=ArgumentKind.IGNORED, result=ResultKind.ACKNOWLEDGEMENT, effect=Effect.UPDATE
        ),
        Function(
            "commit", argument=ArgumentKind.IGNORED, result=ResultKind.ACKNOWLEDGEMENT, effect=Effect.NONE
        ),
    )
    knows_processes = True
    """The result of a call depends on the process that makes it."""

    def __init__(self, initial: None = None) -> None:
        if initial is not None:
            raise DscheckError(
                f"a log takes no initial value, but was given {format_literal(initial)}; record its records "
                "as send operations"
            )

    def initial(self) -> Hashable:
        # A state is (records, positions). Each record is (offset, value), where the offset is None until some
        # result shows it. Each position is (process, index of its next record). A process without a position
        # may start anywhere.
        return ((), ())

    def step(self, state: Any, call: Call) -> Any:
        """Return the next state, `OneOf` several possible ones, or REFUSED if the result is impossible.

        The result of a call that timed out is UNKNOWN. If `send("a")` timed out, the records are
        [(None, "a")]. A first `poll() -> [[7, "a"]]` makes them [(7, "a")], and gives its process the
        position 1. If a first poll matches the records at several indices, each gives a possible state.
        """
        records, positions = state
        if call.function == "commit":
            return state
        if call.function == "send":
            offset = None if call.result is UNKNOWN or same(call.result, NO_OFFSET) else call.result
            after = (*records, (offset, call.argument))
            return (after, positions) if _has_increasing_offsets(after) else REFUSED
        others = tuple((process, index) for process, index in positions if not same(process, call.process))
        # After an assign, or a poll that consumed an unknown number of records, the position is forgotten.
        if call.function != "poll" or call.result is UNKNOWN:
            return (records, others)
        if not call.result:
            return state
        own_position = [index for process, index in positions if same(process, call.process)]
        starts = own_position or range(len(records))
        # The positions are sorted, so that equal states have equal tuples.
        return OneOf.of(
            (after, tuple(sorted((*others, (call.process, start + len(call.result))), key=repr)))
            for start in starts
            for after in _with_offsets(records, start, call.result)
        )

    def validate_call(self, call: Call) -> str | None:
        result = call.result
        if result is None or result is UNKNOWN or call.function not in ("send", "poll"):
            return None
        if call.function == "send":
            is_valid, expected = type(result) is int, "an offset"
        else:
            is_valid = isinstance(result, tuple) and all(map(_is_record, result))
            expected = "a list of [offset, value]"
        return None if is_valid else f"{call.function} must return {expected}, not {format_literal(result)}"

    def describe(self, state: Any) -> str:
        records, _ = state
        return format_elements(tuple(value for _, value in records))


def _with_offsets(records: Any, start: int, polled: Any) -> Iterator[Any]:
    """Yield the records with the polled offsets filled in from `start`; nothing if they do not match."""
    window = records[start : start + len(polled)]
    if len(window) == len(polled) and all(
        same(value, polled_value) and known_offset in (None, offset)
        for (known_offset, value), (offset, polled_value) in zip(window, polled, strict=True)
    ):
        after = (*records[:start], *polled, *records[start + len(polled) :])
        if _has_increasing_offsets(after):
            yield after


def _is_record(value: Any) -> bool:
    return isinstance(value, tuple) and len(value) == 2 and type(value[0]) is int


def _has_increasing_offsets(records: Any) -> bool:
    offsets = [offset for offset, _ in records if offset is not None]
    return all(earlier < later for earlier, later in pairwise(offsets))
