"""Generates register histories of closed-loop clients, for the linearizability benchmarks."""

from __future__ import annotations

import numpy as np

from dscheck.histories.building import positions
from dscheck.histories.history import INFO, NEVER, OK, History
from dscheck.histories.values import NIL, Values

_MEAN_LATENCY_NS = 100_000
_MEAN_THINK_TIME_NS = 20_000


def registers(
    *,
    operations: int,
    clients: int,
    keys: int = 1,
    values: int | None = None,
    reads: float = 0.5,
    stale: bool = False,
    info: float = 0.0,
    seed: int = 1,
) -> History:
    """Generate a history of clients that alternate between think time and a read or write.

    Writes use `values` distinct values, or unique ones by default. Each operation takes effect within its
    interval, so the history is linearizable. With `stale`, one read about two thirds in returns a value that
    was overwritten before its invocation. A fraction `info` of the writes is indeterminate, and half of those
    take effect.
    """
    rng = np.random.default_rng(seed)
    per_client = -(-operations // clients)
    think_time = rng.exponential(_MEAN_THINK_TIME_NS, (clients, per_client)).astype(np.int64) + 1
    latency = rng.exponential(_MEAN_LATENCY_NS, (clients, per_client)).astype(np.int64) + 1
    ended = np.cumsum(think_time + latency, axis=1)
    order = np.argsort((ended - latency).ravel(), kind="stable")[:operations]
    began, ended = (ended - latency).ravel()[order], ended.ravel()[order]
    process = np.repeat(np.arange(clients), per_client)[order]
    key = rng.integers(0, keys, operations)
    is_read = rng.random(operations) < reads
    written = np.arange(1, operations + 1) if values is None else rng.integers(0, values, operations)
    moment = began + (rng.random(operations) * (ended - began)).astype(np.int64)
    is_indeterminate = ~is_read & (rng.random(operations) < info)
    effective = ~is_indeterminate | (rng.random(operations) < 0.5)
    results, writer = _values_at(moment, key, is_read, written, effective)
    if stale:
        _make_stale(results, writer, key, is_read, written, began, ended, operations * 2 // 3)
    invoked, returned = positions(began, np.where(is_indeterminate, NEVER, ended))
    return History(
        process=process.astype(np.int64),
        function=np.where(is_read, 0, 1).astype(np.uint16),
        outcome=np.where(is_indeterminate, INFO, OK).astype(np.uint8),
        key=key.astype(np.int64) if keys > 1 else np.full(operations, NIL),
        argument=np.where(is_read, NIL, written),
        result=np.where(is_read, results, NIL),
        invoked=invoked,
        returned=returned,
        functions=("read", "write"),
        values=Values(),
        line=np.arange(1, operations + 1),
        invoke_time=began,
        return_time=np.where(is_indeterminate, NEVER, ended),
        hints={"datatype": "register"},
        name=f"{keys} keys, {clients} clients, {operations:,} operations",
    )


def _values_at(
    moment: np.ndarray, key: np.ndarray, is_read: np.ndarray, written: np.ndarray, effective: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Return each operation's register value at its linearization point, and the writer's row (or -1)."""
    order = np.lexsort((moment, key))
    index = np.arange(len(order))
    writes = (~is_read & effective)[order]
    last = np.maximum.accumulate(np.where(writes, index, -1))
    first = np.searchsorted(key[order], key[order])
    writer = np.empty(len(order), np.int64)
    writer[order] = np.where(last >= first, order[last], -1)
    return np.where(writer >= 0, written[writer], NIL), writer


def _make_stale(
    results: np.ndarray,
    writer: np.ndarray,
    key: np.ndarray,
    is_read: np.ndarray,
    written: np.ndarray,
    began: np.ndarray,
    ended: np.ndarray,
    after: int,
) -> None:
    """Make the first suitable read from row `after` return a value overwritten before its invocation."""
    for row in range(after, len(results)):
        if not is_read[row] or writer[row] < 0:
            continue
        before = np.flatnonzero((key == key[row]) & ~is_read & (ended < began[writer[row]]))
        recent = {int(value) for value in written[before[-50:]]} if ended[writer[row]] < began[row] else set()
        around = (key == key[row]) & ~is_read & (ended > began[writer[row]]) & (began < ended[row])
        old = recent - {int(value) for value in written[around]}
        if old:
            results[row] = min(old)
            return
