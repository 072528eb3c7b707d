"""Long lists, large sets and memoized properties behave like the built-in ones, and share their parts."""

from __future__ import annotations

from collections import deque
from contextlib import suppress
from random import Random

import pytest

from dscheck import Model, Node, Verdict, action, always, choose, follow, var
from dscheck.checker.notation.items import Items, MethodCall
from dscheck.checker.notation.values import key
from dscheck.trace_validation.semantics import large_values, stand_ins
from dscheck.trace_validation.semantics.large_values import CHUNK_SIZE, LongItems


def draw_call(random, builtin_class, length):
    index = random.choice(
        [0, -1, length, length - 1, -length, -length - 1, random.randrange(length + 1), True]
    )
    calls = [
        ("append", random.random()),
        ("extend", Items(tuple(range(random.randrange(7))))),
        ("__getitem__", index),
        ("__setitem__", index, random.random()),
        ("__len__",),
        ("__ne__", Items(())),
        ("pop",),
        ("pop", index),
        ("popleft",) if builtin_class is deque else ("pop", 0),
        ("insert", index, 7),
    ]
    name, *arguments = random.choice(calls)
    call = MethodCall(builtin_class, name, tuple(arguments))
    if name == "__getitem__" and random.random() < 0.3:
        call.arguments = [slice(index, random.choice([None, -2, 3]))]
    return call


@pytest.mark.sampled(2)
@pytest.mark.parametrize("builtin_class", [list, deque])
def test_a_long_list_behaves_like_a_short_one(builtin_class, monkeypatch):
    monkeypatch.setattr(large_values, "CHUNK_SIZE", 4)
    random = Random(1)
    for _ in range(40):
        plain = Items(tuple(range(random.randrange(5, 20))))
        long = LongItems.split(plain.items)
        for _ in range(30):
            call = draw_call(random, builtin_class, len(plain))
            assert long.evaluate(call) == call.evaluate(plain), (call.name, call.arguments)
            earlier, content = long, plain.items
            plain, long = call.apply(plain), long.apply(call)
            assert (tuple(long), len(long), earlier.items) == (plain.items, len(plain), content)
            if type(long) is not LongItems:
                long = LongItems.split((plain := Items((*plain.items, 0))).items)


def test_keys_of_long_lists_tell_types_apart():
    zeros = (0,) * 2 * CHUNK_SIZE
    assert key(LongItems.split((*zeros, 1))) == key(LongItems.split((*zeros, 1)))
    assert key(LongItems.split((*zeros, 1))) != key(LongItems.split((*zeros, True)))


class Journal(Model):
    entries: list[int] = var([])
    copied: list[int] = var([])
    seen: set[int] = var(set())

    @action
    def add(self, number: int) -> None:
        self.entries.append(number)
        self.seen.add(number)

    @action
    def drop(self) -> None:
        self.seen.remove(self.entries.pop(0))

    @action
    def add_any(self) -> None:
        self.add(choose([-1, -2]))

    @action
    def copy(self) -> None:
        self.copied.extend(self.entries)

    @always
    def agrees(self) -> bool:
        return len(self.seen) == len(self.entries) and (not self.entries or self.entries[-1] in self.seen)


@pytest.mark.slow
def test_variables_grow_and_shrink():
    count = CHUNK_SIZE + 10
    log = [{"action": "add", "number": number, "len(seen)": number + 1} for number in range(count)]
    log += [{"action": "copy"}, {"action": "add_any"}, {"entries[-1]": -2, "copied": list(range(count))}]
    rest = [*range(20, count), -2]
    log += [*[{"action": "drop"}] * 20, {"entries": rest, "seen": rest}]
    result = follow(Journal, log)
    assert result.verdict is Verdict.HOLDS, str(result)
    *_, last = result.trace.states()
    assert last["entries"] == str(rest)
    assert last["seen"] == f"{{{str(sorted(rest))[1:-1]}}}"
    assert follow(Journal, [*log[:count], {"action": "add", "number": 3}]).finding.name == "agrees"


@pytest.mark.slow
def test_a_step_does_not_read_a_whole_long_list(monkeypatch):
    passes = []
    iterate = LongItems.__iter__
    monkeypatch.setattr(LongItems, "__iter__", lambda items: passes.append(1) or iterate(items))
    log = [{"action": "add", "number": n, "len(entries)": n + 1, "entries[-1]": n} for n in range(500)]
    assert follow(Journal, log).verdict is Verdict.HOLDS
    assert len(passes) < 100  # for the trace of the last steps


class Replica(Node):
    log: tuple[int, ...] = var(())

    @property
    def values(self) -> set[int]:
        CALLS.append(self)
        return set(self.log)


CALLS = []


class Replicas(Model):
    def setup(self) -> None:
        self.make(Replica, 2, "r")

    @action
    def write(self, r: Replica, value: int) -> None:
        r.log += (value,)

    @always
    def disjoint(self, a: Replica, b: Replica) -> bool:
        for _ in range(2):
            with suppress(KeyError):
                a.values.pop()  # must not change what the next call returns
        return a is b or all(x != y for x in a.values for y in b.values)


@pytest.mark.slow
def test_a_derived_set_is_computed_once_for_each_change(monkeypatch):
    monkeypatch.setattr(stand_ins, "_SAMPLED_RUNS", ())  # these runs are repeated
    original = vars(Replica)["values"]
    log = [{"action": "write", "args": [f"r{value % 2 + 1}", value]} for value in range(20)]
    CALLS.clear()
    assert follow(Replicas, log).verdict is Verdict.HOLDS
    assert len(CALLS) == 2 + len(log)
    assert vars(Replica)["values"] is original
    for repeated in (0, 18):
        assert follow(Replicas, [*log, {"action": "write", "args": ["r2", repeated]}]).line == 21
