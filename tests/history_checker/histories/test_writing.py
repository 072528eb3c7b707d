"""`write` preserves a history, or reports the information that is lost."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import FAIL, INFO, OK, Event, History
from dscheck.histories.losses import list_losses
from dscheck.histories.reading import read
from dscheck.histories.writing import write
from support.corpus import CORPUS, entries, needs_corpus
from support.sampling import scale_count

number = st.integers(0, 6) | st.integers(0, 2**64 - 1)
micro = st.tuples(st.sampled_from("rw"), st.integers(0, 4), number)
transaction = st.tuples(st.integers(0, 3), st.lists(micro, min_size=1, max_size=4), st.booleans())
shared_settings = settings(
    max_examples=scale_count(80), deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)


def build_transactions(
    rows: list[tuple[int, list[tuple[str, int, int]], bool]], *, initial: int | None
) -> History:
    """Build a history whose sessions are numbered in order of appearance, as the formats assume."""
    builder = Builder(ordered_in_time=False, hints={} if initial is None else {"initial": initial})
    names: dict[int, int] = {}
    for session, steps, committed in rows:
        handle = builder.invoke(names.setdefault(session, len(names)), "txn", micro=steps)
        builder.respond(handle, outcome=OK if committed else FAIL)
    return builder.build()


@shared_settings
@given(rows=st.lists(transaction, min_size=1, max_size=12), to=st.sampled_from(["dbcop", "plume"]))
def test_writes_registers_that_start_at_zero(tmp_path: Path, rows: list[Any], to: str) -> None:
    history = build_transactions(rows, initial=0)
    zeros = {(kind, key) for _, steps, ok in rows if ok for kind, key, value in steps if value == 0}
    written = {key for kind, key in zeros if kind == "w"}
    if written and {key for kind, key in zeros if kind == "r"} <= written:
        with pytest.raises(HistoryError, match="would lose the initial values"):
            write(history, tmp_path / "written", to)
        return
    lost = write(history, tmp_path / "written", to, lossy=True)
    empty = any(not ok and all(kind == "r" for kind, _, _ in steps) for _, steps, ok in rows)
    assert lost == [] or (empty and lost == ["the names of the processes"]), (
        "a session without effects is dropped"
    )


@shared_settings
@given(rows=st.lists(transaction, min_size=1, max_size=12))
def test_awdit_round_trip_has_no_initial_value(tmp_path: Path, rows: list[Any]) -> None:
    history = build_transactions([(session, steps, True) for session, steps, _ in rows], initial=None)
    assert write(history, tmp_path / "written", "awdit") == []
    assert list_losses(history, read(tmp_path / "written")) == []


value = (
    st.none()
    | st.integers()
    | st.text(max_size=6)
    | st.booleans()
    | st.floats(allow_nan=False, allow_infinity=False)
)
cell = value | st.lists(value, max_size=3).map(tuple)
operation = st.tuples(
    st.sampled_from("abc"), cell, cell, cell, st.sampled_from([OK, FAIL, INFO]), st.booleans()
)


@pytest.mark.slow
@shared_settings
@given(rows=st.lists(operation, min_size=1, max_size=10), timed=st.booleans())
def test_tables_hold_all_plain_values(tmp_path: Path, rows: list[Any], timed: bool) -> None:
    builder = Builder()
    clock = 0
    for process, (function, key, argument, result, outcome, wait) in enumerate(rows):
        clock += wait
        handle = builder.invoke(f"p{process}", f"f{function}", argument, key=key, at=clock if timed else None)
        if outcome != INFO:
            builder.respond(handle, result, outcome=outcome, at=clock + 2 if timed else None)
    history = builder.build()
    lost = write(history, tmp_path / "written.csv", lossy=True)
    assert set(lost) <= {"the times"}
    reread = read(tmp_path / "written.csv", "csv")
    for row in range(len(history)):
        first, second = history.operation(row), reread.operation(row)
        assert first[1:6] == second[1:6]
        assert first.outcome == "info" or repr(first.result) == repr(second.result)
        assert repr(first.argument) == repr(second.argument)


def build_queue_history() -> History:
    builder = Builder(hints={"datatype": "queue"})
    first = builder.invoke(0, "enqueue", 1, at=10)
    builder.invoke(1, "enqueue", "a", at=11)
    builder.respond(first, at=12)
    last = builder.invoke(0, "dequeue", at=13)
    builder.respond(last, "a", at=14)
    return builder.build()


def build_stamped_history() -> History:
    builder = Builder(ordered_in_time=False)
    for index in range(3):
        handle = builder.invoke(index % 2, "txn", micro=[("r", 0, None), ("append", 1, 3)])
        builder.respond(
            handle, stamps=(10 * index, 10 * index + 5), micro=[("r", 0, (1, 2)), ("append", 1, 3)]
        )
    return builder.build()


CHANGES: dict[str, Callable[[History], History]] = {
    "the names of the processes": lambda history: replace(history, process=history.process + 7),
    "the assignment of operations to processes": lambda history: replace(
        history, process=np.array([0, 1, 1])
    ),
    "the names of the functions": lambda history: replace(history, functions=("push", "pop")),
    "the outcomes": lambda history: replace(history, outcome=np.array([OK, INFO, FAIL], np.uint8)),
    "the arguments": lambda history: replace(
        history, argument=np.where(history.argument == 1, 2, history.argument)
    ),
    "the results": lambda history: replace(history, result=history.result[::-1].copy()),
    "the keys": lambda history: replace(history, key=np.array([1, 2, 3])),
    "the times": lambda history: replace(history, invoke_time=None, return_time=None),
    "the order of the events": lambda history: replace(history, returned=np.array([4, 2**63 - 1, 3])),
    "the real-time order of the operations": lambda history: replace(history, ordered_in_time=False),
    "the initial values of the registers": lambda history: replace(history, hints={"initial": 3}),
}


@pytest.mark.parametrize("loss", CHANGES)
def test_every_difference_is_detected(loss: str) -> None:
    assert list_losses(build_queue_history(), build_queue_history()) == []
    assert loss in list_losses(build_queue_history(), CHANGES[loss](build_queue_history()))


def test_differences_inside_transactions_are_detected() -> None:
    history = build_stamped_history()
    assert list_losses(history, build_stamped_history()) == []
    steps = history.micro
    assert steps is not None
    for name, prefix in (("kind", "operations"), ("key", "the keys"), ("value", "the values")):
        column = getattr(steps, name).copy()
        column[0] = 1
        changed = replace(history, micro=replace(steps, **{name: column}))
        assert any(lost.startswith(prefix) for lost in list_losses(history, changed)), prefix
    assert list_losses(history, replace(history, commit_stamp=None)) == ["the database's timestamps"]
    aborted = replace(history, outcome=np.array([OK, FAIL, OK], np.uint8))
    assert (
        list_losses(
            aborted,
            replace(aborted, micro=replace(steps, value=np.where(steps.kind == 2, 77, steps.value))),
        )
        != []
    )
    faulty = replace(history, events=(Event("partition", 0, 1),))
    assert list_losses(faulty, history) == ["the faults"]


def test_timekiller_round_trip_keeps_lists(tmp_path: Path) -> None:
    assert write(build_stamped_history(), tmp_path / "run.json", "timekiller") == []
    assert read(tmp_path / "run.json").hints["datatype"] == "list-append"


def test_rejected_lossy_write_leaves_no_file(tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="limo would lose the times; allow it with lossy=True"):
        write(build_queue_history(), tmp_path / "run.log", "limo")
    assert list(tmp_path.iterdir()) == []
    assert write(build_queue_history(), tmp_path / "run.log", "limo", lossy=True) == ["the times"]
    with pytest.raises(HistoryError, match="cannot be written"):
        write(build_queue_history(), tmp_path / "missing" / "run.csv")


@pytest.mark.slow
@needs_corpus
@pytest.mark.parametrize(
    ("name", "label"),
    [
        ("dbcop", "dbcop bincode"),
        ("plume", "plume text"),
        ("awdit", "awdit test text"),
        ("limo", "call/return log"),
        ("polylin", '"method value start end" rows'),
        ("timekiller", "TimeKiller JSON"),
    ],
)
def test_corpus_files_round_trip_losslessly(tmp_path: Path, name: str, label: str) -> None:
    files = [row["file"] for row in entries() if label in row["format"] and int(row["bytes"]) < 5_000_000]
    assert files
    for file in random.Random(7).sample(files, min(len(files), 15)):
        history = read(CORPUS / file)
        assert history.format == name
        assert write(history, tmp_path / "again", name) == [], file


@pytest.mark.parametrize("text", ["a\0b", "\0", "a\x1bb", "a\rb"])
def test_a_control_character_survives_in_csv(tmp_path: Path, text: str) -> None:
    builder = Builder()
    builder.respond(builder.invoke(text, "write", text, key=text))
    builder.respond(builder.invoke(text, "read", key=text), text)
    assert write(history := builder.build(), tmp_path / "run.csv") == []
    assert read(tmp_path / "run.csv").operation(1) == history.operation(1)
