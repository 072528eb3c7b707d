"""`record --simulate` with clients that open their own sockets."""

import json
import shutil
import socket
from contextlib import suppress
from pathlib import Path

import pytest

from dscheck import DscheckError, Verdict, simulate_system
from dscheck.recording.systems.key_value.redis import Redis
from dscheck.recording.workloads.objects import ReadYourWrites
from dscheck.simulation.servers.client_program.choice import locate_class
from dscheck.simulation.servers.system import SimulatedSystem
from faults.simulation import library_systems as systems
from faults.simulation.test_servers import Sets
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")


def simulate(system, workload=None, **options):
    return simulate_system(
        system, workload, **{"runs": 1, "seconds": 0.5, "rate": 20, "shrink": 0, **options}
    )


class Mixed(Sets):
    """Its sessions connect through dscheck, but its health check does not."""

    def answers(self, node=0):
        address, port = self.clients[node].split(":")
        with suppress(OSError), socket.create_connection((address, int(port)), 1):
            return True
        return False


def test_only_a_class_that_connects_by_itself_needs_the_program():
    places = [SimulatedSystem(system).begins_in_program for system in (Redis, Sets, systems.Urllib)]
    assert places == [False, False, True]
    assert locate_class(systems.Urllib).name == "Urllib"
    assert locate_class(type("Local", (Sets,), {})) is None


IMPORT = "from dscheck.recording import open_connection"
CLASS = """
from faults.simulation.library_systems import {base}
{head}

class Own({base}):
    {body}
"""
FETCH = """def fetch(self, *request):
        connect = getattr(recording, "open_connection")
        with connect(self.network.hosts[0], self.address, self.port) as connection:
            connection.sendall(format_request(*request))
            return connection.makefile("rb").read().partition(b"\\r\\n\\r\\n")[2]

    def answers(self, node=0):
        with suppress(NoEffect):
            return super().answers(node)
"""
FETCH_IMPORTS = """
from contextlib import suppress
from dscheck import recording
from dscheck.recording import NoEffect
from faults.simulation.library_systems import format_request
"""


def write_class(folder, head, body="pass", base="Urllib"):
    file = folder / "own_system.py"
    file.write_text(CLASS.format(head=head, body=body, base=base))
    return f"{file}:Own"


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("head", "body", "expected"),
    [
        ("# not with open_connection or host.connect()", "pass", True),
        ("", '"""Unlike open_connection, it has a pool."""', True),
        (f"NOTE = {IMPORT!r}", "pass", True),
        ("from asyncio import open_connection", "pass", True),
        ("import asyncio", "def f(self): asyncio.open_connection()", True),
        ("from dscheck import recording", "def f(self): recording.open_connection()", False),
        ("", f"def f(self): {IMPORT}", False),
        ("", "def f(self): self.network.hosts[0].connect()", False),
        (IMPORT, "pass", False),
        (f"{IMPORT} as connect", "pass", False),
        (IMPORT, "driver = 'ctypes'", True),
    ],
)
def test_imports_and_declarations_choose_the_place_and_text_does_not(head, body, expected, tmp_path):
    assert SimulatedSystem(write_class(tmp_path, head, body)).begins_in_program is expected


@pytest.mark.exhaustive
@supervised
def test_program_imports_a_class_of_a_package(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "stores").mkdir()
    (tmp_path / "stores/__init__.py").write_text("from .own_system import Own")
    (tmp_path / "stores/limits.py").write_text("SIZE = 1")
    write_class(tmp_path / "stores", "from .limits import SIZE")
    assert simulate("stores.own_system:Own", into="run").verdict is Verdict.HOLDS
    assert json.loads(Path("run/plan.json").read_text())["system"]["client_program"]
    assert "it repeated exactly" in dscheck("replay", "run").stdout


@pytest.mark.exhaustive
@supervised
def test_native_client_moves_to_the_program_despite_an_unused_import(tmp_path):
    result = simulate(write_class(tmp_path, IMPORT, base="Native"), start_timeout=2)
    assert result.verdict is Verdict.HOLDS, str(result)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize("in_program", [True, False])
def test_plan_repeats_in_the_place_of_its_run(in_program, tmp_path, monkeypatch):
    """The class would now begin in the other place."""
    monkeypatch.chdir(tmp_path)
    heads = {True: FETCH_IMPORTS, False: FETCH_IMPORTS + IMPORT}
    source = write_class(tmp_path, heads[in_program], FETCH)
    assert simulate(source, into="run").verdict is Verdict.HOLDS
    plan = json.loads(Path("run/plan.json").read_text())
    assert plan["system"]["client_program"] is in_program
    Path("alone").mkdir()
    Path("alone/plan.json").write_text(json.dumps(plan))
    write_class(tmp_path, heads[not in_program], FETCH)
    assert "it repeated exactly" in dscheck("replay", "alone").stdout


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(
    "system", [systems.Pool, systems.Asyncio, systems.Tls, systems.Native, systems.Commands, Mixed]
)
def test_correct_server_holds_and_repeats(system):
    if system is systems.Tls and not shutil.which("openssl"):
        pytest.skip("needs openssl")
    result = simulate(system)
    assert (result.verdict, result.repeated, result.differing) == (Verdict.HOLDS, 1, ()), str(result)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(("fault", "setting"), [("kill", "storage=memory"), ("forget", "storage=disk")])
def test_lost_write_is_found_and_replayed(fault, setting, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    options = (
        f"--simulate --for 2s --rate 20 --fault {fault} --setting {setting} --shrink 3 --workers 1 --into run"
    )
    result = dscheck("record", f"{systems.__file__}:Urllib", *options.split())
    assert result.exit_code == 1, result.output
    assert "it repeated exactly" in dscheck("replay", "run").stdout
    assert Path("run/c0.log").exists()


@pytest.mark.exhaustive
@supervised
def test_step_that_deletes_data_is_refused():
    with pytest.raises(DscheckError, match="cannot simulate a step that deletes log"):
        simulate(systems.Urllib, faults=["wipe"], runs=5, seconds=2)


@pytest.mark.exhaustive
@supervised
def test_class_has_simulated_time_and_its_error_has_its_line(monkeypatch):
    monkeypatch.setenv("NOTE", "with the environment")
    monkeypatch.setattr(systems.Sleeping, "seconds", 50)
    expected = r"library_systems.py, line \d+: LookupError: slept 50 s in 2030, with the environment"
    with pytest.raises(DscheckError, match=expected):
        simulate(systems.Sleeping, env=["NOTE"])


@pytest.mark.exhaustive
@supervised
def test_client_does_not_reach_the_real_loopback():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        with pytest.raises(DscheckError, match="ConnectionRefusedError"):
            simulate(systems.Outside, server_settings={"port": str(listener.getsockname()[1])})
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


@pytest.mark.exhaustive
@supervised
def test_end_of_the_program_is_an_error_and_no_finding():
    with pytest.raises(DscheckError, match="class has ended: fatal: a crash in native code"):
        simulate(systems.Exiting)


@pytest.mark.exhaustive
@supervised
def test_workload_with_a_socket_of_its_own_is_refused():
    class Connecting(ReadYourWrites):
        def act(self, client):
            socket.create_connection((client.session.system.address, client.session.system.port))

    with pytest.raises(DscheckError, match="opens a socket of its own; a workload must leave that to"):
        simulate(systems.Urllib, Connecting)


@pytest.mark.slow
@supervised
def test_class_that_cannot_be_imported_is_refused_with_the_remedy():
    with pytest.raises(
        DscheckError, match="a socket of its own; define the class at the top level of a file"
    ):
        simulate(
            type("Local", (systems.Pool,), {"start": systems.Urllib.start, "fetch": systems.Urllib.fetch})
        )
