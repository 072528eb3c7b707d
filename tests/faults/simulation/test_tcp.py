"""Two programs see the same of their connection in the simulation as between two hosts with Linux."""

from __future__ import annotations

import os
import sys
from functools import cache

import pytest

from faults.recording.available import require_network
from faults.simulation.two_hosts import Line, read_scenarios, run_for_real, run_simulated

pytestmark = pytest.mark.slow

SCENARIOS = read_scenarios()


@cache
def simulate_all(seed: int) -> dict[str, list[Line]]:
    return run_simulated(SCENARIOS, seed)


@pytest.mark.server
@pytest.mark.skipif(sys.platform != "linux" or os.geteuid() != 0, reason="`ip netns` needs root on Linux")
@pytest.mark.parametrize("name", SCENARIOS)
def test_linux_has_the_recorded_results(name: str) -> None:
    require_network()
    assert run_for_real(SCENARIOS[name]) == SCENARIOS[name]


@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", SCENARIOS)
@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in (1, 2, 3))]
)
def test_simulation_has_the_recorded_results(seed: int, name: str) -> None:
    assert simulate_all(seed)[name] == SCENARIOS[name]
