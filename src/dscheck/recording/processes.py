"""Starting, signalling and stopping server processes. None outlives dscheck, however it exits.

A `Server` runs its command in a sandbox of `common/launching`. The other functions are what systems need to
start a server.
"""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from pathlib import Path
from shutil import which
from tempfile import NamedTemporaryFile, gettempdir
from typing import Any, Final, Self, cast

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first
from dscheck.common.launching.access import Access, get_access, work_folders
from dscheck.common.launching.confinement import is_within
from dscheck.common.launching.denials import explain_denied_write
from dscheck.common.launching.sandbox import Sandbox, Started
from dscheck.common.launching.supervisor import children, descendants, parent_of
from dscheck.common.option_names import format_option
from dscheck.recording.assertion_files import OUTPUT_VARIABLE, current_files
from dscheck.recording.log_errors import doubt_missing_package, find_error_line, quote_fatal_error
from dscheck.recording.network.host_names import HOSTS_FILE, write_hosts_file
from dscheck.recording.network.hosts import Host
from dscheck.recording.node_commands import CommandResult, NodeCommands, Unfinished
from dscheck.recording.role_process import RoleOptions, doubt_failing_restarts, remove_exits
from dscheck.recording.runtime import get_runtime, monotonic, sleep

with suppress(ImportError):  # Windows lacks it
    import pwd

_TIMEOUT_SECONDS: Final = 60.0
"""The time limit for a server to stop, and by default to start."""
_start_timeout: Final[ContextVar[float | None]] = ContextVar("start_timeout", default=None)
_in_step: Final = ContextVar("in_step", default=False)
"""Whether the calling thread runs an own step."""
_POLL_SECONDS: Final = 0.02
_HAS_PROC: Final = sys.platform == "linux"
"""Whether the descendants of a process can be listed."""
TERMINATION_SIGNALS: Final = tuple(
    one for one in signal.Signals if one.name in ("SIGINT", "SIGTERM", "SIGHUP")
)


class NotReadyError(DscheckError):
    """A server is still running, but what `Server.wait_until` waits for has not happened in time."""

    def __init__(self, summary: str, log_line: str, advice: str) -> None:
        super().__init__(summary, log_line, advice)
        self.summary, self.log_line, self.advice = summary, log_line, advice

    @property
    def problem(self) -> str:
        """The message without its advice."""
        return f"{self.summary}: {self.log_line}"

    def __str__(self) -> str:
        return f"{self.problem}; {self.advice}"


class Server:
    """The processes of one node, which dscheck can start, pause and kill. None of them outlives dscheck.

    A `System` creates one for each node in its `start`, and keeps them in `servers`, where faults find them:

        command = ["./server", "--listen", f"{host.address}:{port}"]
        self.servers.append(Server(command, self.folder / "node-1.log", host=host))

    It inherits few variables, and writes only in the system's folder and in private views of others, which
    last from one start to the next; see `dscheck guide sandbox`.
    """

    def __init__(
        self,
        command: Sequence[str | Path],
        log: Path,
        user: str | None = None,
        host: Host | None = None,
        settings: Mapping[str, object] | None = None,
    ) -> None:
        """Describe a server without starting it.

        Args:
            command: The program and its arguments.
            log: The file that its output is appended to.
            user: The user that it runs as when dscheck is root. Many servers refuse to run as root.
            host: The host to run it on: a network namespace, and perhaps a fake clock. Network and clock
                faults need one of `System.network.hosts`.
            settings: Additional environment variables.
        """
        self._command, self._log = [str(part) for part in command], log
        self._user = find_user(user)
        self._host = host or Host()
        self._settings = {name: str(value) for name, value in (settings or {}).items()}
        self._sandbox = _create_sandbox(log)
        self._supervisor: subprocess.Popen[bytes] | None = None
        self._pid = 0
        """The id of the process that runs the command, and of the process group that it leads; 0 at first."""
        self._should_run = False
        """Whether it was started, and has not been stopped on purpose since."""
        self._crash = self._start_failure = ""
        """How the server exited by itself, and why its last start failed; empty if that did not happen."""
        self._role_options = RoleOptions()
        self._launched_command: list[str] = []
        self._hosts_file: Path | None = None
        self._node_commands = NodeCommands()
        self._assertions_link = ""
        """Where its processes report their assertions since its last start."""

    def __new__(cls, *_: Any, **__: Any) -> Self:
        """Create a simulated server instead, if the run is simulated."""
        return cast("Self", super().__new__(get_runtime().choose_server_class(cls)))

    # This makes `inspect.signature(Server)` show the parameters of `__init__`, and not those of `__new__`.
    vars(__new__)["__wrapped__"] = __init__

    def _adopt_role(self, options: RoleOptions) -> None:
        """Make it a node of an application. Call this before its start."""
        self._role_options, self._hosts_file = options, self._log.with_suffix(".hosts")
        write_hosts_file(self._hosts_file, options.host_names)

    def start(self) -> None:
        """Start the server. Raises OSError if the command cannot be executed."""
        if _in_step.get():
            if self._should_run:
                raise DscheckError("a step starts a server that is running: stop it first, or raise NoEffect")
            if self.processes:  # it has outlived `expect_exit`
                self.kill()
        is_done = self._has_completed and self._command == self._launched_command
        try:
            if not is_done:
                self._launch().detach()
            self._should_run, self._start_failure = True, ""
            self._node_commands.admit()
        except OSError as error:
            if _in_step.get():  # there it would be taken for a failed request
                raise DscheckError(f"a step cannot start {self._command[0]}: {error}") from error
            raise

    def is_started(self) -> bool:
        """Return whether it was started, and has not been stopped on purpose since."""
        return self._should_run or bool(self._start_failure)

    def set_command(self, command: Sequence[str | Path]) -> None:
        """Replace the command for all later starts, including those after faults, as an upgrade does."""
        self._command = split_command(command)

    def run(self, seconds: float) -> int | None:
        """Run the command to completion. Return its exit status, or None if it was killed after `seconds`."""
        with closing(self._sandbox):
            return self._run_to_end(lambda: None, seconds)

    def _run_to_end(self, on_start: Callable[[], None], seconds: float | None = None) -> int | None:
        program, status = self._launch(), None
        try:
            on_start()
            with suppress(ChildProcessError):  # a fault has killed it
                status = program.wait(seconds)
        finally:
            program.detach()
            if status is None:
                self.kill()
        # The supervisor may live as long as a daemon that the command started, so a thread reaps it.
        threading.Thread(target=program.supervisor.wait, daemon=True).start()
        return status

    def _run_on_node(self, words: Sequence[str]) -> CommandResult | Unfinished:
        """Run a further command on its host, with its user and its environment. Its faults reach that too."""

        def create(command: list[str]) -> Server:
            settings = {OUTPUT_VARIABLE: self._assertions_link} if self._assertions_link else {}
            user = self._user and self._user.pw_name
            server = Server(command, self._log, user, self._host, settings | self._settings)
            server._hosts_file, server._sandbox = self._hosts_file, self._sandbox
            return server

        user_id = self._user.pw_uid if self._user else -1
        result = self._node_commands.run(words, create, user_id, self._sandbox.temporary)
        if isinstance(result, CommandResult) and result.error_output:
            with suppress(OSError), self._log.open("ab") as log:  # its disk may just have lost power
                log.write(result.error_output)
        return result

    def _launch(self) -> Started:
        clock = self._host.clock.environment if self._host.clock else {}
        variables = {**clock, **self._settings}
        if (files := current_files.get()) and OUTPUT_VARIABLE not in self._settings:
            user = self._user.pw_uid if self._user else -1
            variables[OUTPUT_VARIABLE] = self._assertions_link = str(files.create(self._log.stem, user))
        self._launched_command = self._command
        with self._log.open("ab") as log:
            program = self._sandbox.start(
                self._command,
                variables,
                log=log,
                user=self._user,
                prepare=self._host.enter,
                has_own_network=self._host.has_own_network,
                bound_files={HOSTS_FILE: str(self._hosts_file)} if self._hosts_file else {},
            )
        self._supervisor, self._pid = program.supervisor, program.pid
        return program

    def wait_until(self, is_ready: Callable[[], bool], goal: str = "it to respond") -> None:
        """Wait until `is_ready()`, which `goal` describes.

        Raises DscheckError if the server exits first or takes too long.
        """
        seconds = get_start_timeout()
        if wait_until(lambda: self._has_failed or is_ready(), seconds) and not self._has_failed:
            return
        has_ended = self._has_failed
        timeout = f"was not ready after waiting {seconds:g} s for {goal}"
        problem = self._describe_exit() if has_ended else timeout
        # A step may wait for anything, so there a timeout shows no failure of the server.
        if not _in_step.get() or (has_ended and self._should_run):
            self._should_run, self._start_failure = False, problem
            self.kill()
        name = Path(self._command[0]).name
        log = remove_exits(self.read_log()) if self._role_options.restarts else self.read_log()
        denial = self._describe_denied_write()
        if not has_ended:
            advice = f"to wait longer, use {format_option('start_timeout', 'T')}"
            raise NotReadyError(f"{name} {problem}", find_error_line(log, last=True), denial or advice)
        if denial:
            raise DscheckError(f"{name} {problem}: {denial}")
        first, quote = find_error_line(log), quote_fatal_error(log)
        if first not in quote:  # the last error may only say that it exits
            quote += f" (its first error: {first})"
        raise DscheckError(f"{name} {problem}: {quote}")

    def _describe_denied_write(self) -> str:
        line = self._sandbox.find_denied_write(self.read_log()) if self._log.is_file() else ""
        return line and explain_denied_write(self._log.stem, line)

    def _wait_for_completion(self, goal: str) -> None:
        """Wait until the command of a role that `ends` has succeeded."""
        self.wait_until(lambda: self._has_completed, goal)

    def read_log(self) -> str:
        """Return the server's output so far."""
        return self._log.read_text("utf-8", errors="replace")

    def describe_failure(self) -> str:
        """Return how the server ended by itself or failed to start; empty if it did neither."""
        if self._should_run and self._has_failed:
            self._crash = self._crash or f"{self._describe_exit()}, although nothing had stopped it"
        return self._crash or (self._start_failure and f"did not come back: it {self._start_failure}")

    def _describe_exit(self) -> str:
        status = self._supervisor.returncode if self._supervisor else 0
        # like a shell, the supervisor reports a death by signal N as the status 128 + N
        names = {128 + number: f" ({number.name})" for number in signal.Signals}
        return f"exited with status {status}{names.get(status, '')}"

    def expect_exit(self) -> None:
        """Count it as stopped, so that its exit is no failure. Call this before a request that ends it."""
        self._expect_exit()

    def _expect_exit(self) -> None:  # a user's older subclass may have another use for the public name
        self.describe_failure()  # stores an earlier exit in `_crash`, so that it is still reported
        self._should_run = False

    @property
    def has_clock(self) -> bool:
        """Whether the server uses a fake clock that a fault can skew."""
        return self._host.clock is not None

    @property
    def _has_ended(self) -> bool:
        return self._supervisor is None or self._supervisor.poll() is not None

    @property
    def _has_completed(self) -> bool:
        return self._role_options.ends and self._supervisor is not None and self._supervisor.poll() == 0

    @property
    def _has_failed(self) -> bool:
        return self._has_ended and not self._has_completed

    @property
    def processes(self) -> list[int]:
        """All of its running processes, including those that have left its group, as PostgreSQL's do."""
        commands = self._node_commands.list_processes()
        if self._supervisor is None or self._has_ended:
            return commands
        # Where descendants cannot be listed, only the command's own process is known.
        own = descendants(self._supervisor.pid) or ([self._pid] if self._pid and not _HAS_PROC else [])
        return own + commands

    def _send(self, number: signal.Signals, processes: Sequence[int]) -> None:
        """Signal these processes, and first the server's group if its leader is among them."""
        group = [-self._pid] if self._pid in processes else []
        for process in [*group, *processes]:
            with suppress(ProcessLookupError):
                os.kill(process, number)

    def _freeze(self) -> list[int]:
        """Suspend all of its processes, including any that are forked in the meantime, and return them."""
        stopped: list[int] = []
        while new := [process for process in self.processes if process not in stopped]:
            self._send(signal.SIGSTOP, new)
            stopped += new
        return stopped

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Suspend all of its processes for the duration of the block."""
        with self._node_commands.held():
            try:
                self._freeze()
                yield
            finally:
                self._send(signal.SIGCONT, self.processes)

    def stop(self, by: signal.Signals = signal.SIGTERM) -> None:
        """Shut the server down gracefully with the signal `by`, and kill it if that takes too long."""
        self._expect_exit()
        if self._supervisor is not None and not self._has_ended and (processes := self.processes):
            self._send(signal.SIGCONT, processes)  # a paused process could not handle the signal
            # Signal only the main process. If the command has started a daemon and exited, the main process
            # is that daemon, which has become a child of the supervisor.
            main = [self._pid] if self._pid in processes else children(self._supervisor.pid)
            for process in main:
                with suppress(ProcessLookupError):
                    os.kill(process, by)

            def has_exited() -> bool:
                return self._has_ended or (_HAS_PROC and not any(map(parent_of, main)))

            wait_until(has_exited, _TIMEOUT_SECONDS)
        self.kill()

    def kill(self) -> None:
        """Kill all of its processes with SIGKILL, to simulate a crash."""
        self._expect_exit()
        self._node_commands.refuse()
        if self._supervisor is not None:
            # Suspending them first ensures that none forks a process that the list lacks.
            self._send(signal.SIGKILL, self._freeze())
            self._node_commands.kill()
            self._supervisor.terminate()
            self._supervisor.wait(_TIMEOUT_SECONDS)
            if self._host.clock is not None:
                self._host.clock.clean_up_after(self._pid)


def _create_sandbox(log: Path) -> Sandbox:
    """Return one that ends with the system's folder. Without one, a temporary folder of the log stands in."""
    folder, access = os.path.realpath(log.parent), get_access()
    parent = next((one for one in work_folders if is_within(folder, one)), None)
    temporary = os.path.realpath(gettempdir())
    is_scratch = folder != temporary and is_within(folder, temporary)
    if not parent and is_scratch and not (is_within(folder, os.getcwd()) or is_within(os.getcwd(), folder)):
        access += Access(writable=(folder,))
    return Sandbox(access, parent=parent)


def create_tool(command: Sequence[str | Path], log: Path) -> Server:
    """Return a `Server` for one of dscheck's own tools, such as `mount`, which must not be confined."""
    tool = Server(command, log)
    tool._sandbox = Sandbox(is_tool=True)
    return tool


def describe_denied_writes(servers: Sequence[Server]) -> list[str]:
    """Return a sentence for each server whose log shows a write that its sandbox has denied."""
    return list(dict.fromkeys(filter(None, map(Server._describe_denied_write, servers))))


def doubt_missing_packages(servers: Sequence[Server], *, has_ended_early: bool) -> Iterator[Doubt]:
    """Yield a doubt for each server that has failed for lack of a package, whether it restarts or not.

    A finding or another node's failure may end the run before an exit is noticed. Then the log alone decides.
    """
    for server in servers:
        name = server._role_options.node_name or server._log.stem
        if not server._log.is_file():
            continue
        may_have_failed = has_ended_early or server.describe_failure()
        if may_have_failed and (doubt := doubt_missing_package(name, server.read_log())):
            yield doubt
        elif server._role_options.restarts:
            yield from doubt_failing_restarts(name, server.read_log())


def describe_private_files(servers: Sequence[Server]) -> list[str]:
    """Name the project's files that several servers have changed. Outside a test, they would share those."""
    writers = Counter(name for server in servers for name in server._sandbox.list_changed_files())
    if names := sorted(name for name, count in writers.items() if count > 1):
        option = format_option("writable")
        return [f"each node has its own version of {join_first(names)} (to share the real one, use {option})"]
    return []


def split_command(command: str | Sequence[object]) -> list[str]:
    """Return the words of a command. A text is split as by a shell."""
    return shlex.split(command) if isinstance(command, str) else [str(word) for word in command]


def get_start_timeout() -> float:
    return _start_timeout.get() or _TIMEOUT_SECONDS


@contextmanager
def limit_starts(seconds: float | None) -> Iterator[None]:
    """Set the time limit for each start of a server during the block; None means the default."""
    token = _start_timeout.set(seconds)
    try:
        yield
    finally:
        _start_timeout.reset(token)


@contextmanager
def mark_step() -> Iterator[None]:
    """Let servers know that the block is an own step, and not the system's setup or a fault."""
    token = _in_step.set(True)
    try:
        yield
    finally:
        _in_step.reset(token)


def wait_until(condition: Callable[[], bool], seconds: float, pause: float = _POLL_SECONDS) -> bool:
    """Poll `condition` every `pause` seconds, and return whether it became true within `seconds`."""
    deadline = monotonic() + seconds
    while not condition():
        if monotonic() > deadline:
            return False
        sleep(pause)
    return True


def find_user(name: str | None) -> pwd.struct_passwd | None:
    """Return the user as which a program runs; None unless dscheck runs as root."""
    return pwd.getpwnam(name) if name and os.geteuid() == 0 else None


def build_user_options(name: str | None) -> dict[str, Any]:
    """Return the `subprocess` options that run a program as user `name`; none unless dscheck runs as root."""
    if name is None or os.geteuid() != 0:
        return {}
    return {"user": name, "group": name, "extra_groups": []}


def create_owned_folder(folder: Path, user: str) -> None:
    """Create a folder, and make `user` its owner if dscheck runs as root.

    Raises DscheckError if the user does not exist, as in many containers, or cannot access the folder.
    """
    folder.mkdir(parents=True)
    if os.geteuid() == 0:
        try:
            shutil.chown(folder, user, user)
        except (LookupError, OSError) as error:
            raise DscheckError(
                f"this server cannot run as root, and the user {user} does not exist: "
                "run dscheck as another user"
            ) from error
        if subprocess.run(["test", "-w", folder], **build_user_options(user)).returncode:
            raise DscheckError(
                f"this server cannot run as root, and the user {user} cannot access {gettempdir()}: "
                "set TMPDIR to a folder that all users can access, or run dscheck as another user"
            )


def find_program(name: str, *folders: str, package: str) -> Path:
    """Return the path of a program: the one on the PATH, or else the newest in `folders`.

    `folders` are glob patterns below `/`. Raises DscheckError, naming the Debian `package`, if it is missing.
    """
    on_path = which(name)
    if on_path and not is_service_wrapper(on_path):
        return Path(os.path.abspath(on_path))
    candidates = (
        path
        for folder in folders
        for path in sorted(Path("/").glob(f"{folder}/{name}"), key=_list_numbers, reverse=True)
    )
    path = next(candidates, None)
    if path is None:
        raise DscheckError(f"{name} is not installed: on Debian, `apt-get install {package}`")
    return path


def is_service_wrapper(path: str) -> bool:
    """Return whether this is Debian's script that runs RabbitMQ as the machine's service.

    `find_program` skips that script, because it would use the service's own folder and logs. conda-forge's
    script has the same name, so the two are distinguished by the folder to which they change.
    """
    with suppress(OSError), Path(path).open("rb") as file:
        return (
            file.read(2) == b"#!"
            and re.search(rb"(?m)^[ \t]*+cd /var/lib/rabbitmq$", file.read()) is not None
        )
    return False


def _list_numbers(path: Path) -> list[int]:
    """Return the numbers in a path, so that version 9 sorts before version 15."""
    return [*map(int, re.findall("[0-9]+", str(path)))]


def build_java_command(*jars: Path) -> list[str | Path]:
    """Return the start of a command for a JVM that uses little memory, starts fast and leaves no files."""
    options = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")
    executable = find_program("java", package="default-jre-headless")
    return [executable, "-Djava.net.preferIPv4Stack=true", *options, "-cp", ":".join(map(str, jars))]


def run_setup_command(command: Sequence[str | Path], user: str | None = None) -> None:
    """Run a command such as `initdb` to completion. Raises DscheckError if it fails or times out.

    Only what it writes in the system's folder outlasts it.
    """
    _require_success(split_command(command), partial(Server, user=user))


def run_tool(command: Sequence[str | Path]) -> None:
    """Run a command as `run_setup_command` does, but as a tool; see `create_tool`."""
    _require_success(split_command(command), create_tool)


def _require_success(command: Sequence[str], create: Callable[[Sequence[str], Path], Server]) -> None:
    name = Path(command[0]).name
    with NamedTemporaryFile(prefix="dscheck-", suffix=".log") as log:
        status = create(command, Path(log.name)).run(get_start_timeout())
        if status is None:
            raise DscheckError(f"{name} did not finish within {get_start_timeout():.0f} s")
        if status:
            raise DscheckError(
                f"{name} failed: {find_error_line(log.read().decode('utf-8', errors='replace'))}"
            )


def find_free_port() -> int:
    """Return a TCP port that is free at the moment, for a server to listen on.

    The port is not reserved, so start the server soon. Under `record --simulate`, it is a simulated port.
    """
    return get_runtime().find_free_port()


@contextmanager
def interrupt_once() -> Iterator[Callable[[], None]]:
    """Turn the first SIGINT, SIGTERM or SIGHUP during the block into KeyboardInterrupt.

    Yields a function to call before cleaning up. After that call, or after the first signal, further signals
    are deferred: they raise KeyboardInterrupt when the block ends.
    """
    if threading.current_thread() is not threading.main_thread():  # only that one can handle signals
        yield lambda: None
        return
    handlers = {number: signal.getsignal(number) for number in TERMINATION_SIGNALS}
    # ignored signals stay ignored, as under nohup
    previous_handlers = {
        number: handler for number, handler in handlers.items() if handler is not signal.SIG_IGN
    }
    deferred = list[int]()

    def defer_signals() -> None:
        for number in previous_handlers:
            signal.signal(number, lambda number, _: deferred.append(number))

    def interrupt(number: int, _: object) -> None:
        defer_signals()
        raise KeyboardInterrupt

    for number in previous_handlers:
        signal.signal(number, interrupt)
    try:
        yield defer_signals
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)
    if deferred:
        raise KeyboardInterrupt
