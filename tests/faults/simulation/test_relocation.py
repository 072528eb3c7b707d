"""A saved plan runs in another checkout."""

from __future__ import annotations

import json
import shutil
import sys
from contextlib import closing
from pathlib import Path

import pytest

from dscheck.harness.plan import SECOND
from dscheck.harness.relocation import Place, describe_place, replace_paths
from dscheck.recording import read_plan
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")

SYSTEM = """
import sys
from dscheck.recording import JsonLinesSystem

class Other(JsonLinesSystem):
    pass

class Forgetful(JsonLinesSystem):
    name, has_leader, default_workload = "forgetful", False, "set"

    def command(self, node):
        return [sys.executable, "-IS", self.server_settings["server"], self.clients[node]]
"""
SERVER = """
import json, socket, sys, threading

def serve(connection):  # each reply depends on the script's path
    for line in connection.makefile():
        reply = {"by": __file__, "ok": [] if "elements" in line else True}
        connection.sendall(json.dumps(reply).encode() + b"\\n")

host, port = sys.argv[1].split(":")
listener = socket.create_server((host, int(port)))
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]]).start()
"""
WORKLOAD = """
from dscheck.recording.workloads.objects import Elements

class Own(Elements):
    pass
"""
NODE = r"""
read line
echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1,"by":"'$0'"}}'
read line
"""


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_files(root: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return root


def test_only_whole_folders_at_the_start_of_a_path_are_replaced() -> None:
    moves = {"/a": "/x", "/a/b": "/y"}
    assert replace_paths("/a:/a/b/c --in=/a/bc /ab /c/a", moves) == "/x:/y/c --in=/x/bc /ab /c/a"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("current", "folder", "file", "named", "expected"),
    [
        ("old", "old/run", "old/s.py", "", "old/s.py"),
        ("new", "old/run", "old/s.py", "", "new/s.py"),  # the current checkout comes first
        ("empty", "new/run", "old/s.py", "", "new/s.py"),
        ("empty", "empty/run", "old/s.py", "", "old/s.py"),
        ("new", "empty/run", "old/only.py", "", "old/only.py"),
        ("deep/new", "empty/run", "up.py", "", "deep/up.py"),
        ("empty", "empty/run", "old/s.py", "new/s.py", "new/s.py"),
    ],
)
def test_files_are_found_from_the_current_folder_or_from_the_plan(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, current, folder, file, named, expected
) -> None:
    names = "old/s.py old/only.py new/s.py up.py deep/up.py deep/new/x empty/x"
    write_files(tmp_path, dict.fromkeys(names.split(), ""))
    stored = describe_place(tmp_path / "old/run", str(tmp_path / "old"))["place"]
    monkeypatch.chdir(current)
    source = f"{tmp_path / file}:Class"
    relocation = Place(tmp_path / folder, stored).locate([source], named and str(tmp_path / named))
    assert relocation.apply(source) == f"{tmp_path / expected}:Class"


def test_another_project_with_a_file_of_the_same_name_is_no_checkout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_files(tmp_path, dict.fromkeys(["db/venv/python", "db/node.py", "other/venv/python"], ""))
    place = Place(tmp_path / "db/run", describe_place(tmp_path / "db/run", str(tmp_path / "db"))["place"])
    monkeypatch.chdir("other")
    assert not place.locate([f"{tmp_path}/db/venv/python", f"{tmp_path}/db/node.py"]).moves


def test_a_missing_python_environment_becomes_the_current_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "base_prefix", "/another")
    place = Place(Path("run"), {"working_folder": "/absent/db", "from_plan": "..", "python": "/absent/venv"})
    assert place.locate([]).apply("/absent/venv/bin/python") == f"{sys.prefix}/bin/python"


@pytest.mark.slow
@supervised
@pytest.mark.parametrize("alias", ["/absent/ci/db", "/usr/absent", "/tmp/absent/db"])
def test_a_node_sees_a_folder_at_any_alias_and_cannot_write_beside_it(tmp_path: Path, alias: str) -> None:
    write_files(tmp_path, {"node": "echo $0 $(echo x > own; cat own) $(mkdir /usr/x /x 2>&1 | wc -l)"})
    with closing(SupervisedHost(Program.resolve(["sh", "./node"]))) as host:
        if not host.is_isolated:
            pytest.skip("aliases need namespaces")
        host.aliases = {str(tmp_path): alias}
        with closing(host.create_machine()) as machine:
            machine.start(0)
            output = b"".join(chunk.data for chunk in machine.run(0, SECOND).output)
            assert (output.decode(), machine.read_files()) == (f"{alias}/node x 2\n", {"data/own": b"x\n"})


@pytest.mark.slow
@supervised
def test_a_node_program_that_depends_on_its_path_repeats_in_another_checkout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(write_files(tmp_path / "ci", {"bin/node": NODE}))
    options = "echo --nodes 1 --runs 1 --shrink 0 --into run -- sh bin/node"
    assert dscheck("simulate", *options.split()).exit_code == 1
    monkeypatch.chdir(shutil.move(tmp_path / "ci", tmp_path / "laptop"))
    assert "it repeated exactly" in dscheck("replay", "run", "--into", "again").stdout
    assert "it repeated exactly" in dscheck("replay", "again").stdout
    # An alias must not replace a program that the user has named.
    write_files(tmp_path / "ci", {"bin/node": NODE.replace("by", "from")})
    assert "it differs" in dscheck("replay", "run", "--", "sh", tmp_path / "ci/bin/node").stdout


@pytest.mark.slow
@supervised
def test_servers_repeat_in_another_checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def replay(*arguments: object) -> str:
        return dscheck("replay", tmp_path / "download", *arguments).output

    files = {"tests/system.py": SYSTEM, "tests/load.py": WORKLOAD, "server.py": SERVER}
    monkeypatch.chdir(write_files(tmp_path / "ci", files))
    options = "--simulate --runs 1 --for 0.3s --rate 10 --shrink 0 --setting server=server.py --into run"
    dscheck("record", "tests/system.py:Forgetful", "--workload", "tests/load.py", *options.split())
    shutil.move("run", tmp_path / "download")
    monkeypatch.chdir(tmp_path)
    shutil.move("ci", "laptop")
    assert "add `-- ./FILE.py`" in replay()
    assert "it repeated exactly" in replay("--", "laptop/tests/system.py")

    plan = json.loads(Path("download/plan.json").read_text())
    del plan["place"]  # as in release 0.4.0
    Path("download/plan.json").write_text(json.dumps(plan))
    monkeypatch.chdir("laptop")
    assert "it repeated exactly" in replay()
    Path("tests/system.py").rename("tests/renamed.py")
    assert "it repeated exactly" in replay("--", "tests/renamed.py")


@pytest.mark.slow
def test_a_real_run_is_recorded_again_in_another_checkout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    system = (
        "from dscheck.recording.systems import load_system_class\nclass Own(load_system_class('sqlite')): ..."
    )
    monkeypatch.chdir(write_files(tmp_path / "ci", {"system.py": system}))
    options = "./system.py --for 0.01s --clients 1 --setting cache_size=100 --into run"
    assert dscheck("record", *options.split()).exit_code == 0
    monkeypatch.chdir(shutil.move(tmp_path / "ci", tmp_path / "laptop"))
    assert read_plan(Path("run")).system == f"{tmp_path}/laptop/system.py:Own"
    Path("system.py").rename("renamed.py")
    assert dscheck("replay", "run", "--into", "again", "--", "./renamed.py").exit_code == 3
    assert read_plan(Path("again")).system_options["server_settings"] == {"cache_size": "100"}
