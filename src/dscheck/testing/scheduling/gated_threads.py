"""The real threads in which the scheduler runs clients.

thread = GatedThread.acquire(job)    # blocked at its gate, which is a lock
thread.gate.release()                # runs `job`
"""

import os
from _thread import allocate_lock
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Thread
from typing import Final

_idle: Final[list[GatedThread]] = []
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_idle.clear)


class GatedThread(Thread):
    """A thread that runs one job when its gate is released.

    It is not reused, because the job may leave thread-local data, which cannot be detected.
    """

    start = Thread.start  # the original: during a test, `Thread.start` is patched to call the scheduler

    def __init__(self) -> None:
        super().__init__(name="client", daemon=True)
        self.gate = allocate_lock()
        self.gate.acquire()
        self.job: Callable[[], None]
        self.start()

    @classmethod
    def acquire(cls, job: Callable[[], None]) -> GatedThread:
        thread = _idle.pop() if _idle else cls()
        thread.job = job
        return thread

    def run(self) -> None:
        self.gate.acquire()
        self.job()


@contextmanager
def use_other_threads(count: int) -> Iterator[None]:
    """Keep the next `count` threads idle during the block, so that clients get other ids."""
    held = [_idle.pop() if _idle else GatedThread() for _ in range(count)]
    try:
        yield
    finally:
        _idle.extend(reversed(held))
