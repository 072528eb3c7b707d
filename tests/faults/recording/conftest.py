"""Fixtures that make runs independent of the speed of the machine."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from faults.recording.available import require_clock, require_network

TIMEOUT_SECONDS = 240
"""The time limit for an awaited event, just under the limit for a test in pyproject.toml."""


@pytest.fixture(autouse=True)
def long_client_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a slow client from being mistaken for a hung one."""
    monkeypatch.setattr("dscheck.recording.load.CLIENT_TIMEOUT_SECONDS", TIMEOUT_SECONDS)


@pytest.fixture
def require_steps(monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Return a function that makes runs last until a given number of workload steps have succeeded."""

    def require(operations: int) -> None:
        def wait(_, progress, clients) -> None:
            assert wait_until(lambda: progress.done >= operations or bool(clients.failure), TIMEOUT_SECONDS)

        monkeypatch.setattr(Run, "_wait_for_first_success", wait)

    return require


@pytest.fixture
def has_network() -> None:
    require_network()


@pytest.fixture
def has_clock() -> None:
    require_clock()
