"""Implications between levels are sound, and are applied wherever a limit stops a check."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from random import Random
from types import FrameType
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.limits import LimitReached
from dscheck.common.verdict import Verdict
from dscheck.consistency.checks import HistoryChecks
from dscheck.consistency.definitions.implications import Implications, implies
from dscheck.consistency.definitions.isolation_levels import canonicalize, find_violated_levels
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.levels import IMPLICATIONS, REGISTER_IMPLICATIONS, select_strongest, select_weakest
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from dscheck.specifications.register import CasRegister
from history_checker.brute import isolation, orders
from history_checker.brute import sessions as session_oracles
from history_checker.isolation.generators import generate_history
from history_checker.sessions.generators import sessions
from support.sampling import scale_count


def list_implied_pairs(
    levels: set[str], implications: Implications = IMPLICATIONS
) -> Iterator[tuple[str, str]]:
    """Yield each (strong, weak) pair of these levels in which the first implies the second."""
    return (
        (strong, weak)
        for strong in levels
        for weak in levels
        if strong != weak and implies(strong, weak, implications)
    )


@pytest.mark.sampled(48)
@pytest.mark.parametrize("seed", range(scale_count(150)))
def test_isolation_implications_agree_with_brute_force(seed: int) -> None:
    history = generate_history(Random(seed), transactions=4)
    satisfied = {canonicalize(name) for name in isolation.find_satisfied_levels(history)}
    levels = {canonicalize(name) for name in isolation.NAMES}
    unsound = [
        (strong, weak)
        for strong, weak in list_implied_pairs(levels)
        if strong in satisfied and weak not in satisfied
    ]
    assert not unsound


STALENESS: dict[str, Callable[[History], bool]] = {
    "bounded-staleness:k=1": lambda history: session_oracles.is_k_atomic(history, 1),
    "bounded-staleness:k=2": lambda history: session_oracles.is_k_atomic(history, 2),
    "bounded-staleness:t=0ns": lambda history: session_oracles.is_delta_atomic(history, 0),
    "bounded-staleness:t=3ns": lambda history: session_oracles.is_delta_atomic(history, 3),
}


@settings(max_examples=scale_count(60))
@given(
    st.one_of(
        sessions(max_operations=5, keys="x", timed=True),
        sessions(max_operations=5, keys="x", timed=True, garbage=True),
    )
)
def test_session_implications_agree_with_brute_force(history: History) -> None:
    satisfied = {name for name in session_oracles.ORACLES if session_oracles.holds(history, name)}
    satisfied |= {name for name, oracle in STALENESS.items() if oracle(history)}
    satisfied |= (
        {"linearizable"} if orders.is_linearizable_in_process_order(history, CasRegister()) else set()
    )
    satisfied |= (
        {"sequentially-consistent"} if orders.is_sequentially_consistent(history, CasRegister()) else set()
    )
    levels = {"linearizable", "sequentially-consistent", *session_oracles.ORACLES, *STALENESS}
    pairs = list_implied_pairs(levels, REGISTER_IMPLICATIONS)
    unsound = [(strong, weak) for strong, weak in pairs if strong in satisfied and weak not in satisfied]
    assert not unsound


class LineLimit:
    """Raises LimitReached after the checkers have executed `lines_left` lines."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.lines_left = 10**9
        original = HistoryChecks.check_family

        def traced(*args: Any) -> list[LevelResult]:
            sys.settrace(self._step)
            try:
                return original(*args)
            finally:
                sys.settrace(None)

        patch.setattr(HistoryChecks, "check_family", traced)

    def _step(self, frame: FrameType, event: str, _: object) -> Any:
        if event == "line":
            self.lines_left -= 1
            if not self.lines_left:
                raise LimitReached("time")
        return self._step if "/consistency/" in frame.f_code.co_filename else None


def assert_closed(result: Verification) -> None:
    """Assert that no verdict contradicts another, and that no undecided level follows from the others."""
    verdicts = {entry.level: entry.verdict for entry in result.level_results}
    implications = IMPLICATIONS if result.history.micro is not None else REGISTER_IMPLICATIONS
    for strong, weak in list_implied_pairs(set(verdicts), implications):
        pair = (verdicts[strong], verdicts[weak])
        assert pair != (Verdict.HOLDS, Verdict.VIOLATED), (strong, weak)
        assert pair != (Verdict.HOLDS, Verdict.UNDECIDED), (strong, weak)
        assert pair != (Verdict.UNDECIDED, Verdict.VIOLATED), (strong, weak)
    for anomaly in (anomaly for entry in result.level_results for anomaly in entry.anomalies):
        for level in find_violated_levels(anomaly.name, anomaly.everyday) & verdicts.keys():
            assert verdicts[level] is Verdict.VIOLATED, (anomaly.name, level)


def assert_sound_under_limits(history: History, rng: Random, consistency: tuple[str, ...] = ()) -> None:
    """Assert that a limit at a random moment leaves only correct verdicts, and all that they imply."""
    with pytest.MonkeyPatch.context() as patch:
        limit = LineLimit(patch)
        unlimited = verify(history, consistency=consistency)
        assert_closed(unlimited)
        verdicts = {entry.level: entry.verdict for entry in unlimited.level_results}
        steps = 10**9 - limit.lines_left
        for _ in range(4):
            limit.lines_left = rng.randint(1, steps)
            limited = verify(history, consistency=consistency)
            assert_closed(limited)
            for entry in limited.level_results:
                # a level is not checked if an implied verdict makes it redundant
                expected = verdicts.get(entry.level, Verdict.HOLDS)
                assert entry.verdict in (Verdict.UNDECIDED, expected), entry
                assert entry.verdict is not Verdict.VIOLATED or entry.anomalies, entry


@pytest.mark.sampled(16, ci=2)
@pytest.mark.parametrize("seed", range(scale_count(30)))
def test_transactional_verdicts_survive_a_limit_at_any_moment(seed: int) -> None:
    assert_sound_under_limits(
        generate_history(Random(seed), transactions=5, duplicates=seed % 3 == 0), Random(seed)
    )


REQUESTED_LEVELS = (
    "linearizable",
    "causal-memory",
    "pram",
    "monotonic-reads",
    "cosmos-strong",
    "bounded-staleness:k=2",
)


@settings(max_examples=scale_count(25), deadline=None)
@given(sessions(max_operations=9, timed=True), st.integers(0, 99), st.sampled_from([(), REQUESTED_LEVELS]))
def test_register_verdicts_survive_a_limit_at_any_moment(
    history: History, seed: int, requested: tuple[str, ...]
) -> None:
    assert_sound_under_limits(history, Random(seed), requested)


OVERLAPPING_LEVELS = (
    "cosmos-strong",
    "coherent",
    "bounded-staleness:k=1",
    "linearizable",
    "cosmos-session",
    "eventual",
)


@pytest.mark.slow
@settings(max_examples=scale_count(100))
@given(
    st.one_of(
        sessions(max_operations=5, keys="x", timed=True, garbage=True),
        sessions(max_operations=6, keys="x", infos=True, cas=True, garbage=True),
    )
)
def test_all_checkers_agree_on_reads_of_unwritten_values(history: History) -> None:
    assert_closed(verify(history, consistency=OVERLAPPING_LEVELS))
    assert_closed(verify(history))


def test_reports_one_of_several_equivalent_levels() -> None:
    names = ("cosmos-strong", "bounded-staleness:k=1", "bounded-staleness:t=0ns", "bounded-staleness:k=3")
    assert select_strongest(names) == ("cosmos-strong",)
    assert select_strongest(("coherent", *names[1:]), REGISTER_IMPLICATIONS) == ("bounded-staleness:k=1",)
    assert select_weakest(names[:3]) == ("bounded-staleness:k=1",)


def test_reports_a_violation_without_time_to_minimise_it(monkeypatch: pytest.MonkeyPatch) -> None:
    def run_out_of_time(*_: object) -> None:
        raise LimitReached("time")

    monkeypatch.setattr(
        "dscheck.consistency.linearizability.near_linear.witness.build_witness", run_out_of_time
    )
    builder = Builder()
    for function, argument, result in (("write", 1, None), ("write", 2, None), ("read", None, 1)):
        builder.respond(builder.invoke("a", function, argument), result)
    [anomaly] = verify(builder.build(), consistency=["linearizable"]).level_results[0].anomalies
    assert anomaly.witness.operations == (0, 1, 2)
    assert "there was no time to minimise the witness" in anomaly.witness.details
