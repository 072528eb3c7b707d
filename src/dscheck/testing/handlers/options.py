"""The options of `@interleavings`, which documents them, and their validation."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from types import ModuleType
from typing import Final, NamedTuple

from dscheck.common.account import check_strictness
from dscheck.testing.concurrency.acceptance import Acceptance
from dscheck.testing.handlers.databases.base import Database
from dscheck.testing.scheduling.schedules import Schedule

_REPLAY: Final = re.compile(r"(?:default|\d+:\d+(?: \d+:\d+)*)(?: seed (\d+))?(?: timers)?")
"""The word `timers`, which reports of release 0.9.0 have, makes no difference."""


class Replay(NamedTuple):
    """What repeats a run. Its text is the value of `replay=`.

    >>> str(Replay(((3, 1), (7, 2)), seed=0)), str(Replay((), seed=4))
    ('3:1 7:2', 'default seed 4')
    """

    schedule: Schedule
    seed: int

    def __str__(self) -> str:
        text = " ".join(f"{index}:{option}" for index, option in self.schedule) or "default"
        return f"{text} seed {self.seed}" if self.seed else text


@dataclass(frozen=True)
class InterleavingOptions:
    databases: Sequence[Database]
    crash: bool
    lose_replies: bool
    cancel: bool
    compare: bool
    ignore: Sequence[str]
    accept: Acceptance
    trace: Sequence[str | ModuleType]
    schedules: int | None
    preemptions: int | None
    replay: Replay | None
    allow_vacuous: bool
    strict: bool

    def __post_init__(self) -> None:
        __tracebackhide__ = True  # a URL that was given by mistake may have a password
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        if any(map(callable, self.databases)):
            raise TypeError("interleavings needs parentheses: write @interleavings() or @interleavings(db)")
        if not all(isinstance(database, Database) for database in self.databases):
            raise TypeError('interleavings takes databases: write db = database("postgres"), and pass db')
        for name, entries in (("ignore", self.ignore), ("trace", self.trace)):
            if isinstance(entries, str | ModuleType):
                raise TypeError(f"{name} must be a list: write {name}=[{entries!r}]")
        for name, count in (("schedules", self.schedules), ("preemptions", self.preemptions)):
            if count is not None and (type(count) is not int or count < 1):
                raise TypeError(f"{name} must be a positive integer, not {count!r}")
        if self.cancel and self.databases:
            raise TypeError("cancel=True is for tests without a database: use crash=True")
        if self.trace and self.databases:
            raise TypeError("trace= is for tests without a database: with one, no code is traced")
        if (self.crash or self.lose_replies) and not self.databases:
            raise TypeError("crash= and lose_replies= act on requests: pass a database, or use cancel=True")

    @property
    def has_faults(self) -> bool:
        return self.crash or self.lose_replies or self.cancel


def parse_replay(text: str) -> Replay:
    if not (match := _REPLAY.fullmatch(str(text))):
        raise TypeError(f'replay must be copied from a report, as in replay="3:1 7:2", and not be {text!r}')
    schedule = tuple((int(index), int(option)) for index, option in re.findall(r"\b(\d+):(\d+)", text))
    return Replay(schedule, int(match[1] or 0))
