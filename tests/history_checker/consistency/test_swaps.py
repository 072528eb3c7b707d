"""A write that returns the previous value is checked as a get-and-set, and no other write is."""

from itertools import product
from random import Random
from string import ascii_lowercase

import pytest

from dscheck import Verdict, verify
from dscheck.histories.history import INFO, OK
from dscheck.specifications import Register
from history_checker.brute.orders import is_linearizable
from history_checker.brute.swaps import SwapRegister
from history_checker.histories.jepsen_calls import FORMS, Call, save
from history_checker.linearizability.builders import build_sequential, build_timed
from support.sampling import scale_count

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def generate(random, count, write, values, reply, *, has_deletes=False):
    """Call n takes effect at time 10n. `reply` gets the old value, the new one and the version."""
    rows, state, version = [], None, 0
    for number in range(count):
        start, end = 30 + 10 * number - random.randint(1, 25), 30 + 10 * number + random.randint(1, 25)
        if number == count - 1 or random.random() < 0.3:
            rows.append((number, "get", None, state, start, end, OK))
        elif has_deletes and random.random() < 0.15:
            rows.append((number, "delete", None, None, start, end, OK))
            state, version = None, 0
        else:
            value, version = random.choice(values), version + 1
            if number and random.random() < 0.1:
                rows.append((number, write, value, None, start, end, INFO))
            else:
                rows.append((number, write, value, reply(state, value, version), start, end, OK))
            state = value
    return build_timed(*rows)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("write", "values"),
    [*product(["getset", "put"], ["abc", ascii_lowercase, range(4)]), ("getset", (True, False))],
    ids=repr,
)
def test_swaps_agree_with_brute_force(write, values):
    random, verdicts = Random(1), set()
    for number in range(scale_count(200)):
        seen, error_rate = [None], number % 2 / 2

        def reply(old, new, version, seen=seen, error_rate=error_rate):
            seen.append(old)
            return old if version == 1 or random.random() >= error_rate else random.choice(seen)

        history = generate(random, 10, write, values, reply)
        result = verify(history)
        writes = [call for call in map(history.operation, range(len(history))) if call.function == write]
        is_evident = values == ascii_lowercase and any(
            one.result not in (None, one.argument) for one in writes
        )
        if is_linearizable(history, SwapRegister()):
            excuses = ("nothing was tested", "0 may mean that the call had no effect")
            assert result.verdict is HOLDS or any(text in result.sentence() for text in excuses), result
        elif write == "getset":
            assert result.verdict is VIOLATED or "none was written" in result.sentence(), result
        else:
            assert result.verdict in ({UNDECIDED} if is_evident else {UNDECIDED, HOLDS}), result
        verdicts.add(result.verdict)
    assert {HOLDS, VIOLATED if write == "getset" else UNDECIDED} <= verdicts


OTHER_RESULTS = {
    "echo": (range(4), lambda old, new, version: new),
    "status": (["OK", "a", "b"], lambda old, new, version: "OK"),
    "status that is a value": (["created", "paid", "sent", "lost"], lambda old, new, version: "created"),
    "code": ([200, 201, 202, 203], lambda old, new, version: 200 if version > 1 else 201),
    "count": (range(4), lambda old, new, version: 1),
    "count of changes": (range(1, 4), lambda old, new, version: 1 if old is None else 2),
    "version": (range(1, 9), lambda old, new, version: version),
    "revision": (range(9), lambda old, new, version: version + 2),
}


@pytest.mark.slow
@pytest.mark.parametrize("has_deletes", [False, True])
@pytest.mark.parametrize("kind", OTHER_RESULTS)
def test_other_results_are_no_previous_values(kind, has_deletes):
    random = Random(1)
    for _ in range(scale_count(100)):
        history = generate(
            random, random.choice([6, 12, 40]), "put", *OTHER_RESULTS[kind], has_deletes=has_deletes
        )
        result = verify(history)
        assert result.verdict is HOLDS or "nothing was tested" in result.sentence(), result


@pytest.mark.parametrize(("seventh", "verdict"), [(6, HOLDS), (7, UNDECIDED)])
def test_previous_values_that_rise_like_versions(seventh, verdict):
    writes = [("put", n, seventh if n == 7 else n - 1) for n in range(1, 11)]
    assert verify(build_sequential(*writes, ("get", None, 10)), initial=0).verdict is verdict


def test_two_swaps_that_both_find_nothing_can_be_confirmed():
    history = build_sequential(("getset", 1, None), ("getset", 2, None), ("get", None, 2))
    assert 'use accept=["ambiguous-results:getset"]' in str(verify(history))
    assert verify(history, allow_vacuous=True).verdict is VIOLATED


def list_calls(write, last, read="read"):
    calls = [Call(write, 5, None), Call(write, 6, 5), Call(write, 6, 6), Call(write, 7, last)]
    return [*calls, Call(write, 8, type="info"), Call(read, None, 7)]


@pytest.mark.sampled(5)
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("read", ["read", "get"])
@pytest.mark.parametrize("write", ["getset", "getAndSet", "get-and-set", "swap", "write", "put", "set"])
def test_every_name_and_format(write, read, form, tmp_path):
    assert verify(save(tmp_path, list_calls(write, 6, read), form)).verdict is HOLDS
    file = save(tmp_path, list_calls(write, 5, read), form)
    if write in ("write", "put", "set"):
        assert "they look like previous values" in verify(file).sentence()
        assert verify(file).verdict is UNDECIDED
        assert verify(file, functions={write: "getset"}).verdict is VIOLATED
    else:
        assert verify(file).verdict is VIOLATED


@pytest.mark.parametrize(("write", "wrong"), [("GETSET", VIOLATED), ("put", UNDECIDED)])
@pytest.mark.parametrize("is_correct", [True, False])
def test_a_table(write, wrong, is_correct, tmp_path):
    rows = [f"{write},a,", f"{write},b,a", f"{write},c,{'b' if is_correct else 'a'}", "get,,c", "get,,c"]
    lines = [f"{n},k,{row},{2 * n},{2 * n + 1}" for n, row in enumerate(rows)]
    (file := tmp_path / "log.csv").write_text("\n".join(["client,key,op,value,result,start,end", *lines]))
    assert verify(file).verdict is (HOLDS if is_correct else wrong)


@pytest.mark.slow
@pytest.mark.parametrize(("write", "wrong"), [("getset", VIOLATED), ("put", UNDECIDED)])
def test_out_of_core(write, wrong, tmp_path):
    for last, verdict in ((6, HOLDS), (5, wrong)):
        file = save(tmp_path, list_calls(write, last, "get"), "jsonl")
        assert verify(file, disk=tmp_path / "parts").verdict is verdict


@pytest.mark.slow
@pytest.mark.parametrize("level", ["sequentially-consistent", "causal-consistency", "read-your-writes"])
def test_previous_values_do_not_cost_a_weaker_level_its_pass(level):
    steps = [("put", "a", None), ("put", "b", "a"), ("put", "a", "b"), ("get", None, "a"), ("get", None, "a")]
    history = build_timed(*((0, *step, 2 * n, 2 * n + 1, OK) for n, step in enumerate(steps)))
    assert verify(history, consistency=[level]).verdict is HOLDS


@pytest.mark.parametrize("has_reads", [True, False])
@pytest.mark.parametrize(("last", "verdict"), [(1, HOLDS), (2, VIOLATED)])
def test_independent_keys(last, verdict, has_reads, tmp_path):
    calls = [Call("swap", [key, key], [key, None]) for key in (1, 2)] + [Call("swap", [1, 3], [1, last])]
    reads = [Call("read", [2, None], [2, 2])] if has_reads else []
    assert verify(save(tmp_path, calls + reads)).verdict is verdict


@pytest.mark.parametrize(("last", "verdict"), [(1, HOLDS), (None, VIOLATED)])
def test_keys_in_the_arguments(last, verdict):
    steps = [("getset", ("k", 1), None), ("getset", ("k", 2), last), ("get", "k", 2)]
    assert verify(build_sequential(*steps)).verdict in ({verdict} if last else {verdict, UNDECIDED})


@pytest.mark.parametrize("model", ["register", "register:initial=0", Register(0), "cas-register", "kv"])
def test_a_named_type_has_swaps(model):
    steps = [("set", 1, "OK"), ("set", 2, None), ("getset", 3, 2)]
    assert verify(build_sequential(*steps), model=model).verdict is HOLDS
    assert verify(build_sequential(*steps, ("getset", 4, 2)), model=model).verdict is VIOLATED


@pytest.mark.parametrize("result", [None, "OK", True])
def test_a_swap_that_only_acknowledges_is_no_violation(result):
    history = build_sequential(("swap", 1, result), ("swap", 2, result), ("get", None, 2))
    assert verify(history).verdict is UNDECIDED


@pytest.mark.parametrize("absent", ["", "(nil)"])
def test_a_word_for_no_previous_value(absent):
    history = build_sequential(("put", "a", absent), ("put", "b", "a"), ("get", None, "b"))
    assert verify(history, strict=True).verdict is HOLDS


@pytest.mark.parametrize("delete", ["delete", "GETDEL"])
@pytest.mark.parametrize(("removed", "verdict"), [("b", HOLDS), ("a", UNDECIDED), (None, UNDECIDED)])
def test_a_delete_returns_the_removed_value(delete, removed, verdict):
    steps = [("put", "a", None), (delete, None, "a"), (delete, None, None), ("put", "b", None)]
    history = build_sequential(*steps, (delete, None, removed), ("get", None, None))
    assert verify(history).verdict is verdict
