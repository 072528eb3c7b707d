"""Any exception of a model makes it invalid. None terminates the checker, least of all with exit code 0."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from typing import Any

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    bound,
    ends,
    explore,
    invoke,
    linearizable,
    param,
    prove,
    refines,
    replay,
    require,
    respond,
    sometimes,
    var,
)
from dscheck.checker.search.request import Engine
from dscheck.specifications.register import Register
from support.command import dscheck

RAISED = {
    "SystemExit": lambda: sys.exit(),
    "GeneratorExit": lambda: throw(GeneratorExit()),
    "CancelledError": lambda: throw(asyncio.CancelledError()),
    "StopIteration": lambda: next(iter(())),
    "MemoryError": lambda: throw(MemoryError()),
    "RecursionError": lambda: recurse_forever(),
    "Skipped": lambda: pytest.skip("not now"),
    "Failed": lambda: pytest.fail("no"),
}


def throw(error: BaseException) -> None:
    raise error


def recurse_forever() -> None:
    recurse_forever()


class Once(Model):
    """The abstract model of the mapping below."""

    done: bool = var(False)

    @action
    def do(self) -> None:
        self.done = True


class Client(Node):
    is_ready: bool = var(True)


class Odd(Register):
    """A user-defined specification."""

    def __init__(self, model: Quits, where: str) -> None:
        super().__init__()
        self.model, self.where = model, where
        model.quit("specification")

    def step(self, state: Any, call: Any) -> Any:
        self.model.quit("step of it")
        return super().step(state, call)


class Quits(Model):
    """Raises `what` in `where`."""

    where: str = param("action")
    what: str = param("SystemExit")

    def quit(self, where: str) -> None:
        if where == self.where:
            RAISED[self.what]()

    def setup(self) -> None:
        self.make(Client, 1, "c")
        self.quit("setup")

    @action
    def ask(self, c: Client) -> None:
        require(c.is_ready)
        self.quit("action")
        invoke(c, "write", 1)
        respond(c)
        c.is_ready = False

    @always
    def fine(self, c: Client) -> bool:
        self.quit("always")
        return True

    @sometimes
    def reached(self) -> bool:
        self.quit("sometimes")
        return True

    @bound
    def near(self) -> bool:
        self.quit("bound")
        return True

    @ends
    def over(self) -> bool:
        self.quit("ends")
        return True

    def once(self) -> Once:
        self.quit("abstract model")
        return Once()

    @refines(once)
    def mapped(self, spec: Once) -> None:
        self.quit("mapping")
        spec.done = not self.all(Client)[0].is_ready

    @linearizable(lambda self: Odd(self, self.where))
    def register(self) -> None: ...


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
@pytest.mark.parametrize("where", ["action", "always", "sometimes", "bound", "ends", "mapping"])
def test_system_exit_in_any_method_makes_the_model_invalid(where: str, engine: Engine) -> None:
    result = explore(Quits(where=where), engine=engine)
    assert (result.verdict, result.exit_code) == (Verdict.INVALID, 4)
    assert "the model raised SystemExit in " in result.sentence()
    assert result.finding is not None
    assert result.finding.failure is not None
    assert result.finding.failure.kind == "SystemExit"


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("what", RAISED)
def test_any_exception_type_makes_the_model_invalid(what: str) -> None:
    model = Quits(what=what)
    result = explore(model)
    assert f"the model raised {what} in ask(c1)" in result.sentence()
    assert prove(model).verdict is Verdict.INVALID
    assert replay(result.to_json(), model).verdict is Verdict.INVALID


@pytest.mark.sampled(5)
@pytest.mark.parametrize("what", ["SystemExit", "StopIteration"])
@pytest.mark.parametrize("where", ["setup", "abstract model", "specification", "step of it"])
def test_an_exception_outside_a_step_is_a_model_error(where: str, what: str) -> None:
    with pytest.raises(ModelError, match=f"raised {what}"):
        explore(Quits(where=where, what=what))


@pytest.mark.slow
def test_the_model_holds_if_nothing_raises() -> None:
    """This is the premise of the tests above."""
    assert explore(Quits(where="nowhere"), accept="vacuous:fine").verdict is Verdict.HOLDS


SPECIFICATION = """
import sys
from dscheck.specifications.register import Register

class Value:
    def __init__(self, value): self.value = value
    def __eq__(self, other): return {eq}
    def __hash__(self): return {hash}
    def __repr__(self): return {repr}

class Mine(Register):
    none_is_a_state = True
    def __init__(self): {made}
    def initial(self): return {initial}
    def step(self, state, call): return Value({step})
"""
FINE = {"eq": "True", "hash": "1", "repr": "''", "made": "pass", "initial": "None", "step": "1"}
HISTORY = '{"process": 1, "f": "write", "argument": 1, "call": 1, "return": 2}\n'


@pytest.mark.sampled(9)
@pytest.mark.parametrize("where", FINE)
@pytest.mark.parametrize("what", ["sys.exit()", "{}[1]"])
def test_an_exception_in_a_history_specification_exits_with_4(where: str, what: str, tmp_path: Path) -> None:
    spec_file, history = tmp_path / "mine.py", tmp_path / "run.jsonl"
    spec_file.write_text(SPECIFICATION.format_map({**FINE, where: what}))
    history.write_text(HISTORY)
    outcome = dscheck("verify", history, "--model", spec_file, "--allow-vacuous")
    is_called = where != "repr"  # states are never printed
    assert outcome.exit_code == (4 if is_called else 0), outcome.output
    assert ("SystemExit" in outcome.stderr or "KeyError" in outcome.stderr) is is_called
