"""Runs the command, and stops it at each point.

    operation            points
    1  openat a.tmp      after 1
    2  write a.tmp       after 2
    3  fsync a.tmp       before 3, when nothing is durable yet; after 3
    4  print "saved"     after 4
    5  exit 0            after 5

Every run has the same seed, so the points of one are those of the next.
"""

import os
from collections.abc import Iterator
from enum import Enum, auto
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_size, shorten
from dscheck.simulation.crash.contents import NO_CHANGES, Changes, Content
from dscheck.simulation.crash.machine import MAX_BYTES, FolderHost, FolderMachine
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.servers.segments import Kind, decode_segments

RENAMES: Final = ("rename", "renameat", "renameat2")
DELETIONS: Final = ("unlink", "unlinkat", "rmdir")
LINKS: Final = ("link", "linkat")
MODE_CHANGES: Final = ("chmod", "fchmod", "fchmodat")
OPENINGS: Final = ("open", "openat", "creat")
_SHOWN_OUTPUT: Final = 50
_STDOUT_PREFIX: Final = b"\0stdout\0"
"""This prefix marks the chunks of the log that were written to standard output."""


class Effect(Enum):
    CHANGE = auto()
    SYNC = auto()
    OUTPUT = auto()
    EXIT = auto()
    ERROR = auto()
    """A call has failed, or was cut short, because the disk is full or broken."""


class Operation(NamedTuple):
    effect: Effect
    call: str
    paths: tuple[str, ...] = ()
    """They are relative to the folder, if they are in it."""
    remark: str = ""

    def __str__(self) -> str:
        return " ".join(filter(None, [self.call, " -> ".join(self.paths), self.remark]))


class Point(NamedTuple):
    operation: int
    """Its index."""
    is_before: bool = False


class State(NamedTuple):
    """What the check gets to see."""

    entries: Content
    output: bytes = b""
    """The command's standard output."""
    exit_status: int | None = None
    home: Changes = NO_CHANGES
    """What it has changed in its private home folder."""


class Run:
    """One run of the command, on a machine on which it has just been started."""

    def __init__(self, host: FolderHost, machine: FolderMachine) -> None:
        self._host, self.machine = host, machine
        self.operations: list[Operation] = []
        self.points: list[Point] = []
        self.exit_status: int | None = None
        """As in a shell, 128 plus its number stands for a signal."""
        self.has_short_write = False
        self.fallible_syncs: dict[int, int] = {}
        """The number of each sync that has data to write, by the index of the point before it."""
        self.log = bytearray()
        """What it has printed to both streams."""
        self._output = bytearray()
        self._written: set[str] = set()
        self._syncs: list[tuple[bytes, int]] = []
        """The data of the notice, and the operation, of each sync that has not ended."""
        self._fallible_count = 0
        self._exists: dict[str, bool] = {}
        """Whether each name exists that the command has created or removed."""
        machine.watch()

    @property
    def outside_files(self) -> list[str]:
        """The files in the machine's temporary folders that it has written, and not removed."""
        return [name for name, exists in self._exists.items() if exists and os.path.isabs(name)]

    def advance(self) -> Iterator[int]:
        """Run the command to its end. Yield the index of each point, while the command is stopped there."""
        for turn in self._host.take_turns(self.machine, stop_at_output=True):
            known = len(self.points)
            self._read_turn(turn)
            yield from range(known, len(self.points))

    def finish(self) -> State:
        for _ in self.advance():
            pass
        return self.read_state()

    def read_state(self) -> State:
        entries = self.machine.read_folder(self._written)
        self._written.clear()
        return State(entries, bytes(self._output), self.exit_status, self.machine.read_home())

    def read_state_after_reboot(self) -> State:
        """Return the state once the page cache is empty. Only what a failed sync had to write is lost."""
        self.machine.kill()
        self._written.update(path for one in self.operations for path in one.paths)
        self._written.update(self.machine.read_folder(()).changes)
        return self.read_state()

    def _read_turn(self, turn: Turn) -> None:
        for _, data in turn.log:
            self.log += data.removeprefix(_STDOUT_PREFIX)
            if data.startswith(_STDOUT_PREFIX) and data != _STDOUT_PREFIX:
                self._add_output(data.removeprefix(_STDOUT_PREFIX))
        if len(self.log) > MAX_BYTES:
            raise DscheckError(f"the command prints more than {format_size(MAX_BYTES)}; make it print less")
        segments = list(decode_segments(b"".join(chunk.data for chunk in turn.output)))
        is_full = bool(turn.disk_error) and not any(segment.kind is Kind.SYNC for segment in segments)
        if is_full:
            self._add(Operation(Effect.ERROR, "", remark=turn.disk_error))
        for segment in segments:
            if segment.kind is Kind.CHANGE:
                call, *paths = map(os.fsdecode, segment.data.split(b"\0"))
                if is_full:
                    self.has_short_write = True
                    self._written.update(paths)
                else:
                    self._add_change(call, tuple(paths))
            elif segment.kind is Kind.SYNC:
                self._begin_sync(segment.data, turn.disk_error)
            elif segment.kind is Kind.SYNCED:
                self._end_sync(segment.data)
        if turn.exit_status is not None:
            self.exit_status = turn.exit_status if turn.exit_status >= 0 else 128 - turn.exit_status
            self._add(Operation(Effect.EXIT, "exit", remark=str(self.exit_status)))

    def _add(self, operation: Operation, *, is_before: bool = False) -> None:
        self.points.append(Point(len(self.operations), is_before))
        self.operations.append(operation)

    def _add_output(self, data: bytes) -> None:
        """Consecutive writes are one operation, with a point after each."""
        self._output += data
        if self.operations and self.operations[-1].effect is Effect.OUTPUT:
            self.points.append(Point(len(self.operations) - 1))
        else:
            text = shorten(data.decode(errors="replace").strip(), _SHOWN_OUTPUT)
            self._add(Operation(Effect.OUTPUT, "print", remark=repr(text)))

    def _add_change(self, call: str, paths: tuple[str, ...]) -> None:
        is_outside = os.path.isabs(paths[-1])
        remark = ""
        if call in OPENINGS:
            existed = self._exists.get(paths[0], paths[0] in self._host.original.names)
            remark = "(truncates)" if existed else "(creates)"
        if call in (*RENAMES, *DELETIONS):
            self._exists[paths[0]] = False
        if call not in DELETIONS:
            self._exists[paths[-1]] = True
        if not is_outside:
            self._written.update(paths)
            self._add(Operation(Effect.CHANGE, call, paths, remark))

    def _begin_sync(self, data: bytes, error: str) -> None:
        self._syncs.append((data, len(self.operations)))
        count = self.machine.count_fallible_syncs()
        if count > self._fallible_count:
            self.fallible_syncs[len(self.points)], self._fallible_count = count, count
        call, path = self.machine.describe_last_sync()
        paths = () if call in ("sync", "msync") else (path or ".",)
        operation = Operation(Effect.SYNC, call, paths, _remark_on_sync(call))
        self._add(Operation(Effect.ERROR, "", remark=error) if error else operation, is_before=True)

    def _end_sync(self, data: bytes) -> None:
        """Another thread may have renamed the file meanwhile. The oldest sync is then taken to have ended."""
        index = next((index for index, (name, _) in enumerate(self._syncs) if name == data), 0)
        _, operation = self._syncs.pop(index)
        self.points.append(Point(operation))


def _remark_on_sync(call: str) -> str:
    return "(waits for the disk)" if "write" in call else ""
