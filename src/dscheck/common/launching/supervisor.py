"""The parent of one program: it confines the program, and kills its whole process tree once dscheck is gone.

It runs in a session of its own, so it outlives `kill -9` of dscheck and of dscheck's process group. On Linux
it is a child subreaper: descendants that daemonize become its children and cannot escape. Elsewhere it kills
the program's process group.

`Sandbox.start` starts it, and exchanges lines of JSON with it:

    input   a `Request`
    output  {"pid": 4720, "views": [...]}; or {"error": [...]} if the command cannot be started, or
            {"unconfined": "REASON"} if it cannot be confined
    output  {"status": 0}, when that process exits

The supervisor exits when no descendant is left, or the command has failed. On SIGTERM, it kills the tree
first. Its exit status is the program's, as a shell reports it.

`PR_SET_PDEATHSIG` would not be enough: it reaches only a direct child. Nor would a process group, which a
process can leave with `setsid`.
"""

import json
import os
import signal
import subprocess
import sys
from contextlib import suppress
from select import select
from typing import Any, Final, TypedDict

from dscheck.common.launching import confinement
from dscheck.common.launching.linux import call_libc
from dscheck.common.launching.listening import admit_listener, watch_listening

_PR_SET_PDEATHSIG: Final = 1
_PR_SET_CHILD_SUBREAPER: Final = 36
_POLL_SECONDS: Final = 0.2
"""The interval between checks of the parent, on systems that send no signal when it dies."""


class Files(TypedDict):
    """How a program is confined."""

    layers: dict[str, str]
    """The wanted views, each with the folder for its changes."""
    writable: list[str]
    copies: str
    """A writable folder for what replaces a view that cannot be mounted."""
    project: str | None
    home: str | None
    """These two are None if they need no replacement."""
    cache_variables: list[str]
    """The inherited variables that name caches. They are removed if those cannot be written."""


class Request(TypedDict):
    command: list[str]
    options: dict[str, Any]
    """Arguments of `subprocess.Popen`. By default, the program writes to the supervisor's standard error."""
    parent: int
    """The id of dscheck's process."""
    files: Files | None
    """None if the program is not confined."""
    namespaces: list[int]
    """The descriptors of the user and mount namespace of an earlier program, if it shares their views."""
    views: list[str] | None
    """The views in those namespaces."""
    bound_files: dict[str, str]
    """For each of these paths, the file that it sees there if it gets a namespace."""
    is_local: bool
    """Whether its ports are to be kept from other computers."""


class _UnconfinedError(Exception):
    pass


def parent_of(process: int) -> int | None:
    """Return the parent of a process, or None if it has exited (zombies included)."""
    with suppress(OSError, ValueError), open(f"/proc/{process}/stat", "rb") as stat:
        # The line is "PID (NAME) STATE PARENT ...", and NAME may contain spaces and parentheses.
        state, parent, *_ = stat.read().rpartition(b")")[2].split()
        return None if state == b"Z" else int(parent)
    return None


def _read_parents() -> dict[int, int | None]:
    """Map every process to its parent; empty without /proc."""
    names = os.listdir("/proc") if sys.platform == "linux" else []
    return {int(name): parent_of(int(name)) for name in names if name.isdigit()}


def children(parent: int) -> list[int]:
    """Return the running children of a process (Linux only)."""
    return [process for process, its_parent in _read_parents().items() if its_parent == parent]


def descendants(root: int) -> list[int]:
    """Return the running descendants of a process, parents first (Linux only)."""
    parents, tree = _read_parents(), [root]
    for parent in tree:  # breadth first: the list grows during the loop
        tree += [
            process for process, its_parent in parents.items() if its_parent == parent and process not in tree
        ]
    return tree[1:]


def _prctl(option: int, value: int) -> None:
    if sys.platform == "linux":
        with suppress(OSError):
            call_libc("prctl", option, value)


def _report(**fields: object) -> None:
    with suppress(BrokenPipeError):
        os.write(1, json.dumps(fields).encode() + b"\n")


def _reap(server: subprocess.Popen[bytes]) -> bool:
    """Collect the children that have exited; return whether any are left."""
    try:
        while True:
            process, status = os.waitpid(-1, os.WNOHANG)
            if not process:  # all remaining children are running
                return True
            if process == server.pid and server.returncode is None:
                server.returncode = os.waitstatus_to_exitcode(status)
                _report(status=server.returncode)
    except ChildProcessError:
        return False


def _kill_tree(server: subprocess.Popen[bytes]) -> None:
    # Once the server has been reaped, its id may be reused. Linux then relies on the loop below, but other
    # systems have only the process group.
    if server.returncode is None or sys.platform != "linux":
        with suppress(OSError):
            os.killpg(server.pid, signal.SIGKILL)
    while _reap(server):  # repeat, to catch processes that were forked in the meantime
        for process in descendants(os.getpid()):
            with suppress(OSError):
                os.kill(process, signal.SIGKILL)
        select([], [], [], 0.005)


def _enter_namespaces(request: Request) -> list[str] | None:
    """Return the views, or None if the namespace protects no files. Raises OSError."""
    if request["namespaces"]:
        confinement.join_namespaces(*request["namespaces"])
        return request["views"]
    confinement.enter_mount_namespace()
    for path, source in request["bound_files"].items():
        with suppress(OSError):
            confinement.bind(source, path)
    files = request["files"]
    return confinement.mount_views(files["layers"], files["writable"]) if files else None


def _confine(request: Request) -> list[str] | None:
    """Confine this process, and return its views. They are None without a namespace."""
    files, views, problems = request["files"], None, []
    if sys.platform != "linux":
        if files:
            raise _UnconfinedError("that needs Linux")
        return None
    if files or request["bound_files"]:
        try:
            views = _enter_namespaces(request)
        except OSError as error:
            problems.append(str(error.strerror))
    if files:
        _replace_missing_views(files, views or [], request["options"])
        # The streams may be files, which a program can open again as /dev/stdout.
        streams = [f"/proc/self/fd/{number}" for number in (2, *_list_streams(request))]
        try:
            confinement.deny_other_writes([*(views or ()), *files["writable"], *streams])
        except OSError as error:
            if views is None:
                raise _UnconfinedError("; ".join([*problems, str(error.strerror)])) from error
    return views


def _list_streams(request: Request) -> list[int]:
    return [request["options"][name] for name in ("stdin", "stdout") if name in request["options"]]


def _replace_missing_views(files: Files, views: list[str], options: dict[str, Any]) -> None:
    """Change the program's working folder and variables so that it uses copies."""
    project, home, variables = files["project"], files["home"], options["env"]
    for name in files["cache_variables"]:
        path = os.path.realpath(variables[name])
        if not any(confinement.is_within(path, folder) for folder in (*views, *files["writable"])):
            del variables[name]
    if {project, home} <= {None, *views}:
        return
    from dscheck.common.launching import copies  # slow to import, and seldom needed

    if project is not None and project not in views:
        if not os.path.exists(root := f"{files['copies']}/project"):
            copies.copy_project(project, root, files["writable"])
        options["cwd"] = root + project
    if home is not None and home not in views:
        variables["HOME"] = f"{files['copies']}/{copies.HOME}"
        if not os.path.exists(variables["HOME"]):
            copies.drop_caches(copies.create_home(files["copies"], home), files["writable"])


def _supervise(request: Request) -> int:
    """Start the server, wait for a reason to stop, kill its process tree, and return the exit status."""
    signals, wakeup = os.pipe()  # each signal arrives there as one byte, so that `select` can wait for it
    os.set_blocking(wakeup, False)
    signal.set_wakeup_fd(wakeup)
    for number in (signal.SIGCHLD, signal.SIGCONT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])  # the server would inherit the mask of dscheck's thread
    try:
        views = _confine(request)
        listening = watch_listening() if request["is_local"] else None
        _prctl(_PR_SET_CHILD_SUBREAPER, 1)
        # The kernel sends this signal when dscheck dies. SIGCONT wakes even a supervisor that was stopped.
        _prctl(_PR_SET_PDEATHSIG, signal.SIGCONT)
        server = subprocess.Popen(
            request["command"],
            process_group=0,
            preexec_fn=lambda: _prctl(_PR_SET_PDEATHSIG, signal.SIGKILL),
            **{"stdin": subprocess.DEVNULL, "stdout": sys.stderr, **request["options"]},
        )
    except _UnconfinedError as error:
        _report(unconfined=str(error))
        return 1
    except OSError as error:
        _report(error=[error.errno, error.strerror, error.filename])
        return 1
    try:
        for descriptor in _list_streams(request):  # so that dscheck notices when the server closes one
            os.close(descriptor)
        _report(pid=server.pid, views=views)
        # Wait while dscheck is alive, some child is left, and the server has not failed. A status of 0 does
        # not end the wait: the command may be a launcher that has left a daemon, which is then the server.
        while os.getppid() == request["parent"] and _reap(server) and not server.returncode:
            ready = select([signals, *filter(None, [listening])], [], [], _POLL_SECONDS)[0]
            if listening is not None and listening in ready:
                admit_listener(listening)
            if signals in ready and signal.SIGTERM in os.read(signals, 4096):
                break
    finally:
        _kill_tree(server)
    status = server.returncode or 0
    return 128 - status if status < 0 else status  # -N means signal N


def main() -> None:
    if line := sys.stdin.buffer.readline():
        sys.exit(_supervise(json.loads(line)))
