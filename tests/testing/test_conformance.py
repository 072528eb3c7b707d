"""An implementation is driven through runs of a model: differences are told with the shortest run."""

from __future__ import annotations

import re
from typing import Any

import pytest
from hypothesis import find, given
from hypothesis.errors import Flaky

from dscheck import DscheckError, Model, Node, action, choose, require, testing, var
from dscheck.models.services.lease_lock import LeaseLock
from dscheck.testing import conforms, runs
from dscheck.testing.model_runs import Run


class Client(Node):
    waits: bool = var(False)


class LockModel(Model):
    """Clients queue for a lock."""

    holder: Client | None = var(None)
    turns: int = var(0)

    def setup(self) -> None:
        self.make(Client, 2, "c")

    @action
    def acquire(self, c: Client) -> None:
        require(self.holder is None)
        self.holder = c
        self.turns += choose([1, 2])

    @action
    def release(self, c: Client) -> None:
        require(self.holder is c)
        self.holder = None


class Lock:
    """What is tested: it may be told to forget who holds it after some turns."""

    def __init__(self) -> None:
        self.holder: str | None = None
        self.turns = 0

    def acquire(self, client: str, turns: int) -> None:
        if self.holder is not None:
            raise RuntimeError("held")
        self.holder = client
        self.turns += turns

    def release(self, client: str) -> None:
        self.holder = None

    def state(self) -> dict[str, Any]:
        return {"holder": self.holder, "turns": self.turns}

    def allows(self, step: str, client: str) -> bool | None:
        return self.holder is None if step == "acquire" else None


def test_a_right_implementation_conforms() -> None:
    conforms(LockModel, Lock)


class LineModel(Model):
    """Clients queue."""

    line: list[Client] = var([])

    def setup(self) -> None:
        self.make(Client, 2, "c")

    @action
    def come(self, c: Client) -> None:
        require(c not in self.line)
        self.line.append(c)

    @action
    def serve(self) -> None:
        require(self.line)
        self.line.pop(0)


class Line:
    """A list of names."""

    def __init__(self) -> None:
        self.line: list[str] = []

    def come(self, client: str) -> None:
        self.line.append(client)

    def serve(self) -> None:
        del self.line[0]

    def state(self) -> dict[str, Any]:
        return {"line": self.line}


def test_a_list_of_the_model_is_a_list_of_names() -> None:
    conforms(LineModel, Line)


@pytest.mark.slow  # five examples need not contain the shortest run
def test_a_difference_is_told_with_the_shortest_run() -> None:
    class Tired(Lock):
        def release(self, client: str) -> None:
            self.holder = client if self.turns > 1 else None

    with pytest.raises(AssertionError) as told:
        conforms(LockModel, Tired)
    first, *steps, last = str(told.value).splitlines()
    assert first == "Tired differs from LockModel after 2 steps"
    assert [line.split("(")[0] for line in steps if line[2:3].isdigit()] == ["  1  acquire", "  2  release"]
    assert re.fullmatch(r"     holder = '(c[12])' in Tired, and None in the model", last)


def test_what_the_implementation_refuses_is_told() -> None:
    class Once(Lock):
        def release(self, client: str) -> None:
            if client == "c2":
                raise PermissionError("not for c2")
            super().release(client)

    with pytest.raises(AssertionError, match="does not allow the last step: PermissionError: not for c2"):
        conforms(LockModel, Once)


def test_what_only_the_implementation_allows_is_told() -> None:
    class Generous(Lock):
        def allows(self, step: str, client: str) -> bool | None:
            return True if step == "acquire" else None

    with pytest.raises(AssertionError, match=r"Generous allows acquire\(c1\) now, and the model does not"):
        conforms(LockModel, Generous)


def test_an_implementation_may_go_wrong_only_once() -> None:
    mistakes = iter([True])

    class Moody(Lock):
        def release(self, client: str) -> None:
            self.holder = client if next(mistakes, False) else None

    with pytest.raises(AssertionError, match="Moody differs from LockModel"):
        conforms(LockModel, Moody)


def test_an_adapter_that_breaks_once_does_not_conform() -> None:
    breakdowns = iter([False, False, True])

    class Broken(Lock):
        def state(self) -> dict[str, Any]:
            if next(breakdowns, False):
                raise ConnectionError
            return super().state()

    with pytest.raises((ConnectionError, Flaky)):
        conforms(LockModel, Broken)


def test_an_adapter_that_lacks_something_is_told_what_to_write() -> None:
    class Nothing: ...

    class NoState(Lock):
        state = None  # type: ignore[assignment]

    class OddState(Lock):
        def state(self) -> dict[str, Any]:
            return {"owner": self.holder}

    with pytest.raises(DscheckError, match=r"write `def acquire\(self, c\)`"):
        conforms(LockModel, Nothing)
    with pytest.raises(DscheckError, match="'holder', 'turns', 'c1"):
        conforms(LockModel, NoState)
    with pytest.raises(DscheckError, match="tells of 'owner', and the model has no such variable"):
        conforms(LockModel, OddState)


def test_without_hypothesis_it_is_told_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(testing, "find_spec", lambda _: None)
    with pytest.raises(ImportError, match="pip install hypothesis"):
        testing.conforms  # noqa: B018


@given(runs(LeaseLock, faults=()))
def test_runs_are_those_of_the_model(run: Run) -> None:
    value = 0
    for step in run.steps:
        assert step.name != "crash"
        assert value <= step.state["storage1.value"] <= 2
        value = step.state["storage1.value"]


@pytest.mark.slow
def test_a_run_shrinks_to_few_steps() -> None:
    counted = find(runs(LeaseLock), lambda run: any(step.state["storage1.value"] for step in run.steps))
    assert len(counted.steps) <= 8
    assert "storage1.value: 0 => 1" in str(counted)
