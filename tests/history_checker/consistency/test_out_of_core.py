"""An out-of-core check gives the same verdict as one in memory, or is undecided."""

from __future__ import annotations

import gzip
import json
import pickle
import random
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict, Verification, verify
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.consistency.out_of_core import verify as driver
from dscheck.histories.sources import files
from dscheck.histories.writing import write
from dscheck.specifications.key_value import UNREAD
from dscheck.specifications.register import Register
from dscheck.specifications.specification import REFUSED, UNKNOWN, Specification
from dscheck.testing.strategies.histories import anomalies, histories
from support.command import dscheck
from support.corpus import CORPUS, entries, needs_corpus
from support.sampling import scale_count, subsample

Lines = list[dict[str, Any]]


def map_through_pickle(function: Callable[[Any], Any], tasks: Iterable[Any]) -> Iterator[Any]:
    for task in tasks:
        copied_function, copied_task = pickle.loads(pickle.dumps((function, task)))
        yield pickle.loads(pickle.dumps(copied_function(copied_task)))


def verify_partitioned(
    path: Path,
    target_bytes: int = 1,
    max_bytes: int = 1 << 30,
    map_tasks: Any = map_through_pickle,
    **options: Any,
) -> Verification:
    """Verify with one partition per key and per cut, in chunks so small that operations span several."""
    with (
        TemporaryDirectory() as disk,
        patch.object(Cluster, "map", staticmethod(map_tasks)),
        patch.object(driver, "choose_partition_sizes", return_value=(target_bytes, max_bytes)),
        patch.object(files.read_chunks, "__defaults__", (256,)),
    ):
        result = verify(path, disk=disk, **options)
        assert not list(Path(disk).iterdir())
    return result


def verify_both_ways(path: Path, target_bytes: int = 1, **options: Any) -> Verification:
    in_memory, result = (
        verify(path, consistency=["linearizable"], **options),
        verify_partitioned(path, target_bytes, **options),
    )
    assert (result.verdict, result.datatype) == (in_memory.verdict, in_memory.datatype), path
    assert (
        result.level_results[0].measures["broken keys"] == in_memory.level_results[0].measures["broken keys"]
    )
    assert result.strongest_satisfied == in_memory.strongest_satisfied
    return result


def write_file(folder: Path, lines: Lines) -> Path:
    path = folder / "run.jsonl"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines), "utf-8")
    return path


def make_sequential_lines(*operations: tuple[str, Any, Any, Any]) -> Lines:
    """Return the lines of non-overlapping (function, key, argument, result) operations."""
    return [
        {"process": 0, "f": f, "key": key, "argument": argument, "result": result}
        | make_interval(2 * index, 2 * index + 1)
        for index, (f, key, argument, result) in enumerate(operations)
    ]


def make_interval(call: int, end: int | None) -> dict[str, Any]:
    return {"call": call, "return": end}


@pytest.mark.slow
@settings(max_examples=scale_count(300))
@given(st.data())
def test_agrees_on_generated_histories(data: st.DataObject) -> None:
    datatypes = "register cas-register kv queue stack set counter mutex append-list unique-ids priority-queue"
    datatype = data.draw(st.sampled_from(datatypes.split()))
    anomaly = data.draw(st.sampled_from([None, *anomalies(datatype)]))
    history = data.draw(histories(datatype, anomaly=anomaly, keys=3, operations=20))
    if datatype in ("register", "cas-register", "kv", "queue"):
        history = replace(history, hints={})
    with TemporaryDirectory() as folder:
        write(history, path := Path(folder, "run.jsonl"))
        verify_both_ways(path, data.draw(st.sampled_from([1, 1500])))


def generate_events(rng: random.Random, keys: list[Any]) -> Iterator[dict[str, Any]]:
    """Generate register events with few values, crashes, late writes, a coarse clock and rare wrong reads."""
    values, time = [1, "1", 1.0, -5, 2**70, [1, "a"], {"a": 1, "b": 2}], 0
    held, waiting, late = dict[int, Any](), dict[str, Any](), list[tuple[int, Any]]()
    for _ in range(30):
        process, time = rng.choice([*waiting, *waiting, "a", "b", "c"]), time + rng.randrange(2)
        if late and rng.random() < 0.2:
            held.update([late.pop()])
        if process in waiting:
            f, key, value = waiting.pop(process)
            phase = rng.choices(["ok", "fail", "info"], [10, 1, 1])[0]
            if f == "read":
                value = held.get(key) if rng.random() < 0.9 else rng.choice(values)
            elif phase != "fail":
                (held.update if phase == "ok" else late.extend)([(key, value)])
        else:
            phase, f, key = "invoke", rng.choice(["read", "write"]), rng.randrange(len(keys))
            waiting[process] = f, key, (value := rng.choice(values) if f == "write" else None)
        yield {"type": phase, "process": process, "f": f, "key": keys[key], "value": value, "time": time}


@pytest.mark.slow
@pytest.mark.parametrize("way", ["line", "time", "jepsen"])
def test_agrees_when_keys_are_cut_by_time(way: str, tmp_path: Path) -> None:
    cuts = 0
    for seed in range(scale_count(160)):
        lines = list(generate_events(random.Random(seed), [1, "1", 1.0][: 1 + seed % 3]))
        if way == "jepsen":
            for index, line in enumerate(lines):
                line.update(index=index, value=[line.pop("key"), line["value"]])
        path = write_file(tmp_path, lines if way == "jepsen" else [{"dscheck": 1, "order": way}, *lines])
        in_memory, result = verify(path, consistency=["linearizable"]), verify_partitioned(path)
        may_tie = way == "time" and Verdict.UNDECIDED in (in_memory.verdict, result.verdict)
        assert result.verdict is in_memory.verdict or may_tie, seed
        cuts += result.level_results[0].measures["pieces"] - result.level_results[0].measures["keys"]
    assert cuts > 0


@pytest.mark.slow
@needs_corpus
def test_agrees_on_the_corpus() -> None:
    rows = [row for row in entries() if row["file"].startswith(("knossos", "porcupine"))]
    paths = [
        CORPUS / row["file"] for row in rows if "multi" not in row["file"] and "mutex" not in row["file"]
    ]
    for path in subsample(path for path in paths[::3] if path.stat().st_size < 100_000):
        verify_both_ways(path, 10_000)


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("operations", "verdict"),
    [
        ([("add", "x", 2, True), ("add", "x", 2, True)], "undecided"),
        (
            [("add", "x", 2, True), ("add", "x", 2, True), ("add", "y", 2, True), ("add", "y", 2, False)],
            "violated",
        ),
        ([("add", "x", 2, None), ("read", "x", None, 2), ("read", "y", None, 0)], "holds"),
        ([("add", "x", 2, None), ("read", "x", None, [2]), ("read", "y", None, [])], "holds"),
        ([("incr", "x", None, None), ("get", "y", None, 0), ("get", "x", None, 1)], "holds"),
        (
            [
                ("write", 1, 5, None),
                *(("read", key, None, None) for key in ("1", 1.0, True, [1])),
                ("read", 1, None, 5),
            ],
            "holds",
        ),
        (
            [
                ("write", {"a": 1, "b": 2}, 5, None),
                *[("read", "x", None, None)] * 9,
                ("read", {"b": 2, "a": 1}, None, 5),
            ],
            "holds",
        ),
    ],
)
def test_interprets_results_using_all_keys(operations: list[Any], verdict: str, tmp_path: Path) -> None:
    assert str(verify_both_ways(write_file(tmp_path, make_sequential_lines(*operations))).verdict) == verdict


@pytest.mark.slow
def test_1_is_a_token_if_another_lock_has_tokens(tmp_path: Path) -> None:
    twice = [("acquire", "x", None, 1), ("release", "x", None, None)] * 2
    for token, verdict in ((1, Verdict.HOLDS), (2, Verdict.VIOLATED)):
        path = write_file(tmp_path, make_sequential_lines(*twice, ("acquire", "y", None, token)))
        assert verify_both_ways(path, model="owned-lock").verdict is verdict


def test_is_undecided_if_keys_need_different_tie_orders(tmp_path: Path) -> None:
    lines = [
        {"process": key, "f": "write", "key": key, "argument": 1} | make_interval(0, 5) for key in (0, 1)
    ]
    lines += [{"process": 1 - key, "f": "read", "key": key} | make_interval(5, 9) for key in (0, 1)]
    assert verify(write_file(tmp_path, lines)).verdict is Verdict.VIOLATED
    assert verify_partitioned(write_file(tmp_path, lines)).verdict is Verdict.UNDECIDED
    assert (
        verify_both_ways(write_file(tmp_path, [line | {"result": 1} for line in lines])).verdict
        is Verdict.HOLDS
    )


WRITES = [("write", "x", value, None) for value in range(20)]


@pytest.mark.slow
def test_an_indeterminate_write_prevents_all_cuts(tmp_path: Path) -> None:
    for f, verdict in (("read", Verdict.HOLDS), ("write", Verdict.UNDECIDED)):
        path = write_file(
            tmp_path,
            [{"process": 1, "f": f, "key": "x"} | make_interval(3, None), *make_sequential_lines(*WRITES)],
        )
        assert (result := verify_partitioned(path, max_bytes=2000, allow_vacuous=True)).verdict is verdict
    assert "1 key that cannot be split to fit a partition" in result.level_results[0].covered


@pytest.mark.slow
def test_witnesses_have_the_line_numbers_of_the_file(tmp_path: Path) -> None:
    result = verify_both_ways(write_file(tmp_path, make_sequential_lines(*WRITES, ("read", "x", None, 3))))
    assert [operation["line"] for operation in result.to_json()["operations"].values()] == [20, 21]
    assert result.to_json()["history"]["operations"] == 21
    for text in (str(result), result.to_html()):
        assert all(
            part in text for part in ("21 operations", "(line 20), which overwrote everything", "line 21")
        )


@pytest.mark.slow
def test_a_partial_check_never_holds(tmp_path: Path) -> None:
    def interrupted(function: Callable[[Any], Any], tasks: Iterable[Any]) -> Iterator[Any]:
        yield from map(function, islice(tasks, 3))
        raise KeyboardInterrupt

    path = write_file(tmp_path, make_sequential_lines(*WRITES))
    for map_tasks in (
        interrupted,
        lambda f, tasks: map(f, islice(tasks, 3)),
        lambda f, tasks: map(f, [*tasks][1:]),
    ):
        assert verify_partitioned(path, map_tasks=map_tasks).verdict is Verdict.UNDECIDED
    assert verify_partitioned(path, time=0).verdict is Verdict.UNDECIDED
    path.write_bytes(path.read_bytes()[:-5])
    with pytest.raises(DscheckError, match=r"line 20.*truncated"):
        verify_partitioned(path)
    path.write_bytes(b'{"dscheck": 1, "incomplete": true}\n' + path.read_bytes())
    assert verify_both_ways(path).verdict is Verdict.UNDECIDED
    path = write_file(tmp_path, make_sequential_lines(("read", "x", None, 7), *WRITES))
    assert verify_partitioned(path, map_tasks=interrupted).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (
            [{"process": 0, "txn": [["w", "x", 1]]} | make_interval(0, 1)],
            "transactions span several keys.*leave out disk",
        ),
        (
            [{"type": "invoke", "process": f"p{key % 9}", "f": "read", "key": key} for key in range(10)],
            "at once",
        ),
        (
            [*make_sequential_lines(*WRITES), *make_sequential_lines(("read", "y", None, None))],
            "line 21: process 0 calls at 0",
        ),
        ([*make_sequential_lines(*WRITES), {"dscheck": 1}], "a header after"),
        ([line | {"index": line["call"] % 38} for line in make_sequential_lines(*WRITES)], "indices"),
        ([{"dscheck": 1, "ordered_in_time": False}, *make_sequential_lines(*WRITES)], "real time"),
        ([{"dscheck": 1, "initial": {"x": 1, "y": 2}}, *make_sequential_lines(*WRITES)], "one value per key"),
        ([{"dscheck": 1}], "no operations"),
        (make_sequential_lines(("read", "x", 5, None), ("read", "y", 6, None)), "takes no argument"),
        (make_sequential_lines(("write", "x", 5, None), ("enqueue", "y", 6, None)), "no data type"),
        (make_sequential_lines(("get", None, "k", None)), "named by arguments"),
        (make_sequential_lines(("acquire", "x", None, None)), "reentrant"),
        (make_sequential_lines(("inc", "x", None, 1), ("inc", "x", None, 2)), "add_and_get"),
        (make_sequential_lines(("send", "x", 1, 0)), "several of its partitions"),
    ],
)
def test_rejects_histories_that_cannot_be_partitioned(lines: Lines, message: str, tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match=message):
        verify_partitioned(write_file(tmp_path, lines))


@pytest.mark.slow
def test_the_disk_flag_works_from_the_command_line(tmp_path: Path) -> None:
    path = write_file(tmp_path, make_sequential_lines(*WRITES, ("read", "x", None, 3)))
    command = [sys.executable, "-m", "dscheck", "verify", "-", "--disk", str(tmp_path)]
    process = subprocess.run(
        command, input=gzip.compress(path.read_bytes()), capture_output=True, check=False
    )
    assert (process.returncode, process.stdout.splitlines()[0]) == (1, b"stdin is not linearizable")
    assert "leave out --disk" in dscheck("verify", path, "--disk", tmp_path, "--consistency", "causal").output
    assert "cannot store partitions there" in dscheck("verify", path, "--disk", path / "below").output
    assert "use --disk DIR" in dscheck("verify", path, "--memory", "1M").output


@pytest.mark.slow
def test_a_late_header_cannot_forge_partition_hints(tmp_path: Path) -> None:
    path = write_file(tmp_path, make_sequential_lines(("read", "x", None, None), *WRITES))
    header = b'{"dscheck": 1, "initial": 5, "hints": {"elsewhere": 3}}\n'
    path.write_bytes(b"\n" * 10_000 + header + path.read_bytes())
    assert verify_both_ways(path).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("sentinel", [REFUSED, UNKNOWN, UNREAD], ids=repr)
def test_sentinels_survive_pickling(sentinel: object) -> None:
    """A copy of REFUSED would be treated as a state, and every history would hold."""
    assert pickle.loads(pickle.dumps(sentinel)) is sentinel


def make_lines(*operations: tuple[str, Any, Any, str]) -> Lines:
    """Return the lines of (function, key, value, outcome) operations, each in its own process."""
    return [
        {
            "process": index,
            "f": f,
            "key": key,
            "type": outcome,
            "result" if f == "read" else "argument": value,
        }
        | make_interval(2 * index, None if outcome == "info" else 2 * index + 1)
        for index, (f, key, value, outcome) in enumerate(operations)
    ]


@pytest.mark.slow
def test_reads_of_unwritten_keys_in_other_partitions_test_nothing(tmp_path: Path) -> None:
    unwritten = [("read", f"k{number}", None, "ok") for number in range(50)]
    path = write_file(tmp_path, make_lines(("write", "x", 1, "ok"), ("read", "x", None, "info"), *unwritten))
    result = verify_both_ways(path, 500)
    assert result.level_results[0].measures["pieces"] > 1
    assert result.sentence().endswith("nothing was tested: no read succeeded after a write of its key")


class CustomRegister(Register):
    """A user's data type, for which reads and writes are not known by name."""

    name = "custom"


@pytest.mark.slow
@pytest.mark.parametrize("model", ["register", CustomRegister()], ids=["built-in", "custom"])
def test_vacuity_agrees_with_the_check_in_memory(model: Any, tmp_path: Path) -> None:
    rng, headlines = random.Random(1), set()
    for _ in range(scale_count(300)):
        state, operations = dict[str, int](), []
        for value in range(rng.randint(2, 5)):
            f, key = rng.choice(["read", "write"]), rng.choice("xyz")
            outcome = rng.choice(["ok", "ok", "fail", "info"])
            if f == "write" and (outcome == "ok" or (outcome == "info" and rng.random() < 0.5)):
                state[key] = value
            operations.append((f, key, value if f == "write" else state.get(key), outcome))
        path = write_file(tmp_path, make_lines(*operations))
        headline = verify(path, model=model, consistency=["linearizable"]).sentence()
        assert verify_partitioned(path, model=model).sentence() == headline, operations
        headlines.add(headline)
    assert len(headlines) > 2


@pytest.mark.sampled(2)
@pytest.mark.parametrize("size", [0, 1])
def test_a_users_function_without_a_key_may_concern_other_partitions(size: int, tmp_path: Path) -> None:
    class Names(Specification):
        name, functions = "names", ("register", "size")

        def initial(self):
            return 0

        def step(self, state, call):
            if call.function == "size":
                return state if call.returned(state) else REFUSED
            return state + 1

    def save(*calls: dict[str, Any]) -> Path:
        timed = (
            one | {"process": 0, "call": 2 * row, "return": 2 * row + 1} for row, one in enumerate(calls)
        )
        (path := tmp_path / "names.jsonl").write_text("\n".join(map(json.dumps, [{"dscheck": 1}, *timed])))
        return path

    calls = {"f": "register", "key": "a"}, {"f": "size", "result": size}
    with pytest.raises(DscheckError, match="calls without a key may concern all keys"):
        verify_partitioned(save(*calls), map_tasks=map, model=Names())
    # Here nil is one more key.
    path = save(calls[0], {"f": "register"}, {"f": "size", "result": 1})
    assert verify_partitioned(path, map_tasks=map, model=Names()).verdict is Verdict.HOLDS
