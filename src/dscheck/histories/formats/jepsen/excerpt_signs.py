"""Find signs that a Jepsen history begins in mid-run, although its first events are invocations.

    sign                                        why
    the first `:index` is 430                   Jepsen counts events from 0
    the processes are 9, 16 and 41              it counts clients from 0, and renumbers those that crash
    the times go from 33 s to 34 s              it counts time from the start of the run
    a short text log has calls without an end   it logs the end of every call, so someone has cut the log

None of them is proof, since a user may have removed only the nemesis, or the other keys. So a sign never
makes a history pass. It only withdraws a violation that an unknown initial state would explain.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

import numpy as np

from dscheck.histories.history import INFO, MAX_SETUP_EVENTS, History
from dscheck.histories.sources.files import read_head

_INDEX: Final = re.compile(rb'(?::index\s|"index"\s*+:)\s*+(\d{1,18})\b')
_LOGGED_EVENT: Final = re.compile(rb"(?<!\S)(\d++)\s++:(invoke|ok|fail|info)\s")
MAX_PASTED_CALLS: Final = 40
"""Whole runs may have odd process numbers, or end abruptly. So those signs count only in so few calls."""
_INDEX_BYTES: Final = 1 << 13
_SHORT_BYTES: Final = 1 << 15
"""A longer file was hardly cut out by hand, so the weaker signs do not count in it."""
_SPARE_PROCESSES: Final = 5
_MAX_PROCESS: Final = 1000
"""Greater numbers are more likely the ids of threads."""
_RUN_NANOSECONDS: Final = range(5 * 10**9, 10**12)
"""The times that suggest the middle of a run. Greater ones may be milliseconds since 1970."""


def is_history_of_one_key(path: Path) -> bool:
    """Return whether the file is where Jepsen saves the whole history of an independent key."""
    return "independent" in path.absolute().parts[-3:-1]


def read_first_indices(path: Path) -> list[int]:
    return list(map(int, _INDEX.findall(read_head(path, _INDEX_BYTES))))


def find_excerpt_sign(path: Path, read_whole: Callable[[], History]) -> str:
    """Return a sign in words, or "". `read_whole` is called only for a short file."""
    if is_history_of_one_key(path):
        return ""
    if indices := read_first_indices(path):
        # Gaps within the file show how many consecutive events a filter may have removed.
        longest_gap = int(np.diff(sorted(indices)).max(initial=0))
        is_late = min(indices) > max(MAX_SETUP_EVENTS, 2 * longest_gap)
        return f"its first index is {min(indices)}" if is_late else ""
    head = read_head(path, _SHORT_BYTES)
    if len(head) >= _SHORT_BYTES or not len(history := read_whole()):
        return ""
    if len(history) > MAX_PASTED_CALLS:
        return _find_late_time(history)
    return _find_late_time(history) or _find_late_process(history) or _find_cut(head, history)


def _find_cut(text: bytes, history: History) -> str:
    if history.format != "jepsen-log":
        return ""
    last_events = dict(_LOGGED_EVENT.findall(text))  # by process
    return "it is short, and cut off at its end" if b"invoke" in last_events.values() else ""


def _find_late_time(history: History) -> str:
    if history.invoke_time is None:
        return ""
    first, last = int(history.invoke_time.min()), int(history.invoke_time.max())
    is_late = first in _RUN_NANOSECONDS and first > last - first
    return f"it begins after {first // 10**9} s" if is_late else ""


def _find_late_process(history: History) -> str:
    """Before the first crash, the numbers of the processes are less than the number of clients.

    A single high number is no sign unless it comes first, since people give one to a final reader.
    """
    crashes = np.flatnonzero(history.outcome == INFO)
    before_crash = history.process[: crashes[0] + 1] if len(crashes) else history.process
    # The code of a small integer is that integer.
    least = 2 * len(np.unique(history.process)) + _SPARE_PROCESSES
    high = np.unique(before_crash[(least <= before_crash) & (before_crash < _MAX_PROCESS)])
    is_late = len(high) > 1 or before_crash[0] in high
    return f"it has the process {high[-1]}, but few lower ones" if is_late else ""
