"""Finds the user's source line behind a request or a wait, below the frames of drivers and ORMs."""

import asyncio
import sys
from collections.abc import Iterable
from functools import cache
from types import FrameType
from typing import Any, Final

from dscheck.common.user_frames import is_user_code
from dscheck.testing.concurrency.checking.interleaving import shorten_path
from dscheck.testing.scheduling.stack_frames import NOT_UNDER_TEST, get_package, iter_task_frames
from dscheck.testing.scheduling.threads import ScheduledThread

_DRIVERS: Final = {
    *(
        "psycopg",
        "psycopg2",
        "psycopg_pool",
        "asyncpg",
        "pymysql",
        "MySQLdb",
        "mysql",
        "aiomysql",
        "aiosqlite",
    ),
    *("redis", "valkey", "django", "asgiref", "sqlalchemy", "peewee"),
}
_SKIPPED: Final = _DRIVERS | NOT_UNDER_TEST
_MAX_COMMON_NAME: Final = 14
"""A file with so short a name, such as `models.py`, is shown with its package."""
_RUN_MODULE: Final = f"{__package__}.run"


def list_frames(thread: ScheduledThread | None, task: asyncio.Task[Any] | None) -> list[FrameType]:
    """Return the frames of a waiting task, or else those of a thread within the run, innermost first."""
    if task and not task.done() and not getattr(task.get_coro(), "cr_running", False):
        return [frame for frame in iter_task_frames(task) if frame][::-1]
    frames = []
    frame = sys._current_frames().get(thread.ident) if thread and not thread.has_ended else None
    while frame and frame.f_globals.get("__name__") != _RUN_MODULE:
        # A list with its caller's frame is a cycle. That would keep a dropped cursor, and so its lock.
        if get_package(frame) not in NOT_UNDER_TEST:
            frames.append(frame)
        frame = frame.f_back
    return frames


def locate(frames: Iterable[FrameType]) -> str:
    """Return the innermost line of the user's code, or else of an installed package that is no driver."""
    return locate_line((frame, frame.f_lineno) for frame in frames)


def list_call_sites(frames: Iterable[FrameType]) -> tuple[tuple[str, int], ...]:
    """Return the lines of the user's own code, which distinguish the callers of a shared helper."""
    lines = ((frame.f_code.co_filename, frame.f_lineno) for frame in frames)
    return tuple(line for line in lines if _is_own_file(line[0]))


@cache
def _is_own_file(file: str) -> bool:
    return "site-packages" not in file and is_user_code(file)


def locate_line(lines: Iterable[tuple[FrameType, int]]) -> str:
    places = [(frame.f_code.co_filename, line) for frame, line in lines if get_package(frame) not in _SKIPPED]
    places.sort(key=lambda place: place[0].startswith("<") or not is_user_code(place[0]))
    if not places:
        return ""
    file, line = places[0]
    *folders, name = shorten_path(file).split("/")
    return f"{folders[-1]}/{name}:{line}" if folders and len(name) <= _MAX_COMMON_NAME else f"{name}:{line}"
