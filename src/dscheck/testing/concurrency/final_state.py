"""The public numbers of an object after a run, in which an update may have been lost.

A number may rightly depend on how calls overlap, like a peak or a count of retries. So it is compared only
if one actor overwrote what another had written since the first one read it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from dscheck.testing.concurrency.object_graph import get_attributes
from dscheck.testing.concurrency.operations import CallRecord, Program, take_snapshot
from dscheck.testing.concurrency.scheduling_points import ExecutedLine

_STATISTIC: Final = re.compile(r"(?:^|_)(?:hits?|miss|misses|evictions|stats?|last|peak|max)(?:_|$)")


def read_counts(instance: object) -> dict[str, float]:
    """Return the public attributes that are numbers."""
    attributes = get_attributes(instance).items()
    return {name: value for name, value in attributes if type(value) in (int, float) and name[0] != "_"}


def is_statistic(name: str) -> bool:
    """Return whether an attribute is named like a figure that is commonly approximate."""
    return _STATISTIC.search(name) is not None


def find_lost_updates(lines: Sequence[ExecutedLine]) -> set[str]:
    """Return the names that an actor read and then wrote, with another actor's write in between."""
    lost: set[str] = set()
    is_stale: dict[str, dict[str, bool]] = {}
    for line in lines:
        for name, is_write in line.accesses:
            readers = is_stale.setdefault(name, {})
            if not is_write:
                readers[line.actor] = False
                continue
            if readers.pop(line.actor, False):
                lost.add(name)
            readers.update(dict.fromkeys(readers, True))
    return lost


def add_final_read(
    program: Program, operations: Sequence[CallRecord], name: str, value: float
) -> list[CallRecord]:
    """Return completed operations, followed by the first client's read of an attribute."""
    event, time = 2 * len(operations), max(one.end_time for one in operations)
    read = CallRecord(0, len(program[0]), (name,), event, time, time, completed=event + 1, result=value)
    read.outcome, read.outcome_text = take_snapshot(value), f"returned {value!r} after all calls"
    return [*operations, read]
