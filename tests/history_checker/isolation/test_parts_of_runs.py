"""A part of a run has no anomaly that the run lacks, and no unknown initial state hides one that it has."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from itertools import count
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, read, verify
from dscheck.consistency.definitions.isolation_levels import canonicalize
from dscheck.histories.encoding import format_edn
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History, Operation
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.isolation.generators import generate_history
from history_checker.isolation.lists import generate_list_history
from support.doubts import name_doubts
from support.sampling import scale_count

LEVELS = ("strong-session-serializable", "snapshot-isolation", "causal", "read-committed", "read-uncommitted")


def event(kind: str, process: Any, steps: str, index: int | None = None) -> str:
    numbered = "" if index is None else f", :index {index}"
    return f"{{:type :{kind}, :process {process}, :f :txn, :value {steps}{numbered}}}"


def call(process: int, steps: str, outcome: str = "ok") -> str:
    return f"{event('invoke', process, steps)}\n{event(outcome, process, steps)}"


def save(folder: Path, *lines: str) -> Path:
    (path := folder / "part.txt").write_text("\n".join(lines) + "\n")
    return path


def print_cycle(*events: str) -> list[str]:
    named = (f"  T{number} = {text}" for number, text in enumerate(events, 1))
    return ["G-single #0", "Let:", *named, "", "Then:", "  - T1 < T2, because of a reason."]


def list_anomalies(result: Any, level: str) -> list[str]:
    return [anomaly.name for anomaly in result.level_result(level).anomalies]


@pytest.mark.parametrize(
    ("calls", "anomaly"),
    [
        ([call(0, "[[:append 1 6]]", "fail"), call(1, "[[:r 1 [4 5 6]]]")], "G1a"),
        ([call(0, "[[:w 1 6] [:r 2 3]]", "fail"), call(1, "[[:r 1 6]]")], "G1a"),
        ([call(0, "[[:append 1 6] [:append 2 8]]"), call(1, "[[:r 1 [5 6]] [:r 2 [7]]]")], "G-single"),
        ([call(0, "[[:w 1 6] [:r 2 8]]"), call(1, "[[:r 1 6] [:w 2 8]]")], "G1c"),
    ],
)
def test_the_initial_state_has_nothing_that_the_excerpt_writes(
    tmp_path: Path, calls: list[str], anomaly: str
) -> None:
    result = verify(save(tmp_path, "...", *calls), consistency=["snapshot-isolation"])
    assert anomaly in list_anomalies(result, "snapshot-isolation")
    assert "was not written before it" in str(result)


@pytest.mark.parametrize("levels", [[], ["read-committed"], ["read-committed", "monotonic-reads"]])
def test_no_earlier_state_explains_incompatible_orders(tmp_path: Path, levels: list[str]) -> None:
    path = save(tmp_path, "...", call(0, "[[:r 1 [4 5 6]]]"), call(1, "[[:r 1 [4 6]]]"))
    assert list_anomalies(verify(path, consistency=levels), "read-committed") == ["incompatible order"]


def test_a_repeated_element_may_have_been_there_before(tmp_path: Path) -> None:
    appends = [call(0, "[[:append 1 6]]")] * 2
    path = save(tmp_path, "...", call(1, "[[:r 1 [5 6]]]"), *appends, call(1, "[[:r 1 [5 6 6 6]]]"))
    assert verify(path).verdict is not Verdict.VIOLATED


def test_an_element_of_a_missing_call_may_follow_one_of_the_excerpt(tmp_path: Path) -> None:
    reads = [call(1, "[[:r 1 [4 5 6]]]")] * 4
    assert verify(save(tmp_path, "...", call(0, "[[:append 1 5]]"), *reads)).verdict is Verdict.UNDECIDED


def test_a_sign_of_an_excerpt_does_not_hide_a_lost_update(tmp_path: Path) -> None:
    updates = [call(process, f"[[:r 1 [7]] [:append 1 {process}]]") for process in (40, 41)]
    result = verify(save(tmp_path, *updates), consistency=["snapshot-isolation"])
    assert result.verdict is Verdict.VIOLATED
    assert "[7]" in str(result)
    assert not any("garbage" in name for name in list_anomalies(result, "snapshot-isolation"))


SKEW = (
    event("ok", 4, "[[:r 1 [7 8 9]] [:r 2 nil]]", 56),
    event("ok", 5, "[[:append 1 8] [:append 2 3]]", 52),
)


@pytest.mark.parametrize(
    "reformat",
    [
        lambda text: text,
        lambda text: text + text,
        lambda text: text.replace(", :f", ",\n        :f"),
        lambda text: text.replace("= {", "= #jepsen.history.Op{").replace("\n", "\r\n"),
        lambda text: f"It fails:\n```\n{text}```\n",
    ],
)
def test_a_printed_cycle_is_read_as_it_is(tmp_path: Path, reformat: Callable[[str], str]) -> None:
    text = reformat("\n".join(print_cycle(*SKEW)) + "\n")
    result = verify(save(tmp_path, text), consistency=["snapshot-isolation"])
    assert result.sentence().endswith("is not snapshot-isolation")
    assert list_anomalies(result, "snapshot-isolation") == ["G-single"]
    lines = text.split("\n")
    assert [lines[line - 1].split()[0] for line in result.history.line.tolist()] == ["T2", "T1"]


@pytest.mark.parametrize(("second", "verdict"), [("[:r 1 7]", Verdict.VIOLATED), ("", Verdict.UNDECIDED)])
def test_a_cycle_of_registers_needs_evidence_of_the_order(
    tmp_path: Path, second: str, verdict: Verdict
) -> None:
    cycle = print_cycle(event("ok", 1, "[[:r 1 7] [:w 1 8]]", 9), event("ok", 2, f"[{second} [:w 1 9]]", 5))
    assert verify(save(tmp_path, *cycle), consistency=["snapshot-isolation"]).verdict is verdict


def test_a_cycle_without_an_anomaly_of_its_own_does_not_pass(tmp_path: Path) -> None:
    cycle = print_cycle(event("ok", 1, "[[:r 1 [7 8]]]", 9), event("ok", 1, "[[:append 1 8]]", 5))
    result = verify(save(tmp_path, *cycle))
    assert result.verdict is Verdict.UNDECIDED
    assert "rest-of-run" in name_doubts(result)


@pytest.mark.parametrize(
    ("second", "message"),
    [
        (SKEW[1].replace("8]", "8] ..."), "line 4: a part of the transaction is left out"),
        (SKEW[1][:-1], "line 4: the transaction has no closing brace"),
        (SKEW[1].replace(":append", ":apend"), "line 4"),
        ("{:type :ok, :process 5, :f :read, :value 3, :index 2}", "calls other than completed transactions"),
    ],
)
def test_a_damaged_cycle_is_refused(tmp_path: Path, second: str, message: str) -> None:
    with pytest.raises(HistoryError, match=message):
        read(save(tmp_path, *print_cycle(SKEW[0], second)))


def list_events(operations: Iterable[Operation]) -> list[tuple[float, str, Operation]]:
    """Return the position, the type and the operation of each event, in order."""
    events: list[tuple[float, str, Operation]] = []
    for one in operations:
        end = one.invoked + 0.5 if one.returned is None else one.returned
        events += [(one.invoked, "invoke", one), (end, one.outcome, one)]
    return sorted(events, key=lambda entry: entry[0])


def find_verdicts(path: Path, levels: Iterable[str]) -> dict[str, Verdict]:
    result = verify(path, consistency=list(levels))
    return {level: result.level_result(level).verdict for level in levels}


def find_holding_levels(history: History) -> set[str]:
    return set(map(canonicalize, find_satisfied_levels(history)))


@pytest.mark.slow
@pytest.mark.parametrize("generate", [generate_list_history, generate_history])
@pytest.mark.parametrize("form", ["cycle", "excerpt"])
def test_a_part_is_violated_only_if_the_run_is(
    tmp_path: Path, generate: Callable[[Random], History], form: str
) -> None:
    """A cycle has any of the transactions, and an excerpt has those that begin after some point."""
    rng, seen = Random(form), Counter[Verdict]()
    for _ in range(scale_count(200)):
        history = generate(rng)
        operations = list(map(history.operation, range(len(history))))
        if form == "cycle":
            kept = rng.sample(operations, max(2, len(operations) - rng.randrange(3)))
            ends = (event(one.outcome, one.process, format_edn(one.micro), one.invoked) for one in kept)
            lines = print_cycle(*ends)
        else:
            events = list_events(operations[rng.randrange(2) :])
            lines = ["...", *(event(kind, one.process, format_edn(one.micro)) for _, kind, one in events)]
        holding = find_holding_levels(history)
        for level, verdict in find_verdicts(save(tmp_path, *lines), LEVELS).items():
            assert verdict is not Verdict.VIOLATED or level not in holding, (level, operations, lines)
            seen[verdict] += 1
    assert seen[Verdict.VIOLATED] > seen.total() // 10


@pytest.mark.slow
def test_earlier_elements_change_no_verdict(tmp_path: Path) -> None:
    rng, seen = Random(1), set[Verdict]()
    for _ in range(scale_count(200)):
        history = generate_list_history(rng)
        operations, lines = list(map(history.operation, range(len(history)))), ["..."]
        appended = {step[1:] for one in operations for step in one.micro if step[0] == "append"}
        reads = [step for one in operations for step in one.micro if step[0] == "r"]
        if any((key, element) not in appended for _, key, value in reads for element in value or ()):
            continue  # a missing call may have appended it
        for _, kind, one in list_events(operations):
            steps = [(f, key, (71, 72, *(value or ())) if f == "r" else value) for f, key, value in one.micro]
            lines.append(event(kind, one.process, format_edn(tuple(steps))))
        holding = find_holding_levels(history)
        for level, verdict in find_verdicts(save(tmp_path, *lines), [*LEVELS, "strict-serializable"]).items():
            assert (verdict is Verdict.VIOLATED) == (level not in holding), (level, lines)
            seen.add(verdict)
    assert seen >= {Verdict.HOLDS, Verdict.VIOLATED}


def simulate_run(rng: Random, write: str) -> list[tuple[tuple[float, float, float], str]]:
    """Return the events of a strictly serializable run, each after its time and its call's begin and end."""
    calls = []
    for process in range(3):
        end = 0.0
        for _ in range(12):
            begin = end + 1 + rng.random()
            end = begin + rng.choice([1, 1, 4, 9])
            calls.append((rng.uniform(begin, end), process, begin, end))
    events, state, numbers, key_count = [], dict[int, Any](), count(1), rng.choice([2, 5])
    for _, process, begin, end in sorted(calls):
        after, steps = dict(state), []
        for key in rng.choices(range(key_count), k=rng.randint(1, 3)):
            if rng.random() < 0.5:
                steps.append(("r", key, after.get(key)))
            else:
                steps.append((write, key, value := next(numbers)))
                after[key] = (*after.get(key, ()), value) if write == "append" else value
        outcome = "ok" if rng.random() < 0.9 else "fail"
        state = after if outcome == "ok" else state
        for time, kind in ((begin, "invoke"), (end, outcome)):
            events.append(((time, begin, end), event(kind, process, format_edn(tuple(steps)))))
    return sorted(events)


@pytest.mark.slow
@pytest.mark.parametrize("write", ["append", "w"])
@pytest.mark.parametrize("cut", range(3), ids=["by event", "by begin", "by end"])
def test_a_window_of_a_correct_run_is_never_violated(tmp_path: Path, write: str, cut: int) -> None:
    rng, seen = Random(cut), set[Verdict]()
    for _ in range(scale_count(80)):
        lines = [line for times, line in simulate_run(rng, write) if 15 < times[cut] < 45]
        result = verify(save(tmp_path, "...", *lines), consistency=["strict-serializable", "read-committed"])
        assert result.verdict is not Verdict.VIOLATED, (str(result), lines)
        seen.add(result.verdict)
    assert Verdict.HOLDS in seen


def test_an_earlier_write_may_be_overwritten_in_part_before_the_excerpt(tmp_path: Path) -> None:
    reads = [call(1, "[[:r 1 6] [:r 2 7]]")] * 3
    path = save(tmp_path, event("ok", 0, "[[:w 1 5] [:w 2 7]]"), *reads)
    assert verify(path, consistency=["serializable"]).verdict is Verdict.UNDECIDED


def test_an_appended_element_that_is_also_initial_is_explained(tmp_path: Path) -> None:
    path = save(tmp_path, call(0, "[[:append 1 5] [:append 1 6]]"), call(1, "[[:r 1 [5 6]]]"))
    assert "has 5 only from the start" in str(verify(path, initial=[5]))
