"""Machines in virtual time: dscheck's side of the connection to each node's supervisor.

Each method of a machine is one request and its reply; see also docs/design/supervisor.md.

    machine.kill()    sends ("kill", ()), encoded by `marshal`
    machine.run(...)  sends a binary request for a turn
"""

import marshal
import os
import re
import socket
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, suppress
from pathlib import Path
from struct import Struct
from tempfile import gettempdir
from typing import Any, Final

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import explain_unconfined, is_confinement_off
from dscheck.common.launching.confinement import find_landlock_version
from dscheck.common.launching.scripts import build_script_command
from dscheck.harness.relocation import replace_paths
from dscheck.recording.network.host_names import HOSTS_FILE, HostNames, add_host_names
from dscheck.simulation.machines import launcher
from dscheck.simulation.machines.fixed_files import HOST_NAME, list_fixed_files, read_tables
from dscheck.simulation.machines.machine import Caveats, Chunk, Host, HostFile, Machine, Turn
from dscheck.simulation.machines.program import Program, build_home_variables
from dscheck.simulation.machines.restrictions import FailedCall, explain

_PRIVATE_FOLDERS: Final = ("/tmp", "/var/tmp", "/dev/shm")
"""An isolated machine has its own of each. The first contains the node's working directory."""
_CODE_PATTERNS: Final = (
    "*.py",
    "*.js",
    "*.mjs",
    "*.cjs",
    "*.rb",
    "*.clj",
    "*.class",
    "*.jar",
    "node_modules",
)
"""What a script may import from its own folder; see `_find_own_files`."""
_NO_CACHES: Final = {"PYTHONDONTWRITEBYTECODE": "1"}
"""For a machine without namespaces, which may be unconfined. A cache would make its first run differ."""
_ABSOLUTE_PATH: Final = re.compile(r"""/[^\s:;,"'\0]+""")
_SUPERVISOR_ENDED: Final = "its supervisor ended unexpectedly; the system may be out of memory or processes"

# The messages of a turn, as in engine/supervisor/src/turns.rs. Input or chunks follow the fixed fields.
# The first byte (`x`) is the tag 0, with which no message of `marshal` begins.
_TURN_TAG: Final = b"\0"
_TURN_REQUEST: Final = Struct("<x???BBqqq")
"""The tag, three flags that end the turn early, the `ErrorRates`, `now`, `until`, and the clock's offset."""
_TURN_REPLY: Final = Struct("<xqqq???BH")
"""The tag, the time at the end of the turn, the wake time, the exit status, three flags, two bits and a size.

The flags are those of `Turn`. The size is that of the text `Turn.disk_error`, which precedes the chunks.
"""
_HAS_CAVEATS: Final = 1
_AWAITS_WALL_CLOCK: Final = 2
_CHUNK_HEAD: Final = Struct("<?qQ")
"""Whether a `Chunk` went to standard error, its time, and its size."""
_NONE: Final = 2**63 - 1
"""Stands for None as the wake time or the exit status."""


class UnsupportedError(DscheckError):
    """The supervisor cannot run on this system. The message is the reason."""


class SupervisorError(DscheckError):
    def __init__(self, action: str, reason: str, failure: FailedCall | None = None) -> None:
        super().__init__(f"cannot {action}: {reason}")
        self.reason, self.failure = reason, failure


class SupervisedHost(Host):
    """Creates supervised machines, isolated if `isolate` is set and the kernel allows it.

    Raises UnsupportedError if programs cannot be supervised at all, and DscheckError if they cannot be
    confined.
    """

    is_virtual = True

    def __init__(self, program: Program, *, isolate: bool = True) -> None:
        if not hasattr(_engine, "Supervisor"):
            raise UnsupportedError("the supervisor needs Linux on x86-64")
        super().__init__()
        self._is_confined = not is_confinement_off()
        self._program, self.tables = program, read_tables()
        self._machines: list[SupervisedMachine] = []
        self._control, launcher_end = socket.socketpair()
        with launcher_end:
            self._launcher = subprocess.Popen(
                build_script_command(launcher.__name__, _engine.__file__),
                stdin=launcher_end.fileno(),
                stdout=subprocess.DEVNULL,
                start_new_session=True,  # Ctrl-C is for dscheck alone
            )
        self._owner = os.getpid()
        problem = self._configure(is_isolated=isolate)
        if problem and isolate:
            self.isolation_failure = problem.failure
            self._require_landlock(problem.reason)
            problem = self._configure(is_isolated=False)
        if problem:
            self.close()
            is_probe_missing = problem.failure is not None and problem.failure.call == "execve"
            raise UnsupportedError(str(problem) if is_probe_missing else problem.reason)

    def _require_landlock(self, other_reason: str) -> None:
        try:
            if self._is_confined:
                find_landlock_version()
        except OSError as error:
            self.close()
            raise DscheckError(explain_unconfined(f"{other_reason}; {error.strerror}")) from None

    def _configure(self, *, is_isolated: bool) -> SupervisorError | None:
        """Choose the folders, and try to start a program with them. Return why that failed, if it did."""
        self.is_isolated = is_isolated
        wanted = filter(os.path.isdir, _PRIVATE_FOLDERS) if is_isolated else [gettempdir()]
        self._folders = list(dict.fromkeys(map(os.path.realpath, wanted)))
        self._visible = sorted(set(_find_own_files(self._program, self._folders)))
        """The entries of the real folders that are mounted into an isolated machine's empty ones."""
        try:
            with closing(
                self._connect(Program(("/bin/sh",), {}), SupervisedMachine, self._visible)
            ) as machine:
                machine.start(0)
        except SupervisorError as error:
            return error
        self.layout_failure = machine.layout_failure
        return None

    def create_machine(self) -> Machine:
        return self._connect(self._program, SupervisedMachine, self._visible)

    @property
    def working_folder(self) -> str:
        """The path of each isolated machine's own working directory. For others, it stands for theirs."""
        return f"{self._folders[0]}/{launcher.WORKING_FOLDER}"

    @property
    def project_folder(self) -> str:
        """The same for a machine's version of the user's project folder."""
        return f"{self._folders[0]}/{launcher.PROJECT_FOLDER}"

    def is_private(self, folder: str) -> bool:
        """Return whether each machine has an empty folder of its own at this path."""
        return self.is_isolated and folder in self._folders

    def create_machine_for[M: SupervisedMachine](self, program: Program, machine_class: type[M]) -> M:
        """Return a machine for another program than the host's. It sees the files that the program names."""
        # The command may name the working directory. Each machine creates its own, so that is not mounted.
        visible = set(_find_own_files(program, self._folders)) - {self.working_folder, self.project_folder}
        return self._connect(program, machine_class, sorted({*visible, *self._visible}))

    def list_hidden_files(self, program: Program, first: Program) -> list[str]:
        """Return the existing paths that `program` names, but a machine created for `first` lacks."""
        visible = {*_find_own_files(first, self._folders), *self._visible, self.working_folder}
        return sorted(filter(os.path.exists, set(_find_own_files(program, self._folders)) - visible))

    def _connect[M: SupervisedMachine](
        self, program: Program, machine_class: type[M], visible: list[str]
    ) -> M:
        """Create a machine: pass one end of a new socket to the launcher, which forks a supervisor for it."""
        own_end, supervisor_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with supervisor_end, suppress(OSError):  # if the launcher has ended, the first request reports that
            socket.send_fds(self._control, [b"."], [supervisor_end.fileno()])
        aliases = dict(self.aliases) if self.is_isolated else {}
        writable = list(self.access.writable) if self.is_isolated or self._is_confined else None
        configuration = (os.sched_getaffinity(0), self.is_isolated, self._folders, visible, aliases, writable)
        machine = machine_class(program, launcher.Connection(own_end), configuration)
        machine.aliases, machine.is_isolated = aliases, self.is_isolated
        machine.common_folder, machine.tables = self.working_folder, self.tables
        machine.common_project = self.project_folder
        if self.logs_calls:
            machine.log_calls()
        self._machines = [*(other for other in self._machines if not other.is_closed), machine]
        return machine

    def close(self) -> None:
        if os.getpid() != self._owner:  # a forked worker shares the launcher, and must leave it running
            return
        for machine in self._machines:  # Ctrl-C may have left one open, and the launcher waits for all
            machine.close()
        with self._control, suppress(OSError):
            self._control.shutdown(socket.SHUT_RDWR)
        self._launcher.wait()


class SupervisedMachine(Machine):
    """The supervisor's reply to the `configuration` is the node's folder."""

    aliases: Mapping[str, str]
    """The aliases of the host, which apply to the machine's commands and their environments."""
    tables: Mapping[str, str]
    is_isolated: bool
    common_folder: str
    common_project: str
    """The `working_folder` and the `project_folder` of its host."""
    host_names: HostNames = ()
    """The further names that it resolves from its next start on."""
    layout_failure: FailedCall | None = None
    """See `Host`. It is known after `start`."""
    has_own_home = True
    """Whether its programs get a writable home folder instead of the user's."""
    _home: str | None = None

    def __init__(self, program: Program, connection: launcher.Connection, configuration: object) -> None:
        super().__init__()
        self._program, self._connection, self.is_closed = program, connection, False
        self._error: SupervisorError | None = None
        """The first error. The supervisor ends after it, so it is also the reason for all later ones."""
        try:
            self._folder: str = self._request("create a machine for a node", configuration)
        except BaseException:
            self.close()
            raise

    def _request(self, action: str, request: Any) -> Any:
        """Send a request, and return its result. `action` continues "cannot" in an error."""
        return self._decode(action, self._exchange(marshal.dumps(request)))

    def _decode(self, action: str, reply: bytes) -> Any:
        try:
            return _decode_reply(action, reply)
        except SupervisorError as error:
            self._error = self._error or error
            raise self._error from None

    def _exchange(self, request: bytes) -> bytes:
        """Return the reply, which is empty if the supervisor has ended."""
        try:
            self._connection.send(request)
            return self._connection.receive()
        except OSError:
            return b""

    def log_calls(self) -> None:
        self._request("log a node's system calls", ("log_calls", ()))

    def start(self, seed: int) -> None:
        loses_appended_data = True
        if failure := self._execute(self._program, "start", seed, loses_appended_data):
            self.layout_failure = FailedCall(*failure)

    def _execute(self, program: Program, method: str, *arguments: object) -> Any:
        """Start a program, by the supervisor's method `start`, `add_program` or `add_command`."""
        own_home = self._prepare_home(program)
        if method == "start":
            tables = {**self.tables, HOSTS_FILE: add_host_names(self.tables[HOSTS_FILE], self.host_names)}
            files = list_fixed_files(tables, own_home, is_isolated=self.is_isolated)
            self._request("set up a node", ("fix_host", (files, HOST_NAME if self.is_isolated else None)))
        self._request("set up a node", ("set_compiler", ()))
        # Of nested folders the innermost counts, so this changes only the paths that an alias would hide.
        hidden = dict.fromkeys(self.aliases.values(), "") | {folder: folder for folder in self.aliases}
        if any(replace_paths(word, hidden) != word for word in program.command):
            raise DscheckError(f"cannot start {program.command[0]}: an alias hides one of its files")
        variables = {
            "TMPDIR": self._folder,
            **({} if self.is_isolated else _NO_CACHES),
            **build_home_variables(own_home),
            **program.environment,
        }
        entries = [f"{name}={value}" for name, value in sorted(variables.items())]
        command, environment = (
            [os.fsencode(replace_paths(text, self.aliases)) for text in texts]
            for texts in (program.command, entries)
        )
        return self._request(f"start {program.command[0]}", (method, (command, environment, *arguments)))

    def _prepare_home(self, program: Program) -> str | None:
        if not self.has_own_home or "HOME" in program.environment:
            return None
        request = "create_home", (os.path.expanduser("~"),)
        self._home = self._home or self._request("create a node's home folder", request)
        return self._home

    def run(
        self,
        now: int,
        until: int,
        data: bytes = b"",
        *,
        stop_at_output: bool = False,
        stop_at_file_change: bool = False,
    ) -> Turn:
        stops = stop_at_output, stop_at_file_change, self.stops_at_tearable_write
        head = _TURN_REQUEST.pack(*stops, *self.error_rates, now, until, self.clock_offset)
        reply = self._exchange(head + data)
        if reply[:1] != _TURN_TAG:
            self._decode("run a node", reply)  # it is an error
        time, wake_time, status, changed, renamed, at_risk, bits, error_size = _TURN_REPLY.unpack_from(reply)
        output: list[Chunk] = []
        log: list[Chunk] = []
        end = _TURN_REPLY.size + error_size
        disk_error = reply[_TURN_REPLY.size : end].decode(errors="replace") if error_size else ""
        while end + _CHUNK_HEAD.size <= len(reply):
            is_log, chunk_time, size = _CHUNK_HEAD.unpack_from(reply, end)
            end += _CHUNK_HEAD.size + size
            (log if is_log else output).append(Chunk(chunk_time, reply[end - size : end]))
        # The reply is incomplete, so the supervisor ended while it was sending.
        if end != len(reply):
            raise SupervisorError("run a node", _SUPERVISOR_ENDED)
        self.awaits_wall_clock = bool(bits & _AWAITS_WALL_CLOCK)
        if bits & _HAS_CAVEATS:
            self._fetch_caveats()
        wake_time, status = None if wake_time == _NONE else wake_time, None if status == _NONE else status
        return Turn(time, wake_time, output, log, status, changed, renamed, at_risk, disk_error)

    def _fetch_caveats(self) -> None:
        self.caveats.update(Caveats(**self._request("run a node", ("take_caveats", ()))))

    def stall_thread(self, count: int, deadline: int, end: int, *, at_clock: bool) -> Callable[[], bool]:
        number = self._request("stall a thread", ("add_stall", (at_clock, count, deadline, end)))
        return lambda: bool(self._request("stall a thread", ("has_stalled", (number,))))

    def set_paused(self, is_paused: bool) -> None:
        """Do nothing: the program runs only during a turn."""

    def kill(self) -> None:
        self._request("kill a node", ("kill", ()))

    def lose_power(self, seed: int) -> int:
        count: int = self._request("discard a node's unsynced data", ("lose_power", (seed,)))
        self._fetch_caveats()
        return count

    def finish(self) -> None:
        """End the program, and complete `call_log` and `host_files`."""
        self.kill()
        used = self._request("list the files that a node has read", ("take_host_files", ()))
        self.host_files += [HostFile(time, path, self.tables.get(path)) for time, path in used]
        log: bytes = self._request("log a node's system calls", ("take_call_log", ()))
        if not self.is_isolated:  # these paths would always be the first difference between two logs
            log = re.sub(rb"/proc/\d+", b"/proc/PID", log.replace(os.fsencode(self._folder), b"$TMPDIR"))
        self.call_log += log

    def read_files(self) -> dict[str, bytes]:
        self.finish()
        files, unread = self._request("read a node's files", ("read_files", ()))
        self._note_unread_files(unread)
        return dict(files)

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            self._connection.close()


def _decode_reply(action: str, reply: bytes) -> Any:
    try:
        error, result = marshal.loads(reply)
    except EOFError:
        raise SupervisorError(action, _SUPERVISOR_ENDED) from None
    if error:
        message, call, number = error
        failure = FailedCall(call, number) if call else None
        raise SupervisorError(action, explain(failure) if failure else message, failure)
    return result


def _find_own_files(program: Program, folders: list[str]) -> Iterator[str]:
    """Yield the entries of these folders that the program's command, environment or `#!` line refers to.

    An isolated machine gets an empty /tmp, but a program in /tmp/raft/node.py must still find /tmp/raft. For
    a script directly in such a folder, the code beside it is included.
    """
    texts = [*program.command, *(build_home_variables(None) | dict(program.environment)).values()]
    with suppress(OSError), open(program.command[0], "rb") as executable:
        if executable.read(2) == b"#!":
            texts.append(os.fsdecode(executable.readline()))
    names = {name for text in texts for name in (text, *text.split(":"), *_ABSOLUTE_PATH.findall(text))}
    # Both the path as written and the target of its symbolic links must be visible.
    paths = {
        Path(resolve(name))
        for name in names
        if name.startswith("/")
        for resolve in (os.path.normpath, os.path.realpath)
    }
    for folder in map(Path, folders):
        for path in paths:
            if path == folder or (path.parent == folder and os.path.isfile(path)):
                yield from (str(sibling) for pattern in _CODE_PATTERNS for sibling in folder.glob(pattern))
            if folder in path.parents:
                yield str(folder / path.relative_to(folder).parts[0])
