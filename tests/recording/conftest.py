"""Fixtures that make runs independent of the speed of the machine."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from recording.available import require_clock, require_network

FOREVER = 240
"""Seconds after which a test gives up on an event: just before pytest-timeout would end it."""


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow client is not taken for one that hangs."""
    monkeypatch.setattr("dscheck.recording.run._PATIENCE", FOREVER)


@pytest.fixture
def at_least(monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Call it with a number: runs then last until so many operations have succeeded, whatever their time."""

    def require(operations: int) -> None:
        def wait(_, progress, clients) -> None:
            assert wait_until(lambda: progress.done >= operations or bool(clients.failure), FOREVER)

        monkeypatch.setattr(Run, "_wait_for_work", wait)

    return require


@pytest.fixture
def has_network() -> None:
    require_network()


@pytest.fixture
def has_clock() -> None:
    require_clock()
