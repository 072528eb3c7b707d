"""Searches of models with @linearizable and @sequentially_consistent: verdicts, traces and errors."""

from __future__ import annotations

import re
from enum import Enum
from typing import Any

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    abandon,
    action,
    always,
    bound,
    budget,
    durable,
    explore,
    fail,
    invoke,
    linearizable,
    param,
    receive,
    refines,
    replay,
    require,
    respond,
    sequentially_consistent,
    var,
    volatile,
)
from dscheck.specifications.register import Register
from dscheck.specifications.specification import Call, Specification
from model_checker.oracle import search


class Shelf(Enum):
    TOP = "top"
    LOW = "low"


class Client(Node):
    step: int = var(0)


class Careless(Model):
    """One client writes 1; another reads, and always gets the parameter `read_result`."""

    read_result: int = param(1)

    def setup(self) -> None:
        self.writer, self.reader = self.make(Client, 2, "c")
        self.writer.step = 10

    @action
    def operate(self, c: Client) -> None:
        c.step += 1
        match c.step:
            case 1:
                invoke(c, "read")
            case 2:
                respond(c, self.read_result)
            case 11:
                invoke(c, "write", 1)
            case 12:
                respond(c)
            case _:
                require(False)

    @linearizable(Register(0))
    def atomic(self) -> None:
        """Reads see what was written."""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read_result", "verdict"), [(0, Verdict.VIOLATED), (1, Verdict.VIOLATED), (2, Verdict.VIOLATED)]
)
def test_constant_read_result_violates_linearizability(read_result: int, verdict: Verdict) -> None:
    result = explore(Careless(read_result=read_result))
    assert result.verdict is verdict
    assert result.trace is not None
    expected = search(Careless(read_result=read_result))
    assert len(result.trace.steps) == expected.depth_of_finding == {0: 4, 1: 2, 2: 2}[read_result]


@pytest.mark.slow
def test_unselected_property_adds_no_state() -> None:
    result = explore(Careless(), properties=[])
    assert (result.stop, result.finding, result.states) == ("exhausted", None, 9)
    assert result.trace is None


@pytest.mark.slow
def test_trace_shows_operations_and_monitor() -> None:
    result = explore(Careless(read_result=0))
    text = str(result)
    assert result.sentence() == "Careless violates atomic: not linearizable, after 4 steps"
    for line in ("c1 invokes write(1)", "c1 gets None", "c2 invokes read()", "c2 gets 0"):
        assert f"       {line}\n" in text
    assert "       atomic: 1 => nothing is possible" in text
    assert "possible states before step 4: 1" in text
    data = result.to_json()
    assert data["finding"]["kind"] == "linearizable"
    assert data["trace"]["steps"][3]["operations"] == [["respond", "c2", "0", ""]]
    replayed = replay(data, Careless(read_result=0))
    assert (replayed.verdict, replayed.finding, replayed.differences) == (
        Verdict.VIOLATED,
        result.finding,
        (),
    )
    changed = replay(data, Careless(read_result=1))
    assert changed.finding is None
    assert "step 4, operate(c2): newly recorded: c2 gets 1" in changed.differences


@pytest.mark.slow
@pytest.mark.parametrize("selected", [None, ["early"]])
def test_replay_of_another_property_keeps_the_original_monitors(selected: list[str] | None) -> None:
    class Early(Careless):
        @always
        def early(self, c: Client) -> bool:
            return c.step != 12

    data = explore(Early(read_result=0), properties=selected).to_json()
    replayed = replay(data, Early(read_result=0))
    assert replayed.finding is not None
    assert (replayed.finding.name, replayed.differences) == ("early", ())


def test_random_walks_find_the_violation() -> None:
    result = explore(Careless(read_result=2), walks=20, seed=1)
    assert result.verdict is Verdict.VIOLATED
    assert result.finding is not None
    assert result.finding.reasons[0].condition.endswith("explains c2 read() = 2:")


class InOrder(Careless):
    """Under sequential consistency, the read may be ordered before the write."""

    atomic = None

    @sequentially_consistent(Register(0))
    def in_order(self) -> None:
        """There is one order."""


@pytest.mark.slow
def test_sequential_consistency_is_weaker() -> None:
    assert explore(InOrder(read_result=0)).verdict is Verdict.HOLDS
    result = explore(InOrder(read_result=2))
    assert result.sentence() == "InOrder violates in_order: not sequentially consistent, after 2 steps"


def test_a_read_must_not_foresee_a_write() -> None:
    assert explore(InOrder(read_result=1)).verdict is Verdict.VIOLATED, "it is checked in every state"


class Shelves(Model):
    """Two registers whose reads both return a value that was written to only one."""

    def setup(self) -> None:
        [self.client] = self.make(Client, 1, "c")

    @action
    def write(self, shelf: Shelf) -> None:
        require(self.client.step == 0)
        self.client.step = 1
        invoke(self.client, "write", 1, on=shelf)
        respond(self.client, on=shelf)

    @action
    def read(self, shelf: Shelf) -> None:
        require(self.client.step == 1)
        self.client.step = 2
        invoke(self.client, "read", on=shelf)
        respond(self.client, 1, on=shelf)

    @linearizable(Register(0))
    def each(self, shelf: Shelf) -> None:
        """Every shelf is a register."""


@pytest.mark.slow
def test_one_property_for_each_object() -> None:
    result = explore(Shelves())
    assert result.finding is not None
    assert result.finding.arguments_text == "shelf = Shelf.LOW"
    assert result.sentence() == "Shelves violates each for shelf = Shelf.LOW: not linearizable, after 2 steps"
    [reason, _] = result.finding.reasons
    assert reason.values == (("c1 read()", "1, in step 2"),), "operations on other shelves have no part in it"
    assert search(Shelves()).depth_of_finding == 2


class Written(Message):
    value: int


class Forgetful(Node):
    waits: bool = volatile(False)
    turns: int = durable(0)


class Crashing(Model):
    """A client writes and crashes; its write may take effect, now or later or never."""

    network = "set"
    crashes: int = budget("crash", 1)
    late: bool = param(True)
    value: int = var(0)

    def setup(self) -> None:
        [self.client] = self.make(Forgetful, 1, "c")

    @action
    def begin(self, c: Forgetful) -> None:
        require(not c.waits and c.turns < 3)
        c.waits = True
        c.turns += 1
        if c.turns == 1:
            invoke(c, "write", 1)
            c.send(c, Written(value=1))
        else:
            invoke(c, "read")

    @receive
    def on_written(self, c: Forgetful, m: Written) -> None:
        self.value = m.value

    @action
    def answer(self, c: Forgetful) -> None:
        require(c.waits and c.turns > 1)
        c.waits = False
        respond(c, self.value)

    @action
    def lose_again(self) -> None:
        require(not self.late and self.value == 1)
        self.value = 0

    @linearizable(Register(0))
    def atomic(self) -> None:
        """An indeterminate write takes effect once, or never."""


@pytest.mark.slow
def test_a_client_that_crashes_leaves_its_operation_pending() -> None:
    assert explore(Crashing(), accept="never-enabled:lose_again").verdict is Verdict.HOLDS
    result = explore(Crashing(late=False))
    assert result.verdict is Verdict.VIOLATED, "a write that was read cannot be undone"
    for late in (True, False):
        expected = search(Crashing(late=late))
        actual = explore(Crashing(late=late))
        assert (actual.verdict is Verdict.VIOLATED) == bool(expected.findings)
    assert result.trace is not None
    assert len(result.trace.steps) == search(Crashing(late=False)).depth_of_finding


class Impatient(Careless):
    """The writer gives up; its write may still take effect."""

    def operate(self, c: Client) -> None:
        if c.step == 11:
            c.step = 12
            abandon(c)
        else:
            super().operate(c)


@pytest.mark.slow
def test_abandoned_operation_may_take_effect_later_or_never() -> None:
    for read_result in (0, 1):
        result = explore(Impatient(read_result=read_result))
        expected = search(Impatient(read_result=read_result))
        assert [finding.kind for finding in expected.findings] == (["linearizable"] if read_result else [])
        assert (result.verdict is Verdict.HOLDS) == (read_result == 0)


class Refused(Careless):
    """A write fails, and a later read may return its value."""

    read_result = param(0)

    def operate(self, c: Client) -> None:
        require(c.step < 3)
        c.step += 1
        if c.step == 1:
            invoke(c, "write", 1)
        elif c.step == 2:
            fail(c)
        else:
            invoke(c, "read")
            respond(c, self.read_result)


def test_failed_operation_has_no_effect() -> None:
    for read_result in (0, 1):
        result, expected = explore(Refused(read_result=read_result)), search(Refused(read_result=read_result))
        kinds = [finding.kind for finding in expected.findings[:1]]
        assert kinds == (["linearizable"] if read_result else [])
        assert (result.verdict is Verdict.HOLDS) == (read_result == 0)
        if read_result:
            assert re.search(r"\bc\d fails\b", str(result))


# -- misuse


class Misuse(Careless):
    """Invokes a second operation while the first is pending."""

    def operate(self, c: Client) -> None:
        require(c.step < 2)
        c.step += 1
        invoke(c, "read")


def test_double_invocation_makes_the_model_invalid() -> None:
    result = explore(Misuse())
    assert result.verdict is Verdict.INVALID
    assert result.finding is not None
    assert result.finding.failure is not None
    assert "c2 invokes read(), but its previous operation is still pending" in result.finding.failure.error
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["operate(c2)", "operate(c2)"]
    assert {kind for kind, _ in search(Misuse()).shortest} == {"fault"}


def test_unmatched_completion_makes_the_model_invalid() -> None:
    class Answers(Careless):
        def operate(self, c: Client) -> None:
            respond(c, 0)

    result = explore(Answers())
    assert result.verdict is Verdict.INVALID
    assert "gets 0, but it has no pending operation" in str(result)


class Listed(Specification):
    """A specification with mutable states."""

    def initial(self) -> Any:
        return []

    def step(self, state: Any, call: Call) -> Any:
        return [*state, call.argument]


def error_of(model: type[Model], **params: Any) -> str:
    with pytest.raises(ModelError) as error:
        explore(model(**params))
    return str(error.value)


def test_rejects_misuse_of_operations() -> None:
    class Unknown(Careless):
        def operate(self, c: Client) -> None:
            invoke(c, "increase")

    assert error_of(Unknown).endswith("register has no such function; it has read, write")

    class Elsewhere(Careless):
        def operate(self, c: Client) -> None:
            invoke(c, "read", on="disk")

    assert "leave out on=..., or give the property a parameter" in error_of(Elsewhere)

    class Nowhere(Shelves):
        def read(self, shelf: Shelf) -> None:
            invoke(self.client, "read")

    assert "write on=... with one of Shelf.LOW, Shelf.TOP" in error_of(Nowhere)

    class Mutable(Careless):
        def operate(self, c: Client) -> None:
            invoke(c, "write", bytearray())  # type: ignore[arg-type]

    assert "a bytearray" in error_of(Mutable)

    class NoNode(Careless):
        def operate(self, c: Client) -> None:
            invoke("c", "read")  # type: ignore[arg-type]

    assert "is not a node" in error_of(NoNode)

    class NoName(Careless):
        def operate(self, c: Client) -> None:
            invoke(c, 7)  # type: ignore[arg-type]

    assert "the function must be a string" in error_of(NoName)

    class NoSpecification(Careless):
        @linearizable(lambda self: 7)  # type: ignore[arg-type, return-value]
        def atomic(self) -> None: ...

    assert "7 is not a specification" in error_of(NoSpecification)

    class MutableStates(Careless):
        @linearizable(Listed)
        def atomic(self) -> None: ...

    assert error_of(MutableStates).startswith("a state of Listed: [] is a list")

    class TwoParameters(Careless):
        @linearizable(Register)
        def atomic(self, a: Shelf, b: Shelf) -> None: ...

    assert "at most one parameter" in error_of(TwoParameters)

    class InAProperty(Careless):
        @always
        def fine(self) -> bool:
            respond(self.reader, 1)
            return True

    assert "a property must only read the state" in error_of(InAProperty)

    class InSetup(Careless):
        def setup(self) -> None:
            super().setup()
            invoke(self.reader, "read")

    assert "operations cannot start in setup" in error_of(InSetup)


@pytest.mark.slow
def test_a_specification_may_depend_on_parameters() -> None:
    class Started(Careless):
        initial: int = param(0)

        @linearizable(lambda self: Register(self.initial))
        def atomic(self) -> None: ...

    for initial in (0, 2):
        result = explore(Started(read_result=2, initial=initial))
        assert result.trace is not None
        assert len(result.trace.steps) == (2 if initial == 0 else 4)


@pytest.mark.slow
def test_monitors_combine_with_bounds_and_refinement() -> None:
    class Numbers(Model):
        total: int = var(0)

        @action
        def grow(self) -> None:
            require(self.total < 22)
            self.total += 1

    class Bounded(Careless):
        @bound
        def short(self) -> bool:
            return self.writer.step < 11

        @refines(lambda self: Numbers())
        def numbers(self, spec: Numbers) -> None:
            spec.total = self.writer.step + self.reader.step

    result = explore(Bounded(read_result=0))
    assert result.finding is not None
    assert result.finding.kind == "initial", "the mapping starts at 10"
    result = explore(Bounded(read_result=0), properties=["atomic"])
    assert (result.verdict, result.pruned) == (Verdict.HOLDS, 3)
