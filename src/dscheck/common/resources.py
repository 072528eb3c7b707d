"""Default limits on memory and threads for a search or a check, and tuning of the garbage collector.

The memory that is available is the least of what the machine, `ulimit` and each control group (cgroup) have
left. For example, on a machine with 60 GB free, in a container with 2 GB left, a search may use 80 % of 2 GB.
The kernel would kill a process that exceeds its container's limit.

Control groups have two versions with different file names, and both are read.
"""

import gc
import math
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from dscheck._engine import address_space_left, resident_bytes

SHARE_OF_MEMORY = 0.8
"""The share of the available memory that a search may use; the rest is left to Python and others."""

_UNLIMITED = 1 << 60
"""Version 1 of control groups writes "no limit" as a number near 2**63."""


def default_memory() -> int | None:
    """Return the limit on the whole process's resident memory in a search; None if nothing reports memory.

    Under `ulimit`, the share is taken of all that can be resident: what is so already, plus the address space
    left. A share of the latter alone could be less than the process already has.
    """
    left = address_space_left()
    return _memory_to_search(None if left is None else left + (resident_bytes() or 0), int(time.monotonic()))


@lru_cache(maxsize=1)
def _memory_to_search(allowed_by_ulimit: int | None, _second: int) -> int | None:
    """Measure at most once a second, as `_memory_to_check` does."""
    return _compute_share(allowed_by_ulimit)


def default_memory_to_check() -> int | None:
    """Return the limit on the whole process's resident memory while it checks a history.

    The history may be loaded already, so this is the resident memory plus a share of what is still free.
    """
    return _memory_to_check(int(time.monotonic()))


@lru_cache(maxsize=1)
def _memory_to_check(_second: int) -> int | None:
    """Measure the limit. `_second` is only the cache key: measuring costs as much as a small check."""
    share = _compute_share(address_space_left())
    return None if share is None else share + (resident_bytes() or 0)


def _compute_share(allowed_by_ulimit: int | None) -> int | None:
    """Return `SHARE_OF_MEMORY` of the least of these bytes and those free in the system and in each group."""
    available = (_free_in_system(), allowed_by_ulimit, *_free_in_groups())
    known = [free for free in available if free is not None]
    return int(min(known) * SHARE_OF_MEMORY) if known else None


def default_workers() -> int:
    """Return the number of cores that this process may use, capped by its control group's CPU quota."""
    return max(1, min([_usable_cores(), *_quotas()]))


def _usable_cores() -> int:
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def _free_in_system() -> int | None:
    for line in _read(Path("/proc/meminfo")).splitlines():
        if line.startswith("MemAvailable:"):
            return int(line.split()[1]) * 1024
    for name in ("SC_AVPHYS_PAGES", "SC_PHYS_PAGES"):  # macOS has only the second, all physical memory
        with suppress(ValueError, OSError, AttributeError):
            return os.sysconf(name) * os.sysconf("SC_PAGE_SIZE")
    return None


def _free_in_groups() -> Iterator[int | None]:
    for group in _groups("memory"):
        limit = _read_number(group / "memory.max") or _read_number(group / "memory.limit_in_bytes")
        if limit is not None and limit < _UNLIMITED:
            used = (
                _read_number(group / "memory.current") or _read_number(group / "memory.usage_in_bytes") or 0
            )
            yield max(0, limit - used + _reclaimable(group))


def _reclaimable(group: Path) -> int:
    """Return the size of the inactive page cache, which counts as used but can be reclaimed."""
    for line in _read(group / "memory.stat").splitlines():
        name, _, size = line.partition(" ")
        if name in ("inactive_file", "total_inactive_file"):
            return int(size)
    return 0


def _quotas() -> Iterator[int]:
    """Yield the CPU quota of each control group that has one, in cores and rounded up."""
    for group in _groups("cpu"):
        quota, _, period = _read(group / "cpu.max").strip().partition(" ")
        if not quota:
            quota, period = (_read(group / f"cpu.cfs_{what}_us").strip() for what in ("quota", "period"))
        if quota.isdigit() and period.isdigit() and int(period):
            yield max(1, math.ceil(int(quota) / int(period)))


def _groups(controller: str) -> Iterator[Path]:
    """The control groups of this process, from its own to the root: each of them limits it."""
    root = Path("/sys/fs/cgroup")
    for line in _read(Path("/proc/self/cgroup")).splitlines():
        # "4:cpu,cpuacct:/docker/1f" in version 1, and "0::/docker/1f" for all controllers in version 2
        _, controllers, path = line.split(":", 2)
        if controllers and controller not in controllers.split(","):
            continue
        mount = root / controller if controllers else root
        innermost = mount / path.lstrip("/")
        yield from (
            group for group in (innermost, *innermost.parents) if group == mount or mount in group.parents
        )


def _read_number(file: Path) -> int | None:
    text = _read(file).strip()
    return int(text) if text.isdigit() else None


def _read(file: Path) -> str:
    try:
        return file.read_text()
    except OSError:  # no such file on this system, or no permission
        return ""


_GC_THRESHOLD: Final = 20_000
"""Allocations between two collections of the youngest generation."""
_GC_SECOND_THRESHOLD: Final = 40
"""Collections of the youngest generation between two of the next. It is high because nearly all objects that
survive one collection stay to the end of the search."""


@contextmanager
def collect_garbage_rarely() -> Iterator[None]:
    """Raise the collector's threshold within the block: a search makes many objects, but few cycles."""
    thresholds = gc.get_threshold()
    if not 0 < thresholds[0] < _GC_THRESHOLD:  # it is off, or was raised by the user or by another search
        yield
        return
    try:
        gc.set_threshold(_GC_THRESHOLD, _GC_SECOND_THRESHOLD, *thresholds[2:])
        yield
    finally:
        gc.set_threshold(*thresholds)


class EarlierSearches:
    """A finished search is part of a cycle, and the collector does not see how much of the engine's memory
    that holds. It would count against the memory limit of the next search."""

    _MIN_SHARE: Final = 1 / 16
    """Of the process. A collection takes time in proportion to that, so it is not worth it for less."""

    def __init__(self) -> None:
        self.bytes = 0
        """Their states since the last collection here."""

    def free(self) -> None:
        if self.bytes and self.bytes > self._MIN_SHARE * (resident_bytes() or 0):
            gc.collect()
            self.bytes = 0


earlier_searches: Final = EarlierSearches()


@contextmanager
def skip_final_collection() -> Iterator[None]:
    """Run the last work of a process, and let its exit free the objects in cycles, which is faster."""
    with collect_garbage_rarely():
        try:
            yield
        finally:
            gc.freeze()


@contextmanager
def exempt_from_collection() -> Iterator[None]:
    """Run a block of imports, and then hide all objects from the garbage collector.

    They live as long as the process, but would be traversed in every full collection, and again at exit.
    """
    was_enabled = gc.isenabled()
    try:
        gc.disable()
        yield
        gc.freeze()
    finally:
        if was_enabled:
            gc.enable()
