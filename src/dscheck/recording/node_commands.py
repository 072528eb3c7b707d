"""The commands that operations run on a node in real time. They count as processes of the node's server."""

import os
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from enum import Enum
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple, Protocol

from dscheck.common.errors import DscheckError

_REDIRECT: Final = 'exec "$@" > "$0/output" 2> "$0/errors"'


class CommandResult(NamedTuple):
    status: int
    """Minus the signal's number, if a signal ended it."""
    output: bytes
    error_output: bytes


class Unfinished(Enum):
    """Why a command has no result."""

    NODE_DOWN = "its node is down"
    INTERRUPTED = "its node was stopped while it ran"


class Command(Protocol):
    """The parts of `Server` that run one command."""

    @property
    def processes(self) -> list[int]: ...

    @property
    def _has_ended(self) -> bool: ...

    def _run_to_end(self, on_start: Callable[[], None]) -> int | None: ...

    def kill(self) -> None: ...


class NodeCommands:
    """The commands of one node. A command is kept until its last process has ended."""

    def __init__(self) -> None:
        self._commands: list[Command] = []
        self._changed = threading.Condition(threading.Lock())
        """This lock is held while a command starts, so that no fault misses that command."""
        self._is_up, self._pauses, self._kills = False, 0, 0
        self._owner = os.getpid()

    def run(
        self, words: Sequence[str], create: Callable[[list[str]], Command], user: int, temporary: str
    ) -> CommandResult | Unfinished:
        """Run a command to its end. `create` describes it, and `user` is the id of its user, or -1.

        `temporary` is a folder in which it may write.
        """
        if os.getpid() != self._owner:
            raise DscheckError("no fault would reach the commands of another process: remove `--processes`")
        with TemporaryDirectory(prefix="dscheck-", dir=temporary) as folder:
            os.chown(folder, user, -1)
            command = create(["/bin/sh", "-c", _REDIRECT, folder, *words])
            with self._starting() as end_start:
                if not self._is_up:
                    return Unfinished.NODE_DOWN
                self._commands = [*(other for other in self._commands if not other._has_ended), command]
                kills = self._kills
                status = command._run_to_end(end_start)
            if status is None or self._kills != kills:
                return Unfinished.INTERRUPTED
            return CommandResult(status, *(Path(folder, name).read_bytes() for name in ("output", "errors")))

    @contextmanager
    def _starting(self) -> Iterator[Callable[[], None]]:
        """Wait for the end of a pause, and hold back further faults until the yielded function is called."""
        with ExitStack() as stack:
            stack.enter_context(self._changed)
            self._changed.wait_for(lambda: not (self._pauses and self._is_up))
            yield stack.close

    def list_processes(self) -> list[int]:
        return [process for command in self._commands for process in command.processes]

    def admit(self) -> None:
        """Let commands start, until `refuse`."""
        self._is_up = True

    def refuse(self) -> None:
        """Note that the node goes down. The commands that are running have an unknown outcome."""
        with self._changed:
            self._is_up = False
            self._kills += 1
            self._changed.notify_all()

    def kill(self) -> None:
        for command in self._commands:
            command.kill()

    @contextmanager
    def held(self) -> Iterator[None]:
        """Let new commands wait during the block."""
        with self._changed:
            self._pauses += 1
        try:
            yield
        finally:
            with self._changed:
                self._pauses -= 1
                self._changed.notify_all()
