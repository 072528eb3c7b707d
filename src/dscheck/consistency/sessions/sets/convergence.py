"""Check eventual consistency of sets: after the last change, reads contain every element that was added.

    time  process  operation
    1-2   ann      add(a)
    3-    ann      add(b), which timed out
    5-6   bob      read() -> {}

Bob's read is incomplete, since it lacks a. It need not contain b, which may never have been added. An element
is settled, and so required, once an addition of it is acknowledged or a read shows it.

An element is represented by its presence bit, or else by the bit of its only addition. In the example:

    changes.elements[key]   {a: [0], b: [1]}
    observation.visible     0b00   the elements that bob's read returned
    observation.missing     0b11   those that it lacks, apart from any that the history removes somewhere
    settled                 0b01   a
    missing & settled       0b01   the read is incomplete, for lack of a
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead, pack_bits
from dscheck.histories.history import INFO, NEVER, OK


@dataclass(frozen=True, slots=True)
class FinalReads:
    count: int
    """The number of final reads, including any that `find_final_reads` does not check."""
    incomplete: tuple[tuple[SetRead, int], ...]
    """The reads that lack settled elements, each with the bits that it lacks."""


def find_final_reads(changes: SetChanges, reads: Sequence[SetRead], time: int | None) -> FinalReads:
    """Find the reads that began more than `time` nanoseconds after the last change of their set.

    If `time` is None, event positions are compared instead of timestamps, and no deadline says when the
    replicas must agree. An early read may then rightly be incomplete. So of the reads after the last change:

        case                             final, and so counted     checked
        with `time`                      those after the deadline  the same
        else, if the history marks some  those marked as `final`   the same
        else                             all                       the last ones of each process
    """
    history = changes.history
    starts, ends = history.invoked, history.returned
    if time is not None:
        assert history.invoke_time is not None
        assert history.return_time is not None
        starts, ends = history.invoke_time, history.return_time
    is_change = history.calls("add") | history.calls("remove")
    # By set, the end of its last change that certainly took effect; -1 if there is none.
    last_change = {int(key): -1 for key in np.unique(history.key[is_change & (history.outcome == INFO)])}
    is_acknowledged = is_change & (history.outcome == OK)
    for key, end in zip(history.key[is_acknowledged].tolist(), ends[is_acknowledged].tolist(), strict=True):
        last_change[key] = max(last_change.get(key, -1), end)
    indeterminate = _find_indeterminate_elements(changes)
    settled = pack_bits(
        [bits[-1] for by_element in changes.elements.values() for bits in by_element.values()],
        changes.bit_count,
    )
    settled &= ~indeterminate
    # The first read that shows an indeterminate addition counts as a change: only by its end had the addition
    # certainly taken effect. If add(b) times out, and a read at 7-8 shows b, then the last change ends at 8.
    for read in sorted(reads, key=lambda read: int(ends[read.row])):
        if newly_settled := read.observation.visible & indeterminate & ~settled:
            key = int(history.key[read.row])
            last_change[key] = max(last_change[key], int(ends[read.row]))
            settled |= newly_settled
    deadlines = {key: end + (time or 0) for key, end in last_change.items() if end >= 0}
    # A set without a certain change has no deadline. `NEVER` is later than any start, so no read of it is
    # final.
    final = [read for read in reads if deadlines.get(int(history.key[read.row]), NEVER) < starts[read.row]]
    if history.final is not None and time is None:
        final = [read for read in final if history.final[read.row]]
    checked = final if time is not None or history.final is not None else _select_last_reads(changes, final)
    lacking = ((read, read.observation.missing & settled) for read in checked)
    return FinalReads(len(final), tuple((read, missing) for read, missing in lacking if missing))


def _find_indeterminate_elements(changes: SetChanges) -> int:
    outcome_of_change = changes.history.outcome[changes.rows]
    indeterminate = [
        bits[-1]
        for key, by_element in changes.elements.items()
        for element, bits in by_element.items()
        if all(outcome_of_change[bit] == INFO for bit in changes.list_additions(key, element))
    ]
    return pack_bits(indeterminate, changes.bit_count)


def _select_last_reads(changes: SetChanges, reads: Sequence[SetRead]) -> list[SetRead]:
    """Return each process's last read of each set, and its last test of each element (the argument)."""
    history = changes.history
    last = {
        (read.session, int(history.key[read.row]), int(history.argument[read.row])): read
        for read in sorted(reads, key=lambda read: int(history.invoked[read.row]))
    }
    return [*last.values()]
