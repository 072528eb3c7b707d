"""`python -m benchmarks` has valid commands, skips what it cannot run, and continues an earlier run."""

import argparse
import sys
from collections import defaultdict
from importlib import import_module
from importlib.util import cache_from_source
from pathlib import Path
from types import SimpleNamespace

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks import __main__ as whole_run

pytestmark = pytest.mark.slow


class ParsedError(Exception):
    """Ends a benchmark before it does any work."""


@pytest.mark.parametrize("name", whole_run.PARTS)
def test_a_benchmark_accepts_the_arguments_of_its_part(name, monkeypatch):
    def parse_and_stop(parser):
        parse(parser, arguments)
        raise ParsedError

    parse = argparse.ArgumentParser.parse_args
    module_name, *arguments = whole_run.PARTS[name].list_arguments(defaultdict(lambda: "path"))
    module = import_module(module_name)
    if hasattr(module, "__path__"):
        module = import_module(f"{module_name}.__main__")
    monkeypatch.setattr(argparse.ArgumentParser, "parse_args", parse_and_stop)
    with pytest.raises(ParsedError):
        module.main()


@pytest.fixture
def package(tmp_path_factory, monkeypatch):
    """An empty folder that the run takes for dscheck's package."""
    folder = tmp_path_factory.mktemp("package")
    spec = SimpleNamespace(submodule_search_locations=[str(folder)])
    monkeypatch.setattr(whole_run, "find_spec", lambda name: spec)
    return folder


def test_a_run_writes_the_bytecode_even_if_imports_do_not(package, tmp_path, monkeypatch):
    (package / "module.py").touch()
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    monkeypatch.setattr(whole_run, "PARTS", {})
    monkeypatch.setattr(sys, "argv", ["benchmarks", "--into", str(tmp_path)])
    with pytest.raises(SystemExit, match="0"):
        whole_run.main()
    assert Path(cache_from_source(package / "module.py")).exists()


@pytest.mark.usefixtures("package")
def test_a_run_saves_skips_and_continues(tmp_path, monkeypatch, capsys):
    parts = {
        "done": whole_run.Part("startup --help"),
        "lacking": whole_run.Part("startup {tlc}", "no-such-program"),
        "failing": whole_run.Part("startup --runs many"),
    }
    (tmp_path / "done.txt").write_text("earlier")
    monkeypatch.setattr(whole_run, "PARTS", parts)
    monkeypatch.setattr(sys, "argv", ["benchmarks", "--into", str(tmp_path)])
    with pytest.raises(SystemExit, match="1"):
        whole_run.main()
    assert "lacking: skipped, because it needs no-such-program and --tlc" in capsys.readouterr().err
    assert sorted(path.name for path in tmp_path.iterdir()) == ["done.txt", "failing.txt"]
    assert (tmp_path / "done.txt").read_text() == "earlier"
    assert "invalid int value: 'many'\nexit code 2" in (tmp_path / "failing.txt").read_text()
