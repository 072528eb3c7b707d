"""Writing a history and reading it back preserves every column."""

from __future__ import annotations

import io
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import Event, History
from dscheck.histories.reading import format_module, read
from dscheck.histories.validation import validate
from history_checker.histories.history_strategies import DATA, PLAIN, histories, list_differences
from support.corpus import CORPUS, entries, needs_corpus

RoundTrip = Callable[[History, str], History]


@pytest.fixture(scope="module")
def round_trip(tmp_path_factory: pytest.TempPathFactory) -> RoundTrip:
    """A function that writes a history in a format and reads it back."""
    folder = tmp_path_factory.mktemp("written")

    def write_and_read(history: History, format: str) -> History:
        text = io.StringIO()
        format_module(format).write(history, text)
        path = folder / "history"
        path.write_text(text.getvalue(), "utf-8", newline="\n")
        return read(path, format)

    return write_and_read


def try_round_trip(round_trip: RoundTrip, history: History, format: str) -> History | None:
    """Return the history after a round trip, or None if the writer rejects it."""
    with suppress(HistoryError):
        return round_trip(history, format)
    with pytest.raises(HistoryError, match="write it as jsonl"):
        format_module(format).write(history, io.StringIO())
    return None


@pytest.mark.slow
@given(history=histories())
def test_jsonl_is_lossless(round_trip: RoundTrip, history: History) -> None:
    reread = round_trip(history, "jsonl")
    assert list_differences(history, reread) == []
    assert reread.events == history.events
    validate(reread)


@pytest.mark.slow
@given(history=histories(DATA, faults=False))
def test_jepsen_edn_is_lossless_or_rejects(round_trip: RoundTrip, history: History) -> None:
    reread = try_round_trip(round_trip, history, "jepsen-edn")
    assert reread is None or list_differences(history, reread) == []


@given(history=histories(PLAIN, faults=False))
def test_jepsen_json_is_lossless_or_rejects(round_trip: RoundTrip, history: History) -> None:
    reread = try_round_trip(round_trip, history, "jepsen-json")
    assert reread is None or list_differences(history, reread) == []


@pytest.mark.parametrize(
    ("step", "is_writable"),
    [
        (("r", "x", (1,)), False),
        (("r", "x", (1, 1)), True),
        (("r", "x", frozenset({1})), True),
        (("scan", True, None), False),
        (("scan", "true", None), False),
        (("scan", "*", None), True),
    ],
)
def test_steps_that_jepsen_would_reinterpret_are_rejected(
    round_trip: RoundTrip, step: object, is_writable: bool
) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("add", "x", 1), step]))
    assert (try_round_trip(round_trip, builder.build(), "jepsen-edn") is not None) == is_writable


@given(data=st.data())
def test_stamps_and_hints_and_a_missing_order_are_kept(round_trip: RoundTrip, data: st.DataObject) -> None:
    hints = {"datatype": "kv", "initial": data.draw(DATA), "partial": True}
    builder = Builder(ordered_in_time=data.draw(st.booleans()), hints=hints)
    for process in range(data.draw(st.integers(1, 4))):
        operation = builder.invoke(process, "txn", micro=[("w", process, 1)])
        builder.respond(operation, stamps=(data.draw(st.integers(0, 9)), data.draw(st.integers(0, 9))))
    history = builder.build()
    reread = round_trip(history, "jsonl")
    assert list_differences(history, reread) == []
    assert reread.ordered_in_time == history.ordered_in_time
    assert str(reread.hints["datatype"]) == "kv"
    assert reread.hints["partial"] is True


@given(history=histories(st.integers(0, 3), functions=("write", "read")))
def test_faults_survive_a_round_trip_through_jepsen(round_trip: RoundTrip, history: History) -> None:
    """Jepsen's formats record the start and the stop of each fault."""
    end = int(max(history.invoked))
    history = replace(history, events=(Event("partition", 0, end, "n1 | n2"),))
    reread = try_round_trip(round_trip, history, "jepsen-edn")
    assert reread is None or reread.events == history.events


def test_jepsen_rejects_a_history_without_real_time_order(round_trip: RoundTrip) -> None:
    builder = Builder(ordered_in_time=False)
    builder.respond(builder.invoke(0, "write", 1))
    with pytest.raises(HistoryError, match="no real-time order"):
        round_trip(builder.build(), "jepsen-edn")


def test_list_that_looks_like_a_transaction_stays_a_list(round_trip: RoundTrip) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "read"), [["r", "x", 1]])
    builder.respond(builder.invoke(0, "txn", [["w", "x", 1]]), [["r", "x", 1]])
    history = builder.build()
    assert list_differences(history, round_trip(history, "jsonl")) == []


@pytest.mark.exhaustive
@needs_corpus
@pytest.mark.parametrize("format", ["jsonl", "jepsen-edn"])
def test_histories_of_the_corpus_survive(round_trip: RoundTrip, format: str) -> None:
    """Uses one small file of each source and model."""
    chosen: dict[tuple[str, str], Path] = {}
    for entry in entries():
        if int(entry["bytes"]) < 300_000 and (CORPUS / entry["file"]).suffix in (
            ".edn",
            ".json",
            ".log",
            ".txt",
        ):
            chosen.setdefault((entry["source_repo"], entry["model"]), CORPUS / entry["file"])
    for path in chosen.values():
        history = read(path)
        if format == "jsonl" or history.format.startswith("jepsen"):
            assert list_differences(history, round_trip(history, format)) == [], path
