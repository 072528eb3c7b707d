"""Replacements for clocks, `sleep`, `random` and `os.urandom`, which make a concurrency test repeatable.

In a thread that dscheck schedules, `time.sleep(60)` takes no real time: other threads may run, and then
`time.monotonic()`, `time.time()` and `datetime.now()` are 60 s later. All other threads get the real
functions.
"""

import ctypes
import gc
import os
import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime, tzinfo
from functools import partial
from math import ceil
from threading import get_ident
from typing import Any, Final

from dscheck.testing.scheduling.call_inputs import current_inputs
from dscheck.testing.scheduling.threads import ScheduledThread, never
from dscheck.testing.scheduling.virtual_time import MONOTONIC_ORIGIN

_SEEDING_FUNCTIONS: Final = ("seed", "getstate", "setstate")


class _Replacement:
    """Calls `scheduled(thread, *args)` in a thread that dscheck schedules, and `real(*args)` in any other.

    It is an object because a Python function, unlike the built-in that it replaces, would get `self` if it
    were stored in a class, as in `clock = time.monotonic`.
    """

    def __init__(self, real: Callable[..., Any], scheduled: Callable[..., Any]) -> None:
        self._real, self._scheduled = real, scheduled
        self.__name__ = real.__name__

    def __call__(self, *args: Any, **keywords: Any) -> Any:
        thread = ScheduledThread.running.get(get_ident())
        return self._real(*args, **keywords) if thread is None else self._scheduled(thread, *args, **keywords)


def _sleep(thread: ScheduledThread, seconds: float) -> None:
    thread.wait(never, seconds, is_sleep=True)


def _read_elapsed(name: str, origin: int, thread: ScheduledThread) -> float:
    clock = thread.scheduler.clock
    return clock.read_wall(origin) if name == "time" else clock.read()


def _read_seconds(name: str, origin: int, thread: ScheduledThread) -> float:
    return origin + _read_elapsed(name, origin, thread)


def _read_nanoseconds(name: str, origin: int, thread: ScheduledThread) -> int:
    return origin * 10**9 + round(_read_elapsed(name, origin, thread) * 1e9)


def _generate_bytes(_: ScheduledThread, size: int) -> bytes:
    inputs = current_inputs.get()
    return inputs.draw_bytes(size) if inputs else _real_urandom(size)


def _draw(real: Callable[..., Any], thread: ScheduledThread, /, *args: Any, **keywords: Any) -> Any:
    """Call a function of `random` on the running call's own generator.

    Once a call has seeded the shared generator, its state matters to the object, so the run keeps using it.
    """
    inputs, scheduler = current_inputs.get(), thread.scheduler
    if inputs and real.__name__ in _SEEDING_FUNCTIONS:
        scheduler.shares_generator = True
    scheduler.shared_draws += not inputs
    if not inputs or scheduler.shares_generator:
        return real(*args, **keywords)
    inputs.draws += 1
    return getattr(inputs.generator, real.__name__)(*args, **keywords)


_real_urandom: Final = os.urandom


def build_function_patches() -> Iterator[tuple[Any, Any]]:
    yield time.sleep, _Replacement(time.sleep, _sleep)
    yield os.urandom, _Replacement(os.urandom, _generate_bytes)
    for function in (getattr(random, name) for name in random.__all__):
        if isinstance(getattr(function, "__self__", None), random.Random):
            yield function, _Replacement(function, partial(_draw, function))
    # The scheduler's clock counts virtual seconds from the start of a run. Each function adds its origin.
    origins = {"time": ceil(time.time()), "monotonic": MONOTONIC_ORIGIN, "perf_counter": MONOTONIC_ORIGIN}
    for name, origin in origins.items():
        seconds, nanoseconds = getattr(time, name), getattr(time, f"{name}_ns")
        yield seconds, _Replacement(seconds, partial(_read_seconds, name, origin))
        yield nanoseconds, _Replacement(nanoseconds, partial(_read_nanoseconds, name, origin))


def _now(cls: type[datetime], tz: tzinfo | None = None) -> datetime:
    return cls.fromtimestamp(time.time(), tz)


def _utcnow(cls: type[datetime]) -> datetime:
    return cls.fromtimestamp(time.time(), UTC).replace(tzinfo=None)


def _today(cls: type[date]) -> date:
    return cls.fromtimestamp(time.time())


@contextmanager
def patch_datetime() -> Iterator[None]:
    """Make `datetime.now`, `utcnow` and `date.today` read `time.time` during the block.

    The built-in classes are changed in place: a subclass would break code that compares or registers types.
    """
    patches: list[Any] = [(datetime, "now", _now), (datetime, "utcnow", _utcnow), (date, "today", _today)]
    originals = [(cls, name, vars(cls)[name]) for cls, name, _ in patches]
    try:
        for cls, name, function in patches:
            _set_builtin_attribute(cls, name, classmethod(function))
        yield
    finally:
        for original in originals:
            _set_builtin_attribute(*original)


def _set_builtin_attribute(cls: type, name: str, value: object) -> None:
    """Set an attribute of an immutable class, through the dict behind its read-only `vars`."""
    gc.get_referents(vars(cls))[0][name] = value
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(cls))
