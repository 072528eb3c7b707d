"""Register transactions in realistic histories: repeated values, partial histories, mutations, the corpus."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.registers import unordered
from dscheck.consistency.isolation.registers.facts import extract_facts
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from dscheck.histories.reading import read
from history_checker.brute.isolation import NAMES, find_satisfied_levels
from history_checker.isolation.generators import generate_history
from support.corpus import CORPUS, entries, needs_corpus
from support.sampling import scale_count

WEAK = [name for name in NAMES if name.endswith(unordered.NEAR_LINEAR) and "uncommitted" not in name]
STRONG = [name for name in NAMES if name.endswith(unordered.SEARCHED)]


@pytest.mark.slow
@settings(max_examples=scale_count(300), deadline=None)
@given(st.randoms(use_true_random=False))
def test_repeated_values_never_lead_to_a_wrong_verdict(rng: Random) -> None:
    history = generate_history(rng, duplicates=True)
    expected = find_satisfied_levels(history)
    for result in unordered.check_levels(history, [*WEAK, *STRONG]):
        if result.verdict is Verdict.HOLDS:
            assert result.level in expected
        if result.verdict is Verdict.VIOLATED:
            assert result.level not in expected


def build_partial_history() -> History:
    builder = Builder(hints={"partial": True})
    builder.respond(builder.invoke(0, "txn", micro=[("r", "x", 5), ("w", "x", 6)]))
    return builder.build()


def test_unknown_value_in_a_partial_history_leaves_levels_undecided() -> None:
    result = unordered.check_levels(build_partial_history(), ["serializable"])[0]
    assert result.verdict is Verdict.UNDECIDED
    assert "outside" in result.undecided_reason


def generate_serial_execution(rng: Random, count: int) -> list[tuple[int, list[tuple[str, object, object]]]]:
    """Generate a serial execution of four sessions over five keys."""
    state: dict[object, object] = {}
    execution = []
    for number in range(count):
        micro: list[tuple[str, object, object]] = []
        for step in range(4):
            key = rng.randrange(5)
            if rng.random() < 0.5:
                state[key] = 10 * number + step
                micro.append(("w", key, state[key]))
            else:
                micro.append(("r", key, state.get(key)))
        execution.append((rng.randrange(4), micro))
    return execution


def build_history(execution: list[tuple[int, list[tuple[str, object, object]]]]) -> History:
    builder = Builder()
    for process, micro in execution:
        builder.respond(builder.invoke(process, "txn", micro=micro))
    return builder.build()


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_serial_execution_holds_until_a_read_is_made_stale(seed: int) -> None:
    rng = Random(seed)
    execution = generate_serial_execution(rng, 300)
    history = build_history(execution)
    for result in unordered.check_levels(history, [*WEAK, *STRONG]):
        assert result.verdict is Verdict.HOLDS, result.level
    values: dict[object, list[object]] = {}
    for _, micro in execution:
        for position, (kind, key, value) in enumerate(micro):
            own = any(k == "w" and x == key for k, x, _ in micro[:position])
            if kind == "w":
                values.setdefault(key, []).append(value)
            elif len(values.get(key, ())) > 20 and not own:
                micro[position] = ("r", key, values[key][-20])
                (result,) = unordered.check_levels(build_history(execution), ["strict-serializable"])
                assert result.verdict is Verdict.VIOLATED
                assert result.anomalies[0].witness.minimal
                return


ABORTED_COUNTED_AS_COMMITTED = (
    "roachdb_general_partition_writes/6_40_20_360/hist-00000",
    "roachdb_general_partition_writes/6_60_20_360/hist-00000",
    "roachdb_partition_writes/3_30_20_180/hist-00044",
    "roachdb_partition_writes/6_30_20_360/hist-00021",
)
"""These are labelled as violating serializability, which is true only if their aborted transactions count as
committed.

Without those there is a serial order, which the engine has verified by execution.
"""


def list_labelled_histories() -> list[tuple[str, str]]:
    """List the file and label of the corpus's small histories of register transactions."""
    sources = ("veristrong", "polysi", "awdit")
    rows = [
        (row["file"], row["expected_verdict"]) for row in entries() if row["file"].split("/")[0] in sources
    ]
    return [(file, verdict) for file, verdict in rows if file.endswith((".bincode", ".txt"))]


@pytest.mark.exhaustive
@needs_corpus
def test_verdicts_match_the_corpus_labels_except_four() -> None:
    checked = 0
    for file, verdict in list_labelled_histories():
        level = verdict.split()[0]
        if level not in ("SER", "SI") or verdict.split()[1] not in ("violated", "satisfied"):
            continue
        level = {"SER": "strong-session-serializable", "SI": "strong-session-snapshot-isolation"}[level]
        transactions = extract_facts(read(CORPUS / file))
        expected = Verdict.VIOLATED if "violated" in verdict.split()[1] else Verdict.HOLDS
        if any(name in file for name in ABORTED_COUNTED_AS_COMMITTED):
            expected = Verdict.HOLDS
        assert unordered.check_levels(transactions, [level])[0].verdict is expected, file
        checked += 1
    assert checked > 100


@needs_corpus
def test_verdicts_match_the_labels_of_awdit() -> None:
    names = {"RC": "monotonic-atomic-view", "RA": "strong-session-read-atomic", "CC": "causal"}
    for file, verdict in list_labelled_histories():
        if not file.startswith("awdit/"):
            continue
        transactions = extract_facts(read(CORPUS / file))
        satisfied, _, violated = verdict.partition(", violates ")
        satisfied_level = names[satisfied.split()[1]]
        assert unordered.check_levels(transactions, [satisfied_level])[0].verdict is Verdict.HOLDS, file
        if violated:
            assert (
                unordered.check_levels(transactions, [names[violated.split()[0]]])[0].verdict
                is Verdict.VIOLATED
            ), file
