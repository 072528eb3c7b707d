"""The native JSON Lines format: results, processes, headers and the order of events."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.reading import read
from history_checker.rows import list_left_out

LINE = '{"process":0,"f":"write","argument":1,"call":1,"return":4}\n'


def read_jsonl(folder: Path, text: str) -> History:
    (folder / "run.jsonl").write_text(text, "utf-8")
    return read(folder / "run.jsonl")


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("function", "argument", "result"),
    [("add_and_get", "5", 5), ("zrank", "0", 0), ("acquire", "5", 5), ("zscore", "1", 1), ("mine", "7", 7)],
)
def test_result_that_happens_to_equal_the_argument_is_kept(
    function: str, argument: str, result: int, tmp_path: Path
) -> None:
    path = tmp_path / "one.jsonl"
    line = f'{{"process":0,"f":"{function}","argument":{argument},"result":{result},"call":0,"return":1}}'
    path.write_text(line, "utf-8")
    assert read(path).operation(0).result == result


@pytest.mark.sampled(5)
@pytest.mark.parametrize("function", ["write", "add", "enqueue", "push_back", "transfer"])
def test_update_that_echoes_its_argument_has_no_result(function: str, tmp_path: Path) -> None:
    path = tmp_path / "one.jsonl"
    path.write_text(
        f'{{"process":0,"f":"{function}","argument":5,"result":5,"call":0,"return":1}}\n', "utf-8"
    )
    assert read(path).operation(0).result is None


@pytest.mark.sampled(6)
@pytest.mark.parametrize("process", ["true", "null", "[1]", '{"$bytes":"00"}'])
def test_process_must_be_a_number_or_a_string(process: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="line 2: a process must be a number or a string, not"):
        read_jsonl(tmp_path, LINE + LINE.replace('"process":0', f'"process":{process}'))
    for valid in ("7", '"seven"', "7.5", "9" * 30):
        assert len(read_jsonl(tmp_path, LINE.replace('"process":0', f'"process":{valid}'))) == 1


def test_an_unknown_datatype_needs_a_model(tmp_path: Path) -> None:
    history = read_jsonl(tmp_path, '{"dscheck":1,"datatype":"regster"}\n' + LINE)
    with pytest.raises(
        HistoryError, match=r"unknown datatype 'regster' in the header.*did you mean register"
    ):
        verify(history)
    assert verify(history, model="register").datatype == "register"
    with pytest.raises(HistoryError, match="the built-in ones are register, cas-register"):
        verify(read_jsonl(tmp_path, '{"dscheck":1,"hints":{"datatype":"xyz"}}\n' + LINE))


@pytest.mark.parametrize("name", ["partail", "whole_final_read", "WHOLE_FINAL_READS", "oneNode"])
def test_a_misspelt_hint_is_an_error(name: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=rf"unknown hint '{name}'.*did you mean"):
        read_jsonl(tmp_path, f'{{"dscheck":1,"hints":{{"{name}":true}}}}\n' + LINE)


def test_other_hints_are_listed_unless_they_are_marked_as_the_users(tmp_path: Path) -> None:
    history = read_jsonl(tmp_path, '{"dscheck":1,"hints":{"of":1,"x-date":2,"warnings":["old"]}}\n' + LINE)
    assert list_left_out(history) == ["hint of (not used)"]
    assert history.account.assumptions == ("old",)


@pytest.mark.parametrize(
    ("first", "message"),
    [
        (
            '{"datatype":"queue"}',
            'datatype: this field is only allowed in the header; a header begins with "dscheck": 1',
        ),
        ('{"dscheck":1,"datatpye":"queue"}', "unknown header field 'datatpye'; did you mean datatype"),
        ('{"dscheck":true}', "unknown format version true"),
        ('{"dscheck":1,"exact":null}', "exact cannot be null"),
    ],
)
def test_invalid_header_is_rejected(first: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=message):
        read_jsonl(tmp_path, f"{first}\n{LINE}")


def format_event(kind: str, process: int, time: int) -> str:
    return f'{{"type":"{kind}","process":{process},"f":"read","time":{time}}}\n'


def test_order_option_is_suggested_only_if_it_would_help(tmp_path: Path) -> None:
    one_process = format_event("invoke", 0, 5) + format_event("ok", 0, 4)
    with pytest.raises(HistoryError, match=r"time runs backwards in process 0: 4, but its line 1 has 5$"):
        read_jsonl(tmp_path, one_process)
    later = format_event("invoke", 1, 9) + format_event("ok", 1, 10) + one_process
    with pytest.raises(HistoryError, match=r"time runs backwards in process 0: 4, but its line 3 has 5$"):
        read_jsonl(tmp_path, later)
    two_processes = format_event("invoke", 0, 5) + format_event("invoke", 1, 4)
    with pytest.raises(
        HistoryError, match='if the times are right, read with order="time"; if the lines are'
    ):
        read_jsonl(tmp_path, two_processes)
