"""Mappings are applied to batches of records, which the engine parses and stores. Neither may show."""

import json
import random

import pytest

from dscheck import Invoke, Op, Return
from dscheck._engine import RecordParser
from dscheck.histories.mappings import running
from dscheck.histories.python_objects import to_history
from dscheck.histories.sources.column import MISSING, Column

NUMBERS = [
    "0",
    "-0",
    "-0.0",
    "7",
    "1.50",
    "1e2",
    "1E-400",
    "0.1000000000000000000010",
    str(-(2**63)),
    "9" * 30,
]
STRINGS = ['""', r'"é\n\u00e9"', r'"\ud83d\ude00"']
NOT_STRICT = ["1e999", "NaN", r'"\ud800"', "01", "[1,]"]
LITERALS = [*NUMBERS, *STRINGS, *NOT_STRICT, "null", "true", "false", "[]", '[1.0,{"a":[null]}]', "{}"]


@pytest.fixture(autouse=True)
def small_batches(monkeypatch):
    monkeypatch.setattr(running, "_BATCH_RECORDS", 2)


def list_operations(function, count):
    history = to_history([{"n": n} for n in range(count)], mapping=function)
    return [history.operation(row) for row in range(len(history))]


def write_object(chance, depth):
    values = [
        write_object(chance, depth - 1) if depth and chance.random() < 0.2 else chance.choice(LITERALS)
        for _ in range(chance.randrange(4))
    ]
    return "{" + ", ".join(f'"{chance.choice("abcdé")}": {value}' for value in values) + "}"


def test_the_engine_parses_a_record_as_python_does_or_not_at_all():
    chance, parser = random.Random(0), RecordParser(json.loads)
    lines = [write_object(chance, 2) + chance.choice(["\n", "\r\n", "", "}", " {}"]) for _ in range(2000)]
    parsed = [(line, record) for line in lines if (record := parser.parse(line)) is not None]
    assert len(parsed) > 500
    for line, record in parsed:
        assert repr(record) == repr(json.loads(line))


def test_scalars_keep_their_types():
    cells = [1, True, "1", None, "", MISSING, -(2**63), "é", 1]
    assert [(type(cell), cell) for cell in Column.of_scalars(cells)] == [(type(cell), cell) for cell in cells]
    for cell in (1.0, 2**63, "\ud800", (1,), b""):
        assert Column.of_scalars([1, cell]) is None


def test_batches_may_have_different_types_and_roles():
    values = [1, "1", 1.5, True, None, (1, 2), 2**70, 1]

    def write(record):
        n = record["n"]
        return Op("put", values[n], process=0, key="x" if n < 4 else 7, outcome="fail" if n == 7 else None)

    operations = list_operations(write, len(values))
    assert repr([operation.argument for operation in operations]) == repr(values)
    assert [operation.key for operation in operations] == ["x"] * 4 + [7] * 4
    assert [operation.outcome for operation in operations] == ["ok"] * 7 + ["fail"]


def test_an_operation_may_be_completed_in_a_later_batch():
    def complete_late(record, notes):
        if record["n"] == 7:
            notes[2].result = 5
        operation = Op("get", result=1, process=0)
        return notes.setdefault(2, operation) if record["n"] == 2 else operation

    assert [one.result for one in list_operations(complete_late, 8)] == [1, 1, 5, 1, 1, 1, 1, 1]


def test_events_may_follow_batches_of_operations():
    def mix(record):
        if record["n"] < 4:
            return Op("put", record["n"], process=0)
        return Invoke("get", process=1) if record["n"] == 4 else Return(3, process=1)

    found = [(one.function, one.argument, one.result) for one in list_operations(mix, 6)]
    assert found == [*(("put", n, None) for n in range(4)), ("get", None, 3)]
