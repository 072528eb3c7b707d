"""A malformed argument, result, key or micro-operation gets a verdict or a message, never a traceback."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

import pytest

from command import dscheck
from consistency.damaged_histories import DRAINED, FORMATS, HISTORIES, choose_checks, damage
from dscheck import DscheckError, History, Verdict, read, verify
from dscheck.cli.outputs import render_json
from dscheck.consistency.junit import render_junit
from dscheck.histories.statistics.measuring import measure
from dscheck.histories.statistics.page import render_page
from dscheck.histories.statistics.terminal import format_statistics
from dscheck.histories.writing import write
from dscheck.specifications.catalogue import SPECIFICATIONS
from sampling import scale_count


def check_and_render(source: History | Path, **options: Any) -> None:
    result = verify(source, **options)
    list(result.lines())
    for render in (render_json, render_junit, type(result).to_html):
        render(result)


def measure_and_render(history: History) -> None:
    statistics = measure(history)
    list(format_statistics(statistics))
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


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", HISTORIES)
def test_damaged_values_never_crash(name, tmp_path):
    for seed in range(scale_count(40)):
        for use in iter_uses(name, seed, tmp_path):
            with suppress(DscheckError):
                use()
