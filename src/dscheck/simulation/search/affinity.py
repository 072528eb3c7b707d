"""Pinning to one core. Only one thread of a run works at a time, and a switch within a core is cheaper."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

_PROCESSOR_FIELD: Final = 36
"""The index of the current core in /proc/PID/stat, counted from 0 after the command's name in parentheses."""


def list_cores() -> list[int]:
    """Return the cores that this thread may use, starting with its current one; none if they are unknown."""
    try:
        status = Path("/proc/thread-self/stat").read_bytes()
    except OSError:
        return []
    _, _, after_name = status.rpartition(b")")
    current = int(after_name.split()[_PROCESSOR_FIELD])
    return sorted(os.sched_getaffinity(0), key=lambda core: (core < current, core))


def pin(cores: list[int], worker: int) -> None:
    """Confine this thread, and all that it starts, to the core of the worker with this index."""
    if cores:
        with suppress(OSError):  # a sandbox may forbid it
            os.sched_setaffinity(0, {cores[worker % len(cores)]})


@contextmanager
def stay_on_core() -> Iterator[None]:
    """Pin this thread to its current core within the block."""
    cores = list_cores()
    try:
        pin(cores, 0)
        yield
    finally:
        if cores:
            with suppress(OSError):
                os.sched_setaffinity(0, cores)
