"""List the codes of the values that a history writes and reads.

`put(k, 1), cas(k, [1, 2]), get(k) -> 2, get(j) -> nil` writes 1 and 2, and reads 2.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.histories.alternatives import Mask
from dscheck.histories.history import OK, READ, WRITE, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, Codes
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind
from dscheck.specifications.meanings import meanings

SAMPLE_ROWS: Final = 2_000


class Accesses(NamedTuple):
    written: Codes
    read: Codes
    """The results of the successful reads that found something."""
    keys: Codes
    """The keys of those reads."""


def list_accesses(history: History) -> Accesses | None:
    """Return what was written and read; None unless each read returns what a single write stored.

    That is so for a queue, whose reads remove an element, and if all writes replace the whole value. It is
    not so with an append or an increment.
    """
    if (micro := history.micro) is not None:
        if not micro.kinds <= {READ, WRITE}:
            return None
        is_hit = (micro.kind == READ) & (micro.value != NIL) & (history.outcome == OK)[micro.owners()]
        return Accesses(micro.value[micro.kind == WRITE], micro.value[is_hit], micro.key[is_hit])
    declared = meanings(history.functions)
    reads = [name for name, function in declared.items() if function.result is ResultKind.VALUE_OR_NIL]
    writes = {name: function for name, function in declared.items() if function.effect is Effect.WRITE}
    is_queue = any(declared[name].effect is Effect.REMOVE for name in reads)
    replace_values = all(
        function.overwrites or function.argument is ArgumentKind.OLD_AND_NEW for function in writes.values()
    )
    if not (reads and writes and (is_queue or replace_values)):
        return None
    is_hit = history.calls(*reads) & (history.outcome == OK) & (history.result != NIL)
    written = history.argument[history.calls(*writes)]
    # The argument of `cas` is the pair (old, new), so its new value is added separately.
    pairs = history.calls(
        *(name for name, function in writes.items() if function.argument is ArgumentKind.OLD_AND_NEW)
    )
    decoded = map(history.values.value, np.unique(history.argument[pairs]).tolist())
    new = [history.values.code(pair[-1]) for pair in decoded if isinstance(pair, tuple) and pair]
    return Accesses(np.append(written, np.array(new, np.int64)), history.result[is_hit], history.key[is_hit])


def list_comparisons(history: History) -> dict[int, list[int]]:
    """Return the codes of the expected and the new value of each compare-and-set, by history row."""
    values = history.values
    is_compound = (history.argument >= COMPOUND) & (history.argument < ATOM)
    compares = mark_calls(history, lambda function: function.argument is ArgumentKind.OLD_AND_NEW)
    arguments = {row: int(history.argument[row]) for row in np.flatnonzero(compares & is_compound).tolist()}
    lists = {
        row: list(values.item_codes(code))
        for row, code in arguments.items()
        if values.kinds[code - COMPOUND] == LIST
    }
    return {row: items for row, items in lists.items() if len(items) == 2}


def mark_calls(history: History, condition: Callable[[Function], bool]) -> Mask:
    """Mark the calls of the known functions that meet a condition."""
    return history.calls(
        *(name for name, function in meanings(history.functions).items() if condition(function))
    )


def get_stored(value: Any) -> Any:
    """Return 5 for a versioned store's `{"value": 5, "version": 2}`, and any other value as it is."""
    is_fields = isinstance(value, Mapping) and ("value" in value or "version" in value or "exists" in value)
    return value.get("value") if is_fields else value


def iter_scalars(value: Any) -> Iterator[Any]:
    if isinstance(value, Mapping | list | tuple | frozenset):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from iter_scalars(item)
    elif isinstance(value, bytes):
        yield value.decode(errors="replace")
    elif value is not None:
        yield value
