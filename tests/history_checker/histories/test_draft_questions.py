"""Logs that invite a wrong guess. Their unedited draft gives the right verdict, or asks."""

import json
import re

import pytest

from dscheck import verify
from dscheck.common.errors import DscheckError
from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.draft.drafting import draft_mapping
from dscheck.histories.sources.records import ReadOptions

EPOCH_MS = 1_777_888_800_000


def check(folder, records, later=()):
    """Verify the records, and some later ones, with the draft that the first ones give."""
    log, code = folder / "service.jsonl", folder / "draft.py"
    log.write_text("".join(json.dumps(record) + "\n" for record in records))
    code.write_text(draft_mapping([log], ReadOptions()).source)
    log.write_text("".join(json.dumps(record) + "\n" for record in (*records, *later)))
    return verify(log, mapping=code)


def asks(result, question):
    return result.exit_code == 3 and question in str(result)


def list_calls(*, is_stale=False, rounds=4):
    """Writes to two keys, each followed by a read of it. The last read may return the key's first value."""
    calls = [
        {"client": (2 * number + step) % 3, "op": op, "key": "ab"[number % 2], "value": f"v{number}"}
        for number in range(rounds)
        for step, op in enumerate(("put", "get"))
    ]
    if is_stale:
        calls[-1]["value"] = "v1"
    return calls


def timed(calls, start="start_ms", end="end_ms", origin=EPOCH_MS):
    """Add times, so that the calls follow each other."""
    return [
        {**call, start: origin + 20 * number + number % 3, end: origin + 20 * number + 5 + number % 4}
        for number, call in enumerate(calls)
    ]


@pytest.mark.slow
@pytest.mark.parametrize("is_stale", [False, True])
@pytest.mark.parametrize(
    "names", [("sent_ms", "acked_ms"), ("issued_us", "acked_us"), ("t_ms", "elapsed_ms")]
)
def test_a_number_that_grows_with_the_start_is_the_end(tmp_path, names, is_stale):
    result = check(tmp_path, timed(list_calls(is_stale=is_stale), *names, origin=7))
    assert result.exit_code == int(is_stale)


@pytest.mark.slow
def test_in_a_few_records_a_number_that_is_never_below_the_start_is_a_question(tmp_path):
    calls = [{"op": op, "value": value} for op, value in (("put", 1), ("put", 2), ("get", 1))]
    assert asks(check(tmp_path, timed(calls, "sent_ms", "acked_ms", 7)), "Is acked_ms a duration")


def test_a_duration_that_grows_with_a_time_of_another_origin_is_a_question(tmp_path):
    records = timed(list_calls(is_stale=True), end="acked_ms")
    records = [{**record, "client": None, "acked_ms": record["acked_ms"] - EPOCH_MS} for record in records]
    assert asks(check(tmp_path, records), "Is acked_ms a duration")


@pytest.mark.slow
def test_two_durations_that_grow_together_are_no_times(tmp_path):
    records = [
        {**call, "start_ms": EPOCH_MS + 100 * number, "took_ms": took, "upstream_ms": took - 1}
        for number, (call, took) in enumerate(zip(list_calls(), (50, 9, 70, 20, 80, 5, 60, 30), strict=True))
    ]
    assert check(tmp_path, records).exit_code == 0


@pytest.mark.slow
def test_a_field_of_nothing_but_nan_is_no_duration(tmp_path):
    assert check(tmp_path, timed({**call, "took_ms": float("nan")} for call in list_calls())).exit_code == 0


@pytest.mark.slow
def test_calls_of_a_client_that_overlap_throughout_are_a_question(tmp_path):
    records = [{**one, "end_ms": one["end_ms"] + 900} for one in timed(list_calls(is_stale=True))]
    assert asks(check(tmp_path, records), "Most calls overlap")


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "fields",
    [{"client": 0}, {"key": "a"}, {"start_ms": EPOCH_MS + 500, "end_ms": EPOCH_MS + 505}],
    ids=["client", "key", "times"],
)
def test_a_record_with_a_field_of_an_operation_is_never_passed_over_in_silence(tmp_path, fields):
    other = {"op": "probe", **fields}
    assert asks(check(tmp_path, [*timed(list_calls()), other]), "op is 'probe'")


@pytest.mark.slow
def test_an_unknown_record_after_the_sample_is_an_error_if_it_has_a_client(tmp_path):
    records = [{"op": "listening", "start_ms": EPOCH_MS}, *timed(list_calls())]
    assert check(tmp_path, records, later=[{"op": "stopping", "start_ms": EPOCH_MS}]).exit_code == 0
    with pytest.raises(HistoryError, match="does not know the record"):
        check(tmp_path, records, later=[{"op": "probe", "client": 0}])


def with_argument_lists(calls):
    return [
        {"client": call["client"], "op": call["op"]}
        | (
            {"args": [call["key"], call["value"]]}
            if call["op"] == "put"
            else {"args": [call["key"]], "result": call["value"]}
        )
        for call in calls
    ]


@pytest.mark.slow
@pytest.mark.parametrize("is_stale", [False, True])
def test_a_list_of_arguments_is_split_into_the_key_and_the_value(tmp_path, is_stale):
    assert check(tmp_path, timed(with_argument_lists(list_calls(is_stale=is_stale)))).exit_code == int(
        is_stale
    )


def test_the_order_of_old_and_new_comes_from_the_data(tmp_path):
    swaps = [
        {"op": "cas", "args": ["a", "v2", "v7"], "result": True},
        {"op": "get", "args": ["a"], "result": "v7"},
    ]
    records = [*with_argument_lists(list_calls()), *({"client": 0, **swap} for swap in swaps)]
    assert check(tmp_path, timed(records)).exit_code == 0


@pytest.mark.slow
def test_pairs_in_a_log_without_a_key_are_a_question(tmp_path):
    calls = [("put", "a", 1), ("put", "b", 2), ("get", "a", 1)]
    records = [{"op": op, "value": [key, value]} for op, key, value in calls]
    assert asks(check(tmp_path, timed(records)), "Is the list in value one value?")


@pytest.mark.slow
@pytest.mark.parametrize("wrapper", ["b'{}'", "Some({})", "'{}'", '["{}"]'])
@pytest.mark.parametrize(("op", "count"), [("get", 4), ("get", 1), ("put", 4)])
def test_a_wrapper_around_some_values_is_a_question(tmp_path, wrapper, op, count):
    calls = list_calls()
    for call in [call for call in calls if call["op"] == op][:count]:
        call["value"] = wrapper.format(call["value"])
    assert asks(check(tmp_path, timed(calls)), "only by such a wrapper")


def list_increments(name, ids):
    """Three increments and a read of 2: correct only if two of them are one call."""
    calls = [{"client": 0, "op": "incr"}] * 3 + [{"client": 1, "op": "get", "value": 2}]
    return timed([{**call, name: id} for call, id in zip(calls, ids, strict=True)])


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("name", "ids"),
    [("request_id", "abbc"), ("rid", "abbc"), ("token", ["9f2c61aa", "41ab07de", "41ab07de", "c07e55b1"])],
)
def test_a_request_id_that_occurs_twice_is_a_question(tmp_path, name, ids):
    assert asks(check(tmp_path, list_increments(name, ids)), f"share their {name}")


def test_clients_may_each_number_their_own_requests(tmp_path):
    assert check(tmp_path, list_increments("request_id", [1, 2, 3, 1])).exit_code == 1


@pytest.mark.slow
def test_a_copied_line_is_a_question(tmp_path):
    first, second, _, read = list_increments("note", "xxxx")
    assert asks(check(tmp_path, [first, second, second, read]), "agree in all fields")


@pytest.mark.slow
def test_a_retry_among_events_is_a_question(tmp_path):
    events = []
    for call in list_increments("request_id", "abbc"):
        link = {"request_id": call["request_id"]}
        events.append({"event": "request", "op": call["op"], "ts": call["start_ms"], **link})
        events.append({"event": "response", "value": call.get("value"), "ts": call["end_ms"], **link})
    assert asks(check(tmp_path, events), "share their request_id")


@pytest.mark.slow
@pytest.mark.parametrize("placeholder", ["MISS", -1])
@pytest.mark.parametrize("is_first", [False, True])
def test_a_result_that_may_stand_for_nothing_is_a_question(tmp_path, placeholder, is_first):
    read = {"client": 0, "op": "get", "key": "a", "value": placeholder}
    deletion = {"client": 0, "op": "delete", "key": "a"}
    calls = [read, *list_calls()] if is_first else [*list_calls(), deletion, read]
    assert asks(check(tmp_path, timed(calls)), "mean that nothing was found")


@pytest.mark.slow
def test_a_value_out_of_thin_air_is_a_violation_if_the_key_exists(tmp_path):
    calls = [*list_calls(), {"client": 0, "op": "get", "key": "a", "value": "MISS"}]
    assert check(tmp_path, timed(calls)).exit_code == 1


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("op", "value"), [("set_if_newer", "v9"), ("get_stale", "v0"), ("delete_all", None)])
def test_a_function_with_a_further_word_is_a_question(tmp_path, op, value):
    calls = [*list_calls(), {"client": 0, "op": op, "key": "a", "value": value}]
    assert asks(check(tmp_path, timed(calls)), f"Is {op!r} a plain")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "question"), [("took", "Is took in s?"), ("queued_s", "the duration of the whole operation")]
)
def test_a_duration_that_neither_its_name_nor_the_data_confirm_is_a_question(tmp_path, name, question):
    """As seconds, the numbers make the stale read overlap the write before it."""
    records = [
        {**call, "start_ms": EPOCH_MS + 6_000 * number, name: 7 + number % 2}
        for number, call in enumerate(list_calls(is_stale=True))
    ]
    assert asks(check(tmp_path, records), question)


@pytest.mark.slow
@pytest.mark.parametrize(("size", "exit_code"), [(2, 1), (7, 3)])
def test_the_length_of_the_result_is_no_option_of_a_read(tmp_path, size, exit_code):
    calls = [{**call, "n": size if call["op"] == "get" else 0} for call in list_calls(is_stale=True)]
    assert check(tmp_path, timed(calls)).exit_code == exit_code


def parse_rows(header, rows):
    names = ["op", "key", *header.split()]
    return timed(
        {"client": number % 2}
        | {name: cell for name, cell in zip(names, row.split(","), strict=True) if cell}
        for number, row in enumerate(rows)
    )


def list_replacements(status):
    """Two clients replace the same version. The second one gets this status."""
    second = "put,k,v3,9f2c,c07e,200" if status == 200 else f"put,k,v3,9f2c,,{status}"
    return [
        "put,k,v1,,9f2c,200",
        'get,k,v1,,"9f2c",200',
        "put,k,v2,9f2c,41ab,200",
        "get,k,v2,,41ab,200",
        second,
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("status", "exit_code"), [(412, 0), (200, 1)])
def test_a_log_with_etags_is_a_versioned_store(tmp_path, status, exit_code):
    result = check(tmp_path, parse_rows("value if_match etag status", list_replacements(status)))
    assert (result.exit_code, "versioned-kv" in str(result)) == (exit_code, True)


@pytest.mark.slow
def test_a_refusal_of_the_right_version_is_a_violation(tmp_path):
    rows = [*list_replacements(412), "put,k,v4,41ab,,412"]
    assert check(tmp_path, parse_rows("value if_match etag status", rows)).exit_code == 1


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("header", "success", "refusal"),
    [
        ("status", "ok", "CAS_MISMATCH"),
        ("status", "ok", "refused"),
        ("ok", "true", "false"),
        ("error", "", "Stale"),
    ],
)
def test_what_may_be_a_refusal_of_the_right_version_does_not_hold(tmp_path, header, success, refusal):
    rows = [f"{row},{success}" for row in ("put,k,v1,,1", "put,k,v2,1,2", "get,k,v2,,2")]
    records = parse_rows(f"value expected_version version {header}", [*rows, f"put,k,v3,2,,{refusal}"])
    assert check(tmp_path, records).exit_code == 3


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("status", "exit_code"), [(412, 0), (200, 1)])
def test_the_calls_and_returns_of_a_store_may_be_separate_records(tmp_path, status, exit_code):
    events = []
    for number, call in enumerate(parse_rows("value if_match etag status", list_replacements(status))):
        is_put = call["op"] == "put"
        request = ("op", "key", "if_match", *(["value"] if is_put else []))
        reply = ("etag", "status", *([] if is_put else ["value"]))
        for event, time, names in (("request", "start_ms", request), ("response", "end_ms", reply)):
            fields = {name: call.get(name) for name in names}
            events.append({"event": event, "id": number, "ts": call[time], **fields})
    assert check(tmp_path, events).exit_code == exit_code


@pytest.mark.slow
def test_a_version_and_a_condition_with_unusual_names_are_drafted_as_questions(tmp_path):
    result = check(tmp_path, parse_rows("value guard stamp status", list_replacements(200)))
    assert asks(result, "Is guard the version that a write expects?")
    code = (tmp_path / "draft.py").read_text()
    for question in ("Is guard the version that a write expects?", "Is stamp the version of the entry"):
        assert f"# To answer: {question}" in code
    (tmp_path / "answered.py").write_text(re.sub(r"unanswered=\[.*?\],", "", code, flags=re.DOTALL))
    assert verify(tmp_path / "service.jsonl", mapping=tmp_path / "answered.py").exit_code == 1


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("header", "rows", "question"),
    [
        (
            "value if_match etag status",
            "put,k,1,,a,ok put,k,2,a,b,ok get,k,2,,b,ok",
            "What shows that a write",
        ),
        ("value version at", "put,k,a,1, put,k,b,2, get,k,b,2, get,k,a,1,1", "What is at?"),
        ("value version", "put,k,a,0 get,k,a,1 put,k,b,1 get,k,b,2", "Is version the version of the entry"),
        ("value revision", "put,k,a,5 get,k,a,5 put,j,b,3 get,j,b,3", "Does each key have its own revision?"),
        ("value ttl", "put,k,a,1 get,k,a,", "Is ttl in seconds?"),
        ("value ex reply", "set,k,a,9,1 get,k,,,a set,k,b,9,0 get,k,,,a", "What does reply mean"),
    ],
)
def test_an_uncertain_role_in_a_store_is_a_question(tmp_path, header, rows, question):
    assert asks(check(tmp_path, parse_rows(header, rows.split())), question)


@pytest.mark.slow
@pytest.mark.parametrize(("ttl", "found", "exit_code"), [(5, "", 0), (900, "a", 0), (900, "", 1)])
def test_a_key_may_be_gone_only_after_its_time_to_live(tmp_path, ttl, found, exit_code):
    rows = ["put,j,b,", "get,j,b,", f"put,k,a,{ttl}", f"get,k,{found},"]
    assert check(tmp_path, parse_rows("value ttl_ms", rows)).exit_code == exit_code


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("status", "exit_code"), [(200, 0), (404, 1)])
def test_head_beside_get_reads_whether_the_key_exists(tmp_path, status, exit_code):
    rows = ["HEAD,k,,404", "PUT,k,a,200", "GET,k,a,200", f"HEAD,k,,{status}"]
    assert check(tmp_path, parse_rows("value status", rows)).exit_code == exit_code


@pytest.mark.slow
def test_the_version_of_the_program_is_no_version_of_a_key(tmp_path):
    result = check(tmp_path, timed({**call, "version": "2.1"} for call in list_calls()))
    assert (result.exit_code, "versioned-kv" in str(result)) == (0, False)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_stale", [False, True])
def test_a_status_of_reads_that_return_written_values_is_a_success(tmp_path, is_stale):
    calls = [
        {**call, "status": "ok" if call["op"] == "put" else "hit"} for call in list_calls(is_stale=is_stale)
    ]
    assert check(tmp_path, timed(calls)).exit_code == int(is_stale)


@pytest.mark.slow
def test_an_unknown_status_of_writes_may_be_a_success(tmp_path):
    calls = [{**call, "status": "ok"} for call in list_calls(is_stale=True)]
    calls[-2]["status"] = "replaced"
    assert asks(check(tmp_path, timed(calls)), "What does status mean")


@pytest.mark.slow
def test_the_members_of_a_set_are_no_wrapper(tmp_path):
    calls = [{"op": "SADD", "key": "s", "member": f"m{number}"} for number in range(3)]
    calls.append({"op": "SMEMBERS", "key": "s", "reply": ["m0", "m1", "m2"]})
    assert check(tmp_path, timed(calls)).exit_code == 0


@pytest.mark.slow
def test_replies_to_writes_that_vary_in_the_field_of_the_results_are_a_question(tmp_path):
    calls = [
        {**call, "reply": "OK" if call["op"] == "put" else call["value"]} for call in list_calls(rounds=8)
    ]
    calls = [call if call["op"] == "put" else {**call, "value": None} for call in calls]
    assert check(tmp_path, timed(calls)).exit_code == 0
    calls += [{"client": 0, "op": "delete", "key": "a", "reply": f"(integer) {count}"} for count in (1, 0)]
    assert asks(check(tmp_path, timed(calls)), "What does reply mean for delete")


@pytest.mark.slow
def test_a_conditional_write_without_any_reply_is_a_question(tmp_path):
    calls = [*list_calls(), {"client": 0, "op": "put", "key": "a", "value": "v9", "mode": "NX"}]
    assert asks(check(tmp_path, timed(calls)), "What shows that such a put was refused")


def answer(folder, records, *edits):
    """Verify the records with their draft, after these replacements and without its questions."""
    check(folder, records)
    code = re.sub(r"(?s)    unanswered=\[.*?\n    \],\n", "", (folder / "draft.py").read_text())
    for old, new in edits:
        assert old in code
        code = code.replace(old, new)
    (folder / "answered.py").write_text(code)
    return verify(folder / "service.jsonl", mapping=folder / "answered.py")


@pytest.mark.slow
def test_a_status_of_one_word_is_listed_beside_one_of_several(tmp_path):
    calls = [{**call, "status": "FINE"} for call in list_calls(is_stale=True)]
    calls.append({"client": 0, "op": "get", "key": "a", "status": "SERVER_ERROR timeout"})
    assert answer(tmp_path, timed(calls)).exit_code == 1


def test_a_status_that_the_draft_has_not_seen_is_refused(tmp_path):
    records = timed([{**call, "status": "FINE"} for call in list_calls(is_stale=True)])
    with pytest.raises(HistoryError, match="'cached' is not an outcome; add it to OUTCOMES"):
        check(tmp_path, records[:-1], [{**records[-1], "status": "CACHED"}])


@pytest.mark.slow
@pytest.mark.parametrize("command", ["add", "INSERT IF NOT EXISTS", "SETNX"])
def test_a_write_that_needs_an_absent_key_is_drafted(tmp_path, command):
    create = {"client": 0, "op": command, "key": "a", "value": "v9"}
    for applied in (False, True):
        assert answer(tmp_path, timed([*list_calls(), {**create, "applied": applied}])).exit_code == applied


@pytest.mark.slow
def test_a_value_with_spaces_is_not_split(tmp_path):
    calls = [{**call, "value": f"x {call['value']} y"} for call in list_calls(is_stale=True)]
    result = check(tmp_path, timed(calls))
    assert result.exit_code == 1
    assert result.history.operation(0).argument == "x v0 y"


@pytest.mark.slow
def test_an_unknown_function_that_returns_lists_reads_a_set(tmp_path):
    calls = [{"client": 0, "op": "insert", "element": one} for one in (1, 2)]
    assert answer(tmp_path, timed([*calls, {"client": 0, "op": "list", "elements": [2]}])).exit_code == 1


@pytest.mark.slow
def test_a_function_that_does_not_fit_gets_the_choices(tmp_path):
    with pytest.raises(DscheckError, match="no data type"):
        check(tmp_path, timed([*list_calls(), {"client": 0, "op": "swizzle", "key": "a", "value": "v9"}]))
    assert re.search(r'(?s)has: .*\(value\).*\n    "swizzle"', (tmp_path / "draft.py").read_text())


def test_a_fencing_token_is_the_result_of_its_acquisition(tmp_path):
    calls = [
        call
        for token in (1, 3, 2)
        for call in ({"client": 0, "op": "lock", "fencing_token": token}, {"client": 0, "op": "unlock"})
    ]
    assert answer(tmp_path, timed(calls)).exit_code == 1


def test_a_timeout_among_the_replies_0_and_1_does_not_make_them_outcomes(tmp_path):
    replies = [("SADD", "a", "1"), ("SADD", "b", "TIMEOUT"), ("SISMEMBER", "a", "1"), ("SISMEMBER", "a", "0")]
    calls = [{"client": 0, "op": op, "member": member, "reply": reply} for op, member, reply in replies]
    assert answer(tmp_path, timed(calls)).exit_code == 1


def renamed(calls, **names):
    return timed({**call, "op": names.get(call["op"], call["op"])} for call in calls)


@pytest.mark.slow
@pytest.mark.parametrize("is_stale", [False, True])
def test_a_word_that_all_functions_share_is_not_their_meaning(tmp_path, is_stale):
    records = renamed(list_calls(is_stale=is_stale), get="GetValue", put="SetValue")
    assert check(tmp_path, records).exit_code == int(is_stale)


@pytest.mark.slow
def test_a_deletion_of_a_range_of_one_key_is_no_read(tmp_path):
    calls = [*list_calls(), *({"client": 0, "op": op, "key": "a"} for op in ("DeleteRange", "get"))]
    assert check(tmp_path, renamed(calls, get="Range")).exit_code == 0


@pytest.mark.slow
def test_a_name_with_two_meanings_is_a_question(tmp_path):
    records = renamed(list_calls(), put="peek_push", get="pop")
    assert asks(check(tmp_path, records), "two meanings")


@pytest.mark.slow
def test_a_read_that_never_has_a_value_beside_one_that_has_is_a_question(tmp_path):
    calls = [*list_calls(), {"client": 0, "op": "load", "key": "a"}]
    assert asks(check(tmp_path, timed(calls)), "never has a value")


@pytest.mark.slow
def test_a_doubt_about_an_unread_field_keeps_a_violation_undecided(tmp_path):
    calls = [{**call, "stamp": f"s{call['value']}x"} for call in list_calls(is_stale=True, rounds=8)]
    assert asks(
        check(tmp_path, timed(calls)), 'unanswered question "A violation may be hidden in field stamp'
    )


@pytest.mark.slow
def test_a_key_that_drops_a_varying_part_of_its_path_is_a_question(tmp_path):
    calls = [
        {"client": call["client"], "op": call["op"], "value": call["value"]}
        | {"url": f"/kv/{'xy'[number // 8 % 2]}/{'abc'[number // 2 % 3]}"}
        for number, call in enumerate(list_calls(rounds=12))
    ]
    assert asks(check(tmp_path, timed(calls)), "Calls that share it differ")


@pytest.mark.slow
def test_a_shared_word_counts_if_it_is_a_whole_name(tmp_path):
    assert asks(check(tmp_path, renamed(list_calls(), put="get_then_put")), "two meanings")
