"""The engine splits CSV and JSON into the same cells, lines and errors as Python's readers."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.readers import comma_separated, json_rows
from dscheck.histories.sources import rows as text_tables
from dscheck.histories.sources.column import EncodedCells
from dscheck.histories.sources.files import read_chunks
from dscheck.histories.sources.nested import flatten_columns
from support.sampling import scale_count

CSV_CELLS = ["", "", "1", "put", "x", " y ", "é€", '"a,b"', '"say ""no"""', '"two\nlines"', '""', 'a"b', "op"]
CSV_LINES = ["", "# note", "(3 rows)", "total,,", ",,", " , , ", "client,op,key", "key,op,client", "1,put"]
JSON_VALUES = [
    *["1", "-0", "0.0", "-0.0", "1.50", "1.5", "15e-1", "1E2", "0.000012", "1767607200.1234567", "1e-400"],
    *["0.1000000000000000000001", "12345678901234567890123", "-9223372036854775808", "true", "false", "null"],
    *[
        '""',
        '"1"',
        '"é"',
        r'"\u00e9"',
        r'"\ud83d\ude00"',
        r'"a\n\"\\\/"',
        "[]",
        '[1.0, "a", {"b": null}]',
        "{}",
    ],
]
JSON_NAMES = ["op", "key", "value", "request", "result", "é", r"\u006fp", ""]
DAMAGE = ['"', ",", "\r", "\n", "{", "}", "[", "]", "\\", " ", "\0", "\t", "0", "e", "NaN", r"\ud800", "\xa0"]


def make_csv(chance: random.Random) -> str:
    rows = [",".join(chance.choices(CSV_CELLS, k=3)) for _ in range(chance.randrange(8))]
    if chance.random() < 0.4:
        rows.insert(chance.randint(0, len(rows)), chance.choice(CSV_LINES))
    titles = chance.choice([[], [], ["An export"], ["", "# by hand"]])
    header = chance.choice(["client,op,key", "op,key,value", "a,b,c"])
    end = chance.choice(["\n", "\r\n"])
    text = end.join([*titles, header, *rows]) + chance.choice(["", end])
    return text.replace(",", chance.choice([",", ", ", ";", "\t"]))


def make_object(chance: random.Random, depth: int = 0) -> str:
    def make_value() -> str:
        return (
            make_object(chance, depth + 1)
            if chance.random() < 0.2 - depth / 10
            else chance.choice(JSON_VALUES)
        )

    fields = [f'"{name}": {make_value()}' for name in chance.sample(JSON_NAMES, chance.randrange(4))]
    return "{" + chance.choice([",", ", ", ",\n  "]).join(fields) + "}"


def make_json(chance: random.Random) -> str:
    objects = [make_object(chance) for _ in range(chance.randrange(7))]
    text = chance.choice(["\n", "\r\n", ",\n", "", "\n\n"]).join(objects)
    return chance.choice(["{}", "{}\n", "[{}]", "\n[\n{}\n]\n"]).format(text)


def load(module: Any, path: Path) -> tuple[Any, bool]:
    """Return everything that was read, or the error; and whether the engine made the columns."""
    try:
        rows = module.load_rows(path)
    except HistoryError as error:
        return str(error), False
    columns = [*zip(rows.headers, rows.columns, strict=True), *flatten_columns(rows.headers, rows.columns)]
    cells = [(header, [(type(cell), repr(cell)) for cell in column]) for header, column in columns]
    codes = [column.codes.tolist() for _, column in columns if not column.types & {list, dict}]
    by_engine = any(isinstance(column.distinct, EncodedCells) for column in rows.columns)
    return (cells, codes, list(rows.lines), rows.report.dropped), by_engine


@pytest.mark.slow
@pytest.mark.parametrize(("module", "make"), [(comma_separated, make_csv), (json_rows, make_json)])
def test_the_engine_agrees_with_python(
    module: Any, make: Callable[[random.Random], str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    chance, path = random.Random(3), tmp_path / "log"
    monkeypatch.setattr(text_tables, "read_chunks", lambda path: read_chunks(path, chance.randint(1, 200)))
    count, split_count = scale_count(2000), 0
    for _ in range(count):
        text = make(chance)
        if chance.random() < 0.4:
            at = chance.randint(0, len(text))
            text = text[:at] + chance.choice(DAMAGE) + text[at + chance.choice([0, 1, 1000]) :]
        path.write_bytes(text.encode())
        found, by_engine = load(module, path)
        with monkeypatch.context() as python_only:
            for user in (text_tables, json_rows):
                python_only.setattr(user, "split_file", lambda *_: None)
            assert (found, False) == load(module, path), text
        split_count += by_engine
    assert count / 3 < split_count < count


def test_maps_with_many_names_are_not_split_into_columns(tmp_path: Path) -> None:
    path = tmp_path / "log.jsonl"
    path.write_text("".join(f'{{"balances": {{"a{number}": 1}}}}\n' for number in range(300)))
    rows = json_rows.load_rows(path)
    assert rows.columns[0].distinct.cells.split_fields() is None
    assert [header for header, _ in flatten_columns(rows.headers, rows.columns)] == ["balances"]
