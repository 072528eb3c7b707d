"""Timestamped histories: the engine's replay matches the definition."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation import timestamps
from dscheck.consistency.isolation.check import check, check_unordered
from dscheck.consistency.isolation.registers.facts import extract_facts
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, History
from dscheck.histories.reading import read
from history_checker.brute.timestamps import find_violated_rules
from support.corpus import CORPUS, needs_corpus
from support.sampling import scale_count


def generate_timestamped_history(rng: Random, *, lists: bool) -> History:
    """Generate a snapshot execution with random timestamps and occasional wrong reads."""
    count = rng.randint(2, 6)
    stamps = rng.sample(range(100), 2 * count)
    pairs = [tuple(sorted(stamps[2 * index : 2 * index + 2])) for index in range(count)]
    if rng.random() < 0.6:
        pairs.sort()
    builder = Builder()
    pending = []
    state: dict[str, dict[int, object]] = {"x": {}, "y": {}}
    for index, (start, commit) in enumerate(pairs):
        micro: list[tuple[str, object, object]] = []
        own: dict[str, object] = {}
        for step in range(rng.randint(1, 3)):
            key = rng.choice("xy")
            if rng.random() < 0.5:
                value = 10 * index + step
                micro.append(("append" if lists else "w", key, value))
                visible = own.get(key, read_snapshot(state[key], start))
                own[key] = (*(visible or ()), value) if lists else value  # type: ignore[misc]
            else:
                read_stamp = start + rng.choice([0] * 8 + [-30, 30])
                micro.append(("r", key, own.get(key, read_snapshot(state[key], read_stamp))))
        for key, value in own.items():
            state[key][commit] = value
        pending.append((builder.invoke(rng.randrange(3), "txn", micro=micro), (start, commit)))
        if rng.random() < 0.5:
            for operation, pair in pending:
                builder.respond(operation, stamps=pair)
            pending = []
    for operation, pair in pending:
        builder.respond(operation, stamps=pair)
    return builder.build()


def read_snapshot(versions: dict[int, object], stamp: int) -> object:
    """Return the version that was current at a timestamp."""
    visible = [commit for commit in versions if commit < stamp]
    return versions[max(visible)] if visible else None


@pytest.mark.slow
@settings(max_examples=scale_count(400), deadline=None)
@given(st.randoms(use_true_random=False), st.booleans())
def test_violated_rules_match_the_oracle(rng: Random, lists: bool) -> None:
    history = generate_timestamped_history(rng, lists=lists)
    for result in timestamps.check_levels(history):
        rules = {anomaly.name for anomaly in result.anomalies}
        assert rules == find_violated_rules(history, result.level), [
            history.operation(row) for row in range(len(history))
        ]
        assert result.verdict is (Verdict.VIOLATED if rules else Verdict.HOLDS)


def test_the_witness_of_a_wrong_read_has_only_transactions_of_the_history() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("w", "x", 1), ("r", "x", 2)]), stamps=(1, 2))
    (result,) = timestamps.check_levels(builder.build(), ["timestamped-snapshot-isolation"])
    assert [(anomaly.key, anomaly.witness.operations) for anomaly in result.anomalies] == [("x", (0,))]


def test_indeterminate_write_leaves_the_level_undecided() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("w", "x", 1)]), outcome=INFO)
    builder.respond(builder.invoke(1, "txn", micro=[("r", "x", 1)]), stamps=(5, 6))
    (result,) = timestamps.check_levels(builder.build(), ["timestamped-snapshot-isolation"])
    assert result.verdict is Verdict.UNDECIDED
    assert "without timestamps" in result.undecided_reason


def test_a_history_without_timestamps_is_refused() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("w", "x", 1)]))
    with pytest.raises(DscheckError, match="timestamps"):
        timestamps.check_levels(builder.build())


@pytest.mark.slow
@needs_corpus
def test_checks_the_list_sample_of_the_corpus() -> None:
    history = read(CORPUS / "timekiller" / "examples" / "format-list.json")
    verdicts = {result.level: result.verdict for result in timestamps.check_levels(history)}
    assert verdicts["strong-session-timestamped-snapshot-isolation"] is Verdict.HOLDS
    assert np.unique(history.process).size > 1


def build_timestamped(
    *transactions: tuple[int, list[tuple[str, str, int | None]], tuple[int, int]],
) -> History:
    """Build concurrent transactions, each with a process and start and commit timestamps."""
    builder = Builder()
    numbers = [builder.invoke(process, "txn", micro=micro) for process, micro, _ in transactions]
    for number, (_, _, stamps) in zip(numbers, transactions, strict=True):
        builder.respond(number, stamps=stamps)
    return builder.build()


def test_equal_commit_timestamps_prove_nothing() -> None:
    """Both write x and commit at 5, and each misses the other's write."""
    history = build_timestamped(
        (0, [("r", "z", None), ("w", "x", 2), ("w", "y", 1)], (1, 5)),
        (1, [("r", "y", None), ("w", "x", 1), ("w", "z", 1)], (5, 5)),
    )
    timestamped, ordinary = check(history, ["timestamped-snapshot-isolation", "snapshot-isolation"])
    assert timestamped.verdict is not Verdict.HOLDS
    assert ordinary.verdict is Verdict.VIOLATED


def test_equal_timestamps_do_not_hide_a_session_violation() -> None:
    """A process reads a value that it writes only afterwards."""
    history = build_timestamped((0, [("r", "x", 1)], (4, 4)), (0, [("w", "x", 1)], (4, 4)))
    for level in (
        "strong-session-timestamped-serializable",
        "strong-session-timestamped-snapshot-isolation",
    ):
        assert check(history, [level])[0].verdict is not Verdict.HOLDS


def test_equal_timestamps_leave_the_level_undecided() -> None:
    history = build_timestamped((0, [("r", "x", None)], (1, 3)), (1, [("w", "x", 3)], (2, 3)))
    [result] = check(history, ["timestamped-serializable"])
    assert (result.verdict, result.anomalies) == (Verdict.UNDECIDED, ())
    assert "have equal timestamps" in result.undecided_reason


@pytest.mark.parametrize(("read", "verdict"), [((7, 1), Verdict.HOLDS), ((1,), Verdict.VIOLATED)])
def test_timestamped_reads_must_contain_the_initial_elements(read: tuple[int, ...], verdict: Verdict) -> None:
    builder = Builder(hints={"initial": [7]})
    builder.respond(builder.invoke(0, "txn", micro=[("append", "x", 1)]), stamps=(1, 2))
    builder.respond(builder.invoke(0, "txn", micro=[("r", "x", read)]), stamps=(3, 3))
    assert check(builder.build(), ["timestamped-serializable"])[0].verdict is verdict


def test_timestamps_of_set_transactions_are_ignored() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("add", "x", 1)]), stamps=(1, 2))
    assert verify(builder.build(), allow_vacuous=True).verdict is Verdict.HOLDS


def test_timestamped_levels_are_checked_by_default() -> None:
    history = build_timestamped((0, [("w", "x", 1)], (1, 2)), (0, [("r", "x", 1)], (3, 3)))
    result = verify(history).level_result("strong-session-timestamped-serializable")
    assert result.verdict is Verdict.HOLDS
    assert verify(history, consistency=["timestamped-snapshot-isolation"]).verdict is Verdict.HOLDS


def test_the_error_names_the_unsupported_steps() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("inc", "x", 1), ("delete", "y", None)]), stamps=(1, 2))
    with pytest.raises(DscheckError, match=r"also has delete, inc$"):
        timestamps.check_levels(builder.build())


@pytest.mark.parametrize(("last", "is_vacuous"), [(("r", "x", 1), False), (("w", "x", 2), True)])
def test_a_level_that_timestamps_prove_is_vacuous_without_a_read(
    last: tuple[str, str, int], is_vacuous: bool
) -> None:
    builder = Builder()
    for process, step in enumerate([("w", "x", 1), last]):
        builder.respond(builder.invoke(process, "txn", micro=[step]), stamps=(2 * process, 2 * process + 1))
    result = check_unordered(extract_facts(builder.build()), "serializable", Limits())
    assert (result.verdict, result.implied_by) == (Verdict.HOLDS, "timestamped-serializable")
    assert result.vacuous is is_vacuous
