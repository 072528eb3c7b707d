"""`conforms` drives an implementation through runs of a model, and reports the shortest mismatch."""

from __future__ import annotations

import asyncio
import re
import threading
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
    """A correct implementation of `LockModel`, which tests subclass to add bugs."""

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


@pytest.mark.slow
def test_correct_implementation_conforms() -> None:
    conforms(LockModel, Lock, steps=20)


class KeepsHolder(Lock):
    def release(self, client: str) -> None:
        pass


class ShowsNothing(Lock):
    def state(self) -> dict[str, Any]:
        return {}

    def allows(self, step: str, client: str) -> None:
        return None


@pytest.mark.slow
@pytest.mark.parametrize("adapter", [KeepsHolder, ShowsNothing])
def test_pytest_prints_no_source_of_dscheck_with_a_failure(adapter: type[Lock]) -> None:
    with pytest.raises((AssertionError, DscheckError)) as raised:
        conforms(LockModel, adapter, steps=2, budget=10)
    assert [entry.path.name for entry in raised.traceback.filter(raised)] == ["test_conformance.py"]


class QueueModel(Model):
    """Clients wait in a queue."""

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


class ListQueue:
    """An implementation of `QueueModel` as a list of names."""

    def __init__(self) -> None:
        self.line: list[str] = []

    def come(self, client: str) -> None:
        self.line.append(client)

    def serve(self) -> None:
        del self.line[0]

    def state(self) -> dict[str, Any]:
        return {"line": self.line}


def test_list_of_nodes_is_compared_as_a_list_of_names() -> None:
    conforms(QueueModel, ListQueue)


@pytest.mark.slow  # five examples need not contain the shortest run
def test_mismatch_is_reported_with_the_shortest_run(request: pytest.FixtureRequest) -> None:
    class StickyLock(Lock):
        def release(self, client: str) -> None:
            self.holder = client if self.turns > 1 else None

    with pytest.raises(AssertionError) as raised:
        conforms(LockModel, StickyLock)
    first, _, reason, *steps, last = str(raised.value).splitlines()
    assert first == "StickyLock differs from LockModel after 2 steps"
    assert [line.split("(")[0] for line in steps if line[2:3].isdigit()] == ["  1  acquire", "  2  release"]
    assert re.fullmatch(r"     holder = '(c[12])' in StickyLock, but None in the model", reason)
    assert last == f"  repeat    pytest {request.node.nodeid}"


@pytest.mark.slow
def test_exception_in_the_implementation_is_reported() -> None:
    class RejectingLock(Lock):
        def release(self, client: str) -> None:
            if client == "c2":
                raise PermissionError("not for c2")
            super().release(client)

    with pytest.raises(AssertionError, match="does not allow the last step: PermissionError: not for c2"):
        conforms(LockModel, RejectingLock)


@pytest.mark.slow
def test_action_that_only_the_implementation_allows_is_reported() -> None:
    class PermissiveLock(Lock):
        def allows(self, step: str, client: str) -> bool | None:
            return True if step == "acquire" else None

    with pytest.raises(
        AssertionError, match=r"PermissiveLock allows acquire\(c1\) now, but the model does not"
    ):
        conforms(LockModel, PermissiveLock)


@pytest.mark.slow
def test_intermittent_mismatch_is_reported() -> None:
    failures = iter([True])

    class FlakyLock(Lock):
        def release(self, client: str) -> None:
            self.holder = client if next(failures, False) else None

    with pytest.raises(AssertionError, match="FlakyLock differs from LockModel"):
        conforms(LockModel, FlakyLock)


@pytest.mark.slow
def test_adapter_that_raises_once_fails_the_test() -> None:
    breakdowns = iter([False, False, True])

    class Broken(Lock):
        def state(self) -> dict[str, Any]:
            if next(breakdowns, False):
                raise ConnectionError
            return super().state()

    with pytest.raises((ConnectionError, Flaky)):
        conforms(LockModel, Broken)


def test_invalid_adapter_error_gives_the_fix() -> None:
    class Empty: ...

    class NoState(Lock):
        state = None  # type: ignore[assignment]

    class UnknownVariable(Lock):
        def state(self) -> dict[str, Any]:
            return {"owner": self.holder}

    with pytest.raises(DscheckError, match=r"write `def acquire\(self, c\)`.* `def release\(self, c\)`"):
        conforms(LockModel, Empty)
    with pytest.raises(DscheckError, match="'holder', 'turns', 'c1"):
        conforms(LockModel, NoState)
    with pytest.raises(DscheckError, match="returned 'owner', but the model has no such variable"):
        conforms(LockModel, UnknownVariable)


def test_missing_hypothesis_error_gives_the_install_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(testing, "find_spec", lambda _: None)
    with pytest.raises(ImportError, match="pip install hypothesis"):
        testing.conforms  # noqa: B018


@given(runs(LeaseLock, faults=()))
def test_generated_runs_follow_the_model(run: Run) -> None:
    value = 0
    for step in run.steps:
        assert step.name != "crash"
        assert value <= step.state["storage1.value"] <= 2
        value = step.state["storage1.value"]


@pytest.mark.exhaustive
def test_a_run_shrinks_to_few_steps() -> None:
    shrunk = find(runs(LeaseLock), lambda run: any(step.state["storage1.value"] for step in run.steps))
    assert len(shrunk.steps) <= 8
    assert "storage1.value: 0 => 1" in str(shrunk)


class Payment(Model):
    paid: bool = var(False)

    @action
    def toggle(self):
        self.paid = not self.paid


class AsyncPayment:
    def __init__(self):
        self._loop, self.paid = asyncio.get_running_loop(), False

    async def toggle(self):
        assert await asyncio.sleep(0, asyncio.get_running_loop()) is self._loop
        self.paid = not self.paid

    async def state(self):
        return {"paid": self.paid}


def test_async_adapter_runs_in_one_event_loop() -> None:
    class Broken(AsyncPayment):
        def toggle(self):
            return asyncio.sleep(0)

    conforms(Payment, AsyncPayment, steps=3)
    with pytest.raises(AssertionError, match="paid = False in Broken"):
        conforms(Payment, Broken, steps=3)


@pytest.mark.parametrize(("state", "text"), [({}, "nothing was compared"), (None, "return a dict")])
def test_adapter_that_compares_nothing_is_refused(state: object, text: str) -> None:
    methods = {"toggle": lambda _: None, "state": lambda _: state, "allows": lambda *_: None}
    with pytest.raises(DscheckError, match=text):
        conforms(Payment, type("Adapter", (), methods), steps=3)


class Labelled(LockModel):
    label: str = var("lock")


class Unimplemented:
    def acquire(self, client: str, turns: int) -> None: ...

    def release(self, client: str) -> None: ...

    def state(self) -> dict[str, Any]:
        return {"label": "lock"}


@pytest.mark.slow
def test_an_adapter_whose_state_never_changes_is_undecided_unless_its_guards_are_compared() -> None:
    with pytest.raises(DscheckError, match="nothing that was compared ever changed"):
        conforms(Labelled(), Unimplemented, steps=3)
    conforms(Labelled(), type("Guarded", (Lock,), {"state": Unimplemented.state}), steps=3, budget=150)


class Jobs(Model):
    jobs: dict[int, bool] = var({})

    @action
    def submit(self, job: range(2)):
        self.jobs[job] = True

    @action
    def start(self):
        require(self.jobs)
        del self.jobs[next(iter(self.jobs))]


class SmallestFirst:
    def __init__(self):
        self.jobs = {}

    def submit(self, job):
        self.jobs[job] = True

    def start(self):
        del self.jobs[min(self.jobs)]

    def state(self):
        return {"jobs": self.jobs}


@pytest.mark.slow
def test_a_model_takes_the_keys_of_a_dict_in_their_order_of_insertion():
    class OldestFirst(SmallestFirst):
        def start(self):
            del self.jobs[next(iter(self.jobs))]

    class LargestFirst(SmallestFirst):
        def start(self):
            del self.jobs[max(self.jobs)]

    class Forgetful(SmallestFirst):
        def submit(self, job):
            pass

    conforms(Jobs, OldestFirst, steps=5, budget=100, strict=True)
    for adapter, steps in [(SmallestFirst, "3 steps"), (LargestFirst, "3 steps"), (Forgetful, "1 step")]:
        with pytest.raises(AssertionError, match=f"differs from Jobs after {steps}"):
            conforms(Jobs, adapter, steps=5, budget=100)


@pytest.mark.exhaustive
def test_an_adapter_that_hangs_is_undecided() -> None:
    class Hangs(Lock):
        def release(self, client: str) -> None:
            threading.Event().wait()

    with pytest.raises(DscheckError, match=r"(?s)stopped replying.*did not return.*test_conformance\.py"):
        conforms(LockModel, Hangs, timeout=0.5)
