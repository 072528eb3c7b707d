"""No node outlives dscheck, however it was started and however dscheck ends."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import Server, descendants, wait_until
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.process_info import is_running

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has subreapers")

NODE = """
import os, socket, sys
port, mode = int(sys.argv[1]), sys.argv[2]
if mode == "daemon":
    os.fork() and os._exit(0)
    os.setsid()
    os.fork() and os._exit(0)
if mode == "fork" and os.fork() == 0:
    os.setsid()
test = socket.create_connection(("127.0.0.1", port))
test.sendall(b"%d\\n" % os.getpid())
test.recv(1)
"""
"""A node that reports to the test, and ends when the test disconnects: the connection closes if it dies."""
SYSTEM = """
import os, sys
from dscheck.recording.processes import Server, run_setup_command
from dscheck.recording.systems.databases.sqlite import Sqlite

class Mine(Sqlite):
    requires_single_process = False

    def start(self):
        super().start()
        node = [sys.executable, "-S", "node.py", os.environ["TEST_PORT"]]
        shell = ["sh", "-c", 'env -i "$@" plain; true', "sh", *node]
        for command in (shell, [*node, "daemon"], [*node, "fork"]):
            self.servers.append(Server(command, self.folder / "node.log"))
            self.servers[-1].start()
        run_setup_command([*node, "daemon"])
        type(self).start = Sqlite.start  # `matrix` makes further instances
"""


def accept(listener: socket.socket, stack: ExitStack) -> tuple[socket.socket, int]:
    node = stack.enter_context(listener.accept()[0])
    return node, int(node.recv(99))


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("command", "whole_group", "stopped"),
    [
        ("record --for 9m", False, False),
        ("record --for 9m --processes 2", False, True),
        ("record --for 9m --processes 2", True, False),
        ("matrix --times 100", True, True),
    ],
)
def test_kill_9_leaves_no_node(command: str, whole_group: bool, stopped: bool, tmp_path: Path) -> None:
    (tmp_path / "node.py").write_text(NODE)
    (tmp_path / "mine.py").write_text(SYSTEM)
    with socket.create_server(("127.0.0.1", 0)) as listener, ExitStack() as stack:
        environment = {**os.environ, "TEST_PORT": str(listener.getsockname()[1]), "TMPDIR": str(tmp_path)}
        arguments = [sys.executable, "-m", "dscheck", *command.split(), "mine.py"]
        process = stack.enter_context(
            subprocess.Popen(arguments, cwd=tmp_path, env=environment, process_group=0)
        )
        stack.callback(process.kill)
        nodes = [accept(listener, stack) for _ in range(5)]
        if "--processes" in command:
            history = tmp_path / "sqlite-append-1" / "history.jsonl"
            assert wait_until(lambda: history.exists() and "client 8" in history.read_text(), TIMEOUT_SECONDS)
        processes = descendants(process.pid)
        for _, pid in nodes if stopped else ():
            os.kill(pid, signal.SIGSTOP)
        os.kill(-process.pid if whole_group else process.pid, signal.SIGKILL)
        assert [node.recv(1) for node, _ in nodes] == [b""] * 5
    assert wait_until(lambda: not any(map(is_running, processes)), TIMEOUT_SECONDS)


@pytest.mark.slow
def test_faults_reach_a_node_that_daemonizes(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener, ExitStack() as stack:
        server = Server(
            [sys.executable, "-S", "-c", NODE, listener.getsockname()[1], "daemon"], tmp_path / "log"
        )
        stack.callback(server.kill)
        for end in (server.kill, lambda: server.stop(signal.SIGTERM)):
            server.start()
            node, pid = accept(listener, stack)
            server.wait_until(lambda pid=pid: server.processes == [pid])
            with server.paused():
                status = Path(f"/proc/{pid}/status")
                assert wait_until(lambda status=status: "stopped" in status.read_text(), TIMEOUT_SECONDS)
            end()
            assert (node.recv(1), server.processes) == (b"", [])


@pytest.mark.slow
def test_a_node_that_cannot_start_is_reported(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError, match="missing"):
        Server([tmp_path / "missing"], tmp_path / "log").start()
    server = Server(["sh", "-c", "sleep 999 & echo fatal: no port; exit 1"], tmp_path / "log")
    server.start()
    with pytest.raises(DscheckError, match="sh exited with status 1: fatal: no port"):
        server.wait_until(lambda: False)
