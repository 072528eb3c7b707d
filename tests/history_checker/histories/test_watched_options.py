"""No argument of a watched call hides a violation, or causes a false alarm."""

from __future__ import annotations

import json
import queue
import random

import pytest

from dscheck import Recorder, Specification, read, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.writing import write
from dscheck.specifications.specification import REFUSED
from history_checker.histories.watched_store import Cell, Store
from support.sampling import scale_count


class Basket:
    def __init__(self, *, is_correct=True):
        self._pieces, self._is_correct = 0, is_correct

    def add(self, item, quantity=1):
        self._pieces += quantity if self._is_correct else 1

    def size(self):
        return self._pieces


class Pieces(Specification):
    name, functions = "pieces", ("add", "size")

    def initial(self):
        return 0

    def step(self, state, call):
        if call.function == "size":
            return state if call.returned(state) else REFUSED
        return state + (1 if isinstance(call.argument, str) else call.argument[1])


@pytest.mark.sampled(12)
@pytest.mark.parametrize(("is_correct", "verdict"), [(True, "holds"), (False, "violated")])
def test_own_specification_gets_optional_arguments(is_correct, verdict, check):
    recorder = Recorder()
    basket = recorder.watch(Basket(is_correct=is_correct))
    basket.add("milk"), basket.add("tea", 3), basket.add("jam", quantity=2), basket.size()
    assert check(recorder, model=Pieces()) == verdict


class Directory(Specification):
    """The whole store, with every argument in `call.argument`."""

    name, functions = "directory", ("put", "get", "size")

    def initial(self):
        return ()

    def step(self, state, call):
        entries = dict(state)
        if call.function == "put":
            name, value, *options = call.argument
            return state if options == [True] and name in entries else (*state, (name, value))
        if call.function == "size":
            return state if call.returned(len(entries)) else REFUSED
        found = entries.get(call.argument) if isinstance(call.argument, str) else entries.get(*call.argument)
        return state if call.returned(found) else REFUSED


class Entries(Specification):
    """The whole store, by a specification that never looks into an argument."""

    name, functions = "entries", ("put", "size")

    def initial(self):
        return frozenset()

    def step(self, state, call):
        if call.function == "put":
            return state | {call.argument}
        return state if call.returned(len(state)) else REFUSED


@pytest.mark.sampled(18)
@pytest.mark.parametrize(("is_lost", "verdict"), [(False, "holds"), (True, "violated")])
@pytest.mark.parametrize("model", [Directory(), Entries()], ids=["unpacking", "opaque"])
def test_own_specification_gets_a_name_as_an_argument(model, is_lost, verdict, check):
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.put("bob", "555")
    if is_lost:
        store.values.clear()
    watched.size()
    assert check(recorder, model=model) == verdict


@pytest.mark.sampled(35, ci=2)
@pytest.mark.parametrize(("is_lost", "verdict"), [(False, "holds"), (True, "violated")])
@pytest.mark.parametrize("model", [None, Cell(), Directory()], ids=["built-in", "by key", "whole"])
@pytest.mark.parametrize("value", [1, (1, 2)])
def test_keys_timeouts_conditions_and_defaults(model, value, is_lost, verdict, check):
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.get("x", 0), watched.put("x", value, nx=True), watched.put("x", 3, nx=True)
    watched.put("y", 0, timeout=5), watched.get("y", 0), watched.get("x")
    if is_lost:
        del store.values["x"]
    watched.get("x", 0)
    assert check(recorder, model=model) == verdict


@pytest.mark.sampled(4)
def test_a_mapping_gives_own_specification_its_default(check):
    class Defaults(Cell):
        def step(self, state, call):
            if call.function == "get" and state is None:
                return state if call.returned(call.argument) else REFUSED
            return super().step(state, call)

    recorder = Recorder()
    values = recorder.watch({})
    values.get("x", 7)
    values["x"] = 1
    values.get("x", 7)
    assert check(recorder, model=Defaults()) == check(recorder) == "holds"


@pytest.mark.sampled(3)
def test_a_result_that_equals_the_first_argument_is_kept(check):
    class Total(Specification):
        name, functions = "total", ("add",)

        def initial(self):
            return 0

        def step(self, state, call):
            amount, times = call.argument
            return state + amount * times if call.returned(state + amount * times) else REFUSED

    recorder = Recorder()

    @recorder.wrap
    def add(amount, times=2):
        return amount * times

    add(5, 1)
    assert check(recorder, model=Total()) == "holds"


@pytest.mark.sampled(3)
@pytest.mark.parametrize("job", ["job", (1, "job")])
def test_own_specification_need_not_take_a_timeout(job, check):
    class Jobs(Specification):
        name, functions = "jobs", ("put", "get")

        def initial(self):
            return ()

        def step(self, state, call):
            if call.function == "get":
                return state[1:] if state and call.returned(state[0]) else REFUSED
            if isinstance(job, tuple):
                priority, text = call.argument
                return (*state, (priority, text))
            return (*state, call.argument)

    recorder = Recorder()
    jobs = recorder.watch(queue.Queue())
    jobs.put(job, timeout=1), jobs.get(timeout=1)
    assert check(recorder, model=Jobs()) == "holds"
    jobs.queue.append(job), jobs.get(timeout=1)
    assert check(recorder, model=Jobs()) == "violated"


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("model", [None, Cell()], ids=["built-in", "own"])
@pytest.mark.parametrize(
    ("options", "ignore", "lost", "verdict"),
    [
        ({"timeout": 5}, (), "x", "violated"),
        ({"ttl": 5}, (), None, "holds"),
        ({"ttl": 5}, (), "x", "undecided"),
        ({"ttl": 5}, (), "y", "violated"),
        ({"region": "eu"}, (), None, "holds"),
        ({"region": "us"}, (), None, "holds"),
        ({"region": "us"}, (), "y", "violated"),
        ({"region": "us"}, "region", None, "holds"),
        ({"region": "us"}, ["region"], "x", "violated"),
    ],
)
def test_an_option_counts_if_it_could_change_the_verdict(model, options, ignore, lost, verdict, check):
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store, ignore=ignore)
    watched.put("x", 1, **options), watched.put("y", 2)
    store.values.pop(lost, None)
    watched.get("x"), watched.get("y")
    assert f"option {next(iter(options))}" in str(verify(recorder.history, model=model).account.left_out)
    assert check(recorder, model=model) == verdict


@pytest.mark.slow
def test_an_unknown_option_may_explain_a_violation_on_its_key():
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.put("x", 1, region="us")
    store.values.clear()
    watched.get("x")
    assert str(verify(recorder.history).verdict) == "undecided"


@pytest.mark.slow
def test_a_condition_that_is_not_honoured_is_a_violation():
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.put("x", 1), watched.put("x", 2, nx=True)
    store.values["x"] = 2
    watched.get("x")
    assert str(verify(recorder.history).verdict) == "violated"


def test_other_formats_get_the_calls_without_options(tmp_path):
    recorder = Recorder()
    watched = recorder.watch(Store())
    watched.get("x", 0), watched.put("x", 1, timeout=1), watched.put("x", 2, nx=True), watched.get("x")
    write(recorder.history, tmp_path / "run.edn")
    assert verify(tmp_path / "run.edn")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("options", "verdict"), [({"copies": 2}, "undecided"), ({"tag": "new"}, "holds")])
def test_a_number_that_may_be_an_amount_is_a_doubt(options, verdict, tmp_path):
    class Stack(list):
        def push(self, item, copies=1, tag=""):
            self.append(item)

    recorder = Recorder()
    watched = recorder.watch(Stack())
    watched.push("a", **options), watched.pop(), watched.push("b"), watched.pop()
    result = verify(recorder.history)
    assert str(result.verdict) == verdict
    assert f"option {next(iter(options))}" in str(result)
    with pytest.raises(DscheckError, match="option copies" if "copies" in options else "lose the options"):
        write(recorder.history, tmp_path / "run.edn")


@pytest.mark.sampled(5)
@pytest.mark.parametrize("field", [3, {"arguments": [True]}, {"arguments": [{}]}, {"ignored": 1}, {"a": 1}])
def test_a_malformed_description_is_refused(field, tmp_path):
    lines = [{"dscheck": 1, "x-watch": 1}, {"process": 0, "f": "read", "call": 1, "x-watch": field}]
    (tmp_path / "run.jsonl").write_text("\n".join(map(json.dumps, lines)))
    with pytest.raises(DscheckError, match="line 2: the field x-watch is malformed"):
        read(tmp_path / "run.jsonl")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("result", "dequeued", "verdict"),
    [(None, 2, "undecided"), (1, 2, "undecided"), (None, 1, "undecided"), (False, 2, "violated")],
)
def test_empty_without_a_boolean_result_may_clear_a_queue(result, dequeued, verdict):
    calls = [(0, "enqueue", 1), (0, "empty", None, result), (0, "enqueue", 2), (0, "dequeue", None, dequeued)]
    assert str(verify(calls).verdict) == verdict
    assert str(verify(calls, model="total-queue").verdict) in (verdict, "undecided")
    elsewhere = [{"process": 0, "f": "dequeue", "key": "other", "result": 9}]
    assert str(verify([*calls, *elsewhere]).verdict) == "violated"


def test_the_description_is_not_listed_as_an_unused_field():
    recorder = Recorder()
    watched = recorder.watch(Store())
    watched.put("x", 1), watched.get("x")
    assert verify(recorder.history).account.left_out == ()


@pytest.mark.slow
@pytest.mark.parametrize(("option", "verdict"), [({"ttl": 5}, "violated"), ({"region": "us"}, "undecided")])
def test_an_expiry_does_not_excuse_a_stale_read(option, verdict):
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.put("x", 1, **option), watched.put("x", 2, **option)
    store.values["x"] = 1
    watched.get("x")
    assert str(verify(recorder.history).verdict) == verdict


def generate_correct_calls(rng):
    """Yield overlapping calls of a correct store, each of which takes effect at a multiple of 10."""
    state = None
    for index in range(8):
        line = {"process": index, "f": rng.choice(["put", "put", "get", "get", "delete"]), "key": "x"}
        line |= {"call": 100 + 10 * index - rng.choice([1, 1, 25]), "return": 101 + 10 * index}
        if line["f"] == "put":
            line["argument"], condition = rng.randrange(3), rng.choice(["nx", "xx", "timeout"])
            line["x-watch"] = {"arguments": [0, {condition: True}]}
            applies = {"nx": state is None, "xx": state is not None, "timeout": True}[condition]
            state = line["argument"] if applies else state
        elif line["f"] == "get":
            line |= {"x-watch": {"arguments": [{"default": 0}]}, "result": state or 0}
        else:
            state = None
        if rng.random() < 0.1:
            line.pop("return"), line.pop("result", None)
        yield line


@pytest.mark.slow
def test_concurrent_conditions_and_defaults_raise_no_false_alarm(tmp_path):
    rng, verdicts = random.Random(1), set()
    for _ in range(scale_count(1000)):
        lines = [{"dscheck": 1, "x-watch": 1}, *generate_correct_calls(rng)]
        (tmp_path / "run.jsonl").write_text("\n".join(map(json.dumps, lines)))
        verdicts.add(str(verify(tmp_path / "run.jsonl", model="kv").verdict))
    assert verdicts == {"holds", "undecided"}
