"""Results are the same in every process, for any hash seed and number of threads."""

from __future__ import annotations

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.sampling import subsample

TESTS = Path(__file__).parents[2]

SEARCHES = """
import json
from model_checker.differential.agreement import without_measurements
from dscheck import explore
from dscheck.models.registers.quorum_register import NoReaderCache
from dscheck.models.consensus.raft import ForgetsItsVote, Raft
from dscheck.models.registers.single_copy_register import SingleCopyRegister
from dscheck.models.commit.two_phase_commit import CommitsOnMajority, TwoPhaseCommit

for model, limits in [
    (TwoPhaseCommit(nodes=5), {}),
    (CommitsOnMajority(), {}),
    (Raft(crashes=1, losses=1), {"depth": 8}),
    (Raft(), {"states": 5_000}),
    (Raft(), {"walks": 20, "seed": 7}),
    (ForgetsItsVote(), {}),
    (SingleCopyRegister(clients=3), {}),
    (NoReaderCache(), {}),
]:
    print(json.dumps(without_measurements(explore(model, workers=WORKERS, **limits))))
"""


def run(process: tuple[int, int]) -> list[str]:
    """Return the output of a new process with this hash seed and number of threads."""
    seed, workers = process
    path = os.pathsep.join([str(TESTS), *filter(None, [os.environ.get("PYTHONPATH")])])
    env = {**os.environ, "PYTHONHASHSEED": str(seed), "PYTHONPATH": path}
    code = SEARCHES.replace("WORKERS", str(workers))
    completed = subprocess.run(
        [sys.executable, "-c", code], env=env, capture_output=True, text=True, check=True
    )
    return completed.stdout.splitlines()


@pytest.mark.exhaustive
def test_results_do_not_depend_on_hashes_or_threads() -> None:
    with ThreadPoolExecutor(2) as pool:
        first, *others = pool.map(run, [(0, 1), *subsample([(4, 4), (1, 1), (2, 2), (3, 4)])])
    assert len(first) == 8
    for other in others:
        assert other == first
