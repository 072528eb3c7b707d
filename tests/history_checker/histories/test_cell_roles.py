"""A cell is parsed by its column's role, and a time by the unit that its digits show."""

from __future__ import annotations

import pytest

from dscheck.histories.errors import HistoryError
from history_checker.histories.test_cell_forms import read_rows
from history_checker.histories.test_tables import read_json_rows


def list_values(history) -> list[tuple]:
    operations = map(history.operation, range(len(history)))
    return [(operation.argument, operation.result) for operation in operations]


@pytest.mark.sampled(6)
@pytest.mark.parametrize(("digits", "nanoseconds"), [(10, 10**9), (13, 10**6), (16, 10**3), (19, 1), (5, 1)])
def test_the_digits_of_a_unix_time_give_its_unit(digits, nanoseconds, tmp_path):
    start = 17 * 10 ** (digits - 2)
    history = read_rows(tmp_path, f"1;put;a;1;{start};{start + 2}")
    assert (history.return_time - history.invoke_time).tolist() == [2 * nanoseconds]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("rows", "problem"),
    [
        (["1700000000;1700000001", "1700000002000;1700000003000"], "mixes seconds and milliseconds"),
        (["2024-03-05T00:00:00Z;2024-03-05T00:00:01Z", "5;6"], "mixes dates and numbers"),
        (["2024-03-05T00:00:00;2024-03-05T00:00:01Z"], "no time zone, but others do"),
        (["2024-03-05T00:00:00;1709596801000"], "no time zone, but others do"),
        (["0.0000000011;0.0000000012"], "round to the same nanosecond"),
    ],
)
def test_times_that_cannot_be_compared_are_refused(rows, problem, tmp_path):
    with pytest.raises(HistoryError, match=problem):
        read_rows(tmp_path, *(f"1;put;a;1;{times}" for times in rows))


@pytest.mark.parametrize(("begin", "commit", "difference"), [("1", "3", 2), ("1.25", "1.5", 250_000_000)])
def test_timestamps_of_a_database_keep_their_fractions(begin, commit, difference, tmp_path):
    header = "client;ops;start_ts;commit_ts"
    history = read_rows(tmp_path, f'1;[["w", "a", 1]];{begin};{commit}', header=header)
    assert (history.commit_stamp - history.begin_stamp).tolist() == [difference]


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("written", "returned", "values"),
    [
        ("1", "N/A", (1, None)),
        ("N/A", "N/A", ("N/A", "N/A")),
        ("1", "1.0", (1, 1)),
        ("True", "True", (True, True)),
        ("[1, 2]", "[1,2]", ((1, 2), (1, 2))),
    ],
)
def test_a_word_means_nil_only_if_nothing_writes_it(written, returned, values, tmp_path):
    rows = f"1;put;a;{written};;1;2", f"1;get;a;;{returned};3;4"
    (argument, _), (_, result) = list_values(
        read_rows(tmp_path, *rows, header="client;op;key;arg;result;start;end")
    )
    assert repr((argument, result)) == repr(values)


@pytest.mark.slow
@pytest.mark.parametrize(("other", "values"), [("2", [1.5, 2]), ("x", ["1,5", "x"])])
def test_a_decimal_comma_in_the_times_applies_to_values_unless_some_are_text(other, values, tmp_path):
    history = read_rows(tmp_path, "1;put;a;1,5;0,5;1,5", f"1;put;a;{other};2,5;3,5")
    assert [argument for argument, _ in list_values(history)] == values


@pytest.mark.slow
def test_events_are_paired_by_a_call_id_which_must_not_be_empty(tmp_path):
    rows = ["7;invoke;put;a;1;1", "07;invoke;get;a;;2", "07;ok;get;a;1;3", "7;ok;put;a;;4"]
    header = "request_id;type;op;key;value;time"
    assert list_values(read_rows(tmp_path, *rows, header=header)) == [(1, None), (None, 1)]
    with pytest.raises(HistoryError, match="the row has no call"):
        read_rows(tmp_path, *rows, ";invoke;get;a;;5", header=header)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("column", ["client", "request_id", "key"])
def test_an_id_must_not_be_both_a_number_and_a_string(column, tmp_path):
    row = {"client": 7, "request_id": 7, "op": "put", "key": 7, "value": 1}
    with pytest.raises(HistoryError, match="is a string, unlike the same cell on line 1"):
        read_json_rows(
            tmp_path, row | {"type": "invoke", "time": 1}, row | {"type": "ok", "time": 2, column: "7"}
        )
