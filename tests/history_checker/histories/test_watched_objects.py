"""Twins of watched objects, one correct and one with a bug, in the shapes that clients have."""

from __future__ import annotations

import sqlite3
from contextlib import suppress

import pytest

from dscheck import DscheckError, Recorder, Specification, verify
from dscheck.specifications.specification import REFUSED


def verdict_of(recorder, **options):
    return str(verify(recorder.history, **options).verdict)


class Ledger(Specification):
    name, functions = "ledger", ("transfer", "balance")

    def initial(self):
        return (10, 10)

    def step(self, state, call):
        if call.function == "balance":
            return state if call.returned(state[call.argument]) else REFUSED
        source, target, amount = call.argument
        return tuple(n + amount * ((i == target) - (i == source)) for i, n in enumerate(state))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("direction", "verdict"), [(1, "holds"), (-1, "violated")])
def test_keywords_reach_a_specification_in_the_order_of_the_parameters(direction, verdict):
    class Bank(list):
        def transfer(self, source, target, amount):
            self[source] -= direction * amount
            self[target] += direction * amount

        def balance(self, account):
            return self[account]

    recorder = Recorder()
    bank = recorder.watch(Bank([10, 10]))
    bank.transfer(target=1, source=0, amount=3), bank.balance(0)
    assert verdict_of(recorder, model=Ledger()) == verdict


class Store:
    def __init__(self, *, is_correct=True):
        self._values, self._is_correct, self.errors = {}, is_correct, []

    def put(self, key, value, nx=False, overwrite=True, if_version=None, **_):
        if self._is_correct and (nx or not overwrite) and key in self._values:
            return False
        self._values[key] = value
        return True

    def get(self, key):
        if self.errors:
            raise self.errors.pop()
        return self._values.get(key)

    def delete(self, key, recursive=False):
        for name in [name for name in self._values if name == key or (recursive and name.startswith(key))]:
            del self._values[name]


@pytest.mark.slow
@pytest.mark.parametrize(
    "error",
    [
        sqlite3.OperationalError("disk is full"),
        RuntimeError("boom"),
        OSError(5, "I/O error"),
        PermissionError(),
        Exception("injected fault"),
        Exception("500 Internal Server Error"),
    ],
    ids=repr,
)
def test_a_fault_in_a_read_is_no_doubt(error):
    recorder, store = Recorder(), Store()
    watched = recorder.watch(store)
    watched.put("a", 1)
    store.errors.append(error)
    with suppress(type(error)):
        watched.get("a")
    watched.get("a")
    assert verdict_of(recorder) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("condition", [{"nx": True}, {"overwrite": False}], ids=str)
@pytest.mark.parametrize(("is_correct", "verdict"), [(True, "holds"), (False, "undecided")])
def test_a_write_that_reports_success_against_its_condition_does_not_pass(condition, is_correct, verdict):
    recorder = Recorder()
    store = recorder.watch(Store(is_correct=is_correct))
    store.put("lock", "ann", **condition), store.get("lock"), store.put("lock", "bob", **condition)
    assert verdict_of(recorder) == verdict


@pytest.mark.slow
@pytest.mark.parametrize("condition", [{"if_version": 7}, {"IfNoneMatch": "*"}, {"dry_run": True}], ids=str)
def test_a_condition_that_is_not_checked_is_a_doubt(condition):
    recorder = Recorder()
    store = recorder.watch(Store())
    store.put("a", 1), store.put("a", 2, **condition), store.get("a")
    assert verdict_of(recorder) == "undecided"
    assert "ignore=" in str(verify(recorder.history))


@pytest.mark.slow
def test_an_option_that_may_reach_other_keys_causes_no_false_alarm(tmp_path):
    recorder = Recorder(tmp_path / "run.jsonl")
    store = recorder.watch(Store())
    store.put("a/b", 1), store.delete("a", recursive=True), store.get("a/b")
    recorder.close()
    assert verdict_of(recorder) == "undecided"
    with pytest.raises(DscheckError, match="an option may change other keys"):
        verify(recorder.path, disk=tmp_path / "disk")


@pytest.mark.slow
def test_a_long_key_or_option_is_shortened():
    recorder, store, long = Recorder(), Store(), "x" * 50_000
    watched = recorder.watch(store)
    watched.put("a", 1, **{long: "y"})
    store.put(long, 2)
    watched.get(long)
    result = verify(recorder.history)
    assert str(result.verdict) == "violated"
    assert len(str(result)) < 5_000


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", ["offsets", "log", "total-queue", "bank"])
@pytest.mark.parametrize(("offset", "verdict"), [(1, "holds"), (5, "violated")])
def test_a_specification_is_not_taken_for_the_built_in_one_of_its_name(name, offset, verdict):
    class Offsets(Specification):
        functions = ("send",)

        def initial(self):
            return 0

        def step(self, state, call):
            return state + 1 if call.returned(state) else REFUSED

    Offsets.name = name
    result = verify([(0, "send", "a", 0), (0, "send", "b", offset)], model=Offsets())
    assert (str(result.verdict), result.datatype) == (verdict, name)
    assert "balances" not in str(result)


class Collection(list):
    def push(self, item, priority=0):
        self.append(item)

    def add(self, item, *items):
        self.extend((item, *items))

    def read(self):
        return set(self)


class Steps:
    total = 0

    def inc(self, step=10):
        self.total += step

    def read(self):
        return self.total


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("target", "use", "parameter"),
    [
        (Collection, lambda one: (one.push(1), one.push(2), one.pop(0), one.pop()), "index"),
        (Collection, lambda one: (one.push(1, priority=5), one.pop()), "priority"),
        (Collection, lambda one: (one.add("a"), one.add("b", "c"), one.read()), "items"),
        (Steps, lambda one: (one.inc(), one.read()), "step"),
    ],
)
def test_a_parameter_that_the_data_type_lacks_is_listed_and_causes_no_false_alarm(target, use, parameter):
    recorder = Recorder()
    use(recorder.watch(target()))
    result = verify(recorder.history)
    assert str(result.verdict) == "undecided"
    assert f"option {parameter} (the data type has no such parameter)" in str(result)
