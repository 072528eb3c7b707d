"""Decides from its threads whether a program is idle.

Linux wakes the receiver of data on loopback before the sender's call returns. So if all threads sleep in two
consecutive readings, and none has run between them, the program has handled all its input.

A thread that has begun a short timer will go on by itself, as after `setTimeout(save, 5)`. So it counts as
busy, unless it is *periodic*: it has done that again and again without any input, as some of Java's do.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from time import monotonic
from typing import Final, NamedTuple

from dscheck.testing.handlers.programs.timers import read_timeout

_SLEEPING_OR_ENDED: Final = (b"S", b"Z", b"X")
_PERIODIC_TIMERS: Final = 4
_PERIODIC_SECONDS: Final = 0.5
"""A thread is periodic once it has begun so many short timers, for this long."""
_STATUS_SIZE: Final = 8192


class _Thread(NamedTuple):
    is_sleeping: bool
    switches: bytes
    """Its counts of context switches, which change whenever it has run."""


class _Timers(NamedTuple):
    """A thread's short timers since the program's last input."""

    first_start: float
    number: int


class IdlenessProbe:
    def __init__(self, list_processes: Callable[[], Sequence[int]], max_sleep: float) -> None:
        self.max_sleep = max_sleep
        self._list_processes = list_processes
        self._processes: Sequence[int] = ()
        self._newest_pid = b""
        self._threads: dict[str, _Thread] = {}
        """The last reading, by the folder of each thread in /proc."""
        self._on_short_timer: set[str] = set()
        self._timers: dict[str, _Timers] = {}
        self._periodic: set[str] = set()

    @property
    def hides_timers(self) -> bool:
        """Whether a thread is periodic, so that its timers for real work are ignored too."""
        return bool(self._periodic)

    def note_input(self) -> None:
        self._timers.clear()

    def is_idle(self) -> bool:
        has_run = self._update()
        if all(thread.is_sleeping for thread in self._threads.values()) and has_run:
            has_run = self._update()
        is_asleep = all(thread.is_sleeping for thread in self._threads.values())
        return is_asleep and not has_run and not self._on_short_timer

    def list_processes(self) -> Sequence[int]:
        with open("/proc/loadavg", "rb", buffering=0) as file:
            newest_pid = file.read().split()[-1]
        if newest_pid != self._newest_pid:  # the search for descendants is slow
            self._newest_pid, self._processes = newest_pid, self._list_processes()
        return self._processes

    def _update(self) -> bool:
        """Read the threads, and return whether any has changed."""
        earlier, self._threads = self._threads, {}
        for process in self.list_processes():
            with suppress(FileNotFoundError, ProcessLookupError):
                for name in os.listdir(f"/proc/{process}/task"):
                    if thread := _read_thread(task := f"/proc/{process}/task/{name}"):
                        self._threads[task] = thread
        self._on_short_timer &= self._threads.keys()
        for task, thread in self._threads.items():
            if thread != earlier.get(task):
                self._on_short_timer.discard(task)
                if thread.is_sleeping and task not in self._periodic and read_timeout(task) <= self.max_sleep:
                    self._add_short_timer(task)
        return self._threads != earlier

    def _add_short_timer(self, task: str) -> None:
        first_start, number = self._timers.get(task, (monotonic(), 0))
        self._timers[task] = _Timers(first_start, number + 1)
        if number >= _PERIODIC_TIMERS and monotonic() - first_start > _PERIODIC_SECONDS:
            self._periodic.add(task)
        else:
            self._on_short_timer.add(task)


def _read_thread(task: str) -> _Thread | None:
    try:
        descriptor = os.open(f"{task}/status", os.O_RDONLY)
        try:
            status = os.read(descriptor, _STATUS_SIZE)
        finally:
            os.close(descriptor)
    except FileNotFoundError, ProcessLookupError:
        return None
    state = status.partition(b"\nState:\t")[2][:1]
    return _Thread(state in _SLEEPING_OR_ENDED, status.partition(b"\nvoluntary_ctxt_switches:")[2])
