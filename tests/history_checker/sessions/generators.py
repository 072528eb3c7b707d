"""Exhaustive generators and Hypothesis strategies for small register histories."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Any, NamedTuple

from hypothesis import strategies as st

from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, OK, History


class Access(NamedTuple):
    """An operation without times."""

    process: int
    function: str
    key: str
    argument: Any
    result: Any
    outcome: int = OK


def one_by_one(accesses: Sequence[Access]) -> History:
    """Build a history in which each operation completes before the next is invoked."""
    builder = Builder()
    for access in accesses:
        number = builder.invoke(access.process, access.function, access.argument, key=access.key)
        builder.respond(number, access.result, outcome=access.outcome)
    return builder.build()


def all_sessions(shape: Sequence[int], keys: str) -> Iterator[History]:
    """Yield every history of reads and unique writes with `shape[p]` operations for process p.

    A read returns nil or any value written to its key.
    """
    slots = [(process, slot) for process, count in enumerate(shape) for slot in range(count)]
    for kinds in product(*([(kind, key) for kind in "wr" for key in keys] for _ in slots)):
        values = {key: [None] for key in keys}
        for number, (kind, key) in enumerate(kinds, 1):
            if kind == "w":
                values[key].append(number)
        choices = [values[key] if kind == "r" else [number] for number, (kind, key) in enumerate(kinds, 1)]
        for chosen in product(*choices):
            yield one_by_one(
                [
                    Access(process, "read", key, None, value)
                    if kind == "r"
                    else Access(process, "write", key, value, None)
                    for (process, _), (kind, key), value in zip(slots, kinds, chosen, strict=True)
                ]
            )


@st.composite
def sessions(
    draw: st.DrawFn,
    *,
    max_operations: int = 7,
    processes: int = 3,
    keys: str = "xy",
    infos: bool = False,
    duplicates: bool = False,
    cas: bool = False,
    timed: bool = False,
    touching: bool = False,
    garbage: bool = False,
) -> History:
    """Generate a history.

    With `timed`, operations overlap. With `touching`, a process may also invoke an operation at the instant
    at which its last one completed. With `garbage`, reads may return a value that was never written.
    """
    count = draw(st.integers(1, max_operations))
    kinds = ["read", "read", "write", "write"] + ["cas"] * cas
    chosen = [
        (draw(st.integers(0, processes - 1)), draw(st.sampled_from(kinds)), draw(st.sampled_from(keys)))
        for _ in range(count)
    ]
    written: dict[str, list[Any]] = {key: [None, *[99] * garbage] for key in keys}
    new: list[Any] = []
    for number, (_, kind, key) in enumerate(chosen, 1):
        value = draw(st.integers(1, 3)) if duplicates else number
        new.append(value)
        if kind != "read":
            written[key].append(value)
    accesses = []
    for (process, kind, key), value in zip(chosen, new, strict=True):
        unknown = infos and kind != "read" and draw(st.integers(0, 3)) == 0
        outcome = INFO if unknown else OK
        old = draw(st.sampled_from(written[key]))
        if kind == "read":
            accesses.append(Access(process, "read", key, None, old))
        elif kind == "write":
            accesses.append(Access(process, "write", key, value, None, outcome))
        else:
            equal = unknown or draw(st.integers(0, 3)) > 0
            accesses.append(Access(process, "cas", key, (old, value), None if equal else False, outcome))
    return assign_times(draw, accesses, 0 if touching else 1) if timed or touching else one_by_one(accesses)


def assign_times(draw: st.DrawFn, accesses: Sequence[Access], pause: int = 1) -> History:
    """Build a history with times on a small grid, so that many are equal. Each process is sequential."""
    builder = Builder()
    free_at: dict[int, int] = {}
    for access in accesses:
        start = free_at.get(access.process, 0) + draw(st.integers(0, 4))
        end = start + draw(st.integers(0, 5))
        number = builder.invoke(access.process, access.function, access.argument, key=access.key, at=start)
        builder.respond(number, access.result, outcome=access.outcome, at=end)
        free_at[access.process] = end + pause
    return builder.build()


@st.composite
def transactions(
    draw: st.DrawFn, *, max_transactions: int = 4, processes: int = 2, keys: str = "xy", timed: bool = False
) -> History:
    """Generate transactions of reads and unique writes. They are sequential unless `timed`."""
    count = draw(st.integers(2, max_transactions))
    kinds = st.lists(st.tuples(st.sampled_from("rrw"), st.sampled_from(keys)), min_size=1, max_size=3)
    chosen = [(draw(st.integers(0, processes - 1)), draw(kinds)) for _ in range(count)]
    numbers = iter(range(1, 100))
    numbered = [(process, [(kind, key, next(numbers)) for kind, key in steps]) for process, steps in chosen]
    values = {
        key: [
            None,
            *(n for _, steps in numbered for kind, other_key, n in steps if (kind, other_key) == ("w", key)),
        ]
        for key in keys
    }
    builder = Builder()
    free_at = dict.fromkeys(range(processes), 0)
    for process, steps in numbered:
        micro = [
            (kind, key, n if kind == "w" else draw(st.sampled_from(values[key]))) for kind, key, n in steps
        ]
        start = free_at[process] + draw(st.integers(1, 4)) if timed else None
        end = None if start is None else start + draw(st.integers(0, 6))
        number = builder.invoke(process, "txn", micro=micro, at=start)
        builder.respond(number, micro=micro, at=end)
        free_at[process] = end or 0
    return builder.build()
