"""On Windows and macOS, each command works or refuses in one line."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest

from dscheck.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="emulates on Linux")]

HERE = Path(__file__).parent
INPUTS = HERE.parents[1] / "compatibility/inputs"
STORED = HERE.parents[1] / "compatibility/releases/fdc8d38d/files"
LAMP = "./lamp.py:Lamp"

# Each case has commands that are separated by semicolons, and the exit code and some output of the last.
PORTABLE = [
    ("guide", 0, "dscheck on one page"),
    ("models peterson", 0, "Peterson"),
    ("skill", 0, "SKILL.md"),
    ("new mine.py", 0, "mine.py"),
    (f"explore {LAMP} --memory 4G --disk states --html a.html --junit a.xml --sarif a.sarif", 0, "holds"),
    ("explore ./lamp.py:Overheats --walks --workers 2", 1, "Overheats"),
    ("explore ./endless.py --time 0.5", 3, "time limit"),
    (f"explore {LAMP} --checkpoint saved; resume saved", 0, "holds"),
    ("explore ./lamp.py:Overheats --json a.json; replay a.json", 1, "still fails"),
    (f"step {LAMP}", 0, "status 200"),
    (f"graph {LAMP} --dot -", 0, "digraph"),
    (f"sweep {LAMP}", 0, "holds"),
    (f"prove {LAMP} --most 3", 0, "Lamp"),
    (f"mutate {LAMP} --workers 2", 1, "2 caught"),
    (f"follow {LAMP} lamp.jsonl", 0, "Lamp"),
    (f"conform {LAMP} --itf runs", 0, "runs"),
    ("verify register.jsonl --time 10m --html a.html", 1, "linearizable"),
    ("verify register.jsonl --disk parts", 1, "linearizable"),
    ("verify {stored}/run", 0, "is strict-serializable"),
    ("stats register.jsonl", 0, "operations"),
    ("convert register.jsonl a.csv", 0, "a.csv"),
    ("matrix --help", 0, "Usage"),
    ("record --help", 0, "Usage"),
    ("simulate --help", 0, "Usage"),
]
NOT_ON_WINDOWS = [
    (f"conform {LAMP} -- sh lamp_adapter.sh", 1, "differs from Lamp"),
    ("record sqlite --for 1 --rate 50 --clients 2 --into run", 0, "run"),
    ("record ./register_system.py --for 1 --rate 50 --into run", 0, "run"),
    ("record ./register_system.py --simulate", 4, "the supervisor needs Linux"),
    ("crash --folder . --check true -- true", 4, "the supervisor needs Linux"),
    ("matrix sqlite --times 1 --isolation deferred", 0, "SQLite"),
    ("simulate echo --nodes 1 --runs 1 --for 1 --rate 20 --real-time -- sh ./echo_node.sh", 1, "real time"),
    ("replay {stored}/run", 3, "recorded: "),
    ("replay {stored}/simulated --real-time -- sh ./echo_node.sh", 1, "real time"),
]
ENDLESS = """
from dscheck import Model, action, var

class Endless(Model):
    is_done: bool = var(False)

    @action
    def spin(self):
        while True:
            pass
"""
LIBRARY = """
import pkgutil, sys
import dscheck
from dscheck import *
from dscheck.testing import linearizable
from hypothesis import settings

for module in pkgutil.walk_packages(dscheck.__path__, "dscheck."):
    try:
        if not module.name.endswith("__main__"):
            __import__(module.name)
    except ModuleNotFoundError as error:
        assert error.name not in sys.stdlib_module_names, module.name  # an extra may be missing

class Ids:
    last = 0

    def take(self) -> int:
        last = self.last
        self.last = last + 1
        return last

try:
    linearizable(clients=2, calls=1, settings=settings(report_multiple_bugs=False))(lambda: Ids())()
except AssertionError as error:
    print(error)
"""


def build_environment(platform):
    path = os.pathsep.join([str(HERE), *map(os.path.abspath, sys.path)])
    return {**os.environ, "PYTHONPATH": path, "EMULATED_PLATFORM": platform, "COLUMNS": ""}


@pytest.fixture(scope="module", params=["win32", "darwin"])
def platform(request):
    return request.param


@pytest.fixture(scope="module")
def worker(platform):
    with subprocess.Popen(
        [sys.executable, HERE / "worker.py"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=build_environment(platform),
    ) as process:
        yield process
        process.kill()


@pytest.mark.parametrize("case", PORTABLE + NOT_ON_WINDOWS, ids=lambda case: case[0])
def test_a_command_works_or_refuses_in_one_line(platform, worker, case, tmp_path):
    commands, expected_code, expected_text = case
    if platform == "win32" and case in NOT_ON_WINDOWS:
        expected_code, expected_text = 4, "does not work on Windows"
    shutil.copytree(INPUTS, tmp_path, dirs_exist_ok=True)
    (tmp_path / "endless.py").write_text(ENDLESS, "utf-8")
    tmp_path.chmod(0o777)  # as every writable folder on Windows
    for command in commands.split(";"):
        arguments = [word.format(stored=STORED) for word in command.split()]
        print(json.dumps([str(tmp_path), arguments]), file=worker.stdin, flush=True)
        code, output = json.loads(worker.stdout.readline())
    assert code == expected_code, output
    assert expected_text in output
    if code == 4:
        assert len(output.splitlines()) == 1, output


def test_every_command_has_a_case():
    tested = {commands.split(";")[-1].split()[0] for commands, _, _ in PORTABLE + NOT_ON_WINDOWS}
    assert tested == set(main.list_commands(click.Context(main)))


def test_every_module_imports_and_a_race_is_found_on_windows(tmp_path):
    (tmp_path / "library.py").write_text(LIBRARY, "utf-8")
    output = subprocess.check_output(
        [sys.executable, "library.py"], cwd=tmp_path, env=build_environment("win32"), text=True
    )
    assert "Ids is not linearizable" in output
