"""What Linux tells of processes."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection
from pathlib import Path

from dscheck.recording.processes import parent_of


def is_running(process: int) -> bool:
    return parent_of(process) is not None


def has_pending_signal(process: int) -> bool:
    """Return whether a signal was sent to a child of ours and is not yet delivered."""
    return bool(re.search(r"ShdPnd:\s*0*[1-9a-f]", Path(f"/proc/{process}/status").read_text()))


def listening(processes: Collection[int]) -> list[str]:
    """The addresses on which they take connections."""
    told = subprocess.run(["ss", "-ltnpH"], capture_output=True, text=True).stdout
    found = [(line.split()[3], re.findall(r"pid=(\d+)", line)) for line in told.splitlines()]
    return [address for address, pids in found if not {*map(int, pids)}.isdisjoint(processes)]
