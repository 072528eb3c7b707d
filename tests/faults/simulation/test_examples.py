"""The classes and plans in `examples/`, as far as their servers and libraries are installed."""

import os
import re
import shutil
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system
from dscheck.simulation.replay import replay_folder
from dscheck.simulation.saved_run import read_run

EXAMPLES = Path(__file__).parents[3] / "examples"
NEEDS = {
    "antietcd": ("requests", "antietcd"),
    "beanstalkd": ("greenstalk", "beanstalkd"),
    "consul_kv": ("consul", "consul"),
    "minio_s3": ("boto3", "minio"),
    "pysyncobj_dict": ("pysyncobj", sys.executable),
    "rabbitmq": ("pika", "/usr/lib/rabbitmq/bin/rabbitmq-server"),
    "raftos_cells": ("raftos", sys.executable),
    "tarantool_sync": ("tarantool", "tarantool"),
}
"""The library and the program of each class."""
FINDINGS = {
    "antietcd": "is not linearizable",
    "beanstalkd-compaction": "was never removed",
    "beanstalkd-sync": "was never removed",
    "minio": "observed the initial value",
    "pysyncobj": r"struct\.error",
    "rabbitmq": "leader not known",
    "raftos": "is not linearizable",
    "tarantool": r"fiber_wakeup.*\n.*txn_limbo_ack",
    "zookeeper": r"EOFException(.*\n){1,5}.*FileTxnLog",
}
"""For each plan, what the report or a node's log shows of its fault."""


def is_installed(name):
    if name == "zookeeper":
        return os.path.exists("/usr/share/java/zookeeper.jar")
    library, program = NEEDS[name]
    return find_spec(library) and shutil.which(program)


def test_every_class_is_listed():
    assert {file.stem for file in EXAMPLES.glob("*.py") if "LibrarySystem" in file.read_text("utf-8")} == set(
        NEEDS
    )


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", NEEDS)
def test_class_gets_a_verdict_that_repeats(name, monkeypatch):
    if not is_installed(name):
        pytest.skip(f"needs {' and '.join(NEEDS[name])}")
    monkeypatch.chdir(EXAMPLES)
    result = simulate_system(f"./{name}.py", runs=1, seconds=2, shrink=0)
    # See docs/findings.md. A hang that begins after the last write shows only in the final read.
    symptoms = ("n0 did not respond", "the final read of n0 did not complete")
    is_known_hang = name == "tarantool_sync" and any(text in result.sentence() for text in symptoms)
    is_decided = result.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
    assert (is_decided or is_known_hang, result.differing) == (True, ()), str(result)


def test_every_finding_has_a_plan_without_the_paths_of_a_real_checkout():
    page = (EXAMPLES.parent / "docs" / "findings.md").read_text("utf-8")
    plans = sorted(EXAMPLES.glob("plans/*/plan.json"))
    assert sorted(re.findall(r"dscheck replay examples/plans/(\S+)", page)) == list(FINDINGS)
    assert [plan.parent.name for plan in plans] == list(FINDINGS)
    for plan in plans:
        assert read_run(plan.parent).plan.steps
        assert set(re.findall(r'"(/\w+)', plan.read_text("utf-8"))) == {"/dscheck"}


@pytest.mark.server
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", FINDINGS)
def test_plan_shows_its_finding(name, tmp_path, monkeypatch):
    """The run need not repeat exactly, since the server's libraries may have been updated."""
    folder = EXAMPLES / "plans" / name
    saved = read_run(folder)
    system = Path(saved.setup.system.source).stem
    is_optional = system in os.environ.get("DSCHECK_OPTIONAL_SYSTEMS", "").split()
    if not is_installed(system) and (is_optional or not os.environ.get("DSCHECK_REQUIRE_SYSTEMS")):
        pytest.skip(f"needs {system}")
    monkeypatch.chdir(tmp_path)
    result = replay_folder(folder, lambda _: None, command=(), workload=None, into=Path("run"))
    print(result)
    logs = [log.read_text("utf-8", "replace") for log in Path("run").glob("*.log")]
    assert re.search(FINDINGS[name], "\n".join([str(result), *logs]))
    if saved.anomalies:
        assert result.verdict is Verdict.VIOLATED
        assert set(saved.anomalies) & set(read_run(Path("run")).anomalies)
    else:
        assert re.search(r"is undecided: .*TimeoutError", result.sentence())
