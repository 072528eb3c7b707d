"""The stores by the names that shapes use."""

from __future__ import annotations

from typing import Final

from benchmarks.detection.verify import registers, stores
from benchmarks.detection.verify.simulation import Store

WORKLOADS: Final[dict[str, type[Store]]] = {
    "register": registers.Register,
    "kv": registers.KeyValue,
    "deletes": registers.Deletes,
    "cas": registers.CompareAndSet,
    "nx": registers.CreateIfAbsent,
    "rejections": registers.RejectedWrites,
    "versions": registers.Versions,
    "expiry": registers.Expiry,
    "counter": stores.Counter,
    "deltas": stores.Deltas,
    "set": stores.Set,
    "queue": stores.Queue,
    "stack": stores.Stack,
    "lock": stores.Lock,
    "ids": stores.UniqueIds,
    "txn": stores.Transactions,
    "lists": stores.ListTransactions,
    "bank": stores.Bank,
    "log": stores.Log,
}
