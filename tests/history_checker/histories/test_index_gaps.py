"""Jepsen histories whose `:index` shows that events are missing in the middle."""

from random import Random

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from dscheck.histories.writing import write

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
UNIQUE_RUN = [event for value in range(10) for event in write_of(value)]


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
        [*LONG_RUN, 2, *read_of(4)],
        [*UNIQUE_RUN, 4, *read_of(99)],
        [*LONG_RUN, 300, *read_of(4), 408, *read_of(4)],
        [*filter_by_key(LONG_RUN, 5), 4000, *read_of(4)],
        [*transaction("[[:append 1 1]]"), 408, *transaction("[[:r 1 [1 2]]]")],
        [*transaction("[[:w 1 1]]"), 408, *transaction("[[:r 1 2]]")],
    ],
)
def test_a_violation_that_the_missing_calls_explain_is_undecided(save, tmp_path, events):
    result = verify(save(events))
    assert result.verdict is Verdict.UNDECIDED
    assert "missing between the indices" in str(result)
    assert verify(save(events), accept="missing-events").verdict is Verdict.VIOLATED
    write(read(save(events)), tmp_path / "copy.jsonl")
    assert verify(tmp_path / "copy.jsonl").verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    "events",
    [
        [*write_of(1), *read_of(4), 408, *read_of(1)],
        [*write_of(1), NEMESIS, NEMESIS, *read_of(4)],
        [*[*write_of(1), *read_of(1), 2] * 30, *read_of(4)],
        [*UNIQUE_RUN, 40, *read_of(99), *write_of(20), *write_of(21), *read_of(20)],
        filter_by_key([*LONG_RUN, *read_of(4)], 5),
        filter_by_key([*LONG_RUN, *read_of(4)], 100),
        [*transaction("[[:append 1 1]]"), 408, *transaction("[[:r 1 []]]")],
        [*transaction("[[:r 2 [5]] [:append 1 1]]"), 408, *transaction("[[:r 2 [5 6]] [:r 1 []]]")],
    ],
    ids=[
        "before the gap",
        "nemesis",
        "without the nemesis",
        "unique values",
        "of 5 keys",
        "of 100 keys",
        "stale list",
        "and unknown elements",
    ],
)
def test_any_other_violation_stands(save, tmp_path, events):
    assert verify(save(events)).verdict is Verdict.VIOLATED
    write(read(save(events)), tmp_path / "copy.jsonl")
    assert verify(tmp_path / "copy.jsonl").verdict is Verdict.VIOLATED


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
