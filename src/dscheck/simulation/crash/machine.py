"""A supervised machine whose working directory is its own version of the user's folder, at the same path.

That version hides the real folder, so no path leads to that. The machine has a private home folder, and the
rest of the host's files are read-only.

A small folder is copied whole. A large one is the lower layer of an overlay mount, and only the *copied*
entries are written to the upper layer. A program would notice if the kernel had to copy an entry up: a file
gets another inode, and a folder cannot be renamed. So a run that has touched an entry of the lower layer is
discarded, and repeated with that entry copied beforehand; see `list_uncopied`.
"""

import errno
import os
import stat
from collections.abc import Collection, Iterator, Mapping, Set
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path, PurePosixPath
from threading import Event, Lock
from time import time_ns
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_size
from dscheck.common.limits import Budget, LimitReached, Limits
from dscheck.harness.plan import SECOND
from dscheck.simulation.crash.contents import NO_CHANGES, Changes, Content
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.machines.launcher import START_SECONDS, EntryChanges, FolderChanges
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.restrictions import FailedCall
from dscheck.simulation.machines.server import Entries, Entry, ServerMachine
from dscheck.simulation.machines.supervised import SupervisorError
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.segments import pack_host

MAX_BYTES: Final = 256 << 20
"""The limit on the files that a program changes, and on those that it adds. They are kept in memory."""
_SMALL_ENTRIES: Final = 50
_SMALL_BYTES: Final = 1 << 20
"""Up to these sizes, a copy costs about as little as an overlay."""
_XDG_VARIABLES: Final = ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME")
_BLOCK: Final = 4096
_MAX_TURN: Final = SECOND
_OUT_OF_SPACE: Final = FailedCall("write", errno.ENOSPC)


class TooLargeError(DscheckError):
    def __init__(self) -> None:
        super().__init__(
            f"the command or its check changes more than {format_size(MAX_BYTES)} of files in the folder, or "
            "1 GiB outside it, and a crash test keeps those in memory; use a smaller input. "
            "A file counts in full once it is opened for writing, moved or deleted"
        )


class FolderMachine(ServerMachine):
    _content: Content
    _copied: Set[str] | None
    """The entries that were copied, with all below them. None if the folder is a whole copy."""
    _loaded_names: Set[str]
    """The entries that `load` has written or removed."""
    _own_names: set[str]
    """The entries of the copy, or of the upper layer."""

    def load(self, content: Content, copied: Set[str] | None) -> None:
        """Mount the working directory. The entries that equal those of the real folder keep their times."""
        folder, self._content, self._copied, self._own_names = content.original, content, copied, set()
        if copied is None:
            removed, names, lower_file = [], set(content), None
        else:
            names = {name for top in copied for name in content.list_within(top)}
            names.update(*[folder.hard_links.get(name, ()) for name in names])
            removed = [*copied, *names, *folder.special_files]
            names.update(content.changes)
            lower_file = next(name for name, one in folder.names.items() if not stat.S_ISDIR(one.st_mode))
        self._loaded_names, links = names, _find_links(content, names)
        changes = {name: content.get(name) for name in names if name not in links}
        capacity = MAX_BYTES + sum(len(entry.content) + _BLOCK for entry in changes.values() if entry)
        action = f"mount a copy of {folder.path}"
        self._request(action, ("mount_folder", (str(folder.path), capacity, lower_file)))
        times = _list_times(content, [*removed, *names])
        unchanged = (name for name in changes if name in folder.names and name not in content.changes)
        sparse = {name: parts for name in unchanged if (parts := folder.list_data(name)) is not None}
        self._request(action, ("fill_folder", (removed, _to_plain(changes), sparse, links, times)))

    def load_home(self, changes: Changes) -> None:
        """Create the private home, unless the user's is in the tested folder. Call it after `load`."""
        real_home = os.path.expanduser("~")
        if Path(real_home).resolve().is_relative_to(self._content.original.path):
            self.has_own_home = False
        else:
            self._home = self._request("create a home folder", ("fill_home", (real_home, _to_plain(changes))))

    def redirect_to_home(self, environment: Mapping[str, str]) -> dict[str, str]:
        """Return the variables, with those for settings and data pointing into the private home."""
        result, real_home = dict(environment), os.path.expanduser("~")
        for name in result.keys() & _XDG_VARIABLES:
            if self._home and Path(result[name]).is_relative_to(real_home):
                result[name] = str(self._home / Path(result[name]).relative_to(real_home))
        return result

    def watch(self) -> None:
        """End a turn after each output. Call it after `start`."""
        self._request("watch a command", ("watch_stdout", ()))

    def read_folder(self, written: Collection[str]) -> Content:
        """Return the present content. `written` has the files that were changed since the last call."""
        names = [f"./{name}" for name in (*written, *self.list_mapped_files())]
        changes = _from_plain(self._request("read a command's files", ("read_folder", (names,))))
        self._own_names.update(changes)
        self._own_names -= {name for name, entry in changes.items() if entry is None}
        # The first reply has all of the machine's own entries, so it does not name those that are gone.
        candidates = [*self._list_hidden(), *self._content.changes]
        gone = dict.fromkeys(name for name in candidates if name not in self._own_names)
        self._content = self._content.update({**gone, **changes})
        return self._content

    def _list_hidden(self) -> Collection[str]:
        """Return the entries of the real folder that the machine does not see, but at most a copy of."""
        folder = self._content.original
        if self._copied is None:
            return folder.names
        hiding = self._request("read a command's files", ("list_hiding", ()))
        return [name for top in hiding for name in folder.list_within(top)]

    def list_uncopied(self) -> set[str]:
        """Return the entries that were not copied, and that its program has changed or tried to move."""
        if self._copied is None:
            return set()
        folder = self._content.original
        files = {name for name in self._list_hidden() if not stat.S_ISDIR(folder.names[name].st_mode)}
        unmovable = set(self._request("watch a command", ("list_unmovable_folders", ())))
        return (files - self._loaded_names) | (unmovable - self._copied)

    def read_home(self) -> Changes:
        """Return how the private home differs from a new one."""
        return _from_plain(self._request("read a command's files", ("read_home", ()))) if self._home else {}

    def is_in_home(self, path: str) -> bool:
        return self._home is not None and PurePosixPath(path).is_relative_to(self._home)

    def describe_unsynced(self) -> Any:
        """Return what `power_losses.Unsynced.parse` reads."""
        description = self._request("list a command's unsynced changes", ("describe_unsynced", ()))
        self._fetch_caveats()
        return description

    def observe_files(self) -> None:
        """At a point that is skipped, keep the versions of files that a later power loss can leave."""
        self._request("list a command's unsynced changes", ("observe_files", ()))

    def describe_last_sync(self) -> tuple[str, str]:
        """Return its call and its path."""
        call, path = self._request("watch a command", ("describe_last_sync", ()))
        return call, path

    def list_mapped_files(self) -> list[str]:
        return list(self._request("watch a command", ("list_mapped_files", ())))

    def list_host_files(self) -> set[str]:
        """Return the files outside its own folders that its program has read since the last call."""
        return {path for _, path in self._request("watch a command", ("take_host_files", ()))}

    def has_threads(self) -> bool:
        return bool(self._request("watch a command", ("has_threads", ())))

    def watch_stores(self, names: Collection[str]) -> None:
        self._request("watch a command", ("watch_stores", (sorted(names),)))

    def has_missed_stores(self) -> bool:
        return bool(self._request("watch a command", ("has_missed_stores", ())))

    def count_fallible_syncs(self) -> int:
        return int(self._request("watch a command", ("count_fallible_syncs", ())))

    def fail_sync(self, number: int) -> None:
        self._request("make a sync fail", ("fail_sync", (number,)))

    def fill_disk(self, *, has_last_block: bool) -> None:
        self._request("fill the disk", ("fill_disk", (has_last_block,)))

    def _decode(self, action: str, reply: bytes) -> Any:
        try:
            return super()._decode(action, reply)
        except SupervisorError as error:
            if error.failure == _OUT_OF_SPACE:
                raise TooLargeError from None
            raise


def _find_links(content: Content, names: Set[str]) -> dict[str, str]:
    """Return the first name of its file for each further one. A changed entry is a file of its own."""
    hard_links, links, first_names = content.original.hard_links, {}, dict[str, str]()
    for name in sorted(name for name in names - content.changes.keys() if name in hard_links):
        first = first_names.setdefault(hard_links[name][0], name)
        if first != name:
            links[name] = first
    return links


def _list_times(content: Content, touched: Collection[str]) -> dict[str, int]:
    """Return the modification time of each of these entries, and of the folders above them."""
    names = {*touched, *(str(parent) for name in touched for parent in PurePosixPath(name).parents)}
    times = dict.fromkeys([".", *filter(content.__contains__, names)], START_SECONDS * SECOND)
    for name in times.keys() - content.changes.keys() - {"."}:
        times[name] = content.original.names[name].st_mtime_ns
    return times


def _to_plain(changes: Changes) -> EntryChanges:
    """`marshal` encodes no named tuple."""
    return {name: (entry.mode, entry.content) if entry else None for name, entry in changes.items()}


def _from_plain(reply: FolderChanges) -> Changes:
    changed, removed = reply
    changes: dict[str, Entry | None] = dict.fromkeys(removed)
    changes |= {name: Entry(mode, content) for name, (mode, content, _) in changed.items() if name != "."}
    return {name.removeprefix("./"): entry for name, entry in changes.items()}


class FolderHost(ServerHost):
    """Starts programs on versions of a folder, from any thread. `timeout` is in simulated seconds."""

    def __init__(self, original: Folder, timeout: float, budget: Budget | None = None) -> None:
        super().__init__()
        self.original, self.timeout = original, timeout
        self.initial = Content(original)
        self._budget = budget or Budget(Limits())
        self.is_cancelled = Event()
        """While it is set, each run ends after its present turn."""
        self.copied: frozenset[str] = frozenset()
        """The entries that the command changes. On an overlay, they are copied before each of its runs."""
        self.watched_mappings: frozenset[str] = frozenset()
        """The files whose stores through a shared mapping are operations of the command."""
        self.start_time = time_ns()
        self._read_files: set[str] = set()
        self._lock = Lock()
        try:
            if Path(self.working_folder).is_relative_to(original.path):
                raise DscheckError(
                    f"{original.path} is too general; name a folder that only the command uses"
                )
            self.has_overlay = self._choose_overlay()
        except BaseException:
            self.close()
            raise

    def _choose_overlay(self) -> bool:
        folder = self.original
        if len(folder.names) <= _SMALL_ENTRIES and folder.size <= _SMALL_BYTES:
            return False
        obstacle = self._find_overlay_obstacle()
        if obstacle and folder.size > MAX_BYTES:
            raise DscheckError(
                f"{folder.path} has {format_size(folder.size)}, and each check needs a copy of it, because "
                f"{obstacle}; use a folder with at most {format_size(MAX_BYTES)}"
            )
        return not obstacle

    def _find_overlay_obstacle(self) -> str:
        """Return why an overlay would not show the folder as a copy does; empty if it would."""
        folder, own = self.original, (os.geteuid(), os.getegid())
        if all(stat.S_ISDIR(status.st_mode) for status in folder.names.values()):
            return "it has no files"
        if folder.has_mount_point():
            return "another file system is mounted in it"
        if os.geteuid() != 0 and any((one.st_uid, one.st_gid) != own for one in folder.names.values()):
            return "some of its files have another owner or group"  # a user namespace maps only one of each
        try:
            program = Program(("/bin/sh",), {"PWD": str(folder.path)})
            with closing(self.create_machine_for(program, FolderMachine)) as machine:
                machine.load(self.initial, frozenset())
        except SupervisorError:
            return "this system mounts no overlay over it, which needs Linux 6.6"
        return ""

    @contextmanager
    def start(
        self,
        program: Program,
        content: Content,
        variables: Mapping[str, str] | None = None,
        outside: Entries | None = None,
        seed: int = 0,
        *,
        home: Changes = NO_CHANGES,
        copied: Set[str] | None = None,
    ) -> Iterator[FolderMachine]:
        """Start a program with further variables. `outside` has files for the machine's /tmp.

        `copied` is by default that of the command.
        """
        copied = self.copied if copied is None else copied
        if (
            content.original.measure({name for top in copied for name in content.list_within(top)})
            > MAX_BYTES
        ):
            raise TooLargeError
        with self._lock:
            machine = self.create_machine_for(program, FolderMachine)
        with closing(machine):
            machine.join_network(pack_host(1))  # only a server's supervisor sends notices
            if outside:
                machine.write_files({f"../{name}": entry for name, entry in outside.items()}, None)
            machine.load(content, copied if self.has_overlay and content.original is self.original else None)
            machine.load_home(home)
            environment = machine.redirect_to_home({**program.environment, **(variables or {})})
            machine.add_program(replace(program, environment=environment), None)
            if self.watched_mappings:
                machine.watch_stores(self.watched_mappings)
            machine.start(seed)
            yield machine
            read = machine.list_host_files()
            with self._lock:
                self._read_files |= read

    def list_read_files(self) -> list[str]:
        """Return the files outside the machines' own folders that the finished runs have read."""
        with self._lock:
            return list(self._read_files)

    def take_turns(self, machine: FolderMachine, *, stop_at_output: bool) -> Iterator[Turn]:
        """Run a program until it exits. If it hangs instead, the last turn has no exit status.

        Raises LimitReached when the real time of the host's budget is over.
        """
        now = 0
        while now <= self.timeout * SECOND and not self.is_cancelled.is_set():
            if self._budget.is_expired:
                raise LimitReached("time")
            turn = machine.run(now, now + _MAX_TURN, stop_at_output=stop_at_output)
            yield turn
            if turn.exit_status is not None or turn.wake_time is None:
                return
            now = max(turn.time, turn.wake_time)
