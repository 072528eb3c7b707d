"""The real threads that serve as proxies. They are reused, since starting one costs more than a request."""

import os
from _thread import allocate_lock, start_new_thread
from collections.abc import Callable
from typing import Final

_idle: Final[list[_Worker]] = []
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_idle.clear)


class _Worker:
    def __init__(self) -> None:
        self.job: Callable[[], None] | None = None
        self.gate = allocate_lock()
        self.gate.acquire()
        start_new_thread(self._run, ())

    def _run(self) -> None:
        while True:
            self.gate.acquire()
            assert self.job
            self.job()
            self.job = None
            _idle.append(self)


def run_in_thread(job: Callable[[], None]) -> None:
    """Start a job in a thread that the scheduler does not know. Only one thread at a time may call this."""
    worker = _idle.pop() if _idle else _Worker()
    worker.job = job
    worker.gate.release()
