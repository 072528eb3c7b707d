"""Transactions that send to and poll from logs, as in Jepsen's kafka workload."""

from __future__ import annotations

from itertools import count
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import FAIL, INFO, OK, History
from history_checker.brute.deliveries import find_cycles, find_dirty_reads, is_torn
from support.sampling import scale_count

OPEN, COMMITTED, ABORTED = range(3)


class Broker:
    """Simulates two partitions, and four clients that send and poll in transactions."""

    def __init__(self, random: Random, *, is_dirty: bool) -> None:
        self._random, self._is_dirty, self._builder = random, is_dirty, Builder()
        self._logs: list[list[tuple[int, int]]] = [[], []]  # values, each with the number of its transaction
        self._statuses: list[int] = []
        self._positions = [[0, 0] for _ in range(4)]

    def simulate(self, ticks: int) -> History:
        """Return the history of this many client steps."""
        running: dict[int, tuple[int, int, list[Any], list[Any], list[int]]] = {}
        values = count(1)
        for _ in range(ticks):
            client = self._random.randrange(4)
            if client not in running:
                steps = [
                    ("send", self._random.randrange(2), next(values))
                    if self._random.random() < 0.5
                    else ("poll",)
                    for _ in range(self._random.randint(1, 3))
                ]
                row = self._builder.invoke(client, "txn", tuple(steps))
                running[client] = (row, len(self._statuses), steps, [], [*self._positions[client]])
                self._statuses.append(OPEN)
                continue
            row, number, steps, results, before = running[client]
            if len(results) < len(steps):
                results.append(self._step(client, number, steps[len(results)]))
                continue
            del running[client]
            outcome = self._random.choice([OK, OK, OK, FAIL, INFO])
            is_committed = outcome == OK or (outcome == INFO and self._random.random() < 0.5)
            self._statuses[number] = COMMITTED if is_committed else ABORTED
            if outcome != OK and self._random.random() < 0.5:
                self._positions[client] = before
            self._builder.respond(row, tuple(results) if outcome == OK else None, outcome=outcome)
        return self._builder.build()

    def _step(self, client: int, number: int, step: Any) -> Any:
        if step[0] == "send":
            _, key, value = step
            self._logs[key].append((value, number))
            return ("send", key, (len(self._logs[key]) - 1, value))
        return ("poll", {key: records for key in range(2) if (records := self._poll(client, key))})

    def _poll(self, client: int, key: int) -> tuple[tuple[int, int], ...]:
        """Return the next committed records, up to the first open transaction; any records if `is_dirty`."""
        records: list[tuple[int, int]] = []
        max_records = self._random.randint(1, 4)
        for offset in range(self._positions[client][key], len(self._logs[key])):
            value, number = self._logs[key][offset]
            if len(records) == max_records or (self._statuses[number] == OPEN and not self._is_dirty):
                break
            if self._is_dirty or self._statuses[number] == COMMITTED:
                records.append((offset, value))
            self._positions[client][key] = offset + 1
        return tuple(records)


@pytest.mark.slow
def test_a_correct_broker_raises_no_false_alarm() -> None:
    random = Random(1)
    for _ in range(scale_count(1000)):
        history = Broker(random, is_dirty=False).simulate(random.randint(10, 80))
        result = verify(history, allow_vacuous=True)
        assert result.datatype == "log"
        assert result.verdict is Verdict.HOLDS, (
            result,
            [history.operation(row) for row in range(len(history))],
        )


@pytest.mark.slow
def test_dirty_reads_agree_with_brute_force() -> None:
    random, seen = Random(2), set()
    for _ in range(scale_count(1000)):
        history = Broker(random, is_dirty=True).simulate(random.randint(5, 40))
        reported = {anomaly.name for result in verify(history).level_results for anomaly in result.anomalies}
        reported.discard("torn-write")  # a dirty read of an open transaction looks the same
        expected = find_dirty_reads(history) | find_cycles(history, ww=False)
        assert reported == expected, [history.operation(row) for row in range(len(history))]
        seen |= reported
    assert seen >= {"G1a", "precommitted-read", "G1c"}


def list_anomaly_names(history: History, *levels: str) -> set[str]:
    return {
        anomaly.name
        for result in verify(history, consistency=levels).level_results
        for anomaly in result.anomalies
    }


@pytest.mark.slow
def test_write_cycles_violate_only_the_requested_isolation_levels() -> None:
    random, seen = Random(3), set()
    for _ in range(scale_count(600)):
        history = Broker(random, is_dirty=False).simulate(random.randint(20, 70))
        expected = find_cycles(history, ww=True)
        assert list_anomaly_names(history, "read-committed") == expected
        assert list_anomaly_names(history, "read-uncommitted") == expected - {"G1c"}
        seen |= expected
    assert seen == {"G0", "G1c"}


def test_transactions_that_poll_each_others_sends_violate_read_committed() -> None:
    builder = Builder()
    rows = [builder.invoke(key, "txn", (("send", key, "a"), ("poll",))) for key in (0, 1)]
    for key, row in enumerate(rows):
        builder.respond(row, (("send", key, (0, "a")), ("poll", {1 - key: ((0, "a"),)})))
    history = builder.build()
    assert list_anomaly_names(history, "read-committed") == {"G1c"}
    assert list_anomaly_names(history, "read-uncommitted") == set()


def test_finds_a_chain_of_polls_against_real_time() -> None:
    builder = Builder()
    middle = builder.invoke(0, "txn", (("send", 1, "b"), ("poll",)))
    builder.respond(builder.invoke(1, "txn", (("poll",),)), (("poll", {1: ((0, "b"),)}),))
    builder.respond(builder.invoke(2, "txn", (("send", 0, "a"),)), (("send", 0, (0, "a")),))
    builder.respond(middle, (("send", 1, (0, "b")), ("poll", {0: ((0, "a"),)})))
    history = builder.build()
    assert list_anomaly_names(history) == find_cycles(history, ww=False) == {"G1c-realtime"}


def generate_partial_commit(random: Random) -> History:
    """Generate single sends, polls, and one timed-out transaction whose sends may each be dropped."""
    builder, logs, values = Builder(), {0: [], 1: []}, count(1)
    turn = random.randrange(3)
    for step in range(random.randint(4, 9)):
        key = random.randrange(2)
        if step == turn:
            sends = tuple(("send", random.randrange(2), next(values)) for _ in range(random.randint(2, 3)))
            builder.respond(builder.invoke("writer", "txn", sends), outcome=INFO)
            for _, key, value in sends:
                logs[key].append(value if random.random() < 0.6 else None)
        elif random.random() < 0.5:
            logs[key].append(value := next(values))
            builder.respond(
                builder.invoke(step, "txn", (("send", key, value),)),
                (("send", key, (len(logs[key]) - 1, value)),),
            )
        else:
            records = {
                key: tuple(record for record in enumerate(log) if record[1]) for key, log in logs.items()
            }
            builder.respond(builder.invoke(step, "txn", (("poll",),)), (("poll", records),))
    return builder.build()


@pytest.mark.slow
def test_torn_writes_agree_with_brute_force() -> None:
    random, torn = Random(4), 0
    for _ in range(scale_count(1000)):
        history = generate_partial_commit(random)
        expected = is_torn(history)
        assert list_anomaly_names(history) == ({"torn-write"} if expected else set()), [
            *map(history.operation, range(len(history)))
        ]
        torn += expected
    assert torn > scale_count(20)


def test_a_partly_observed_transaction_is_undecided_without_a_witness() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", (("send", 0, "a"), ("send", 1, "b"))), outcome=INFO)
    builder.respond(builder.invoke(1, "txn", (("poll",),)), (("poll", {0: ((0, "a"),)}),))
    assert verify(builder.build()).verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(("polled", "verdict"), [("b", Verdict.UNDECIDED), ("a", Verdict.VIOLATED)])
def test_a_transaction_without_steps_explains_only_unknown_records(polled: str, verdict: Verdict) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn"), outcome=INFO)
    builder.respond(builder.invoke(1, "txn", (("send", 0, "a"),)), outcome=FAIL)
    builder.respond(builder.invoke(2, "txn", (("poll",),)), (("poll", {0: ((0, polled),)}),))
    assert verify(builder.build()).verdict is verdict


EVENTS = (
    (0, "invoke", "[[:send 0 1] [:poll]]"),
    (0, "ok", "[[:send 0 [0 1]] [:poll {}]]"),
    (1, "invoke", "[[:send 0 2]]"),
    (1, "OUTCOME", "[[:send 0 [1 2]]]"),
    (2, "invoke", "[[:poll]]"),
    (2, "ok", "[[:poll {0 [[0 1] [1 2]]}]]"),
)
LINE_FORMATS = {
    "history.edn": "{{:type :{1}, :f :txn, :value {2}, :process {0}}}\n",
    "history.txt": "{0}\t:{1}\t:txn\t{2}\n",
}


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", LINE_FORMATS)
@pytest.mark.parametrize(("outcome", "names"), [("fail", ["G1a"]), ("info", []), ("ok", [])])
def test_reads_jepsens_transactions(outcome: str, names: list[str], name: str, tmp_path: Path) -> None:
    path = tmp_path / name
    path.write_text(
        "".join(LINE_FORMATS[name].format(*event) for event in EVENTS).replace("OUTCOME", outcome)
    )
    assert [anomaly.name for anomaly in verify(path).level_result("at-most-once").anomalies] == names


def test_rejects_steps_other_than_send_and_poll() -> None:
    builder = Builder()
    builder.respond(
        builder.invoke(0, "txn", (("send", 0, 1), ("r", 0, None))), (("send", 0, (0, 1)), ("r", 0, 1))
    )
    builder.respond(builder.invoke(0, "send", 1), 1)
    with pytest.raises(HistoryError, match="a step other than send and poll"):
        verify(builder.build())
