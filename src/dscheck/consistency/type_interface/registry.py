"""The `DataType` of each built-in type whose checks differ from the defaults, and its lookup by name."""

from collections.abc import Callable
from typing import Final

from dscheck.common.lazy import LazyInstances
from dscheck.consistency.type_interface.data_type import DataType
from dscheck.specifications.specification import Specification

DATA_TYPES: Final[LazyInstances[DataType]] = LazyInstances(
    {
        "register": "dscheck.consistency.data_types.registers:RegisterType",
        "cas-register": "dscheck.consistency.data_types.registers:CasRegisterType",
        "kv": "dscheck.consistency.data_types.registers:KeyValueType",
        "counter": "dscheck.consistency.data_types.counter:CounterType",
        "set": "dscheck.consistency.data_types.sets:SetType",
        "queue": "dscheck.consistency.data_types.queues:FifoQueueType",
        "unordered-queue": "dscheck.consistency.data_types.queues:UnorderedQueueType",
        "total-queue": "dscheck.consistency.data_types.queues:TotalQueueType",
        "priority-queue": "dscheck.consistency.data_types.queues:PriorityQueueType",
        "stack": "dscheck.consistency.data_types.queues:StackType",
        "log": "dscheck.consistency.data_types.log:LogType",
        "mutex": "dscheck.consistency.data_types.locks:MutexType",
        "lock": "dscheck.consistency.data_types.locks:LockType",
        "owned-lock": "dscheck.consistency.data_types.locks:OwnedLockType",
        "reentrant-lock": "dscheck.consistency.data_types.locks:ReentrantLockType",
        "bank": "dscheck.consistency.data_types.bank:BankType",
        "payments": "dscheck.consistency.data_types.payments:PaymentsType",
        "unique-ids": "dscheck.consistency.data_types.ids:UniqueIdsType",
        "sequence": "dscheck.consistency.data_types.ids:SequenceType",
        "versioned-kv": "dscheck.consistency.data_types.versioned_kv:VersionedKeyValueType",
        "sorted-set": "dscheck.consistency.data_types.sorted_set:SortedSetType",
        "deque": "dscheck.consistency.data_types.deque:DequeType",
        "rate-limiter": "dscheck.consistency.data_types.rate_limiter:RateLimiterType",
        "multi-register": "dscheck.consistency.data_types.registers:MultiRegisterType",
        "list-append": "dscheck.consistency.data_types.transactions:TransactionsType",
        "rw-register": "dscheck.consistency.data_types.transactions:TransactionsType",
    }
)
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
    """This imports every type, so it is only for messages."""
    return [name for name, data_type in DATA_TYPES.items() if condition(data_type)]
