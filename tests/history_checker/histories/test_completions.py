"""The completion of a transaction must repeat the steps of its invocation, wherever the two are paired."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from dscheck import Builder, Invoke, Return, Verdict, read, verify
from dscheck.histories.encoding import format_edn
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import OUTCOMES, History
from dscheck.histories.python_objects import to_history
from history_checker.rows import join_rows

READ, WRITE = ("r", "x", 1), ("w", "x", 2)
INVOKED = [("r", "x", None), WRITE]
SOURCES = ("events", "operation", "edn", "anonymous", "log", "builder", "mapping")


def pair(source: str, folder: Path, invoked: Any, completed: Any, outcome: str = "ok") -> History:
    events = [("invoke", invoked), (outcome, completed)]
    if source == "events":
        return to_history([{"type": kind, "process": 0, "txn": steps} for kind, steps in events])
    if source == "operation":
        fields = {"process": 0, "f": "txn", "call": 1, "return": 2}
        return to_history([{**fields, "type": outcome, "argument": invoked, "result": completed}])
    if source == "builder":
        builder = Builder()
        builder.respond(
            builder.invoke(0, "txn", micro=invoked), micro=completed, outcome=OUTCOMES.index(outcome)
        )
        return builder.build()
    if source == "mapping":
        items = [Invoke("txn", process=0, micro=invoked), Return(process=0, micro=completed, outcome=outcome)]
        return to_history([{"n": 0}, {"n": 1}], mapping=lambda record: items[record["n"]])
    line = {
        "edn": "{:type :%s, :f :txn, :process 0, :value %s}\n",
        "anonymous": "{:type :%s, :f :txn, :value %s}\n",
        "log": "0\t:%s\t:txn\t%s\n",
    }[source]
    (folder / "run").write_text("".join(line % (kind, format_edn(steps)) for kind, steps in events))
    return read(folder / "run")


@pytest.mark.parametrize("source", [source for source in SOURCES if source != "builder"])
def test_other_steps_are_refused(source: str, tmp_path: Path) -> None:
    for completed, step in [
        ([], 1),
        ([READ], 2),
        ([WRITE, READ], 2),
        ([("r", "y", 1), WRITE], 1),
        ([READ, ("w", "x", 3)], 2),
        ([READ, ("w", "x", None)], 2),
        ([READ, ("append", "x", 2)], 2),
    ]:
        with pytest.raises(HistoryError, match=f"invocation at step {step}|values that it read are missing"):
            pair(source, tmp_path, INVOKED, completed)


@pytest.mark.parametrize("source", SOURCES)
def test_a_completion_fills_in_what_was_unknown(source: str, tmp_path: Path) -> None:
    for invoked in (INVOKED, [("r", "x", 0), WRITE], [("r", "x", None), ("w", None, None)]):
        assert pair(source, tmp_path, invoked, [READ, WRITE]).operation(0).micro == (READ, WRITE)


@pytest.mark.parametrize("source", SOURCES)
def test_an_aborted_transaction_may_stop_early(source: str, tmp_path: Path) -> None:
    assert pair(source, tmp_path, INVOKED, [READ], "fail").operation(0).outcome == "fail"


@pytest.mark.parametrize("source", ["operation", "edn", "log"])
@pytest.mark.parametrize("reason", ["aborted", ("conflict", 40001), (("deadlock", "x"),), {"code": 1}])
def test_the_value_of_an_unsuccessful_completion_is_ignored(source: str, reason: Any, tmp_path: Path) -> None:
    for outcome in ("fail", "info"):
        operation = pair(source, tmp_path, INVOKED, reason, outcome).operation(0)
        assert (operation.outcome, operation.micro) == (outcome, tuple(INVOKED))
    with pytest.raises(HistoryError):
        pair(source, tmp_path, INVOKED, reason)


def test_the_steps_of_a_completion_are_needed_if_the_invocation_has_none(tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="apend is not a micro-operation"):
        pair("edn", tmp_path, None, [("apend", "x", 1)], "info")


@pytest.mark.parametrize("source", SOURCES)
def test_a_completion_may_add_steps(source: str, tmp_path: Path) -> None:
    history = pair(source, tmp_path, INVOKED, completed := (READ, ("w", "y", 1), WRITE))
    assert history.operation(0).micro == completed
    assert source in ("builder", "mapping") or "more steps" in join_rows(history)


@pytest.mark.parametrize(("count", "verdict"), [(2, Verdict.HOLDS), (1, Verdict.UNDECIDED)])
def test_a_built_history_with_a_dropped_step_does_not_hold(count: int, verdict: Verdict) -> None:
    builder, steps = Builder(), [("w", "x", 1), ("w", "y", 1)]
    builder.respond(builder.invoke(0, "txn", micro=steps), micro=steps[:count])
    builder.respond(builder.invoke(1, "txn", micro=[READ]))
    assert verify(builder.build()).verdict is verdict


def test_a_transaction_on_a_log_only_gains_offsets_and_records() -> None:
    def check(*completed: Any) -> Verdict:
        operations = [(0, "txn", [["send", "k", "a"], ["send", "k", "b"], ["poll"]], completed)]
        return verify(
            [*operations, (1, "txn", [["poll"]], [poll])], model="log", consistency="at-least-once"
        ).verdict

    first, second, poll = (
        ["send", "k", [0, "a"]],
        ["send", "k", [1, "b"]],
        ["poll", {"k": [[0, "a"], [1, "b"]]}],
    )
    assert check(first, second, ["poll", {}]) is Verdict.HOLDS
    for rest in ([], [poll], [["send", "k", [1, "c"]], poll], [["send", "j", [1, "b"]], poll]):
        with pytest.raises(HistoryError, match="invocation at step 2"):
            check(first, *rest)
