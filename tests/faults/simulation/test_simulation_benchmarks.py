"""Samples of the benchmarks: runs repeat in each language, bugs are found, and no correct twin is blamed."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from dscheck import Verdict
from dscheck.harness.plan import SECOND
from dscheck.simulation.execution.workloads import WORKLOADS
from dscheck.simulation.settings import FAULT_KINDS, Settings
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.outcomes import Outcome
    from benchmarks.detection.simulate import section
    from benchmarks.detection.simulate.bugs import BUGS
    from benchmarks.process import BenchmarkError
    from benchmarks.simulation import languages, storage


def require_tool(tool: str) -> None:
    if not shutil.which(tool) and not os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
        pytest.skip(f"{tool} is not installed (set DSCHECK_REQUIRE_SYSTEMS=1 to fail instead)")


@pytest.fixture
def node(bug: str, needs_supervisor: None, tmp_path: Path) -> section.Node:
    if BUGS[bug].language == "Go":
        require_tool("go")
    return section.build_node(BUGS[bug].language, tmp_path)


@pytest.fixture(scope="module")
def dscheck() -> Iterator[CommandLine]:
    with CommandLine() as command_line:
        yield command_line


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("language", languages.TOOLS)
def test_runs_under_faults_repeat_and_pass(language: str, tmp_path: Path) -> None:
    require_tool(languages.TOOLS[language])
    settings = Settings(nodes=2, duration=3 * SECOND, settle=3 * SECOND, faults=FAULT_KINDS)
    result = languages.run_twice(languages.build_node(language, tmp_path), range(2), settings)
    assert (result.differing, result.not_passed) == ([], [])
    assert result.simulated_seconds > 12


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", storage.ENGINES)
def test_a_storage_engine_keeps_its_data_only_with_its_safe_setting(name: str, tmp_path: Path) -> None:
    try:
        server, engine = storage.build_server(name, tmp_path), storage.ENGINES[name]
    except (BenchmarkError, FileNotFoundError) as error:
        if os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
            raise
        pytest.skip(f"cannot build the server: {error}")
    assert storage.simulate_store(server, engine.safe, ["power", "disk-error"], 4).verdict is Verdict.HOLDS
    assert storage.simulate_store(server, engine.unsafe, ["power"], 4).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("language", "files"), [("Go", "node/*.go"), ("Python", "python_node/*.py")])
def test_the_listed_bugs_are_those_of_the_programs(language: str, files: str) -> None:
    source = "".join(path.read_text() for path in ROOT.glob(f"benchmarks/detection/simulate/{files}"))
    listed = {bug for bug, setup in BUGS.items() if setup.language == language}
    assert set(re.findall(r'bug [!=]= "(\w+)"', source)) == listed


def test_the_bugs_cover_all_workloads_and_faults() -> None:
    assert {setup.workload for setup in BUGS.values()} == set(WORKLOADS)
    assert {fault for setup in BUGS.values() for fault in setup.faults} == set(FAULT_KINDS) - {"disk-error"}


@pytest.mark.exhaustive
@pytest.mark.parametrize("bug", ["no_fsync", "lost_update", "no_read_locks", "torn_record_not_dropped"])
def test_only_the_twin_with_the_bug_fails(bug: str, node: section.Node, dscheck: CommandLine) -> None:
    """These bugs show in so many runs that the test does not depend on the seeds, or on Go's version."""
    buggy, correct = section.simulate_pair(dscheck, node, bug, 0, quick=True)
    assert buggy.trial.outcome is Outcome.FOUND, buggy.trial.reply.output
    assert correct.trial.outcome is Outcome.HOLDS, correct.trial.reply.output
    assert (correct.runs, correct.undecided) == (section.QUICK_CORRECT_RUNS, 0)
