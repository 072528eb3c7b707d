"""Put the edges of a dependency graph into words, naming both transactions and the values.

The engine reports an edge only as two history rows, a kind and a key. `EdgeExplainer` finds the reads and
writes behind it in the two transactions:

    wr         bob read [1] from key x, which includes 1, appended by ann
    ww         cat read [1 2] from key x, so ann appended 1 before bob appended 2
    rw         ann read [] from key x, which lacks 2, appended by bob
    predicate  ann ran a predicate read that did not match key x, which bob changed to 2

In the methods, `first` is the edge's source and `second` its target. A read of a list returns a tuple, a read
of a set a frozenset, and a read of a register the value itself.
"""

from collections.abc import Callable, Iterator, Set
from typing import Any, Final

import numpy as np

from dscheck.common.formatting import format_duration
from dscheck.consistency.level_result import ABORT_EXCEPTIONS, Edge, describe_abort
from dscheck.consistency.operation_formatting import (
    format_dependency,
    format_transaction,
    format_value,
)
from dscheck.histories.history import MICRO_KINDS, OK, READ, History, Operation

EDGE_KINDS: Final = {1: "ww", 2: "wr", 4: "rw", 8: "predicate", 16: "session", 32: "real-time", 128: "ww"}
"""The engine has two kinds of ww edges, because read uncommitted counts kind 1 and ignores kind 128."""

Step = tuple[int, int, int, int]
"""An edge from the engine: source row, target row, kind and key code."""

_MAX_ELEMENTS_SHOWN = 8


class EdgeExplainer:
    def __init__(
        self,
        history: History,
        evidence: Callable[[int], int],
        *,
        is_set: bool = False,
        unmatched_reads: Set[tuple[int, int]] = frozenset(),
    ) -> None:
        """Create an explainer.

        Args:
            history: The history that the rows refer to.
            evidence: Maps a key code to the row of a read that shows the order of that key's writes, as a
                long list does, or to -1 if there is none.
            is_set: Whether the history was reduced from sets, so that each key is a pair (set, element).
            unmatched_reads: The row and key code of each. They are only kept here, for `anomalies`.
        """
        self.history = history
        self._evidence = evidence
        self.is_set = is_set
        self.unmatched_reads = unmatched_reads
        self.abort_reason = ""
        """Set once a limit or Ctrl-C interrupts an explanation. Later edges get only a brief one."""

    def format_name(self, row: int) -> str:
        return format_transaction(self.history, row)

    def build_edge(self, step: Step) -> Edge:
        source, target, kind, key = step
        key_value = None if EDGE_KINDS[kind] in ("session", "real-time") else self.history.values.value(key)
        sentence, shown_by = self._explain(source, target, EDGE_KINDS[kind], key_value, key)
        explanation = format_dependency(self.history, source, target, sentence)
        return Edge(source, target, EDGE_KINDS[kind], explanation, key_value, shown_by)

    def _explain(self, source: int, target: int, kind: str, key: Any, code: int) -> tuple[str, int | None]:
        """Return the explanation and, for a ww edge that a read of a list shows, the row of that read."""
        if not self.abort_reason:
            try:
                return self._explain_in_full(source, target, kind, key, code)
            except ABORT_EXCEPTIONS as error:
                self.abort_reason = describe_abort(error)
        return f"{self.format_name(source)} came before {self.format_name(target)} ({kind})", None

    def _explain_in_full(
        self, source: int, target: int, kind: str, key: Any, code: int
    ) -> tuple[str, int | None]:
        first, second = self.history.operation(source), self.history.operation(target)
        match kind:
            case "session":
                text = f"{self.format_name(source)} ran before {self.format_name(target)} in the same session"
            case "real-time":
                text = describe_real_time_order(self.history, source, target)
            case "wr":
                text = self._explain_wr(first, second, key)
            case "ww":
                if not self.is_set and (observed := self._explain_ww_by_read(first, second, key, code)):
                    return observed
                text = self._explain_ww(first, second, key)
            case "rw":
                text = self._explain_rw(first, second, key)
            case _:
                text = self._explain_predicate(first, second, key)
        return f"{text}.", None

    def _explain_wr(self, first: Operation, second: Operation, key: Any) -> str:
        writer, reader = self.format_name(first.row), self.format_name(second.row)
        if self.is_set:
            set_name, element = map(format_value, key)
            return f"{reader} found {element} in set {set_name}, which {writer} added"
        written = list(iter_writes(first, key))
        for _, read in iter_reads(second, key):
            if not isinstance(read, tuple | frozenset):
                if read in written:
                    return (
                        f"{reader} read {format_value(read)} from key {format_value(key)}, "
                        f"which {writer} wrote"
                    )
                continue
            seen = [value for value in written if value in read]
            if seen:
                observed = f"{reader} read {format_excerpt(read, seen[-1])} from key {format_value(key)}"
                return (
                    f"{observed}, which includes {format_value(seen[-1])}, "
                    f"{choose_write_verb(first, key)} by {writer}"
                )
        return f"{reader} read key {format_value(key)} after {writer} wrote it"

    def _explain_ww(self, first: Operation, second: Operation, key: Any) -> str:
        """Explain a ww edge that no read of a list shows: `second` read the write of `first`."""
        first_name, second_name = self.format_name(first.row), self.format_name(second.row)
        if self.is_set:
            set_name, element = map(format_value, key)
            return (
                f"{second_name} found {element} in set {set_name}, which {first_name} added, "
                "and added it again"
            )
        earlier, later = list(iter_writes(first, key)), list(iter_writes(second, key))
        for _, read in iter_reads(second, key):
            if read in earlier:
                overwrite = f"which {first_name} wrote, and overwrote it with {format_value(later[-1])}"
                return f"{second_name} read {format_value(read)} from key {format_value(key)}, {overwrite}"
        return f"{first_name} wrote to key {format_value(key)} before {second_name} did"

    def _explain_ww_by_read(
        self, first: Operation, second: Operation, key: Any, code: int
    ) -> tuple[str, int] | None:
        if choose_write_verb(first, key) != "appended":
            return None
        earlier, later = list(iter_writes(first, key)), list(iter_writes(second, key))
        for row in self._iter_readers(code):
            for _, read in iter_reads(self.history.operation(row), key):
                if pair := _find_ordered_pair(read, earlier, later):
                    older, newer = pair
                    excerpt = format_excerpt(read, newer if newer in read else older)
                    observed = f"{self.format_name(row)} read {excerpt} from key {format_value(key)}"
                    if newer not in read:
                        observed += f", which lacks {format_value(newer)}"
                    first_append = f"{self.format_name(first.row)} appended {format_value(older)}"
                    second_append = f"{self.format_name(second.row)} appended {format_value(newer)}"
                    return f"{observed}, so {first_append} before {second_append}.", row
        return None

    def _explain_rw(self, first: Operation, second: Operation, key: Any) -> str:
        reader, writer = self.format_name(first.row), self.format_name(second.row)
        if self.is_set:
            set_name, element = map(format_value, key)
            return f"{reader} read set {set_name} without {element}, which {writer} added"
        written = list(iter_writes(second, key))
        lacking = [
            (read, value)
            for _, read in iter_reads(first, key)
            for value in written
            if not has_observed(read, value)
        ]
        if not lacking:
            new_value = f"{format_value(written[-1])} to it" if written else "it"
            return f"{reader} read key {format_value(key)} before {writer} wrote {new_value}"
        read, value = lacking[0]
        # A read of nil is an empty collection if the key's writes are not plain ones, but appends or adds.
        is_empty_collection = read is None and choose_write_verb(second, key) != "written"
        if isinstance(read, tuple | frozenset) or is_empty_collection:
            elements = format_excerpt(read or (), None)
            lacks = f"which lacks {format_value(value)}, {choose_write_verb(second, key)} by {writer}"
            return f"{reader} read {elements} from key {format_value(key)}, {lacks}"
        # Every write follows the initial value. That it follows another one is shown by the writer's read.
        own_reads = [value for _, value in iter_reads(second, key)]
        is_shown = own_reads and not is_same(read, self.history.metadata.initial)
        reason = f" after reading {format_value(own_reads[0])}" if is_shown else ""
        return (
            f"{reader} read {format_value(read)} from key {format_value(key)}, "
            f"which {writer} overwrote with {format_value(written[-1])}{reason}"
        )

    def _explain_predicate(self, first: Operation, second: Operation, key: Any) -> str:
        reader, writer = self.format_name(first.row), self.format_name(second.row)
        changed = list(iter_writes(second, key))
        new_value = f" to {format_value(changed[-1])}" if changed else ""
        return (
            f"{reader} ran a predicate read that did not match key {format_value(key)}, "
            f"which {writer} changed{new_value}"
        )

    def _iter_readers(self, code: int) -> Iterator[int]:
        best = self._evidence(code)
        if best >= 0:
            yield best
        micro = self.history.micro
        if micro is not None:
            indices = np.flatnonzero((micro.key == code) & (micro.kind == READ))
            rows = np.searchsorted(micro.offsets, indices, "right") - 1
            yield from (int(row) for row in rows if self.history.outcome[row] == OK and row != best)


def describe_real_time_order(history: History, earlier: int, later: int) -> str:
    return_times, invoke_times = history.return_time, history.invoke_time
    gap_seconds = (
        0.0
        if return_times is None or invoke_times is None
        else float(invoke_times[later] - return_times[earlier]) / 1e9
    )
    when = f"{format_duration(gap_seconds)} before" if gap_seconds >= 0.001 else "before"
    return (
        f"{format_transaction(history, earlier)} completed {when} {format_transaction(history, later)} was "
        "invoked"
    )


def iter_reads(operation: Operation, key: Any) -> Iterator[tuple[int, Any]]:
    """Yield the index and value of each read of a key in a transaction."""
    return (
        (index, value)
        for index, (kind, micro_key, value) in enumerate(operation.micro)
        if kind == "r" and is_same(micro_key, key)
    )


def iter_writes(operation: Operation, key: Any) -> Iterator[Any]:
    read_kinds = {MICRO_KINDS[READ], "scan"}
    return (
        value
        for kind, micro_key, value in operation.micro
        if kind not in read_kinds and is_same(micro_key, key)
    )


def iter_external_reads(operation: Operation, key: Any) -> Iterator[tuple[Any, ...]]:
    """If a transaction appends 3 and then reads [1 2 3], its external read is (1, 2)."""
    own = list(iter_writes(operation, key))
    for _, read in iter_reads(operation, key):
        elements = list(read or ())
        while elements and elements[-1] in own:
            elements.pop()
        yield tuple(elements)


def is_same(left: Any, right: Any) -> bool:
    return type(left) is type(right) and bool(left == right)


def choose_write_verb(operation: Operation, key: Any) -> str:
    words = {"append": "appended", "add": "added", "inc": "incremented", "delete": "deleted"}
    kinds = [kind for kind, micro_key, _ in operation.micro if is_same(micro_key, key) and kind in words]
    return words[kinds[-1]] if kinds else "written"


def format_excerpt(read: Any, value: Any) -> str:
    """Format a list or set. Of a long one, show only the part around `value`, or else the end.

    >>> format_excerpt(tuple(range(20)), 10)
    '[... 6 7 8 9 10 11 12 13 ...] (20 elements)'
    """
    items = sorted(read, key=repr) if isinstance(read, frozenset) else list(read)
    if len(items) <= _MAX_ELEMENTS_SHOWN:
        return f"[{' '.join(map(format_value, items))}]"
    index = items.index(value) if value in items else len(items) - 1
    low = max(0, min(index - _MAX_ELEMENTS_SHOWN // 2, len(items) - _MAX_ELEMENTS_SHOWN))
    window = " ".join(map(format_value, items[low : low + _MAX_ELEMENTS_SHOWN]))
    head, tail = "... " if low else "", " ..." if low + _MAX_ELEMENTS_SHOWN < len(items) else ""
    return f"[{head}{window}{tail}] ({len(items)} elements)"


def _find_ordered_pair(read: Any, earlier: list[Any], later: list[Any]) -> tuple[Any, Any] | None:
    """A list only grows at its end, so an element that it lacks comes after those that it has."""
    if not isinstance(read, tuple) or not (seen := [read.index(value) for value in earlier if value in read]):
        return None
    following = [value for value in later if value in read[min(seen) :] or value not in read]
    return (read[min(seen)], following[0]) if following else None


def has_observed(read: Any, value: Any) -> bool:
    return value in read if isinstance(read, tuple | frozenset) else is_same(read, value)
