"""`dscheck sweep --into` reuses a result only while everything that its search read is unchanged."""

from __future__ import annotations

import json
import os
import shutil
import sys

import pytest

from support.command import dscheck

pytestmark = pytest.mark.slow

MODEL = """
import glob, json
from dscheck import Model, action, always, require, var

def limit():
    {}

class Stock(Model):
    sold: int = var(0)

    @action
    def sell(self):
        require(self.sold < limit())
        self.sold += 1

    @always
    def not_oversold(self):
        return self.sold <= 1
"""

IDLE = """
    @action
    def refund(self):
        require(self.sold > 1)
        self.sold -= 1
"""

ENDLESS = """
from dscheck import mutant

@mutant(of=Stock, breaks="not_oversold")
class Returns(Stock):
    def sell(self):
        self.sold -= 1
"""

READS = {
    "import": ("from shop_rules import LIMIT; return LIMIT", "lib/shop_rules.py", "LIMIT = 1", "LIMIT = 22"),
    "open": ("return json.load(open('limit.json'))", "limit.json", "1", "2"),
    "missing": ("try: return int(open('n').read())\n    except OSError: return 1", "n", None, "2"),
    "exists": ("return 1 + __import__('pathlib').Path('lib/more').exists()", "lib/more", None, ""),
    "optional": ("try: import more; return 2\n    except ImportError: return 1", "lib/more.py", None, ""),
    "listing": ("return 1 + len(glob.glob('lib/*.extra'))", "lib/one.extra", None, ""),
}
"""The body of `limit`, the file that it reads, and that file's content without and with a violation."""


@pytest.fixture
def project(tmp_path, monkeypatch):
    for name in ("models", "lib"):
        (tmp_path / "project" / name).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("PYTHONPATH", "lib", prepend=os.pathsep if "PYTHONPATH" in os.environ else None)
    monkeypatch.setattr(sys, "path", [*sys.path])
    return tmp_path / "project"


def sweep(*options):
    done = dscheck("sweep", "models/stock.py", "--into", "results", "--json", "-", *options)
    [search] = json.loads(done.stdout)["searches"]
    assert ("(reused" in done.stderr) is search["reused"]
    return done.exit_code, search["reused"]


def prepare(project, kind):
    body, name, before, after = READS[kind]
    (project / "models/stock.py").write_text(MODEL.format(body))
    if before is not None:
        (project / name).write_text(before)
    return name, after


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", READS)
def test_a_changed_input_is_noticed(kind, project):
    name, after = prepare(project, kind)
    assert sweep() == (0, False)
    assert sweep() == (0, True)
    (project / name).write_text(after)
    assert sweep() == (1, False)


@pytest.mark.exhaustive
@pytest.mark.parametrize("read", ["os.getenv('LIMIT', 1)", "os.environ.get('LIMIT', 1)"])
def test_a_changed_variable_is_noticed(read, project, monkeypatch):
    (project / "models/stock.py").write_text(f"import os\nLIMIT = int({read})" + MODEL.format("return LIMIT"))
    assert sweep() == (0, False)
    monkeypatch.setenv("UNRELATED", "2")
    assert sweep() == (0, True)
    monkeypatch.setenv("LIMIT", "987654")
    assert sweep() == (1, False)
    assert all("987654" not in file.read_text() for file in (project / "results").iterdir())


@pytest.mark.exhaustive
@pytest.mark.parametrize("use", ["os.system('true')", "import ctypes; ctypes.CDLL(None)", "dict(os.environ)"])
def test_a_result_with_inputs_that_cannot_be_seen_is_not_reused(use, project):
    (project / "models/stock.py").write_text(f"import os\n{use}" + MODEL.format("return 1"))
    assert sweep() == (0, False)
    assert sweep() == (0, False)


@pytest.mark.exhaustive
def test_a_result_of_another_version_is_not_reused(project):
    prepare(project, "open")
    sweep()
    [file] = (project / "results").iterdir()
    file.write_text(json.dumps({**json.loads(file.read_text()), "dscheck": "0.9.0", "warnings": ["a slip"]}))
    assert sweep() == (0, False)


@pytest.mark.exhaustive
def test_a_doubt_is_accepted_by_its_name(project):
    (project / "models/stock.py").write_text(MODEL.format("return 1") + IDLE)
    done = dscheck("sweep", "models/stock.py")
    assert (done.exit_code, "--accept never-enabled:refund" in done.output) == (3, True)
    assert sweep("--accept", "never-enabled:refund") == (0, False)


@pytest.mark.exhaustive
def test_a_copy_of_a_project_depends_on_its_own_files(project, monkeypatch):
    name, after = prepare(project, "open")
    sweep()
    copy = shutil.copytree(project, project.with_name("copy"))
    monkeypatch.chdir(copy)
    assert sweep() == (0, True)
    (copy / name).write_text(after)
    assert sweep() == (1, False)


@pytest.mark.exhaustive
def test_a_result_without_inputs_is_not_reused(project):
    name, after = prepare(project, "import")
    sweep()
    [file] = (project / "results").iterdir()
    file.write_text(json.dumps({k: v for k, v in json.loads(file.read_text()).items() if k != "inputs"}))
    (project / name).write_text(after)
    assert sweep() == (1, False)


@pytest.mark.exhaustive
def test_an_undecided_search_is_repeated(project):
    (project / "models/stock.py").write_text(MODEL.format("while True: pass"))
    assert sweep("--time", "0.01") == (3, False)
    assert sweep("--time", "0.01") == (3, False)


def test_undecided_mutant_is_not_a_violation(project):
    (project / "models/stock.py").write_text(MODEL.format("return 1") + ENDLESS)
    done = dscheck("sweep", "models/stock.py:Stock", "--mutants", "--time", "0.00001")
    assert "not caught, but undecided" in done.output
    assert done.exit_code == 3
