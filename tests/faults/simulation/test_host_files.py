"""A run depends little on the files of its host, and a replay names those that differ."""

import compileall
import os
import re
import socket
import subprocess
import sys

import pytest

from dscheck import simulate
from dscheck.harness.relocation import Relocation
from dscheck.simulation.machines import fixed_files, supervised
from dscheck.simulation.replay import replay_folder
from dscheck.simulation.search.host_files import HostFiles
from faults.simulation.test_host import ECHO, needs_compiler, python, run_natively, supervise

pytestmark = pytest.mark.usefixtures("needs_supervisor")
with_and_without_namespaces = pytest.mark.parametrize("isolate", [True, False])


def add_user(monkeypatch):
    tables = fixed_files.read_tables()
    tables["/etc/passwd"] += "extra:x:1777:1777::/:/bin/sh\n"
    monkeypatch.setattr(supervised, "read_tables", lambda: tables)


def save(folder, prelude):
    """Save a run whose replies have the `value` that the prelude computes."""
    command = python(ECHO.format(prelude=prelude, statement="reply['value'] = value"))
    simulate("echo", command, runs=1, nodes=1, seconds=1, workers=1, into=folder)


def replay(folder, into=None):
    return str(replay_folder(folder, lambda _: None, command=(), workload=None, into=into))


@pytest.mark.slow
@with_and_without_namespaces
def test_a_program_reads_the_fixed_files(isolate):
    command = ["sh", "-c", "cd /etc; cat ./resolv.conf; stat -c '%s %a %F' /etc/machine-id"]
    assert supervise(command, 0, isolate=isolate) == ["nameserver 127.0.0.1\n33 644 regular file"]


@pytest.mark.slow
def test_the_name_of_the_host_is_fixed():
    assert supervise(["uname", "-n"], 0) == ["dscheck"]


@pytest.mark.slow
@with_and_without_namespaces
def test_users_groups_and_names_of_the_host_are_found(isolate):
    accounts = python(
        "import grp, pwd\n"
        "print(sorted({(user[0], pwd.getpwnam(user[0])[2:4], user[5:]) for user in pwd.getpwall()}))\n"
        "print(sorted({(group.gr_name, group.gr_gid, *group.gr_mem) for group in grp.getgrall()}))"
    )
    [listed] = supervise(accounts, 0, isolate=isolate)
    assert re.sub(r"[^']*/dscheck-home", os.path.expanduser("~"), listed) == run_natively(accounts, "/")
    others = python(
        "import os, socket, zoneinfo\n"
        f"print(*set(map(socket.gethostbyname, ['localhost', os.uname()[1], {socket.gethostname()!r}])))\n"
        "file = open('/etc/localtime', 'rb')\n"
        "print(os.fstat(file.fileno()) == os.stat(file.name), zoneinfo.ZoneInfo.from_file(file).tzname(None))"
    )
    assert supervise(others, 0, isolate=isolate) == ["127.0.0.1\nTrue UTC"]


@pytest.mark.slow
@with_and_without_namespaces
def test_a_further_user_takes_no_time_to_read(isolate, monkeypatch):
    command = ["sh", "-c", "while IFS=: read name _; do last=$name; done </etc/passwd; date +$last,%N"]
    _, time = supervise(command, 0, isolate=isolate)[0].split(",")
    add_user(monkeypatch)
    assert supervise(command, 0, isolate=isolate) == [f"extra,{time}"]


@pytest.mark.slow
@with_and_without_namespaces
def test_an_import_takes_the_same_time_from_any_folder_and_with_cached_bytecode(isolate, tmp_path):
    def measure(*folders):
        code = "import sys, time; sys.path += sys.argv[1:]; import library; print(time.time_ns())"
        return supervise([sys.executable, "-Sc", code, *map(str, folders)], 0, isolate=isolate)

    (tmp_path / "library.py").write_text("value = 1")
    first = measure(tmp_path)
    compileall.compile_dir(tmp_path, quiet=1)
    assert measure("/usr", tmp_path / "absent", tmp_path) == first


@pytest.mark.exhaustive
def test_time_passes_in_an_endless_loop_over_a_file_of_the_host():
    script = "while [ -d /usr ]; do :; done & sleep 0.1; kill $!; echo woke"
    assert supervise(["sh", "-c", script], 0) == ["woke"]


@pytest.mark.slow
def test_a_replay_has_the_saved_users(tmp_path, monkeypatch):
    save(tmp_path / "run", "value = len(open('/etc/passwd').read())")
    add_user(monkeypatch)
    assert "repeated exactly" in replay(tmp_path / "run", into=tmp_path / "again")
    assert "repeated exactly" in replay(tmp_path / "again")
    (tmp_path / "run" / "host-files.json").write_text("damaged")
    assert "differs from the saved run" in replay(tmp_path / "run")


@pytest.mark.exhaustive
@needs_compiler
def test_a_replay_names_the_first_program_or_library_that_differs(tmp_path):
    program, library = tmp_path / "program", tmp_path / "library.so"

    def build(file, value, *options):
        source = f"int main() {{ return {value}; }}"
        subprocess.run(["cc", *options, "-xc", "-o", file, "-"], input=source, text=True, check=True)

    build(program, 1)
    build(library, 1, "-shared")
    prelude = f"import ctypes, os; value = os.system('{program}'), ctypes.CDLL('{library}').main()"
    save(tmp_path / "run", prelude)
    assert "host file" not in replay(tmp_path / "run")
    build(library, 2, "-shared")
    assert f"{library} differs from the saved run's\n" in replay(tmp_path / "run")
    build(program, 2)
    assert f"{program} differs from the saved run's; likewise {library}" in replay(tmp_path / "run")


@pytest.mark.parametrize(
    ("saved", "new", "expected"),
    [
        ({"/old/a": "1"}, {"/new/a": "1"}, "were not compared"),
        ({"/old/a": "1"}, {"/new/b": "3", "/new/a": "2"}, "/new/a differs"),
        ({"/x/a": "1", "/y/a": "2"}, {"/x/a": "2", "/y/a": "1"}, "/x/a differs"),
        ({"/old/a": "1"}, {"/new/b": "1"}, "/old/a is missing"),
        ({"/old/a": "1"}, {"/old/a": "1", "/b": "2"}, "/b was read only by this run"),
        ({supervised.__file__: "1", "/a": "1"}, {supervised.__file__: "2", "/a": "2"}, "/a differs"),
        ({"/bin/sh": "1"}, {}, "/bin/sh was read only by the saved run"),
    ],
)
def test_files_are_compared_by_name_and_content(saved, new, expected):
    fact, *_ = HostFiles(new, {}).compare(HostFiles(saved, {}), Relocation())
    assert expected in str(fact)
