"""A marked function is part of its model, or the model is refused; correct arrangements keep working."""

from __future__ import annotations

import linecache
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from dscheck import ModelError, Verdict, explore
from dscheck.checker.catalogue import load_class
from support.doubts import list_doubts

GATE = """\
import functools
import dscheck
from dscheck import Model, action, always, require, sometimes, var

def logged(function):
    return functools.wraps(function)(lambda self: function(self))

def hiding(function):
    return lambda self: function(self)

class Gate(Model):
    inside: int = var(0)

    @action
    def enter(self):
        require(self.inside < 2)
        self.inside += 1

    @always
    def positive(self):
        return self.inside >= 0
"""
FEW = "@always\ndef few(self):\n    return self.inside < 2\n"
"""A property that is violated if it is checked."""


def indent(text: str, levels: int = 1) -> str:
    return "".join("    " * levels + line for line in text.splitlines(keepends=True))


def load(tmp_path: Path, text: str, name: str = "Gate") -> Any:
    (tmp_path / "gate.py").write_text(text)
    return load_class(tmp_path / "gate.py", name)


REFUSED = {
    "same name": (
        indent(FEW + FEW.replace("2", "3")),
        r"Gate.few \(gate.py, line 22\) is marked @always, but the definition in line 25 has the same name",
    ),
    "unmarked successor": (indent(FEW + "def few(self): ...\n"), "the definition in line 25"),
    "variable": (indent(FEW + "few: bool = var(False)\n"), "a later attribute has the same name"),
    "property": (indent("@property\n" + FEW), "@property hides @always"),
    "staticmethod": (indent("@staticmethod\n" + FEW), "@staticmethod hides @always"),
    "cache": (indent("@functools.cache\n" + FEW), "hides @always"),
    "wrapper": (indent("@hiding\n" + FEW), "a decorator hides @always.*functools.wraps"),
    "dedented": (FEW, r"few \(gate.py, line 22\) is marked @always, but is outside of Gate; indent it"),
    "dedented, qualified": (FEW.replace("@", "@dscheck."), "outside of Gate"),
    "after a return": (indent(FEW, 2), "inside of the method positive; indent it less"),
    "in setup": (indent("def setup(self):\n" + indent(FEW)), "inside of the method setup"),
    "in a step": (
        indent("@action\ndef step(self):\n    sometimes(lambda self: False)\n"),
        "@sometimes is applied to <lambda> while a step or property runs",
    ),
    "in a mixin": (
        "class Mixin:\n" + indent(FEW + FEW.replace("2", "3")) + "class Gate(Mixin, Gate): ...\n",
        "Mixin.few",
    ),
    "dedented in a factory": (
        "def make(base):\n"
        + indent("class Gate(base): ...\n" + FEW + "return Gate\n")
        + "Gate = make(Gate)\n",
        "outside of Gate",
    ),
}


@pytest.mark.sampled(5)
@pytest.mark.parametrize("case", REFUSED)
def test_a_lost_mark_is_refused(case: str, tmp_path: Path) -> None:
    text, message = REFUSED[case]
    with pytest.raises(ModelError, match=message):
        explore(load(tmp_path, GATE + text))


CHECKED = {
    "identical copy": indent(FEW + FEW),
    "wrapper": indent("@logged\n" + FEW),
    "wrapper below": indent(FEW.replace("\n", "\n@hiding\n", 1)),
    "wrapper of an override": indent(FEW) + "class Gate(Gate):\n" + indent("@hiding\n" + FEW),
    "renamed": indent(FEW + "first = few\n" + FEW.replace("2", "3")),
    "override": indent(FEW.replace("2", "3")) + "class Gate(Gate):\n" + indent(FEW),
    "override of a duplicate": indent(FEW + FEW.replace("2", "3")) + "class Gate(Gate):\n" + indent(FEW),
    "mixin": "class Mixin:\n" + indent(FEW) + "class Gate(Mixin, Gate): ...\n",
    "assigned in the body": FEW + "class Gate(Gate):\n    few = few\n",
    "assigned later": FEW + "Gate.few = few\n",
    "assigned by reflection": FEW + "setattr(Gate, 'f' + 'ew', globals()['f' + 'ew'])\n",
    "assigned in setup": indent("def setup(self):\n" + indent(FEW + "Gate.few = few\n")),
    "factory": "def make(base):\n"
    + indent(FEW + "return type('Gate', (base,), {'few': few})\n")
    + "Gate = make(Gate)\n",
}


@pytest.mark.sampled(10)
@pytest.mark.parametrize("case", CHECKED)
def test_a_mark_that_reaches_the_model_is_checked(case: str, tmp_path: Path) -> None:
    result = explore(load(tmp_path, GATE + CHECKED[case]))
    assert result.finding is not None
    assert result.finding.name in ("few", "first")


UNAFFECTED = {
    "removed": indent(FEW + "few = None\n"),
    "deleted": indent(FEW + "del few\n"),
    "patched": indent(FEW) + "Gate.few = lambda self: self.inside < 3\n",
    "for a factory": FEW + "def make():\n    class Other(Gate):\n        safe = few\n",
    "exported": FEW + "__all__ = ['few']\n",
    "duplicate in another model": "class Other(Gate):\n" + indent(FEW + FEW.replace("2", "3")),
    "dedented from another model": "class Other(Gate): ...\n" + FEW,
}


@pytest.mark.sampled(6)
@pytest.mark.parametrize("case", UNAFFECTED)
def test_a_mark_that_is_left_out_on_purpose_or_by_another_model_is_harmless(
    case: str, tmp_path: Path
) -> None:
    result = explore(load(tmp_path, GATE + UNAFFECTED[case]))
    assert (result.verdict, list_doubts(result)) == (Verdict.HOLDS, ())


AMBIGUOUS = {
    "conditional": (indent(FEW + "if True:\n" + indent(FEW.replace("2", "3"))), "has the same name"),
    "not after the class": ("SIZE = 2\n" + FEW, "is in no class"),
    "not written as a method": (FEW.replace("self", "model"), "outside of Gate"),
    "beside one that is used": (FEW + FEW.replace("few", "any").replace("2", "3") + "Gate.ok = any\n", "few"),
    "with another decorator": ("@logged\n" + FEW, "outside of Gate"),
}


@pytest.mark.sampled(8)
@pytest.mark.parametrize("case", AMBIGUOUS)
def test_an_ambiguous_case_is_a_doubt(case: str, tmp_path: Path) -> None:
    text, message = AMBIGUOUS[case]
    result = explore(load(tmp_path, GATE + text))
    assert result.verdict is Verdict.UNDECIDED
    assert [message in warning for warning in list_doubts(result)] == [True]


@pytest.mark.slow
def test_a_function_that_another_file_offers_is_a_doubt(tmp_path: Path) -> None:
    class Mine(load(tmp_path, GATE + FEW)): ...  # type: ignore[misc]

    assert ["outside of Gate" in warning for warning in list_doubts(explore(Mine))] == [True]


@pytest.mark.slow
def test_a_notebook_gets_a_doubt_until_the_function_is_assigned(monkeypatch: pytest.MonkeyPatch) -> None:
    notebook = ModuleType("notebook")
    monkeypatch.setitem(sys.modules, "notebook", notebook)

    def run_cell(name: str, text: str) -> None:
        monkeypatch.setitem(linecache.cache, name, (len(text), None, text.splitlines(keepends=True), name))
        exec(compile(text, name, "exec"), vars(notebook))

    run_cell("<cell 1>", GATE)
    run_cell("<cell 2>", FEW)
    assert list_doubts(explore(notebook.Gate)) == (
        "few (<cell 2>, line 1) is marked @always, but is in no class; move it into the model",
    )
    run_cell("<cell 3>", "del few")
    assert list_doubts(explore(notebook.Gate)) == ()
    run_cell("<cell 4>", FEW)
    run_cell("<cell 5>", "class Strict(Gate):\n    few = few\n")
    assert list_doubts(explore(notebook.Gate)) == ()
    assert explore(notebook.Strict).verdict is Verdict.VIOLATED
