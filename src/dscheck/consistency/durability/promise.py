"""What the consistency levels of a run permit, so that a write may be missing although no fault lost it.

At read committed, two concurrent increments may both read 0 and write 1. At `eventual`, a write may win over
a later one by its timestamp. A run that names no level gets neither excuse.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.consistency.definitions.implications import implies
from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.consistency.levels import DURABLE, IMPLICATIONS, resolve
from dscheck.histories.history import History

_SILENT_ON_WRITES: Final = (DURABLE, "available")
_WITHOUT_LOST_UPDATES: Final = ("snapshot-isolation", "parallel-snapshot", "repeatable-read", "coherent")
_WITH_ORDERED_WRITES: Final = (*_WITHOUT_LOST_UPDATES, "prefix", "consistent-prefix")


class Promise(NamedTuple):
    """The defaults permit nothing."""

    name: str = ""
    """The levels, for messages; empty if the run names none."""
    permits_lost_updates: bool = False
    """Whether concurrent updates of a sum may overwrite each other."""
    permits_repeats: bool = False
    """Whether two calls with one idempotency key may both pay, which is a write skew."""
    permits_reordering: bool = False
    """Whether a write may win over one that began after it ended."""
    orders_writes: bool = True
    """Whether all replicas have one order of the writes. Otherwise each may go by its own clock."""
    keeps_process_order: bool = False
    """Whether, in spite of `permits_reordering`, the writes of one process take effect in their order."""
    permits_reused_versions: bool = False
    """Whether a version of a key may come back with another value."""

    def qualify(self, explanation: str) -> str:
        """Add to the explanation of a missing write that the levels permit it, or how to name one."""
        if self.name:
            return f"{explanation}, which {self.name} permits"
        return f"{explanation} (if the system's level permits that, give it as the hint promised_level)"


def find_promise(history: History, datatype: str, requested: Sequence[str]) -> Promise:
    """Return what the `requested` levels permit, or else the level in the history's header."""
    levels = select_on_writes(requested) or select_on_writes(list_promised(history))
    if not levels:
        if not (own_name := history.metadata.promised_level) or list_promised(history):
            return Promise()
        # A system's own name for a level may stand for a weak one. But a counter's updates are atomic.
        return Promise(
            own_name,
            datatype != "counter",
            permits_repeats=True,
            permits_reordering=True,
            orders_writes=False,
        )
    orders_writes = implies_any(levels, _WITH_ORDERED_WRITES)
    return Promise(
        name=", ".join(levels),
        permits_lost_updates=not implies_any(levels, (*_WITHOUT_LOST_UPDATES, "convergent")),
        permits_repeats=not implies_any(levels, ("serializable", "coherent")),
        permits_reordering=not (orders_writes and any(map(needs_real_time, levels))),
        orders_writes=orders_writes,
        keeps_process_order=implies_any(levels, ("monotonic-writes",)),
    )


def select_on_writes(levels: Sequence[str]) -> list[str]:
    """Return the levels that say which writes may overwrite each other."""
    return [level for level in levels if level not in _SILENT_ON_WRITES]


def list_promised(history: History) -> tuple[str, ...]:
    """Return the level in the history's header; nothing if it has none that dscheck knows."""
    promised = history.metadata.promised_level or ""
    for name in (promised, promised.rpartition(":")[2]):
        with suppress(DscheckError):
            return (resolve(name)[0],)
    return ()


def implies_any(levels: Sequence[str], weaker: Sequence[str]) -> bool:
    return any(implies(level, other, IMPLICATIONS) for level in levels for other in weaker)
