"""A Column behaves like the list of its cells, whether Python or the engine encoded it."""

from __future__ import annotations

import json
import random
from datetime import datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from dscheck.histories.formats.columns.readers import json_rows
from dscheck.histories.sources.column import MISSING, Column, EncodedCells
from dscheck.histories.tables.cells import UNITS, parse_time
from support.sampling import scale_count

CELLS = [1, True, 1.0, "1", "", MISSING, None, 0.0, -0.0, 0.5, "é", [1], [True], {"a": 1}, {"a": 1.0}, 2**70]


def describe(cells: Any) -> list[tuple[type, str]]:
    return [(type(cell), repr(cell)) for cell in cells]


def assert_encodes(column: Column, cells: list[Any]) -> None:
    expected = describe(cells)
    assert describe(column[row] for row in range(len(column))) == expected
    assert describe(column) == expected
    assert describe(column.distinct) == list(dict.fromkeys(expected))
    assert column.first_rows.tolist() == [expected.index(cell) for cell in dict.fromkeys(expected)]
    assert column.types == set(map(type, cells))


def encode_in_engine(cells: list[Any], folder: Path) -> Column:
    rows = [{} if cell is MISSING else {"a": cell} for cell in cells]
    (folder / "log.jsonl").write_text("\n".join(map(json.dumps, rows)))
    [column] = json_rows.load_rows(folder / "log.jsonl").columns
    assert isinstance(column.distinct, EncodedCells)
    return column


@pytest.mark.sampled(2)
@pytest.mark.parametrize("in_engine", [False, True])
def test_operations_agree_with_lists(in_engine: bool, tmp_path: Path) -> None:
    chance = random.Random(1)
    for _ in range(scale_count(100)):
        cells = [*chance.choices(CELLS, k=chance.randrange(30)), *range(chance.choice([1, 100]))]
        column = encode_in_engine(cells, tmp_path) if in_engine else Column.of(cells)
        rows = chance.choices(range(len(cells)), k=chance.randrange(8))
        mask = np.array([chance.random() < 0.5 for _ in cells])
        assert_encodes(column.take(rows), [cells[row] for row in rows])
        assert_encodes(column.take(mask), [cell for cell, kept in zip(cells, mask, strict=True) if kept])
        assert_encodes(column[1::2], cells[1::2])
        for cell in (MISSING, "1"):
            replaced = [cell if marked else old for old, marked in zip(cells, mask, strict=True)]
            assert_encodes(column.replace(mask, cell), replaced)
            parts = [column[::-1], Column.repeat(cell, 2), column]
            assert_encodes(Column.concatenate(parts), [*cells[::-1], cell, cell, *cells])
        assert column.mark_missing().tolist() == [cell is MISSING for cell in cells]
        assert column.mark_empty().tolist() == [cell in (None, "") for cell in cells]
        assert column.map(repr).tolist() == list(map(repr, cells))
        assert_encodes(column.recode(bool), list(map(bool, cells)))
        assert_encodes(column, cells)


def test_cells_need_not_be_hashable_and_keep_their_spelling() -> None:
    cells = [{1}, bytearray(b"a"), Decimal("0.5"), Decimal("0.50"), 0.5, (1,), [1], Decimal("0.5")]
    assert_encodes(Column.of(cells), cells)


def test_only_canonical_integers_are_integers() -> None:
    mask, values = Column.of(
        [7, "-7", "0", "07", "+7", "-0", True, 7.0, 2**63, None, "\ud800"]
    ).distinct_integers()
    assert (mask.tolist(), values.tolist()) == ([True] * 3 + [False] * 8, [7, -7] + [0] * 9)


def test_plain_times_equal_those_of_the_general_parser() -> None:
    chance = random.Random(2)
    for _ in range(scale_count(1000)):
        date = datetime(1900, 1, 1) + timedelta(seconds=chance.randrange(200 * 365 * 86_400))
        digits = "".join(chance.choices("0123456789", k=chance.randrange(10)))
        fraction = f".{digits}" if digits else ""
        zone = chance.choice(["", "Z", " UTC", "+05:30", "-03:30", "-0800", "+01"])
        text = f"{date.isoformat(chance.choice('T '))}{fraction}{zone}"
        times = Column.of([text, "", None]).plain_times()
        assert (times.kind, times.decimals, times.has_zone[0]) == ("date", len(digits), bool(zone))
        assert times.nanoseconds().tolist() == [parse_time(text.replace(" UTC", "Z"), None), 0, 0]
        assert times.is_empty.tolist() == [False, True, True]
        number, unit = f"{chance.randrange(10**8)}{fraction}", chance.choice(list(UNITS))
        exact, found = parse_time(number, unit), Column.of([number]).plain_times().nanoseconds(UNITS[unit])
        assert found is None if exact % 1 else found.tolist() == [exact]


@pytest.mark.parametrize("cell", ["2026-02-30T00:00:00", "2026-01-01T00:00:00", "-1", "1e3", " 1", True, [1]])
def test_other_cells_among_numbers_are_not_plain(cell: Any) -> None:
    assert Column.of([5, cell]).plain_times() is None


def test_typed_numbers_are_plain_and_large_ones_have_no_nanoseconds() -> None:
    times = Column.of([12, 1.5, 2e-05, Decimal("0.25")]).plain_times()
    assert (times.kind, times.integer_digits, times.decimals) == ("decimal", {1, 2}, 5)
    assert times.nanoseconds().tolist() == [12 * 10**9, 15 * 10**8, 20_000, 25 * 10**7]
    assert Column.of([10**12]).plain_times().nanoseconds() is None
