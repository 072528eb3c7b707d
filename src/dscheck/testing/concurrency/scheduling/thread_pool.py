"""The real threads in which the scheduler runs clients, reused from one run to the next.

worker = PooledThread.acquire(job)    # blocked at its gate, which is a lock
worker.gate.release()                 # runs `job`, which ends with `worker.release()`
"""

from __future__ import annotations

import ctypes
import os
import sys
from _thread import allocate_lock
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Thread
from typing import Any, Final

_idle: Final[list[PooledThread]] = []
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_idle.clear)


class PooledThread(Thread):
    """A thread that runs one job at a time, each when its gate is released.

    Threads are reused, because starting one takes longer than running a client.
    """

    start = Thread.start  # the original: during a test, `Thread.start` is patched to call the scheduler

    def __init__(self) -> None:
        super().__init__(name="client", daemon=True)
        self.gate = allocate_lock()
        self.gate.acquire()
        self.job: Callable[[], None]
        self._is_retired = False
        self.start()

    @classmethod
    def acquire(cls, job: Callable[[], None]) -> PooledThread:
        worker = _idle.pop() if _idle else cls()
        worker.job = job
        return worker

    def run(self) -> None:
        while not self._is_retired:
            self.gate.acquire()
            self.job()

    def release(self) -> None:
        """Return this thread to the pool, unless its job left thread-local data that the next would see."""
        self._is_retired = sys.version_info >= (3, 13) or any(  # since 3.13 such data cannot be detected
            str(key).startswith("thread.local") for key in _get_thread_state()
        )
        if not self._is_retired:
            _idle.append(self)


@contextmanager
def use_other_threads(count: int) -> Iterator[None]:
    """Keep the next `count` threads out of the pool during the block, so that clients get other ids."""
    held = [_idle.pop() if _idle else PooledThread() for _ in range(count)]
    try:
        yield
    finally:
        _idle.extend(reversed(held))


_get_thread_state_address: Final = ctypes.PYFUNCTYPE(ctypes.c_void_p)(
    ("PyThreadState_GetDict", ctypes.pythonapi)
)


def _get_thread_state() -> Any:
    """Return CPython's per-thread dictionary, which has an entry for each `threading.local` in use."""
    return ctypes.cast(_get_thread_state_address(), ctypes.py_object).value
