"""Reads and restores only the changed rows of a large table.

A restored row gets another place, so a query without `ORDER BY` may give another order. The search
therefore has the whole table rewritten before its serial runs, and before it confirms a failure.
"""

from collections.abc import Mapping, Sequence
from itertools import compress
from typing import Final, NamedTuple

from dscheck.testing.handlers.databases.base import parse_json
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.values import quote

MIN_ROWS: Final = 1_000
_MAX_CHANGED_SHARE: Final = 0.2
_PAGES_PER_RANGE: Final = 32
"""Old rows are counted in ranges of pages, and listed only where some are missing."""

Row = Mapping[str, object]


class Changes(NamedTuple):
    removed: set[int]
    """The indexes of the saved rows that were updated or deleted."""
    added: Sequence[Row]


class LargeTable:
    """Create it right after `rows` were inserted. `places` has the `ctid` of each."""

    def __init__(self, admin: Backend, name: str, rows: Sequence[Row], places: Sequence[str]) -> None:
        self._admin, self._name, self._rows = admin, name, rows
        self.has_moved_rows = False
        self._file = self._read_file()
        self._ranges: dict[int, dict[str, int]] = {}
        """For each range of pages, the index of the saved row at each `ctid`."""
        self._note_places(range(len(rows)), places)

    @property
    def is_new(self) -> str:
        """The condition for a row that a client has written."""
        return f"age(xmin) < age('{self._transaction}'::xid)"

    def find_changes(self) -> Changes | None:
        """Return None if it is better to read the whole table."""
        if self._read_file() != self._file:  # `CLUSTER` and `VACUUM FULL` move the rows to another
            return None
        admin, limit = self._admin, int(len(self._rows) * _MAX_CHANGED_SHARE)
        counts = admin.query(*(f"SELECT count(*) {self._select_old(number)}" for number in self._ranges))
        removed: set[int] = set()
        for (number, indexes), count in zip(self._ranges.items(), counts, strict=True):
            if int(count) != len(indexes):
                [places] = admin.query(f"SELECT string_agg(ctid::text, ' ') {self._select_old(number)}")
                kept = set(places.split())
                removed.update(index for place, index in indexes.items() if place not in kept)
                if len(removed) > limit:
                    return None
        [added] = admin.query(f"SELECT json_agg(t.*) FROM ONLY {self._name} t WHERE {self.is_new}")
        return Changes(removed, parse_json(added or "[]"))

    def apply(self, changes: Changes) -> list[Row]:
        """Return the present rows. The unchanged ones are the saved objects, which are fast to compare."""
        is_kept = [True] * len(self._rows)
        for index in changes.removed:
            is_kept[index] = False
        return [*compress(self._rows, is_kept), *changes.added]

    def note_restored(self, indexes: Sequence[int], places: Sequence[str]) -> None:
        """Note the `ctid` at which each of these saved rows has been inserted again."""
        restored = set(indexes)
        for by_place in self._ranges.values():
            if not restored.isdisjoint(by_place.values()):
                for place in [place for place, index in by_place.items() if index in restored]:
                    del by_place[place]
        self._note_places(indexes, places)
        self.has_moved_rows = True

    def _note_places(self, indexes: Sequence[int], places: Sequence[str]) -> None:
        for index, place in zip(indexes, places, strict=True):
            page = int(place[1 : place.index(",")])
            self._ranges.setdefault(page // _PAGES_PER_RANGE, {})[place] = index
        [self._transaction] = self._admin.query("SELECT xid(pg_current_xact_id())")

    def _read_file(self) -> str:
        return self._admin.query(f"SELECT pg_relation_filenode({quote(self._name)})")[0]

    def _select_old(self, number: int) -> str:
        start, end = number * _PAGES_PER_RANGE, (number + 1) * _PAGES_PER_RANGE
        return (
            f"FROM ONLY {self._name} WHERE ctid >= '({start},0)' AND ctid < '({end},0)' AND NOT {self.is_new}"
        )
