"""Reports name the guards that fail in a deadlock, and the values at an exception."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    action,
    always,
    budget,
    choose,
    ends,
    explore,
    linearizable,
    receive,
    refines,
    require,
    var,
)


class Ping(Message):
    pass


class Peer(Node):
    waits: bool = var(False)


class Waiting(Model):
    def setup(self) -> None:
        self.make(Peer, 3, "p")

    @action
    def ask(self, p: Peer) -> None:
        require(not p.waits)
        p.waits = True
        p.send(p, Ping())

    @receive
    def on_ping(self, p: Peer, m: Ping) -> None:
        require(not p.waits or m.src is not p)


def list_guards(model: Model) -> dict[str, tuple[str, dict[str, str]]]:
    steps = explore(model, deadlock=True).finding.disabled
    return {step.label: (step.reasons[0].condition, dict(step.reasons[0].values)) for step in steps}


def test_a_deadlock_names_the_guards_of_actions_and_waiting_messages() -> None:
    result = explore(Waiting(), deadlock=True)
    assert "on_ping(p1) Ping() p1->p1 requires not p.waits or m.src is not p" in str(result)
    assert "and 2 more" in str(result)
    assert "Python calls" not in str(result)
    verbose = "\n".join(line.text for line in result.lines(verbose=True))
    assert (verbose.count(" requires "), "Python calls" in verbose) == (6, True)
    assert len(result.to_json()["finding"]["disabled"]) == 6


@pytest.mark.slow
def test_verbose_adds_the_statistics_to_a_result_without_a_violation() -> None:
    assert "bytes per state" in str(explore(Waiting(), verbose=True))


def test_a_guard_shows_the_values_at_its_line_and_none_after_a_side_effect() -> None:
    class Stuck(Model):
        n: int = var(0)

        def next_ticket(self) -> int:
            self.n += 1
            return self.n

        @action
        def late(self) -> None:
            self.n += choose([5])
            require(self.n < 3)

        @action
        def draws(self) -> None:
            require(self.next_ticket() > 7)

        @action
        def picks(self) -> None:
            choose(range(self.n))

    assert list_guards(Stuck()) == {
        "late() with 5 chosen": ("self.n < 3", {"self.n": "5"}),
        "draws()": ("self.next_ticket() > 7", {}),
        "picks()": ("an option in choose(range(self.n))", {"self.n": "0"}),
    }


def test_the_step_that_got_furthest_comes_first() -> None:
    class Phases(Model):
        phase: str = var("waiting")
        is_free: bool = var(False)

        @action
        def begin(self) -> None:
            require(self.phase == "idle")

        @action
        def enter(self) -> None:
            require(self.phase == "waiting")
            require(self.is_free)

    assert list(list_guards(Phases())) == ["enter()", "begin()"]


def test_a_deadlock_names_a_node_that_is_down() -> None:
    class Down(Model):
        crashes: int = budget("crash", 2)
        restarts: int = budget("restart", 1)

        def setup(self) -> None:
            self.make(Peer, 1, "p")

        @action
        def flip(self, p: Peer) -> None:
            p.waits = not p.waits

    assert list_guards(Down()) == {"flip(p1)": ("a restart of p1, which is down", {})}


@pytest.mark.slow
def test_an_exception_shows_its_operands_and_an_assert_its_condition() -> None:
    class Ships(Model):
        stock: dict[str, int] = var({"a": 1})

        @action
        def ship(self) -> None:
            item = "a"
            self.stock[item] = 1 // (self.stock[item] - 1)

    class Asserts(Ships):
        def ship(self) -> None:
            self.stock["a"] -= 2
            assert self.stock["a"] >= 0

    [division], [assertion] = (explore(model()).finding.reasons for model in (Ships, Asserts))
    assert dict(division.values) == {"self.stock[item]": "1"}
    assert dict(assertion.values) == {'self.stock["a"]': "-1"}


def test_a_deadlock_names_a_false_ends_method_and_why_a_helper_is_false() -> None:
    class Full(Model):
        busy: int = var(2)

        def has_room(self) -> bool:
            return self.busy < 2

        @action
        def start(self) -> None:
            require(self.has_room())

        @ends
        def is_idle(self) -> bool:
            return self.busy == 0

    result = explore(Full())
    assert result.sentence().endswith("no action is enabled, and an @ends method is false")
    assert "requires self.has_room()\n     which fails because this is false: self.busy < 2\n" in str(result)


def test_a_step_that_raises_ends_the_trace_and_its_call_of_a_helper_is_shown() -> None:
    class Divides(Model):
        n: int = var(2)

        def divide(self, depth: int) -> int:
            if depth:
                return self.divide(depth - 1)
            return 1 // self.n

        @action
        def lower(self) -> None:
            self.n -= choose([1])
            self.divide(3)

    class Checks(Divides):
        def lower(self) -> None:
            self.n -= 1

        @always
        def is_defined(self) -> bool:
            return self.divide(0) >= 0

    result = explore(Divides())
    assert "\n  2  lower()\n       chose 1\n       raises ZeroDivisionError\n" in str(result)
    assert [line for _, line in result.finding.failure.callers] == [
        "return self.divide(depth - 1)",
        "self.divide(3)",
    ]
    assert ", in lower\n       self.divide(3)\n" in str(result)
    assert ", in lower\n  self.divide(3)" in result.to_html()
    data = result.to_json()
    assert (len(data["trace"]["steps"]), len(data["finding"]["failure"])) == (1, 4)
    assert "  3  " not in str(explore(Checks())), "a property is not a step"


def test_an_error_in_generated_code_is_placed_at_the_calling_line() -> None:
    class Generates(Model):
        @action
        def go(self) -> None:
            exec(compile("1 / 0", "<generated>", "exec"))

    assert explore(Generates()).finding.failure.where.endswith("in go")


@pytest.mark.parametrize("decorator", [refines, linearizable])
@pytest.mark.parametrize("argument", [dict, Ping, lambda: None])
def test_a_decorator_refuses_a_class_or_function_that_does_not_fit(decorator: Any, argument: Any) -> None:
    class Slip(Waiting):
        @decorator(argument)
        def fits(self, spec: Waiting) -> None: ...

    class Plain(Waiting):
        @decorator(argument)
        def fits(self) -> None: ...

    with pytest.raises(ModelError, match=f"@{decorator.__name__}"):
        explore(Slip() if decorator is refines else Plain())


def test_a_condition_as_the_argument_of_a_decorator_is_refused() -> None:
    with pytest.raises(ModelError, match="@always takes no function"):

        class Slip(Model):
            @always(lambda self: True)
            def safe(self) -> bool:
                return False
