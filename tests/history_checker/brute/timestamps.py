"""Oracle for timestamped transactions: compare each read with all writers, and all pairs of transactions.

A transaction sees the commits before its start (snapshot isolation) or before its commit (serializable).
    EXT         a read returns the last visible value, unless its transaction has written the key
    INT         in that case it returns the transaction's own last write
    NOCONFLICT  no transaction that commits between another's start and commit writes the same key
    SESSION     each transaction sees its predecessor in the session
    REALTIME    each transaction sees those that completed before it was invoked
The timestamps must be distinct, and all transactions committed.
"""

from __future__ import annotations

from typing import Any

from dscheck.histories.history import History


def find_violated_rules(history: History, level: str) -> set[str]:
    """Return the rules that the history violates, at a level of `timestamps.LEVELS`."""
    assert history.begin_stamp is not None
    assert history.commit_stamp is not None
    snapshot = level.endswith("snapshot-isolation")
    rows = range(len(history))
    commit = [int(stamp) for stamp in history.commit_stamp]
    start = [int(stamp) for stamp in history.begin_stamp] if snapshot else commit
    writes = {row: _list_writes(history, row) for row in rows}
    rules = set()
    for row in rows:
        own: dict[Any, list[tuple[str, Any]]] = {}
        for kind, key, value in history.operation(row).micro:
            if kind != "r":
                own.setdefault(key, []).append((kind, value))
                continue
            seen = sorted((commit[other], other) for other in rows if commit[other] < start[row])
            before = [step for _, other in seen for step in writes[other] if step[1] == key]
            snapshot_value = _apply_writes(history, [(kind, value) for kind, _, value in before])
            if value != _apply_writes(history, [("is", snapshot_value), *own.get(key, [])]):
                own_writes = own.get(key, [])
                is_list = isinstance(value, tuple)
                is_internal = own_writes and (
                    not is_list or list(value[-len(own_writes) :]) != [item for _, item in own_writes]
                )
                rules.add("INT" if is_internal else "EXT")
    keys = {row: {key for _, key, _ in writes[row]} for row in rows}
    for a in rows:
        for b in rows:
            if snapshot and a != b and start[a] < commit[b] < commit[a] and keys[a] & keys[b]:
                rules.add("NOCONFLICT")
            if (
                "strong-" in level
                and a < b
                and history.process[a] == history.process[b]
                and commit[a] > start[b]
            ):
                rules.add("SESSION")
            if (
                level.startswith("strong-timestamped")
                and history.returned[a] < history.invoked[b]
                and commit[a] > start[b]
            ):
                rules.add("REALTIME")
    return rules


def _list_writes(history: History, row: int) -> list[tuple[str, Any, Any]]:
    return [step for step in history.operation(row).micro if step[0] != "r"]


def _apply_writes(history: History, steps: list[tuple[str, Any]]) -> Any:
    value = history.hints.get("initial")
    for kind, new in steps:
        value = (*(value or ()), new) if kind == "append" else new
    return value
