"""The smallest histories for checks and witnesses that otherwise only generated histories reach."""

from __future__ import annotations

import json
from dataclasses import replace
from operator import attrgetter
from pathlib import Path
from types import SimpleNamespace

import pytest

from dscheck import DscheckError, Verdict, verify
from dscheck.consistency.definitions.isolation_levels import (
    ELLE_NAMES,
    LEVELS,
    canonicalize,
    find_violated_levels,
)
from dscheck.consistency.findings import VALID_RESULTS, _report_finding
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.isolation.registers.cycles import Link, classify_cycle
from dscheck.consistency.linearizability import witness
from dscheck.histories.history import Finding
from dscheck.specifications.register import Register
from dscheck.specifications.specification import Call
from history_checker.consistency.builders import build_sequential


def build(*calls: tuple) -> list[dict]:
    """Build a history of (process, function, argument, result) calls on one key, one after the other."""
    return [
        dict(zip(("process", "f", "argument", "result"), call, strict=True))
        | {"key": "x", "call": 10 * at, "return": 10 * at + 1}
        for at, call in enumerate(calls)
    ]


def find_anomaly(history, level: str, **options):
    [anomaly] = verify(history, consistency=[level], **options).level_result(level).anomalies
    return anomaly


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("result", "verdict"), [(None, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_without_updates_even_the_first_read_is_final(result, verdict):
    history = build((0, "read", None, result))
    assert verify(history, model="counter", consistency=["convergent"], allow_vacuous=True).verdict is verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "calls", "contradiction"),
    [
        (
            "set",
            [(0, "contains", 1, True), (0, "add", 2, None), (0, "read", None, [1, 2])],
            ("contains", 1, False),
        ),
        ("cas-register", [(0, "cas", [5, 1], True), (0, "read", None, 1)], ("cas", [5, 2], True)),
        (
            "cas-register",
            [(0, "read", None, 5), (0, "cas", [5, 1], True), (0, "cas", [1, 5], True)],
            ("read", None, 1),
        ),
        ("counter", [(0, "read", None, 5), (0, "add", 1, None), (0, "read", None, 6)], ("read", None, 5)),
    ],
)
def test_an_unknown_initial_value_explains_the_first_observation_only(model, calls, contradiction):
    def check(*more, **options):
        return verify(
            build(*calls, *more), model=model, consistency=["linearizable"], allow_vacuous=True, **options
        ).verdict

    assert check(initial="unknown") is Verdict.HOLDS
    assert check() is not Verdict.HOLDS
    assert check((0, *contradiction), initial="unknown") is not Verdict.HOLDS


@pytest.mark.parametrize(("reader", "is_consistent"), [(1, True), (0, False)])
def test_another_process_may_still_read_the_unknown_value_that_a_cas_replaced(reader, is_consistent):
    history = build((0, "read", None, 5), (0, "cas", [5, 1], True), (reader, "read", None, 5))
    result = verify(history, consistency=["sequentially-consistent"], initial="unknown", allow_vacuous=True)
    assert (result.verdict is Verdict.HOLDS) == is_consistent


def test_no_bound_on_staleness_explains_appends_in_the_wrong_order():
    history = build((0, "append", 1, None), (1, "append", 2, None), (2, "read", None, [2, 1]))
    anomaly = find_anomaly(history, "bounded-staleness:k=9")
    assert (anomaly.name, anomaly.key) == ("version order contradicts real time", "x")
    assert anomaly.witness.sentence.endswith("has these writes in the opposite order")


def test_no_bound_on_staleness_explains_a_read_before_its_write():
    anomaly = find_anomaly(build((0, "read", None, 1), (1, "write", 1, None)), "bounded-staleness:k=9")
    assert (anomaly.name, anomaly.key, anomaly.witness.operations) == ("future read", "x", (0, 1))


def test_a_bank_without_initial_balances_reports_its_guess():
    transfer = {"from": 0, "to": 1, "amount": 1}
    history = build((0, "read", None, [5, 5]), (0, "transfer", transfer, None), (0, "read", None, [4, 6]))
    guesses = verify(history, model="bank", consistency=["linearizable"]).account.guesses
    assert ("initial", "any balances that fit the reads") in [(guess.name, guess.value) for guess in guesses]


def test_elles_names_are_levels_of_adya_and_cerone():
    adya = {"pl-1": "read-uncommitted", "pl-2": "read-committed", "pl-2.99": "repeatable-read"}
    assert ELLE_NAMES.items() >= (adya | {"pl-3": "serializable", "pl-si": "snapshot-isolation"}).items()
    assert {canonicalize(level) for level in ELLE_NAMES.values()} <= set(LEVELS)


def test_a_lost_update_of_a_list_is_reported_as_such():
    transactions = [[["r", "x", []], ["append", "x", element]] for element in (1, 2)]
    history = [{"process": at, "txn": txn, "call": at, "return": 9} for at, txn in enumerate(transactions)]
    assert verify(history, consistency=["read-committed"], allow_vacuous=True).verdict is Verdict.HOLDS
    assert find_anomaly(history, "snapshot-isolation").everyday == "lost update"


def test_a_stale_read_of_a_register_is_an_rw_edge_to_the_write_that_it_missed():
    transactions = [
        [["w", "x", 1], ["w", "z", 1]],
        [["r", "z", 1], ["w", "x", 2], ["w", "y", 2]],
        [["r", "y", 2], ["r", "x", 1]],
    ]
    history = [{"process": at, "txn": txn, "call": at, "return": 9} for at, txn in enumerate(transactions)]
    edges = find_anomaly(history, "read-atomic").witness.edges
    assert {(edge.source, edge.target, edge.kind, edge.key) for edge in edges} == {
        (2, 1, "rw", "x"),
        (1, 2, "wr", "y"),
    }


@pytest.mark.slow
def test_an_undecided_level_is_open_only_if_it_could_move_the_boundary():
    result = verify(build((0, "write", 1, None), (0, "write", 2, None), (1, "read", None, 1)))
    verdicts = {
        "serializable": Verdict.UNDECIDED,
        "read-committed": Verdict.VIOLATED,
        "read-uncommitted": Verdict.UNDECIDED,
    }
    results = [replace(result.level_results[0], level=name, verdict=each) for name, each in verdicts.items()]
    result = replace(result, level_results=tuple(results), weakest_violated=("read-committed",))
    assert result.undecided_weaker == ("read-uncommitted",)


@pytest.mark.parametrize(("knows_processes", "process"), [(True, "a"), (False, None)])
def test_a_specification_gets_the_process_of_a_call_only_if_it_declares_so(knows_processes, process):
    specification = type("Own", (Register,), {"knows_processes": knows_processes})()
    history = build_sequential(("a", "read", None, 1))
    assert build_call(history, 0, specification) == Call("read", None, 1, process)


def test_versions_may_be_guessed_reusable_although_no_write_succeeded():
    history = build((0, "put", {"value": 1, "if_version": 7}, {"succeeded": False}), (0, "get", None, None))
    assert verify(history, model="versioned-kv", allow_vacuous=True).verdict is Verdict.HOLDS


def build_concurrent(*transactions: list) -> list[dict]:
    return [{"process": at, "txn": txn, "call": at, "return": 9} for at, txn in enumerate(transactions)]


@pytest.mark.parametrize(
    ("transactions", "name", "rows"),
    [
        ([[["w", "x", 1], ["w", "x", 2]], [["r", "x", 1]]], "G1b", (0, 1)),
        ([[["w", "x", 1]], [["w", "x", 2], ["r", "x", 1]]], "internal", (1,)),
    ],
)
def test_a_read_that_is_wrong_in_every_order_has_a_minimal_witness(transactions, name, rows):
    anomaly = find_anomaly(build_concurrent(*transactions), "read-committed")
    assert (anomaly.name, anomaly.key, anomaly.witness.operations) == (name, "x", rows)
    assert anomaly.witness.minimal


@pytest.mark.parametrize(
    ("name", "levels"),
    [
        ("G0", {"read-uncommitted"}),
        ("G1c-realtime", {"strong-read-committed"}),
        ("G-nonadjacent", {"snapshot-isolation", "repeatable-read"}),
        ("G-single-predicate", {"parallel-snapshot", "snapshot-isolation"}),
        ("G2-item", {"repeatable-read"}),
        ("G2", {"serializable"}),
        ("G2-realtime", {"strict-serializable"}),
    ],
)
def test_the_name_of_an_anomaly_gives_the_levels_that_it_violates(name, levels):
    assert find_violated_levels(name, "") == levels


@pytest.mark.sampled(2)
@pytest.mark.parametrize("level", ["sequentially-consistent", "coherent"])
@pytest.mark.parametrize(("read", "implied_by"), [(2, "linearizable"), (1, None)])
def test_a_level_is_implied_by_linearizability_only_if_that_holds(level, read, implied_by):
    history = build((0, "write", 1, None), (0, "write", 2, None), (1, "read", None, read))
    result = verify(history, consistency=[level]).level_result(level)
    assert (result.verdict, result.implied_by or None) == (Verdict.HOLDS, implied_by)


def test_a_causal_anomaly_has_the_key_of_the_stale_read():
    history = build(
        (0, "write", 1, None), (0, "write", 2, None), (1, "read", None, 2), (1, "read", None, None)
    )
    history[1]["key"] = history[2]["key"] = "y"
    anomaly = find_anomaly(history, "causal-consistency")
    assert (anomaly.key, anomaly.witness.operations) == ("x", (0, 1, 2, 3))


@pytest.mark.slow
@pytest.mark.parametrize(("kept", "count"), [([1, 2], 1), ([1], 2)])
def test_each_final_read_that_lacks_an_element_is_counted(kept, count):
    history = build((0, "add", 1, None), (0, "add", 2, None), (1, "read", None, kept), (2, "read", None, [1]))
    for read in history[2:]:
        read["final"] = True
    anomaly = find_anomaly(history, "convergent")
    assert (anomaly.key, anomaly.count) == ("x", count)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_minimal", [True, False])
def test_a_witness_says_if_its_minimisation_was_cut_short(is_minimal, monkeypatch):
    monkeypatch.setattr(witness, "minimize", lambda is_violation, rows: (rows, is_minimal))
    history = build((0, "push", 1, None), (0, "push", 1, None), (0, "push", 2, None), (1, "pop", None, 1))
    found = find_anomaly(history, "linearizable", model="stack").witness
    assert found.minimal is is_minimal
    assert any("may not be minimal" in detail for detail in found.details) is not is_minimal


@pytest.mark.parametrize(("increments", "shown"), [(3, (0, 1, 2, 3)), (20, (20,))])
def test_an_impossible_result_is_shown_with_its_updates_if_they_are_few(increments, shown):
    history = build_sequential(*[("a", "add", 1, None)] * increments, ("b", "read", None, 99))
    [anomaly] = _report_finding(history, "counter", Finding(VALID_RESULTS, "too high")).anomalies
    assert (anomaly.witness.operations, anomaly.witness.impossible) == (shown, (increments,))


def test_the_json_of_an_operation_names_its_file_only_if_there_are_several(tmp_path):
    lines = [f"{json.dumps(call)}\n" for call in build((0, "write", 1, None), (1, "read", None, None))]
    paths = [tmp_path / f"{name}.jsonl" for name in ("both", "writer", "reader")]
    for path, text in zip(paths, ["".join(lines), *lines], strict=True):
        path.write_text(text)

    def locate(source):
        operations = verify(source, consistency=["linearizable"]).to_json()["operations"].values()
        return [(Path(each["file"]).stem if "file" in each else None, each["line"]) for each in operations]

    assert locate(paths[0]) == [(None, 1), (None, 2)]
    assert locate(paths[1:]) == [("writer", 1), ("reader", 1)]


def test_a_specification_is_built_from_a_python_file_or_refused_by_its_name(tmp_path):
    (tmp_path / "own.py").write_text(
        "from dscheck.specifications.register import Register\nclass Own(Register): ..."
    )
    history = build_sequential(("a", "read", None, 1))
    assert type(build_specification(history, f"{tmp_path}/own.py:Own")).__name__ == "Own"
    with pytest.raises(DscheckError, match="abacus"):
        build_specification(history, "abacus")


@pytest.mark.parametrize(
    ("kinds", "name"),
    [
        ("ww ww", "G0"),
        ("ww wr", "G1c"),
        ("wr real-time", "G1c-realtime"),
        ("wr rw", "G-single"),
        ("wr rw wr rw", "G-nonadjacent"),
        ("rw wr rw", "G2-item"),
    ],
)
def test_a_cycle_of_register_transactions_is_named_by_its_edges(kinds, name):
    kinds = kinds.split()
    cycle = [Link(at, (at + 1) % len(kinds), kind, at, -1) for at, kind in enumerate(kinds)]
    assert classify_cycle(SimpleNamespace(classify=attrgetter("kind")), cycle)[0] == name
