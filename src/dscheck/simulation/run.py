"""Executes a plan."""

from __future__ import annotations

from collections.abc import Callable

from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.machines.machine import Host
from dscheck.simulation.plan import Plan, Settings
from dscheck.simulation.trace import Run as Run


def execute(
    host: Host,
    workload_factory: Callable[[], Workload],
    settings: Settings,
    plan: Plan,
    deadline: float | None = None,
) -> Run:
    """Execute a plan. `deadline` is a value of `time.monotonic()`."""
    raise NotImplementedError
