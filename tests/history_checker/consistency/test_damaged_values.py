"""A malformed argument, result, key or micro-operation gets a verdict or a message, never a traceback."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import DscheckError, History, Verdict, read, verify
from dscheck.cli.output.formats import render_json
from dscheck.common.report.text import render_lines
from dscheck.consistency.junit import render_junit
from dscheck.histories.statistics.measuring import measure
from dscheck.histories.statistics.report import build_report, render_page
from dscheck.histories.writing import write
from dscheck.specifications.catalogue import SPECIFICATIONS
from history_checker.consistency.damaged_histories import (
    DRAINED,
    FORMATS,
    HISTORIES,
    call,
    choose_checks,
    damage,
    txn,
)
from support.command import dscheck
from support.sampling import scale_count


def check_and_render(source: History | Path, **options: Any) -> None:
    result = verify(source, **options)
    list(result.lines())
    for render in (render_json, render_junit, type(result).to_html):
        render(result)


def measure_and_render(history: History) -> None:
    statistics = measure(history)
    list(render_lines(build_report(statistics)))
    render_json(statistics)
    render_page(statistics)


def iter_uses(name: str, seed: int, folder: Path) -> Iterator[Callable[[], object]]:
    """Write a damaged history in some format, and yield what the commands would do with it."""
    random = Random(f"{name} {seed}")
    operations = DRAINED if name == "total-queue" and seed % 2 else HISTORIES[name]
    file = folder / random.choice(["own.jsonl", "own.jsonl", *FORMATS])
    file.write_text(FORMATS[file.name](damage(operations, random)))
    try:
        history = read(file)
    except DscheckError:
        return
    yield from (partial(check_and_render, history, **options) for options in choose_checks(name, random))
    target = folder / random.choice(["out.jsonl", "out.edn", "out.json"])
    yield random.choice([partial(measure_and_render, history), partial(write, history, target, lossy=True)])
    if random.random() < 0.1:
        yield partial(check_and_render, file, disk=folder / "disk")


def test_every_data_type_has_a_history():
    assert SPECIFICATIONS.keys() <= HISTORIES.keys()


@pytest.mark.sampled(8)
@pytest.mark.parametrize("name", HISTORIES)
def test_the_undamaged_histories_hold(name):
    operations = [
        {**operation, "process": 0, "call": 2 * number, "return": 2 * number + 1}
        for number, operation in enumerate(HISTORIES[name])
    ]
    datatype = name.partition("/")[0]
    model = {"rate-limiter": "rate-limiter:capacity=2,rate=1", "mixed-objects": None}.get(datatype, datatype)
    assert verify(operations, model=model).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", HISTORIES)
def test_damaged_values_never_crash(name, tmp_path):
    for seed in range(scale_count(40)):
        for use in iter_uses(name, seed, tmp_path):
            with suppress(DscheckError):
                use()


@pytest.mark.parametrize(
    ("operation", "options", "message"),
    [
        (call("transfer"), [], "transfer needs a map with from, to and .* combine them in a mapping"),
        (call("transfer", [{}, "b", 1]), [], "transfer needs a map with from, to and a numeric amount"),
        (call("cas", [1]), ["--consistency", "eventual"], r"cas needs \[old, new\], not \[1\]"),
        (call("add", True), ["--model", "counter", "--consistency", "convergent"], "add needs a number"),
        (call("poll", None, "a"), ["--model", "log"], r"poll must return a list of \[offset, value\]"),
        (call("poll", None, [1], key={}), ["--model", "log"], "poll must return a list"),
        (call("send", [["send", 0]]), [], r'a send must be \["send", key, value\]'),
        (txn(["scan", "*", 3]), [], "scan must return a map from key to value, not 3"),
        (txn(["w", {}, 1], ["scan", "*", {}]), [], "the key {} contains a map, so no scan could return it"),
        (txn(["add", "x", 1], ["r", "x", 3]), [], 'a read of the set "x" must return its elements, not 3'),
    ],
)
def test_the_message_has_the_place_and_the_expected_shape(operation, options, message, tmp_path):
    file = tmp_path / "own.jsonl"
    file.write_text(FORMATS[file.name]([{**operation, "process": 0, "call": 1, "return": 2}]))
    result = dscheck("verify", file, *options)
    assert result.exit_code == 4
    assert re.search(rf"own.jsonl, line 1: {message}", result.output), result.output


def test_a_cycle_on_a_key_that_is_a_map_is_explained():
    steps = [[["r", {"id": 1}, []], ["append", {"id": 1}, element]] for element in (1, 2)]
    operations = [{**txn(*one), "process": n, "call": 0, "return": 1} for n, one in enumerate(steps)]
    final = {**txn(["r", {"id": 1}, [1, 2]]), "process": 2, "call": 2, "return": 3}
    assert "lost update" in str(verify([*operations, final]))


def test_a_drained_queue_is_checked_on_disk(tmp_path):
    operations = [
        {**one, "process": 0, "type": "ok", "call": 2 * n, "return": 2 * n + 1}
        for n, one in enumerate(DRAINED)
    ]
    file = tmp_path / "jepsen.edn"
    file.write_text(FORMATS[file.name](operations))
    assert verify(file, disk=tmp_path / "disk").verdict is Verdict.HOLDS


def test_a_session_level_on_a_counter_names_convergent():
    operations = [{**one, "process": 0, "call": n, "return": n} for n, one in enumerate(HISTORIES["counter"])]
    with pytest.raises(DscheckError, match="no versions for eventual to compare: request convergent"):
        verify(operations, consistency=["eventual"])
    assert verify(operations, consistency=["convergent"])
