"""What a report states (states, edges, lines) is compared with brute force, on generated small histories."""

from __future__ import annotations

import re
from dataclasses import replace
from functools import partial
from random import Random

import numpy as np
import pytest

from dscheck import verify
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.operation_formatting import format_call, format_value
from dscheck.histories.history import OK, READ, History, select_rows
from dscheck.specifications.catalogue import SPECIFICATIONS
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.brute.orders import is_linearizable, list_states_during
from history_checker.isolation import generators
from history_checker.isolation.lists import generate_list_history
from history_checker.linearizability.menus import MENUS, OPTIONS
from history_checker.linearizability.small import build_history, generate_history, with_info
from history_checker.rows import is_reinterpreted
from support.sampling import scale_count


def get_text(witness: Witness) -> str:
    return "\n".join([witness.sentence, *witness.details, *(edge.sentence for edge in witness.edges)])


def check_lines(history: History, witness: Witness) -> None:
    """Each cited line has the stated process and call, and is listed."""
    text = get_text(witness)
    assert {int(line) - 1 for line in re.findall(r"line (\d+)", text)} <= set(witness.operations), text
    for process, call, line in re.findall(r"process (\d+)(?:'s `([^`]*)`)? \(line (\d+)\)", text):
        operation = history.operation(int(line) - 1)
        assert operation.process == int(process), text
        assert format_call(operation, "->").startswith(call), text


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(set(MENUS) - {"versioned-kv"}))
def test_states_and_lines_of_objects(name: str) -> None:
    specification, compared = SPECIFICATIONS[name](**OPTIONS.get(name, {})), 0
    for seed in range(scale_count(600)):
        history = generate_history(with_info(MENUS[name]), 6, Random(seed))
        [result] = check(history, specification)
        if not result.anomalies or is_reinterpreted(result):
            continue
        witness = result.anomalies[0].witness
        check_lines(history, witness)
        if witness.stuck:
            expected = set(
                map(specification.describe, list_states_during(history, specification, *witness.stuck))
            )
            assert set(witness.states) <= expected, seed
            assert not witness.states_complete or set(witness.states) == expected, seed
            compared += witness.states_complete
    assert compared


def test_the_states_of_a_register_are_the_legal_results_of_its_read() -> None:
    specification = SPECIFICATIONS["register"]()
    for seed in range(scale_count(200)):
        menu = [*with_info([("write", value, None) for value in (1, 2, 3)]), *[("read", None, 9, OK)] * 2]
        history = generate_history(menu, 7, Random(seed))
        if not (reads := history.calls("read")).any():
            continue
        history = select_rows(history, ~reads | (np.arange(7) == np.flatnonzero(reads)[-1]))
        legal = set()
        for value in (None, 1, 2, 3):
            results = np.where(history.calls("read"), history.values.code(value), history.result)
            if is_linearizable(replace(history, result=results), specification):
                legal.add(specification.describe(value))
        assert set(check(history, specification)[0].anomalies[0].witness.states) == legal


def test_a_state_that_is_overwritten_during_the_read_is_reported() -> None:
    calls = [("write", 300, None), ("cas", (300, 417), True), ("cas", (417, 528), True), ("read", None, 300)]
    history = build_history([(*call, OK) for call in calls], [0, 2, 4, 5], [1, 3, 6, 7], [0, 0, 0, 1])
    assert "while line 4 ran, the possible states were `417` and `528`" in str(verify(history))


def test_a_partial_list_of_states_says_so() -> None:
    calls = [("read", None, 99, OK), *(("write", value, None, OK) for value in range(20))]
    history = build_history(calls, [0, *range(1, 41, 2)], [41, *range(2, 42, 2)], [0, *[1] * 20])
    assert "(there may be others)" in str(verify(history, consistency=["linearizable"]))


TRANSACTIONS = {
    "unique": generators.generate_history,
    "repeated": partial(generators.generate_history, duplicates=True),
    "two values": generators.generate_two_value_history,
    "lists": generate_list_history,
}
LINE = r"\(line (\d+)\)"
VALUE = r"(nil|\d+|\[[\d ]*\])"


def check_claims(history: History, witness: Witness) -> None:
    """The edges form a cycle, and each read, write and order in the text is in the history."""
    text, edges = get_text(witness), witness.edges

    def list_values(line: str, kinds: tuple[str, ...], key: str) -> list[str]:
        steps = history.operation(int(line) - 1).micro
        return [format_value(value) for kind, own, value in steps if kind in kinds and key in ("", own)]

    assert len(edges) == 1 or all(edges[i - 1].target == edge.source for i, edge in enumerate(edges)), text
    for line, value, key in re.findall(rf"{LINE} read {VALUE} from key (\w)", text):
        values = list_values(line, ("r",), key)
        assert value in values or (value == "[]" and "nil" in values), text
    for line, value, key in re.findall(
        rf"{LINE} (?:wrote|appended|overwrote with) (\d+)(?: to key (\w))?", text
    ):
        assert value in list_values(line, ("w", "append"), key), text
    for value, key, line in re.findall(rf"(\d+) from key (\w), which process \d+ {LINE} wrote", text):
        assert value in list_values(line, ("w",), key), text
    for first, second in re.findall(rf"{LINE} completed before process \d+ {LINE}", text):
        assert history.returned[int(first) - 1] < history.invoked[int(second) - 1], text
    for first, second in re.findall(rf"{LINE} ran before process \d+ {LINE} in the same session", text):
        assert history.process[int(first) - 1] == history.process[int(second) - 1], text
        assert int(first) < int(second), text


def keep_named_reads(history: History, witness: Witness) -> History:
    """Remove the reads of all transactions of which the text names no read."""
    readers = [
        int(line) - 1 for line in re.findall(rf"{LINE} (?:overwrote with \d+ after )?read", get_text(witness))
    ]
    readers += [
        int(line) - 1 for line in re.findall(rf"{LINE} and process \d+ \(line \d+\) read", witness.sentence)
    ]
    owners = np.repeat(np.arange(len(history)), np.diff(history.micro.offsets))
    return replace(
        history, micro=history.micro.select((history.micro.kind != READ) | np.isin(owners, readers))
    )


def check_proofs(history: History) -> int:
    history, levels = replace(history, line=np.arange(1, len(history) + 1)), {}
    for result in verify(history, allow_vacuous=True).level_results:
        for anomaly in result.anomalies:
            levels.setdefault(anomaly.witness, set()).add(result.level)
    for witness, violated in levels.items():
        check_lines(history, witness)
        check_claims(history, witness)
        if len(witness.edges) > 1:
            satisfied = find_satisfied_levels(keep_named_reads(history, witness))
            assert not violated & satisfied, get_text(witness)
    return len(levels)


@pytest.mark.slow
@pytest.mark.parametrize("name", TRANSACTIONS)
def test_a_proof_is_true_and_names_the_reads_that_it_needs(name: str) -> None:
    assert sum(check_proofs(TRANSACTIONS[name](Random(seed))) for seed in range(scale_count(600)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "seed"), [("unique", 211), ("repeated", 821), ("lists", 282), ("lists", 712)]
)
def test_rare_forms_of_proofs(name: str, seed: int) -> None:
    assert check_proofs(TRANSACTIONS[name](Random(seed)))


def test_a_lemma_names_its_deciding_read() -> None:
    calls = [
        {"process": 1, "txn": [["r", "k", None], ["w", "k", 1]], "call": 1, "return": 5},
        {"process": 2, "txn": [["w", "k", 2]], "call": 2, "return": 6},
        {"process": 3, "txn": [["r", "k", 1]], "call": 8, "return": 9},
    ]
    assert "(line 3) read 1 from key k" in str(verify(calls))
