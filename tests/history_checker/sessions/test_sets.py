"""Weak consistency of sets: verdicts against the oracle on small histories, and explanations."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import DscheckError, Verdict, verify
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.sessions.sets import algorithms
from dscheck.consistency.sessions.sets.check import LEVELS
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History
from history_checker.brute.sets import converges, extract_steps, holds, is_delta_atomic
from history_checker.sessions.generators import Access, assign_times, one_by_one
from support.sampling import scale_count, subsample

UNTIMED = LEVELS[:9]
"""The levels that ignore real time."""


def make_access(process: Any, function: str, element: Any, result: Any = None, outcome: int = OK) -> Access:
    """Return an operation on the single, unnamed set."""
    no_key: Any = None
    return Access(process, function, no_key, element, result, outcome)


def list_operations(history: History) -> list[Any]:
    return [history.operation(row) for row in range(len(history))]


def assert_verdicts(history: History, expected: dict[str, bool], *, allow_undecided: bool = False) -> None:
    for result in verify(history, model="set", consistency=[*expected]).level_results:
        if result.verdict is Verdict.UNDECIDED and allow_undecided:
            continue
        verdict = Verdict.HOLDS if expected[result.level] else Verdict.VIOLATED
        assert result.verdict is verdict, (result.level, list_operations(history))
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)


def all_small(shape: tuple[int, ...]) -> Iterator[History]:
    """Yield every history of additions and full reads with `shape[p]` operations for process p."""
    slots = [process for process, count in enumerate(shape) for _ in range(count)]
    for kinds in product(("add", "read"), repeat=len(slots)):
        added = [number for number, kind in enumerate(kinds) if kind == "add"]
        parts = [
            frozenset(element for element, is_there in zip(added, chosen, strict=True) if is_there)
            for chosen in product((False, True), repeat=len(added))
        ]
        for results in product(*(parts if kind == "read" else [None] for kind in kinds)):
            yield one_by_one(
                [
                    make_access(process, kind, number if kind == "add" else None, result)
                    for number, (process, kind, result) in enumerate(zip(slots, kinds, results, strict=True))
                ]
            )


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("shape", [(2, 2), (3, 1), (1, 2, 1)])
def test_all_small_histories_match_the_oracle(shape: tuple[int, ...]) -> None:
    for history in subsample(all_small(shape)):
        assert_verdicts(history, {level: holds(history, level) for level in UNTIMED})


@st.composite
def sets(draw: st.DrawFn, *, timed: bool = False, removes: bool = False) -> History:
    """Generate operations on one or two sets, with repeated elements and indeterminate outcomes."""
    keys = draw(st.sampled_from([[None], ["x", "y"]]))
    kinds = ["add", "add", "read", "read", "contains"] + ["remove"] * removes
    chosen = draw(
        st.lists(
            st.tuples(st.integers(0, 2), st.sampled_from(kinds), st.sampled_from(keys), st.integers(1, 5)),
            min_size=1,
            max_size=6,
        )
    )
    initial = frozenset(draw(st.sets(st.sampled_from([1, 9]))))
    possible_results = draw(st.sampled_from([(None,), (None,), (None, True, False)]))
    accesses = []
    for process, kind, key, element in chosen:
        candidates = initial | {item for _, other, name, item in chosen if (other, name) == ("add", key)}
        outcome = INFO if kind in ("add", "remove") and draw(st.integers(0, 5)) == 0 else OK
        result: Any = None
        if kind == "read":
            result = (
                frozenset(draw(st.sets(st.sampled_from(sorted(candidates))))) if candidates else frozenset()
            )
        elif kind == "contains":
            result = draw(st.booleans())
        elif outcome == OK:
            result = draw(st.sampled_from(possible_results))
        accesses.append(Access(process, kind, key, None if kind == "read" else element, result, outcome))
    if not any(access.result is False for access in accesses if access.function in ("add", "remove")):
        # without any `false`, `true` may only acknowledge the operation
        accesses = [
            access._replace(result=None)
            if access.result is True and access.function != "contains"
            else access
            for access in accesses
        ]
    history = assign_times(draw, accesses, draw(st.integers(0, 1))) if timed else one_by_one(accesses)
    history.hints["initial"] = initial
    return history


def is_small(history: History) -> bool:
    steps = extract_steps(history)
    return len(steps.changes) * len(steps.reads) <= 9


@pytest.mark.slow
@settings(max_examples=scale_count(400))
@given(sets().filter(is_small))
def test_repeated_elements_and_indeterminate_changes_never_get_a_wrong_verdict(history: History) -> None:
    assert_verdicts(history, {level: holds(history, level) for level in UNTIMED}, allow_undecided=True)


@pytest.mark.slow
@settings(max_examples=scale_count(400))
@given(sets(timed=True).filter(is_small), st.integers(0, 8))
def test_staleness_and_convergence_match_the_oracle(history: History, time: int) -> None:
    expected = {
        "bounded-staleness": is_delta_atomic(history, 1000),
        f"bounded-staleness:t={time}ns": is_delta_atomic(history, time),
        "eventual": converges(history, None),
        f"eventual:t={time}ns": converges(history, time),
    }
    assert_verdicts(history, expected, allow_undecided=True)


@pytest.mark.slow
@settings(max_examples=scale_count(400))
@given(sets(removes=True).filter(is_small))
def test_removals_never_get_a_wrong_verdict(history: History) -> None:
    for result in verify(history, model="set", consistency=UNTIMED).level_results:
        if result.verdict is Verdict.HOLDS:
            assert holds(history, result.level), (result.level, list_operations(history))
        elif result.verdict is Verdict.VIOLATED:
            assert not holds(history, result.level, per_read_order=True), (
                result.level,
                list_operations(history),
            )


def add(process: str, element: Any, result: Any = None, outcome: int = OK) -> Access:
    return make_access(process, "add", element, result, outcome)


def read(process: str, *elements: Any) -> Access:
    return make_access(process, "read", None, frozenset(elements))


def check_level(level: str, *accesses: Access, **hints: Any) -> LevelResult:
    history = one_by_one(accesses)
    history.hints.update(hints)
    return verify(history, model="set", consistency=[level]).level_result(level)


@pytest.mark.parametrize(
    ("level", "accesses", "sentence"),
    [
        (
            "read-your-writes",
            [add("b", 3), read("b")],
            "b added 3 (line 1) and then read the set without it (line 2)",
        ),
        (
            "read-your-writes",
            [add("b", 3), make_access("b", "remove", 3), read("b", 3)],
            "b removed 3 (line 2) and then read the set with it (line 3)",
        ),
        (
            "monotonic-reads",
            [add("a", 3), read("b", 3), read("b")],
            "b read the set with 3 (line 2) and then without it (line 3)",
        ),
        (
            "monotonic-writes",
            [add("a", 1), add("a", 2), read("b", 2)],
            "a added 1 (line 1) and then added 2 (line 2); b read the set with 2, but without 1 (line 3)",
        ),
        (
            "writes-follow-reads",
            [add("a", 1), read("b", 1), add("b", 2), read("c", 2)],
            "b read the set with 1 (line 2) and then added 2 (line 3); "
            "c read the set with 2, but without 1 (line 4)",
        ),
        (
            "causal-consistency",
            [read("a", 1), add("a", 1)],
            "a read the set with 1 (line 1), but added 1 (line 2) only later",
        ),
        (
            "consistent-prefix",
            [add("a", 1), add("b", 2), read("a", 1), read("b", 2)],
            "a read the set with 1, but without 2 (line 3), and b read the set with 2, but without 1 (line 4)"
            ": no order of the additions explains both",
        ),
        (
            "causal-consistency",
            [add("a", 1, outcome=FAIL), read("b", 1)],
            "b read the set with 1, whose addition failed (line 2)",
        ),
    ],
)
def test_explains_violations_in_terms_of_sets(level: str, accesses: list[Access], sentence: str) -> None:
    result = check_level(level, *accesses)
    assert [anomaly.witness.sentence for anomaly in result.anomalies] == [sentence]


def test_long_explanation_is_a_cycle() -> None:
    accesses = [add("a", 1), read("b", 1), add("b", 2), make_access("c", "contains", 2, True), add("c", 3)]
    result = check_level(
        "causal-consistency", *accesses, *(make_access("d", "contains", item, item == 3) for item in (3, 1))
    )
    edges = result.anomalies[0].witness.edges
    assert [(edge.source, edge.target) for edge in edges] == [(index, (index + 1) % 7) for index in range(7)]


def test_interprets_the_results_of_additions() -> None:
    """`true` means that the element was new only if some addition returned `false`."""
    twice = [add("a", 1, True), add("a", 1, True)]
    assert check_level("read-your-writes", *twice).verdict is Verdict.UNDECIDED
    assert check_level("read-your-writes", *twice, add("a", 1, False)).verdict is Verdict.VIOLATED
    assert check_level("read-your-writes", add("a", 1, "OK"), read("a", 1)).verdict is Verdict.HOLDS


def test_initial_elements_must_stay() -> None:
    assert check_level("causal-consistency", read("a", 7), initial=(7,)).verdict is Verdict.HOLDS
    assert (
        check_level("causal-consistency", add("a", 1), read("a", 1), initial=(7,)).verdict is Verdict.VIOLATED
    )


def test_measures_the_minimal_staleness() -> None:
    builder = Builder()
    for process, function, argument, result, start in (("a", "add", 1, None, 0), ("b", "read", None, (), 50)):
        builder.respond(builder.invoke(process, function, argument, at=start), result, at=start + 10)
    outcome = verify(
        builder.build(), model="set", consistency=["bounded-staleness", "bounded-staleness:t=39ns"]
    )
    assert outcome.level_result("bounded-staleness").measures == {"least_t": 40, "enough_t": 40}
    stale = outcome.level_result("bounded-staleness:t=39ns")
    assert stale.verdict is Verdict.VIOLATED
    assert "40ns later, b read the set (line 2) without 1" in stale.anomalies[0].witness.sentence


@pytest.mark.parametrize("level", ["bounded-staleness:k=2", "cosmos-session", "pram:t=5s"])
def test_rejects_levels_that_do_not_apply_to_sets(level: str) -> None:
    with pytest.raises(DscheckError, match=r"sets|set by time|no bounds"):
        check_level(level, add("a", 1))


def test_oversized_history_is_undecided_unless_linearizable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(algorithms, "_MAX_BYTES", -1)
    result = check_level("monotonic-reads", add("a", 1), read("b", 1), read("b"))
    assert result.verdict is Verdict.UNDECIDED
    assert "2 reads with 1 change" in result.covered
    assert check_level("monotonic-reads", add("a", 1), read("b", 1)).verdict is Verdict.HOLDS


def test_a_read_of_nil_from_a_set_without_additions_is_a_violation() -> None:
    history = [{"process": "ann", "f": "read", "result": [None], "call": 1, "return": 2}]
    assert verify(history, model="set", consistency=["causal-convergence"]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    "story",
    [
        "a+1 b: b:1",
        "a+1 a: b:1",
        "a+1 a:1 a-1 a:",
        "a+1 b+1 c:1 c:",
        "a-1 a+1 a:1",
        "a+2 b:1 a+1 a-1 a:2",
    ],
)
def test_short_stories_match_the_oracle(story: str) -> None:
    """`a+1` and `a-1` are an add and a remove by the process a, and `a:12` is its read of {1, 2}."""
    history = one_by_one(
        [
            Access(process, "read", "x", None, frozenset(map(int, digits)), OK)
            if sign == ":"
            else Access(process, "add" if sign == "+" else "remove", "x", int(digits[0]), None, OK)
            for process, sign, *digits in story.split()
        ]
    )
    for result in verify(history, model="set", consistency=UNTIMED, allow_vacuous=True).level_results:
        verdict = Verdict.HOLDS if holds(history, result.level) else Verdict.VIOLATED
        assert result.verdict is verdict, result.level
