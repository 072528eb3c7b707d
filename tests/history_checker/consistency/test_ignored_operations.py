"""Operations that a checker cannot interpret neither hide a violation nor cause a false alarm."""

from __future__ import annotations

from random import Random

import pytest

from dscheck import Builder, DscheckError, Verdict, verify
from dscheck.histories.history import INFO
from history_checker.consistency.test_vacuity import PAIRS, op, save_history, with_outcome

LEVELS = {
    "register": ["linearizable", "sequentially-consistent", "read-your-writes", "eventual"],
    "kv": ["linearizable", "monotonic-reads"],
    "counter": ["linearizable"],
    "set": ["linearizable", "read-your-writes"],
    "queue": ["linearizable", "exactly-once"],
    "total-queue": ["exactly-once", "at-least-once", "at-most-once"],
    "stack": ["linearizable", "at-most-once"],
    "log": ["exactly-once", "in-order", "linearizable", "read-committed"],
    "list-append": ["strict-serializable", "read-committed", "read-your-writes"],
    "rw-register": ["strict-serializable", "causal", "linearizable", "monotonic-reads"],
}


def is_inconclusive(file, function, **options):
    """Whether the file is undecided or rejected, with a message that names the function."""
    try:
        result = verify(file, **options)
    except DscheckError as error:
        return function in str(error)
    return result.verdict is Verdict.UNDECIDED and function in result.sentence()


@pytest.mark.sampled(6)
@pytest.mark.parametrize(("datatype", "level"), [(name, level) for name in LEVELS for level in LEVELS[name]])
def test_an_unknown_function_makes_the_check_inconclusive(datatype, level, tmp_path):
    write, seen, _ = PAIRS[datatype]
    stash, look = op("stash", 1), op("look", None, 7)
    other_key = [op([["w", "y", 1]])] * (datatype == "rw-register")
    for function, operations in (("stash", [*other_key, stash, seen]), ("look", [write, seen, look])):
        assert is_inconclusive(
            save_history(tmp_path, operations), function, model=datatype, consistency=[level]
        )


@pytest.mark.parametrize("level", ["constant-total", "serializable"])
def test_an_unknown_bank_function_makes_the_check_inconclusive(level, tmp_path):
    operations = [op("read", None, {"a": 5}), op("deposit", ["a", 1]), op("read", None, {"a": 6})]
    assert is_inconclusive(
        save_history(tmp_path, operations, datatype="bank"), "deposit", consistency=[level]
    )


def test_totals_of_a_bank_are_compared_with_its_reads(tmp_path):
    file = save_history(tmp_path, [op("read", None, {"a": 5, "b": 5}), op("total", None, 9)])
    assert verify(file, consistency=["constant-total"]).verdict is Verdict.VIOLATED


def test_harmless_functions_are_counted_and_synonyms_still_apply(tmp_path):
    operations = [op("publish", 1), op("consume", None, 1), op("ack", 1), op("ping")]
    result = verify(save_history(tmp_path, operations), model="total-queue")
    assert result
    assert [(omission.what, omission.count) for omission in result.account.left_out] == [
        ("1 call of ping", 1)
    ]
    assert "consume=dequeue, publish=enqueue" in str(result)
    assert (
        verify(save_history(tmp_path, [*operations, operations[1]]), model="total-queue").verdict
        is Verdict.VIOLATED
    )


@pytest.mark.slow
def test_out_of_core_reports_the_same_account(tmp_path):
    file = save_history(tmp_path, [op("insert", 1, True), op("insert", 1, True), op("has", 1, True)])
    result = verify(file, disk=tmp_path / "partitions")
    assert result.verdict is Verdict.UNDECIDED
    assert result.account == verify(file).account


def test_a_violation_before_an_unknown_function_stands(tmp_path):
    write, _, stale = PAIRS["list-append"]
    assert verify(save_history(tmp_path, [write, stale, op("truncate")])).verdict is Verdict.VIOLATED
    assert verify(save_history(tmp_path, [write, op("truncate"), stale])).verdict is Verdict.UNDECIDED


def test_failed_dequeues_alone_prove_no_loss(tmp_path):
    write, seen, empty = PAIRS["total-queue"]
    failed = with_outcome(empty, "fail")
    assert verify(save_history(tmp_path, [write, failed]), model="total-queue").verdict is Verdict.UNDECIDED
    drained = save_history(tmp_path, [write, seen, op("enqueue", 2), failed])
    assert verify(drained, model="total-queue").verdict is Verdict.VIOLATED


def generate_serial(random, kind, *, stale):
    """Generate serial transactions, one of them indeterminate and without steps; optionally a final stale
    read.
    """
    to_value = {"w": lambda writes: writes[-1] if writes else None, "append": tuple, "add": frozenset}[kind]
    builder, state, blank = Builder(), {"x": [], "y": []}, random.randrange(4)
    for step in range(6):
        read, written = random.choice("xy"), random.choice("xy")
        steps = [("r", read, to_value(state[read])), (kind, written, step)]
        state[written].append(step)
        if step == blank:
            builder.respond(builder.invoke(step, "txn"), outcome=INFO)
        else:
            builder.respond(builder.invoke(step, "txn", micro=steps))
    if stale:
        builder.respond(
            builder.invoke(6, "txn", micro=[("r", written, to_value(state[written][:-1] * (kind != "w")))])
        )
    return builder.build()


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("kind", ["w", "append", "add"])
def test_a_transaction_without_steps_explains_only_what_it_could_have_written(kind):
    random, verdicts = Random(kind), set()
    for _ in range(15):
        verdicts.add(verify(generate_serial(random, kind, stale=False)).verdict)
        assert verify(generate_serial(random, kind, stale=True)).verdict is Verdict.VIOLATED
    assert verdicts == {Verdict.HOLDS, Verdict.UNDECIDED}


BLANK = {"f": "txn", "type": "info"}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("level", ["strict-serializable", "linearizable", "causal-consistency"])
def test_a_transaction_without_steps_explains_no_earlier_read(level, tmp_path):
    write, read = op([["w", "x", 1]]), op([["r", "x", 7]])
    assert (
        verify(save_history(tmp_path, [write, read, BLANK]), consistency=[level]).verdict is Verdict.VIOLATED
    )
    assert (
        verify(save_history(tmp_path, [write, BLANK, read]), consistency=[level]).verdict is Verdict.UNDECIDED
    )


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("before", "observed"),
    [
        ([["w", "x", 1], ["w", "x", 2], ["w", "x", 1], ["w", "x", 3]], 1),
        ([["w", "y", 1], ["delete", "y"], ["w", "x", 3]], None),
        ([["inc", "x", 1]], 5),
    ],
    ids=["values repeat", "deletes", "increments"],
)
def test_a_transaction_without_steps_may_do_what_the_others_do(before, observed, tmp_path):
    operations = [*(op([step]) for step in before), BLANK, op([["r", "x", observed]])]
    assert verify(save_history(tmp_path, operations)).verdict is Verdict.UNDECIDED


def test_a_jepsen_transaction_with_value_nil_has_unknown_steps(tmp_path):
    events = [("invoke", 0, "nil"), ("info", 0, "nil"), ("invoke", 1, "nil"), ("ok", 1, "[[:r 1 [7]]]")]
    text = "".join("{{:type :{}, :f :txn, :process {}, :value {}}}\n".format(*event) for event in events)
    (tmp_path / "run.edn").write_text(text)
    assert verify(tmp_path / "run.edn").verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_detects_causal_reverse_as_a_set(tmp_path):
    file = save_history(tmp_path, [op("write", 1), op("write", 2), op("read", None, [1, 2])])
    assert verify(file)
    assert "; set; write=add" in str(verify(file))
    reversed_ = save_history(
        tmp_path, [*(op("write", value) for value in (1, 2, 3)), op("read", None, [2, 3])]
    )
    assert verify(reversed_).verdict is Verdict.VIOLATED
