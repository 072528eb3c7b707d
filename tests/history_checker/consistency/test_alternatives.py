"""A violation that something unused by the reader could explain is undecided."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.formats.native.merging import merge_histories
from dscheck.histories.history import FAIL, Alternative, History, select_rows
from dscheck.histories.writing import write


def stale_reads(*keys: str, transactions: bool = False) -> History:
    """Return a history with a stale read on each of these keys, and a correct one on the key z."""
    builder, clock = Builder(), iter(range(1000))
    for key in (*keys, "z"):
        for function, value in (("write", 1), ("write", 2), ("read", 2 if key == "z" else 1)):
            if transactions:
                call = builder.invoke(function, "txn", micro=[(function[0], key, value)], at=next(clock))
            else:
                argument = value if function == "write" else None
                call = builder.invoke(function, function, argument, key=key, at=next(clock))
            builder.respond(call, value if function == "read" and not transactions else None, at=next(clock))
    return builder.build()


def with_unused_column(history: History, *keys: str) -> History:
    codes = frozenset(map(history.values.code, keys)) if keys else None
    return replace(history, alternatives=(Alternative("the unused column nx", "use a mapping", codes),))


@pytest.mark.slow
@pytest.mark.parametrize("transactions", [False, True])
def test_a_violation_on_an_affected_key_is_undecided(transactions: bool) -> None:
    history = stale_reads("x", transactions=transactions)
    assert verify(history).verdict is Verdict.VIOLATED
    for keys in (["x"], []):
        result = verify(with_unused_column(history, *keys))
        assert result.verdict is Verdict.UNDECIDED
        assert result.sentence().endswith("may be due to the unused column nx")
        assert "next      use a mapping" in str(result)


@pytest.mark.parametrize("transactions", [False, True])
def test_a_violation_on_another_key_stands(transactions: bool) -> None:
    result = verify(with_unused_column(stale_reads("x", "y", transactions=transactions), "x"))
    assert result.verdict is Verdict.VIOLATED
    [anomaly, *_] = result.level_result(result.requested_levels[0]).anomalies
    assert set(anomaly.witness.operations) <= {3, 4, 5}


def test_allow_vacuous_reports_the_violation_and_names_the_column() -> None:
    result = verify(with_unused_column(stale_reads("x"), "x"), allow_vacuous=True)
    assert result.verdict is Verdict.VIOLATED
    assert "the violation may be due to the unused column nx" in str(result)


def test_alternatives_and_final_reads_survive_merging() -> None:
    second = with_unused_column(stale_reads("y"), "y")
    second = replace(second, final=np.arange(len(second)) == 2)
    merged = merge_histories([stale_reads("x"), second], one_clock=True, paths=[Path("a"), Path("b")])
    assert merged.alternatives[0].keys == {merged.values.code("y")}
    assert merged.final is not None
    [row] = np.flatnonzero(merged.final)
    assert (merged.operation(row).function, merged.operation(row).key) == ("read", "y")


def test_selected_rows_keep_their_steps_and_marks() -> None:
    history = stale_reads("x", transactions=True)
    selected = select_rows(replace(history, final=np.arange(6) == 5), np.array([1, 5]))
    assert [selected.operation(row).micro for row in (0, 1)] == [(("w", "x", 2),), (("r", "z", 2),)]
    assert np.array_equal(selected.final, [False, True])


@pytest.mark.slow
def test_a_violation_stands_only_if_the_other_reading_has_one_too() -> None:
    history = stale_reads("x")

    def check(failed_row: int) -> Verdict:
        outcome = np.where(np.arange(len(history)) == failed_row, np.uint8(FAIL), history.outcome)
        other = Alternative("the column flag", change=lambda one: replace(one, outcome=outcome))
        return verify(replace(history, alternatives=(other,))).verdict

    assert (check(1), check(3)) == (Verdict.UNDECIDED, Verdict.VIOLATED)


@pytest.mark.slow
@pytest.mark.parametrize("disk", [None, "partitions"])
@pytest.mark.parametrize(("key", "verdict"), [("x", Verdict.UNDECIDED), ("z", Verdict.VIOLATED)])
def test_alternatives_survive_saving(key: str, verdict: Verdict, disk: str | None, tmp_path: Path) -> None:
    write(with_unused_column(stale_reads("x"), key), tmp_path / "run.jsonl")
    assert verify(tmp_path / "run.jsonl", disk=disk and tmp_path / disk).verdict is verdict
