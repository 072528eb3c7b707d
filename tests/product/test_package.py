"""The installed package. .ci/run runs these tests against the built wheel."""

from __future__ import annotations

import subprocess
import sys
from importlib import import_module
from importlib.machinery import EXTENSION_SUFFIXES, SourceFileLoader
from importlib.metadata import entry_points, version
from importlib.util import find_spec
from pathlib import Path

import pytest

import dscheck
from support.source_tree import PACKAGE, list_files, list_modules

INSTALLED = Path(dscheck.__file__).parent


@pytest.mark.slow
def test_all_source_files_are_installed() -> None:
    """Every source file, the marker for type checkers, the engine's stub and the skill are unchanged."""
    others = ("py.typed", "_engine.pyi", "cli/SKILL.md")
    shipped = [*list_files(".py", "src/dscheck"), *(PACKAGE / name for name in others)]
    wrong = [
        str(path.relative_to(PACKAGE))
        for path in shipped
        if not (INSTALLED / path.relative_to(PACKAGE)).is_file()
        or (INSTALLED / path.relative_to(PACKAGE)).read_bytes() != path.read_bytes()
    ]
    assert wrong == []


def test_the_engine_is_compiled_in() -> None:
    """One extension module, for the stable ABI: one wheel serves every Python from 3.14 on."""
    [engine] = [path.name for path in INSTALLED.iterdir() if path.name.endswith(tuple(EXTENSION_SUFFIXES))]
    assert engine in ("_engine.abi3.so", "_engine.pyd")


@pytest.mark.exhaustive
def test_top_level_symlinks_are_never_imported(tmp_path: Path) -> None:
    """Every module can be imported outside the checkout, and none is loaded through a top-level symlink."""
    names = [
        name
        for name in sorted(list_modules())
        if find_spec("ray") or not name.endswith((".on_ray", ".cluster.local"))
    ]
    code = f"import importlib, sys; list(map(importlib.import_module, {names})); print(*sys.modules)"
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    loaded = set(done.stdout.split())
    assert "dscheck.checker.notation" in loaded
    assert loaded.isdisjoint({"models", "checker", "histories"})


def test_pytest_does_not_compile_the_package_again() -> None:
    """It would, to rewrite the assertions of a package that has a plugin."""
    assert type(import_module("dscheck.checker.search.explore").__loader__) is SourceFileLoader


@pytest.mark.slow
def test_the_command_is_installed() -> None:
    [script] = entry_points(group="console_scripts", name="dscheck")
    assert script.value == "dscheck.cli:main"


@pytest.mark.slow
def test_python_m_dscheck_runs_the_command(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "dscheck", "--version"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout == f"dscheck {version('dscheck')}\n"
