"""`cas [key old new]` beside `write [key value]` and `read [key value]` is read with keys."""

import random

import pytest

from dscheck import Specification, Verdict, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.writing import write
from history_checker.histories.jepsen_calls import FORMS, Call, save

CALLS = [Call("write", ["x", 1]), Call("cas", ["x", 1, 2]), Call("read", ["x", None], ["x", 2])]


def generate(seed):
    """Return the calls of a store that sometimes reads wrongly: with triples, and with `[key [old new]]`."""
    dice, state = random.Random(seed), {}
    keys = dice.choice([["x", "y"], [0, 1, 2], [7]])
    calls = [Call("write", [key, 0]) for key in keys]
    state = dict.fromkeys(keys, 0)
    for function in ["cas", "read", *dice.choices(["read", "write", "cas"], k=12)]:
        key, old, new = dice.choice(keys), dice.randrange(3), dice.randrange(3)
        outcome = dice.choice(["ok", "ok", "ok", "info", "fail"])
        if function == "read":
            value = old if dice.random() < 0.2 else state[key]
            calls.append(Call("read", [key, None], [key, value if outcome == "ok" else None], outcome))
            continue
        if function == "cas" and old != state[key]:
            outcome = "fail" if outcome == "ok" else outcome
        elif outcome != "fail":
            state[key] = new
        calls.append(Call(function, [key, old, new] if function == "cas" else [key, new], type=outcome))
    nested = [
        call._replace(argument=[call.argument[0], call.argument[1:]]) if call.function == "cas" else call
        for call in calls
    ]
    return calls, nested


def list_operations(result):
    rows = map(result.history.operation, range(len(result.history)))
    return [(row.function, row.key, row.argument, row.result, row.outcome) for row in rows]


@pytest.mark.sampled(126, ci=9)
@pytest.mark.parametrize("seed", range(120))
def test_triples_mean_the_same_as_nested_pairs(seed, tmp_path):
    calls, nested = generate(seed)
    expected, result = verify(save(tmp_path, nested)), verify(save(tmp_path, calls, FORMS[seed % len(FORMS)]))
    assert (list_operations(result), result.verdict) == (list_operations(expected), expected.verdict)


@pytest.mark.slow
@pytest.mark.parametrize(("key", "open", "declared"), [("x", 3, 1), ("y", 0, 0)])
def test_a_read_that_found_nothing_keeps_its_key(key, open, declared, tmp_path):
    path = save(tmp_path, [*CALLS, Call("read", [key, None], type="fail", error="not-found")])
    assert (verify(path).exit_code, verify(path, outcomes="not-found=absent").exit_code) == (open, declared)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["get put compare-and-set", "r w cas"])
def test_synonyms_and_results_of_cas(name, tmp_path):
    get, put, cas = name.split()
    calls = [Call(put, ["x", 1]), Call(cas, ["x", 5, 6], False), Call(cas, ["x", 1, 2], ["x", True])]
    assert verify(save(tmp_path, [*calls, Call(get, ["x", None], ["x", 2])])).verdict is Verdict.HOLDS


@pytest.mark.sampled(9)
@pytest.mark.parametrize(
    "calls",
    [
        [Call("write", [1, 60]), Call("cas", [1, 2, 60]), Call("read", None, 2)],
        [Call("write", ["a", 1]), Call("cas", ["a", 1, "b"]), Call("read", None, ["b", 2])],
        [CALLS[0], Call("cas", [1, 2, "x"]), CALLS[2]],
        [*CALLS[:2], Call("read", ["x", None], ["y", 2])],
        [*CALLS, Call("cas", [2, 3])],
        [*CALLS, Call("write", 3)],
        CALLS[:2],
    ],
    ids=["time to live", "versions", "key last", "another key", "a pair", "a plain write", "no read"],
)
def test_other_triples_are_refused(calls, tmp_path):
    with pytest.raises(HistoryError, match="cas"):
        verify(save(tmp_path, calls))


def test_a_users_type_gets_the_triples(tmp_path):
    arguments = set()

    class Anything(Specification):
        name, functions = "anything", ("read", "write", "cas")

        def initial(self):
            return 0

        def step(self, state, call):
            arguments.add(call.argument)
            return state

    path = save(tmp_path, CALLS)
    verify(path, model=Anything())
    assert arguments == {("x", 1), ("x", 1, 2), None}
    arguments.clear()
    verify(read(path), model=Anything())
    assert ("x", 1, 2) in arguments


@pytest.mark.sampled(2)
@pytest.mark.parametrize("format", ["jsonl", "jepsen-edn"])
def test_a_history_that_was_read_or_converted_before(format, tmp_path):
    history = read(save(tmp_path, CALLS))
    write(history, tmp_path / "copy", format)
    assert verify(history).verdict is verify(tmp_path / "copy").verdict is Verdict.HOLDS


def test_a_check_on_disk_is_refused(tmp_path):
    with pytest.raises(HistoryError, match="may be a key"):
        verify(save(tmp_path, CALLS), disk=tmp_path)
