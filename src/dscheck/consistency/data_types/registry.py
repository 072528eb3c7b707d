"""The `DataType` of each built-in type whose checks differ from the defaults, and its lookup by name."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from dscheck.consistency.data_types import (
    bank,
    counter,
    ids,
    locks,
    log,
    payments,
    queues,
    registers,
    sets,
    transactions,
    versioned_kv,
)
from dscheck.consistency.data_types.data_type import DataType
from dscheck.specifications.specification import Specification

DATA_TYPES: Final[dict[str, DataType]] = {
    "register": registers.RegisterType(),
    "cas-register": registers.CasRegisterType(),
    "kv": registers.KeyValueType(),
    "counter": counter.CounterType(),
    "set": sets.SetType(),
    "queue": queues.FifoQueueType(),
    "unordered-queue": queues.UnorderedQueueType(),
    "total-queue": queues.TotalQueueType(),
    "priority-queue": queues.PriorityQueueType(),
    "stack": queues.StackType(),
    "log": log.LogType(),
    "mutex": locks.MutexType(),
    "lock": locks.LockType(),
    "owned-lock": locks.OwnedLockType(),
    "reentrant-lock": locks.ReentrantLockType(),
    "bank": bank.BankType(),
    "payments": payments.PaymentsType(),
    "unique-ids": ids.UniqueIdsType(),
    "sequence": ids.SequenceType(),
    "versioned-kv": versioned_kv.VersionedKeyValueType(),
    "multi-register": registers.MultiRegisterType(),
    "list-append": transactions.TransactionsType(),
    "rw-register": transactions.TransactionsType(),
}
"""By name, in the order in which messages list them."""
_DEFAULT: Final = DataType()


def get_data_type(name: str) -> DataType:
    return DATA_TYPES.get(name, _DEFAULT)


def get_exact_type(specification: Specification) -> DataType:
    """Return the data type of a built-in specification, and the defaults for any other.

    A user's subclass inherits the name, but may change `step`. The special checks may be wrong for it.
    """
    data_type = get_data_type(specification.name)
    return data_type if type(specification) is data_type.specification else _DEFAULT


def list_data_types(condition: Callable[[DataType], bool]) -> list[str]:
    return [name for name, data_type in DATA_TYPES.items() if condition(data_type)]
