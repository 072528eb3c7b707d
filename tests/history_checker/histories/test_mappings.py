"""Reading a history through a mapping."""

import gzip
import json
from datetime import UTC, datetime, timedelta

import pytest

from dscheck import DscheckError, Invoke, Op, Return, Verdict, fields_of, mapping, parse_value, read, verify
from dscheck.histories.history import NEVER
from dscheck.histories.python_objects import to_history
from support.command import dscheck

STALE = [
    {"who": "ann", "verb": "put", "at": "x", "data": 1, "t0": 10, "t1": 20},
    {"who": "bob", "verb": "put", "at": "x", "data": 2, "t0": 30, "t1": 40},
    {"who": "cy", "verb": "get", "at": "x", "data": 1, "t0": 50, "t1": 60},
]
FRESH = [*STALE[:2], {**STALE[2], "data": 2}]
SOURCE = """
from dscheck import Op

def calls(r):
    return Op(r["verb"], value=r["data"], key=r["at"], process=r["who"], invoked=r["t0"], returned=r["t1"])
"""


def calls(r):
    return Op(r["verb"], value=r["data"], key=r["at"], process=r["who"], invoked=r["t0"], returned=r["t1"])


def save(path, records):
    path.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    return path


def build(*items, **options):
    """Return the history of a mapping that returns one of the items for each record."""
    function = mapping(**options)(lambda record: items[record["n"]])
    return to_history([{"n": n} for n in range(len(items))], mapping=function)


def list_operations(history):
    return [history.operation(row) for row in range(len(history))]


def describe_left_out(records, function, **options):
    return "; ".join(map(str, to_history(records, mapping=function, **options).account.left_out))


@pytest.mark.slow
@pytest.mark.parametrize(("records", "exit_code"), [(STALE, 1), (FRESH, 0)])
def test_the_verdict_is_the_same_from_the_command_a_function_a_file_name_and_records(
    tmp_path, records, exit_code
):
    log, code = save(tmp_path / "log.jsonl", records), tmp_path / "calls.py"
    code.write_text(SOURCE)
    assert dscheck("verify", log, "--mapping", code).exit_code == exit_code
    assert verify(log, mapping=calls).exit_code == exit_code
    assert verify(log, mapping=f"{code}:calls").exit_code == exit_code
    assert verify(records, mapping=calls).exit_code == exit_code


@pytest.mark.slow
def test_convert_and_stats_take_a_mapping(tmp_path):
    log, code = save(tmp_path / "log.jsonl", STALE), tmp_path / "calls.py"
    code.write_text(SOURCE)
    assert dscheck("convert", log, tmp_path / "own.jsonl", "--mapping", code).exit_code == 0
    assert dscheck("verify", tmp_path / "own.jsonl").exit_code == 1
    assert json.loads(dscheck("stats", log, "--mapping", code, "--json", "-").stdout)["operations"] == 3


@pytest.mark.slow
def test_an_output_does_not_replace_the_mapping(tmp_path):
    log, code = save(tmp_path / "log.jsonl", STALE), tmp_path / "calls.py"
    code.write_text(SOURCE)
    assert dscheck("verify", log, "--mapping", code, "--json", code, "--force").exit_code == 2
    assert code.read_text() == SOURCE


def test_values_are_taken_as_they_are():
    values = ["7", 7, "", "null", None, True, 1.0, (1, "1"), frozenset({1}), {"a": 1}]
    history = build(*(Op("write", value, process=0) for value in values))
    assert [repr(one.argument) for one in list_operations(history)] == list(map(repr, values))


def test_a_record_gives_several_operations_or_none():
    def batch(record):
        for value in record["values"]:
            yield Op("enqueue", value, process=0)

    history = to_history([{"values": [1, 2]}, {"values": []}, {"values": [3]}], mapping=batch)
    assert history.line.tolist() == [1, 1, 3]
    assert "1 record (passed over by the mapping)" in map(str, history.account.left_out)


def test_notes_are_kept_between_records():
    def running(record, notes):
        notes["total"] = notes.get("total", 0) + record["n"]
        return Op("write", notes["total"], process=0)

    history = to_history([{"n": 1}, {"n": 2}], mapping=running)
    assert [one.argument for one in list_operations(history)] == [1, 3]


@pytest.mark.slow
def test_a_read_without_a_result_is_not_a_read_of_nil():
    write = Op("write", 1, invoked=1, returned=2)
    assert verify(build(write, Op("read", None, None, invoked=3, returned=4))).verdict is Verdict.VIOLATED
    assert verify(build(write, Op("read", invoked=3, returned=4))).verdict is Verdict.UNDECIDED


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("keywords", "expected"),
    [
        ({}, "ok"),
        ({"outcome": "fail"}, "fail"),
        ({"outcome": "unknown"}, "info"),
        ({"outcome": 503}, "info"),
        ({"outcome": "absent"}, "ok"),
        ({"error": "timeout"}, "info"),
    ],
)
def test_outcomes(keywords, expected):
    assert build(Op("get", None, None, key="x", **keywords)).operation(0).outcome == expected


START = datetime(2026, 3, 2, 9, tzinfo=UTC)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("times", "options"),
    [
        ({"invoked": "2026-03-02T09:00:00.000000Z", "duration": "1500us"}, {}),
        ({"invoked": "2026-03-02 09:00:00.000000 UTC", "duration": 1500}, {"duration_unit": "us"}),
        ({"returned": 1772442000001500, "duration": timedelta(microseconds=1500)}, {}),
        ({"invoked": START, "returned": START + timedelta(microseconds=1500)}, {}),
        ({"invoked": 1772442000000.0, "returned": 1772442000001.5}, {"time_unit": "ms"}),
    ],
)
def test_times_and_units(times, options):
    history = build(Op("write", 1, **times), **options)
    start = int(START.timestamp()) * 10**9
    assert history.invoke_time[0] == pytest.approx(start, abs=3_000, rel=0)
    assert history.return_time[0] == pytest.approx(start + 1_500_000, abs=3_000, rel=0)


@pytest.mark.slow
def test_events_are_paired_by_process_and_their_order_is_real_time():
    write = [Invoke("write", 1, process="ann"), Return(process="ann")]
    call, end = Invoke("read", process="bob"), Return(None, process="bob")
    assert verify(build(*write, call, end)).verdict is Verdict.VIOLATED
    assert verify(build(write[0], call, write[1], end), allow_vacuous=True).verdict is Verdict.HOLDS
    assert build(*write).invoke_time is None


def test_events_with_ids_come_in_any_order_and_one_that_never_returns_is_unknown():
    history = build(
        Return(1, id="b", time=4), Invoke("read", id="b", time=3), Invoke("write", 1, id="a", time=1)
    )
    assert [(one.function, one.outcome, one.result) for one in list_operations(history)] == [
        ("write", "info", None),
        ("read", "ok", 1),
    ]
    assert history.returned[0] == NEVER


def test_each_process_may_number_its_own_calls():
    invocations = [Invoke("read", process=name, id=1, time=1) for name in "ab"]
    history = build(
        *invocations, Return("b", process="b", id=1, time=2), Return("a", process="a", id=1, time=3)
    )
    assert [(one.process, one.result) for one in list_operations(history)] == [("a", "a"), ("b", "b")]


def test_transactions_as_steps_and_as_lists_agree():
    steps = [("r", "x", None), ("w", "x", 1)], [("r", "x", None), ("w", "x", 2)]
    lists = [Op("txn", micro=micro, process=n) for n, micro in enumerate(steps)]
    rows = [
        Op(f, value=v, key=k, process=n, transaction=n) for n, micro in enumerate(steps) for f, k, v in micro
    ]
    assert [one.micro for one in list_operations(build(*rows))] == list(map(tuple, steps))
    assert verify(build(*lists)).verdict is Verdict.VIOLATED


def test_a_final_read_is_marked():
    history = build(Op("add", 1, process=0), Op("read", None, {1}, process=1, final=True))
    assert history.final.tolist() == [False, True]


@pytest.mark.slow
def test_several_files_keep_their_lines(tmp_path):
    save(tmp_path / "a.jsonl", STALE[:2])
    (tmp_path / "b.jsonl.gz").write_bytes(gzip.compress(json.dumps(STALE[2]).encode()))
    history = read(tmp_path, mapping=calls)
    assert [history.locate(row) for row in range(3)] == [("a.jsonl", 1), ("a.jsonl", 2), ("b.jsonl.gz", 1)]
    assert verify(history).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_records_nested_in_one_value(tmp_path):
    log = tmp_path / "export.json"
    log.write_text(json.dumps({"data": [{"rows": STALE[:1]}, {"rows": STALE[1:]}]}, indent=2))
    nested = mapping(records="data.rows")(lambda record: calls(record))
    assert verify(log, mapping=nested).verdict is Verdict.VIOLATED
    assert (
        verify(
            log, mapping=lambda whole: [calls(r) for part in whole["data"] for r in part["rows"]]
        ).exit_code
        == 1
    )


def test_fields_that_are_never_read_are_listed():
    records = [{**one, "level": "info", "http": {"host": "h", "port": 80}} for one in FRESH]

    def with_port(record):
        return calls(record) if record["http"].get("port") else []

    assert describe_left_out(records, with_port) == "fields level, http.host (not used)"
    assert "not used" not in describe_left_out(records, with_port, ignore="level,http")


@pytest.mark.parametrize(
    "use",
    [
        lambda r: r.get("extra"),
        lambda r: "extra" in r,
        lambda r: r.pop("extra"),
        lambda r: r.copy()["extra"],
        lambda r: "{extra}".format_map(r),
    ],
)
def test_each_way_to_read_a_field_counts(use):
    def function(record):
        use(record)
        return calls(record)

    assert not describe_left_out([{**one, "extra": 1} for one in FRESH], function)


@pytest.mark.slow
@pytest.mark.parametrize("copy", [dict, lambda r: {**r}, lambda r: r.copy(), lambda r: dict(r.items())])
def test_a_copy_of_the_record_does_not_hide_a_correlated_field(copy):
    conditional = [{**one, "if_absent": True} if one["verb"] == "put" else one for one in FRESH]
    assert verify(FRESH, mapping=lambda record: calls(copy(record))).exit_code == 0
    result = verify(conditional, mapping=lambda record: calls(copy(record)))
    assert result.exit_code == 3
    assert "if_absent" in result.account.obstacle


def test_a_loop_over_a_nested_object_reads_it():
    def function(record):
        return Op("read", None, {name: int(amount) for name, amount in record["balances"].items()})

    assert not describe_left_out([{"balances": {"a": "1", "b": "2"}}], function)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("option", "is_read", "exit_code"), [("", False, 0), ("NX", False, 3), ("NX", True, 0)]
)
def test_text_after_a_pattern_is_an_unread_field(option, is_read, exit_code):
    def function(record):
        call = fields_of(record, "text", r"(?P<at>\d+) (?P<op>\w+) (?P<value>\d+)")
        if is_read:
            fields_of(record, "text", r"(?P<nx>NX)").get("nx")
        time = int(call["at"])
        return Op(call["op"], value=call["value"], process="a", invoked=time, returned=time + 1)

    lines = [f"10 set 1 {option}", "20 get 1", f"30 set 2 {option}", "40 get 2"]
    result = verify([{"text": line} for line in lines], mapping=function)
    assert result.exit_code == exit_code
    assert ("text.(after the match)" in str(result)) == bool(exit_code)


def test_an_object_that_is_a_value_is_read_whole():
    records = [{"balances": {"a": 1, "b": 2}}]
    assert not describe_left_out(records, lambda record: Op("read", None, record["balances"]))


def test_the_pairs_of_logfmt_are_not_listed_again_as_text(tmp_path):
    log = tmp_path / "log.txt"
    log.write_text("".join(f"INFO {' '.join(f'{k}={v}' for k, v in one.items())}\n" for one in FRESH))
    for function in (calls, lambda record: calls(fields_of(record, "text"))):
        assert list(map(str, read(log, mapping=function).account.left_out)) == ["field text.0 (not used)"]


@pytest.mark.slow
def test_an_unread_field_that_correlates_with_the_operations_is_a_doubt():
    records = [{**one, "if_absent": True} if one["verb"] == "put" else one for one in FRESH]
    result = verify(records, mapping=calls)
    assert result.verdict is Verdict.UNDECIDED
    assert "if_absent" in str(result)
    assert verify(records, mapping=mapping(ignore=["if_absent"])(lambda record: calls(record)))


@pytest.mark.slow
def test_a_field_of_one_late_record_in_a_long_log_is_examined():
    records = [
        {"who": 0, "verb": ("put", "get")[n % 2], "at": "x", "data": n // 2, "t0": 2 * n, "t1": 2 * n + 1}
        for n in range(20_000)
    ]
    records[-2]["if_absent"] = True
    assert "if_absent (not used, but" in describe_left_out(records, calls)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("value", "pattern", "expected"),
    [
        ('{"a": 1}', None, {"a": 1}),
        ({"a": 1}, None, {"a": 1}),
        ([{"key": "op", "type": "string", "value": "get"}], None, {"op": "get"}),
        ("https://h/kv/a%20b?v=1&w=", None, {0: "kv", 1: "a b", "v": "1", "w": ""}),
        ("v=1&w=2", None, {"v": "1", "w": "2"}),
        (
            'a [b c] "d \\"e" f=[1, 2] g="h i" j=',
            None,
            {0: "a", 1: "b c", 2: 'd "e', "f": "[1, 2]", "g": "h i", "j": ""},
        ),
        ('2026-03-02 09:00:00,123 {"a": [1]}', None, {0: "2026-03-02 09:00:00,123", 1: '{"a": [1]}'}),
        ("put(a, [1, 2]) 6 ms (ok)", None, {0: "put", "arg0": "a", "arg1": "[1, 2]", 1: "6 ms", 2: "ok"}),
        ("Call[op=get, k=a] v=f(1) w=(2)", None, {0: "Call", "op": "get", "k": "a", "v": "f(1)", "w": "(2)"}),
        ("f(1) g(2) h[3]", None, {0: "f", "arg0": "1", 1: "g(2)", 2: "h[3]"}),
        ('get a => "b c" (2.5ms) d', None, {0: "get", 1: "a", "=>": "b c", "duration": "2.5ms", 2: "d"}),
        ("f(1) threw E in 6 ms", None, {0: "f", "arg0": "1", "threw": "E", 1: "in", "duration": "6 ms"}),
        ("f() -> {:ok, 5}", None, {0: "f", "->": "5"}),
        ("f() -> {error, busy}", None, {0: "f", "error": "busy"}),
        ("TCP_MISS/200", None, {0: "TCP_MISS", 1: "200"}),
        ("c <-- error: x", None, {0: "c", 1: "<--", "error": "x"}),
        ("c -> f(1) returned", None, {0: "c", 1: "->", 2: "f", "arg0": "1", 3: "returned"}),
        ("get x", r"(?P<f>\w+) (?P<k>\w+)(?P<v> \w+)?", {"f": "get", "k": "x"}),
        ("-", r"(?P<f>\w+)", {}),
        (None, None, {}),
    ],
)  # fmt: skip
def test_fields_of(value, pattern, expected):
    assert fields_of({"x": value}, "x", pattern) == expected
    seen = []

    def twice(record):
        seen.extend(dict(fields_of(record, "x", pattern)) for _ in range(2))
        return Op("write", 1)

    to_history([{"x": value}], mapping=twice)
    assert seen == [expected, expected]


def test_the_callers_records_are_not_changed():
    records = [{"x": "a b"}]
    assert describe_left_out(records, lambda r: Op("write", fields_of(r, "x")[0])) == "field x.1 (not used)"
    assert records == [{"x": "a b"}]


def test_parse_value():
    assert [parse_value(text) for text in ("7", "007", "", "[1, 2]", None, 7)] == [
        7,
        "007",
        None,
        (1, 2),
        None,
        7,
    ]


@pytest.mark.parametrize(
    ("items", "message"),
    [
        ([None], r"line 1: the mapping does not know the record \{'n': 0\}; return an Op"),
        ([{"f": "get"}], "line 1: the mapping returned .* which is no operation"),
        ([[]], "returned no operation"),
        ([Op(None)], "line 1: the function is None"),
        ([Op("put", key="x")], "line 1: put has no argument"),
        ([Op("write", object())], "cannot be a value"),
        ([Op("write", 1, returned=1)], "no time but returned="),
        ([Op("write", 1, returned=1, duration=1)], "duration_unit"),
        ([Op("write", 1, invoked=2, returned=1)], "line 1: .* before it is invoked"),
        ([Op("write", 1, invoked="noon", returned=1)], "line 1: .* is not a time"),
        ([Op("write", 1, outcome="splendid")], "line 1: .* is not an outcome"),
        ([Return(process=1)], "line 1: process 1 returns without an invocation"),
        ([Invoke("read")], "neither an id nor a process"),
        ([Invoke("read", process=1), Invoke("read", process=1)], "line 2: .* already has a pending"),
        ([Invoke("read", id=1), Invoke("read", id=1), Return(1, id=1)], "line 2: call 1 was already invoked"),
        ([Invoke("read", id=1, time=1), Return(1, id=1)], "line 2: the Return has no time"),
    ],
)
def test_mistakes_get_a_message_without_advice_for_tables(items, message):
    with pytest.raises(DscheckError, match=message) as raised:
        build(*items)
    assert "columns" not in str(raised.value)


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("def f(r):\n    return r['nope']", "line 2, in f: KeyError: 'nope'; the record has who, verb"),
        ("def f(r):\n    raise SystemExit(0)", "line 2, in f: SystemExit"),
        ("def f(model, record):\n    return []", "for a history it takes a record"),
        ("def f(r): ...\ndef g(r): ...", "exactly one function"),
        (
            "import dscheck\n@dscheck.mapping(time_unit='min')\ndef f(r): ...",
            "line 2: time_unit='min' is not",
        ),
        ("def f(r:", "line 1"),
    ],
)
def test_errors_in_the_file_name_their_place(tmp_path, code, message):
    (tmp_path / "m.py").write_text(code)
    result = dscheck("verify", save(tmp_path / "log.jsonl", STALE), "--mapping", tmp_path / "m.py")
    assert (result.exit_code, message in result.output) == (4, True), result.output


@pytest.mark.sampled(3)
@pytest.mark.parametrize("option", [("--columns", "key=at"), ("--format", "csv"), ("--order", "time")])
def test_options_that_a_mapping_replaces_are_refused(tmp_path, option):
    (tmp_path / "m.py").write_text(SOURCE)
    result = dscheck("verify", save(tmp_path / "log.jsonl", STALE), "--mapping", tmp_path / "m.py", *option)
    assert (result.exit_code, f"omit {option[0]}" in result.output) == (2, True)
