"""Divides the CPU time of the process among named, nested phases. Each moment counts for one phase.

    with Phase("other") as whole:            whole.seconds
        with Phase("engine"):                    engine    its time without the two phases in it
            with Phase("methods"): ...           methods
            with Phase("walks", is_whole=True):  walks     its time with the phase in it
                with Phase("engine"): ...        other     the rest

The time includes all threads, and each child process once it has ended. A thread that has a copy of the
caller's context continues the caller's phases. While such threads run, the caller is taken to wait for them,
and they share the time equally.

`parallel_seconds` is the part of each phase that more cores could share. The rest is *serial*.
"""

import os
from collections import defaultdict
from contextvars import ContextVar
from threading import get_ident
from time import process_time
from typing import Self

from dscheck import _engine

_current: ContextVar[Phase | None] = ContextVar("the innermost phase", default=None)


def read_cpu_seconds() -> float:
    """Return the CPU time of this process since its start, with that of the children that have ended.

    What the engine's threads do during one of its calls of Python counts only after that call.
    """
    times = os.times()
    return process_time() - _engine.read_background_seconds() + times.children_user + times.children_system


def read_parallel_seconds() -> float:
    """Return the part of `read_cpu_seconds` that the engine's threads could share, or that children took."""
    times = os.times()
    return _engine.read_parallel_seconds() + times.children_user + times.children_system


class _Clock:
    """Charges the time of an outermost phase to the phases that are running."""

    def __init__(self) -> None:
        self._owner, self._charged = get_ident(), read_cpu_seconds()
        self._charged_parallel = read_parallel_seconds()
        self._running: dict[int, Phase] = {}
        """The innermost phase of each thread."""

    def switch(self, phase: Phase | None) -> Phase | None:
        """Let this thread go on in another phase, and return its former one."""
        now, thread = read_cpu_seconds(), get_ident()
        # The clock of a forked child starts again at zero.
        spent, self._charged = max(now - self._charged, 0.0), now
        parallel_now = read_parallel_seconds()
        parallel, self._charged_parallel = max(parallel_now - self._charged_parallel, 0.0), parallel_now
        busy = self._running.copy()
        former = busy.get(thread)
        if len(busy) > 1:
            busy.pop(self._owner, None)
        for running in busy.values():
            running.own_seconds += spent / len(busy)
            running.own_parallel_seconds += parallel / len(busy)
        if phase is None:
            self._running.pop(thread, None)
        else:
            self._running[thread] = phase
        return former


class Phase:
    """A context manager, for one use. `name` and `is_whole` may be changed until the block ends."""

    def __init__(self, name: str, *, is_whole: bool = False) -> None:
        self.name = name
        self.is_whole = is_whole
        """Whether the phases in it count as its own time, and are not listed."""
        self.own_seconds = 0.0
        """Its time without the phases in it."""
        self.own_parallel_seconds = 0.0
        self._inner: defaultdict[str, float] = defaultdict(float)
        self._inner_parallel: defaultdict[str, float] = defaultdict(float)

    def __enter__(self) -> Self:
        self._outer: Phase | None = _current.get()
        self._clock: _Clock = _Clock() if self._outer is None else self._outer._clock
        self._interrupted = self._clock.switch(self)
        _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        _current.set(self._outer)
        self._clock.switch(self._interrupted)
        if self._outer is not None:
            for name, seconds in self.seconds.items():
                self._outer._inner[name] += seconds
            for name, seconds in self.parallel_seconds.items():
                self._outer._inner_parallel[name] += seconds

    @property
    def seconds(self) -> dict[str, float]:
        """After its end: the time of each phase in it, in the order in which they ended, and its own."""
        return self._list_times(self.own_seconds, self._inner)

    @property
    def parallel_seconds(self) -> dict[str, float]:
        return self._list_times(self.own_parallel_seconds, self._inner_parallel)

    def _list_times(self, own: float, inner: dict[str, float]) -> dict[str, float]:
        if self.is_whole:
            return {self.name: own + sum(inner.values())}
        return {**inner, self.name: own + inner.get(self.name, 0.0)}


def list_running_phases() -> list[str]:
    """Return the names of the phases around the caller, the outermost first."""
    names: list[str] = []
    phase = _current.get()
    while phase is not None:
        names.insert(0, phase.name)
        phase = phase._outer
    return names
