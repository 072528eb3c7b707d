"""Workloads, which generate the operations of clients, and their lookup by name.

In reading order:

    workload      the base class, and the `Client` through which operations are recorded
    objects       single operations on registers, counters and sets
    transactions  transactions that provoke isolation anomalies
    applications  a bank, payments and a rate limiter, in SQL
    locks         a lock with fencing tokens, and a lease
    messaging     a queue, an outbox and a log
    buckets       conditional writes and listings of S3
    revisions     etcd's revisions, leases and watches, with `revision_calls` and `watcher`

In this package, a step is a workload step. Written values come from `Client.next` and are unique, so each
read shows which write it saw.
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Final

from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.recording.lookup import format_source, load_class

if TYPE_CHECKING:
    from dscheck.recording.systems.system import System
    from dscheck.recording.workloads.workload import Workload

WORKLOADS: Final = {
    "append": "transactions.Append",
    "registers": "transactions.Registers",
    "lost-update": "transactions.LostUpdate",
    "write-skew": "transactions.WriteSkew",
    "long-fork": "transactions.LongFork",
    "bank": "applications.Bank",
    "counter": "objects.Counter",
    "set": "objects.Elements",
    "sorted-set": "objects.SortedSet",
    "cas": "objects.CompareAndSet",
    "read-write": "objects.ReadWrite",
    "read-your-writes": "objects.ReadYourWrites",
    "conditional-writes": "buckets.ConditionalWrites",
    "if-none-match": "buckets.IfNoneMatch",
    "if-match": "buckets.IfMatch",
    "read-after-write": "buckets.ReadAfterWrite",
    "phantom": "transactions.Phantom",
    "lock": "locks.Lock",
    "lease": "locks.Lease",
    "revisions": "revisions.Revisions",
    "unique-ids": "objects.UniqueIds",
    "rate-limiter": "applications.RateLimiter",
    "payments": "applications.Payments",
    "queue": "messaging.Queue",
    "outbox": "messaging.Outbox",
    "log": "messaging.Log",
}
"""Maps each name to `module.Class` in this package."""


def load_workload_class(name: str) -> type[Workload]:
    """Return the class of a workload. Call it with the number of keys to get a workload for `Run`.

    Args:
        name: A built-in workload such as `cas`, or a file such as `./mine.py`. If the file has several
            workloads, write `./mine.py:Mine`.

    Raises:
        DscheckError: If there is no such workload.
    """
    workload: type[Workload] = load_class(name, WORKLOADS, __name__, "workload.Workload")
    return workload


def get_workload_name(workload: Workload) -> str:
    """Return the command-line name of a built-in workload, or else the name of its class."""
    qualified_name = f"{type(workload).__module__.rpartition('.')[2]}.{type(workload).__name__}"
    return next(
        (name for name, candidate in WORKLOADS.items() if candidate == qualified_name),
        type(workload).__name__,
    )


def list_workloads_beside(system: type[System]) -> list[type[Workload]]:
    """Return the workloads that the system's file defines."""
    from dscheck.recording.workloads.workload import Workload

    module = inspect.getmodule(system)
    classes = [value for value in vars(module).values() if isinstance(value, type)] if module else []
    return [cls for cls in classes if issubclass(cls, Workload) and cls.__module__ == system.__module__]


def choose_default_workload(system: type[System]) -> str:
    """Return the system's default. If it has roles or no interface, that is the workload in its file."""
    if (system.offers and not system._node_roles) or system.default_workload not in WORKLOADS:
        return system.default_workload
    own = list_workloads_beside(system)
    if len(own) > 1:
        names = ", ".join(cls.__name__ for cls in own)
        raise DscheckError(
            f"the file of {system.name} has several workloads ({names}): choose one with "
            f"{format_option('workload', 'FILE.py:NAME')}"
        )
    return format_source(own[0], WORKLOADS, __name__) if own else system.default_workload
