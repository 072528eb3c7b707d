"""A malformed argument, result, key or micro-operation gets a verdict or a message, never a traceback."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from command import dscheck
from consistency.damaged_histories import DRAINED, FORMATS, HISTORIES, choose_options, damage
from dscheck import Verdict, verify
from dscheck.specifications.catalogue import SPECIFICATIONS
from sampling import scale_count


def iter_crashes(name: str, seed: int, folder: Path) -> Iterator[str]:
    """Run the commands on one damaged history, and describe each that ends with an internal error."""
    random = Random(f"{name} {seed}")
    operations = DRAINED if name == "total-queue" and seed % 2 else HISTORIES[name]
    file = folder / random.choice(["own.jsonl", "own.jsonl", *FORMATS])
    file.write_text(FORMATS[file.name](damage(operations, random)))
    reports = ["--force", "--json", folder / "out.json", "--html", folder / "out.html"]
    target = folder / random.choice(["out.jsonl", "out.edn", "out.csv"])
    target.unlink(missing_ok=True)
    checks = [["verify", file, *choose_options(name, random), *reports] for _ in range(3)]
    commands = [
        *([*check, "--junit", folder / "out.xml"] for check in checks),
        random.choice([["stats", file, *reports], ["convert", file, target, "--lossy"]]),
    ]
    if random.random() < 0.05:
        commands.append(["verify", file, "--disk", folder / "disk"])
    for command in commands:
        result = dscheck(*command)
        if result.exit_code not in range(5) or not isinstance(result.exception, SystemExit | None):
            text = file.read_text()[:2000]
            yield f"seed {seed}: {' '.join(map(str, command))}\n{text}\n{result.output}{result.exception!r}"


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
        assert next(iter_crashes(name, seed, tmp_path), "") == ""
