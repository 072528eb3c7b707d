"""Jepsen histories whose `:index` shows that events are missing in the middle."""

from itertools import combinations
from random import Random

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from dscheck.histories.writing import write
from history_checker.workloads import runs
from history_checker.workloads.runs import Call

NEMESIS = ":process :nemesis :type :info :f :start"


def call(function, argument, result):
    return [
        f":process 0 :type :invoke :f :{function} :value {argument}",
        f":process 0 :type :ok :f :{function} :value {result}",
    ]


def write_of(value):
    return call("write", value, value)


def read_of(value):
    return call("read", "nil", value)


def transaction(steps):
    return call("txn", steps, steps)


LONG_RUN = (write_of(1) + read_of(1)) * 30
FAILED_WRITE = [f":process 1 :type :{kind} :f :write :value 4" for kind in ("invoke", "fail")]
DISTINCT_WRITES = [event for value in range(12) for event in write_of(value)]


@pytest.fixture
def save(tmp_path):
    def save(events, name="history.edn"):
        """A number among the events stands for so many missing ones."""
        lines, index = [], 0
        for event in events:
            if isinstance(event, str):
                lines.append(f"{{:index {index} {event}}}\n")
            index += 1 if isinstance(event, str) else event
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(lines))
        return path

    return save


def filter_by_key(events, keys):
    """Put the events of other keys between these."""
    random = Random(1)
    return [item for event in events for item in (event, int(random.expovariate(1 / keys)))]


@pytest.mark.parametrize(
    "events",
    [
        [*write_of(1), 408, *read_of(4)],
        [*write_of(1), 2, *read_of(4)],
        [*write_of(1), *write_of(2), 408, *read_of(1)],
        [*write_of(1), read_of(4)[0], 408, read_of(4)[1]],
        [*LONG_RUN, 408, *read_of(4)],
        [2, *read_of(4)],
        [6, *write_of(1), *read_of(4)],
        [1, *read_of(4), 1, *write_of(1)],
        [4, *transaction("[[:r 1 [1 2]]]")],
        [FAILED_WRITE[0], *read_of(4), 2, FAILED_WRITE[1]],
        [*LONG_RUN, 2, *read_of(4)],
        [*DISTINCT_WRITES, 2, *read_of(3)],
        [*[*write_of(1), *read_of(1), 2] * 30, *read_of(4)],
        [*LONG_RUN, 300, *read_of(4), 408, *read_of(4)],
        filter_by_key([*LONG_RUN, *read_of(4)], 5),
        [*transaction("[[:append 1 1]]"), 408, *transaction("[[:r 1 [1 2]]]")],
        [*transaction("[[:w 1 1]]"), 408, *transaction("[[:r 1 2]]")],
    ],
)
def test_a_violation_that_the_missing_calls_explain_is_undecided(save, tmp_path, events):
    result = verify(save(events))
    assert result.verdict is Verdict.UNDECIDED
    assert "the events that are missing" in str(result)
    assert verify(save(events), accept="missing-events").verdict is Verdict.VIOLATED
    write(read(save(events)), tmp_path / "copy.jsonl")
    assert verify(tmp_path / "copy.jsonl").verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    "events",
    [
        [*write_of(1), *read_of(4), 408, *read_of(1)],
        [NEMESIS, NEMESIS, *write_of(1), NEMESIS, NEMESIS, *read_of(4)],
        [1, *write_of(1), *read_of(4)],
        [*transaction("[[:append 1 1]]"), 408, *transaction("[[:r 1 []]]")],
        [*transaction("[[:r 2 [5]] [:append 1 1]]"), 408, *transaction("[[:r 2 [5 6]] [:r 1 []]]")],
    ],
    ids=["before the gap", "nemesis", "from 1", "stale list", "and unknown elements"],
)
def test_any_other_violation_stands(save, tmp_path, events):
    assert verify(save(events)).verdict is Verdict.VIOLATED
    write(read(save(events)), tmp_path / "copy.jsonl")
    assert verify(tmp_path / "copy.jsonl").verdict is Verdict.VIOLATED


def cut(path, removed):
    """Number the events of a saved run, and remove those of some calls."""
    lines = enumerate(path.read_text().splitlines(keepends=True))
    path.write_text("".join(f"{{:index {n}, {line[1:]}" for n, line in lines if n // 2 not in removed))
    return path


LATE_SET = [Call("add", 1), runs.read([]), Call("add", 2), Call("add", 3), runs.read([1, 2, 3])]
LATE_QUEUE = [Call("enqueue", 1), Call("enqueue", 2), Call("dequeue", None, 2), Call("drain", None, [1])]
CORRECT_RUNS = [
    *((workload, runs.list_calls(workload)) for workload in runs.RUNS),
    ("set-full", LATE_SET),
    ("maelstrom-g-set", LATE_SET),
    ("queue", LATE_QUEUE),
]


@pytest.mark.slow
@pytest.mark.parametrize(("workload", "calls"), CORRECT_RUNS, ids=[name for name, _ in CORRECT_RUNS])
def test_no_cut_makes_a_correct_run_violate_its_rule(tmp_path, workload, calls):
    assert verify(cut(runs.save(tmp_path, calls), ()), workload=workload).verdict is not Verdict.VIOLATED
    for size in (1, 2):
        for removed in combinations(range(len(calls) - 1), size):
            result = verify(cut(runs.save(tmp_path, calls), removed), workload=workload)
            assert result.verdict is not Verdict.VIOLATED, removed


def test_a_stored_history_keeps_its_end_in_question(tmp_path):
    write(read(cut(runs.save(tmp_path, LATE_SET), [2])), tmp_path / "copy.jsonl")
    assert verify(tmp_path / "copy.jsonl", workload="set-full").verdict is Verdict.UNDECIDED


def test_the_counts_of_a_rule_do_not_show_what_the_gap_explains(tmp_path):
    calls = [Call("add", 1), runs.read([1, 1]), *LATE_SET[2:]]
    result = verify(cut(runs.save(tmp_path, calls), [2]), workload="set-full")
    assert result.verdict is Verdict.VIOLATED
    assert "more than once" in str(result)
    assert "unexpected" not in str(result)


def test_a_queue_without_a_drain_has_lost_nothing(tmp_path):
    assert verify(runs.save(tmp_path, LATE_QUEUE[:3]), workload="queue").verdict is Verdict.UNDECIDED


def test_a_failure_after_a_gap_does_not_abort_another_transaction(save):
    invoked, failed = (
        f":process 1 :type :{kind} :f :txn :value [[:append 1 {{}}]]" for kind in ("invoke", "fail")
    )
    events = [invoked.format(1), *transaction("[[:r 1 [1]]]"), 2, failed.format(2)]
    assert verify(save(events)).verdict is not Verdict.VIOLATED


def test_a_recording_that_ended_early_proves_no_loss(tmp_path):
    path = tmp_path / "copy.jsonl"
    write(read(runs.save(tmp_path, LATE_SET[:2])), path)
    assert verify(path, consistency="lossless").verdict is Verdict.VIOLATED
    path.write_text(path.read_text().replace('"dscheck": 1', '"dscheck": 1, "incomplete": true'))
    assert verify(path, consistency="lossless").verdict is Verdict.UNDECIDED


def test_the_history_of_an_independent_key_has_harmless_gaps(save):
    path = save([*write_of(1), 408, *read_of(4)], "independent/7/history.edn")
    assert verify(path).verdict is Verdict.VIOLATED


def test_a_cut_through_a_call_is_named(save):
    with pytest.raises(HistoryError, match="missing between the indices 0 and 41"):
        read(save([write_of(1)[0], 40, *read_of(1)]))


def test_a_gap_keeps_a_pass(save):
    assert verify(save([*write_of(1), 408, *read_of(1)])).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_partitions_allow_for_a_gap(save, tmp_path):
    assert verify(save([*LONG_RUN, 408, *read_of(4)]), disk=tmp_path).verdict is Verdict.UNDECIDED
    assert verify(save([*LONG_RUN, NEMESIS, *read_of(4)]), disk=tmp_path).verdict is Verdict.VIOLATED
