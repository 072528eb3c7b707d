"""With default options too, a check in partitions has the levels, verdict and account of one in memory."""

from __future__ import annotations

import queue
import random
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import Recorder, Verification, verify
from dscheck.common.errors import DscheckError
from dscheck.specifications.catalogue import SPECIFICATIONS
from history_checker.consistency.test_out_of_core import make_interval, verify_partitioned, write_file
from history_checker.histories.test_watched_errors import ABSENT, record_error
from history_checker.histories.test_watched_options import Directory, Entries
from history_checker.histories.watched_store import Cell, Store
from support.command import dscheck
from support.sampling import scale_count


def summarise(result: Verification) -> tuple[Any, ...]:
    account = result.account
    # after a violation, only a check in memory goes on to weaker levels, which have omissions of their own
    by_level = {one.level: set(one.account.left_out) for one in result.level_results}
    of_requested = set().union(*(by_level.pop(level, ()) for level in result.requested_levels))
    of_weaker = set().union(*by_level.values()) - of_requested
    kept = (one for one in account.left_out if one.may_hide_violation or one not in of_weaker)
    left_out = sorted((str(one), one.may_hide_violation) for one in kept)
    has_anomaly = any(one.anomalies or one.question for one in result.level_results)
    account = replace(account, guesses=(), left_out=(), untested=() if has_anomaly else account.untested)
    levels = result.requested_levels, result.remarks
    return result.verdict, result.datatype, levels, set(result.account.guesses), left_out, account


def assert_agreement(path: Path, **options: Any) -> str:
    in_memory = verify(path, **options)
    for target_bytes in (1, 1 << 20):
        assert summarise(verify_partitioned(path, target_bytes, **options)) == summarise(in_memory)
    return str(in_memory.verdict)


LOCK = [("acquire", None, None), ("release", None, None), ("acquire", None, False)]
QUEUE = [("enqueue", 1, "OK"), ("enqueue", 2, 7), ("dequeue", None, 1), ("dequeue", None, None)]
QUEUE += [("qsize", None, 1), ("empty", None, True), ("empty", None, None)]
REGISTER = [("write", 1, None), ("read", None, 1), ("read", None, None)]
CALLS: dict[str, list[tuple[str, Any, Any]]] = {
    "register": REGISTER,
    "cas-register": [*REGISTER, ("cas", [1, 2], True), ("cas", [3, 2], False)],
    "multi-register": [("txn", [["w", "a", 1]], [["w", "a", 1]])],
    "counter": [("add", 2, None), ("inc", None, "OK"), ("read", None, 2), ("read", None, 0)],
    **dict.fromkeys(("mutex", "owned-lock", "reentrant-lock"), LOCK),
    "lock": [("acquire", None, 5), ("release", 5, None), ("acquire", None, 6)],
    **dict.fromkeys(("queue", "unordered-queue", "total-queue"), QUEUE),
    "priority-queue": [("insert", 1, None), ("poll", None, 1), ("poll", None, None), ("qsize", None, 0)],
    "stack": [("push", 1, None), ("pop", None, 1), ("pop", None, None), ("empty", None, None)],
    "deque": [("push_back", 1, None), ("pop_front", None, 1), ("pop_back", None, None)],
    "set": [("add", 1, None), ("remove", 1, None), ("contains", 1, True), ("read", None, [])],
    "sorted-set": [("zadd", ["a", 1], None), ("zscore", "a", 1), ("zscore", "a", None)],
    "append-list": [("append", 1, None), ("read", None, [1]), ("read", None, [])],
    "log": [("send", "a", 0), ("poll", None, [[0, "a"]])],
    "kv": [("set", "a", "OK"), ("get", None, "a"), ("get", None, None), ("delete", None, False)],
    "bank": [("transfer", {"from": 0, "to": 1, "amount": 1}, None), ("read", None, [1, 1])],
    "payments": [("pay", ["a", 1], None), ("read", None, 1)],
    "rate-limiter": [("allow", 1, True), ("allow", 1, False)],
    "unique-ids": [("generate", None, 1), ("generate", None, 2), ("generate", None, 3)],
    "sequence": [("next", None, 1), ("next", None, 2), ("read", None, 2)],
    "versioned-kv": [("put", {"value": 1, "if_absent": True}, None), ("get", None, 1), ("expire", {}, True)],
}
NOT_LOCAL = ("multi-register", "total-queue", "log", "bank", "payments", "versioned-kv")


@pytest.mark.slow
@pytest.mark.sampled(ci=22)
@pytest.mark.parametrize("datatype", SPECIFICATIONS)
def test_every_data_type_agrees_or_is_refused(datatype: str, tmp_path: Path) -> None:
    rng, verdicts = random.Random(datatype), set[str]()
    for _ in range(scale_count(100)):
        lines: list[dict[str, Any]] = []
        for index, (f, argument, result) in enumerate(rng.choices(CALLS[datatype], k=rng.randint(2, 5))):
            outcome = rng.choices(["ok", "fail", "info"], [6, 1, 1])[0]
            line = {"process": index % 2, "f": f, "key": rng.choice("xy"), "argument": argument}
            line |= {"type": outcome, "result": result if outcome == "ok" else None}
            lines.append(line | make_interval(2 * index, None if outcome == "info" else 2 * index + 1))
        path = write_file(tmp_path, lines)
        for model in (None, datatype):
            try:
                verdicts.add(assert_agreement(path, model=model))
            except DscheckError as error:
                if "partition" not in str(error) and "several keys" not in str(error):
                    with pytest.raises(DscheckError):  # the history is invalid
                        verify(path, model=model)
                    continue
                assert model is None or datatype in NOT_LOCAL
    assert verdicts or datatype in NOT_LOCAL


def write_edn(path: Path, calls: list[tuple[str, str, str, str]], seconds_apart: int = 1) -> Path:
    """Write (function, argument, outcome, result and further fields), each in its own process."""
    path.parent.mkdir(parents=True, exist_ok=True)
    pause = seconds_apart * 10**9
    lines = (
        f"{{:type :{kind}, :f :{f}, :process {index}, :time {index * pause}, :value {value}}}\n"
        for index, (f, argument, outcome, result) in enumerate(calls)
        for kind, value in (("invoke", argument), (outcome, result))
    )
    path.write_text("".join(lines))
    return path


COUNTER = [("add", "3", "ok", "3"), ("read", "nil", "ok", "0"), ("read", "nil", "ok", "3")]


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("name", "calls", "seconds_apart"),
    [
        ("run.edn", [*COUNTER[:2], ("read", "nil", "ok", "3, :final? true")], 1),
        ("run.edn", COUNTER, 11),
        ("pn-counter/latest/history.edn", COUNTER, 1),
        ("run.edn", [("broadcast", "1", "ok", "1"), ("read", "nil", "ok", "[1]")], 1),
        ("run.edn", [("write", "1", "ok", "1"), ("read", "nil", "ok", "#{1}")], 1),
    ],
    ids=["final reads", "pause", "folder", "broadcast", "causal-reverse"],
)
def test_a_workload_with_other_levels_is_refused(
    name: str, calls: list[Any], seconds_apart: int, tmp_path: Path
) -> None:
    path = write_edn(tmp_path / name, calls, seconds_apart)
    assert "linearizable" not in verify(path).requested_levels
    with pytest.raises(DscheckError, match=r"workload.*linearizable"):
        verify_partitioned(path)
    in_memory, result = (check(path, consistency=["linearizable"]) for check in (verify, verify_partitioned))
    assert (result.verdict, result.datatype) == (in_memory.verdict, in_memory.datatype)


def test_a_counter_of_another_test_is_checked(tmp_path: Path) -> None:
    assert assert_agreement(write_edn(tmp_path / "run.edn", COUNTER)) == "violated"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("drained", "verdict"), [("[1 2]", "holds"), ("[2]", "violated")])
def test_a_drained_queue_agrees(drained: str, verdict: str, tmp_path: Path) -> None:
    calls = [("enqueue", "1", "ok", "1"), ("enqueue", "2", "ok", "2"), ("drain", "nil", "ok", drained)]
    assert assert_agreement(write_edn(tmp_path / "run.edn", calls)) == verdict


def test_a_table_or_a_mapping_is_refused_with_advice_that_works(tmp_path: Path) -> None:
    table, converted = tmp_path / "run.csv", tmp_path / "run.jsonl"
    table.write_text("client,op,key,value,start,end\na,put,x,1,1,2\na,put,x,2,3,4\nb,get,x,1,5,6\n")
    for options in ({}, {"mapping": lambda _: []}):
        with pytest.raises(DscheckError, match=r"dscheck convert FILE run\.jsonl"):
            verify_partitioned(table, **options)
    assert dscheck("convert", table, converted).exit_code == 0
    assert assert_agreement(converted) == "violated"


def test_lin_kv_must_be_available(tmp_path: Path) -> None:
    path = tmp_path / "lin-kv" / "latest" / "history.edn"
    calls = [("write", "[0 1]", "ok", "[0 1]"), ("read", "[0 nil]", "ok", "[0 1]")]
    assert assert_agreement(write_edn(path, calls).parent) == "holds"
    write_edn(path, [*calls, ("cas", "[0 [5 6]]", "fail", "[0 [5 6]]")])
    assert str(verify(path).verdict) == "violated"
    with pytest.raises(DscheckError, match="available"):
        verify_partitioned(path)


def test_a_skipped_file_that_may_be_a_part_of_the_history_is_a_doubt(tmp_path: Path) -> None:
    calls = [("write", "1", "ok", "1"), ("read", "nil", "ok", "1")]
    for name in ("history.edn", "more.edn"):
        write_edn(tmp_path / name, calls)
    assert assert_agreement(tmp_path) == "undecided"


def test_status_calls_of_a_watched_queue() -> None:
    with Recorder() as recorder:
        items = recorder.watch(queue.Queue())
        items.qsize(), items.put(1, timeout=1), items.empty(), items.get(timeout=1)
        items.queue.append(1), items.get()
    assert assert_agreement(recorder.path) == "violated"
    assert "dequeue" in str(verify_partitioned(recorder.path))


@pytest.mark.slow
def test_watched_calls_agree() -> None:
    rng, verdicts = random.Random(1), set[str]()
    options: list[dict[str, Any]] = [{}, {}, {"timeout": 1}, {"ttl": 1}, {"nx": True}, {"region": "us"}]
    for _ in range(scale_count(200)):
        with Recorder() as recorder:
            watched = recorder.watch(store := Store())
            for value in range(4):
                watched.put(rng.choice("xy"), value, **rng.choice(options))
                if rng.random() < 0.2:
                    store.values.clear()
                watched.get(rng.choice("xy"), *rng.choice([(), (0,)]))
        verdicts.add(assert_agreement(recorder.path))
        with suppress(DscheckError):
            assert_agreement(recorder.path, model=Cell())
    assert len(verdicts) > 1


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("key", "verdict"), [("x", "undecided"), ("y", "holds")])
def test_errors_of_watched_reads_agree(key: str, verdict: str) -> None:
    with record_error(ABSENT[0], key) as recorder:
        recorder.flush()
    assert assert_agreement(recorder.path, functions="load=get") == verdict


def test_a_specification_that_takes_all_arguments_is_refused() -> None:
    with Recorder() as recorder:
        watched = recorder.watch(Store())
        watched.put("x", 1), watched.get("x")
        recorder.flush()
        assert assert_agreement(recorder.path, model=Cell()) == "holds"
        with pytest.raises(DscheckError, match="all arguments"):
            verify_partitioned(recorder.path, model=Directory())
        watched.size()
    with pytest.raises(DscheckError, match="all arguments"):
        verify_partitioned(recorder.path, model=Entries())
