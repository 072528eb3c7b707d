"""An unused column is a doubt if its data correlate with the operations, and changes no verdict otherwise."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pytest

from dscheck import Op, Verdict, mapping, read, verify
from dscheck.consistency.verification import Verification
from dscheck.histories.sources.column import Column
from dscheck.histories.unused_columns import with_unused_columns
from history_checker.histories import service_logs as logs

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
SIZES = (4, 5, 6, 8, 10, 30, 200)
UNTIMED = logs.ROLES[:4]


def verify_calls(folder: Path, calls: list[logs.Call], *roles: str, **options: Any) -> Verification:
    return verify(logs.write_table(folder / "run.csv", calls, roles or logs.ROLES), **options)


def verify_rows(folder: Path, text: str, **options: Any) -> Verification:
    """Check a table whose rows, separated by spaces, run one after another."""
    header, *rows = text.split()
    lines = [f"{row},{100 + 10 * at},{105 + 10 * at}" for at, row in enumerate(rows)]
    (folder / "run.csv").write_text("\n".join([f"{header},start_ms,end_ms", *lines]))
    return verify(folder / "run.csv", **options)


def explain(result: Verification) -> str:
    """Return the printed report, which has the doubts and the reasons why levels are undecided."""
    return str(result)


def parse_options(text: str) -> dict[str, str]:
    return dict(re.findall(r'(columns|outcomes)="([^"]+=[^".]+)"', text))


@pytest.mark.slow
@pytest.mark.sampled(ci=12)
@pytest.mark.parametrize("seed", range(35))
def test_harmless_columns_keep_both_verdicts(tmp_path: Path, seed: int) -> None:
    for is_buggy in (False, True):
        random = Random(seed)
        calls = logs.run_store(random, SIZES[seed % len(SIZES)], is_buggy=is_buggy)
        result = verify_calls(tmp_path, logs.add_columns(random, calls, logs.HARMLESS))
        assert result.verdict is (VIOLATED if is_buggy else HOLDS), explain(result)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "name",
    [
        "level",
        "logger",
        "msg",
        "message",
        "host",
        "node",
        "pid",
        "trace_id",
        "#",
        "@t",
        "bytes",
        "bytes_sent",
        "retries",
        "sampled",
        "tls",
    ],
)
def test_in_a_longer_log_the_data_alone_show_that_a_column_is_harmless(tmp_path: Path, name: str) -> None:
    for is_buggy in (False, True):
        random = Random(name)
        calls = logs.run_store(random, 120, is_buggy=is_buggy)
        result = verify_calls(tmp_path, logs.add_columns(random, calls, {"c7": logs.HARMLESS[name]}))
        assert result.verdict is (VIOLATED if is_buggy else HOLDS), explain(result)


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("seed", range(14))
@pytest.mark.parametrize("kind", logs.CORRELATED)
def test_a_correlated_column_gives_neither_a_false_alarm_nor_a_pass(
    tmp_path: Path, kind: str, seed: int
) -> None:
    for is_buggy in (False, True):
        calls = logs.CORRELATED[kind](Random(seed), SIZES[seed % len(SIZES)], is_buggy)
        result = verify_calls(tmp_path, calls)
        assert result.verdict is UNDECIDED
        assert re.search("(hidden in|due to the unused) column extra", explain(result))


@pytest.mark.slow
@pytest.mark.parametrize("size", SIZES)
def test_a_second_part_of_the_key_explains_a_violation(tmp_path: Path, size: int) -> None:
    result = verify_calls(tmp_path, logs.run_with_tenants(Random(size), size))
    assert result.verdict is UNDECIDED
    assert "may be due to the unused column extra" in explain(result)


@pytest.mark.slow
def test_a_namespace_that_leaks_is_a_doubt_in_a_mapping(tmp_path: Path) -> None:
    @mapping(time_unit="ms")
    def convert(row: dict[str, str]) -> Op:
        values = {"argument" if row["op"] == "put" else "result": row["value"]}
        return Op(row["op"], key=row["key"], invoked=row["start_ms"], returned=row["end_ms"], **values)

    rows = "op,key,value,tenant put,x,a,acme put,x,b,globex get,x,b,"
    assert verify_rows(tmp_path, rows + "globex", mapping=convert).verdict is HOLDS
    result = verify_rows(tmp_path, rows + "acme", mapping=convert)
    assert result.verdict is UNDECIDED
    assert "hidden in field tenant" in explain(result)
    assert "@mapping(ignore=['tenant'])" in explain(result)


@pytest.mark.slow
def test_a_violation_on_a_key_without_the_parameter_stands(tmp_path: Path) -> None:
    lost = "client,op,key,value,c7 a,put,x,1, a,put,x,2,* a,get,x,1,"
    assert verify_rows(tmp_path, lost).verdict is UNDECIDED
    assert verify_rows(tmp_path, f"{lost} a,put,y,3, a,put,y,4, a,get,y,3,").verdict is VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("read_version", ["11", ""])
def test_a_revision_explains_no_violation(tmp_path: Path, read_version: str) -> None:
    writes = " ".join(f"a,put,x,v{number},{11 + 2 * number}" for number in range(5))
    assert (
        verify_rows(tmp_path, f"client,op,key,value,c7 {writes} b,get,x,v0,{read_version}").verdict
        is VIOLATED
    )


def test_a_revision_of_the_whole_store_is_a_doubt(tmp_path: Path) -> None:
    rows = "a,put,x,p,7 a,put,y,q,8 b,get,x,p,8 a,put,x,r,9 a,put,y,s,10 b,get,x,r,10 b,get,y,s,8"
    assert "like a version" in explain(verify_rows(tmp_path, f"client,op,key,value,c7 {rows}"))


def test_a_flag_is_no_doubt_if_the_history_passes_either_way(tmp_path: Path) -> None:
    rows = "client,op,key,value,c7 a,put,x,1,Y b,put,x,2,N a,put,x,3,Y a,get,x,3,Y"
    assert verify_rows(tmp_path, rows).verdict is HOLDS


@pytest.mark.slow
def test_a_flag_casts_doubt_only_on_what_it_would_explain(tmp_path: Path) -> None:
    rows = "client,op,key,value,c7 a,put,x,1,Y b,put,x,2,N a,put,x,3,Y a,get,x,1,Y"
    assert verify_rows(tmp_path, rows).verdict is VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("value", "verdict"), [(1, HOLDS), (2, VIOLATED)])
def test_the_advice_for_a_flag_works(tmp_path: Path, value: int, verdict: Verdict) -> None:
    rows = f"client,op,key,value,c7 a,put,x,1,Y b,put,x,2,N a,get,x,{value},Y"
    options = parse_options(explain(verify_rows(tmp_path, rows)))
    assert verify_rows(tmp_path, rows, **options).verdict is verdict


def test_a_log_level_that_marks_the_failed_writes_explains_a_violation(tmp_path: Path) -> None:
    rounds = (f"a,put,x,{n},INFO b,put,x,-{n},WARN a,get,x,{n},INFO" for n in range(1, 20))
    result = verify_rows(tmp_path, f"client,op,key,value,level {' '.join(rounds)}")
    assert "marks writes that no read sees" in explain(result)


@pytest.mark.slow
def test_a_node_that_loses_writes_is_a_violation(tmp_path: Path) -> None:
    rounds = (f"a,put,x,{n},n1 b,put,x,-{n},n2 a,get,x,{n},n1" for n in range(1, 20))
    assert verify_rows(tmp_path, f"client,op,key,value,node {' '.join(rounds)}").verdict is VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "rows", ["a,get,x,0,false a,put,x,5, a,get,x,5,true", "a,put,x,5, a,get,x,5,true b,get,x,5,false"]
)
def test_a_flag_may_say_that_a_read_found_nothing(tmp_path: Path, rows: str) -> None:
    result = verify_rows(tmp_path, f"client,op,key,value,c7 {rows}")
    assert result.verdict is UNDECIDED
    assert "found nothing" in explain(result)


@pytest.mark.slow
@pytest.mark.parametrize("column", ["hit,,true,false", "c7,,true,false", "c7,20,20,44"])
def test_a_column_that_restates_a_miss_does_not_explain_a_lost_write(tmp_path: Path, column: str) -> None:
    header, put, found, missed = column.split(",")
    rows = f"client,op,key,value,{header} a,put,x,5,{put} a,get,x,5,{found} b,get,x,,{missed}"
    assert verify_rows(tmp_path, rows).verdict is VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("header", ["c7", "lease_ms", "hold_duration"])
def test_a_lease_explains_a_second_holder(tmp_path: Path, header: str) -> None:
    result = verify_rows(tmp_path, f"client,op,key,{header} a,acquire,x,5 b,acquire,x,5 b,release,x,")
    assert f"due to the unused column {header}" in explain(result)
    assert result.verdict is UNDECIDED


@pytest.mark.slow
def test_amounts_under_the_header_of_a_measure_explain_a_violation(tmp_path: Path) -> None:
    rows = "client,op,key,value,bytes a,inc,x,,50 a,inc,x,,30 a,inc,x,,7 b,get,x,"
    assert verify_rows(tmp_path, rows + "87,").verdict is UNDECIDED
    assert verify_rows(tmp_path, rows + "2,").verdict is VIOLATED
    assert verify_rows(tmp_path, rows + "3,").verdict is HOLDS


def test_a_single_amount_explains_a_violation_unless_reads_have_the_measure_too(tmp_path: Path) -> None:
    assert verify_rows(tmp_path, "client,op,key,value,size a,inc,x,,2 b,get,x,2,").verdict is UNDECIDED
    assert verify_rows(tmp_path, "client,op,key,value,attempts a,inc,x,,2 b,get,x,2,1").verdict is VIOLATED


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        ("b,get,x,,zeitueberschreitung", UNDECIDED),
        ("b,get,x,,miss", VIOLATED),
        ("b,get,x,, b,get,x,,gone_quiet b,get,x,v,", VIOLATED),
        ("b,get,x,,slow b,get,x,v,slow b,get,x,v,", UNDECIDED),  # it may name a weaker level
        ("b,put,y,w,slow b,get,x,,slow b,get,x,v,slow b,get,x,v,", VIOLATED),
    ],
)
def test_a_remark_in_any_words_may_explain_an_empty_read(tmp_path: Path, rows: str, verdict: Verdict) -> None:
    assert verify_rows(tmp_path, f"client,op,key,value,note a,put,x,v, b,get,x,v, {rows}").verdict is verdict


@pytest.mark.slow
def test_a_column_that_names_other_keys_casts_doubt_on_those_too(tmp_path: Path) -> None:
    rows = "client,op,key,value,c7 a,put,old,v, a,delete,old,,new b,get,new,v,"
    assert "names other keys" in explain(verify_rows(tmp_path, rows))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("header", "plain", "conditional"), [("url", "/kv/x", "/kv/x?cas=0"), ("c7", "SET x 1", "SET x 2 NX")]
)
def test_options_inside_a_text_are_a_doubt(tmp_path: Path, header: str, plain: str, conditional: str) -> None:
    calls = logs.run_store(Random(0), 1)
    calls[0].key, calls[0].value, calls[0].extras = "x", 1, {header: plain}
    logs.append(calls, "put", 2, **{header: conditional})
    logs.append(calls, "get", 2, **{header: plain.replace("SET x 1", "GET x")})
    assert "has options for put" in explain(verify_calls(tmp_path, calls))


@pytest.mark.slow
def test_error_codes_on_writes_and_empty_reads_explain_a_violation(tmp_path: Path) -> None:
    rows = "client,op,key,value,c7 a,put,x,1, b,put,x,2,111 a,get,x,1, a,get,x,,110"
    assert "may be due to the unused column c7" in explain(verify_rows(tmp_path, rows))


@pytest.mark.slow
def test_a_step_in_the_middle_of_a_transaction_is_examined(tmp_path: Path) -> None:
    rows = "txn,client,op,key,value,c7 1,a,w,x,1, 2,b,r,x,1, 2,b,w,x,2,* 2,b,r,y,, 3,a,r,x,2,"
    assert verify_rows(tmp_path, rows, ignore="c7").verdict is HOLDS
    assert "hidden in column c7" in explain(verify_rows(tmp_path, rows))


@pytest.mark.slow
def test_a_harmless_column_does_not_explain_a_violation_in_several_files(tmp_path: Path) -> None:
    random = Random(0)
    calls = logs.add_columns(random, logs.run_store(random, 90, is_buggy=True), {"c7": logs.HARMLESS["host"]})
    files = [
        logs.write_table(tmp_path / f"{client}.csv", [call for call in calls if call.client == client])
        for client in ("c1", "c2", "c3")
    ]
    assert verify(read(files)).verdict is VIOLATED


def test_ids_that_were_not_read_are_named(tmp_path: Path) -> None:
    rows = "client,op,c7 a,generate,1003 b,generate,1003"
    assert "hidden in column c7" in explain(result := verify_rows(tmp_path, rows))
    assert verify_rows(tmp_path, rows, **parse_options(explain(result))).verdict is VIOLATED


@pytest.mark.slow
def test_ignored_columns_are_listed_and_pass_a_strict_check(tmp_path: Path) -> None:
    rows = "client,op,key,value,opt.nx,host a,put,x,1,*,n1 b,get,x,1,,n1"
    assert 'use ignore="host"' in explain(verify_rows(tmp_path, rows, ignore="opt", strict=True))
    result = verify_rows(tmp_path, rows, ignore="opt,host", strict=True)
    assert result.verdict is HOLDS
    assert list(map(str, result.account.left_out)) == ["columns opt.nx, host (ignored)"]


class CountingCells(Sequence[str]):
    """Distinct cells that count how many of them are decoded."""

    def __init__(self, count: int) -> None:
        self.count_of_cells, self.decoded = count, 0

    def __len__(self) -> int:
        return self.count_of_cells

    def __getitem__(self, index: Any) -> Any:
        self.decoded += 1
        return f"{Random(index).getrandbits(64):x}"


@pytest.mark.slow
def test_a_long_log_is_sampled_but_a_single_correlated_cell_is_found(tmp_path: Path) -> None:
    calls = logs.run_store(Random(0), 20_000)
    history = read(logs.write_table(tmp_path / "run.csv", calls))
    ids, once = CountingCells(len(history)), [""] * len(history)
    once[np.flatnonzero(history.calls("put"))[-1]] = "*"
    columns = {"c7": Column(np.arange(len(history), dtype=np.int32), ids), "c8": once}
    [doubt] = with_unused_columns(history, columns, None).account.doubts
    assert "column c8" in doubt.reason
    assert ids.decoded < 2_000


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(10))
def test_no_cell_raises_an_exception(tmp_path: Path, seed: int) -> None:
    random = Random(seed)
    odd = [
        None,
        "",
        True,
        0,
        -1,
        10**5000,
        1e308,
        float("nan"),
        "1e99",
        b"\xff",
        [1],
        {"a": 1},
        "1,5",
        "9:99",
    ]
    roles = random.choice([logs.ROLES, UNTIMED])
    history = read(logs.write_table(tmp_path / "run.csv", logs.run_store(random, 6, is_buggy=True), roles))
    for header in ("c7", "", "ts", "tenant", "rev", "hit", "bytes", "nx"):
        cells = random.choices(random.sample(odd, random.randint(1, 3)), k=len(history))
        result = verify(with_unused_columns(history, {header: cells}, None), consistency=["sequential"])
        assert any("column" in omission.what for omission in result.account.left_out)


@pytest.mark.slow
def test_a_constant_is_not_set_only_for_writes_if_no_read_found_anything(tmp_path: Path) -> None:
    assert verify_rows(tmp_path, "client,op,key,value,c7 a,put,x,1,5 b,get,x,,5").verdict is VIOLATED


@pytest.mark.slow
def test_a_command_in_which_every_write_has_the_same_option_explains_a_violation(tmp_path: Path) -> None:
    def check(option: str) -> Verdict:
        rows = [f"a,set,x,1,SET x 1{option},1,2", f"b,set,x,2,SET x 2{option},3,4", "a,get,x,1,GET x,5,6"]
        (tmp_path / "run.csv").write_text("\n".join(["client,op,key,value,c7,start,end", *rows]))
        return verify(tmp_path / "run.csv").verdict

    assert (check(" NX"), check("")) == (UNDECIDED, VIOLATED)


def test_a_hit_without_a_value_is_a_doubt(tmp_path: Path) -> None:
    rows = "client,op,key,value,hit a,get,x,,true a,put,x,5, a,get,x,5,true"
    assert verify_rows(tmp_path, rows).verdict is UNDECIDED


def test_words_for_success_and_failure_that_a_mapping_does_not_read_explain_a_violation(
    tmp_path: Path,
) -> None:
    def convert(row: dict[str, str]) -> Op:
        return Op(row["op"], process=row["client"], invoked=row["start_ms"], returned=row["end_ms"])

    rows = "client,op,c7 a,acquire,OK b,acquire,KO a,release,OK"
    assert verify_rows(tmp_path, rows, mapping=convert).verdict is UNDECIDED


def test_decimals_that_never_repeat_are_no_namespace(tmp_path: Path) -> None:
    rows = "client,op,key,value,table a,put,x,1,3.61 b,get,x,1,0.42 a,put,x,2,1.07 b,get,x,2,2.95"
    assert verify_rows(tmp_path, rows).verdict is HOLDS


@pytest.mark.slow
def test_a_checksum_is_no_version(tmp_path: Path) -> None:
    rows = "a,put,x,p,9f a,get,x,p,9f a,put,x,q,c3 b,get,x,q,c3 a,put,x,r,e1 b,get,x,r,"
    assert verify_rows(tmp_path, f"client,op,key,value,checksum {rows}e1").verdict is HOLDS
    assert verify_rows(tmp_path, f"client,op,key,value,checksum {rows}c3").verdict is UNDECIDED
    assert verify_rows(tmp_path, f"client,op,key,value,c7 {rows}e1").verdict is UNDECIDED
    assert verify_rows(tmp_path, f"client,op,key,value,c7 {rows}e1 a,put,x,p,9f").verdict is HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("column", ["fsync_us,412,388,", "sql,INSERT,INSERT,SELECT"])
def test_a_measurement_or_a_statement_keeps_both_verdicts(tmp_path: Path, column: str) -> None:
    rows = "client,op,key,value,{} a,put,x,1,{} b,put,x,2,{} a,get,x,VALUE,{}".format(*column.split(","))
    assert verify_rows(tmp_path, rows.replace("VALUE", "2")).verdict is HOLDS
    assert verify_rows(tmp_path, rows.replace("VALUE", "1")).verdict is VIOLATED


def test_options_of_writes_are_a_doubt_although_reads_have_their_own(tmp_path: Path) -> None:
    result = verify_rows(tmp_path, "client,op,key,value,c7 a,put,x,1,- b,put,x,2,NX a,get,x,2,ro")
    assert result.verdict is UNDECIDED


@pytest.mark.slow
def test_a_default_explains_a_value_that_was_never_written_but_no_lost_write(tmp_path: Path) -> None:
    rows = "client,op,key,value,c7 a,get,x,9,9 a,put,x,2, b,get,x,{},9"
    assert "if it finds nothing" in explain(verify_rows(tmp_path, rows.format(2)))
    assert verify_rows(tmp_path, rows.format(9)).verdict is VIOLATED


@mapping(time_unit="ms")
def convert_row(row: dict[str, str]) -> Op:
    return Op(
        row["op"],
        value=row.get("value"),
        key=row.get("key"),
        process=row["client"],
        transaction=row.get("txn"),
        invoked=row["start_ms"],
        returned=row["end_ms"],
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        ("b,put,x,2,412 a,get,x,2,200", UNDECIDED),
        ("b,put,x,2,412 a,get,x,1,200", UNDECIDED),
        ("b,get,x,,503 a,get,x,1,200", UNDECIDED),
        ("b,get,y,,404 a,get,x,1,200", HOLDS),
        ("b,get,x,,404 a,get,x,1,200", VIOLATED),
        ("b,get,y,,503 a,put,x,2,201 a,put,x,3,201 a,get,x,1,200", VIOLATED),
    ],
)
def test_http_codes_that_a_mapping_does_not_read(tmp_path: Path, rows: str, verdict: Verdict) -> None:
    rows = f"client,op,key,value,c7 a,put,x,1,201 {rows}"
    assert verify_rows(tmp_path, rows, mapping=convert_row).verdict is verdict


@pytest.mark.parametrize("options", [{}, {"mapping": convert_row}], ids=["table", "mapping"])
class TestTransactions:
    @pytest.mark.sampled(5)
    @pytest.mark.parametrize(("value", "verdict"), [(1, UNDECIDED), (2, UNDECIDED), (3, VIOLATED)])
    def test_an_unused_sqlstate(self, tmp_path: Path, options: Any, value: int, verdict: Verdict) -> None:
        rows = "a,1,w,x,1,00000 a,1,commit,,,00000 a,2,w,x,2,00000 a,2,commit,,,40001"
        rows = f"client,txn,op,key,value,c7 {rows} b,3,r,x,{value},00000 b,3,commit,,,00000"
        assert verify_rows(tmp_path, rows, **options).verdict is verdict

    @pytest.mark.sampled(4)
    @pytest.mark.parametrize(("value", "verdict"), [(2, UNDECIDED), (1, VIOLATED)])
    def test_a_table_beside_the_key(self, tmp_path: Path, options: Any, value: int, verdict: Verdict) -> None:
        rows = "a,1,begin,,, a,1,w,7,1,users a,1,w,7,2,orders a,1,commit,,, b,2,begin,,, b,2,r,7,1,users"
        rows = f"client,txn,op,key,value,c7 {rows} b,2,r,7,{value},orders b,2,commit,,,"
        assert verify_rows(tmp_path, rows, **options).verdict is verdict


@pytest.mark.slow
def test_one_error_among_thousands_of_ids_is_seen(tmp_path: Path) -> None:
    writes = " ".join(f"a,put,x,{number},r{number}" for number in range(2_500))
    rows = f"client,op,key,value,request_id {writes} a,put,x,-1,refused a,get,x,2499,r0"
    assert verify_rows(tmp_path, rows).verdict is UNDECIDED


@pytest.mark.slow
def test_the_advice_for_missing_results_names_their_column(tmp_path: Path) -> None:
    rows = "client,op,key,argument,c7 a,put,x,1, a,put,x,2, b,get,x,,1"
    options = parse_options(explain(verify_rows(tmp_path, rows)))
    assert verify_rows(tmp_path, rows, **options).verdict is VIOLATED


@pytest.mark.sampled(14)
@pytest.mark.parametrize("header", ["cache_key", "request_path", "url", "cache_item"])
@pytest.mark.parametrize(("result", "expected"), [(1, UNDECIDED), (9, VIOLATED)])
def test_an_unread_field_that_may_be_the_key_explains_a_violation(header, result, expected, tmp_path):
    """A mapping that was drafted from a log with one key does not read that field."""

    @mapping
    def read_record(record):
        values = (record["value"], ...) if record["op"] == "put" else (..., record["value"])
        return Op(record["op"], *values, process="ann")

    rows = [("put", "a", 1), ("put", "b", 2), ("put", "c", 3), ("put", "d", 4), ("get", "a", result)]
    path = tmp_path / "log.jsonl"
    path.write_text("".join(f'{{"op": "{op}", "{header}": "{key}", "value": {n}}}\n' for op, key, n in rows))
    assert verify(path, mapping=read_record).verdict is expected
