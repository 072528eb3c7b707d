"""Durability by its definition: try every choice of the indeterminate writes, in every order.

A call is a line of a history in dscheck's format. Each key, each element of a set, and a whole bank is
decided on its own. The order of the elements of a list, or of the texts in a string, does not matter.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import combinations, permutations
from math import inf
from typing import Any, NamedTuple


class Write(NamedTuple):
    begin: int
    end: float
    """Infinite if it timed out, since it may take effect late."""
    is_acknowledged: bool
    action: str
    value: Any
    new_value: int | None = None
    """What a counter held after it, by its result."""


def decide(datatype: str, initial: Any, calls: list[dict], *, permits_lost_updates: bool) -> bool | None:
    """Return whether the final reads show every acknowledged write.

    That is None if some final value is not explained even by leaving acknowledged writes out.
    """
    verdicts = set()
    for writes, start, last in _iter_parts(datatype, initial, calls):
        verdicts.add(_decide_part(writes, start, last, permits_lost_updates))
    return False if False in verdicts else None if None in verdicts else True


def _decide_part(writes: list[Write], start: Any, last: Any, permits_lost_updates: bool) -> bool | None:
    if permits_lost_updates:
        columns = [
            [one._replace(value=one.value[at]) for one in writes if one.value[at]] for at in range(len(start))
        ]
        if all(last[at] in _list_racing_totals(column, start[at]) for at, column in enumerate(columns)):
            return True
    else:
        choices = [kept for kept in _iter_subsets(writes) if _leaves(kept, start, last)]
        complete = [kept for kept in choices if all(one in kept for one in writes if one.is_acknowledged)]
        if any(_explains_results(kept, start) for kept in complete):
            return True
        if complete and not _explains_results(writes, start):
            return None
    return False if any(_leaves(kept, start, last) for kept in _iter_subsets(writes)) else None


def _iter_subsets(writes: Any) -> Iterator[tuple[Write, ...]]:
    for size in range(len(writes) + 1):
        yield from combinations(writes, size)


def _apply(state: Any, write: Write) -> Any:
    if write.action == "add":
        return tuple(old + amount for old, amount in zip(state, write.value, strict=True))
    if write.action == "cas":
        return write.value[1] if state == write.value[0] else state
    if write.action == "append":
        return tuple(sorted((*state, *write.value)))
    return write.value


def _leaves(writes: tuple[Write, ...], start: Any, last: Any) -> bool:
    """Whether some order that respects real time leads to `last`; for a string, any order."""
    if isinstance(start, str):
        texts = [write.value for write in writes]
        return len("".join(texts)) == len(last) and last in map("".join, permutations(texts))

    @cache
    def search(state: Any, left: frozenset[Write]) -> bool:
        if not left:
            return state == last
        deadline = min(one.end for one in left)
        return any(search(_apply(state, one), left - {one}) for one in left if one.begin < deadline)

    return search(start, frozenset(writes))


def _explains_results(writes: Any, start: Any) -> bool:
    """Whether each result is the total of its own update and some others that had begun."""
    for write in writes:
        if write.new_value is not None:
            others = [one for one in writes if one != write and one.begin < write.end]
            totals = {sum(one.value[0] for one in subset) for subset in _iter_subsets(others)}
            if write.new_value - start[0] - write.value[0] not in totals:
                return False
    return True


def _list_racing_totals(writes: list[Write], start: int) -> set[int]:
    """Interleave the updates in every way, each as a read and a later write, both within its call."""

    @cache
    def search(
        value: int, waiting: frozenset[Write], running: frozenset[tuple[Write, int]]
    ) -> frozenset[int]:
        if not waiting and not running:
            return frozenset({value})
        deadline = min(one.end for one in (*waiting, *(write for write, _ in running)))
        totals: set[int] = set()
        for write in waiting:
            if write.begin < deadline:
                totals |= search(value, waiting - {write}, running | {(write, value)})
            if not write.is_acknowledged:
                totals |= search(value, waiting - {write}, running)
        for write, seen in running:
            totals |= search(seen + write.value, waiting, running - {(write, seen)})
        return frozenset(totals)

    return set(search(start, frozenset(writes), frozenset()))


def _iter_parts(datatype: str, initial: Any, calls: list[dict]) -> Iterator[tuple[list[Write], Any, Any]]:
    """Yield the writes, the initial value and the final value of each part, for each final read."""
    parts: dict[Any, list[Write]] = {}
    paid = set()
    for call in sorted(calls, key=lambda call: (call["type"] != "ok", call["return"])):
        if call["type"] == "fail" or call["result"] is False:
            continue
        if call["f"] == "pay":
            if call["argument"][0] in paid:
                continue
            paid.add(call["argument"][0])
        for part, (action, *values) in _list_changes(datatype, initial, call).items():
            is_ok = call["type"] == "ok"
            write = Write(call["call"], call["return"] if is_ok else inf, is_ok, action, *values)
            parts.setdefault(part, []).append(write)
    for read in (call for call in calls if call.get("final")):
        found = read["result"]
        for part, writes in parts.items():
            if datatype in ("counter", "payments"):
                yield writes, (0,), (found,)
            elif datatype == "bank":
                yield writes, tuple(initial.values()), tuple(found[account] for account in initial)
            elif datatype == "set":
                yield writes, False, part in found
            elif read["f"] == "txn":
                [value] = (value for _, key, value in found if key == part)
                yield (
                    (writes, (), tuple(sorted(value))) if datatype == "list-append" else (writes, None, value)
                )
            elif datatype == "append-list":
                yield writes, (), tuple(sorted(found))
            elif read.get("key") == part:
                yield (writes, "", found or "") if writes[0].action == "append" else (writes, None, found)


def _list_changes(datatype: str, initial: Any, call: dict) -> dict[Any, tuple]:
    function, argument, result = call["f"], call["argument"], call["result"]
    if function in ("read", "get"):
        return {}
    if function == "txn":
        changes: dict[Any, tuple] = {}
        for kind, key, value in argument:
            if kind == "w":
                changes[key] = ("set", value)
            elif kind == "append":
                changes[key] = ("append", (*changes.get(key, ("", ()))[1], value))
        return changes
    if datatype == "counter":
        if result is not None and function == "get_and_add":
            result += argument
        return {None: ("add", (argument,), result)}
    if function == "pay":
        return {None: ("add", (argument[1],))}
    if function == "transfer":
        source, target, amount = argument["from"], argument["to"], argument["amount"]
        return {None: ("add", tuple(amount * ((one == target) - (one == source)) for one in initial))}
    if datatype == "set":
        return {argument: ("set", function == "add")}
    if function == "append":
        return {call.get("key"): ("append", argument if datatype == "kv" else (argument,))}
    if function == "cas" and call["type"] != "ok":
        return {call.get("key"): ("cas", tuple(argument))}
    return {call.get("key"): ("set", argument[1] if function == "cas" else argument)}
