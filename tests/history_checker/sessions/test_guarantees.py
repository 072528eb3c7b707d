"""Session guarantees and causal consistency against their definitions, on small histories."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.history import History
from history_checker.brute.sessions import ORACLES, holds
from history_checker.rows import list_left_out
from history_checker.sessions.generators import all_sessions, sessions
from support.sampling import scale_count, subsample

NAMES = tuple(ORACLES)


def assert_matches_oracle(history: History, *, allow_undecided: bool = False) -> None:
    for result in check(history, NAMES):
        holds_by_oracle = holds(history, result.level)
        is_contradictory = any("contradictory version order" in text for text in list_left_out(result))
        has_thin_air = any("a value that was never written" in text for text in list_left_out(result))
        if result.verdict is Verdict.UNDECIDED and (allow_undecided or is_contradictory or has_thin_air):
            continue
        operations = [history.operation(row) for row in range(len(history))]
        assert result.verdict is (Verdict.HOLDS if holds_by_oracle else Verdict.VIOLATED), (
            result.level,
            operations,
        )
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)


@pytest.mark.slow
@pytest.mark.parametrize(("shape", "keys"), [((2, 2), "x"), ((3, 1), "x"), ((1, 2), "xy"), ((1, 1, 1), "xy")])
def test_all_small_histories_match_the_oracle(shape: tuple[int, ...], keys: str) -> None:
    for history in subsample(all_sessions(shape, keys)):
        assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions())
def test_larger_histories_match_the_oracle(history: History) -> None:
    assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions(max_operations=6, infos=True, cas=True))
def test_indeterminate_writes_and_cas_match_the_oracle(history: History) -> None:
    assert_matches_oracle(
        history, allow_undecided=any(history.operation(row).result is False for row in range(len(history)))
    )


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions(max_operations=6, processes=2, infos=True, duplicates=True, cas=True))
def test_repeated_values_never_get_a_wrong_verdict(history: History) -> None:
    assert_matches_oracle(history, allow_undecided=True)


IMPLIED = {
    "causal-memory": ("pram", "causal-consistency", "writes-follow-reads"),
    "causal-convergence": (
        "causal-consistency",
        *ORACLES.keys() - {"pram", "causal-memory", "causal-consistency"},
    ),
    "pram": ("read-your-writes", "monotonic-reads", "monotonic-writes"),
}


@given(
    st.one_of(
        sessions(max_operations=30, processes=4),
        sessions(max_operations=20, processes=4, infos=True, cas=True),
    )
)
def test_stronger_levels_imply_weaker_ones(history: History) -> None:
    verdicts = {result.level: result.verdict for result in check(history, NAMES)}
    for strong, weaker in IMPLIED.items():
        for weak in weaker:
            assert not (verdicts[strong] is Verdict.HOLDS and verdicts[weak] is Verdict.VIOLATED), (
                strong,
                weak,
            )
