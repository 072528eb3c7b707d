"""A counterexample has what a bug report needs: the command, the property's line and the states."""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from dscheck import explore
from dscheck.checker.catalogue import load_class
from dscheck.checker.search.junit import render_junit
from dscheck.checker.search.sarif import render_sarif
from dscheck.common.text import Line
from dscheck.common.version import version
from model_checker.ladder_models import Greets
from support.command import dscheck

SOURCE = """
from dscheck.checker.notation import *

class Abstract(Model):
    x: int = var(0)

    @action
    def tick(self) -> None:
        self.x += 1

class Base(Model):
    top: int = param(3)
    word: str = param("plain")
    direct: bool = param(True)
    x: int = var(0)

    @action
    def add(self) -> None:
        require(self.x < self.top)
        self.x += choose((1, 2, 3))

    @always
    def is_natural(self) -> bool:
        return self.x >= 0

@mutant(of=Base, breaks="is_natural", params={"top": 5})
class Strict(Base):
    @always  # Strict
    def is_natural(self) -> bool:
        return self.x < self.top

class Raises(Base):
    @always
    def is_natural(self) -> bool:
        return 1 / (self.x - 2) != 0  # Raises

class Stuck(Base):
    @ends  # Stuck
    def is_done(self) -> bool:
        return self.x == self.top

class Lazy(Base):
    @eventually  # Lazy
    def is_two(self) -> bool:
        return self.x == 2

class Temporal(Base):
    @temporal  # Temporal
    def is_two(self) -> Formula:
        return eventually(lambda: self.x == 2)

class Misses(Base):
    @sometimes  # Misses
    def is_negative(self) -> bool:
        return self.x < 0

class Jumps(Base):
    @refines(lambda _: Abstract())  # Jumps
    def counts(self, spec: Abstract) -> None:
        spec.x = self.x
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    (tmp_path / "base.py").write_text(SOURCE, "utf-8")
    return tmp_path


def run_as_json(*arguments: str) -> dict[str, Any]:
    done = dscheck(*arguments, "--json", "-")
    assert done.exit_code in (1, 4), done.output
    data: dict[str, Any] = json.loads(done.stdout)
    assert f"  repeat    with version {version()}: {data['repeat']}\n" in done.stderr
    return data


def assert_repeats(data: dict[str, Any]) -> None:
    """Let a shell split the printed command, and run it."""
    script = f"dscheck() {{ printf '%s\\0' \"$@\"; }}; {data['repeat']}"
    words = subprocess.run(["bash", "-c", script], capture_output=True, check=True).stdout.decode()
    again = run_as_json(*words.split("\0")[:-1])
    for field in ("sentence", "finding", "trace"):
        assert again[field] == data[field]
    assert again["model"]["params"] == data["model"]["params"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Strict", "Raises", "Stuck", "Lazy", "Temporal", "Misses", "Jumps"])
def test_each_kind_has_its_line_and_command(name: str) -> None:
    result = explore(load_class(Path("base.py"), name))
    line = next(number for number, text in enumerate(SOURCE.splitlines(), 1) if text.endswith(f"# {name}"))
    assert (f"base.py, line {line}," if name == "Raises" else f"  property  base.py:{line}\n") in str(result)
    data = result.to_json()
    assert data["finding"]["location"]["line"] == line
    (run,) = json.loads(render_sarif(result))["runs"]
    assert run["results"][0]["locations"][0]["physicalLocation"]["region"] == {"startLine": line}
    assert run["invocations"][0]["commandLine"] == data["repeat"]
    assert data["repeat"] in render_junit(result)
    assert data["repeat"] in result.to_html()
    assert_repeats(data)


@pytest.mark.parametrize(
    ("typed", "printed"),
    [
        ("base.py:Strict --top 5 --workers 1 --time 1h --memory 9G", "./base.py --mutant Strict"),
        ("base.py:Strict --top 3 --no-direct", "./base.py --mutant Strict --top 3 --no-direct"),
        ("base.py:Stuck --dscheck-direct on --depth 9", "./base.py:Stuck --depth 9 --dscheck-direct on"),
        ("base.py --deadlock", "./base.py --deadlock"),
        ("base.py:Lazy --property is_two", "./base.py:Lazy --property is_two"),
        ("base.py:Raises --engine symbolic --layers", "./base.py:Raises --engine symbolic --layers"),
        ("base.py:Stuck --top 40 --walks --time 1h --seed 7", "./base.py:Stuck --top 40 --walks --seed 7"),
        ("base.py:Stuck --walks 50 --length 9", "./base.py:Stuck --walks 50 --length 9"),
        ("base.py:Stuck --word=--walks", "./base.py:Stuck --word=--walks"),
        ("base.py:Stuck --word ''", "./base.py:Stuck --word ''"),
        ("ClaimsMutualExclusion", "lease_lock --mutant ClaimsMutualExclusion"),
    ],
)
@pytest.mark.slow
@pytest.mark.sampled(ci=3)
def test_the_command_has_what_selects_the_counterexample(typed: str, printed: str) -> None:
    data = run_as_json("explore", *shlex.split(typed))
    assert data["repeat"] == f"dscheck explore {printed}"
    assert_repeats(data)


@pytest.mark.parametrize("text", ["it's; $(a)  `b`, *", "-é.x", "line\nbreak\t'\\"])
@pytest.mark.slow
def test_odd_names_are_quoted(folder: Path, text: str) -> None:
    (folder / f"{text}.py").write_text(SOURCE, "utf-8")
    data = run_as_json("explore", f"./{text}.py:Stuck", f"--word={text}")
    assert_repeats(data)


def test_a_narrow_terminal_does_not_break_a_quoted_argument() -> None:
    command = "dscheck explore './one, two; three.py' --top 3"
    assert Line("plain", f"  repeat    with version 1: {command}").wrap(30)[-1].strip() == command


@pytest.mark.slow
def test_a_race_is_repeated_with_the_engine_that_won() -> None:
    data = run_as_json("explore", "base.py:Stuck", "--engine", "auto", "--layers")
    suffix = " --engine symbolic --layers" if data["engine"] == "symbolic" else ""
    assert data["repeat"] == f"dscheck explore ./base.py:Stuck{suffix}"
    assert_repeats(data)


@pytest.mark.slow
def test_a_resumed_search_is_repeated_from_any_folder(folder: Path) -> None:
    assert dscheck("explore", "base.py:Stuck", "--checkpoint", "saved", "--states", 1).exit_code == 3
    data = run_as_json("resume", "saved", "--states", "99")
    assert data["repeat"] == f"dscheck explore {folder / 'base.py'}:Stuck --states 99"


@pytest.mark.slow
def test_a_model_that_the_command_cannot_load_gets_a_python_call(folder: Path) -> None:
    class Local(Greets):
        pass

    (folder / "clash.py").write_text(SOURCE.replace("word", "seed"), "utf-8")
    clash = load_class(Path("clash.py"), "Strict")
    scope = {"explore": explore, "Local": Local, "Strict": clash}
    for call in (
        "explore(Local(climbers=2), walks=30, seed=4)",
        "explore(Strict(top=5, seed='a'), properties=('is_natural',))",
    ):
        assert eval(call, scope).to_json()["repeat"] == call


@pytest.mark.slow
def test_a_deleted_working_directory_gives_absolute_paths(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = load_class(Path("base.py"), "Stuck")
    (folder / "gone").mkdir()
    monkeypatch.chdir(folder / "gone")
    (folder / "gone").rmdir()
    assert str(explore(model)).count(f" {folder / 'base.py'}:") == 2


@pytest.mark.slow
def test_a_result_without_a_violation_has_no_command() -> None:
    result = explore(load_class(Path("base.py"), ""), verbose=True)
    assert "repeat" not in str(result)
    assert [result.to_json()[field] for field in ("repeat", "last_state", "folds")] == [None, None, []]


@pytest.mark.slow
def test_the_first_and_the_last_state_are_shown_on_request() -> None:
    assert "the first state" not in str(explore(Greets(climbers=2)))
    result = explore("ClaimsMutualExclusion", verbose=True)
    first, last = str(result).split("the first state:")[1].split("the last state:")
    assert "  lock1.token = 0\n" in first
    assert "in flight" not in first
    assert "  lock1.token = 2\n" in last
    assert "  crashes = 1\n" in last
    assert last.count("in flight: ") == 2
    assert "<th>lock1.token<td>0<td>2" in result.to_html()
    state = result.to_json()["last_state"]
    assert state["variables"]["lock1.token"] == "2"
    assert state["in_flight"] == [["Read(token=1)", "c1", "storage1"], ["Read(token=2)", "c2", "storage1"]]
