"""A supervised machine whose working directory is a copy of the user's folder, at the path of the real one.

The copy hides the real folder, so no path leads to that. The rest of the host's files are read-only.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from threading import Event, Lock
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.harness.plan import SECOND
from dscheck.simulation.crash.contents import Content
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entries, Entry, ServerMachine
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.segments import pack_host

_MAX_TURN: Final = SECOND


class FolderMachine(ServerMachine):
    _content: Content

    def load(self, folder: Folder, entries: Entries) -> None:
        """Fill the working directory. The entries that equal those of the real folder keep their times."""
        self._content = folder.entries.update({**dict.fromkeys(folder.names), **entries})
        self.write_files(self._content, None)
        unchanged = (name for name, entry in entries.items() if folder.entries.get(name) == entry)
        times = {name: folder.times[name] for name in unchanged}
        self._request(f"mount a copy of {folder.path}", ("move_working_folder", (str(folder.path), times)))

    def watch(self) -> None:
        """Prepare `read_folder`, and end a turn after each output. Call it after `start`."""
        self.forget_changes()
        self._request("watch a command", ("watch_stdout", ()))

    def read_folder(self, written: Collection[str]) -> Content:
        """Return the present content. `written` has the files that were changed since the last call."""
        names = [f"./{name}" for name in (*written, *self.list_mapped_files())]
        changed, removed = self._request("read a command's files", ("take_changes", (names,)))
        changes: dict[str, Entry | None] = {name.removeprefix("./"): None for name in removed}
        for name, (mode, content, _) in changed.items():
            if name != ".":
                changes[name.removeprefix("./")] = Entry(mode, content)
        self._content = self._content.update(changes)
        return self._content

    def describe_unsynced(self) -> Any:
        """Return what `power_losses.Unsynced.parse` reads."""
        description = self._request("list a command's unsynced changes", ("describe_unsynced", ()))
        self._fetch_caveats()
        return description

    def describe_last_sync(self) -> tuple[str, str]:
        """Return its call and its path."""
        call, path = self._request("watch a command", ("describe_last_sync", ()))
        return call, path

    def list_mapped_files(self) -> list[str]:
        return list(self._request("watch a command", ("list_mapped_files", ())))

    def has_threads(self) -> bool:
        return bool(self._request("watch a command", ("has_threads", ())))

    def fill_disk(self, *, has_last_block: bool) -> None:
        self._request("fill the disk", ("fill_disk", (has_last_block,)))


class FolderHost(ServerHost):
    """Starts programs on copies of a folder, from any thread. `timeout` is in simulated seconds."""

    def __init__(self, original: Folder, timeout: float) -> None:
        super().__init__()
        self.original, self.timeout = original, timeout
        self.is_cancelled = Event()
        """While it is set, each run ends after its present turn."""
        self._lock = Lock()
        if Path(self.working_folder).is_relative_to(original.path):
            self.close()
            raise DscheckError(f"{original.path} is too general; name a folder that only the command uses")

    @contextmanager
    def start(
        self,
        program: Program,
        entries: Entries,
        variables: Mapping[str, str] | None = None,
        outside: Entries | None = None,
        seed: int = 0,
    ) -> Iterator[FolderMachine]:
        """Start a program with further variables. `outside` has files for the machine's /tmp."""
        with self._lock:
            machine = self.create_machine_for(program, FolderMachine)
        with closing(machine):
            machine.join_network(pack_host(1))  # only a server's supervisor sends notices
            if outside:
                machine.write_files({f"../{name}": entry for name, entry in outside.items()}, None)
            machine.load(self.original, entries)
            machine.add_program(
                replace(program, environment={**program.environment, **(variables or {})}), None
            )
            machine.start(seed)
            yield machine

    def take_turns(self, machine: FolderMachine, *, stop_at_output: bool) -> Iterator[Turn]:
        """Run a program until it exits. If it hangs instead, the last turn has no exit status."""
        now = 0
        while now <= self.timeout * SECOND and not self.is_cancelled.is_set():
            turn = machine.run(now, now + _MAX_TURN, stop_at_output=stop_at_output)
            yield turn
            if turn.exit_status is not None or turn.wake_time is None:
                return
            now = max(turn.time, turn.wake_time)
