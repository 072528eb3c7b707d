"""Drafts of mappings. `benchmarks/detection` measures them on many more shapes."""

import ast
import json
import random
import re
from datetime import UTC, datetime, timedelta

import pytest

from dscheck import read, verify
from support.command import dscheck

START = datetime(2026, 3, 2, 9, tzinfo=UTC)


def simulate(*, is_stale):
    """Return the calls of three clients on two keys, in the order of completion. Times are microseconds."""
    chance, clocks, calls = random.Random(1), [0, 300, 700], []
    for _ in range(90):
        client = clocks.index(min(clocks))
        start, took = clocks[client] + chance.randrange(100, 900), chance.randrange(3_000, 20_000)
        clocks[client] = start + took
        verb, key = chance.choice(["get", "put"]), chance.choice("ab")
        calls.append({"client": client, "verb": verb, "key": key, "start": start, "took": took})
    written = {"a": [], "b": []}
    for number, call in enumerate(sorted(calls, key=lambda call: call["start"] + call["took"] / 2)):
        values = written[call["key"]]
        values += [1000 + 7 * number] if call["verb"] == "put" else []
        call["value"] = values[-1] if values else None
    calls.sort(key=lambda call: call["start"] + call["took"])
    if is_stale:
        last = next(call for call in reversed(calls) if call["verb"] == "get")
        last["value"] = written[last["key"]][0]
    return calls


def date(microseconds):
    return (START + timedelta(microseconds=microseconds)).isoformat(timespec="microseconds")


def as_json_line(call, **fields):
    named = {"what": f"store.{call['verb'].title()}", "thing": call["key"], "stuff": call["value"]}
    return json.dumps({"level": "info", "worker": call["client"], **named, **fields})


def as_access_log(call):
    status = 200 if call["value"] else 404
    request = f'"{call["verb"].upper()} /kv/{call["key"]} HTTP/1.1" {status}'
    start = int(START.timestamp()) * 10**6 + call["start"]
    return f'10.0.0.{call["client"]} - {request} {start} {call["took"]} "{call["value"] or "-"}"'


def as_events(calls):
    events = []
    for number, call in enumerate(calls):
        argument, result = (call["value"], None) if call["verb"] == "put" else (None, call["value"])
        request = {"dir": "sent", "rid": f"r{number}", "op": call["verb"], "key": call["key"], "v": argument}
        events.append({"at": date(call["start"]), **request})
        events.append(
            {"at": date(call["start"] + call["took"]), "dir": "received", "rid": f"r{number}", "v": result}
        )
    return "\n".join(map(json.dumps, sorted(events, key=lambda event: event["at"])))


def lines(format_call):
    return lambda calls: "\n".join(map(format_call, calls))


def with_end_in_us(call):
    return as_json_line(call, time=date(call["start"] + call["took"]), elapsed=call["took"])


def as_call(call):
    """A line of Logback. Some of the first reads threw an exception, which stands in place of the result."""
    is_put = call["verb"] == "put"
    arguments = f"{call['key']}, {call['value']}" if is_put else call["key"]
    reply = "returned null" if is_put else f"returned {json.dumps(call['value'])}"
    reply = "threw ConnectException" if not is_put and 20_000 < call["start"] < 60_000 else reply
    prefix = f"{date(call['start'] + call['took'])} [worker-{call['client']}] INFO"
    return f"{prefix} {call['verb']}({arguments}) {reply} in {call['took']} us"


def as_w3c_log(calls):
    """The fields change half way, as after a restart."""
    text = ["#Version: 1.0"]
    for number, call in enumerate(calls):
        day, time = date(call["start"] + call["took"]).removesuffix("+00:00").split("T")
        cells = {"date": day, "time": time, "c-ip": f"10.0.0.{call['client']}", "s-port": 443}
        cells |= {"cs-method": call["verb"].upper(), "cs-uri-stem": f"/{call['key']}"}
        cells |= {"time-taken": call["took"], "x-value": call["value"] or "-"}
        cells = cells if number < 20 else {"cs(User-Agent)": '"a b"', **cells}
        text += [f"#Fields: {' '.join(cells)}"] if number in (0, 20) else []
        text.append(" ".join(map(str, cells.values())))
    return "\n".join(text)


def as_fixed_widths(calls):
    rows = [("Op", "Key", "Value", "Start", "End"), ["-" * 26] * 5]
    for call in calls:
        times = (date(time)[:26].replace("T", " ") for time in (call["start"], call["start"] + call["took"]))
        rows.append((call["verb"], call["key"], call["value"] or "", *times))
    return "\n".join([*(" ".join(f"{cell:<26}" for cell in row) for row in rows), "", "(45 rows affected)"])


def as_arrows(calls):
    events = []
    for call in calls:
        is_put, head = call["verb"] == "put", f"client {call['client']}"
        request = f"put({call['key']}, {call['value']})" if is_put else f"get({call['key']})"
        events.append(f"{date(call['start'])} {head} --> {request}")
        reply = "nil" if is_put else call["value"] or "nil"
        events.append(f"{date(call['start'] + call['took'])} {head} <-- {reply}")
    return "\n".join(sorted(events))


def with_decimal_commas(calls):
    rows = [f"{c['verb']};{c['key']};{c['value'] or ''};{date(c['start'])};{c['took'] / 1e3}" for c in calls]
    return "\n".join(["op;key;value;start;took_ms", *(",".join(row.rsplit(".", 1)) for row in rows)])


SHAPES = {
    "W3C": as_w3c_log,
    "fixed widths": as_fixed_widths,
    "arrows": as_arrows,
    "decimal commas": with_decimal_commas,
    "the newest first": lambda calls: lines(with_end_in_us)(calls[::-1]),
    "calls, and errors among the results": lines(as_call),
    "the end, and microseconds": lines(with_end_in_us),
    "the start, and seconds": lines(
        lambda c: as_json_line(c, time=date(c["start"]), elapsed=c["took"] / 1e6)
    ),
    "the time in a prefix": lines(
        lambda c: f"{date(c['start'])} INFO {as_json_line(c, took=str(c['took']) + 'us')}"
    ),
    "words without names": lines(as_access_log),
    "JSON in the strings of one value": lambda calls: json.dumps(
        {"next": None, "events": [{"message": with_end_in_us(call)} for call in calls]}
    ),
    "events": as_events,
}


def draft(folder, text):
    log, code = folder / "service.log", folder / "draft.py"
    log.write_text(text + "\n")
    result = dscheck("verify", log, "--draft-mapping", code)
    assert result.exit_code == 0, result.output
    return log, code, result.output


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("is_stale", [False, True])
@pytest.mark.parametrize("shape", SHAPES)
def test_an_unedited_draft_gives_the_right_verdict(tmp_path, shape, is_stale):
    log, code, _ = draft(tmp_path, SHAPES[shape](simulate(is_stale=is_stale)))
    result = verify(log, mapping=code)
    assert result.exit_code == int(is_stale), f"{code.read_text()}\n{result}"
    assert len(result.history) == 90


def test_the_questions_are_printed_and_are_comments(tmp_path):
    _, code, output = draft(tmp_path, SHAPES["the end, and microseconds"](simulate(is_stale=False)))
    for question in ("Is time the end of an operation?", "Is elapsed in us?", "Is thing the key"):
        assert question in output
        assert f"# - {question}" in code.read_text()
    assert "# Not read: level." in code.read_text()


@pytest.mark.slow
def test_a_correlated_field_that_the_draft_does_not_read_is_a_question_and_a_doubt(tmp_path):
    def with_condition(call):
        condition = {"only_new": "*"} if call["verb"] == "put" else {}
        return as_json_line(call, time=date(call["start"]), took_us=call["took"], **condition)

    log, code, output = draft(tmp_path, lines(with_condition)(simulate(is_stale=False)))
    assert "only_new" in output
    assert verify(log, mapping=code).exit_code == 3


@pytest.mark.slow
def test_an_operation_that_the_sample_did_not_show_is_not_passed_over(tmp_path):
    calls = simulate(is_stale=False)
    log, code, _ = draft(tmp_path, lines(with_end_in_us)(calls))
    with log.open("a") as file:
        file.write('{"what": "started"}\n' + with_end_in_us({**calls[-1], "verb": "truncate"}) + "\n")
    result = dscheck("verify", log, "--mapping", code)
    assert (result.exit_code, "line 92: the mapping does not know" in result.output) == (4, True)


@pytest.mark.slow
def test_text_of_the_log_stays_text_in_the_draft(tmp_path):
    hostile = ["'''\"\"\"\nraise SystemExit(9)\n#", "{1/0}\\", "import", "record", "é\u2028\x00"]

    def with_hostile_names(call):
        inner = json.loads(with_end_in_us(call)) | {"status": hostile[call["client"]]}
        for name in hostile:
            inner = {name: inner, name + "!": name}
        return json.dumps(inner)

    log, code, _ = draft(tmp_path, lines(with_hostile_names)(simulate(is_stale=False)))
    assert not [
        node for node in ast.walk(ast.parse(code.read_text())) if isinstance(node, ast.Raise | ast.Div)
    ]
    assert len(read(log, mapping=code)) == 90


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "text", ["just some words", "a,b\n1,2", '{"a": {"b": []}}', "[[1], [2, 3]]", "x=1 y=2"]
)
def test_a_log_without_operations_gets_a_draft_that_gives_no_verdict(tmp_path, text):
    log, code, output = draft(tmp_path, text)
    assert "Which field is the function" in output
    assert dscheck("verify", log, "--mapping", code).exit_code == 4


@pytest.mark.slow
def test_a_draft_replaces_no_file(tmp_path):
    log, code, _ = draft(tmp_path, lines(with_end_in_us)(simulate(is_stale=False)))
    code.write_text("# edited\n")
    assert dscheck("verify", log, "--draft-mapping", code).exit_code == 2
    assert dscheck("verify", log, "--draft-mapping", log).exit_code == 2
    assert code.read_text() == "# edited\n"
    assert "def read_record" in dscheck("stats", log, "--draft-mapping", "-").stdout


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["the end, and microseconds", "words without names"])
def test_a_refusal_points_to_the_draft(tmp_path, shape):
    (tmp_path / "service.log").write_text(SHAPES[shape](simulate(is_stale=False)) + "\n")
    result = dscheck("verify", tmp_path / "service.log")
    assert (result.exit_code, "--draft-mapping" in result.output) == (4, True), result.output


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("header", "rows", "field"),
    [
        ("who,op,old,new", ["a,write,,1", "a,cas,1,2", "b,cas,2,3", "b,cas,3,4", "a,read,,4"], "new"),
        ("client,op,key,value", ["a,put,k,1", "b,put,j,2", "a,get,k,1", "b,get,j,2"], "value"),
    ],
)
def test_in_a_few_rows_the_client_is_not_confused_with_the_value(tmp_path, header, rows, field):
    log, code, _ = draft(tmp_path, as_table(header, rows))
    assert f'result = parse_value(record.get("{field}"))' in code.read_text()
    assert verify(log, mapping=code, ignore="who")


@pytest.mark.slow
@pytest.mark.parametrize("is_stale", [False, True])
def test_a_time_that_may_be_the_start_or_the_end_gives_no_verdict_until_it_is_answered(tmp_path, is_stale):
    calls = sorted(simulate(is_stale=is_stale), key=lambda call: call["start"])
    rows = [f"{c['verb']},{c['key']},{c['value'] or ''},{date(c['start'])},{c['took']}" for c in calls]
    log, code, _ = draft(tmp_path, "\n".join(["op,key,value,time,took_us", *rows]))
    result = verify(log, mapping=code)
    assert (result.exit_code, "unanswered" in str(result)) == (3, True)
    answered = re.sub(r"unanswered=\[.*?\],", "", code.read_text(), flags=re.DOTALL)
    code.write_text(answered.replace("returned=record", "invoked=record") + "\n")
    assert verify(log, mapping=code).exit_code == int(is_stale)


@pytest.mark.slow
@pytest.mark.parametrize("other", [{"what": "flush", "elapsed": 5}, {"what": "timeout while writing a"}])
def test_a_record_that_may_be_an_operation_is_not_passed_over_in_silence(tmp_path, other):
    log, code, _ = draft(tmp_path, lines(with_end_in_us)(simulate(is_stale=False)) + "\n" + json.dumps(other))
    assert verify(log, mapping=code).exit_code == 3


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("header", "cell"), [("nx", "true"), ("expected", "1")])
@pytest.mark.parametrize(("stored", "value", "exit_code"), [("false", 2, 0), ("true", 3, 1)])
def test_a_conditional_write_becomes_a_cas(tmp_path, header, cell, stored, value, exit_code):
    rows = ["a,put,k,1,,,1,2", "a,put,k,2,,,3,4", f"b,put,k,3,{cell},{stored},5,6", f"a,get,k,{value},,,7,8"]
    log, code, _ = draft(tmp_path, "\n".join([f"client,op,key,value,{header},done,start,end", *rows]))
    assert verify(log, mapping=code).exit_code == exit_code, code.read_text()


def test_a_bare_word_does_not_hide_the_pairs_of_a_line(tmp_path):
    writes = "op=put key=a value=1 start=1 end=2\nop=put key=b value=2 start=3 end=4\n"
    text = writes + "op=get, key=a, miss start=5 end=6"
    log, code, _ = draft(tmp_path, text)
    assert read(log, mapping=code).operation(2).key == "a"


def with_reply(reply, level):
    """A log whose results hold the errors too. One late read has this reply."""
    calls = simulate(is_stale=False)
    last = next(call for call in reversed(calls) if call["verb"] == "get")

    def format_call(call):
        words = f"{call['key']} {call['value']} => OK" if call["verb"] == "put" else None
        words = words or f"{call['key']} => {reply if call is last else call['value'] or 'nil'}"
        prefix = f"{date(call['start'] + call['took'])} {level if call is last else 'INFO'}"
        return f"{prefix} thread={call['client']} {call['verb']} {words} ({call['took']}us)"

    return lines(format_call)(calls)


@pytest.mark.slow
@pytest.mark.parametrize("reply", ["error-7", "ConnectException", "NoSuchElementException"])
def test_a_result_that_may_be_an_error_or_a_wrong_value_is_an_unanswered_question(tmp_path, reply):
    log, code, _ = draft(tmp_path, with_reply(reply, "INFO"))
    result = verify(log, mapping=code)
    assert (result.exit_code, f"is {reply!r}, is that an error" in str(result)) == (3, True)


@pytest.mark.slow
@pytest.mark.parametrize(("reply", "level", "exit_code"), [("ReadTimeout", "WARN", 0), ("7", "INFO", 1)])
def test_the_log_level_shows_that_a_result_is_an_error(tmp_path, reply, level, exit_code):
    log, code, _ = draft(tmp_path, with_reply(reply, level))
    assert verify(log, mapping=code).exit_code == exit_code, code.read_text()


def as_table(header, rows):
    """A table of calls that follow each other."""
    timed = [f"{row},{2 * number},{2 * number + 1}" for number, row in enumerate(rows)]
    return "\n".join([f"{header},start,end", *timed])


def check_draft(folder, text):
    log, code, _ = draft(folder, text)
    return verify(log, mapping=code)


@pytest.mark.slow
@pytest.mark.parametrize(("status", "exit_code"), [(200, 0), (404, 1)])
def test_a_log_without_contents_is_a_set_of_paths(tmp_path, status, exit_code):
    rows = ["HEAD,/b/x,404", "PUT,/b/x,200", "PUT,/b/y,200", "DELETE,/b/y,204", f"HEAD,/b/x,{status}"]
    assert check_draft(tmp_path, as_table("method,url,status", rows)).exit_code == exit_code


def test_without_a_status_the_result_of_head_is_unanswered(tmp_path):
    rows = ["HEAD,/b/x,ok", "PUT,/b/x,ok", "PUT,/b/y,ok"]
    assert check_draft(tmp_path, as_table("method,url,status", rows)).exit_code == 3


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("error", "exit_code"), [("too many requests", 1), ("rejected", 1), ("disk error", 3), ("timeout", 0)]
)
def test_only_a_write_that_was_turned_away_certainly_had_no_effect(tmp_path, error, exit_code):
    rows = ["put,1,", f"put,2,{error}", "get,2,"]
    assert check_draft(tmp_path, as_table("op,value,error", rows)).exit_code == exit_code


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("taken", "exit_code"), [((5, 1, 9, 3), 0), ((5, 1, 9, 9), 1), ((1, 3, 5, 9), 3), ((9, 5, 3, 1), 3)]
)
def test_offer_and_poll_are_a_queue_unless_the_elements_leave_sorted(tmp_path, taken, exit_code):
    rows = [*(f"offer,{value}" for value in (5, 1, 9, 3)), *(f"poll,{value}" for value in taken)]
    assert check_draft(tmp_path, as_table("op,value", rows)).exit_code == exit_code


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("second", "exit_code"), [("b", 0), ("c", 1)])
def test_records_with_offsets_are_those_of_a_log(tmp_path, second, exit_code):
    messages = [{"offset": 0, "body": "a"}, {"offset": 1, "body": second}]
    calls = [{"op": "produce", "body": body, "offset": offset} for offset, body in enumerate("ab")]
    calls.append({"op": "fetch", "batch": messages})
    records = [{"client": 1, **call, "start": 2 * at, "end": 2 * at + 1} for at, call in enumerate(calls)]
    assert check_draft(tmp_path, lines(json.dumps)(records)).exit_code == exit_code


@pytest.mark.slow
@pytest.mark.parametrize("reads", [["get,b,2,200", "get,c,,404"], ["get,b,2,200", "get,a,3,200"]])
def test_a_key_with_the_name_of_a_value_causes_no_false_alarm(tmp_path, reads):
    rows = ["put,a,1,200", "put,b,2,200", "put,a,3,200", *reads]
    assert check_draft(tmp_path, as_table("op,item,content,status", rows)).exit_code in (0, 3)


@pytest.mark.slow
@pytest.mark.parametrize("header", ["path", "zzz", "ClientRequestURI"])
def test_a_key_that_few_reads_show_causes_no_false_alarm(tmp_path, header):
    rows = ["put,/a,1", "get,/b,", "put,/b,2", "get,/c,", "put,/a,3", "get,/b,2"]
    rows = rows if header == "ClientRequestURI" else [row.replace("/", "") for row in rows]
    assert check_draft(tmp_path, as_table(f"op,{header},value", rows)).exit_code in (0, 3)


def test_a_log_level_in_a_table_does_not_show_that_its_time_is_the_end(tmp_path):
    """As ends, the times let the last read overlap the second write."""
    rows = ["put,1,1000,5", "put,2,1010,5", "get,1,1020,30"]
    text = "\n".join(
        ["level,op,value,time,took_ms", *(f"info,{r.replace(',10', ',17419444130')}" for r in rows)]
    )
    assert check_draft(tmp_path, text).exit_code == 3


@pytest.mark.slow
def test_a_port_is_no_duration_in_seconds(tmp_path):
    _, code, _ = draft(tmp_path, as_w3c_log(simulate(is_stale=False)))
    assert 'duration=record.get("time-taken")' in code.read_text()


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("#Fields: op value\nput 1\nget", "line 3: the line has 1 cell, but the header has 2"),
        ("op  value\n--- -----\nput 1\nwrite 1", "line 4: the row is not aligned"),
    ],
)
def test_a_damaged_row_of_a_table_with_spaces_is_an_error(tmp_path, text, problem):
    (tmp_path / "service.log").write_text(text + "\n")
    result = dscheck("verify", tmp_path / "service.log", "--draft-mapping", "-")
    assert (result.exit_code, problem in result.output) == (4, True), result.output


@pytest.mark.slow
def test_a_field_that_repeats_a_used_one_is_ignored(tmp_path):
    def with_copies(call):
        copies = {"again": f"store.{call['verb'].title()}", "account": {"login": f"u{call['client']}"}}
        return as_json_line(call, end=date(call["start"] + call["took"]), took_us=call["took"], **copies)

    log, code, _ = draft(tmp_path, lines(with_copies)(simulate(is_stale=False)))
    assert 'ignore=("again", "account.login")' in code.read_text()
    assert verify(log, mapping=code)


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("rows", "question"),
    [
        ("push,a push,b push,c pop,a pop,b pop,c", "those of a stack"),
        ("push,a push,b push,c pop,c pop,b pop,a", ""),
        ("incr,1 incr,2 get,2 incr,3 incr,4 get,4", "the new count"),
        ("incr,1 incr,2 get,3 incr,3 incr,4 get,10", ""),
        ("add,10 read,10 add,1 read,11 add,2 read,13 add,5 read,18 add,1 read,19", ""),
        ("put,a get,<a> put,b get,<b> put,c get,<c> put,d get,<d>", "never written"),
    ],
)
def test_a_guess_that_most_results_contradict_is_unanswered(tmp_path, rows, question):
    result = check_draft(tmp_path, as_table("op,value", rows.split()))
    assert result.exit_code == (3 if question else 0)
    assert question in str(result)


@pytest.mark.slow
@pytest.mark.parametrize(("is_stale", "exit_code"), [(False, 0), (True, 1)])
def test_a_duration_in_parentheses(tmp_path, is_stale, exit_code):
    def format_line(call):
        rest = f"value={call['value']} -> OK" if call["verb"] == "put" else f"-> {call['value']}"
        prefix = f"{date(call['start'] + call['took'])} INFO [Worker-{call['client']}]"
        return f"{prefix} {call['verb']} key={call['key']} {rest} ({call['took'] / 1000} ms)"

    assert check_draft(tmp_path, lines(format_line)(simulate(is_stale=is_stale))).exit_code == exit_code
