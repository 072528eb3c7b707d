"""The mutations of each construct, and the code that is mutated."""

from __future__ import annotations

import ast
from pathlib import Path
from textwrap import indent

import pytest

from dscheck import DscheckError, mutate
from dscheck.checker.catalogue import load_class
from dscheck.checker.mutation.mutations import Mutations
from dscheck.checker.mutation.operators import list_edits


@pytest.mark.parametrize(
    ("body", "descriptions"),
    [
        ("require(a and b)", ["without `require(a and b)`", "without `a`", "without `b`"]),
        ("if a:\n return", ["`a` is never true"]),
        ("if a:\n s.send(t, M())", ["without `if a`", "without `s.send(t, M())`"]),
        ("x = a if b else c", ["`b` is always true", "`b` is never true"]),
        ("x = [y for y in z if y]", ["without `if y`"]),
        ("return a is b", ["`a is b` is always true", "`a is not b` instead of `a is b`"]),
        ("x = a >= b", [f"`a {new}` instead of `a >= b`" for new in ("< b", "> b", ">= b - 1")]),
        ("x = len(a) == n", [f"`len(a) {new}` instead of `len(a) == n`" for new in ("!= n", "== n - 1")]),
        ("x = n // 2 + 1", ["`n // 2` instead of `n // 2 + 1`"]),
        ("x = self.is_majority(v, S)", ["one fewer suffices for `self.is_majority(v, S)`"]),
        ("s.a, x, s.b[0] = 1, 2, 3", ["without `s.a = 1`", "without `s.b[0] = 3`"]),
        ("s.a, x = f()", ["without the assignment to `s.a`"]),
        ("s.a += 2", ["without `s.a += 2`"]),
        ("await s.put(k)", ["without `await s.put(k)`"]),
        ("yield from s.put(k)", ["without `yield from s.put(k)`"]),
        ("yield label()\nawait asyncio.sleep(0)\nawait sleep(1)\nawait task", []),
        ("assert a < b\nif a < b:\n raise E\ninvoke(c, 'read', a + 1)", []),
    ],
)
def test_descriptions(body: str, descriptions: list[str]) -> None:
    [function] = ast.parse(f"def f():\n{indent(body, ' ')}").body
    assert isinstance(function, ast.FunctionDef)
    assert [edit.description for edit in list_edits(function)] == descriptions


HELPERS = """
from functools import cache, wraps
from dscheck.checker.notation import *

def logged(method):
    @wraps(method)
    def wrapper(self):
        return method(self)
    return wrapper

def is_low(n):
    return n < 2

@cache
def limit(n):
    return n + 1

class Base(Model):
    n: int = var(0)

    def bump(self):
        self.n += 1

    def replaced(self):
        self.n = 5
"""
MODEL = """
from typing import NamedTuple
from dscheck.checker.notation import *
import mutated_helpers
from mutated_helpers import Base, limit, logged

RULES = {"even": lambda n: n % 2 == 0}

class Clock(NamedTuple):
    time: int

    def tick(self):
        return Clock((self.time + 1) % 2)

class Mine(Base):
    clock: Clock = var(Clock(0))

    def setup(self):
        self.n = self.only_in_setup()

    def only_in_setup(self):
        return 1 - 1

    @property
    def may_go(self):
        return mutated_helpers.is_low(self.n) and limit(0)

    def bump(self):
        super().bump()

    def replaced(self):
        pass

    @action
    @logged
    def go(self):
        require(self.may_go)
        if even := RULES["even"](self.n):
            self.clock = self.clock.tick()
        self.bump()
        self.replaced()

    def only_in_property(self):
        return self.n < 3

    @always
    def small(self):
        return self.only_in_property()
"""


def test_helpers_of_steps_are_mutated_and_nothing_else(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "mutated_helpers.py").write_text(HELPERS)
    (tmp_path / "mine.py").write_text(MODEL)
    report = mutate(load_class(tmp_path / "mine.py", ""), workers=1, states=20)
    scopes = {mutant.mutation.scope for mutant in report.mutants}
    assert scopes == {"Mine.go", "Mine.may_go", "Mine.bump", "Base.bump", "is_low", "Clock.tick", "<lambda>"}
    assert not report.counts["raises"]
    assert [str(omission) for omission in report.left_out] == ["limit (not mutated: it is cached)"]
    assert [doubt.name for doubt in report.account.doubts] == ["not-mutated:limit"]
    assert (tmp_path / "mine.py").read_text() == MODEL


SMALL = """
from dscheck.checker.notation import *
class Small(Model):
    n: int = var(0)
    @action
    def go(self):
        self.n = 1
        self.n = 1
"""


@pytest.mark.slow
def test_keys_are_unique_and_ignore_layout(tmp_path: Path) -> None:
    keys = []
    for name, text in (("plain", SMALL), ("edited", "# new\n" + SMALL.replace("= 1", "=  (1)  # one"))):
        (tmp_path / f"{name}.py").write_text(text)
        patches = Mutations(load_class(tmp_path / f"{name}.py", "")()).patches
        keys.append([patch.mutation.key for patch in patches])
    assert keys == [["Small.go: without `self.n = 1`", "Small.go: without `self.n = 1` (2)"]] * 2


def test_model_without_source_is_an_error() -> None:
    namespace = {"__name__": __name__}
    exec(SMALL, namespace)
    with pytest.raises(DscheckError, match=r"without source.*\.py file"):
        mutate(namespace["Small"])


def test_file_that_changed_since_its_import_is_an_error(tmp_path: Path) -> None:
    file = tmp_path / "changed.py"
    file.write_text(SMALL)
    model = load_class(file, "")
    file.write_text(SMALL.replace("= 1", "= 22"))
    with pytest.raises(DscheckError, match="has changed since it was imported"):
        mutate(model)
