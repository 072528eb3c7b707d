"""Detect a clock that is too coarse to test real-time order.

With times in whole seconds, a stale read may be logged like this:

    ann   write(1)        from 7 to 7
    bob   read() -> nil   from 7 to 7

Operations that touch in time count as concurrent, so this is linearizable. A coarse clock thus causes no
false alarm, but it can hide every stale read. "Holds" becomes undecided if the clock orders no operations of
different clients, and if one of these shows that the clock is the cause:

* At least half of the operations end at the time at which they begin, and some touch, as above.
* Two clients made two calls each. With exact times, one's first call would precede the other's second.

If a coarse clock orders some operations, but fewer than half, a row says so.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Doubt, Omission
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.groups import number_groups, reduce_groups
from dscheck.consistency.level_result import LevelResult, with_left_out
from dscheck.histories.history import OK, History, select_rows

_SAMPLE_OPERATIONS: Final = 5_000
"""So many operations at the beginning usually show that the clock orders the clients."""


@dataclass(frozen=True, slots=True)
class Resolution:
    """How well the clock orders the successful operations. The figures of partitions can be added up."""

    operations: int = 0
    instantaneous: int = 0
    """Operations that end at the time at which they begin."""
    touching: int = 0
    """Operations that begin exactly when another client's operation on the same object ends."""
    orders_clients: bool = False
    """Whether some operation precedes one of another client on the same object."""
    has_two_sequences: bool = False
    """Whether two clients each have several operations on the same object."""

    def __add__(self, other: Resolution) -> Resolution:
        return Resolution(
            self.operations + other.operations,
            self.instantaneous + other.instantaneous,
            self.touching + other.touching,
            self.orders_clients or other.orders_clients,
            self.has_two_sequences or other.has_two_sequences,
        )

    @property
    def is_coarse(self) -> bool:
        return 0 < self.operations <= 2 * self.instantaneous

    def qualify(self, result: LevelResult) -> LevelResult:
        """Add a doubt to a level that holds if the clock orders nothing, or a row if it orders little."""
        if result.verdict is not Verdict.HOLDS or result.vacuous:
            return result
        if not self.orders_clients and (self.has_two_sequences or (self.is_coarse and self.touching)):
            weaker = "sequentially-consistent" if result.level == "linearizable" else "serializable"
            doubt = Doubt(
                "real time was not tested: the clock is so coarse that it orders no operations of different "
                "clients on one key",
                f"record finer times, or check without them, as with {format_option('consistency', weaker)}",
                name="coarse-clock",
            )
            return replace(result, account=result.account + Account(untested=(doubt,)))
        if not self.is_coarse or 2 * self.touching <= self.operations:
            return result
        what = f"the full order of {self.touching:,} of {plural(self.operations, 'operation')}"
        reason = (
            "the clock is so coarse that each begins at the same time as one of another client ends, so it "
            "may have missed that one unnoticed"
        )
        return with_left_out(result, [Omission(what, self.touching, reason, ignored=True, name="tied-times")])


def needs_real_time(level: str) -> bool:
    """Whether a level requires that an operation sees those that completed before it began."""
    is_strong = level.startswith("strong-") and not level.startswith("strong-session-")
    return is_strong or level in ("linearizable", "strict-serializable", "bounded-staleness:k=1")


def qualify_by_resolution(
    history: History, results: Iterable[LevelResult], levels: Collection[str], *, is_keyed: bool
) -> list[LevelResult]:
    timed = [level for level in levels if needs_real_time(level)]
    if not timed:
        return list(results)
    resolution = measure_resolution(history, is_keyed=is_keyed)
    return [resolution.qualify(result) if result.level in timed else result for result in results]


def measure_resolution(history: History, *, is_keyed: bool, is_cut: bool = False) -> Resolution:
    """Measure a history or a partition.

    Args:
        is_keyed: whether keys are independent objects. Otherwise all operations are on one object.
        is_cut: whether it is a part of one key's operations, which real time separates from the other parts.
    """
    rows = np.flatnonzero(history.outcome == OK)
    begins, ends = history.invoke_time, history.return_time
    if begins is None or ends is None or not history.ordered_in_time or not len(rows):
        return Resolution()
    # Without independent keys, all rows get one key.
    history = replace(history, micro=None, key=history.key if is_keyed else np.zeros_like(history.key))
    counts = Resolution(len(rows), int((begins[rows] == ends[rows]).sum()))
    if not counts.instantaneous and _orders_clients(select_rows(history, rows[:_SAMPLE_OPERATIONS])):
        return replace(counts, orders_clients=True)  # the usual case, without sorting the history
    done = select_rows(history, rows)
    _, first_rows, sizes = np.unique(
        number_groups(done.key, done.process), return_index=True, return_counts=True
    )
    # A key is listed here once for each client with several operations on it. So a repeated key has two such
    # clients.
    busy_keys = done.key[first_rows[sizes > 1]]
    return replace(
        counts,
        touching=_count_touching(done) if counts.instantaneous else 0,
        # Real time orders this part against the other parts of its key. With two clients in it, one of them
        # differs from the client of any operation there.
        orders_clients=(is_cut and len(sizes) > 1) or _orders_clients(done),
        has_two_sequences=len(np.unique(busy_keys)) < len(busy_keys),
    )


def _count_touching(history: History) -> int:
    """Count the operations that begin just as another client's ends, and so count as concurrent with it."""
    assert history.invoke_time is not None
    assert history.return_time is not None
    # Number the pairs of a key and a time, so that a beginning and an end at the same instant are equal.
    instants = number_groups(
        np.tile(history.key, 2), np.concatenate([history.invoke_time, history.return_time])
    )
    begins, ends = np.split(instants, 2)
    # For each operation, take the operations on its key that end at the instant at which it begins: find
    # their last completion, and their lowest and highest process.
    last_end = reduce_groups(np.maximum, history.returned, ends, at=begins)
    lowest = reduce_groups(np.minimum, history.process, ends, at=begins)
    highest = reduce_groups(np.maximum, history.process, ends, at=begins)
    has_other_client = (lowest != history.process) | (highest != history.process)
    # The second condition is false if no operation ends at that instant, or if the positions put all those
    # completions before the invocation.
    return int((has_other_client & (last_end > history.invoked)).sum())


def _orders_clients(history: History) -> bool:
    """Whether some operation precedes another client's operation on the same object.

    If there is such a pair, there is also one that includes the object's first completion or its last
    invocation. So it suffices to compare each operation with those two.

    Proof: let a precede b, with different clients. Let f be the first operation to complete, and l the last
    to be invoked. Then f precedes b, a precedes l, and f precedes l. If the first two pairs each have only
    one client, then f has the client of b and l that of a, so the third pair has two.
    """
    key = number_groups(history.key)
    first_end = reduce_groups(np.minimum, history.returned, key, at=key)
    last_begin = reduce_groups(np.maximum, history.invoked, key, at=key)
    is_first, is_last = history.returned == first_end, history.invoked == last_begin
    # Positions are distinct, so each key has one first and one last operation. The maximum only selects it.
    first_client = reduce_groups(np.maximum, history.process[is_first], key[is_first], at=key)
    last_client = reduce_groups(np.maximum, history.process[is_last], key[is_last], at=key)
    follows_first = (history.invoked > first_end) & (history.process != first_client)
    precedes_last = (history.returned < last_begin) & (history.process != last_client)
    return bool((follows_first | precedes_last).any())
