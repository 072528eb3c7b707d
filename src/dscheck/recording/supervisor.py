"""The parent of one server: it kills the server's whole process tree once dscheck is gone.

It runs as a script in a session of its own, so it outlives `kill -9` of dscheck and of dscheck's process
group. On Linux it is a child subreaper: descendants that daemonize become its children and cannot escape.
Elsewhere it kills the server's process group.

Protocol, in lines of JSON: it reads what to start from standard input. It writes `{"pid": ...}` or
`{"error": ...}` to standard output, and `{"status": ...}` when that process exits. The server writes to the
supervisor's standard error. SIGTERM makes it kill the tree and exit. It exits with the server's status, as a
shell reports it. If dscheck is gone, it also deletes the request's `folder`, if there is one.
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
    for parent in tree:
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
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == server.pid and server.returncode is None:
                server.returncode = os.waitstatus_to_exitcode(ended[1])
                _report(status=server.returncode)
    except ChildProcessError:
        return False
    return True


def _kill_tree(server: subprocess.Popen[bytes]) -> None:
    if server.returncode is None or sys.platform != "linux":
        with suppress(OSError):
            os.killpg(server.pid, signal.SIGKILL)
    while _reap(server):  # repeat, to catch processes that were forked in the meantime
        for process in descendants(os.getpid()):
            with suppress(OSError):
                os.kill(process, signal.SIGKILL)
        select([], [], [], 0.005)


def _supervise(request: dict[str, Any]) -> int:
    signals, wakeup = os.pipe()
    os.set_blocking(wakeup, False)
    signal.set_wakeup_fd(wakeup)
    for number in (signal.SIGCHLD, signal.SIGCONT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])  # the server would inherit the mask of dscheck's thread
    _prctl(_PR_SET_CHILD_SUBREAPER, 1)
    _prctl(_PR_SET_PDEATHSIG, signal.SIGCONT)  # which also wakes a supervisor that was stopped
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
        # A launcher that exits with 0 may have left a daemon: that is the server from then on.
        while os.getppid() == request["parent"] and _reap(server) and not server.returncode:
            if select([signals], [], [], _POLL_SECONDS)[0] and signal.SIGTERM in os.read(signals, 4096):
                break
    finally:
        _kill_tree(server)
        if "folder" in request and os.getppid() != request["parent"]:
            shutil.rmtree(request["folder"], ignore_errors=True)
    status = server.returncode or 0
    return 128 - status if status < 0 else status


if __name__ == "__main__" and (line := sys.stdin.buffer.readline()):
    sys.exit(_supervise(json.loads(line)))
