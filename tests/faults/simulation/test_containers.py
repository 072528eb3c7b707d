"""`simulate` and `record` under Docker's restrictions, and with the options that their messages advise."""

from __future__ import annotations

import errno
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from shutil import copy
from tempfile import TemporaryDirectory
from typing import Any

import pytest

from dscheck.simulation.machines.restrictions import FailedCall, explain

HERE = Path(__file__).parent
PTRACE, PIDFD_GETFD = "101", "438"
NOBODY = ("--user", "65534")
NO_SECCOMP = ("--security-opt", "seccomp=unconfined")
NAMESPACES = (
    *NO_SECCOMP,
    "--security-opt",
    "apparmor=unconfined",
    "--security-opt",
    "systempaths=unconfined",
)
ONE_RUN = ("--runs=1", "--workers=1", "--for=0.5s", "--rate=20")
NODE = ("--", sys.executable, "-IS", "gossip_node.py")
SIMULATE = ("simulate", "broadcast", "--nodes=2", "--settle=1s", *ONE_RUN)
RECORD = ("record", "--simulate", *ONE_RUN, "--shrink=0")
SYSTEMS = """
import sys
from library_systems import Urllib
from dscheck.recording import Server

class Replicas(Urllib):
    sizes = range(2, 3)

    def start(self):
        '''Both nodes listen on the same port, and each gets a file that names the folder.'''
        self.address, self.port, script = "0.0.0.0", 80, self.folder / "start"
        script.write_text(f'mkdir -p $1; cd {self.folder}/$1; shift; echo {self.folder} > place; exec "$@"')
        for node, host in enumerate(self.network.hosts):
            command = ["sh", script, f"n{node}", *self.command("disk")]
            self.servers.append(Server(command, self.folder / f"{node}.log", host=host))
        self.address = host.address
        self.launch()

class Datagrams(Urllib):
    def command(self, storage):
        return [sys.executable, "-ISc", "import socket; socket.socket(type=socket.SOCK_DGRAM)"]

class OwnUser(Urllib):
    def start(self):
        super().start()
        Server(["sleep", "1000"], self.folder / "other.log", "nobody", self.network.hosts[0]).start()
"""


def test_one_message_advises_the_options_for_all_calls() -> None:
    text = explain(FailedCall("personality", errno.EPERM), FailedCall("unshare", errno.EPERM))
    assert text.startswith("personality and unshare failed: Operation not permitted; ")
    assert find_advice(text) == NAMESPACES


@pytest.mark.parametrize("failure", [("mount", errno.ENOMEM), ("mount_setattr", errno.ENOSYS), ("fork", 1)])
def test_no_option_is_advised_if_none_helps(failure: tuple[str, int]) -> None:
    assert "docker" not in explain(FailedCall(*failure))


def find_advice(text: str) -> tuple[str, ...]:
    match = re.search(r"`docker run ([^`]*)`", " ".join(text.split()))
    assert match, text
    return tuple(match[1].split())


class Container:
    """Runs commands in a folder that any user can write."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def execute(self, options: Sequence[str] | None, *command: str) -> subprocess.CompletedProcess[str]:
        """Without options, not even empty ones, there are no restrictions."""
        prefix = (
            [] if options is None else [sys.executable, "-IS", str(HERE / "container.py"), *options, "--"]
        )
        return subprocess.run([*prefix, *command], cwd=self.folder, capture_output=True, text=True)

    def run(self, options: Sequence[str] | None, *arguments: str, status: int = 0) -> str:
        """Run dscheck, and return its output on one line."""
        if (
            options
            and "--user" in options
            and self.execute(NOBODY, sys.executable, "-c", "import dscheck").returncode
        ):
            pytest.skip("other users cannot run this Python")
        result = self.execute(options, sys.executable, "-m", "dscheck", *arguments)
        assert result.returncode == status, result.stdout + result.stderr
        return " ".join((result.stdout + result.stderr).split())

    def simulate(self, options: Sequence[str] | None, *arguments: str) -> Any:
        self.run(options, *SIMULATE, "--json=result.json", *arguments, *NODE)
        return json.loads((self.folder / "result.json").read_text())


@pytest.fixture
def container(needs_supervisor: None) -> Iterator[Container]:
    with TemporaryDirectory() as name:
        container = Container(Path(name))
        if container.execute((), "true").returncode:
            pytest.skip("the restrictions need root")
        os.chmod(name, 0o777)
        for script in ("gossip_node.py", "http_node.py", "library_systems.py"):
            copy(HERE / script, name)
        (container.folder / "systems.py").write_text(SYSTEMS)
        yield container


@pytest.mark.parametrize(
    "user", [pytest.param((), marks=pytest.mark.slow), pytest.param(NOBODY, marks=pytest.mark.exhaustive)]
)
def test_time_is_simulated_and_the_account_names_what_is_denied(container: Container, user: Any) -> None:
    result = container.simulate(user)
    assert (result["verdict"], result["real_time_reason"], result["repeated"]) == ("holds", None, 1)
    assert not result["caveats"]["denials"]
    (text,) = (text for text in result["account"]["assumptions"] if "may not repeat exactly" in text)
    assert "personality and unshare failed" in text
    assert find_advice(text) == NAMESPACES


@pytest.mark.exhaustive
@pytest.mark.parametrize("user", [(), NOBODY])
def test_the_advised_options_give_exact_runs(container: Container, user: Any) -> None:
    result = container.simulate((*user, *NAMESPACES), "--strict")
    assert (result["repeated"], result["differing"]) == (1, [])
    assert "may not repeat" not in json.dumps(result["account"])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("options", "call"),
    [
        (NO_SECCOMP, "mount failed: Permission denied"),
        (NAMESPACES[:4], "mount failed: Operation not permitted"),
        ((*NAMESPACES, "--cap-add", "SYS_ADMIN"), "ioctl SIOCSIFFLAGS failed"),
    ],
)
def test_each_further_obstacle_is_named(container: Container, options: Any, call: str) -> None:
    account = container.simulate(options, "--strict")["account"]
    (text,) = (text for text in account["assumptions"] if "may not repeat exactly" in text)
    assert f"since process ids and paths vary ({call}" in text
    assert "isolated" not in json.dumps(container.simulate((*options, *find_advice(text)))["account"])


@pytest.mark.exhaustive
def test_a_run_is_the_same_without_pidfd_getfd(container: Container) -> None:
    container.run(None, *RECORD, "systems.py:Replicas", "--fault=kill", "--into=saved", "--allow-vacuous")
    options = (*NAMESPACES, "--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN", "--deny", PIDFD_GETFD)
    assert "it repeated exactly" in container.run(options, "replay", "saved", status=3)


@pytest.mark.exhaustive
def test_a_failure_is_shrunk_and_replayed(container: Container) -> None:
    arguments = ("--nodes=2", "--workers=1", "--fault=partition", "--for=2s", "--shrink=8", "--into=saved")
    assert "shrunk to" in container.run((), "simulate", "broadcast", *arguments, *NODE, status=1)
    assert find_advice(container.run((), "replay", "saved", status=1)) == NAMESPACES


@pytest.mark.exhaustive
def test_a_node_leaves_no_cache_for_the_next_run(container: Container) -> None:
    (container.folder / "main.py").write_text("import gossip_node")
    assert "1 identical" in container.run((), *SIMULATE, "--verbose", "--", sys.executable, "-S", "main.py")
    assert not (container.folder / "__pycache__").exists()


@pytest.mark.exhaustive
def test_a_denied_ptrace_is_refused(container: Container) -> None:
    reason = container.run(("--deny", PTRACE), *SIMULATE, *NODE, status=4)
    assert "ptrace failed" in reason
    assert find_advice(reason) == ("--cap-add", "SYS_PTRACE")


@pytest.mark.exhaustive
@pytest.mark.parametrize("user", [(), NOBODY])
def test_servers_have_their_own_ports_and_folders(container: Container, user: Any) -> None:
    text = container.run(user, *RECORD, "systems.py:Replicas", "--into=saved")
    assert "no violation in 1 run" in text
    assert "tried to write" not in text
    assert find_advice(text) == NAMESPACES
    places = [(container.folder / f"saved/{node}/data/{node}/place").read_text() for node in ("n0", "n1")]
    assert places == [f"{container.folder.parent}/dscheck-node\n"] * 2


@pytest.mark.exhaustive
def test_a_server_gets_no_socket_of_the_real_network(container: Container) -> None:
    text = container.run((), *RECORD, "systems.py:Datagrams", status=4)
    assert "UDP and raw sockets" in text
    assert "unshare failed" in text
    assert find_advice(text) == NAMESPACES


@pytest.mark.exhaustive
@pytest.mark.parametrize(("options", "call"), [((), "process_vm_readv"), (NAMESPACES, "setuid")])
def test_a_server_with_its_own_user(container: Container, options: Any, call: str) -> None:
    text = container.run(options, *RECORD, "systems.py:OwnUser", status=4)
    assert f"{call} failed" in text
    container.run((*options, *find_advice(text)), *RECORD, "systems.py:OwnUser")


@pytest.mark.exhaustive
@pytest.mark.skipif(not os.path.exists("/dev/net/tun"), reason="there is no TUN device")
def test_the_advice_for_network_faults_in_real_time(container: Container) -> None:
    code = "from dscheck.recording.network.namespaces import NamespaceNetwork as N; N(2).close()"
    text = container.execute((), sys.executable, "-c", code).stderr
    assert "unshare: Operation not permitted" in text
    assert container.execute(find_advice(text), sys.executable, "-c", code).returncode == 0
