"""Tracks, across processes, whether each kind of operation has succeeded, and its last error.

A kind is the name of a function, or a label such as "read-only transaction". Here writes worked at first, but
have not recovered:

>>> attempts = Attempts()
>>> attempts.record_success(["read", "write"])
>>> attempts.begin_recovery()
>>> attempts.record_failure(["write"], "no leader")
>>> attempts.failing_since_recovery()
{'write': 'no leader'}

Clients may be forked processes, so the table is a ctypes structure of fixed size, which can be put in shared
memory.
"""

from collections.abc import Iterable, Iterator
from ctypes import Structure, c_bool, c_int64, c_wchar
from typing import Final
from zlib import crc32

_CAPACITY: Final = 128
_MAX_NAME_CHARS: Final = 100
_MAX_ERROR_CHARS: Final = 500


class _Entry(Structure):
    """What is known about one kind of operation. The entry is free if `name` is empty."""

    _fields_ = (
        ("name", c_wchar * _MAX_NAME_CHARS),
        ("successes", c_int64),
        ("failures", c_int64),
        ("all_timeouts", c_int64),
        ("stalls", c_int64),
        ("last_stall", c_int64),
        ("has_succeeded_in_recovery", c_bool),
        ("has_failed_in_recovery", c_bool),
        ("timeouts", c_int64),
        ("last_answered", c_int64),
        ("error", c_wchar * _MAX_ERROR_CHARS),
    )
    name: str
    successes: int
    failures: int
    all_timeouts: int
    """The number of calls that timed out after the first success."""
    stalls: int
    """The same, but calls that overlap count once."""
    last_stall: int
    """The time at which the last of those ended."""
    has_succeeded_in_recovery: bool
    has_failed_in_recovery: bool
    timeouts: int
    """The number of calls in the recovery phase that timed out, and began after `last_answered`."""
    last_answered: int
    """The start time of the newest call that got an answer, which may have been an error."""
    error: str


class Attempts(Structure):
    """A hash table with linear probing, keyed by kind of operation.

    It has no lock. Flags only change from false to true, so concurrent writers cannot undo each other's. A
    race may lose an update of a count, which only needs to be approximate.
    """

    _fields_ = (("_entries", _Entry * _CAPACITY), ("is_recovering", c_bool))
    is_recovering: bool

    def begin_recovery(self) -> None:
        self.is_recovering = True

    def record_success(self, names: Iterable[str]) -> None:
        for name in names:
            entry = self._find_entry(name)
            entry.successes += 1
            if self.is_recovering:
                entry.has_succeeded_in_recovery = True

    def record_failure(self, names: Iterable[str], error: str) -> None:
        """Record a definite failure or an indeterminate outcome for each of these kinds of operation."""
        for name in names:
            entry = self._find_entry(name)
            entry.error, entry.failures = error[:_MAX_ERROR_CHARS], entry.failures + 1
            if self.is_recovering:
                entry.has_failed_in_recovery = True

    def record_timeout(self, name: str, start: int, end: int, error: BaseException) -> None:
        """Count a failed call if its error is a timeout, and the system is known to handle such calls."""
        entry = self._find_entry(name)
        if entry.successes and _is_timeout(error):
            entry.all_timeouts += 1
            if start >= entry.last_stall:
                entry.stalls, entry.last_stall = entry.stalls + 1, end

    def count_frequent_timeouts(self, min_stalls: int) -> dict[str, int]:
        """Return the kinds of which a tenth of the calls timed out, at several times, with those counts.

        A busy machine may stall all clients now and then, which must not change a verdict.
        """
        return {
            entry.name: entry.all_timeouts
            for entry in self._entries
            if entry.stalls >= min_stalls and 10 * entry.all_timeouts >= entry.successes + entry.failures
        }

    def count_outcomes(self) -> dict[str, dict[str, int]]:
        return {one.name: {"ok": one.successes, "failed": one.failures} for one in self._entries if one.name}

    def record_reply(self, name: str, start: int, error: BaseException | None) -> None:
        """Record whether a call of the recovery phase, which began at `start`, was answered in time.

        Calls may end out of order. Suppose that the calls from the times 1 and 3 time out, and that the one
        from time 2 is answered before they do. Only the timeout of the call from time 3 is then counted.
        """
        entry = self._find_entry(name)
        if start < entry.last_answered:  # a later call was answered, so this one is outdated
            return
        if _is_timeout(error):
            entry.timeouts += 1
        else:
            entry.timeouts, entry.last_answered = 0, start

    def count_unanswered(self) -> dict[str, int]:
        """Return the kinds whose latest calls all timed out, each with the number of those calls."""
        return {entry.name: entry.timeouts for entry in self._entries if entry.timeouts}

    def never_succeeded(self) -> dict[str, str]:
        """Return the kinds that have only failed, each with its last error."""
        return {entry.name: entry.error for entry in self._entries if entry.failures and not entry.successes}

    def list_errors(self) -> dict[str, str]:
        """Return the last error of each kind that has had one."""
        return {entry.name: entry.error for entry in self._entries if entry.error}

    def have_all_recovered(self) -> bool:
        return all(entry.has_succeeded_in_recovery for entry in self._entries if entry.name)

    def failing_since_recovery(self) -> dict[str, str]:
        """Return the kinds that once succeeded, but only failed in the recovery phase, with the error."""
        failed = (entry for entry in self._entries if entry.successes and entry.has_failed_in_recovery)
        return {entry.name: entry.error for entry in failed if not entry.has_succeeded_in_recovery}

    def _find_entry(self, name: str) -> _Entry:
        """Find or claim the entry for a name. Once the table is full, further names are not stored."""
        name = name[:_MAX_NAME_CHARS]
        start = crc32(name.encode(errors="replace"))
        for index in range(start, start + _CAPACITY):
            entry: _Entry = self._entries[index % _CAPACITY]
            if not entry.name:
                entry.name = name
            if entry.name == name:
                return entry
        return _Entry()


def _is_timeout(error: BaseException | None) -> bool:
    return any(isinstance(cause, TimeoutError) for cause in _list_causes(error))


def _list_causes(error: BaseException | None) -> Iterator[BaseException]:
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        error = error.__cause__ or error.__context__
