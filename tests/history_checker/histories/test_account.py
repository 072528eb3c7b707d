"""Readers report what they guessed and left out, and no guess decides a verdict."""

import json

import pytest

from dscheck import verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.reading import read
from history_checker.histories.test_spans import GET, PUT, export, span
from support.command import dscheck


@pytest.fixture
def save_file(tmp_path):
    def save(text, name="run"):
        (tmp_path / name).write_text(text)
        return tmp_path / name

    return save


def make_csv(header, *rows):
    """Return CSV text whose rows are sequential in time, each with its own client."""
    lines = (f"c{index},{10 * index},{10 * index + 5},{row}\n" for index, row in enumerate(rows))
    return f"client,start_ms,end_ms,{header}\n{''.join(lines)}"


def get_verdict(path, **options):
    return str(verify(read(path, **options)).verdict)


@pytest.mark.slow
def test_unrelated_column_of_bits_is_listed_and_not_used(save_file):
    run = dscheck("verify", save_file(make_csv("op,key,value,node", "put,a,1,0", "put,a,2,0", "get,a,1,1")))
    assert run.exit_code == 1
    assert "process=client, invoked=start_ms, returned=end_ms, function=op, key=key" in run.output
    assert "\n  left out  column node (not used)\n" in run.output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("column", "rows", "expected"),
    [
        ("status", ["put,a,1,200", "get,a,1,200", "get,a,,404"], "violated"),
        ("status", ["put,a,1,200", "get,b,Not Found,404", "get,a,1,200"], "holds"),
        ("status", ["put,a,1,200", "delete,a,,404", "get,a,,404"], "violated"),
        ("status", ["put,a,1,200", "put,a,2,409", "get,a,1,200"], "holds"),
        ("status", ["put,a,1,200", "put,a,2,412", "get,a,2,200"], "undecided"),
        ("status", ["put,a,1,200", "put,a,2,503", "get,a,2,200"], "holds"),
        ("status", ["put,a,1,200", "put,a,2,202", "get,a,1,200"], "undecided"),
        ("status", ["put,a,1,0", "put,a,2,0", "get,a,,1", "get,a,1,0"], "violated"),
        ("status", ["put,a,1,1", "put,a,2,0", "get,a,1,1"], "holds"),
        ("error", ["put,a,1,", "get,a,1,", "get,a,,key not found"], "undecided"),
        ("error", ["put,a,1,", "get,a,1,", "get,b,,key not found"], "holds"),
        ("health", ["put,a,1,ok", "get,a,1,ok", "get,a,7,error"], "undecided"),
        ("health", ["put,a,1,ok", "get,a,1,ok", "get,a,1,error"], "holds"),
        ("status", ["put,a,1,200", "delete,a,,404"], "violated"),
        ("status", ["put,a,1,200", "delete,b,Not Found,404", "get,a,1,200"], "holds"),
        ("status", ["get,a,-,200", "put,a,1,200", "get,a,1,200"], "holds"),
        ("found", ["put,a,1,", "get,b,0,false", "get,a,1,true"], "undecided"),
        ("sqlstate", ["put,a,1,00000", "put,a,2,40001", "get,a,1,00000"], "holds"),
    ],
)
def test_ambiguous_status_holds_only_under_every_reading(column, rows, expected, save_file):
    assert get_verdict(save_file(make_csv(f"op,key,value,{column}", *rows))) == expected


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("key", "expected"), [("k", "violated"), ("j", "holds")])
def test_delete_that_found_nothing_is_checked_among_events(key, expected, save_file):
    rows = f"call,a,put,k,1,\nreturn,a,put,k,,200\ncall,a,delete,{key},,\nreturn,a,,,,404\n"
    assert get_verdict(save_file(f"type,client,op,key,value,status\n{rows}")) == expected


@pytest.mark.slow
def test_empty_role_declares_that_no_column_has_it(save_file):
    path = save_file(make_csv("op,key,value,health", "put,a,1,ok", "get,a,1,ok", "get,a,7,error"))
    assert "--columns outcome= if" in dscheck("verify", path).output
    assert dscheck("verify", path, "--columns", "outcome=").exit_code == 1
    assert dscheck("verify", path, "--columns", "outcome=health").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "message", "columns"),
    [
        (make_csv("op,value,reg", "write,1,x", "write,2,y", "read,1,x"), "'reg' may be the key", "key=reg"),
        (make_csv("op,key,value,bucket", "put,a,1,p", "get,a,1,q"), "a part of the key", "key=key"),
        (make_csv("op,key,value,xid", "w,a,1,7", "r,a,1,7"), "may be the transaction", "transaction="),
        (make_csv("op,key,value", "put,,1", "get,a,"), "line 2: the row has no key", "key=key"),
        (
            make_csv("op,value,result", "write,1,OK", "read,,TIMEOUT", "read,1,"),
            "returns only one value",
            "outcome=result",
        ),
        (make_csv("op,value,status", "write,1,0", "write,2,1"), "either 0 or 1", "outcome="),
        (
            "tid,op,key,value\n1,w,x,1\n2,r,x,1\n2,w,x,2\n1,r,x,2\n",
            "a thread or a transaction",
            "process=tid",
        ),
    ],
)
def test_column_that_may_change_the_verdict_is_refused_until_named(text, message, columns, save_file):
    with pytest.raises(HistoryError, match=message):
        read(save_file(text))
    result = verify(save_file(text), columns=columns, allow_vacuous=True)
    assert result
    assert all(doubt.is_vacuity for doubt in result.account.doubts)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "role"),
    [(("write,1,x", "write,2,y", "read,1,x", "read,2,y"), "key"), (("write,1,", "read,,1"), "result")],
)
def test_column_whose_data_suggest_a_role_leaves_no_verdict_until_named(rows, role, save_file):
    path = save_file(make_csv("op,value,z", *rows))
    result = verify(path)
    assert (str(result.verdict), "column z" in result.sentence()) == ("undecided", True)
    assert get_verdict(path, columns=f"{role}=z") == "holds"


@pytest.mark.slow
def test_unrecognised_times_make_the_verdict_undecided(save_file):
    path = save_file("n,client,op,value,t0,t1\n2,a,write,1,10,20\n3,b,read,,30,40\n")
    assert all(word in str(verify(path).account.doubts[0]) for word in ("t0", 'columns="invoked='))
    assert (get_verdict(path), get_verdict(path, columns="invoked=t0,returned=t1")) == (
        "undecided",
        "violated",
    )


@pytest.mark.slow
def test_rows_of_transactions_keep_their_times(save_file):
    text = "txn_id,client,op,key,value,start_ms,end_ms\n1,a,write,x,1,10,20\n1,a,write,y,1,21,{}\n"
    text += "2,b,read,x,,50,60\n"
    assert [get_verdict(save_file(text.format(end))) for end in (30, 55)] == ["violated", "holds"]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("header", ["request_id", "response_ms", "input_size"])
def test_extra_column_is_not_a_misspelling(header, save_file):
    assert get_verdict(save_file(make_csv(f"op,key,value,{header}", "put,a,1,7", "get,a,1,8"))) == "holds"


def test_pandas_floats_equal_integers_unless_both_were_written(save_file):
    assert get_verdict(save_file(make_csv("op,value", "read,NaN", "write,1", "read,1.0"))) == "holds"
    assert get_verdict(save_file(make_csv("op,value", "write,1.0", "write,1", "read,1.0"))) == "violated"


def test_times_that_a_spreadsheet_rounded_are_refused(save_file):
    with pytest.raises(HistoryError, match=r"line 2: start: .* has lost its precision"):
        read(save_file("client,op,value,start,end\na,write,1,1.70963E+12,1.70963E+12\n"))


def test_every_dropped_row_is_counted(save_file):
    put = {"client": "a", "op": "put", "key": "k", "value": 1}
    rows = [{"msg": "listening"}, put, {"action": "put", "item": "k"}, {"msg": "bye"}]
    history = read(save_file("\n".join(map(json.dumps, rows)) + '\n{"cli'), truncated=True)
    left_out = [omission for omission in history.account.left_out if "row" in omission.what]
    assert [(omission.count, omission.may_hide_violation) for omission in left_out] == [
        (2, False),
        (1, True),
        (1, False),
    ]
    assert len(history) == 1


def format_events(*calls):
    return "".join(
        f"{{:process 0, :type :{kind}, :f :{function}, :value {value}, :node 1}}\n"
        for function, *values in calls
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "calls",
    [
        [("write", "[0 1]", "[0 1]"), ("cas", "[0 [1 2]]", "[0 [1 2]]")],
        [("enqueue", "[0 1]", "[0 1]"), ("enqueue", "[1 2]", "[1 2]"), ("dequeue", "[1 nil]", "[1 2]")],
    ],
)
def test_jepsen_pairs_are_recognised_without_reads(calls, save_file):
    result = verify(save_file(format_events(*calls)))
    assert str(result.verdict) == "holds"
    assert "value=[key value]" in map(str, result.account.guesses)
    assert list(map(str, result.account.left_out)) == ["field node (not used)"]


@pytest.mark.slow
def test_skipped_log_lines_are_counted_and_unparsed_operations_make_it_undecided(save_file):
    text = "INFO jepsen.core: starting\n  at a.b\nINFO jepsen.util: :nemesis\t:info\t:start\tnil\n"
    text += "INFO jepsen.util: 0\t:invoke\t:write\t1\nINFO jepsen.util: 0\t:ok\t:write\t1\n"
    text += "INFO jepsen.util: 0\t:invoke\t:read\tnil\nINFO jepsen.util: 0\t:ok\t:read\t1\n"
    result = verify(save_file(text))
    assert list(map(str, result.account.left_out)) == [
        "2 lines (other loggers, or the rest of an error)",
        "1 event (from the nemesis)",
    ]
    assert str(result.verdict) == "holds"
    assert get_verdict(save_file(text + "INFO my.client: 1\t:ok\t:read\t7\n")) == "undecided"


def test_aborted_reads_of_plume_are_counted(save_file):
    account = read(save_file("w(1,1,0,0)\nr(1,1,1,-1)\nr(1,0,1,-1)\nr(2,0,1,1)\n")).account
    assert dict(account.rows()) == {"read as": "initial=0", "left out": "2 reads (aborted)"}


def test_empty_array_of_a_span_is_an_empty_list(tmp_path):
    read_span = span("a", "", (0, 1), op="read")
    read_span["attributes"].append({"key": "result", "value": {"arrayValue": {}}})
    assert export(tmp_path, read_span).operation(0).result == ()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("state", "expected"), [("ot=th:8", "undecided"), ("ot=th:0", "violated")])
def test_sampled_spans_are_undecided(state, expected, tmp_path):
    spans = span("a", "", (0, 1), **PUT), span("b", "", (2, 3), **GET, app__value=8)
    result = verify(export(tmp_path, *(entry | {"traceState": state} for entry in spans)))
    assert str(result.verdict) == expected
    assert ("sampling" in result.sentence()) is (expected == "undecided")


@pytest.mark.slow
def test_convert_keeps_a_caveat_or_reports_its_loss(save_file, tmp_path):
    path = save_file(make_csv("op,key,value,status", "put,a,1,200", "put,a,2,409", "get,a,2,200"))
    assert dscheck("convert", path, tmp_path / "run.jsonl").exit_code == 0
    assert get_verdict(tmp_path / "run.jsonl") == "undecided"
    refused = dscheck("convert", path, tmp_path / "run.csv")
    assert (refused.exit_code, "would lose the caveat that" in refused.output) == (4, True)
    assert "lost: the caveat that" in dscheck("convert", path, tmp_path / "run.csv", "--lossy").output


def test_table_describes_its_roles_and_cautious_outcomes(tmp_path):
    rows = Table.from_columns(
        tmp_path, "csv", ["op", "status"], [["put"] * 3, ["200", "409", "aborted"]], [2, 3, 4], {}
    )
    assert rows.roles.describe({"function"}) == "op as function"
    assert rows.outcomes() == [OK, INFO, FAIL]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("outcome", ["ok", "info"])
def test_a_client_whose_name_ends_in_nemesis_is_a_client(outcome, save_file):
    events = [
        ("clock-nemesis", "info", "bump", None),
        ("dr-nemesis", "invoke", "write", 1),
        ("dr-nemesis", outcome, "write", 1),
        ("ann", "invoke", "read", None),
        ("ann", "ok", "read", 1),
    ]
    lines = (json.dumps(dict(zip(("process", "type", "f", "value"), event, strict=True))) for event in events)
    result = verify(save_file("\n".join(lines) + "\n"))
    assert (str(result.verdict), len(result.history)) == ("holds", 2)
