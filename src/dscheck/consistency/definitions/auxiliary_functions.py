"""Functions that no data type declares, but that neither add, deliver nor remove data."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from dscheck.specifications.functions import simplify_name

_ACKS: Final = frozenset({"ack", "acknowledge", "basicack"})
"""With these a consumer settles a delivered message, which the queue would otherwise deliver again."""
_NACKS: Final = frozenset({"nack", "basicnack", "basicreject"})
"""With these it gives a delivered message back."""
_OTHERS: Final = frozenset(
    {
        "commit", "assign", "subscribe", "unsubscribe", "seek", "crash",
        "debugtopicpartitions", "peek", "size", "length", "stats", "connect", "disconnect", "reconnect",
        "ping", "heartbeat", "sleep", "noop", "wait", "await", "health", "healthcheck", "status",
        "compact", "vacuum", "analyze", "checkpoint", "snapshot", "backup", "gc", "sync", "fsync",
    }
)  # fmt: skip


def is_auxiliary(function: str) -> bool:
    return simplify_name(function) in _ACKS | _NACKS | _OTHERS


def select_acks(functions: Iterable[str]) -> list[str]:
    return [function for function in functions if simplify_name(function) in _ACKS]


def select_settlements(functions: Iterable[str]) -> list[str]:
    """Return the acks and nacks. A queue that has them redelivers messages by design."""
    return [function for function in functions if simplify_name(function) in _ACKS | _NACKS]
