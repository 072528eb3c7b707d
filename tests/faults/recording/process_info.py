"""Helpers that inspect Linux processes."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection
from pathlib import Path

from dscheck.recording.processes import parent_of


def is_running(process: int) -> bool:
    return parent_of(process) is not None


def has_pending_signal(process: int) -> bool:
    """Return whether a signal was sent to a process and has not been delivered yet."""
    return bool(re.search(r"ShdPnd:\s*0*[1-9a-f]", Path(f"/proc/{process}/status").read_text()))


def list_listening_addresses(processes: Collection[int]) -> list[str]:
    output = subprocess.run(["ss", "-ltnpH"], capture_output=True, text=True).stdout
    sockets = [(line.split()[3], re.findall(r"pid=(\d+)", line)) for line in output.splitlines()]
    return [address for address, pids in sockets if not {*map(int, pids)}.isdisjoint(processes)]
