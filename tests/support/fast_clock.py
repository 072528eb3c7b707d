"""A clock that runs a thousand times too fast, so that dscheck sees a very slow machine.

    def test_verdict(fast_clock): ...    # for a whole test

    with speed_up_clock():               # for a part of one
        ...

It replaces the clocks that dscheck's modules import from `time` by name. The module `time` is unchanged,
because dscheck recognises its functions in the user's code. The engine and subprocesses keep the real clock.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib.machinery import SourceFileLoader
from types import ModuleType

import pytest

_CLOCKS = {name: getattr(time, name) for name in ("monotonic", "perf_counter", "process_time")}


def _speed_up(clock: Callable[[], float], factor: float) -> Callable[[], float]:
    start = clock()
    return lambda: start + (clock() - start) * factor


@contextmanager
def speed_up_clock(factor: float = 1000) -> Iterator[None]:
    """Speed up the clocks of dscheck's modules, also of those that are imported within the block."""
    fast_clocks = {name: _speed_up(clock, factor) for name, clock in _CLOCKS.items()}
    execute = SourceFileLoader.exec_module

    def replace_clocks(module: ModuleType) -> None:
        for name, clock in _CLOCKS.items():
            if vars(module).get(name) is clock:
                patch.setattr(module, name, fast_clocks[name])

    def execute_and_replace(loader: SourceFileLoader, module: ModuleType) -> None:
        execute(loader, module)
        if loader.name.startswith("dscheck."):
            replace_clocks(module)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SourceFileLoader, "exec_module", execute_and_replace)
        for name, module in list(sys.modules.items()):
            if name.startswith("dscheck."):
                replace_clocks(module)
        yield


@pytest.fixture
def fast_clock() -> Iterator[None]:
    with speed_up_clock():
        yield
