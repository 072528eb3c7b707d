"""Every format keeps all that a verdict depends on, or says that it does not."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pytest

from dscheck import Builder, Verdict, read, verify
from dscheck.common.account import Account, Omission
from dscheck.histories.alternatives import fail_operations
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.native.header import _HINTS
from dscheck.histories.history import Alternative, Event, History, Metadata
from dscheck.histories.reading import formats
from dscheck.histories.watched_calls import Option, WatchedCall, iter_watched, with_watched
from dscheck.histories.writing import write
from dscheck.specifications.functions import reader, writer
from dscheck.specifications.specification import REFUSED, Call, Specification

FORMATS = [entry.name for entry in formats() if entry.writes]


def build_queue() -> History:
    builder = Builder(hints={"datatype": "queue"})
    builder.respond(builder.invoke(0, "enqueue", 7, at=0), at=1)
    builder.respond(builder.invoke(1, "dequeue", at=2), 7, at=3)
    return builder.build()


def build_transactions(*, initial: int | None = None, is_stamped: bool = False) -> History:
    builder = Builder(ordered_in_time=False, hints={} if initial is None else {"initial": initial})
    for process, kind in enumerate("wr"):
        stamps = (2 * process + 1, 2 * process + 2) if is_stamped else None
        builder.respond(builder.invoke(process, "txn", micro=[(kind, 1, 7)]), stamps=stamps)
    return builder.build()


def build_example(format: str) -> History:
    """Return an update and a read that the format can hold."""
    if format in ("dbcop", "plume"):
        return build_transactions(initial=0)
    if format in ("awdit", "timekiller"):
        return build_transactions(is_stamped=format == "timekiller")
    return build_queue()


class Feature(NamedTuple):
    add: Callable[[History], History]
    get: Callable[[History], Any]


def column(name: str, *cells: Any) -> Feature:
    def get(history: History) -> Any:
        return None if getattr(history, name) is None else getattr(history, name).tolist()

    return Feature(lambda history: replace(history, **{name: np.array(cells)}), get)


def hint(name: str, value: Any) -> Feature:
    return Feature(
        lambda history: replace(history, hints={**history.hints, name: value}),
        lambda history: history.hints.get(name),
    )


STAMPS = Feature(
    lambda history: replace(history, begin_stamp=np.array([11, 13]), commit_stamp=np.array([12, 14])),
    lambda history: [column(name).get(history) for name in ("begin_stamp", "commit_stamp")],
)
TIMES = Feature(
    lambda history: replace(history, invoke_time=np.array([10, 30]), return_time=np.array([20, 40])),
    lambda history: [column(name).get(history) for name in ("invoke_time", "return_time")],
)
DOUBT = Omission("1 row", 1, "it is damaged", may_hide_violation=True, name="damaged-rows")
FAILED_UPDATE = Alternative("the unused column x", change=partial(fail_operations, np.array([True, False])))
EXPIRING = WatchedCall((0, Option("ttl", 5)))

HISTORY_FEATURES = {
    "invoke_time": TIMES,
    "return_time": TIMES,
    "begin_stamp": STAMPS,
    "commit_stamp": STAMPS,
    "ordered_in_time": Feature(
        lambda history: replace(history, ordered_in_time=not history.ordered_in_time),
        lambda history: history.ordered_in_time,
    ),
    "events": Feature(
        lambda history: replace(history, events=(Event("partition", 2, 4),)),
        lambda history: len(history.events),
    ),
    "account": Feature(
        lambda history: replace(history, account=Account(left_out=(DOUBT,))),
        lambda history: history.account.doubts,
    ),
    "alternatives": Feature(
        lambda history: replace(history, alternatives=(FAILED_UPDATE,)),
        lambda history: [one.change(history).outcome.tolist() for one in history.alternatives if one.change],
    ),
    "watched": Feature(
        lambda history: with_watched(history, {0: EXPIRING}),
        lambda history: [call.options for _, call in iter_watched(history)],
    ),
    "final": column("final", False, True),
    "echoed": Feature(
        lambda history: (
            replace(history, echoed=history.calls("enqueue")) if history.micro is None else history
        ),
        column("echoed").get,
    ),
}
OPERATIONS = {"process", "function", "functions", "outcome", "key", "argument", "result", "values", "micro"}
COMPARED_ELSEWHERE = {*OPERATIONS, "invoked", "returned", "hints", "versioned", "extra"}
"""`test_writing` changes the operations, `test_key_value_tables` converts stores, and `test_kafka` Jepsen's
further fields. The hints are below."""
ONLY_FOR_MESSAGES = {"line", "index", "name", "format", "files", "file"}
SPELLING_OF_THE_SOURCE = {"parse_initial"}
"""Not kept: a copy has its own spelling of values, which an initial value for that copy must follow."""

METADATA_FEATURES = {
    "datatype": hint("datatype", "priority-queue"),
    "initial": hint("initial", 3),
    "is_partial": hint("partial", True),
    "is_truncated": hint("incomplete", True),
    "is_maelstrom_run": hint("maelstrom", {"workload": "lin-kv"}),
    "least_first": hint("order", "min"),
    "total": hint("total", 0),
    "allows_negative_balances": hint("negative_balances", True),
    "suspected_time_unit": hint("looks_like", "ms"),
    "has_whole_final_polls": hint("whole_final_polls", True),
    "has_whole_final_reads": hint("whole_final_reads", True),
    "is_excerpt": hint("excerpt", True),
    "excerpt_sign": hint("excerpt_sign", "its first index is 430"),
    "lacks_processes": hint("no_processes", True),
    "has_one_node": hint("one_node", True),
    "promised_level": hint("promised_level", "serializable"),
    "has_one_group": hint("one_group", True),
    "node_failures": hint("node_failures", (("node 1 exited", "panic"),)),
    "findings": hint("findings", (("durable", "a table is gone"),)),
}
OTHER_HINTS = {
    **dict.fromkeys(("capacity", "rate", "permits", "tolerance", "late", "missing"), 2),
    "reached_assertions": 2,
    "assertion_doubts": ({"reason": "caught", "remedy": "", "is_vacuity": False},),
    "versions": "consecutive",
    "values_as_arguments": ("take",),
    "container": "sequence",
    "items": (1, 2),
}
FEATURES = HISTORY_FEATURES | METADATA_FEATURES | {name: hint(name, one) for name, one in OTHER_HINTS.items()}


def test_every_field_is_classified() -> None:
    assert {one.name for one in fields(History)} == {
        *HISTORY_FEATURES,
        *COMPARED_ELSEWHERE,
        *ONLY_FOR_MESSAGES,
        *SPELLING_OF_THE_SOURCE,
    }
    assert set(Metadata._fields) == METADATA_FEATURES.keys()
    tested = {name for feature in FEATURES.values() for name in feature.add(build_queue()).hints}
    tested.add("from_jepsen")  # in workloads/test_catalogue.py
    tested.add("from_lincheck")  # in test_lincheck.py
    assert set(_HINTS) - tested == {"notes", "account", "suspects", "readings", "settled_by", "warnings"}
    assert tested <= set(_HINTS), "the reader would refuse these hints, or list them as unused"


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("format", FORMATS)
def test_a_format_keeps_each_feature_or_reports_its_loss(format: str, tmp_path: Path) -> None:
    example, path = build_example(format), tmp_path / "written"
    always_lost = set(write(example, path, format, lossy=True))
    assert always_lost <= {"the times", "the names of the processes"}
    silently_lost = []
    for name, feature in FEATURES.items():
        history = feature.add(example)
        try:
            lost = set(write(history, path, format, lossy=True))
        except HistoryError:
            assert format != "jsonl", name
            continue
        is_kept = feature.get(read(path, format)) == feature.get(history)
        is_reported = lost - always_lost or (feature is TIMES and "the times" in lost)
        if not is_kept and not is_reported:
            silently_lost.append(name)
        assert format != "jsonl" or (is_kept and not lost), name
    assert silently_lost == []


@pytest.mark.slow
@pytest.mark.parametrize("format", ["jsonl", "csv", "jepsen-edn", "jepsen-json"])
def test_the_marks_of_final_reads_are_kept(format: str, tmp_path: Path) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "add", 1, at=1), at=2)
    for time, result, is_final in ((3, 0, False), (5, 0, True), (7, 1, True)):
        builder.respond(builder.invoke(1, "read", at=time, final=is_final), result, at=time + 1)
    assert write(builder.build(), tmp_path / "run", format) == []
    converted = read(tmp_path / "run")
    assert column("final").get(converted) == [False, False, True, True]
    assert verify(converted, consistency="convergent").verdict is Verdict.VIOLATED
    assert verify(converted).requested_levels == ("linearizable",)


def test_the_marks_in_several_jepsen_files_are_kept(tmp_path: Path) -> None:
    for process in (0, 1):
        builder = Builder()
        builder.respond(
            builder.invoke(process, "read", at=2 * process, final=process == 1), at=2 * process + 1
        )
        write(builder.build(), tmp_path / f"{process}.edn")
    assert column("final").get(read([tmp_path / "0.edn", tmp_path / "1.edn"])) == [False, True]


class Sum(Specification):
    """`add` returns the new sum."""

    name = "sum"
    declarations = (writer("add"), reader("get"))

    def initial(self) -> int:
        return 0

    def step(self, state: int, call: Call) -> Any:
        state += call.argument or 0
        return state if call.returned(state) else REFUSED


class SilentSum(Sum):
    """`add` returns nothing."""

    def step(self, state: int, call: Call) -> Any:
        expected = None if call.function == "add" else state
        return state + (call.argument or 0) if call.returned(expected) else REFUSED


@pytest.mark.slow
@pytest.mark.parametrize("format", ["jsonl", "csv", "jepsen-edn", "jepsen-json"])
def test_a_result_that_repeats_its_argument_is_kept(format: str, tmp_path: Path) -> None:
    (tmp_path / "run.jsonl").write_text(
        '{"process": "a", "f": "add", "argument": 2, "result": 2, "call": 1, "return": 2}\n'
        '{"process": "a", "f": "get", "result": 2, "call": 7, "return": 8}\n'
    )
    assert write(read(tmp_path / "run.jsonl"), tmp_path / "converted", format) == []
    for model in (Sum(), SilentSum()):
        assert verify(tmp_path / "converted", model=model).verdict is Verdict.HOLDS
