"""Which values a register may end with, given the conditions of its indeterminate writes.

write(1), cas(1, 3) timed out, write(2)       2 may remain, but not 3: the cas cannot follow write(2)
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence

from dscheck.consistency.durability.cells import ABSENT_VERSION, UNSEEN, Access, Cell, identify
from dscheck.histories.history import NEVER


def list_last_values(
    cell: Cell, returned: Sequence[int], last_start: int, *, reuses_versions: bool
) -> set[Hashable]:
    """Return the values that may remain if an acknowledged write began at the position `last_start`.

    A write that returned no version may have got any. But unless the store `reuses_versions`, it has not got
    one that was seen only with other values.
    """
    last, waiting = _LastWrites(cell, reuses_versions), []
    for write in cell.writes:
        if returned[write.row] == NEVER:
            waiting.append(write)
        elif returned[write.row] > last_start:
            last.add(write)
    while len(remaining := [write for write in waiting if not last.try_add(write)]) < len(waiting):
        waiting = remaining
    return last.values


class _LastWrites:
    """The writes that may come last."""

    def __init__(self, cell: Cell, reuses_versions: bool) -> None:
        self.values: set[Hashable] = set()
        self._versions: set[str] = set()
        self._values_without_version: set[Hashable] = set()
        self._values_by_version: dict[str, set[Hashable]] = defaultdict(set)
        if not reuses_versions:
            for access in (*cell.writes, *cell.reads):
                if access.version is not None and access.value is not UNSEEN:
                    self._values_by_version[access.version].add(identify(access.value))

    def add(self, write: Access) -> None:
        self.values.add(identify(write.value))
        if write.value is None:
            self._versions.add(ABSENT_VERSION)
        elif write.version is None:
            self._values_without_version.add(identify(write.value))
        else:
            self._versions.add(write.version)

    def try_add(self, write: Access) -> bool:
        """Add an indeterminate write if each of its conditions may be true after one of these writes."""
        may_follow = (
            (not write.shows or identify(write.shows[0]) in self.values)
            and (not write.if_present or any(value is not None for value in self.values))
            and (write.if_version is None or self._may_have(write.if_version))
        )
        if may_follow:
            self.add(write)
        return may_follow

    def _may_have(self, version: str) -> bool:
        if version in self._versions:
            return True
        if values := self._values_by_version.get(version):
            return not values.isdisjoint(self._values_without_version)
        return bool(self._values_without_version)
