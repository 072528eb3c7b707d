"""A history in which failures and timeouts left nothing to check is undecided."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from dscheck import Builder, Specification, Verdict, read, verify
from dscheck.common.account import Account, Doubt
from dscheck.histories.writing import write
from dscheck.specifications import writer
from dscheck.specifications.specification import REFUSED
from history_checker.rows import list_left_out
from support.command import dscheck


def op(function, argument=None, result=None, outcome="ok"):
    if isinstance(function, list):
        return {"txn": function, "type": outcome}
    return {"f": function, "argument": argument, "result": result, "type": outcome}


def save_history(folder, operations, **header):
    """Write a file in which the operations follow each other, each in its own process."""
    lines = [{"dscheck": 1, **header}]
    for index, operation in enumerate(operations):
        times = (
            {"call": 2 * index}
            if operation["type"] == "info"
            else {"call": 2 * index, "return": 2 * index + 1}
        )
        lines.append({"process": index, **operation, **times})
    (folder / "run.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return folder / "run.jsonl"


PAIRS = {
    "register": (op("write", 1), op("read", None, 1), op("read")),
    "kv": (op("put", "a"), op("get", None, "a"), op("get")),
    "counter": (op("add", 2), op("read", None, 2), op("read", None, 0)),
    "set": (op("add", 1), op("read", None, [1]), op("read", None, [])),
    "queue": (op("enqueue", 1), op("dequeue", None, 1), op("dequeue")),
    "total-queue": (op("enqueue", 1), op("dequeue", None, 1), op("dequeue")),
    "stack": (op("push", 1), op("pop", None, 1), op("pop")),
    "log": (op("send", "a", 0), op("poll", None, [[0, "a"]]), op("poll", None, [])),
    "list-append": (op([["append", "x", 1]]), op([["r", "x", [1]]]), op([["r", "x", []]])),
    "rw-register": (op([["w", "x", 1]]), op([["r", "x", 1]]), op([["r", "x", None]])),
}
"""By data type: a write, a read that sees it, and a read of the initial state."""


def with_outcome(operation, outcome):
    return {**operation, "type": outcome, **({"result": None} if "f" in operation else {})}


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("outcome", ["fail", "info"])
@pytest.mark.parametrize("datatype", PAIRS)
def test_failures_that_leave_nothing_to_check_are_undecided(datatype, outcome, tmp_path):
    write, seen, initial = PAIRS[datatype]
    cases = {
        "no operation succeeded": [with_outcome(write, outcome), with_outcome(initial, outcome)],
        "no read succeeded": [write, with_outcome(initial, outcome)],
        "no write succeeded": [initial, with_outcome(write, outcome)],
        "no read succeeded after a write of its key": [initial, write, with_outcome(initial, outcome)],
    }
    for reason, operations in cases.items():
        result = verify(save_history(tmp_path, operations), model=datatype)
        assert result.sentence() == f"run.jsonl is undecided: nothing was tested: {reason}"
        assert not list(result.filter_by_verdict(Verdict.HOLDS))
        assert result.strongest_satisfied == ()
    assert verify(save_history(tmp_path, cases["no write succeeded"]), model=datatype, allow_vacuous=True)
    assert verify(save_history(tmp_path, [write, with_outcome(initial, outcome), seen]), model=datatype)


@pytest.mark.slow
@pytest.mark.parametrize("datatype", PAIRS)
def test_a_write_that_timed_out_counts_once_it_was_seen(datatype, tmp_path):
    write, seen, _ = PAIRS[datatype]
    assert verify(save_history(tmp_path, [with_outcome(write, "info"), seen]), model=datatype)


@pytest.mark.slow
@pytest.mark.parametrize("datatype", PAIRS)
def test_a_read_after_a_failed_write_tests_the_rollback(datatype, tmp_path):
    write, seen, initial = PAIRS[datatype]
    failed, unknown = with_outcome(write, "fail"), with_outcome(write, "info")
    assert verify(save_history(tmp_path, [failed, seen]), model=datatype).verdict is Verdict.VIOLATED
    assert verify(save_history(tmp_path, [failed, initial]), model=datatype).verdict is Verdict.HOLDS
    assert verify(save_history(tmp_path, [unknown, initial]), model=datatype).verdict is Verdict.UNDECIDED


def test_a_failed_write_is_tested_only_by_a_read_of_its_key(tmp_path):
    operations = [op("write", 1, outcome="fail") | {"key": "x"}, op("read") | {"key": "y"}]
    assert verify(save_history(tmp_path, operations)).verdict is Verdict.UNDECIDED


def test_a_failed_transaction_without_writes_is_no_rollback(tmp_path):
    operations = [op([["r", "x", None]], outcome="fail"), op([["r", "x", None]])]
    operations.insert(0, op([["w", "x", 1]], outcome="info"))
    assert verify(save_history(tmp_path, operations)).verdict is Verdict.UNDECIDED


@pytest.mark.sampled(2)
@pytest.mark.parametrize("operations", [[], [op("write", 1), op("write", 2)]], ids=["empty", "write-only"])
def test_a_history_without_results_passes_only_on_request(operations, tmp_path):
    history = save_history(tmp_path, operations) if operations else Builder().build()
    assert verify(history, model="register").verdict is Verdict.UNDECIDED
    accepted = verify(history, model="register", allow_vacuous=True)
    assert accepted.verdict is Verdict.HOLDS
    assert "is linearizable, but nothing was tested: no operation returned" in accepted.sentence()


def test_a_level_that_was_not_tested_leaves_the_others_as_they_are():
    history, levels = (
        [("a", "write", 1, None), ("a", "read", None, 1)],
        ["read-your-writes", "monotonic-reads"],
    )
    result = verify(history, consistency=levels)
    assert result.sentence().endswith(
        "monotonic-reads was not tested, as no client read a key twice after it was written"
    )
    assert (result.verdict, result.strongest_satisfied) == (Verdict.UNDECIDED, ("read-your-writes",))
    assert replace(result, requested_levels=("read-your-writes",)).verdict is Verdict.HOLDS
    assert (
        ", but monotonic-reads was not" in verify(history, consistency=levels, allow_vacuous=True).sentence()
    )


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "operations",
    [
        [op("read"), op("write", 1)],
        [op("write", 1) | {"key": "x"}, op("read") | {"key": "y"}],
        [op([["w", "x", 1]]), op([["r", "y", None]])],
    ],
)
def test_a_history_that_passes_without_its_writes_tests_nothing(operations, tmp_path):
    assert (
        verify(save_history(tmp_path, operations)).sentence().endswith("no read followed a write of its key")
    )


def test_convergence_lists_keys_that_were_not_read(tmp_path):
    operations = [op("add", 1) | {"key": key} for key in "xy"] + [op("read", None, 1) | {"key": "x"}]
    result = verify(save_history(tmp_path, operations), consistency=["convergent"])
    assert result
    assert list_left_out(result) == [
        "1 key (no client read after a write, so convergent was not tested there, as on y)"
    ]


@pytest.mark.parametrize(("function", "verdict"), [("book", Verdict.HOLDS), ("note", Verdict.UNDECIDED)])
def test_calls_of_an_undeclared_function_test_a_type_only_if_it_checks_them(function, verdict):
    class Desk(Specification):
        name, functions = "desk", ("book", "note")

        def initial(self):
            return None

        def step(self, state, call):
            return 1 if call.function == "note" or call.returned(True) else REFUSED

    assert verify([("a", function, 1, True), ("b", function, 2, True)], model=Desk()).verdict is verdict


@pytest.mark.parametrize(("limit", "verdict"), [(2, Verdict.HOLDS), (100, Verdict.UNDECIDED)])
def test_calls_without_results_test_a_type_that_can_refuse_them(limit, verdict):
    class Quota(Specification):
        name, declarations = "quota", (writer("spend"),)

        def initial(self):
            return limit

        def step(self, state, call):
            return state - call.argument if state >= call.argument else REFUSED

    assert verify([("a", "spend", 1, "OK"), ("b", "spend", 1, "OK")], model=Quota()).verdict is verdict


class Seat(Specification):
    name, functions, pure = "seat", ("book", "look"), ("look",)

    def initial(self):
        return "free"

    def step(self, state, call):
        if call.function == "book":
            return call.argument
        return state if call.returned(state) else REFUSED


@pytest.mark.sampled(4)
@pytest.mark.parametrize("pure", [(), ("look",)])
@pytest.mark.parametrize("outcome", ["fail", "info"])
def test_detects_vacuity_for_a_user_specification(pure, outcome, tmp_path, monkeypatch):
    monkeypatch.setattr(Seat, "pure", pure)
    book, free, taken = op("book", "ann"), op("look", None, "free"), op("look", None, "ann")
    rollback = verify(save_history(tmp_path, [with_outcome(book, outcome), free]), model=Seat())
    assert rollback.verdict is (Verdict.HOLDS if outcome == "fail" else Verdict.UNDECIDED)
    for untested in ([free, with_outcome(book, outcome)], [with_outcome(free, outcome), book]):
        assert verify(save_history(tmp_path, untested), model=Seat()).verdict is Verdict.UNDECIDED
    assert (
        verify(save_history(tmp_path, [book, with_outcome(free, outcome)]), model=Seat()).verdict
        is Verdict.UNDECIDED
    )
    assert verify(save_history(tmp_path, [with_outcome(book, outcome), book, taken]), model=Seat())
    assert verify(save_history(tmp_path, [with_outcome(book, "info"), taken]), model=Seat())


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--disk", "partitions"]], ids=["in memory", "on disk"])
def test_the_command_reports_vacuity_unless_it_is_allowed(options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = save_history(tmp_path, [op("write", 1), op("read", outcome="info"), op("read", outcome="fail")])
    refused = dscheck("verify", file, *options, "--json", "out.json", "--html", "out.html")
    assert refused.exit_code == 3
    assert "3 operations: 1 ok, 1 failed, 1 unknown" in refused.output
    assert "--accept nothing-tested" in refused.output
    assert "no read succeeded" in (tmp_path / "out.html").read_text()
    account = json.loads((tmp_path / "out.json").read_text())["account"]
    assert account["exercised"][0]["parts"] == {"ok": 1, "failed": 1, "unknown": 1}
    accepted = dscheck("verify", file, *options, "--allow-vacuous")
    assert accepted.exit_code == 0
    assert "accepted  nothing was tested" in accepted.output


@pytest.mark.slow
def test_doubts_survive_saving_and_merging(tmp_path):
    history = read(save_history(tmp_path, PAIRS["register"][:2]))
    write(
        replace(history, account=Account(untested=(Doubt("the fault never struck", name="no-fault"),))),
        tmp_path / "a.jsonl",
    )
    for source in (tmp_path / "a.jsonl", [tmp_path / "run.jsonl", tmp_path / "a.jsonl"]):
        assert verify(read(source)).sentence().endswith("is undecided: the fault never struck")
    assert not verify(tmp_path / "a.jsonl", disk=tmp_path / "partitions")


def test_rejects_a_malformed_account(tmp_path):
    refused = dscheck(
        "verify", save_history(tmp_path, PAIRS["register"][:2], hints={"account": {"untested": 1}})
    )
    assert refused.exit_code == 4
    assert "the account is malformed" in refused.output


def test_counts_that_a_set_returns_may_hide_a_violation(tmp_path):
    added, again, seen = op("add", "a", 1), op("add", "a", 0), op("read", None, ["a"])
    assert verify(save_history(tmp_path, [added, again, op("remove", "a", 1), added, seen]))
    assert "one add too many" in verify(save_history(tmp_path, [added, added, seen])).sentence()


def test_unchecked_results_of_delete_are_listed(tmp_path):
    result = verify(save_history(tmp_path, [op("delete", None, 204), *PAIRS["kv"][:2]]))
    assert result.verdict is Verdict.HOLDS
    assert [omission.what for omission in result.account.left_out] == ["results of delete"]


@pytest.mark.slow
@pytest.mark.parametrize("datatype", ["kv", "list-append"])
@pytest.mark.parametrize("padding", [0, 1200])
def test_a_read_of_another_key_tests_nothing(datatype, padding, tmp_path):
    write, seen, initial = ({**call, "key": "x"} if "f" in call else call for call in PAIRS[datatype])
    other = json.loads(json.dumps(initial).replace('"x"', '"health"'))
    operations = [write, with_outcome(initial, "info"), *[other] * (padding + 1)]
    assert verify(save_history(tmp_path, operations)).sentence().endswith("after a write of its key")
    assert verify(save_history(tmp_path, [*operations, seen]))


def test_omitted_operations_are_not_counted_and_test_nothing(tmp_path):
    operations = [op("enqueue", 1), op("dequeue", outcome="info"), op("ping")]
    result = verify(save_history(tmp_path, operations), model="total-queue")
    assert result.sentence().endswith("no read succeeded")
    assert (result.account.exercised[0].count, result.account.left_out[0].count) == (2, 1)


@pytest.mark.slow
def test_an_unknown_function_explains_a_violation_unless_it_is_accepted(tmp_path):
    write, _, stale = PAIRS["list-append"]
    assert verify(save_history(tmp_path, [write, op("compact"), stale])).verdict is Verdict.VIOLATED
    file = save_history(tmp_path, [write, op("truncate"), stale])
    assert verify(file).verdict is Verdict.UNDECIDED
    assert verify(file, allow_vacuous=True).verdict is Verdict.VIOLATED


def test_a_single_unique_id_tests_nothing(tmp_path):
    generated, failed = op("generate", None, 1), op("generate", outcome="fail")
    assert verify(save_history(tmp_path, [generated, failed])).verdict is Verdict.UNDECIDED
    assert verify(save_history(tmp_path, [generated, failed, op("generate", None, 2)]))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("observed", "verdict"), [(None, Verdict.UNDECIDED), ("b", Verdict.HOLDS)])
def test_a_read_after_a_timed_out_write_tests_it_only_if_it_observes_it(observed, verdict, tmp_path):
    operations = [
        op("put", "a") | {"key": "x"},
        op("put", "b", outcome="info") | {"key": "y"},
        op("get", outcome="info") | {"key": "x"},
        op("get", None, observed) | {"key": "y"},
    ]
    result = verify(save_history(tmp_path, operations))
    assert result.verdict is verdict
    assert result or result.sentence().endswith("no read succeeded after a confirmed write of its key")


@pytest.mark.sampled(8)
@pytest.mark.parametrize("disk", [None, "partitions"])
@pytest.mark.parametrize(
    ("operations", "reason"),
    [
        ([op("generate"), op("generate")], "no id was read"),
        ([op("put"), op("get")], "all values are empty"),
        ([op("write", ""), op("read", None, "")], "all values are empty"),
    ],
)
def test_a_history_without_values_is_undecided(operations, reason, disk, tmp_path):
    file, disk = save_history(tmp_path, operations), disk and tmp_path / disk
    assert verify(file, disk=disk).sentence() == f"run.jsonl is undecided: nothing was tested: {reason}"
    assert verify(file, disk=disk, allow_vacuous=True)


def test_transactions_without_values_are_undecided(tmp_path):
    file = save_history(tmp_path, [op([["w", "x", None]]), op([["r", "x", None]])])
    assert verify(file).sentence().endswith("all values are empty")


@pytest.mark.slow
def test_operations_that_need_no_values_hold(tmp_path):
    assert verify(save_history(tmp_path, [op("acquire"), op("release")]), model="mutex")
    assert verify(save_history(tmp_path, [op("delete"), op("get")], initial=1))
    assert verify(save_history(tmp_path, [op("write"), op("read")], initial=1))
