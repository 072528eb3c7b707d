"""Cursor (keyset) pagination of a list while rows are inserted and deleted.

Each page comes with a cursor, the sort key of its last row, and the next page starts after it. The sort key
must be unique: here it is a timestamp, with the id to break ties. A row that exists throughout is returned
exactly once, and any other row at most once.

Each page is read atomically, and sort keys never change.
"""

from typing import ClassVar, NamedTuple

from dscheck import Count, Model, action, always, each, mutant, param, require, sometimes, var


class Row(NamedTuple):
    """The sort key of a row."""

    time: int
    id: int


class CursorPagination(Model):
    """Cursor pagination: no row is returned twice, and none that exists throughout is skipped."""

    pinned: ClassVar = (Count({}, 1_196, 5_480), Count({"rows": 6}, 30_764, 202_848))
    rows: int = param(4, "rows that may exist", least=2)
    size: int = param(1, "rows on a page", least=1)

    present: set[Row] = var(set())
    missed: set[Row] = var(set())
    """History variable: the rows that were absent at some time."""
    given: dict[Row, int] = var(each(0))
    """History variable: how often each row was returned."""
    cursor: Row | None = var(None)
    done: bool = var(False)

    def setup(self) -> None:
        # Rows 1 and 2 share a timestamp, as do 3 and 4, and so on.
        rows = [Row(time=(id + 1) // 2, id=id) for id in range(self.rows)]
        self.domain(Row, rows)
        self.present, self.missed = set(rows[1:]), set(rows[:1])

    @action
    def insert(self, row: Row) -> None:
        require(row not in self.present)
        self.present.add(row)

    @action
    def delete(self, row: Row) -> None:
        require(row in self.present)
        self.present.discard(row)
        self.missed.add(row)

    @action
    def next_page(self) -> None:
        require(not self.done)
        page = self.remaining_rows()[: self.size]
        for row in page:
            self.given[row] += 1
        if page:
            self.cursor = page[-1]
        else:
            self.done = True

    def remaining_rows(self) -> list[Row]:
        """Return the rows after the cursor, in the order of their sort keys."""
        return sorted(row for row in self.present if self.cursor is None or row > self.cursor)

    # -- properties

    @always
    def no_duplicates(self, row: Row) -> bool:
        return self.given[row] <= 1

    @always
    def nothing_skipped(self, row: Row) -> bool:
        return not self.done or row in self.missed or self.given[row] > 0

    @sometimes
    def all_returned(self) -> bool:
        return all(self.given.values())

    @sometimes
    def finishes(self) -> bool:
        return self.done


# -- deliberately wrong variants: each must be caught by the property that it names


class ByOffset(CursorPagination):
    """Offset pagination, as with LIMIT and OFFSET."""

    def remaining_rows(self) -> list[Row]:
        # The offset is the number of rows returned so far.
        return sorted(self.present)[sum(self.given.values()) :]


@mutant(of=CursorPagination, breaks="no_duplicates", steps=3)
class OffsetWithInserts(ByOffset):
    """Offset pagination: an insert before the offset repeats the last row of the previous page."""

    delete = None  # type: ignore[assignment]


@mutant(of=CursorPagination, breaks="nothing_skipped", steps=4)
class OffsetWithDeletes(ByOffset):
    """Offset pagination: a delete before the offset shifts the next row, which is skipped."""

    insert = None  # type: ignore[assignment]


@mutant(of=CursorPagination, breaks="nothing_skipped", steps=3)
class NonUniqueCursor(CursorPagination):
    """The cursor is only a timestamp: a row is skipped if a page ends between two equal ones."""

    def remaining_rows(self) -> list[Row]:
        return sorted(row for row in self.present if self.cursor is None or row.time > self.cursor.time)
