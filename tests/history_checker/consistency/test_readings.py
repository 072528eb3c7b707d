"""A guess decides no verdict, and following the advice settles it."""

import json
import re
import shlex
import sys
from dataclasses import replace
from functools import partial

import numpy as np
import pytest

from dscheck import Op, Verdict, fields_of, mapping, read, verify
from dscheck.common.account import Omission
from dscheck.consistency.checks import HistoryChecks
from dscheck.histories.alternatives import forget_outcomes, with_doubts
from dscheck.histories.history import Alternative
from dscheck.specifications.functions import ResultKind, reader, writer
from dscheck.specifications.specification import REFUSED, Specification
from history_checker.consistency.test_alternatives import stale_reads
from support.command import dscheck

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def write_table(folder, header, *rows):
    """Write rows that run one after another, with their times."""
    lines = [f"{row},{1777888800000 + 2000 * at},{1777888800004 + 2000 * at}" for at, row in enumerate(rows)]
    path = folder / "log.csv"
    path.write_text("\n".join([f"{header},start_ms,end_ms", *lines, ""]))
    return path


def follow_advice(path, *options):
    """Return the exit code with each option that the undecided report recommends, except the general ones."""

    run = partial(dscheck, "verify", path, *options)
    first = run()
    assert first.exit_code == 3, first.output
    advice = dict.fromkeys(re.findall(r"use (--(?!accept)[a-z-]+ (?:'[^']*'|[^\s;]+))", first.output))
    return [run(*shlex.split(option)).exit_code for option in advice]


def forgetting(history, row):
    return Alternative(f"row {row}", change=partial(forget_outcomes, np.arange(len(history)) == row))


@pytest.mark.slow
def test_two_guesses_may_explain_violations_only_together():
    history = stale_reads("x", "y")
    alone = verify(replace(history, alternatives=(forgetting(history, 2),)))
    [anomaly] = alone.level_result("linearizable").anomalies
    assert set(anomaly.witness.operations) <= {3, 4, 5}
    together = verify(replace(history, alternatives=(forgetting(history, 2), forgetting(history, 5))))
    assert together.sentence().endswith("may be due to row 2 together with row 5")


def test_only_the_doubt_whose_reading_disagrees_remains():
    history = stale_reads()
    for name, result in (("harmless", 2), ("harmful", 1)):
        doubt = Omission(name, 1, "ambiguous", may_hide_violation=True, name=name)
        results = np.where(history.calls("read"), result, history.result)
        history = with_doubts(history, [doubt], partial(replace, result=results))
    assert [doubt.reason for doubt in verify(history).account.doubts] == [
        "a violation may be hidden in harmful (ambiguous)"
    ]


CONDITIONAL = "client,op,key,value,expected_version,version,status,error"


def list_conditional_writes(expected, status, error):
    first = ("a,put,k,v1,,1,ok,", "a,put,k,v2,1,2,ok,")
    return (*first, f"b,put,k,v3,{expected},,{status},{error}", "a,get,k,v2,,2,ok,")


@mapping(datatype="versioned-kv", time_unit="ms")
def conditional(row):
    call = {"process": row["client"], "key": row["key"], "outcome": row["status"], "error": row.get("error")}
    call |= {"invoked": row["start_ms"], "returned": row["end_ms"]}
    if row["op"] == "get":
        return Op("get", None, {"value": row["value"], "version": row["version"]}, **call)
    argument = {"value": row["value"], "if_version": row.get("expected_version")}
    return Op("put", argument, {"version": row.get("version")}, **call)


@pytest.mark.sampled(20)
@pytest.mark.parametrize("options", [{}, {"mapping": conditional}], ids=["table", "mapping"])
@pytest.mark.parametrize(
    ("status", "error", "if_true"),
    [
        ("error", "BadVersion", UNDECIDED),
        ("fail", "wrong last sequence: 2", UNDECIDED),
        ("error", "version mismatch", UNDECIDED),
        ("409", "", UNDECIDED),
        ("429", "", HOLDS),
        ("error", "PreconditionFailed", VIOLATED),
        ("error", "request timed out", HOLDS),
    ],
)
def test_the_error_of_a_conditional_write_may_be_a_refusal(tmp_path, options, status, error, if_true):
    for expected, verdict in ((1, HOLDS), (2, if_true)):
        path = write_table(tmp_path, CONDITIONAL, *list_conditional_writes(expected, status, error))
        assert verify(path, **options).verdict is verdict


@pytest.mark.slow
@pytest.mark.parametrize("error", ["BadVersion", "wrong last sequence: 12", "key 'k' isn't at [rev=2]?"])
def test_the_advice_for_an_unknown_error_settles_it(tmp_path, error):
    assert follow_advice(write_table(tmp_path, CONDITIONAL, *list_conditional_writes(2, "error", error))) == [
        1,
        0,
    ]


@pytest.mark.slow
def test_the_unknown_error_of_a_plain_cas_may_be_a_refusal(tmp_path):
    rows = ("a,write,1,", 'b,cas,"[1, 2]",Nope', "a,read,1,")
    assert follow_advice(write_table(tmp_path, "client,op,value,error", *rows)) == [1, 0]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("last", "verdict"), [("v3,c07e55b1", VIOLATED), ("v2,41ab07de", UNDECIDED)])
def test_a_write_in_a_log_without_refusals_succeeded_or_was_refused(tmp_path, last, verdict):
    value, etag = last.split(",")
    writes = ("a,put,k,v1,,9f2c61aa,ok", "a,put,k,v2,9f2c61aa,41ab07de,ok", "b,put,k,v3,9f2c61aa,c07e55b1,ok")
    path = write_table(
        tmp_path, "client,op,key,value,if_match,etag,status", *writes, f"a,get,k,{value},,{etag},ok"
    )
    assert verify(path).verdict is verdict


@pytest.mark.slow
@pytest.mark.parametrize("time", ["0", "-1", "-5"])
@pytest.mark.parametrize(("found", "exit_codes"), [("v", [1, 0]), ("", [0, 1])])
def test_expire_without_a_positive_time_deletes_or_persists(tmp_path, time, found, exit_codes):
    rows = ("a,SET,j,v,100,OK", "a,SET,k,v,,OK", "b,GET,k,,,v", f"a,EXPIRE,k,,{time},1", f"b,GET,k,,,{found}")
    path = write_table(tmp_path, "client,cmd,key,value,ex,reply", *rows)
    if time != "-5":  # no other store takes that for no expiry
        assert follow_advice(path, "--columns", "ttl=ex:s") == exit_codes
    assert verify(path, columns="ttl=ex:s", functions="expire=pexpire").exit_code == exit_codes[0]


def test_advice_on_a_time_to_live_does_not_repeat_the_option(tmp_path):
    rows = ("1,SET,k,first,OK", "1,EXPIRE,k,10,1", "1,GET,k,,first")
    with pytest.raises(Exception, match="read the log with a mapping"):
        read(write_table(tmp_path, "conn,command,key,arg,reply", *rows), columns="ttl=arg:s")


@pytest.mark.slow
def test_push_and_pop_may_be_those_of_a_queue(tmp_path):
    rows = ("client,op,value", "a,push,1", "a,push,2", "a,pop,1")
    assert follow_advice(write_table(tmp_path, *rows, "a,pop,2")) == [1, 0]
    assert verify(write_table(tmp_path, *rows, "a,pop,1")).verdict is VIOLATED


@pytest.mark.slow
def test_a_tag_of_digits_may_be_no_counter(tmp_path):
    rows = [f"a,{op},k,v{at},{tag},200" for at, tag in enumerate((812, 456, 812)) for op in ("PUT", "GET")]
    assert follow_advice(write_table(tmp_path, "client,op,key,value,etag,status", *rows)) == [1, 0]


def verify_calls(calls, hints, **options):
    """Verify a mapping's sequential calls, each given as (function, key, argument, result)."""

    @mapping(time_unit="ms", **hints)
    def convert(row):
        function, key, argument, result = calls[row["at"]]
        return Op(function, argument, result, key=key, invoked=10 * row["at"], returned=10 * row["at"] + 1)

    return verify([{"at": at} for at in range(len(calls))], mapping=convert, **options)


def test_versions_that_look_like_one_counter_may_have_to_rise():
    calls = [("put", key, version, {"version": version}) for key, version in (("a", 7), ("b", 9), ("a", 8))]
    calls, hints = [*calls, ("get", "a", None, 8)], {"datatype": "versioned-kv"}
    assert "the order of versions" in verify_calls(calls, hints).sentence()
    assert verify_calls(calls, hints, model="versioned-kv:versions=revisions").verdict is VIOLATED
    assert verify_calls(calls, hints, model="versioned-kv:versions=tags").verdict is HOLDS


@pytest.mark.slow
def test_a_map_with_a_ttl_may_be_the_argument_of_a_versioned_store():
    calls = [("put", "k", {"value": 1, "ttl": 60}, None), ("get", "k", None, 1)]
    assert "the guess that it is a kv" in verify_calls(calls, {}).sentence()
    assert verify_calls(calls, {}, model="versioned-kv").verdict is HOLDS


def push_and_pop(singles, pairs):
    """Return rows with elements that are alone in the collection, and then pairs that leave newest first."""
    rows = [f"a,{op},s{at}" for at in range(singles) for op in ("push", "pop")]
    for at in range(pairs):
        rows += [f"a,push,old{at}", f"a,push,new{at}", f"a,pop,new{at}", f"a,pop,old{at}"]
    return rows


@pytest.mark.slow
@pytest.mark.parametrize(("put", "take"), [("insert", "poll"), ("push", "pop")])
def test_a_heap_that_returns_its_least_element_is_not_accused(tmp_path, put, take):
    rows = [*(f"a,{put},{value}" for value in (5, 3, 9)), *(f"b,{take},{value}" for value in (3, 5, 9))]
    assert follow_advice(write_table(tmp_path, "client,op,value", *rows)) == [1, 0]


@pytest.mark.slow
@pytest.mark.parametrize("unset", [0, -1])
def test_a_single_read_of_an_unset_key_may_return_a_number(tmp_path, unset):
    before, after = [f"a,get,k,{unset}", "a,put,k,5", "b,get,k,5"], ["a,put,k,5", f"b,get,k,{unset}"]
    assert verify(write_table(tmp_path, "client,op,key,value", *before)).verdict is Verdict.UNDECIDED
    assert verify(write_table(tmp_path, "client,op,key,value", *after)).verdict is Verdict.VIOLATED


def test_a_shallow_queue_with_one_reordering_does_not_pass_as_a_stack(tmp_path):
    assert follow_advice(write_table(tmp_path, "client,op,value", *push_and_pop(6, 1))) == [0, 1]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("singles", "pairs"), [(0, 1), (20, 3), (499, 3), (6, 0)])
def test_a_guessed_stack_holds_if_it_clearly_is_one_or_if_a_queue_would(tmp_path, singles, pairs):
    assert verify(write_table(tmp_path, "client,op,value", *push_and_pop(singles, pairs))).verdict is HOLDS


@pytest.fixture
def variants(monkeypatch):
    """The interpretations that are checked after the first."""
    checked, check = [], HistoryChecks.check_variant
    monkeypatch.setattr(HistoryChecks, "check_variant", lambda *given: checked.append(given) or check(*given))
    return checked


@pytest.mark.slow
def test_distinct_tags_of_digits_need_no_second_check(tmp_path, variants):
    rows = [f"a,{op},k,v{at},{tag},200" for at, tag in enumerate((812, 456, 999)) for op in ("PUT", "GET")]
    assert verify(write_table(tmp_path, "client,op,key,value,etag,status", *rows)).verdict is HOLDS
    assert not variants


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("reader", "count"), [("a", 0), ("b", 1)])
def test_missing_writes_cost_only_the_checks_that_they_need(tmp_path, variants, reader, count):
    rows = ("a,put,j,u", "a,put,k,v", "a,put,k,w", f"{reader},get,k,v")
    assert verify(write_table(tmp_path, "client,op,key,value", *rows), initial="unknown").verdict is VIOLATED
    assert len(variants) == count


def test_a_counter_may_restart_after_a_deletion(tmp_path):
    rows = ("a,PUT,k,v,1,200", "a,DELETE,k,,,204", "a,PUT,k,w,1,200", "a,GET,k,w,1,200")
    assert verify(write_table(tmp_path, "client,op,key,value,etag,status", *rows)).verdict is HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "write", "usual", "weak"),
    [
        ("at_revision", "", "", "1"),
        ("mode", "", "strong", "eventual"),
        ("consistency_level", "quorum", "quorum", "one"),
        ("ConsistentRead", "", "true", "false"),
        ("read_from_replica", "", "primary", "secondary"),
        ("stale", "", "false", "true"),
    ],
)
def test_a_cell_of_reads_may_select_a_past_version_or_a_weaker_level(tmp_path, header, write, usual, weak):
    rows = (f"a,put,k,v,{write}", f"a,put,k,w,{write}", f"b,get,k,w,{usual}", f"b,get,k,v,{weak}")
    path = write_table(tmp_path, f"client,op,key,value,{header}", *rows)
    assert f"may be due to the unused column {header}" in verify(path).sentence()
    assert verify(path, ignore=header).verdict is VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("form", ["b'{}'", "Some({})", '"[""k"", ""{}""]"', "value={}"])
def test_a_written_value_in_a_wrapper_is_no_violation(tmp_path, form):
    path = write_table(tmp_path, "client,op,key,value", "a,put,k,s1", f"b,get,k,{form.format('s1')}")
    assert "written values in another form" in verify(path).sentence()
    path = write_table(tmp_path, "client,op,key,value", "a,put,k,s1", f"b,get,k,{form.format('s12')}")
    assert verify(path).verdict is VIOLATED


@pytest.mark.slow
def test_a_parameter_without_a_value_may_select_a_weaker_level():
    calls = [("PUT", "/k", 1), ("PUT", "/k", 2), ("GET", "/k", 2), ("GET", "/k?stale", 1)]
    records = [{"op": op, "url": url, "value": value, "at": at} for at, (op, url, value) in enumerate(calls)]

    @mapping(time_unit="ms")
    def convert(row):
        key, at = fields_of(row, "url")[0], row["at"]
        return Op(row["op"], value=row["value"], key=key, invoked=10 * at, returned=10 * at + 1)

    assert "may be due to the unused field url.stale" in verify(records, mapping=convert).sentence()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("found", ["v", "w"])
def test_the_query_of_a_url_may_be_no_part_of_the_key(tmp_path, found):
    rows = ("a,put,/k,v", "a,put,/k?cas=7,w", f"b,get,/k,{found}")
    assert "keys such as /k?cas=7" in verify(write_table(tmp_path, "client,op,key,value", *rows)).sentence()


@pytest.mark.slow
def test_results_were_misread_if_no_read_returns_a_value(tmp_path):
    path = write_table(tmp_path, "client,op,key,value", "a,put,k,v", *["b,get,k,"] * 5)
    assert "no read returns a value" in verify(path).sentence()
    assert verify(path, allow_vacuous=True).verdict is VIOLATED


@pytest.mark.slow
def test_a_check_that_can_give_no_verdict_has_a_limit_on_its_work(monkeypatch):
    def check(**options):
        convert = mapping(**options)(lambda row: Op(row["op"], value=1, process="a"))
        return verify([{"op": "write"}, {"op": "read"}], mapping=convert, consistency=["causal-consistency"])

    monkeypatch.setattr(sys.modules["dscheck.consistency.verify"], "_SECONDS_WITHOUT_VERDICT", 0)
    assert check().verdict is HOLDS
    assert "work limit" in json.dumps(check(unanswered=["Is it?"]).to_json())


@pytest.mark.slow
def test_values_were_misread_if_no_read_returns_a_written_one(tmp_path):
    rows = [row for at in range(5) for row in (f"a,put,k,s{at}", f"b,get,k,x{f's{at}'.encode().hex()}")]
    assert "no read returns one" in verify(write_table(tmp_path, "client,op,key,value", *rows)).sentence()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("first", "total", "exit_codes"), [("ok", 7, [0, 1]), ("timeout", 12, [1, 0])], ids=["once", "twice"]
)
def test_a_request_id_that_occurs_twice_may_be_one_call(tmp_path, first, total, exit_codes):
    rows = ("a,add,2,ok,r1", f"a,add,5,{first},r2", "a,add,5,ok,r2", f"b,read,{total},ok,r3")
    assert follow_advice(write_table(tmp_path, "client,op,value,status,request_id", *rows)) == exit_codes


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("found", "verdict"), [(4, HOLDS), (1, UNDECIDED)])
def test_calls_that_overlap_throughout_may_have_misread_times(found, verdict):
    calls = [*(("write", value) for value in range(5)), ("read", found)]
    records = [{"op": op, "value": value, "sent": 100 + 10 * at} for at, (op, value) in enumerate(calls)]

    def check(**process):
        @mapping(time_unit="ms", duration_unit="ms")
        def convert(row):  # the end is given as the duration
            return Op(row["op"], value=row["value"], invoked=row["sent"], duration=row["sent"] + 4, **process)

        return verify(records, mapping=convert).verdict

    assert (check(process="a"), check()) == (verdict, HOLDS)


class Swap(Specification):
    name = "swap"
    declarations = (writer("add"), reader("get"))

    def initial(self):
        return None

    def step(self, state, call):
        if not call.returned(state):
            return REFUSED
        return call.argument if call.function == "add" else state


class DeclaredSwap(Swap):
    declarations = (writer("add", result=ResultKind.VALUE), reader("get"))


class Store(Swap):
    def step(self, state, call):
        if call.function == "add":
            return call.argument if call.returned(None) else REFUSED
        return super().step(state, call)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("model", "header", "verdict"),
    [(Swap, "", UNDECIDED), (DeclaredSwap, '{"dscheck": 1, "exact": true}\n', VIOLATED), (Store, "", HOLDS)],
)
def test_an_echo_may_be_a_wrong_result_if_the_specification_can_return_it(tmp_path, model, header, verdict):
    path = tmp_path / "run.jsonl"
    path.write_text(
        f"{header}"
        '{"process": 0, "f": "add", "argument": 1, "result": 1, "call": 1, "return": 2}\n'
        '{"process": 0, "f": "get", "result": 1, "call": 3, "return": 4}\n'
    )
    assert verify(path, model=model()).verdict is verdict


def test_a_call_without_a_key_may_concern_all_keys_of_a_users_type() -> None:
    class Names(Specification):
        name, functions = "names", ("register", "size")

        def initial(self):
            return 0

        def step(self, state, call):
            if call.function == "size":
                return state if call.returned(state) else REFUSED
            return state + 1

    def check(size=2, **key):
        calls = [{"f": "register", "key": "a"}, {"f": "size", "result": size, **key}]
        timed = [
            one | {"process": 0, "call": 2 * row, "return": 2 * row + 1} for row, one in enumerate(calls)
        ]
        return verify(timed, model=Names())

    assert "is undecided: the apparent violation may be due to calls without a key" in check().sentence()
    assert check(key="a").verdict is Verdict.VIOLATED
    assert "may be hidden in the effect of other calls on those without a key" in check(0).sentence()
    assert check(1, key="a").verdict is Verdict.HOLDS
