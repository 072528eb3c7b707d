"""A draft decides only what the log shows. Each log here once gave a wrong verdict, or no next step."""

import json
import random

import pytest

from dscheck import Op, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.draft import sample
from history_checker.histories.test_draft_questions import EPOCH_MS, asks, check, list_calls, timed


def write(folder, records):
    path = folder / "table.jsonl"
    path.write_text("".join(json.dumps(record) + "\n" for record in records))
    return path


def with_lost_write(**miss):
    """A read before the first write and one after the last find nothing, and have these fields."""
    nothing = {"client": 0, "op": "get", "key": "a", "value": None, **miss}
    return [nothing, *list_calls(), nothing]


@pytest.mark.slow
def test_an_unknown_status_of_reads_and_deletes_may_mean_not_found(tmp_path):
    calls = [{"rc": "OK", **call} for call in with_lost_write(rc="E_VOID")]
    calls.insert(0, {"client": 1, "op": "delete", "key": "b", "rc": "E_VOID"})
    assert asks(check(tmp_path, timed(calls)), "may have found nothing")


@pytest.mark.slow
def test_an_unknown_error_of_reads_in_a_table_may_mean_not_found(tmp_path):
    path = write(tmp_path, timed(with_lost_write(error="KeyVacant")))
    assert asks(verify(path), "may have found nothing")
    assert verify(path, outcomes="KeyVacant=absent").exit_code == 1


def test_a_result_of_a_table_that_looks_like_nil_is_no_violation(tmp_path):
    assert verify(write(tmp_path, timed(with_lost_write(value="(none)")[:-1]))).exit_code == 3


@pytest.mark.slow
def test_a_table_without_results_is_not_accused(tmp_path):
    calls = [{"client": 0, "op": op, "total": 1} for op in ("increment", "read")]
    assert asks(verify(write(tmp_path, timed(calls))), "the lack of a column for the results")


@pytest.mark.slow
def test_a_key_that_differs_in_each_call_is_a_question(tmp_path):
    calls = timed({**call, "doc": call["key"], "key": f"i{at}"} for at, call in enumerate(list_calls()))
    assert asks(check(tmp_path, calls), "written under one and read under another")
    with pytest.raises(HistoryError, match="'doc' may be the key"):
        verify(write(tmp_path, calls))


@pytest.mark.slow
def test_the_author_of_a_value_is_not_taken_for_the_key(tmp_path):
    calls = [
        {"client": number % 2 if op == "put" else 2, "op": op, "value": number, "author": f"n{number % 2}"}
        for number in range(10)
        for op in ("put", "get")
    ]
    calls[-1] |= {"value": 8, "author": "n0"}
    assert check(tmp_path, timed(calls)).exit_code != 0


def test_an_amount_is_not_taken_for_the_count(tmp_path):
    calls = [
        {"op": op, "amount": 5, "total": 5 * number} for number in range(1, 5) for op in ("increment", "read")
    ]
    assert check(tmp_path, timed(calls)).exit_code != 1


@pytest.mark.slow
def test_a_fixed_schedule_does_not_confirm_the_unit_of_a_duration(tmp_path):
    chance = random.Random(0)
    calls = [
        {**call, "client": 0, "start_ms": EPOCH_MS + 1000 * number, "took": chance.randrange(300, 900)}
        for number, call in enumerate(list_calls())
    ]
    assert asks(check(tmp_path, calls), "Is took in ms?")


@pytest.mark.slow
@pytest.mark.parametrize(
    "later",
    [{"op": "get", "key": "c", "reply": "~"}, {"op": "put", "key": "a", "arg": "v9", "reply": "BUSY"}],
)
def test_a_new_form_after_the_sample_is_a_question(tmp_path, monkeypatch, later):
    monkeypatch.setattr(sample, "_MAX_RECORDS", 16)
    calls = [
        {"op": "put", "key": call["key"], "arg": call["value"], "reply": "OK"}
        if call["op"] == "put"
        else {"op": "get", "key": call["key"], "reply": call["value"]}
        for call in list_calls(rounds=12)
    ]
    assert check(tmp_path, timed(calls)).exit_code == 0
    assert asks(check(tmp_path, timed([*calls, later])), f"if it is {later['reply']!r}")


def list_events(*, is_stale):
    """Events with unknown words. In each round a put and a get of the other key overlap, in varying ways."""
    chance, events = random.Random(0), []
    for number in range(12):
        value = {"value": 1 if is_stale and number == 10 else number} if number else {}
        calls = [
            {"client": 0, "way": "out", "op": "put", "key": "ab"[number % 2], "value": number + 1},
            {"client": 1, "way": "out", "op": "get", "key": "ba"[number % 2]},
        ]
        returns = [{"client": 0, "way": "in"}, {"client": 1, "way": "in", **value}]
        events += chance.sample(calls, 2) + chance.sample(returns, 2)
    return [{**event, "time": EPOCH_MS + at} for at, event in enumerate(events)]


@pytest.mark.slow
@pytest.mark.parametrize("is_stale", [False, True])
def test_events_pair_up_without_known_words(tmp_path, is_stale):
    assert check(tmp_path, list_events(is_stale=is_stale)).exit_code == int(is_stale)


def test_a_client_may_call_again_without_a_return(tmp_path):
    events = list_events(is_stale=True)
    events.remove(next(one for one in events[8:] if one["way"] == "in" and one["client"] == 0))
    assert check(tmp_path, events).exit_code == 1


@pytest.mark.slow
def test_returns_need_no_client_if_they_have_an_id(tmp_path):
    events = []
    for number, call in enumerate(list_calls(is_stale=True)):
        value = call["value"] if call["op"] == "get" else None
        events.append({"event": "call", "id": number, **call, **({"value": None} if value else {})})
        events.append({"event": "return", "id": number, "client": "", "value": value})
    events = [{**event, "time": EPOCH_MS + at} for at, event in enumerate(events)]
    assert check(tmp_path, events).exit_code == verify(write(tmp_path, events)).exit_code == 1


def test_events_that_were_written_together_are_a_question(tmp_path):
    events = [{"event": event, **call} for call in list_calls(is_stale=True) for event in ("call", "return")]
    assert asks(check(tmp_path, events), "No two calls overlap")


def test_results_in_other_words_than_true_and_false(tmp_path):
    calls = [{"client": client, "op": "try_lock", "result": "t"} for client in (0, 1)]
    assert check(tmp_path, timed(calls)).exit_code == 1
    calls[0]["result"], calls[1]["result"] = "acquired", "busy"
    assert asks(check(tmp_path, timed(calls)), "What does the result 'busy' mean")


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_lost", [False, True])
def test_the_reply_of_an_increment_may_be_the_new_count(tmp_path, is_lost):
    amounts = [3, 7, 2, 9, 4, 8, 6, 1, 5, 11, 13, 10]
    calls = [
        {"op": "incrby", "delta": one, "result": sum(amounts[: at + 1])} for at, one in enumerate(amounts)
    ]
    calls[-1]["result"] -= 13 * is_lost
    calls[1:1], calls[4:4] = [{"op": "get", "result": 3}], [{"op": "get", "result": 12}]
    assert check(tmp_path, timed(calls)).exit_code == int(is_lost)


def test_a_range_of_one_key_is_a_read(tmp_path):
    calls = [
        {**call, "op": "Range" if call["op"] == "get" else "Put", "mod_revision": int(call["value"][1:]) + 1}
        for call in list_calls(is_stale=True)
    ]
    assert check(tmp_path, timed(calls)).exit_code == verify(write(tmp_path, timed(calls))).exit_code == 1


@pytest.mark.slow
def test_a_mapping_may_give_the_outcome_refused():
    calls = [
        Op("write", 1, invoked=0, returned=1),
        Op("cas", (1, 2), outcome="refused", invoked=2, returned=3),
    ]
    assert verify([{"at": 0}, {"at": 1}], mapping=lambda record: calls[record["at"]]).exit_code == 1


def test_operations_with_one_id_are_one_call():
    def read_record(record):
        at = record["at"]
        if at == 2:
            return Op("read", result=10, invoked=4, returned=5)
        return Op("inc", 5, id="r1", outcome="ok" if at else "unknown", invoked=2 * at, returned=2 * at + 1)

    assert verify([{"at": at} for at in range(3)], mapping=read_record).exit_code == 1
