"""Selecting the model in a user's file, and the errors if there is none."""

from __future__ import annotations

from pathlib import Path

import click
import pytest

from dscheck import DscheckError, Model
from dscheck.cli.loading import load
from dscheck.models.commit.two_phase_commit import TransactionCommit
from dscheck.models.consensus.raft import Raft

MODEL = """
from __future__ import annotations
from dscheck import Model, Node, action, mutant, var

class Cell(Node):
    other: Cell | None = var(None)

class {name}(Model):
    def setup(self) -> None:
        self.make(Cell, 2, "c")

    @action
    def point(self, c: Cell, d: Cell) -> None:
        c.other = d

@mutant(of={name}, breaks="deadlock")
class Wrong({name}): ...
"""


def write_file(tmp_path: Path, text: str, name: str = "my_own.py") -> Path:
    file = tmp_path / name
    file.write_text(text, "utf-8")
    return file


def test_loads_catalogue_models() -> None:
    assert load("raft") is Raft
    assert load("two-phase-commit:TransactionCommit") is TransactionCommit


def test_selects_the_only_model_that_is_not_a_mutant(tmp_path: Path) -> None:
    model = load(str(write_file(tmp_path, MODEL.format(name="Anything"))))
    assert model.__name__ == "Anything"
    assert model().layout.nodes


def test_selects_the_model_named_like_the_file(tmp_path: Path) -> None:
    text = MODEL.format(name="MyOwn") + "class Other(MyOwn): ...\n"
    assert load(str(write_file(tmp_path, text))).__name__ == "MyOwn"


def test_selects_the_named_class(tmp_path: Path) -> None:
    assert load(f"{write_file(tmp_path, MODEL.format(name='A'))}:Wrong").__name__ == "Wrong"


def test_file_may_be_named_like_an_imported_module(tmp_path: Path) -> None:
    assert issubclass(load(str(write_file(tmp_path, MODEL.format(name="A"), "pathlib.py"))), Model)


def test_file_may_import_a_sibling(tmp_path: Path) -> None:
    write_file(tmp_path, MODEL.format(name="Base"), "neighbour_of_mine.py")
    file = write_file(tmp_path, "from neighbour_of_mine import Base\nclass Mine(Base): ...\n")
    assert load(str(file)).__name__ == "Mine"


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("x = 1\n", r"has no model: write `class MyOwn\(Model\): ...` in it"),
        (
            MODEL.format(name="A") + "class B(A): ...\n",
            r"several models: select .*my_own.py:A or .*my_own.py:B",
        ),
        ("class A(:\n", r"my_own.py, line 1: invalid syntax: class A\(:"),
        ("\nimport no_such_module\n", r"line 2: cannot be imported: ModuleNotFoundError: .*no_such_module"),
        ("1 / 0\n", r"line 1: cannot be imported: ZeroDivisionError"),
        ("raise SystemExit(3)\n", r"line 1: it exits while it is imported; put that below `if __name__"),
        ("import argparse\nargparse.ArgumentParser().parse_args(['x'])\n", "line 2: it exits while"),
        ("import pytest\npytest.skip(allow_module_level=True)\n", "line 2: cannot be imported: Skipped"),
        ("input('nodes? ')\n", r"line 1: it reads standard input while it is imported; put that below"),
        ("import sys\nsys.stdin.read()\n", r"line 2: it reads standard input while it is imported"),
        (MODEL.format(name="A").replace('"deadlock"', '"nothing"'), r"line \d+: .*nothing"),
    ],
)
def test_invalid_files_are_reported(tmp_path: Path, text: str, message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        load(str(write_file(tmp_path, text)))


def test_no_such_file_or_class(tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match=r"there is no file nowhere\.py"):
        load("nowhere.py")
    with pytest.raises(DscheckError, match=r"has no model C\. Available: A, Wrong\."):
        load(f"{write_file(tmp_path, MODEL.format(name='A'))}:C")


def test_no_such_model_in_the_catalogue() -> None:
    with pytest.raises(click.BadParameter, match=r"Did you mean raft\? For a file, write ./rafft.py"):
        load("rafft")


def test_selects_the_only_model_even_if_it_is_a_mutant_or_its_subclass(tmp_path: Path) -> None:
    subclass = "from dscheck.models.consensus.raft import Raft\nclass Repaired(Raft.mutants[0]): ...\n"
    assert load(str(write_file(tmp_path, subclass))).__name__ == "Repaired"
    (tmp_path / "base_of_mine.py").write_text("from dscheck import Model\nclass Base(Model): ...\n")
    imports = "from dscheck import mutant\nfrom base_of_mine import Base\n"
    (file := tmp_path / "bug.py").write_text(
        f"{imports}@mutant(of=Base, breaks='deadlock')\nclass Stuck(Base): ..."
    )
    assert load(str(file)).__name__ == "Stuck"
