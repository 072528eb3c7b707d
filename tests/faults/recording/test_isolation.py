"""What a program under test can reach, as root, as an ordinary user, and in a container."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import Access, grant
from dscheck.common.launching.denials import find_denied_write
from dscheck.common.launching.sandbox import Sandbox, capture_output
from dscheck.common.redaction import redact
from dscheck.recording.processes import Server, describe_denied_writes, describe_private_files
from dscheck.recording.systems import resolve_system
from dscheck.simulation.servers.client_program.withheld import list_withheld_variables
from dscheck.testing import command, serve
from support.command import dscheck

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux confines programs")

DOCKER = [sys.executable, "-IS", str(Path(__file__).parents[1] / "simulation" / "container.py")]
LANDLOCK = "444"
MACHINES = {
    "as it is": [],
    "ordinary user": ["unshare", "--user", "--map-user=1000", "--map-group=1000"],
    "no namespaces": [*DOCKER, "--"],
    "no Landlock": [
        *DOCKER,
        *("--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined", "--cap-add=SYS_ADMIN"),
        *(f"--deny={LANDLOCK}", "--"),
    ],
}
POWERLESS = [*DOCKER, f"--deny={LANDLOCK}", "--"]
RUN_SCRIPTS = """
import sys
from dscheck.common.launching.access import Access
from dscheck.common.launching.sandbox import Sandbox

sandbox = Sandbox(Access.parse(writable=["out"]))
for script in sys.argv[1:]:
    program = sandbox.start(["sh", "-c", script], {}, log=1)
    program.wait(None)
    program.kill()
"""
OFFICE = """
import os
from dscheck.recording import Application, Role, Workload

class Office(Application):
    roles = {"desk": Role(["sh", "-c", "echo 0 > ${{STORE:-store}} && exec sleep 999"], serves_clients=True)}

    def draw(self, node):
        return self.run_command(node, ["sh", "-c", "cat ${STORE:-store}"]), os.environ.get("API_KEY")

class Visitors(Workload):
    def act(self, client):
        assert client.run("draw")[0] in ("precious", "", "0\\n")
"""


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The current folder, which has the file `store`. The home is beside it."""
    for name in ("project/out", "home/.cache/tool", "temporary"):
        (tmp_path / name).mkdir(parents=True)
    for name in ("project/store", "home/notes"):
        (tmp_path / name).write_text("precious")
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.setenv("TMPDIR", str(tmp_path / "temporary"))
    for name in ("DSCHECK_UNCONFINED", "XDG_CACHE_HOME"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path / "project"


@pytest.fixture
def elsewhere() -> Iterator[Path]:
    """A file outside all views."""
    if not os.access("/run/lock", os.W_OK):
        pytest.skip("there is no writable folder outside the views")
    with TemporaryDirectory(dir="/run/lock") as name:
        Path(name, "data").write_text("precious")
        yield Path(name, "data")


def run_on(machine: Sequence[str], *command: str) -> subprocess.CompletedProcess[str]:
    if subprocess.run([*machine, "true"], capture_output=True).returncode:
        pytest.skip("this machine cannot be imitated")
    return subprocess.run([*machine, *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def run_scripts(machine: Sequence[str], *scripts: str) -> str:
    """Run them in one sandbox, one after the other, and return their output."""
    return run_on(machine, sys.executable, "-c", RUN_SCRIPTS, *scripts).stdout


def run_script(sandbox: Sandbox, script: str) -> str:
    with TemporaryFile() as log:
        program = sandbox.start(["sh", "-c", script], {}, log=log)
        program.wait(None)
        program.kill()
        log.seek(0)
        return log.read().decode()


@pytest.mark.slow
@pytest.mark.parametrize("machine", MACHINES)
def test_changes_are_private_and_survive_a_restart(machine: str, project: Path, elsewhere: Path) -> None:
    change = "echo a > store; mkdir -p ~/.cache/tool; echo b > ~/.cache/tool/b; echo c > $TMPDIR/c"
    change += "; echo d > out/d"
    harm = f"echo e > {project}/../home/notes; rm {elsewhere}; echo f > {elsewhere}; rm -r {project}/../home"
    devices = "echo g > /dev/null && echo h > /dev/stderr && : <> /dev/ptmx && echo i"
    read = "cat store ~/.cache/tool/b $TMPDIR/c"
    output = run_scripts(MACHINES[machine], change, read, devices, harm)
    assert output.startswith("a\nb\nc\nh\ni\n")
    assert find_denied_write(output, has_namespace=machine != "no namespaces")
    for file in (project / "store", project.parent / "home/notes", elsewhere):
        assert file.read_text() == "precious"
    assert not any((project.parent / "home/.cache/tool").iterdir())
    assert (project / "out/d").read_text() == "d\n"
    assert not any((project.parent / "temporary").iterdir())


@pytest.mark.slow
def test_a_view_within_another_has_its_own_overlay(project: Path) -> None:
    """Otherwise an ordinary user could not write in a project below a folder of root's."""
    mounts = run_scripts(MACHINES["ordinary user"], "cat /proc/self/mounts")
    assert f"dscheck {project} overlay" in mounts


@pytest.mark.slow
def test_a_machine_that_cannot_confine_is_refused(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "set DSCHECK_UNCONFINED=1" in run_scripts(POWERLESS, "echo a > store")
    assert (project / "store").read_text() == "precious"
    monkeypatch.setenv("DSCHECK_UNCONFINED", "1")
    assert not run_scripts(POWERLESS, "echo a > store")
    assert (project / "store").read_text() == "a\n"


@pytest.mark.exhaustive
@pytest.mark.parametrize("time", [[], ["--real-time"]])
def test_simulate_refuses_such_a_machine_too(project: Path, time: list[str]) -> None:
    result = run_on(POWERLESS, sys.executable, "-m", "dscheck", "simulate", "echo", *time, "--", "true")
    assert (result.returncode, "DSCHECK_UNCONFINED=1" in result.stdout) == (4, True)


@pytest.mark.slow
def test_only_named_variables_are_passed(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DATABASE_URL", "real")
    monkeypatch.setenv("API_KEY", "sk_made_up_4711")
    with grant(["API_KEY", "MODE=a=b"]), closing(Sandbox()) as sandbox:
        assert run_script(sandbox, "echo $DATABASE_URL,$API_KEY,$MODE") == ",sk_made_up_4711,a=b\n"
    assert "4711" not in redact("the key sk_made_up_4711")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"env": ["DSCHECK_ABSENT"]}, "'DSCHECK_ABSENT', which is not set"),
        ({"env": [1]}, "must be a dict, or a list"),
        ({"env": ["=1"]}, "not the name of an environment variable"),
        ({"env": {"A": "\0"}}, "without NUL"),
        ({"writable": 1}, "write a list of paths"),
        ({"writable": ["absent/folder"]}, "create it first"),
    ],
)
def test_invalid_access_is_refused(options: dict[str, object], message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        Access.parse(**options)


@pytest.mark.parametrize(
    "line",
    [
        "PermissionError: [Errno 13] Permission denied: '/srv/a'",
        "Error: EACCES: permission denied, open '/srv/a'",
        "panic: open /srv/a: permission denied",
        "java.io.FileNotFoundException: /srv/a (Permission denied)",
        'called `Result::unwrap()` on Os { code: 13, kind: PermissionDenied, message: "Permission denied" }',
        "Error: Permission denied (os error 13)",
    ],
)
def test_a_denied_write_is_recognised_in_each_language(line: str) -> None:
    assert find_denied_write(f"ready\n{line}\nbye", has_namespace=False) == line
    assert not find_denied_write(line, has_namespace=True)


@pytest.mark.slow
def test_go_run_keeps_its_build_cache(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("GOCACHE", raising=False)
    (project / "go").write_text("#!/bin/sh\necho a > $GOCACHE/entry; echo b > ~/notes")
    (project / "go").chmod(0o755)
    capture_output([f"{project}/go", "run", "."], 60)
    assert (project.parent / "home/.cache/go-build/entry").exists()
    assert (project.parent / "home/notes").read_text() == "precious"


@pytest.mark.slow
def test_programs_that_run_at_the_same_time_share_their_views(project: Path) -> None:
    with closing(Sandbox()) as sandbox, closing(Sandbox()) as other:
        read, write = os.pipe()
        script = "cat store late; read line; test $(cat store) = a -a $(cat late) = b"
        first = sandbox.start(["sh", "-c", script], {}, log=subprocess.DEVNULL, stdin=read)
        os.close(read)
        run_script(sandbox, "echo a > store; echo b > late")
        os.close(write)
        assert first.wait(None) == 0
        first.kill()
        assert run_script(other, "cat store") == "precious"


@pytest.mark.slow
def test_denied_and_private_writes_are_explained(project: Path, elsewhere: Path) -> None:
    script = f"echo a > store; echo b > {elsewhere}"
    servers = [Server(["sh", "-c", script], project / f"n{node}.log") for node in range(2)]
    for server in servers:
        server.start()
        with pytest.raises(DscheckError, match=f"tried to write outside .*{elsewhere}.* with writable"):
            server.wait_until(lambda: False)
    assert [text[:2] for text in describe_denied_writes(servers)] == ["n0", "n1"]
    if servers[0]._sandbox._views:
        assert "its own version of store" in describe_private_files(servers)[0]


@pytest.mark.slow
def test_commands_of_handlers_share_private_files(
    project: Path, elsewhere: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DATABASE_URL", "real")
    monkeypatch.setenv("MODE", "fast")
    command(["sh", "-c", "echo $DATABASE_URL$MODE > store"], env=["MODE"])()
    assert (command("cat store")().output, (project / "store").read_text()) == ("fast\n", "precious")
    with pytest.raises(DscheckError, match="tried to write outside"):
        command(["cp", "store", elsewhere], check=False)()
    with pytest.raises(DscheckError, match="tried to write outside"):
        serve(["cp", "store", elsewhere])
    command(["cp", "store", elsewhere.with_name("copy")], writable=[elsewhere.parent])()
    assert elsewhere.with_name("copy").exists()


@pytest.mark.slow
def test_the_denied_write_of_an_adapter_is_no_mismatch(project: Path, elsewhere: Path) -> None:
    script = f"read line; echo {{}}; echo a > store; read line; echo a > {elsewhere}"
    result = dscheck("conform", "two_phase_commit", "--", "sh", "-c", script)
    assert (result.exit_code, "tried to write outside" in result.output) == (4, True), result.output
    assert (project / "store").read_text() == elsewhere.read_text() == "precious"


@pytest.mark.exhaustive
@pytest.mark.parametrize("mode", [["--rate=20"], ["--simulate", "--runs=1", "--workers=1", "--into=saved"]])
def test_an_application_leaves_the_project_alone(
    project: Path, mode: list[str], monkeypatch: pytest.MonkeyPatch, needs_supervisor: None
) -> None:
    (project / "office.py").write_text(OFFICE)
    monkeypatch.setenv("STORE", str(project / "store"))
    monkeypatch.setenv("API_KEY", "sk_made_up_0815")
    result = dscheck("record", "./office.py", "--for=0.3s", "--clients=1", *mode)
    assert result.exit_code == 0, result.output
    assert (project / "store").read_text() == "precious"
    if "--simulate" in mode:
        assert "0815" not in (project / "saved/history.jsonl").read_text()


def test_variables_that_simulated_clients_read_but_lack_are_listed(
    project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads = 'os.getenv("A"), os.environ["B"], "C" in os.environ, os.environ["PATH"], os.getenv("UNSET")'
    (project / "office.py").write_text(f"{OFFICE}\nread = lambda: ({reads})\n")
    for name in ("A", "B", "C", "D", "API_KEY"):
        monkeypatch.setenv(name, "1")
    omissions = list_withheld_variables(resolve_system("./office.py")[0], granted={"B"})
    assert [one.name.removeprefix("withheld-variable:") for one in omissions] == ["A", "API_KEY", "C"]


@pytest.mark.exhaustive
def test_a_simulated_node_without_namespaces_cannot_write_the_users_files(
    project: Path, needs_supervisor: None
) -> None:
    store = project / "store"
    command = [sys.executable, "-m", "dscheck", "simulate", "echo", "--runs=1", "--nodes=1", "--workers=1"]
    node = ["--", "sh", "-c", f"echo a 2> /dev/null > {store}"]
    result = run_on(MACHINES["no namespaces"], *command, *node)
    assert (result.returncode, store.read_text()) == (4, "precious")
    assert f"tried to write outside its own folders ({store})" in " ".join(result.stdout.split())


@pytest.mark.exhaustive
@pytest.mark.parametrize("machine", ["as it is", "ordinary user", "no namespaces"])
def test_a_simulated_node_can_write_a_granted_path(
    machine: str, project: Path, needs_supervisor: None
) -> None:
    command = [sys.executable, "-m", "dscheck", "simulate", "echo", "--runs=1", "--nodes=1", "--workers=1"]
    script = f"echo $MODE > {project}/out/file"
    run_on(MACHINES[machine], *command, "--writable=out", "--env=MODE=a", "--", "sh", "-c", script)
    assert (project / "out/file").read_text() == "a\n"


REACH = """
import os, socket, sys
from dscheck.common.launching.sandbox import Sandbox
from dscheck.recording.network.namespaces import NamespaceNetwork

network, (read, write) = NamespaceNetwork(2), os.pipe()
here, there = network.hosts
here.enter()
script = '''
import os, signal, socket
listeners = socket.create_server(("", 80)), socket.create_server(("10.0.0.1", 81))
os.write(1, b".")
signal.pause()
'''
program = Sandbox().start([sys.executable, "-ISc", script], {}, log=2, stdout=write)
os.close(write)
assert os.read(read, 1)
for host, address, port in (here, "127.0.0.1", 80), (here, here.address, 80), (there, here.address, 81):
    host.connect(address, port, 60).close()
# The switch keeps the order of packets, so an answer to this one would arrive before that to the next.
remote = there.run(socket.socket)
remote.setblocking(False)
remote.connect_ex((here.address, 80))
there.connect(here.address, 81, 60).close()
try:
    print(remote.getpeername())
except OSError:
    print("unreachable")
program.kill()
network.close()
"""


@pytest.mark.server
@pytest.mark.smoke
@pytest.mark.skipif(os.geteuid() != 0 or not os.path.exists("/dev/net/tun"), reason="needs root and TUN")
@pytest.mark.parametrize(("switch", "expected"), [("0", "unreachable"), ("1", "('10.0.0.1', 80)")])
def test_a_port_on_all_interfaces_is_only_for_this_computer(
    switch: str, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DSCHECK_UNCONFINED", switch)
    assert run_on([], sys.executable, "-c", REACH).stdout.strip() == expected
