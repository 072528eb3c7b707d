"""A run does not depend on how dscheck was started, on `sys.path`, or on cached bytecode."""

import compileall
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import dscheck
from faults.simulation.test_host import supervise
from faults.simulation.test_host_files import with_and_without_namespaces

pytestmark = pytest.mark.usefixtures("needs_supervisor")
HERE = Path(__file__).parent
LIBRARY = (
    'name, größe = "\\N{BULLET}", [1 is 1]\naddresses = [id(x) for x in [bytes(n) for n in range(600)]]\n'
)
"""Compiling it imports `unicodedata`, and prints a warning."""
SENSITIVE = """
import importlib.metadata
from dscheck import simulate_system

def observe(self, node):
    import library
    return len(importlib.metadata.entry_points(group="none"))

def act(self, client):
    client.run("observe")
    assert client.run("generate") < 2

Office.observe, Visitors.act = observe, act

def test_office():
    sys.path[:0] = ["/usr/share", "/absent"]
    simulate_system(Office, Visitors, runs=1, seconds=1, rate=10, shrink=0, workers=1, into="run")
"""


@pytest.mark.slow
@with_and_without_namespaces
@pytest.mark.parametrize("level", [0, 1])
def test_python_node_is_the_same_with_missing_and_stale_bytecode(isolate, level, tmp_path, recwarn):
    code = (
        "import gc, sys, time; sys.path += sys.argv[1:]; import library\n"
        "print(time.time(), gc.get_count(), library.addresses)"
    )
    command = [sys.executable, "-OSc" if level else "-Sc", code, str(tmp_path)]
    (tmp_path / "library.py").write_text(f"{LIBRARY}print(__debug__)", "utf-8")
    first = supervise(command, 0, isolate=isolate)
    assert first[0].startswith(str(not level))
    compileall.compile_dir(tmp_path, quiet=1, optimize=level)
    assert supervise(command, 0, isolate=isolate) == first
    (tmp_path / "saved").mkdir()
    (tmp_path / "saved/host-files.json").touch()
    os.utime(tmp_path / "library.py", (1.7e9, 1.7e9))
    assert supervise(command, 0, isolate=isolate) == first


@pytest.mark.exhaustive
def test_application_has_the_same_run_under_each_launcher(tmp_path, recwarn):
    ignored = shutil.ignore_patterns("__pycache__")
    shutil.copytree(Path(dscheck.__file__).parent, tmp_path / "packages/dscheck", ignore=ignored)
    (folder := tmp_path / "tests").mkdir()
    (folder / "library.py").write_text(LIBRARY, "utf-8")
    (folder / "ticket_node.py").write_text("import library\n" + (HERE / "ticket_node.py").read_text())
    (folder / "office.py").write_text((HERE / "ticket_office.py").read_text() + SENSITIVE)
    (script := tmp_path / "bin/dscheck").parent.mkdir()
    script.write_text("from dscheck.cli import main\nmain()")
    variables = os.environ | {"PYTHONPATH": str(tmp_path / "packages"), "PYTHONDONTWRITEBYTECODE": ""}

    def launch(*words):
        done = subprocess.run(
            [sys.executable, *words], cwd=tmp_path, env=variables, capture_output=True, text=True, check=False
        )
        return done.stdout + done.stderr

    output = launch("-Bm", "pytest", "tests/office.py")
    assert json.loads((tmp_path / "run/plan.json").read_text())["system"]["client_program"], output
    assert "repeated exactly" in (output := launch(script, "replay", "run")), output
    compileall.compile_dir(folder, quiet=1)
    assert "repeated exactly" in (output := launch("-m", "dscheck", "replay", "run")), output
