"""Hypothesis strategies for histories and values, and strict comparison of both."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
from hypothesis import strategies as st

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, NEVER, OK, Event, History

TEXTS = st.text(st.characters(exclude_categories=["Cs"]), max_size=6)
INTEGERS = st.one_of(st.integers(-3, 3), st.integers(), st.sampled_from([2**60, 2**60 - 1, -(2**60), 10**40]))
ATOMS = st.one_of(st.none(), st.booleans(), INTEGERS, st.floats(), TEXTS, st.binary(max_size=4))


def _is_hashable(value: Any) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def nested(atoms: st.SearchStrategy[Any]) -> st.SearchStrategy[Any]:
    """Generate the atoms, and tuples, sets and dicts of them."""

    def extend(inner: st.SearchStrategy[Any]) -> st.SearchStrategy[Any]:
        hashable = inner.filter(_is_hashable)
        return st.one_of(
            st.lists(inner, max_size=3).map(tuple),
            st.frozensets(hashable, max_size=3),
            st.dictionaries(hashable, inner, max_size=3),
        )

    return st.recursive(atoms, extend, max_leaves=6)


VALUES = nested(ATOMS)
DATA = nested(st.one_of(st.none(), st.booleans(), INTEGERS, st.floats(allow_nan=False), TEXTS))
"""The values that EDN can represent."""
PLAIN = st.one_of(st.none(), INTEGERS, st.floats(allow_nan=False, allow_infinity=False), TEXTS)


@st.composite
def histories(
    draw: st.DrawFn,
    values: st.SearchStrategy[Any] = VALUES,
    *,
    functions: tuple[str, ...] = ("write", "cas", "add", "fetch"),
    faults: bool = True,
    processes: st.SearchStrategy[Any] | None = None,
) -> History:
    """Generate a history of a few processes, optionally with times, transactions and faults."""
    builder = Builder()
    process_ids = draw(st.lists(processes or st.integers(0, 9), min_size=1, max_size=4, unique_by=repr))
    timed, keyed = draw(st.booleans()), draw(st.booleans())
    transactions = draw(st.booleans())
    waiting: dict[int, int | None] = {}
    invoked_micro: dict[int, Any] = {}
    clock, ticks = draw(st.integers(-(10**18), 10**18)), 0
    for _ in range(draw(st.integers(1, 14))):
        lane = draw(st.integers(0, len(process_ids) - 1))
        clock += draw(st.integers(0, 2))
        time = clock if timed else None
        if (pending := waiting.pop(lane, None)) is not None:
            outcome = draw(st.sampled_from([OK, OK, FAIL, INFO]))
            completed_micro = [
                (kind, key, draw(values) if kind in ("r", "scan") and outcome == OK else value)
                for kind, key, value in invoked_micro[lane]
            ]
            result = draw(values) if outcome == OK and not transactions else None
            builder.respond(pending, result, outcome=outcome, at=time, micro=completed_micro)
            ticks += outcome != INFO
            continue
        function = "txn" if transactions else draw(st.sampled_from(functions))
        key = draw(values) if keyed else None
        micro = invoked_micro[lane] = draw(_micro(values)) if transactions else ()
        argument = None if transactions else draw(values)
        waiting[lane] = builder.invoke(process_ids[lane], function, argument, key=key, at=time, micro=micro)
        ticks += 1
    if faults and not timed:
        for name in draw(st.lists(TEXTS, max_size=2, unique=True)):
            begin = draw(st.integers(0, ticks))
            end = draw(st.one_of(st.just(NEVER), st.integers(begin, ticks)))
            builder.events.append(Event(name, begin, end, draw(TEXTS)))
        builder.events.sort(key=lambda event: (event.begin, event.end))
    return builder.build()


def _micro(values: st.SearchStrategy[Any]) -> st.SearchStrategy[list[tuple[str, Any, Any]]]:
    kinds = st.sampled_from(["r", "w", "append", "inc", "add", "delete", "scan"])
    return st.lists(st.tuples(kinds, values, values), min_size=1, max_size=3)


def is_strictly_equal(left: Any, right: Any) -> bool:
    """Compare values including their types. NaN equals itself."""
    if type(left) is not type(right):
        return False
    if isinstance(left, tuple):
        return len(left) == len(right) and all(map(is_strictly_equal, left, right))
    if isinstance(left, dict):
        return sorted(map(canonical_text, left.items())) == sorted(map(canonical_text, right.items()))
    if isinstance(left, frozenset):
        return sorted(map(canonical_text, left)) == sorted(map(canonical_text, right))
    if isinstance(left, float) and math.isnan(left):
        return math.isnan(right)
    return bool(left == right)


def canonical_text(value: Any) -> str:
    """Return a text that is equal exactly for strictly equal values."""
    if isinstance(value, tuple):
        return f"({','.join(map(canonical_text, value))})"
    if isinstance(value, dict):
        return f"{{{','.join(sorted(map(canonical_text, value.items())))}}}"
    if isinstance(value, frozenset):
        return f"#{{{','.join(sorted(map(canonical_text, value)))}}}"
    value = 0.0 if isinstance(value, float) and value == 0 else value
    return f"{type(value).__name__}:{value!r}"


CODED = ("process", "key", "argument", "result")
NUMBERS = ("outcome", "invoked", "returned", "invoke_time", "return_time", "begin_stamp", "commit_stamp")


def list_differences(left: History, right: History) -> list[str]:
    """Return the columns in which two histories differ, ignoring line numbers."""
    columns = []
    for name in NUMBERS:
        left_column, right_column = getattr(left, name), getattr(right, name)
        if (left_column is None) != (right_column is None) or (
            left_column is not None and not np.array_equal(left_column, right_column)
        ):
            columns.append(name)
    if [left.functions[n] for n in left.function] != [right.functions[n] for n in right.function]:
        columns.append("function")
    for name in CODED:
        if decode_column(left, getattr(left, name)) != decode_column(right, getattr(right, name)):
            columns.append(name)
    if (left.micro is None) != (right.micro is None):
        return [*columns, "micro"]
    if left.micro is not None and right.micro is not None:
        for name in ("offsets", "kind"):
            if not np.array_equal(getattr(left.micro, name), getattr(right.micro, name)):
                columns.append(f"micro.{name}")
        for name in ("key", "value"):
            if decode_column(left, getattr(left.micro, name)) != decode_column(
                right, getattr(right.micro, name)
            ):
                columns.append(f"micro.{name}")
    return columns


def decode_column(history: History, codes: np.ndarray) -> list[str]:
    """Return the canonical texts of a column's values."""
    return [canonical_text(history.values.value(int(code))) for code in codes]
