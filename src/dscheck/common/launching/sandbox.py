"""Starts programs under test in real time, each below a `supervisor`.

    sandbox = Sandbox()
    program = sandbox.start(["./server"], {"PORT": "8000"}, log=file)
    program.wait(5.0)    # its exit status, or None
    program.kill()

The programs of one sandbox share its views, whose changes last until `close`. While one of them runs, a new
one joins its namespaces, because two overlays must not use one upper layer at the same time.
"""

import json
import os
import site
import subprocess
import weakref
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from itertools import pairwise
from select import select
from tempfile import TemporaryDirectory, TemporaryFile
from threading import Lock
from typing import IO, TYPE_CHECKING, Any, Final, cast

from dscheck.common.errors import DscheckError
from dscheck.common.launching import supervisor
from dscheck.common.launching.access import (
    CACHE_VARIABLES,
    Access,
    explain_unconfined,
    get_access,
    inherit_variables,
    is_confinement_off,
    register_copied,
    work_folders,
)
from dscheck.common.launching.confinement import SHARED_MEMORY, is_within
from dscheck.common.launching.denials import find_denied_write
from dscheck.common.launching.scripts import build_script_command

if TYPE_CHECKING:
    from pwd import struct_passwd

_TEMPORARY_FOLDERS: Final = ("/tmp", "/var/tmp", SHARED_MEMORY)
"""Many programs ignore TMPDIR, so they get views of these."""
_TOOL_FOLDERS: Final = (*CACHE_VARIABLES, "GOPATH", "GOMODCACHE", "CARGO_HOME")
"""The variables for folders in which build tools write. Those get views too."""
_KILL_SECONDS: Final = 60.0


class Started:
    """A started program. Its `supervisor` ends with the last of its processes, or when it has failed."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self.supervisor = process
        self.pid = 0
        """The id of the process that runs the command, and of the process group that it leads."""
        self._reports = cast("IO[bytes]", process.stdout)
        self._status: int | None = None

    def _exchange(self, request: supervisor.Request) -> dict[str, Any]:
        with cast("IO[bytes]", self.supervisor.stdin) as requests, suppress(BrokenPipeError):
            line = json.dumps(request).encode() + b"\n"
            while line:
                line = line[requests.write(line) :]
        return dict(json.loads(self._reports.readline() or '{"error": [0, "its supervisor has ended"]}'))

    def wait(self, seconds: float | None) -> int | None:
        """Return the command's exit status, which is -N after signal N; None if it runs after `seconds`.

        Raises ChildProcessError if another process has killed the supervisor.
        """
        if self._status is None and select([self._reports], [], [], seconds)[0]:
            if not (line := self._reports.readline()):
                raise ChildProcessError("the supervisor of a program was killed by another process")
            self._status = json.loads(line)["status"]
        return self._status

    def detach(self) -> None:
        """Give up `wait`."""
        self._reports.close()

    def kill(self) -> None:
        """End all of its processes."""
        self.supervisor.terminate()
        self.supervisor.wait(_KILL_SECONDS)
        self.detach()


class Sandbox:
    """The private files of one node. Its folder is created at the first start, within `parent` if given.

    Args:
        access: What the test grants; by default that of the enclosing `grant`.
        project: The folder in which programs start; by default dscheck's current one.
        is_tool: Whether it is for one of dscheck's own tools, such as `mount`, which is not confined.
    """

    def __init__(
        self,
        access: Access | None = None,
        *,
        project: str | None = None,
        parent: str | None = None,
        is_tool: bool = False,
    ) -> None:
        self.access, self.project = access or get_access(), os.path.realpath(project or os.getcwd())
        self._parent, self._is_tool = parent, is_tool
        self._folder, self._lock = "", Lock()
        self._remove: Callable[[], object] = lambda: None
        self._layers: dict[str, str] = {}
        self._views: list[str] | None = None
        """The views of the last start; None if it had no namespace."""
        self._is_confined = False
        self._supervisors: list[subprocess.Popen[bytes]] = []

    @property
    def temporary(self) -> str:
        """The programs' TMPDIR, in which dscheck sees their files."""
        return self.create_folder("tmp")

    def create_folder(self, name: str) -> str:
        """Return a folder in which the programs may write. It is created unless it exists."""
        with self._lock:
            if not self._folder:
                self._create_root()
            if not os.path.isdir(path := f"{self._folder}/files/{name}"):
                os.mkdir(path)
                os.chmod(path, 0o1777)  # a program may run as another user
        return path

    def _create_root(self) -> None:
        folder = TemporaryDirectory(
            prefix="dscheck-", dir=self._parent, ignore_cleanup_errors=True, delete=False
        )
        owner = os.getpid()  # a forked process leaves the folder alone
        self._remove = weakref.finalize(self, lambda: folder.cleanup() if os.getpid() == owner else None)
        self._folder = os.path.realpath(folder.name)
        for name, mode in ("layers", 0o700), ("files", 0o711):
            os.mkdir(f"{self._folder}/{name}")
            os.chmod(f"{self._folder}/{name}", mode)

    def close(self) -> None:
        """Discard the private files. A later start gets new ones."""
        self._remove()
        self._folder, self._layers, self._supervisors = "", {}, []

    def start(
        self,
        command: Sequence[str],
        variables: Mapping[str, str],
        *,
        log: IO[bytes] | int,
        stdin: int | None = None,
        stdout: int | None = None,
        held: Collection[int] = (),
        folder: str | None = None,
        inherits: bool = True,
        user: struct_passwd | None = None,
        prepare: Callable[[], None] | None = None,
        has_own_network: bool = False,
        bound_files: Mapping[str, str] | None = None,
    ) -> Started:
        """Start a program. Raises OSError if it cannot be executed, or DscheckError if not confined.

        Args:
            variables: Its own environment, which overrides the inherited and the granted variables.
            log: Its standard error, and by default its standard output.
            stdin: A descriptor, like `stdout`. By default its input is empty.
            held: Descriptors that stay open until its supervisor ends.
            folder: Its working folder, if that is not the project.
            inherits: Whether it gets the usual variables of dscheck's environment.
            user: The user that it runs as, if dscheck is root.
            prepare: It is called in the new process, which becomes the supervisor and leads the session.
            has_own_network: Whether `prepare` enters a network namespace, in which it may listen anywhere.
            bound_files: For each of these paths, the file that it sees there, if it gets a namespace.
        """
        register_copied(variables)
        own = {**self.access.variables, **variables}
        options: dict[str, Any] = {
            "cwd": folder or self.project,
            "env": self._build_environment(inherits) | own,
        }
        streams = {name: one for name, one in {"stdin": stdin, "stdout": stdout}.items() if one is not None}
        if user is not None:
            options |= {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
            if self._folder:
                os.chmod(self._folder, 0o711)  # otherwise no other user can enter it
        self._is_confined = not (self._is_tool or is_confinement_off())
        caches = _share_go_cache(command, options["env"]) if self._is_confined and user is None else []
        with self._lock, ExitStack() as stack:
            request = supervisor.Request(
                command=list(command),
                options=options | streams,
                parent=os.getpid(),
                files=self._plan_files(options["env"], own, folder, caches) if self._is_confined else None,
                namespaces=self._open_namespaces(stack),
                views=self._views,
                bound_files=dict(bound_files or {}),
                is_local=self._is_confined and not has_own_network,
            )
            process = subprocess.Popen(
                build_script_command(supervisor.__name__),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                bufsize=0,
                pass_fds=(*streams.values(), *held, *request["namespaces"]),
                start_new_session=True,
                preexec_fn=prepare,
            )
            return self._complete_start(Started(process), request)

    def _complete_start(self, program: Started, request: supervisor.Request) -> Started:
        try:
            reply = program._exchange(request)
            if "error" in reply:
                raise OSError(*reply["error"])
            if "unconfined" in reply:
                raise DscheckError(explain_unconfined(reply["unconfined"]))
        except BaseException:
            program.kill()
            raise
        program.pid, self._views = reply["pid"], reply["views"]
        self._supervisors.append(program.supervisor)
        return program

    def _build_environment(self, inherits: bool) -> dict[str, str]:
        if self._is_tool:
            return dict(os.environ)
        # Python's packages keep their real paths, even if the home is replaced.
        places = {"HOME": os.path.expanduser("~"), "PYTHONUSERBASE": site.getuserbase()}
        return (inherit_variables() if inherits else {}) | places | {"TMPDIR": self.temporary}

    def _plan_files(
        self, environment: Mapping[str, str], own: Mapping[str, str], folder: str | None, caches: list[str]
    ) -> supervisor.Files:
        writable = [*self.access.writable, *work_folders, *caches, f"{self._folder}/files"]
        home = os.path.realpath(os.path.expanduser("~"))

        def is_private(path: str) -> bool:
            return path != "/" and not any(is_within(path, other) for other in writable)

        tools = [environment[name] for name in _TOOL_FOLDERS if name in environment and name not in own]
        projects = filter(_suits_overlay, (self.project, os.getcwd()))
        for path in map(os.path.realpath, (*projects, home, *_TEMPORARY_FOLDERS, *tools)):
            if path not in self._layers and is_private(path) and os.path.isdir(path):
                self._layers[path] = f"{self._folder}/layers/{len(self._layers)}"
                os.mkdir(self._layers[path])
        return supervisor.Files(
            layers=self._layers,
            writable=writable,
            copies=f"{self._folder}/files",
            project=self.project if folder is None and is_private(self.project) else None,
            home=home if "HOME" not in own and (home == "/" or is_private(home)) else None,
            cache_variables=[name for name in CACHE_VARIABLES if name in environment and name not in own],
        )

    def _open_namespaces(self, stack: ExitStack) -> list[int]:
        """Return descriptors of the namespaces of a running program; none if there is no such program."""
        self._supervisors = [process for process in self._supervisors if process.poll() is None]
        if self._views is not None:
            for process in self._supervisors:
                with suppress(OSError):  # it has just ended
                    paths = (f"/proc/{process.pid}/ns/{kind}" for kind in ("user", "mnt"))
                    return [stack.enter_context(open(path, "rb", buffering=0)).fileno() for path in paths]
        return []

    def find_denied_write(self, log: str) -> str:
        """Return the line of a program's log that reports a denied write, if there is one."""
        return find_denied_write(log, has_namespace=self._views is not None) if self._is_confined else ""

    def list_changed_files(self) -> Iterator[str]:
        """Yield the files of the project of which the programs have their own versions, in an overlay."""
        if self.project in self._layers:
            upper = f"{self._layers[self.project]}/upper"
            for parent, folders, names in os.walk(upper):
                folders[:] = sorted(one for one in folders if one != "__pycache__" and one[0] != ".")
                yield from (os.path.relpath(f"{parent}/{name}", upper) for name in sorted(names))


def _share_go_cache(command: Sequence[str], environment: dict[str, str]) -> list[str]:
    """For `go run`, set GOCACHE to the user's build cache, and return that as a path that stays writable.

    It holds none of the user's data. A private one would have to compile the standard library in each test.
    """
    if ("go", "run") not in pairwise(map(os.path.basename, command)):
        return []
    caches = environment.get("XDG_CACHE_HOME") or f"{environment['HOME']}/.cache"
    if os.path.isabs(cache := environment.get("GOCACHE") or f"{caches}/go-build"):
        with suppress(OSError):
            os.makedirs(cache, exist_ok=True)
            environment["GOCACHE"] = os.path.realpath(cache)
            return [environment["GOCACHE"]]
    return []


def _suits_overlay(project: str) -> bool:
    """Without root, an overlay can change only the files of one's own user and group."""
    status = os.stat(project)
    return os.geteuid() == 0 or (status.st_uid, status.st_gid) == (os.geteuid(), os.getegid())


def capture_output(command: Sequence[str], seconds: float, user: struct_passwd | None = None) -> bytes:
    """Run a command in an empty folder, and return its standard output; nothing after `seconds`."""
    with closing(Sandbox()) as sandbox, TemporaryFile() as output:
        program = sandbox.start(
            command, {}, log=subprocess.DEVNULL, stdout=output.fileno(), folder=sandbox.temporary, user=user
        )
        try:
            status = program.wait(seconds)
        finally:
            program.kill()
        output.seek(0)
        return b"" if status is None else output.read()
