"""Session order across keys, and with indeterminate operations."""

from __future__ import annotations

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, OK, History
from history_checker.sessions.timed_operations import Op, build_history, check_verdicts


def test_session_guarantees_are_per_key_but_pram_spans_keys() -> None:
    history = build_history(
        Op(0, "write", 1, None, 0, 1, key="x"),
        Op(0, "write", 1, None, 2, 3, key="y"),
        Op(1, "read", None, 1, 4, 5, key="y"),
        Op(1, "read", None, None, 6, 7, key="x"),
    )
    assert check_verdicts(history, "cosmos-session", "pram", "causal-consistency") == {
        "cosmos-session": Verdict.HOLDS,
        "pram": Verdict.VIOLATED,
        "causal-consistency": Verdict.VIOLATED,
    }


def build_transactions(*steps: tuple[int, list[tuple[str, object, object]], int]) -> History:
    """Build sequential transactions from (process, micro-operations, outcome)."""
    builder = Builder(hints={"initial": None})
    for process, micro, outcome in steps:
        builder.respond(builder.invoke(process, "txn", micro=micro), micro=micro, outcome=outcome)
    return builder.build()


def test_indeterminate_transaction_is_atomic() -> None:
    both = (0, [("w", "x", 1), ("w", "y", 2)], INFO)
    torn = build_transactions(both, (1, [("r", "x", 1), ("r", "y", None)], OK))
    assert check_verdicts(torn, "consistent-prefix") == {"consistent-prefix": Verdict.VIOLATED}
    reordered = (0, [("w", "y", 2), ("w", "x", 1)], INFO)
    apart = build_transactions(reordered, (1, [("r", "x", 1)], OK), (1, [("r", "y", None)], OK))
    causal = ("causal-consistency", "causal-convergence", "causal-memory", "pram")
    assert set(check_verdicts(apart, *causal).values()) == {Verdict.VIOLATED}
    unseen = build_transactions(both, (1, [("r", "x", None), ("r", "y", None)], OK))
    assert set(check_verdicts(unseen, "consistent-prefix", *causal).values()) == {Verdict.HOLDS}


def test_pending_cas_follows_the_earlier_reads_of_its_process() -> None:
    history = build_history(
        Op(1, "cas", (None, 1), None, 2, None, outcome=INFO),
        Op(1, "read", None, 1, 5, 5),
        Op(1, "cas", (None, 2), None, 6, None, outcome=INFO),
        Op(1, "cas", (2, 3), True, 11, 12),
    )
    results = check(history, ["monotonic-reads", "pram", "causal-memory"])
    assert {result.verdict for result in results} == {Verdict.VIOLATED}


def test_read_must_follow_all_own_writes_when_evidence_reverses_their_order() -> None:
    own = (Op(1, "cas", (4, 3), True, 6, 7), Op(1, "write", 4, None, 9, 14), Op(1, "read", None, 4, 16, 17))
    for more in ((), (Op(2, "write", 5, None, 18, 23),)):
        results = check(build_history(*own, *more), ["read-your-writes", "monotonic-writes"])
        assert {result.verdict for result in results} == {Verdict.VIOLATED}
        for result in results:
            assert [edge.kind for edge in result.anomalies[0].witness.edges] in ([], ["session", "version"])
            for edge in result.anomalies[0].witness.edges:
                by_cas = "compare-and-set replaced" in edge.sentence.split("): ")[-1]
                assert by_cas is (edge.kind == "version")
