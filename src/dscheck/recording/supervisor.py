"""The parent of one server: it kills the server's whole process tree once dscheck is gone.

It runs as a script in a session of its own, so it outlives `kill -9` of dscheck and of dscheck's process
group. On Linux it is a child subreaper: descendants that daemonize become its children and cannot escape.
Elsewhere it kills the server's process group.

`processes.Server` starts it, and exchanges lines of JSON with it:

    input   {"command": ["redis-server", ...], "options": {...}, "parent": 4711}
    output  {"pid": 4720}, or {"error": [...]} if the command cannot be started
    output  {"status": 0}, when that process exits

`options` are arguments of `subprocess.Popen`, and `parent` is dscheck's process id. The input may also name a
`folder`, which is deleted if dscheck dies. The server writes to the supervisor's standard error.

The supervisor exits when no descendant is left, or the command has failed. On SIGTERM, it kills the tree
first. Its exit status is the server's, as a shell reports it.

`PR_SET_PDEATHSIG` would not be enough: it reaches only a direct child. Nor would a process group, which a
process can leave with `setsid`.
"""

from __future__ import annotations

import ctypes
import json
import os
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from select import select
from typing import Any, Final

_PR_SET_PDEATHSIG: Final = 1
_PR_SET_CHILD_SUBREAPER: Final = 36
_POLL_SECONDS: Final = 0.2
"""The interval between checks of the parent, on systems that send no signal when it dies."""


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
        ctypes.CDLL(None).prctl(option, ctypes.c_ulong(value))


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


def _supervise(request: dict[str, Any]) -> int:
    """Start the server, wait for a reason to stop, kill its process tree, and return the exit status."""
    signals, wakeup = os.pipe()  # each signal arrives there as one byte, so that `select` can wait for it
    os.set_blocking(wakeup, False)
    signal.set_wakeup_fd(wakeup)
    for number in (signal.SIGCHLD, signal.SIGCONT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])  # the server would inherit the mask of dscheck's thread
    _prctl(_PR_SET_CHILD_SUBREAPER, 1)
    # The kernel sends this signal when dscheck dies. SIGCONT wakes even a supervisor that was stopped.
    _prctl(_PR_SET_PDEATHSIG, signal.SIGCONT)
    try:
        server = subprocess.Popen(
            request["command"],
            process_group=0,
            preexec_fn=lambda: _prctl(_PR_SET_PDEATHSIG, signal.SIGKILL),
            **{"stdin": subprocess.DEVNULL, "stdout": sys.stderr, **request["options"]},
        )
    except OSError as error:
        _report(error=[error.errno, error.strerror, error.filename])
        return 1
    try:
        _report(pid=server.pid)
        # Wait while dscheck is alive, some child is left, and the server has not failed. A status of 0 does
        # not end the wait: the command may be a launcher that has left a daemon, which is then the server.
        while os.getppid() == request["parent"] and _reap(server) and not server.returncode:
            if select([signals], [], [], _POLL_SECONDS)[0] and signal.SIGTERM in os.read(signals, 4096):
                break
    finally:
        _kill_tree(server)
        if "folder" in request and os.getppid() != request["parent"]:
            shutil.rmtree(request["folder"], ignore_errors=True)
    status = server.returncode or 0
    return 128 - status if status < 0 else status  # -N means signal N


if __name__ == "__main__" and (line := sys.stdin.buffer.readline()):
    sys.exit(_supervise(json.loads(line)))
