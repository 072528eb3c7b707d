"""Replacements for locks, which wait in dscheck's scheduler instead of the operating system.

The scheduler runs one thread at a time. If that thread blocked on a real lock, the holder could never run to
release it. So `acquire` only tries the real lock, and if that is taken, lets the scheduler run other threads
until it is free.

Patching locks is enough, because conditions, semaphores, events and queues are built on them in Python.
"""

import _thread
import sys
from collections.abc import Callable
from threading import Condition, get_ident
from typing import Any, Final

from dscheck.testing.scheduling.introspection import is_among
from dscheck.testing.scheduling.threads import ScheduledThread


class PatchedLock:
    """A replacement for `threading.Lock`. In threads that dscheck does not schedule, it is an ordinary lock.

    Args:
        lock: An existing real lock to wrap, which other code may still refer to.
    """

    _create_lock: Callable[[], Any] = staticmethod(_thread.allocate_lock)

    def __init__(self, lock: Any = None) -> None:
        self._lock = lock or self._create_lock()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        thread = ScheduledThread.running.get(get_ident())
        if thread is None:
            return self._lock.acquire(blocking, timeout)  # type: ignore[no-any-return]
        while not self._lock.acquire(False):
            # A background thread, such as a `Timer`, sleeps by `event.wait(seconds)`, which gets here through
            # `Condition.wait`. As a timeout, that would expire only when no other thread can run.
            is_sleep = thread.is_background and sys._getframe(1).f_code is Condition.wait.__code__
            seconds = None if timeout < 0 else timeout
            if not blocking or not thread.wait(self._is_free, seconds, is_sleep=is_sleep):
                return False
        return True

    def release(self) -> None:
        self._lock.release()

    def _is_free(self) -> bool:
        return not self._lock.locked()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return type(self._lock)  # for `isinstance`

    def __getattr__(self, name: str) -> Any:
        return getattr(self._lock, name)

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self._lock.release()


class PatchedRLock(PatchedLock):
    _create_lock = staticmethod(_thread.RLock)

    def _is_free(self) -> bool:
        """Return whether no thread holds the lock, including the calling one."""
        if self._lock._is_owned() or not self._lock.acquire(blocking=False):
            return False
        self._lock.release()
        return True

    def _restore(self, state: object) -> None:
        """Reacquire the lock at the recursion depth that it had before `Condition.wait`.

        The real `_acquire_restore` would block in the operating system. So the thread first waits in the
        scheduler until it has the lock. It then releases the lock, and takes it again with the saved `state`.
        No other scheduled thread runs in between.
        """
        self.acquire()
        self._lock.release()
        self._lock._acquire_restore(state)

    _acquire_restore = _restore  # the name that `Condition` uses


class PatchedSemLock(PatchedLock):
    """A replacement for the semaphore inside the locks, conditions and events of `multiprocessing`."""

    def acquire(self, block: bool = True, timeout: float | None = None) -> bool:
        if get_ident() not in ScheduledThread.running:
            return self._lock.acquire(block, timeout)  # type: ignore[no-any-return]
        return super().acquire(block, -1 if timeout is None else max(timeout, 0))

    def _is_free(self) -> bool:
        return not self._lock._is_zero()


def bind_semaphore(lock: Any) -> None:
    """Replace `SemLock._make_methods`, which every lock of `multiprocessing` calls when it is created."""
    lock._semlock = PatchedSemLock(lock._semlock)
    lock.acquire, lock.release = lock._semlock.acquire, lock._semlock.release


def wrap_existing_lock(value: object) -> Any:
    """Return a patched lock around `value` if that is a real lock that is not held, or else None.

    This is for locks that were created before the patch, such as those in variables of modules.
    """
    wrapper_class = _WRAPPER_CLASSES[type(value)] if is_among(type(value), _WRAPPER_CLASSES) else None
    wrapper = wrapper_class(value) if wrapper_class else None
    return wrapper if wrapper and wrapper._is_free() else None


_WRAPPER_CLASSES: Final[dict[type, type[PatchedLock]]] = {
    _thread.LockType: PatchedLock,
    _thread.RLock: PatchedRLock,
}
