"""A machine in virtual time for real servers, as `record --simulate` runs them.

It gets its network address, its initial files and one or more programs first. `start` then runs those
programs, at first and after each crash.

Commands and files name the working directory by a path that is common to all machines. Without namespaces,
each machine's directory has a path of its own, which replaces the common one on the way in, and back.
"""

import os
from collections.abc import Mapping
from typing import Final, NamedTuple

from dscheck.harness.relocation import replace_paths
from dscheck.simulation.machines.launcher import PROJECT_FOLDER, WORKING_FOLDER, Connection, FolderChanges
from dscheck.simulation.machines.machine import Turn
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedMachine

User = tuple[int, int]
"""The ids of a user and a group."""
_NEED_MANUAL_REPAIR: Final = ("redis-server", "valkey-server")
"""These do not start if their log ends in zeros, until `redis-check-aof --fix` has cut them off. A failure
for that reason would hide all others, so a power loss leaves no such zeros on their machines."""


class Entry(NamedTuple):
    """A file, a folder or a symbolic link."""

    mode: int
    """The type and the permissions, as in `st_mode`."""
    content: bytes
    """The data of a file, or the target of a link."""


Entries = Mapping[str, Entry]
"""Files, folders and links, by paths such as `./data/log`."""


def replace_path(content: bytes, old: str, new: str) -> bytes:
    """Replace a path in a text file or in the target of a link.

    A file with a zero byte counts as binary and is kept, since a path of another length would shift its
    content.
    """
    return content if b"\0" in content else content.replace(os.fsencode(old), os.fsencode(new))


class ServerMachine(SupervisedMachine):
    """A machine whose input and output are TCP and UDP segments, and not lines.

    Both output streams of its programs go to the node's log.
    """

    def __init__(self, program: Program, connection: Connection, configuration: object) -> None:
        super().__init__(program, connection, configuration)
        self._programs: list[tuple[Program, User | None]] = []
        """What `start` runs: each command with its user, or with None to keep the default user."""
        self._is_running = False
        """Whether it was started, and has not been killed since."""
        self.own_folder = f"{self._folder}/{WORKING_FOLDER}"
        """The path at which its programs see their working directory."""
        self._own_project = f"{self._folder}/{PROJECT_FOLDER}"
        self._real_project = ""

    def join_network(self, address: bytes) -> None:
        """Give it an IPv4 address, of four bytes. Call this before the first start."""
        self._request("connect a node to the network", ("join_network", (address,)))

    def create_project(self, real: str) -> None:
        """Let its programs start in their own version of a folder. Call this before the first start."""
        self._real_project = replace_paths(real, self.aliases)
        self._request("create a node's project folder", ("create_project", (self._real_project,)))

    def finish(self) -> None:
        super().finish()
        if self._real_project:
            moves = {self._own_project: self._real_project}
            self.host_files = [
                file._replace(path=replace_paths(file.path, moves)) for file in self.host_files
            ]

    def write_files(self, entries: Entries, owner: User | None) -> None:
        """Create or replace entries of the working directory. A folder must come before its content."""
        plain = {
            name: (mode, replace_path(content, self.common_folder, self.own_folder))
            for name, (mode, content) in entries.items()
        }
        self._request("copy a node's files", ("write_files", (plain, owner)))

    def read_files(self) -> dict[str, bytes]:
        files = super().read_files()
        return {name: replace_path(data, self.own_folder, self.common_folder) for name, data in files.items()}

    def take_changes(self) -> FolderChanges:
        """Return the changes of the working directory since the last call, or since `forget_changes`."""
        changes: FolderChanges = self._request("read a node's files", ("take_changes", ()))
        return changes

    def forget_changes(self) -> None:
        self._request("read a node's files", ("refresh", ()))

    def sync_disk(self) -> None:
        """Make all its files durable, so that no power loss takes them."""
        self._request("sync a node's files", ("sync_disk", ()))

    def add_program(self, program: Program, user: User | None) -> None:
        """Let each start include a program. If the machine is running, the program starts now."""
        self._programs.append((program, user))
        if self._is_running:
            self._execute_as(program, user, "add_program")

    def add_command(self, program: Program, user: User | None, number: int) -> None:
        """Start a process on the running machine. The log reports its output and its end under `number`."""
        self._execute_as(program, user, "add_command", number)

    def count_programs(self) -> int:
        return len(self._programs)

    def replace_programs(self, program: Program, user: User | None) -> None:
        """Let each later start run only this program."""
        self._programs = [(program, user)]

    def send_signal(self, number: int) -> None:
        """Signal the first process of each program. It handles the signal in the next turn."""
        self._request("signal a node", ("signal_programs", (number,)))

    def kill(self) -> None:
        self._is_running = False
        super().kill()

    def lose_power(self, seed: int) -> int:
        self._is_running = False
        return super().lose_power(seed)

    def start(self, seed: int) -> None:
        first, *others = self._programs
        names = (os.path.basename(program.command[0]) for program, _ in self._programs)
        loses_appended_data = not any(name in _NEED_MANUAL_REPAIR for name in names)
        self._execute_as(*first, "start", seed, loses_appended_data)
        for other in others:
            self._execute_as(*other, "add_program")
        self._is_running = True

    def run_kernel(self, now: int, data: bytes) -> Turn:
        """Handle segments without running any program, as a kernel does for one that is paused or dead."""
        return self.run(now, -1, data)

    def _execute_as(self, program: Program, user: User | None, method: str, *arguments: object) -> None:
        self._request("choose a node's user", ("set_user", (user,)))
        variables = {name: self._use_own_folder(value) for name, value in program.environment.items()}
        command = tuple(map(self._use_own_folder, program.command))
        self._execute(Program(command, variables), method, *arguments)

    def _use_own_folder(self, text: str) -> str:
        return text.replace(self.common_folder, self.own_folder).replace(
            self.common_project, self._own_project
        )

    def _note_unread_files(self, reasons: Mapping[str, str]) -> None:
        """Do nothing. The base class would name the files that it could not copy out of the machine.

        The files of most servers are too large for that, which is not worth a remark.
        """
