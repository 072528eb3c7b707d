"""Tables with conditions, versions, expiry, listings and watches are read as a `versioned-kv`."""

from __future__ import annotations

import json
import pickle
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from dscheck import DscheckError, Verdict, read, verify
from dscheck.histories.history import select_rows
from dscheck.histories.writing import write

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
TWO_CREATES = ("value,if_none_match,status", "put,k,1,*,200 put,k,2,*,200 get,k,2,,200")

TWINS = {
    "if-none-match": ("value,if_none_match,status", "PUT,k,a,*,200 PUT,k,b,*,? GET,j,,,404", "412", "200"),
    "refusal": ("value,if_none_match,status", "PUT,k,a,*,? PUT,j,b,*,200 GET,j,b,,200", "429", "412"),
    "quoted": (
        "value,If-Match,ETag,status",
        'put,k,a,,e1,200 put,k,b,"""e1""",e2,200 put,k,c,?,,412',
        "e1",
        "e2",
    ),
    "placeholder": (
        "value,if_match,etag,status",
        "put,k,a,-,e1,200 get,k,a,-,N/A,200 put,k,b,e1,e2,200 put,k,c,?,-,412",
        "e1",
        "e2",
    ),
    "if-match-404": (
        "value,if_match,etag,status",
        "put,k,a,,e1,200 put,?,b,e1,,404 get,k,a,,e1,200",
        "j",
        "k",
    ),
    "304": ("value,if_none_match,etag,status", "put,k,a,,e1,200 put,k,b,,e2,200 get,k,,?,,304", "e2", "e1"),
    "no-values": ("etag,status", "PutObject,k,e1,200 PutObject,k,e2,200 GetObject,k,?,200", "e2", "e1"),
    "error": ("value,nx,error", "put,k,a,1, put,?,b,1,ConditionalCheckFailedException get,k,a,,", "k", "j"),
    "nil": ("value,nx,result", "set,k,a,NX,OK set,k,b,NX,? get,j,,,", "", "OK"),
    "nil-status": ("value,nx,reply", "SET,k,a,true,OK SET,?,b,true,nil SET,i,c,true,OK", "k", "j"),
    "unread-body": (
        "body,if_none_match,status",
        "PutObject,k,a,*,200 PutObject,k,b,*,? GetObject,j,,,404",
        "412",
        "200",
    ),
    "ok-status": ("value,nx,reply", "SET,k,a,true,OK SET,k,b,true,? SET,j,c,true,OK", "nil", "OK"),
    "xx": ("value,xx,result", "set,k,a,false,OK set,?,b,true,OK get,i,,false,", "k", "j"),
    "applied": ("value,create_only,applied,error", "put,k,a,1,true, put,?,b,1,false, get,k,a,,,", "k", "j"),
    "body": ("body,etag", "put,k,a,e1 put,k,b,e2 get,k,?", "b,e2", "a,e1"),
    "persist": ("value,ex,reply", "SET,k,a,15,OK PERSIST,k,,,? PERSIST,k,,,0 GET,k,,,a", "1", "0"),
    "inferred-outcome": ("value,ttl_s,code", "set,k,a,?,200 get,k,a,,200 get,k,,,404", "15", "60"),
    "setnx": ("value,result", "SETNX,k,a,1 SETNX,k,b,?", "0", "1"),
    "expected": ("value,expected,result", "cas,k,a,,true cas,k,b,a,true cas,k,c,a,?", "false", "true"),
    "pairs": ("value,result,etag", 'put,k,1,,e1 cas,k,"[1,2]",true,e2 cas,k,"[?,3]",false,', "1", "2"),
    "zero": ("value,expected_revision,result", "put,k,a,0,true put,k,b,0,?", "false", "true"),
    "version": ("value,version", "put,k,a,1 put,j,a,1 put,k,b,2 put,k,a,3 get,k,a,?", "3", "1"),
    "restart": ("value,version", "put,k,a,1 put,k,b,2 del,k,, put,k,c,1 get,k,?,1", "c", "a"),
    "mod_revision": ("value,mod_revision", "put,k,a,5 put,j,b,? get,k,a,5", "6", "4"),
    "store": ("value,revision", "put,k,a,5 put,j,b,6 get,k,a,6 put,j,c,7 get,i,,7 get,k,a,?", "7", "6"),
    "etcd": (
        "value,revision,mod_revision,create_revision,version",
        "put,k,a,5,,, put,k,b,6,,, get,k,b,6,6,5,?",
        "2",
        "1",
    ),
    "previous": ("value,prev_value", "put,k,a, put,k,b,a put,k,c,?", "b", "a"),
    "count": ("value,deleted_count", "put,k,a, del,k,,1 del,k,,?", "0", "1"),
    "delete-404": ("value,etag,status", "put,k,a,e1,200 get,k,a,e1,200 delete,?,,,404", "j", "k"),
    "prefix-delete": ("value,prefix,deleted", "put,ka,a,, put,kb,a,, del,,,k,?", "2", "3"),
    "head": ("value,status", "put,k,a,200 HEAD,k,,?", "200", "404"),
    "exists": ("value", "set,k,a EXISTS,k,?", "1", "0"),
    "early": ("value,ttl_seconds", "set,k,a,? get,k,a, get,k,,", "15", "60"),
    "late": ("value,ex,px", "set,j,a,1, set,k,a,,? get,k,a,,", "15000", "500"),
    "duration": ("value,ttl", "set,k,a,? get,k,a,", "1m", "1.5s"),
    "expire": ("value,ttl,result", "SETEX,k,a,15,OK EXPIRE,k,,?,1 GET,k,,,a", "60", "1"),
    "lease": ("value,lease,ttl_s", "grant,,,7,99 put,k,a,7, get,k,a,, revoke,,true,7, get,k,?,,", "", "a"),
    "list": ("value,prefix,limit,keys", 'put,ka,1,,, put,kb,2,,, put,j,3,,, list,,,k,1,["?"]', "ka", "kb"),
    "list-result": ("value", "put,k,1 list,,?", '["k"]', "[]"),
    "watch": ("value,revision", "put,k,a,5 put,k,b,6 put,k,c,7 watch,k,a,5 watch,k,?", "b,6", "c,7"),
    "one-revision": (
        "value,mod_revision,prefix,type",
        "put,ka,a,5,, put,kb,b,6,, del,,,,k, watch,kb,b,6,k,PUT watch,ka,,7,k,DELETE watch,kb,,?,k,DELETE",
        "7",
        "8",
    ),
}
"""The columns after the key, the rows, and what `?` is in the correct and in the buggy log."""


def write_table(folder: Path, header: str, rows: str, name: str = "run.csv", first: int = 1) -> Path:
    """Write the calls of one client, 10 seconds apart."""
    lines = [f"c,{row},{at}0000,{at}0005" for at, row in enumerate(rows.split(), first)]
    (folder / name).write_text("\n".join([f"client,op,key,{header},start_ms,end_ms", *lines]) + "\n")
    return folder / name


@pytest.mark.slow
@pytest.mark.parametrize("name", TWINS)
def test_twins_have_their_verdicts_also_after_conversion(name: str, tmp_path: Path) -> None:
    header, rows, correct, buggy = TWINS[name]
    for cell, verdict in ((correct, HOLDS), (buggy, VIOLATED)):
        history = read(write_table(tmp_path, header, rows.replace("?", cell)))
        assert write(history, tmp_path / "run.jsonl") == []
        for result in (verify(history), verify(tmp_path / "run.jsonl")):
            assert (result.datatype, result.verdict) == ("versioned-kv", verdict), str(result)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("header", "rows"),
    [
        ("value,version", "put,k,a,3 put,k,b,3 get,k,b,3"),
        ("value,version", "put,k,a,1.2.0 put,k,b,1.2.0 get,k,b,1.3.0"),
        ("value,app.version", "put,k,a,1 put,k,b,2 get,k,b,2"),
        ("value,version", "put,k,a,0 get,k,a,1 put,k,b,1 get,k,b,2"),
        ("value,revision", "put,k,a,1 put,k,b,2 put,k,c,3 get,k,c,4"),
        ("value,revision", "put,k,a,7 put,j,b,8 get,i,,8 get,j,b,7"),
        ("value,etag", "put,k,a,W/e put,k,b,W/e get,k,b,W/e"),
        ("value,ttl", "put,k,a,5000 get,k,a, get,k,,"),
        ("value,ttl_s", "put,k,a,15 get,k,a,15 get,k,a,15"),
        ("value,nx,result", "put,k,a,1,true get,k,a,,"),
        ("value,lease", "put,k,a,30 get,k,a,"),
        ("value,expected", "put,k,a, get,k,a,a"),
        ("value,expected", "put,k,a,a put,k,b,b get,k,b,"),
        ("value,nx,result", "put,k,a,1,0 get,k,,,a"),
    ],
)
def test_an_uncertain_column_is_not_used(header: str, rows: str, tmp_path: Path) -> None:
    result = verify(write_table(tmp_path, header, rows))
    assert result.datatype == "kv"
    assert result.verdict is not VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "rows", "columns", "verdict"),
    [
        ("value,version", "put,k,a,7 get,k,a,7 put,k,b,5", "mod_revision=version", VIOLATED),
        ("value,version", "put,k,a,7 get,k,a,7 put,k,b,5", "version=version", HOLDS),
        ("value,ttl", "put,k,a,15 get,k,a, get,k,,", "ttl=ttl:s", HOLDS),
        ("value,nx", "put,k,a,true put,k,b,true get,k,a,", "if_absent=nx", VIOLATED),
        ("value,etag", "put,k,a,x put,k,b,x get,k,b,x", "version=etag", VIOLATED),
        ("value,c7", "put,k,a,true put,k,b,true get,k,b,", "if_absent=c7", VIOLATED),
        ("value,prev", "put,k,a, put,k,b,a put,k,c,", "previous=prev", VIOLATED),
        ("value,prev", "put,k,a, put,j,b,a put,k,c,b get,k,c,", "previous=prev", VIOLATED),
        ("value,etag", "put,k,a,e1 get,k,a,e1 get,k,a,e1-gzip", "version=etag", VIOLATED),
        (
            "value,if_match,etag,status",
            "put,k,a,,e1,200 get,k,a,,e1-gzip,200 put,k,b,e1-gzip,e2,200 get,k,b,,e2,200",
            "version=etag",
            VIOLATED,
        ),
        ("value,rows_affected", "put,k,a,0 get,k,a,0 del,k,,0 get,k,,0", "count=rows_affected", VIOLATED),
        (
            "value,result,etag",
            "put,k,0,,e1 get,k,,0,e1 del,k,,0, put,k,1,,e2 del,k,,1,",
            "result=result,count=result",
            VIOLATED,
        ),
        ("value,result", "SET,k,a,OK GET,k,,a DEL,k,,1 DEL,k,,1", "result=result,count=result", VIOLATED),
    ],
)
def test_naming_a_column_decides(
    header: str, rows: str, columns: str, verdict: Verdict, tmp_path: Path
) -> None:
    path = write_table(tmp_path, header, rows)
    assert (verify(path).verdict, verify(path, columns=columns).verdict) == (UNDECIDED, verdict)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("header", "rows", "options", "message"),
    [
        ("value", "SETEX,k,a get,k,a", {}, "line 2: the row has no time to live"),
        ("value", "put,k,a list,k,[]", {}, "line 3: the listing has a key.*prefix=key"),
        ("value,n", "put,k,a,x", {"columns": "revision=n"}, "line 2: n: 'x' is not a whole number"),
        ("value,n", "inc,k,1,1", {"columns": "revision=n"}, "'inc' is no command"),
        ("body,etag,status", "PutObject,k,a,e,200 GetObject,k,,e,200", {}, "no column is the value"),
        ("body,etag,status", "put,k,a,e,200 head,k,,e,200", {}, "no column is the value"),
        ("value,expected", "put,k,a, cas,k,b,a", {"model": "kv"}, "kv would misread"),
    ],
)
def test_errors(header: str, rows: str, options: dict[str, Any], message: str, tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match=message):
        verify(write_table(tmp_path, header, rows), **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        {"model": "kv"},
        {"consistency": ["sequential"]},
        {"initial": 0},
        {"ignore": "if_none_match"},
        {"columns": "if_none_match="},
    ],
)
def test_the_plain_reading_remains(options: dict[str, Any], tmp_path: Path) -> None:
    assert verify(write_table(tmp_path, *TWO_CREATES), **options).datatype == "kv"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "rows", "verdict"),
    [
        ("mode", "put,k,a,e1,x get,k,a,e1,", UNDECIDED),
        ("mode", "put,k,a,e1, put,k,b,e2,x get,k,a,e1,", UNDECIDED),
        ("mode", "put,j,a,e1,x put,k,a,e1, put,k,b,e2, get,k,a,e1,", VIOLATED),
        ("org", "put,k,a,e1,x put,k,b,e2,y get,k,a,e1,x get,k,b,e2,y", UNDECIDED),
    ],
)
def test_other_columns_keep_their_doubts(header: str, rows: str, verdict: Verdict, tmp_path: Path) -> None:
    result = verify(write_table(tmp_path, f"value,etag,{header}", rows))
    assert (result.datatype, result.verdict) == ("versioned-kv", verdict)


def test_a_conflict_may_be_a_refusal_or_a_failure(tmp_path: Path) -> None:
    path = write_table(tmp_path, "value,nx,status", "put,k,a,1,conflict put,k,b,1,ok get,k,b,,ok")
    assert (verify(path).verdict, verify(path, outcomes="conflict=fail").verdict) == (UNDECIDED, HOLDS)


def test_a_short_lived_key_may_not_vanish_at_once(tmp_path: Path) -> None:
    path = tmp_path / "run.csv"
    path.write_text("client,op,key,value,ttl_ms,start_ms,end_ms\na,put,k,1,500,1,2\na,get,k,,,3,4\n")
    assert verify(path).verdict is VIOLATED


def test_calls_and_returns_in_separate_rows(tmp_path: Path) -> None:
    records = []
    for at, value in enumerate("ab"):
        request = {"op": "put", "key": "k", "value": value, "if_none_match": "*"}
        records.append({"client": value, "phase": "start", "time_ms": 2 * at, **request})
        records.append({"client": value, "phase": "end", "time_ms": 2 * at + 1, "status": 200, "etag": "e"})
    (tmp_path / "run.jsonl").write_text("\n".join(map(json.dumps, records)))
    result = verify(tmp_path / "run.jsonl")
    first = result.history.operation(0)
    assert first.argument == {"value": "a", "if_absent": True}
    assert (first.result, result.verdict) == ({"succeeded": True, "version": "e"}, VIOLATED)


def test_the_versioned_reading_follows_the_history(tmp_path: Path) -> None:
    header = TWO_CREATES[0]
    paths = [write_table(tmp_path, header, f"save,k,{at},*,200 noise", f"{at}.csv", at) for at in (1, 2)]
    history = read(paths, functions="save=put", ignore_lines="noise")
    result = verify(pickle.loads(pickle.dumps(history)))
    assert (result.verdict, result.history.locate(1)) == (VIOLATED, ("2.csv", 2))
    assert history.account.left_out[-1] in result.account.left_out
    assert select_rows(history, np.array([0])).versioned is None


def test_a_format_without_data_types_is_lossy(tmp_path: Path) -> None:
    history = read(write_table(tmp_path, "value,expected", "put,k,a, cas,k,b,a"))
    assert "the data type and its options" in write(history, tmp_path / "out.edn", lossy=True)
