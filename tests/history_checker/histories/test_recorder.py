"""The recorder writes a faithful history, even if clients raise or the process is killed."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import pytest

from dscheck import DscheckError, Recorder, Verdict, read, verify
from dscheck.histories.history import History
from history_checker.rows import join_rows, list_left_out


def rows(history: History) -> list[tuple[Any, ...]]:
    operations = map(history.operation, range(len(history)))
    return [(op.process, op.function, op.argument, op.result, op.outcome) for op in operations]


@pytest.mark.slow
def test_racy_counter_is_violated_and_correct_counter_holds() -> None:
    stored, barrier = {"x": 0}, threading.Barrier(2)

    def count(recorder: Recorder, step: int) -> None:
        with recorder.call("inc", key="x"):
            seen = stored["x"]
            barrier.wait()
            stored["x"] = seen + step
        barrier.wait()
        with recorder.call("read", key="x") as call:
            call.result = stored["x"]

    for step, expected in ((1, Verdict.VIOLATED), (2, Verdict.HOLDS)):
        stored["x"] = 0
        with Recorder() as recorder:
            threads = [threading.Thread(target=count, args=(recorder, step)) for _ in range(2)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        assert verify(recorder.history, model="counter").verdict is expected


def test_exceptions_propagate_and_only_no_effect_ones_record_fail() -> None:
    with Recorder(no_effect=ConnectionRefusedError) as recorder:
        for error in (TimeoutError, ConnectionRefusedError, KeyboardInterrupt):
            with pytest.raises(error), recorder.call("write", 1):
                raise error
        with recorder.call("read") as call:
            call.outcome = "fail"
    outcomes = [(process, outcome) for process, *_, outcome in rows(recorder.history)]
    main = threading.current_thread().name
    assert outcomes == [
        (main, "info"),
        (f"{main}/2", "fail"),
        (f"{main}/2", "info"),
        (f"{main}/3", "fail"),
    ]


def test_cancelled_tasks_may_have_written() -> None:
    recorder = Recorder()

    async def write() -> None:
        with recorder.call("write", 1, key="x"):
            await asyncio.sleep(60)

    async def main() -> None:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(write(), 0.01)
        with recorder.call("read", key="x") as call:
            call.result = 1

    asyncio.run(main())
    assert [outcome for *_, outcome in rows(recorder.history)] == ["info", "ok"]
    assert verify(recorder.history)


def test_mutable_values_are_snapshotted() -> None:
    recorder, cart = Recorder(), ["apple"]
    with recorder.call("write", cart):
        cart.append("pear")
    with recorder.call("read") as call:
        call.result = cart
    cart.clear()
    assert [row[2:4] for row in rows(recorder.history)] == [(("apple",), None), (None, ("apple", "pear"))]


def test_unsupported_values_raise_without_losing_the_call() -> None:
    recorder = Recorder()
    with pytest.raises(TypeError), recorder.call("write", object()):
        pytest.fail("the call must not begin")
    with pytest.raises(TypeError), recorder.call("write", 1) as call:
        call.result = object()
    assert rows(recorder.history) == [(threading.current_thread().name, "write", 1, None, "info")]


class Shelf:
    """An object with both plain and async methods."""

    def __init__(self) -> None:
        self.books: dict[str, str] = {}

    def get(self, key: str) -> str | None:
        return self.books.get(key)

    def put(self, key: str, value: str) -> None:
        self.books[key] = value

    async def find(self, key: str) -> str | None:
        return self.books.get(key)


def test_proxy_records_calls_and_preserves_behaviour() -> None:
    recorder = Recorder(datatype="kv")
    shelf = recorder.watch(Shelf())
    shelf.put("a", value="Ada")
    assert shelf.get(key="a") == "Ada"
    assert asyncio.run(shelf.find("a")) == "Ada"
    assert shelf.books == {"a": "Ada"}
    plain = recorder.watch({})
    plain["b"] = 1
    assert (plain["b"], "b" in plain, len(plain)) == (1, True, 1)
    del plain["b"]
    with pytest.raises(KeyError):
        plain["b"]
    history = recorder.history
    assert [row[1:4] for row in rows(history)] == [
        *(("put", "Ada", None), ("get", None, "Ada"), ("find", None, "Ada")),
        *(("put", 1, None), ("get", None, 1), ("__contains__", None, True)),
        *(("delete", None, None), ("get", None, None)),
    ]
    assert [history.operation(row).key for row in range(len(history))] == ["a"] * 3 + ["b"] * 5


def test_records_transactions_and_faults() -> None:
    with Recorder() as recorder, recorder.fault("partition", "n1 | n2"):
        with recorder.transaction() as t:
            t.append("x", 1)
        with recorder.transaction() as t:
            t.read("x", [1])
            t.write("y", None)
    history = recorder.history
    assert [history.operation(row).micro for row in (0, 1)] == [
        (("append", "x", 1),),
        (("r", "x", (1,)), ("w", "y", None)),
    ]
    assert [event.name for event in history.events] == ["partition"]


def test_a_transaction_that_never_ends_may_have_written_anything() -> None:
    with Recorder() as recorder:
        with recorder.transaction(process="bob") as first:
            first.write("x", 1)
        recorder.transaction(process="ann").__enter__().write("x", 2)  # COMMIT never returns
        with recorder.transaction(process="bob") as second:
            second.read("x", 2)
    assert verify(recorder.history).verdict is Verdict.UNDECIDED


KILLED = """
import os, signal, sys
from dscheck import Recorder
recorder = Recorder(sys.argv[1])
with recorder.call("write", 1):
    pass
with recorder.transaction() if sys.argv[2] == "txn" else recorder.call("write", 2):
    recorder.flush()
    os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="there is no SIGKILL")
@pytest.mark.parametrize("last", ["call", "txn"])
def test_killed_process_leaves_a_valid_history(last: str, tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    done = subprocess.run([sys.executable, "-c", KILLED, path, last], check=False)
    assert done.returncode == -signal.SIGKILL
    assert [outcome for *_, outcome in rows(read(path))] == ["ok", "info"]
    path.write_bytes(path.read_bytes()[:-9])
    history = read(path)
    assert len(history) == 1
    assert list_left_out(history) == ["1 line (the last one is incomplete: the recorder was killed)"]


FULL = """
import errno, resource, signal, sys
from dscheck import Recorder
signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
recorder = Recorder(sys.argv[1])
limits = resource.getrlimit(resource.RLIMIT_FSIZE)
resource.setrlimit(resource.RLIMIT_FSIZE, (500, limits[1]))
for value in range(9):
    with recorder.call("write", value):
        pass
try:
    recorder.flush()
except OSError:
    resource.setrlimit(resource.RLIMIT_FSIZE, limits)  # space is freed
with recorder.call("write", 9):
    pass
try:
    recorder.close()
except OSError as error:
    sys.exit(error.errno == errno.EFBIG)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="there are no limits for files")
def test_history_is_undecided_after_a_full_disk(tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    assert subprocess.run([sys.executable, "-c", FULL, path], check=False).returncode == 1
    result = verify(path)
    assert 0 < len(result.history) < 9
    assert result.verdict is Verdict.UNDECIDED
    assert "the rest of the history is missing" in result.level_results[0].covered
    line = '{"process": 1, "f": "read", "result": 7, "call": 1, "return": 2}'
    path.write_text('{"dscheck": 1, "incomplete": true}\n' + line)
    assert verify(path).verdict is Verdict.VIOLATED, "a violation in the recorded prefix still counts"


def test_complete_file_that_was_truncated_later_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    with Recorder(path) as recorder, recorder.call("write", 1):
        pass
    assert len(read(path)) == 1
    path.write_bytes(path.read_bytes()[:-9])
    with pytest.raises(DscheckError, match="the file ends in the middle of an operation"):
        read(path)


def test_recording_after_close_raises() -> None:
    with Recorder() as recorder:
        pass
    with pytest.raises(DscheckError, match="is closed"), recorder.call("read"):
        pytest.fail("the call must not begin")


@pytest.mark.slow
@pytest.mark.skipif(not hasattr(os, "fork"), reason="there is no fork")
def test_a_forked_process_needs_a_recorder_of_its_own() -> None:
    code = """
import os
from dscheck import Recorder
recorder = Recorder()
with recorder.call("write", 1):
    pass
if os.fork() == 0:
    try:
        with recorder.call("write", 2):
            pass
    except Exception as error:
        print(error, flush=True)
    os._exit(0)
os.wait()
print(len(recorder.history))
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.splitlines() == [
        "this Recorder was created before a fork; create a new Recorder with its own file in this process",
        "1",
    ]


@pytest.mark.slow
def test_files_of_several_processes_are_one_history(tmp_path: Path) -> None:
    code = """
import sys
from dscheck import Recorder
with Recorder(sys.argv[1]) as recorder, recorder.call("write", sys.argv[1]):
    pass
"""
    paths = [tmp_path / "a.jsonl", tmp_path / "b.jsonl"]
    for path in paths:
        subprocess.run([sys.executable, "-c", code, path], check=True)
    with Recorder(tmp_path / "c.jsonl") as recorder, recorder.call("read", process="c") as call:
        call.result = str(paths[0])
    result = verify([*paths, recorder.path])
    processes = [row[0] for row in rows(result.history)]
    assert processes == ["a.jsonl (1)/MainThread", "b.jsonl (2)/MainThread", "c"]
    assert result.level_result("linearizable").verdict is Verdict.VIOLATED, "the second write had completed"
    paths[1].write_text(paths[1].read_text().replace('"clock": "', '"clock": "another '))
    separate_clocks = verify([*paths, recorder.path])
    assert not separate_clocks.history.ordered_in_time
    assert "the files were recorded with separate clocks" in join_rows(separate_clocks)
    assert verify(read([*paths, recorder.path], order="time")).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_unflushed_writes_of_a_killed_process_make_the_verdict_undecided(tmp_path: Path) -> None:
    path = tmp_path / "a.jsonl"
    subprocess.run([sys.executable, "-c", KILLED, path, "call"], check=False)
    with Recorder(tmp_path / "b.jsonl") as recorder, recorder.call("read") as call:
        call.result = 3
    assert verify(recorder.history).verdict is Verdict.VIOLATED, "no process wrote 3"
    assert verify([path, recorder.path]).verdict is Verdict.UNDECIDED


def test_proxy_passes_unsupported_values_through() -> None:
    recorder, job = Recorder(), object()
    jobs = recorder.watch([job])
    assert jobs.pop() is job
    jobs.append(job)
    assert jobs[0] is job
    pop, append, get = rows(recorder.history)
    assert (pop[1], pop[4], append[1], get[4]) == ("pop", "info", "append", "info")


@pytest.mark.slow
def test_flush_returns_while_a_client_keeps_recording() -> None:
    recorder, is_over = Recorder(), threading.Event()

    def write_continuously() -> None:
        while not is_over.is_set():
            with recorder.call("write", 1):
                pass

    thread = threading.Thread(target=write_continuously)
    thread.start()
    try:
        recorder.flush()
        recorder.flush()
        assert recorder.path.read_text("ascii").count("\n") > 1
    finally:
        is_over.set()
        thread.join()


def test_processes_in_files_with_the_same_name_stay_distinct(tmp_path: Path) -> None:
    paths = [tmp_path / name / "run.jsonl" for name in ("n1", "n2")]
    for path in paths:
        path.parent.mkdir()
        with Recorder(path) as recorder, recorder.call("write", str(path), process="client"):
            pass
    assert len({process for process, *_ in rows(read(paths))}) == 2
