"""The interpretation of status codes, error messages and unrelated columns in tables."""

import pytest

from dscheck import verify
from dscheck.histories.reading import read
from history_checker.histories.test_account import make_csv


@pytest.fixture
def verdict(tmp_path):
    def check(header, *rows, **options):
        (tmp_path / "run").write_text(make_csv(header, *rows))
        return str(verify(read(tmp_path / "run", **options)).verdict)

    return check


@pytest.mark.sampled(70, ci=2)
@pytest.mark.parametrize("columns", [None, "outcome=status"])
@pytest.mark.parametrize("status", ["failed", "error", "false"])
@pytest.mark.parametrize("header", ["error", "message", "x"])
@pytest.mark.parametrize(("key", "expected"), [("a", "undecided"), ("b", "holds")])
def test_failed_read_may_have_found_nothing(header, status, columns, key, expected, verdict):
    rows = ["put,a,1,ok,", "get,a,1,ok,", f"get,{key},,{status},key not found"]
    assert verdict(f"op,key,value,status,{header}", *rows, columns=columns) == expected


@pytest.mark.sampled(14)
@pytest.mark.parametrize(
    ("header", "success", "problem", "expected"),
    [
        ("error", "", "timeout waiting for ack", "holds"),
        ("message", "", "read timed out", "holds"),
        ("http_code", "200", "504", "holds"),
        ("grpc_code", "0", "4", "holds"),
        ("timed_out", "no", "yes", "holds"),
        ("error", "", "connection refused", "violated"),
        ("error", "", "lock wait timeout exceeded", "violated"),
        ("http_code", "200", "409", "violated"),
        ("bytes", "200", "504", "violated"),
    ],
)
def test_failed_write_that_timed_out_may_have_happened(header, success, problem, expected, verdict):
    rows = [f"put,a,1,ok,{success}", f"put,a,2,fail,{problem}", f"get,a,2,ok,{success}"]
    assert verdict(f"op,key,value,status,{header}", *rows) == expected


def test_transaction_with_one_timeout_may_have_happened(verdict, tmp_path):
    rows = "1,w,x,1,fail,\n1,w,y,1,fail,commit timed out\n2,r,x,1,ok,\n"
    (tmp_path / "run").write_text(f"txn,op,key,value,status,error\n{rows}")
    assert verify(tmp_path / "run")


def test_false_with_a_timeout_is_unknown(verdict):
    rows = ["put,a,1,true,", "put,a,2,false,read timed out", "get,a,2,true,"]
    assert verdict("op,key,value,success,message", *rows) == "holds"


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.parametrize(
    ("header", "success", "problem", "if_read"),
    [
        ("grpc_code", "0", "4", "holds"),
        ("grpc_code", "0", "9", "undecided"),
        ("errno", "0", "110", "holds"),
        ("errno", "0", "2013", "holds"),
        ("rc", "0", "-1", "undecided"),
        ("sqlstate", "00000", "40P01", "undecided"),
        ("state", "00000", "08006", "holds"),
        ("acked", "yes", "no", "undecided"),
        ("status", "STORED", "FAILURE", "undecided"),
    ],
)
def test_codes_are_outcomes(header, success, problem, if_read, is_named, verdict):
    rows = [f"put,a,1,{success}", f"put,a,2,{problem}"]
    options = {"columns": f"outcome={header}"} if is_named else {}
    verdicts = [
        verdict(f"op,key,value,{header}", *rows, f"get,a,{n},{success}", **options) for n in (1, 2, 3)
    ]
    assert verdicts == ["holds", if_read, "violated"]


@pytest.mark.sampled(14)
@pytest.mark.parametrize("function", ["get", "fetch"])
@pytest.mark.parametrize(
    "column", ["rc=0", "failed=0", "failed=no", "exit_code=0", "code=0", "sqlstate=00000", "acked=yes"]
)
def test_column_with_only_successes_does_not_affect_the_verdict(column, function, verdict):
    header, word = column.split("=")
    rows = [f"put,a,1,,{word}", f"{function},a,,1,{word}"]
    assert verdict(f"op,key,input,output,{header}", *rows) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("header", ["bytes", "response_size", "latency", "attempt", "bytes_written"])
def test_measure_is_not_an_outcome(header, verdict):
    rows = ["put,a,1,200,404", "put,a,2,200,200", "get,a,1,200,500"]
    assert verdict(f"op,key,value,status,{header}", *rows) == "violated"


@pytest.mark.sampled(6)
@pytest.mark.parametrize("header", ["node", "attempt", "region", "server.port"])
def test_location_column_is_not_mistaken_for_the_key(header, verdict):
    assert (
        verdict(f"op,value,{header}", "enqueue,1,7", "enqueue,2,8", "dequeue,1,7", "dequeue,2,8") == "holds"
    )


@pytest.mark.slow
def test_column_that_would_be_refused_is_not_advised(tmp_path):
    (tmp_path / "run").write_text(
        make_csv("op,key,value,state", "put,a,1,fine", "put,a,2,odd", "get,a,1,fine")
    )
    [doubt] = verify(tmp_path / "run").account.doubts
    assert 'columns="outcome=" if' in str(doubt)
    assert "outcome=state" not in str(doubt)


@pytest.mark.slow
@pytest.mark.parametrize(("last", "exit_code"), [("", 3), ("1", 0)])
def test_a_dequeue_whose_connection_was_refused_does_not_explain_a_lost_element(tmp_path, last, exit_code):
    rows = ["a,enqueue,1,,1,2", "b,dequeue,,connection refused,3,4", f"a,dequeue,{last},,5,6"]
    (tmp_path / "run.csv").write_text("\n".join(["client,op,value,error,start,end", *rows]))
    assert verify(tmp_path / "run.csv").exit_code == exit_code


def test_a_cas_whose_connection_was_refused_says_nothing_about_the_value(tmp_path):
    rows = ["a,write,1,,1,2", 'b,cas,"[1,2]",connection refused,3,4', "a,read,1,,5,6"]
    (tmp_path / "run.csv").write_text("\n".join(["client,op,value,error,start,end", *rows]))
    assert verify(tmp_path / "run.csv")


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("rows", "columns", "expected"),
    [
        (["get,a,ConnectException", "get,a,1"], None, "undecided"),
        (["get,a,ConnectException", "get,a,1"], "outcome=", "violated"),
        (["get,a,ConnectException", "get,a,2"], None, "violated"),
        (["put,a,error", "get,a,error"], None, "holds"),
        (["put,a,error", "put,a,2", "get,a,error"], None, "violated"),
    ],
)
def test_error_in_place_of_a_result(rows, columns, expected, verdict):
    assert verdict("op,key,value", "put,a,1", *rows, columns=columns) == expected


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("element", "expected"), [(1, "violated"), (2, "holds")])
def test_contains_that_found_nothing_returned_false(element, expected, verdict):
    rows = ["add,1,,200", "contains,1,true,200", f"contains,{element},,404"]
    assert verdict("op,argument,result,status", *rows) == expected
