"""The interface of the session checker: level names, bounds, presets, rows and limits."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import DscheckError, Verdict
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.session_levels import IMPLICATIONS, LEVELS, canonicalize, is_supported
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.levels import list_implied
from dscheck.consistency.sessions.registers.check import check
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, History
from history_checker.sessions.generators import Access, one_by_one, sessions
from history_checker.sessions.timed_operations import Op, build_history, check_verdicts
from support.sampling import scale_count


def check_level(level: str, *accesses: Access) -> LevelResult:
    return check(one_by_one(accesses), [level])[0]


def write(process: int, value: object, key: str = "x") -> Access:
    return Access(process, "write", key, value, None)


def read(process: int, value: object, key: str = "x") -> Access:
    return Access(process, "read", key, None, value)


def test_supports_names_with_and_without_bounds() -> None:
    assert all(map(is_supported, LEVELS))
    assert is_supported("bounded-staleness:k=2,t=100ms")
    assert is_supported("eventual(t=5s)")
    assert is_supported("ccv")
    assert not is_supported("serializable")
    assert canonicalize("bounded-staleness(t=0.1s, k=2)") == "bounded-staleness:k=2,t=100ms"
    assert canonicalize("cm") == "causal-memory"


@pytest.mark.parametrize(
    "level",
    [
        "bounded-staleness:k=0",
        "bounded-staleness:t=5",
        "pram:k=2",
        "cosmos-bounded-staleness",
        "a b",
        "strange",
    ],
)
def test_rejects_invalid_levels(level: str) -> None:
    with pytest.raises(DscheckError):
        check(one_by_one([write(0, 1)]), [level])


def test_a_lag_of_k_versions_permits_k_plus_one() -> None:
    """Cosmos DB counts the versions that a read lags by, whereas bounded-staleness:k=1 is the latest."""
    lagging = [write(0, 1), write(0, 2), read(1, 1)]
    assert check_level("cosmos-bounded-staleness:k=1", *lagging).verdict is Verdict.HOLDS
    assert check_level("bounded-staleness:k=1", *lagging).verdict is Verdict.VIOLATED
    assert check_level("cosmos-strong", *lagging).verdict is Verdict.VIOLATED
    assert check_level("cosmos-consistent-prefix", *lagging).verdict is Verdict.HOLDS
    assert check_level("cosmos-session", *lagging).verdict is Verdict.HOLDS
    assert check_level("cosmos-session", write(0, 1), read(0, None)).verdict is Verdict.VIOLATED


def test_compare_and_sets_that_lose_an_update_are_not_called_strong() -> None:
    """Both replaced the same value. Linearizability forbids that, but staleness bounds do not cover it."""
    builder = Builder(hints={"initial": None})
    first, second = (builder.invoke(process, "cas", (None, process), key="x", at=0) for process in (1, 2))
    builder.respond(first, True, at=9)
    builder.respond(second, True, at=9)
    result = check(builder.build(), ["cosmos-strong"])[0]
    assert result.verdict is Verdict.UNDECIDED
    assert "linearizable" in result.covered


def test_convergence_depends_on_the_reads_after_the_last_write() -> None:
    agreeing = [write(0, 1), write(1, 2), read(0, 1), read(1, 1)]
    assert check_level("eventual", *agreeing).verdict is Verdict.HOLDS
    assert check_level("cosmos-eventual", *agreeing).verdict is Verdict.HOLDS
    assert check_level("eventual", *agreeing, read(2, 2)).verdict is Verdict.UNDECIDED
    assert check_level("eventual", write(0, 1), write(0, 2), read(1, 1)).verdict is Verdict.UNDECIDED
    assert check_level("eventual", read(1, None), write(0, 1)).verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(("end", "verdict"), [(20, Verdict.UNDECIDED), (1020, Verdict.VIOLATED)])
def test_convergence_within_a_time_can_be_violated(end: int, verdict: Verdict) -> None:
    builder = Builder(hints={"initial": None})
    builder.respond(builder.invoke(0, "write", 1, key="x", at=0), at=10)
    for process, result in ((1, None), (2, 1)):
        builder.respond(builder.invoke(process, "read", key="x", at=end), result, at=end + process)
    outcome = check(builder.build(), ["eventual:t=1us"])[0]
    assert outcome.verdict is verdict
    assert len(outcome.anomalies) == (verdict is Verdict.VIOLATED)


def test_aborted_read_violates_causal_consistency_but_not_read_your_writes() -> None:
    aborted = [Access(0, "write", "x", 7, None, FAIL), read(1, 7)]
    result = check_level("causal-consistency", *aborted)
    assert result.verdict is Verdict.VIOLATED
    assert result.anomalies[0].everyday == "aborted read"
    assert check_level("read-your-writes", *aborted).verdict is Verdict.UNDECIDED


def test_unread_indeterminate_writes_are_omitted() -> None:
    unseen = [Access(0, "write", "x", 1, None, INFO), read(0, None), read(1, None)]
    for result in check(one_by_one(unseen), [*LEVELS[:9], "bounded-staleness:k=1"]):
        assert result.verdict is Verdict.HOLDS, result
    seen = check(one_by_one([*unseen, read(1, 1), read(1, None)]), ["monotonic-reads"])[0]
    assert seen.verdict is Verdict.VIOLATED


def test_empty_and_read_only_histories_are_vacuous() -> None:
    for history in (one_by_one([]), one_by_one([read(0, None)]), one_by_one([write(0, 1)])):
        for result in check(history):
            assert result.verdict is not Verdict.VIOLATED
            assert result.vacuous or result.verdict is Verdict.UNDECIDED


def test_rejects_operations_of_other_data_types() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "enqueue", 1))
    with pytest.raises(DscheckError, match="enqueue"):
        check(builder.build(), ["pram"])


@pytest.mark.slow
def test_expired_time_limit_leaves_levels_undecided() -> None:
    history = one_by_one([item for n in range(1, 20_000) for item in (write(n % 5, n), read(n % 7, n))])
    for result in check(history, LEVELS[:9], Limits(seconds=0.0)):
        assert result.verdict is not Verdict.VIOLATED
        assert result.verdict is Verdict.HOLDS or result.covered.endswith(
            ("the time limit was reached", "time limit")
        )


def test_verify_takes_the_levels_by_name() -> None:
    history = one_by_one([write(0, 1), read(0, None)])
    result = verify(history, consistency=["ryw", "bounded-staleness(k=2)", "cosmos-eventual"])
    assert result.verdict is Verdict.VIOLATED
    assert result.level_result("read-your-writes").verdict is Verdict.VIOLATED
    assert result.level_result("bounded-staleness:k=2").verdict is Verdict.HOLDS


@pytest.mark.slow
@settings(max_examples=scale_count(60))
@given(
    st.one_of(
        sessions(max_operations=12, timed=True),
        sessions(max_operations=8, timed=True, infos=True, cas=True),
        sessions(max_operations=6, timed=True, infos=True, cas=True, garbage=True),
    )
)
def test_verdicts_respect_the_implications_between_levels(history: History) -> None:
    names = [
        name
        for name in {*IMPLICATIONS, *(level for implied in IMPLICATIONS.values() for level in implied)}
        if is_supported(name)
    ]
    levels = ["linearizable", "sequentially-consistent", *names]
    verdicts = {
        item.level: item.verdict
        for item in verify(history, model="cas-register", consistency=levels).level_results
    }
    for strong in verdicts:
        for weak in list_implied(strong) & verdicts.keys():
            assert (verdicts[strong], verdicts[weak]) != (Verdict.HOLDS, Verdict.VIOLATED), (strong, weak)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "steps",
    [[("write", 1), ("read", 1), ("read", 99), ("read", 1)], [("read", 7), ("write", 1), ("read", 1)]],
)
def test_initial_value_defaults_to_nil(steps: list[tuple[str, object]]) -> None:
    builder = Builder()
    for function, value in steps:
        is_write = function == "write"
        number = builder.invoke(0, function, value if is_write else None, key="x")
        builder.respond(number, None if is_write else value)
    levels = ("cosmos-strong", "cosmos-session", "consistent-prefix", "causal-memory", "eventual", "pram")
    assert set(check_verdicts(builder.build(), *levels).values()) == {Verdict.VIOLATED}
    assert Verdict.HOLDS not in {result.verdict for result in check(builder.build())}


def test_a_key_has_one_initial_value() -> None:
    builder = Builder()
    for process, function, argument, result in (
        (0, "read", None, 7),
        (1, "read", None, None),
        (2, "write", None, None),
    ):
        builder.respond(builder.invoke(process, function, argument, key="x"), result)
    assert Verdict.HOLDS not in {level_result.verdict for level_result in check(builder.build())}


def test_bounds_are_named_exactly() -> None:
    for time in ("123456789ns", "100000001ns", "100ms", "2.5s", "0ns", "1us"):
        assert canonicalize(f"bounded-staleness:t={time}") == f"bounded-staleness:t={time}"
    hours = canonicalize("bounded-staleness:t=1234.56789h")
    assert canonicalize(hours) == hours


@pytest.mark.parametrize(
    "name",
    [
        "bounded-staleness:t=1.5ns",
        "bounded-staleness:k=2,k=3",
        "bounded-staleness:t=99999999h",
        "eventual:k=3",
        "cosmos-eventual:k=3",
    ],
)
def test_rejects_invalid_bounds(name: str) -> None:
    with pytest.raises(DscheckError):
        canonicalize(name)


@pytest.mark.slow
def test_a_violation_is_not_vacuous() -> None:
    reads = (Op(0, "read", None, 7, 0, 1), Op(1, "read", None, 8, 2, 3))
    failed = (Op(0, "write", 2, None, 0, 1, outcome=FAIL), Op(0, "read", None, 2, 2, 3))
    nothing = Op(2, "read", None, None, 4, 5)
    histories = (build_history(*steps) for steps in (reads, (*reads, nothing), failed))
    for result in (result for history in histories for result in check(history)):
        assert result.verdict is not Verdict.VIOLATED or not result.vacuous
