"""Builds the broadcast node of each language, and runs its seeds twice."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from benchmarks.process import BenchmarkError, call, read_cpu_seconds
from dscheck.common.verdict import Verdict
from dscheck.harness.plan import SECOND
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.search.affinity import stay_on_core
from dscheck.simulation.settings import Settings
from dscheck.simulation.verdict.checking import check_run

TOOLS: Final = {"go": "go", "rust": "rustc", "python": sys.executable, "node": "node", "java": "javac"}
"""The compiler or interpreter of each language."""
_SOURCES: Final = Path(__file__).resolve().with_name("nodes")


@dataclass
class Measurement:
    differing: list[int] = field(default_factory=list)
    """The seeds whose two runs were not identical."""
    not_passed: list[int] = field(default_factory=list)
    simulated_seconds: float = 0
    cpu: float = 0


def build_node(language: str, folder: Path) -> list[str]:
    """Return the node's command."""
    tool, node = TOOLS[language], str(folder / language)
    if not shutil.which(tool):
        raise BenchmarkError(f"{tool} is not on the PATH; install it, or name the other languages")
    match language:
        case "go":
            call([tool, "build", "-o", node, "broadcast.go"], _SOURCES)
            return [node]
        case "rust":
            call([tool, "--edition=2024", "-O", "-o", node, "broadcast.rs"], _SOURCES)
            return [node]
        case "java":
            call([tool, "-d", node, "Broadcast.java"], _SOURCES)
            return ["java", "-cp", node, "Broadcast"]
        case "node":
            return [tool, str(_SOURCES / "broadcast.js")]
        case _:
            return [tool, str(_SOURCES / "broadcast.py")]


def run_twice(command: Sequence[str], seeds: Sequence[int], settings: Settings) -> Measurement:
    """Run and check all seeds, and then their plans in reverse order on a new host, as a replay would."""
    workload, result = find_workload("broadcast"), Measurement()
    digests: dict[int, str] = {}
    plans = {seed: draw_plan(settings, seed) for seed in seeds}
    start = read_cpu_seconds()
    for order in (seeds, reversed(seeds)):
        with stay_on_core(), closing(SupervisedHost(Program.resolve(command))) as host:
            for seed in order:
                run = execute(host, workload, settings, plans[seed])
                plans[seed] = run.plan
                result.simulated_seconds += run.simulated_time / SECOND
                if digests.setdefault(seed, run.digest) != run.digest:
                    result.differing.append(seed)
                if check_run(run, workload).verdict is not Verdict.HOLDS and seed not in result.not_passed:
                    result.not_passed.append(seed)
    result.cpu = read_cpu_seconds() - start  # the nodes count only once their host is closed
    return result
