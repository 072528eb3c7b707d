"""Modules that are imported at their first use."""

from __future__ import annotations

import inspect
import sys
from pathlib import Path

import pytest

from dscheck.common.lazy import LazyInstances, LazyModule
from dscheck.common.limits import LimitReached

INTERRUPTED = """
from dscheck.common.limits import LimitReached

class Field:
    def __set_name__(self, owner, name):
        raise {error}

class Checker:
    field = Field()
"""


@pytest.mark.parametrize(
    ("error", "expected"), [("LimitReached('time')", LimitReached), ("MemoryError", MemoryError)]
)
def test_an_interrupted_import_stays_an_interrupt_and_is_repeated(
    error: str, expected: type[BaseException], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "late_checker.py"
    file.write_text(INTERRUPTED.format(error=error), "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    module, registry = LazyModule(file.stem), LazyInstances[object]({"late": f"{file.stem}:Checker"})
    with pytest.raises(expected):
        module.Checker()
    with pytest.raises(expected):
        registry.get("late")
    file.write_text("class Checker: ...", "utf-8")
    assert isinstance(registry["late"], module.Checker)
    assert registry["late"] is registry["late"]
    del sys.modules[file.stem]


def test_inspection_imports_nothing() -> None:
    module = LazyModule("no_such_module")
    assert inspect.unwrap(module) is module
