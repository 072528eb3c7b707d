"""The classes in `examples/`, as far as their servers and libraries are installed."""

import shutil
import sys
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system

EXAMPLES = Path(__file__).parents[2] / "examples"
NEEDS = {
    "antietcd": ("requests", "antietcd"),
    "beanstalkd": ("greenstalk", "beanstalkd"),
    "consul_kv": ("consul", "consul"),
    "minio_s3": ("boto3", "minio"),
    "pysyncobj_dict": ("pysyncobj", sys.executable),
    "rabbitmq": ("pika", "rabbitmq-server"),
    "raftos_cells": ("raftos", sys.executable),
    "tarantool_sync": ("tarantool", "tarantool"),
}
"""The library and the program of each class."""


def test_every_class_is_listed():
    assert {file.stem for file in EXAMPLES.glob("*.py") if "LibrarySystem" in file.read_text("utf-8")} == set(
        NEEDS
    )


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", NEEDS)
def test_class_gets_a_verdict_that_repeats(name, monkeypatch):
    library, program = NEEDS[name]
    pytest.importorskip(library)
    if not shutil.which(program):
        pytest.skip(f"needs {program}")
    monkeypatch.chdir(EXAMPLES)
    result = simulate_system(f"./{name}.py", runs=1, seconds=2, shrink=0)
    assert (result.verdict in (Verdict.HOLDS, Verdict.VIOLATED), result.differing) == (True, ()), str(result)
