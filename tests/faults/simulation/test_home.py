"""Each node has a home folder of its own, in which it also finds the user's files."""

import os
import site
import sys
from pathlib import Path

import pytest

from dscheck import simulate
from faults.simulation.test_host import ECHO, open_host, python, supervise
from faults.simulation.test_host_files import with_and_without_namespaces
from faults.simulation.test_supervisor import finish

pytestmark = [pytest.mark.usefixtures("needs_supervisor"), pytest.mark.slow]
CHANGES = """
import os, socket
os.chdir(os.environ["HOME"])
os.mkdir(".new")
with open(".tool/data/log", "a") as file: file.write("+")
with open(os.path.expanduser("~/.cache/tool/index"), "r+") as file: file.write("O")
os.remove(".config/tool/lock")
socket.socket(socket.AF_UNIX).bind(".run/control")
print(*(open(name).read() for name in (".tool/data/log", ".cache/tool/index", ".run/pid")))
"""


@pytest.fixture
def home(tmp_path, monkeypatch):
    for name in (".tool/data/log", ".cache/tool/index", ".config/tool/lock", ".run/pid"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text("old")
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def read_all(folder):
    return {path: path.is_file() and path.read_text() for path in folder.rglob("*")}


@with_and_without_namespaces
def test_changes_reach_neither_the_user_nor_another_node(home, isolate):
    before = read_all(home)
    assert supervise(python(CHANGES), 0, 1, isolate=isolate) == ["old+ Old old"] * 2
    assert read_all(home) == before


@with_and_without_namespaces
def test_home_survives_a_kill_and_loses_only_unsynced_data(home, isolate):
    script = "cat ~/.tool/data/log; printf + >>~/.tool/data/log"
    with open_host(["sh", "-c", script], isolate=isolate) as host:
        results = set()
        for seed in range(8):
            machine = host.create_machine()
            for expected in ("old", "old+"):
                machine.start(0)
                assert finish(machine) == expected
                machine.kill()
            machine.lose_power(seed)
            machine.start(0)
            results.add(finish(machine))
            assert not (machine.caveats.outside_files)
            assert not (machine.read_files())
        assert "old" in results
        assert all(result.startswith("old") for result in results)


def test_shim_and_user_packages_are_found(home, monkeypatch):
    monkeypatch.setattr(site, "USER_BASE", str(home / ".local"))
    packages = home / f".local/lib/python3.{sys.version_info.minor}/site-packages"
    packages.mkdir(parents=True)
    (packages / "mine.py").write_text("print('found')")
    (home / ".tool/python").symlink_to(Path(sys.executable).resolve())
    assert supervise(["sh", "-c", "~/.tool/python -c 'import mine'"], 0) == ["found"]


def test_table_of_users_has_that_home(monkeypatch):
    monkeypatch.delenv("HOME", raising=False)
    code = "import os, pwd; print(pwd.getpwuid(os.getuid()).pw_dir == os.environ['HOME'])"
    assert supervise(python(code), 0) == ["True"]


@pytest.mark.parametrize("real_time", [False, True])
@pytest.mark.parametrize("is_explicit", [False, True])
def test_simulation_keeps_only_an_explicit_home(home, real_time, is_explicit):
    check = f"assert home == '{home}'" if is_explicit else "os.mkdir(home + '/.cache/new')"
    command = python(ECHO.format(prelude=f"import os; home = os.environ['HOME']; {check}", statement="pass"))
    options = {"env": {"HOME": os.environ["HOME"]}} if is_explicit else {}
    simulate("echo", command, runs=1, nodes=2, seconds=0.3, workers=1, real_time=real_time, **options).check()
