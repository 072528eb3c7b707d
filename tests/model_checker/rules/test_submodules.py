"""A model gets the same checks whether it calls `package.module.name` or `module.name`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from click.testing import Result

from support.command import dscheck

HELPERS = """
import time

def is_before_1970():
    return time.time() < 0

def is_set(value):
    return type(value) is set

def first():
    return next(iter({1, 2}))
"""
MODEL = """
from dscheck import Model, action, always, var
{statement}

class Shop(Model):
    items: set[int] = var(set())
    failed: bool = var(False)

    @action
    def step(self):
        self.failed = {module}.{expression}

    @always
    def never_fails(self):
        return not self.failed
"""
IMPORTS = {"helpers": "from outer.inner import helpers", "outer.inner.helpers": "import outer.inner.helpers"}
Explore = Callable[[str], Result]


@pytest.fixture(params=IMPORTS)
def explore(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Explore]:
    """`outer` is a namespace package, and `inner` a regular one."""
    package, model = tmp_path / "outer" / "inner", tmp_path / "model.py"
    package.mkdir(parents=True)
    (package / "__init__.py").write_text("")
    (package / "helpers.py").write_text(HELPERS)

    def run(expression: str) -> Result:
        module = request.param
        model.write_text(MODEL.format(statement=IMPORTS[module], module=module, expression=expression))
        return dscheck("explore", str(model), "--workers", "1")

    yield run
    for name in ("outer", "outer.inner", "outer.inner.helpers"):
        sys.modules.pop(name, None)


def test_a_clock_is_refused(explore: Explore) -> None:
    assert "it reads the clock" in explore("is_before_1970()").output


def test_a_container_of_the_state_has_its_built_in_type(explore: Explore) -> None:
    assert explore("is_set(self.items)").exit_code == 1


def test_a_dependence_on_the_order_of_a_set_is_reported(explore: Explore) -> None:
    assert "order of a set" in explore("first() == 2").output
