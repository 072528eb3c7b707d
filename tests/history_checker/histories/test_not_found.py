"""A read that failed with "not found" may show a lost write."""

import json
from contextlib import suppress
from queue import Queue

import pytest

from dscheck import Recorder, verify
from dscheck.histories.history import INFO, OK
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.reading import read
from dscheck.histories.values import NIL
from dscheck.histories.writing import write


def make_events(key, kind="fail", error="not-found"):
    """Yield a write and a read of key 1, then a read of `key` that ends with an error."""
    calls = [("write", 1, 5, "ok", 5, None), ("read", 1, None, "ok", 5, None)]
    for index, (f, call_key, argument, end, result, text) in enumerate(
        [*calls, ("read", key, None, kind, None, error)]
    ):
        call = {"process": index, "f": f, "key": call_key}
        yield call | {"type": "invoke", "value": argument, "time": 2 * index}
        yield call | {"type": end, "value": result, "time": 2 * index + 1, "error": text}


def format_lines(events):
    return "".join(json.dumps(event) + "\n" for event in events)


def pair_keys_with_values(events):
    return [{**e, "value": [e["key"], e["value"]], "key": None} for e in events]


def edn(value):
    return json.dumps(value).replace("null", "nil")


FORMS = {
    "jsonl": format_lines,
    "jepsen-json": lambda events: json.dumps(pair_keys_with_values(events)),
    "jepsen-edn": lambda events: "".join(
        f"{{:type :{e['type']} :error {edn(e.get('error'))} :f :{e['f']} :process {e['process']}"
        f" :value {edn(e['value'])}}}\n"
        for e in pair_keys_with_values(events)
    ),
    "jepsen-log": lambda events: "".join(
        f"{e['process']}\t:{e['type']}\t:{e['f']}\t{edn(e['value'])}\t{edn(e.get('error'))}\n"
        for e in pair_keys_with_values(events)
    ),
}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "run"


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("kind", ["fail", "info"])
@pytest.mark.parametrize(
    ("key", "error", "expected"),
    [
        (1, "not-found", "undecided"),
        (1, ["key-does-not-exist", "é" * 300], "undecided"),
        (2, "not-found", "holds"),
        (1, "connection refused", "holds"),
        (1, None, "holds"),
    ],
)
def test_failed_read_is_also_checked_as_a_read_of_nil(form, kind, key, error, expected, path):
    path.write_text(FORMS[form](make_events(key, kind, error)))
    history = read(path, form)
    assert history.result[-1] == NIL
    assert str(verify(history).verdict) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("key", "expected"), [(1, "undecided"), (2, "holds")])
def test_verdict_is_the_same_out_of_core_in_several_files_and_after_conversion(key, expected, path, tmp_path):
    lines = list(make_events(key))
    path.write_text(format_lines(lines))
    assert str(verify(path, disk=tmp_path / "buckets").verdict) == expected
    for name in ("copy.jsonl", "copy.edn"):
        assert write(read(path), tmp_path / name) == []
        assert str(verify(tmp_path / name).verdict) == expected
    path.write_text(format_lines(lines[:4]))
    (tmp_path / "rest").write_text(format_lines(lines[4:]))
    assert str(verify(read([path, tmp_path / "rest"], order="time")).verdict) == expected


def test_empty_dequeue_beside_a_drain_holds(path):
    calls = [("dequeue", None, "fail", None), ("enqueue", 1, "ok", 1), ("drain", None, "ok", [1])]
    lines = [
        {"process": 0, "f": f, "type": kind, "value": value, "error": "empty" if kind == "fail" else None}
        for f, argument, end, result in calls
        for kind, value in (("invoke", argument), (end, result))
    ]
    path.write_text(json.dumps(lines))
    result = verify(path)
    assert (str(result.verdict), result.account.left_out[0].count) == ("holds", 1)


def test_errors_about_servers_do_not_mean_not_found():
    assert all(map(is_not_found_error, ["nosuchkey", "redis: nil", "cache miss", "nonode", "{:status 404}"]))
    others = ["no such host", "permission denied", "no node was available", "leader not found", "{:code nil}"]
    assert not any(map(is_not_found_error, others))


class Store:
    def __init__(self):
        self.items = {}

    def put(self, key, value):
        self.items[key] = value

    def get(self, key):
        return self.items[key]

    def append(self, key, value):
        self.items[key] += value


@pytest.mark.slow
@pytest.mark.parametrize("no_effect", [(), KeyError])
@pytest.mark.parametrize(("key", "expected"), [("x", "violated"), ("y", "holds")])
def test_watched_read_that_raises_key_error_returns_none(key, expected, no_effect):
    store, recorder = Store(), Recorder(no_effect=no_effect)
    watched = recorder.watch(store)
    watched.put("x", 1)
    watched.get("x")
    store.items.clear()
    with pytest.raises(KeyError):
        watched.get(key)
    assert str(verify(recorder.history).verdict) == expected


def test_lookup_error_means_not_found_only_for_reads():
    recorder = Recorder()
    with suppress(Exception):
        recorder.watch(Queue()).get(block=False)
    with suppress(KeyError):
        recorder.watch(Store()).append("x", "a")
    assert recorder.history.outcome.tolist() == [OK, INFO]


@pytest.mark.slow
@pytest.mark.parametrize("error", [":key-does-not-exist", '[:key-does-not-exist "no such key"]'])
def test_the_advice_names_an_option_that_works(error, tmp_path):
    path = tmp_path / "history.edn"
    path.write_text(
        "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n"
        "{:type :invoke, :f :read, :process 1}\n{:type :ok, :f :read, :value 1, :process 1}\n"
        f"{{:type :invoke, :f :read, :process 1}}\n{{:type :fail, :f :read, :process 1, :error {error}}}\n"
    )
    assert 'outcomes="key-does-not-exist=absent"' in str(verify(path))
    assert str(verify(path, outcomes="key-does-not-exist=absent").verdict) == "violated"
    assert verify(path, outcomes="key-does-not-exist=fail")
