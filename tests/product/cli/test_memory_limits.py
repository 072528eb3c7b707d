"""Commands that run out of memory end undecided, also under `ulimit -v` and `ulimit -d`."""

import subprocess
import sys

import pytest

from dscheck import Verdict, verify
from dscheck.common import resources
from history_checker.linearizability.test_check import Slow, build_hard_history
from support.command import dscheck

WIDE = '''
from dscheck import Model, Node, action, always_eventually, param, var

class Counter(Node):
    x: int = var(0)

class Wide(Model):
    """Many states, cheap steps, and a liveness property."""
    n: int = param(9)
    def setup(self):
        self.make(Counter, self.n, "c")
    @action
    def tick(self, c: Counter) -> None:
        c.x = (c.x + 1) % 10
    @always_eventually
    def home(self, c: Counter) -> bool:
        return c.x == 0
'''
LINE = '{"process": 0, "type": "invoke", "f": "write", "value": 1}\n'
LINE += LINE.replace("invoke", "ok")
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces these limits")


def run_under_ulimit(flag, mebibytes, *args, cwd):
    script = f'ulimit {flag} {mebibytes << 10}; exec "$@"'
    command = ["sh", "-c", script, "sh", sys.executable, *args]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)


@on_linux
@pytest.mark.slow
@pytest.mark.parametrize(
    ("flag", "mebibytes", "options"), [("-v", 65, "--workers 8"), ("-d", 45, "--workers 1")]
)
def test_explore_ends_with_a_result(tmp_path, flag, mebibytes, options):
    (tmp_path / "wide.py").write_text(WIDE)
    args = f"-m dscheck explore wide.py --symmetry off {options}".split()
    done = run_under_ulimit(flag, mebibytes, *args, cwd=tmp_path)
    assert done.returncode == 3, done.stderr
    assert "then the memory limit" in " ".join(done.stdout.split())
    assert "raise that limit" in done.stderr


@on_linux
@pytest.mark.slow
def test_symbolic_search_fits_where_its_usual_stack_does_not(tmp_path):
    done = run_under_ulimit(
        "-v", 200, *["-m", "dscheck", "explore", "peterson", "--engine", "symbolic"], cwd=tmp_path
    )
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@on_linux
@pytest.mark.parametrize(
    ("command", "mebibytes"), [("verify", 60), ("verify", 95), ("verify", 150), ("stats", 150)]
)
def test_reading_and_loading_libraries_end_undecided(tmp_path, command, mebibytes):
    (tmp_path / "run.jsonl").write_text(LINE * 500_000)
    done = run_under_ulimit("-v", mebibytes, "-m", "dscheck", command, "run.jsonl", cwd=tmp_path)
    assert done.returncode == 3, done.stderr
    assert "the memory limit was reached" in " ".join((done.stdout + done.stderr).split())
    assert "Traceback" not in done.stderr


@on_linux
@pytest.mark.slow
def test_a_failed_allocation_in_the_engine_exits_undecided(tmp_path):
    script = f"""
from dscheck._engine import Reader
from dscheck.cli.memory import memory_guard
reader = Reader("json-lines")
with memory_guard():
    while True:
        reader.feed({LINE.encode()!r} * 1000)
"""
    done = run_under_ulimit("-v", 80, "-c", script, cwd=tmp_path)
    assert done.returncode == 3
    assert done.stderr.startswith("undecided: the memory limit was reached; ulimit")
    assert done.stderr.count("\n") == 1


@on_linux
@pytest.mark.slow
def test_memory_error_under_ulimit_does_not_make_the_model_invalid(tmp_path):
    (tmp_path / "wide.py").write_text(WIDE.replace("(c.x + 1) % 10", "len(bytes(1 << 30))"))
    done = run_under_ulimit("-v", 200, "-m", "dscheck", "explore", "wide.py", cwd=tmp_path)
    assert done.returncode == 3, done.stdout


@pytest.fixture
def history(tmp_path, monkeypatch):
    """A history file, with the default memory limit patched to one byte."""
    monkeypatch.setattr(resources, "_memory_to_check", lambda _: 1)
    (tmp_path / "run.jsonl").write_text(LINE)
    return tmp_path / "run.jsonl"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("command", ["verify", "verify --disk pieces", "stats", "convert"])
def test_commands_have_a_default_memory_limit(history, monkeypatch, command):
    monkeypatch.chdir(history.parent)
    result = dscheck(*command.split(), history, *["out.edn"] * (command == "convert"))
    assert result.exit_code == 3
    assert "the memory limit was reached" in " ".join(result.output.split())


@pytest.mark.slow
def test_verify_has_a_default_memory_limit(history, monkeypatch):
    # small, so only the search enforces the limit
    [level_result] = verify(build_hard_history(40), model=Slow()).level_results
    assert "memory limit was reached" in level_result.covered
    monkeypatch.setattr("dscheck.consistency.verify._SMALL_HISTORY_OPERATIONS", 0)
    assert verify(history, allow_vacuous=True).verdict is Verdict.UNDECIDED
    assert verify(history, memory=1 << 50, allow_vacuous=True).verdict is Verdict.HOLDS
