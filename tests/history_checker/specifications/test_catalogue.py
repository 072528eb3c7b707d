"""Specifications by name and from files."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from dscheck.common.errors import DscheckError
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.histories.history import History
from dscheck.histories.values import NIL, Values
from dscheck.specifications.catalogue import SPECIFICATIONS, by_name

MINE = """
from dscheck.specifications.specification import Specification

class Mine(Specification):
    name = "mine"
    functions = ("poke",)
    def __init__(self, start=0):
        self.start = start
    def initial(self):
        return self.start
    def step(self, state, call):
        return state + 1
"""


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", SPECIFICATIONS)
def test_finds_every_builtin_by_name(name: str) -> None:
    assert type(by_name(name)) is SPECIFICATIONS[name]


def test_passes_options_to_the_constructor() -> None:
    assert by_name("register:initial=0").initial() == 0
    assert by_name("kv:initial='a'").initial() == "a"
    assert by_name("register", initial=1).initial() == 1


@pytest.mark.parametrize(
    ("reference", "message"),
    [
        ("quue", "Did you mean queue"),
        ("abracadabra", "Use one of register, cas-register"),
        ("register:size=3", "does not take the options 'size=3'"),
        ("register:)", "name=value"),
        ("./nowhere.py", "there is no file"),
    ],
)
def test_rejects_unknown_names_options_and_files(reference: str, message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        by_name(reference)


@pytest.mark.slow
def test_loads_a_specification_from_a_file(tmp_path: Path) -> None:
    path = tmp_path / "mine.py"
    path.write_text(MINE)
    assert by_name(str(path)).name == "mine"
    assert by_name(f"{path}:Mine:start=3").initial() == 3
    with pytest.raises(DscheckError, match=r"no specification Other \(it defines: Mine\)"):
        by_name(f"{path}:Other")


def test_reports_a_file_that_cannot_be_imported(tmp_path: Path) -> None:
    path = tmp_path / "broken.py"
    path.write_text("1 / 0")
    with pytest.raises(DscheckError, match=r"broken\.py, line 1: cannot be imported: ZeroDivisionError"):
        by_name(str(path))


@pytest.mark.parametrize("name", ["register", "Register", " register", "REGISTER"])
def test_history_hints_apply_to_every_spelling_of_the_name(name: str) -> None:
    history = History(
        process=np.zeros(1, np.int64),
        function=np.zeros(1, np.uint16),
        outcome=np.zeros(1, np.uint8),
        key=np.full(1, NIL),
        argument=np.full(1, NIL),
        result=np.zeros(1, np.int64),
        invoked=np.zeros(1, np.int64),
        returned=np.ones(1, np.int64),
        functions=("read",),
        values=Values(),
        line=np.ones(1, np.int64),
        hints={"initial": 0, "order": "min"},
        name="zero.jsonl",
    )
    assert build_specification(history, name).initial() == 0
    assert build_specification(history, f"{name}:initial=7").initial() == 7, "explicit options win"
    history.hints.pop("initial")
    for queue in ("priority-queue", "priority_queue"):
        assert vars(build_specification(history, queue)) == vars(
            by_name("priority-queue", largest_first=False)
        )


@pytest.mark.parametrize(
    "options", ["5", "5,initial=1", "**x", "initial=1)(initial=2", "initial=1).x", "initial"]
)
def test_an_option_without_a_name_is_refused(options: str) -> None:
    with pytest.raises(DscheckError, match="must be written as name=value"):
        by_name(f"register:{options}")
