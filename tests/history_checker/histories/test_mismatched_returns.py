"""Returns that contradict their calls, and returns that only omit cells or acknowledge the call."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError

HEADER = "type;op;key;value"
ECHOES = "invoke;put;x;7 ok;;;7 " * 4
READ = "invoke;get;x; ok;get;x;5"


def write_table(folder: Path, rows: str, header: str = HEADER) -> Path:
    path = folder / "run.csv"
    path.write_text(f"client;{header}\n" + "".join(f"1;{row}\n" for row in rows.split()))
    return path


def write_events(path: Path, *calls: tuple[str, object, object]) -> Path:
    line = {
        ".edn": "{:process 0, :type :%s, :f :%s, :value %s}\n",
        ".jsonl": '{"process": 0, "type": "%s", "f": "%s", "value": %s}\n',
    }[path.suffix]
    text = "".join(
        line % ("invoke", function, json.dumps(argument)) + line % ("ok", function, json.dumps(result))
        for function, argument, result in calls
    )
    path.write_text(text.replace("null", "nil") if path.suffix == ".edn" else text)
    return path


@pytest.mark.parametrize(
    ("rows", "header", "problem"),
    [
        ("invoke;put;x;5 ok;put;y;5", HEADER, "another key"),
        ("invoke;put;x;5 fail;put;y;", HEADER, "another key"),
        ("invoke;get;x; ok;;y;5", HEADER, "another key"),
        ("invoke;put;;5 ok;put;x;5 invoke;get;; ok;get;y;5", HEADER, "another key"),
        ("invoke;put;x;5 ok;get;x;5", HEADER, "pending operation is put"),
        (f"invoke;put;x;5 ok;put;x;6 {ECHOES}", HEADER, "another value"),
        (f"invoke;put;x;5 ok;;;1 {ECHOES}", HEADER, "another value"),
        ("invoke;enqueue;x;a ok;enqueue;x;b " + ECHOES.replace("put", "enqueue"), HEADER, "another value"),
        ("invoke;put;x;5; ok;put;x;6;", "type;op;key;argument;result", "another argument"),
        (
            "invoke;put;x;5; ok;put;x;6; " + ECHOES.replace("7", "7;"),
            "type;op;key;value;result",
            "another value",
        ),
    ],
)
def test_a_table_with_a_changed_cell_is_refused(rows: str, header: str, problem: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=f"line 3: .*{problem}"):
        verify(write_table(tmp_path, rows, header))


@pytest.mark.parametrize(
    "rows",
    [
        *(
            f"invoke;put;x;5 ok;{cells} {READ}"
            for cells in ("put;x;5", ";;", ";-;-", ";NA;5.0", ";;OK", ";;1", ";;71")
        ),
        f"invoke;put;x;5 info;put;x;timeout {READ}",
        f"invoke;put;x;4 ok;put;x; invoke;put;x;5 ok;put;x;4 {READ}",  # previous values
        f"invoke;put;x;4 ok;put;x;71 invoke;put;x;5 ok;put;x;72 {READ}",  # revisions
        f"invoke;put;x;5 ok;;; invoke;cas;x;[4,6] ok;cas;x;false {READ}",
        "invoke;put;;5 ok;put;x;5 invoke;get;; ok;get;x;5",
        "invoke;put;3;5 ok;put;0;0 invoke;get;3; ok;get;0;5",
    ],
)
def test_a_correct_table_holds(rows: str, tmp_path: Path) -> None:
    assert verify(write_table(tmp_path, rows)).verdict is Verdict.HOLDS


def test_the_value_of_a_return_is_its_result(tmp_path: Path) -> None:
    rows = f"invoke;put;x;4 ok;;; invoke;cas;x;[4,5] ok;cas;x;false {READ}"
    assert verify(write_table(tmp_path, rows)).verdict is Verdict.VIOLATED


def test_a_pair_with_another_key_is_refused(tmp_path: Path) -> None:
    for write, read in [([2, 5], [1, 5]), ([1, 5], [2, 5])]:
        with pytest.raises(HistoryError, match="another key"):
            verify(write_events(tmp_path / "run.edn", ("write", [1, 5], write), ("read", [1, None], read)))


@pytest.mark.parametrize("name", ["run.edn", "run.jsonl"])
def test_a_changed_value_among_repeated_ones_is_undecided(name: str, tmp_path: Path) -> None:
    def check(*results: int | None) -> Verdict:
        writes = [("write", value, result) for value, result in zip((1, 2, 3, 4, 5), results, strict=True)]
        return verify(write_events(tmp_path / name, *writes, ("read", None, 5))).verdict

    assert check(1, 2, 3, 4, 6) is Verdict.UNDECIDED
    assert check(1, 2, 3, 4, 5) is check(None, 1, 2, 3, 4) is check(1, 2, 3, 7, 8) is Verdict.HOLDS


@pytest.mark.parametrize(
    "cells",
    [
        '[["r","x",null]];[["r","x",null]]',
        '[["w","x",1],["r","x",null]];[["w","x",1],["r","x",1]]',
        '[["w","x",1],["w","y",1]];[["w","x",1]]',
    ],
)
def test_steps_are_not_taken_for_read_values(cells: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=r"line 2: txn returned steps.*micro"):
        verify(write_table(tmp_path, f"txn;{cells};1;2", "op;argument;result;start;end"))


def test_a_transaction_without_reads_may_repeat_its_steps(tmp_path: Path) -> None:
    rows = 'txn;[["w","x",1]];[["w","x",1]];1;2 txn;[["r","x",null]];[1];3;4'
    assert verify(write_table(tmp_path, rows, "op;argument;result;start;end")).verdict is Verdict.HOLDS


INVOKED = '[["w","x",1],["w","y",1],["r","x",null]]'
COMPLETED = INVOKED.replace("null", "1")


@pytest.mark.parametrize("column", ["argument", "value", "result"])
def test_a_write_that_only_another_column_lists_is_refused(column: str, tmp_path: Path) -> None:
    row = f'txn;{INVOKED};[["w","x",1],["r","x",1]];1;2'
    with pytest.raises(HistoryError, match=r"line 2: .*step 2"):
        verify(write_table(tmp_path, row, f"op;{column};micro;start;end"))


@pytest.mark.parametrize("column", ["value", "result"])
def test_a_read_value_that_only_another_column_has_is_refused(column: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=r"line 2: .*step 3"):
        verify(write_table(tmp_path, f"txn;{COMPLETED};{INVOKED};1;2", f"op;{column};micro;start;end"))


@pytest.mark.parametrize("column", ["argument", "value", "result"])
@pytest.mark.parametrize("cell", [INVOKED, COMPLETED, "", "[1]", "[[1,2,3]]"])
def test_other_columns_may_repeat_the_steps(column: str, cell: str, tmp_path: Path) -> None:
    rows = f"txn;ok;{cell};{COMPLETED};1;2 txn;fail;{INVOKED};[];3;4"
    assert verify(write_table(tmp_path, rows, f"op;status;{column};micro;start;end")).verdict is Verdict.HOLDS
