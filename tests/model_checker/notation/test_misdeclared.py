"""Errors in the declaration of a model: each message gives the fault and the fix."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NewType

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    action,
    always,
    budget,
    counter,
    durable,
    each,
    explore,
    linearizable,
    mutant,
    param,
    receive,
    refines,
    sequentially_consistent,
    var,
    volatile,
)

if TYPE_CHECKING:
    from nowhere import Unknown  # type: ignore[import-not-found]

Ballot = NewType("Ballot", int)


class Server(Node):
    pass


class Vote(Message):
    pass


class Base(Model):
    def setup(self) -> None:
        self.servers = self.make(Server, 2, "s")

    @action
    def nothing(self) -> None: ...

    @always
    def holds(self) -> bool:
        return True


@contextmanager
def raises_exactly(message: str) -> Iterator[None]:
    with pytest.raises(ModelError) as caught:
        yield
    assert str(caught.value) == message


def test_rejects_a_model_without_actions() -> None:
    class Idle(Model):
        @always
        def holds(self) -> bool:
            return True

    with raises_exactly(
        "Idle has no actions, so it cannot take a step; "
        "write `@action` above a method such as `def timeout(self, s: Server) -> None`"
    ):
        Idle()


# -- parameters of methods


def test_rejects_a_parameter_without_annotation() -> None:
    class Wrong(Base):
        @action
        def act(self, s) -> None: ...  # type: ignore[no-untyped-def]

    with raises_exactly(
        "Wrong.act: the parameter `s` has no annotation to give its range; "
        "write `s: Server`, or another class of nodes, enum or domain"
    ):
        Wrong()


def test_rejects_a_message_parameter_without_annotation() -> None:
    class Wrong(Base):
        @receive
        def on_ping(self, s: Server, ping) -> None: ...  # type: ignore[no-untyped-def]

    with raises_exactly(
        "Wrong.on_ping: the parameter `ping` has no annotation to give its range; "
        "write the class of the messages that it receives, such as `ping: Vote`"
    ):
        Wrong()


def test_rejects_a_parameter_with_a_default() -> None:
    class Wrong(Base):
        @action
        def act(self, s: Server, n: int = 3) -> None: ...

    with raises_exactly(
        "Wrong.act: the parameter `n` is quantified, so it cannot have a default or a star; write `n: Server`"
    ):
        Wrong()


def test_rejects_a_parameter_of_infinite_type() -> None:
    class Wrong(Base):
        @always
        def rule(self, n: int) -> bool:
            return True

    with raises_exactly(
        "Wrong.rule, parameter `n`: `int` is not a finite type; write a class of nodes, an enum, bool or "
        'Literal[...], or declare a domain: Int = NewType("Int", int), '
        "with self.domain(Int, range(3)) in setup"
    ):
        Wrong()


def test_rejects_an_undeclared_domain() -> None:
    class Wrong(Base):
        @action
        def act(self, b: Ballot) -> None: ...

    with raises_exactly(
        "Wrong.act, parameter `b`: `Ballot` is not a finite type; write a class of nodes, an enum, bool or "
        'Literal[...], or declare a domain: Ballot = NewType("Ballot", int), '
        "with self.domain(Ballot, range(3)) in setup"
    ):
        explore(Wrong)


def test_rejects_a_message_parameter_in_an_action() -> None:
    class Wrong(Base):
        @action
        def act(self, s: Server, m: Vote) -> None: ...

    with raises_exactly("Wrong.act, parameter `m` is a message; write `@receive` instead of `@action`"):
        Wrong()


def test_rejects_an_undefined_annotation() -> None:
    class Wrong(Base):
        @action
        def act(self, s: Unknown) -> None: ...

    with raises_exactly(
        "Wrong.act, parameter `s`: the annotation names `Unknown`, "
        "which is undefined when the model is instantiated; "
        "define `Unknown` in the module, or import it outside of `if TYPE_CHECKING`"
    ):
        Wrong()


HANDLER = (
    "Wrong.on_vote: a handler has two parameters, the node that receives and the message; "
    "write `def on_vote(self, s: Server, m: Vote) -> None`, or `votes: tuple[Vote, ...]` for a batch"
)


def handlers() -> Iterator[type[Model]]:
    class Wrong(Base):
        @receive
        def on_vote(self, s: Server) -> None: ...

    yield Wrong

    class Wrong(Base):  # type: ignore[no-redef]
        @receive
        def on_vote(self, m: Vote, s: Server) -> None: ...

    yield Wrong

    class Wrong(Base):  # type: ignore[no-redef]
        @receive
        def on_vote(self, s: Server, m: Vote | int) -> None: ...

    yield Wrong


@pytest.mark.parametrize("wrong", list(handlers()))
def test_rejects_wrong_handler_parameters(wrong: type[Model]) -> None:
    with raises_exactly(HANDLER):
        wrong()


def test_rejects_overlapping_handlers() -> None:
    class Wrong(Base):
        @receive
        def on_vote(self, s: Server, m: Vote) -> None: ...

        @receive
        def on_any(self, s: Server, m: Vote | Message) -> None: ...

    with raises_exactly(
        "Wrong.on_any and Wrong.on_vote both receive Vote at Server; "
        "merge them into one handler, with `if` or choose(...) in it"
    ):
        Wrong()


def test_rejects_a_mapping_without_the_abstract_model() -> None:
    class Wrong(Base):
        @refines(lambda self: Base())
        def spec(self) -> None: ...

    with raises_exactly(
        "Wrong.spec: the method assigns variables of the abstract model; "
        "write `def spec(self, spec: TheSpec)`"
    ):
        Wrong()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("make_argument", "problem", "name"),
    [
        (lambda: Base, "@refines takes a function of the model", "Base"),
        (lambda: Base(), "@refines takes a function of the model", "Base"),
        (lambda: lambda self: Base, "the function of @refines must return an instance of a model", "Base"),
        (lambda: lambda self: None, "the function of @refines must return an instance of a model", "TheSpec"),
    ],
)
def test_rejects_a_refinement_without_a_function_that_returns_a_model(
    make_argument: Callable[[], Any], problem: str, name: str
) -> None:
    class Wrong(Base):
        @refines(make_argument())
        def mapping(self, spec: Base) -> None: ...

    with raises_exactly(f"Wrong.mapping: {problem}; write @refines(lambda self: {name}(...))"):
        explore(Wrong())


@pytest.mark.parametrize(
    ("decorator", "example"),
    [
        (refines, "lambda self: TheSpec(...)"),
        (linearizable, "Register()"),
        (sequentially_consistent, "Register()"),
    ],
)
def test_rejects_a_decorator_that_lacks_its_specification(decorator: Any, example: str) -> None:
    class Wrong(Base):
        @decorator  # type: ignore[untyped-decorator]
        def check(self) -> None: ...

    kind = decorator.__name__
    with raises_exactly(
        f"Wrong.check: @{kind} has no argument, so it would be ignored; write @{kind}({example})"
    ):
        Wrong()


# -- marks


def marked_generator() -> None:
    class Wrong(Base):
        @action  # type: ignore[type-var]
        def act(self, s: Server) -> Iterator[int]:
            yield 1


def marked_twice() -> None:
    class Wrong(Base):
        @action
        @receive
        def act(self, s: Server) -> None: ...


def marked_value() -> None:
    always("holds")  # type: ignore[type-var]


@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (
            marked_generator,
            "marked_generator.<locals>.Wrong.act: a method marked @action must run atomically; "
            "write it without `yield`, `async` and `await`, as several actions if necessary, "
            "or as a @process",
        ),
        (
            marked_twice,
            "marked_twice.<locals>.Wrong.act is marked @receive and @action; write two methods",
        ),
        (
            marked_value,
            "@always: 'holds' is not a method; write `@always` right above `def name(self, ...)`",
        ),
    ],
)
def test_rejects_misplaced_decorators(misuse: Callable[[], None], message: str) -> None:
    with raises_exactly(message):
        misuse()


def test_rejects_invalid_mutants() -> None:
    with raises_exactly("@mutant(of=Base) on Server: write `class Server(Base)`"):
        mutant(of=Base, breaks="holds")(Server)  # type: ignore[type-var]

    class Wrong(Base):
        pass

    with raises_exactly(
        "Wrong cannot break 'hold', which is not a property of Base; write one of holds, deadlock"
    ):
        mutant(of=Base, breaks="hold")(Wrong)
    assert Base.mutants == []


# -- classes


def declare(base: type, **body: Any) -> type:
    return type("Wrong", (base,), body)


CLASSES: list[tuple[Callable[[], object], str]] = [
    (
        lambda: declare(Node, send=var(1)),
        "Wrong.send: `send` is reserved by Node; choose another name",
    ),
    (
        lambda: declare(Node, name=durable("")),
        "Wrong.name: `name` is reserved by Node; choose another name",
    ),
    (
        lambda: declare(Model, layout=param(1)),
        "Wrong.layout: `layout` is reserved by Model; choose another name",
    ),
    (
        lambda: declare(Node, __init__=lambda self: None),
        "Wrong.__init__: a node cannot define a constructor; "
        "declare variables in the class body, such as `term: int = durable(0)`",
    ),
    (
        lambda: declare(Model, __init__=lambda self: None),
        "Wrong.__init__: a model cannot define a constructor; write `def setup(self) -> None`, and "
        "param(...) for arguments",
    ),
    (
        lambda: declare(Node, crashes=budget("crash", 1)),
        "Wrong.crashes: parameters and budgets belong to the model; declare it there",
    ),
    (
        lambda: declare(Model, epoch=volatile(1)),
        "Wrong.epoch: only nodes crash, so a model has no volatile variables; write var(...)",
    ),
    (
        lambda: declare(Model, network="pigeons"),
        "Wrong.network = 'pigeons': write one of 'set', 'bag', 'persistent', 'fifo'",
    ),
    (
        lambda: declare(Message, __annotations__={"src": "int"}),
        "Wrong.src: `src` is reserved by Message; choose another name",
    ),
    (
        lambda: declare(Message, _key=1),
        "Wrong._key: `_key` is reserved by Message; choose another name",
    ),
    (
        lambda: declare(Node, acks=counter(0)),
        "Wrong.acks: CounterStart(value=0) is a counter, which cannot be part of a value; "
        "declare it as `x: Counter = var(counter(0))`",
    ),
    (
        lambda: declare(Message, term=var(1)),
        "Wrong.term: a message has fields, not variables; write `term: int`",
    ),
    (
        lambda: declare(Message, __annotations__={"entries": "list[int]"}, entries=[]),
        "Wrong: mutable default <class 'list'> for field entries is not allowed: use default_factory; "
        "write a tuple or a frozenset instead",
    ),
    (Server, 'Server(): nodes are created by the model; write self.make(Server, 3, "s") in setup'),
    (
        lambda: counter(True),
        "counter(...): True is not an int, which a counter requires; write a number such as 1",
    ),
    (
        lambda: param(1.5),  # type: ignore[type-var]
        "param(1.5): a parameter must be an int, a bool or a str, so that it can be a command-line option",
    ),
    (lambda: param(0, least=1), "param=0 is out of range; write at least 1"),
    (lambda: param(5, most=4), "param=5 is out of range; write at most 4"),
    (lambda: budget("crash", -1), "crash=-1 is out of range; write at least 0"),
    (
        lambda: budget("explode", 1),
        "budget('explode', ...): there is no such fault; "
        'write one of "crash", "restart", "lose", "duplicate", "partition"',
    ),
]


@pytest.mark.parametrize(("misuse", "message"), CLASSES)
def test_rejects_invalid_class_bodies(misuse: Callable[[], object], message: str) -> None:
    with raises_exactly(message):
        misuse()


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (
            {"a": budget("crash", 1), "b": budget("crash", 2)},
            'Wrong: `a` and `b` both limit "crash"; keep one',
        ),
        (
            {"network": "persistent", "losses": budget("lose", 1)},
            'Wrong.losses: a "persistent" network covers loss and duplication already; '
            'remove budget("lose", ...), or write network = "set"',
        ),
        (
            {"network": "persistent", "copies": budget("duplicate", 1)},
            'Wrong.copies: a "persistent" network covers loss and duplication already; '
            'remove budget("duplicate", ...), or write network = "set"',
        ),
        (
            {"restarts": budget("restart", 1)},
            'Wrong.restarts: only a crashed node restarts; add `crashes: int = budget("crash", 1)`',
        ),
        (
            {"flags": var({1, 2}), "__annotations__": {"flags": "set[bool]"}},
            "Wrong.flags: the annotation does not allow the member 1; write one of False, True",
        ),
        (
            {"slots": var(each(0))},
            "Wrong.slots: the keys of the table are unknown; write `slots: dict[Server, int] = ...`",
        ),
        (
            {"slots": var(each(0)), "__annotations__": {"slots": "dict[int, int]"}},
            "Wrong.slots: the keys of the table are unknown; `int` is not a finite type; write a class of "
            "nodes, "
            'an enum, bool or Literal[...], or declare a domain: Int = NewType("Int", int), '
            "with self.domain(Int, range(3)) in setup",
        ),
    ],
)
def test_rejects_invalid_budgets_and_variables(body: dict[str, Any], message: str) -> None:
    wrong = declare(Base, **body)
    with raises_exactly(message):
        wrong()


# -- setup


def setup(steps: Callable[[Any], object]) -> type[Model]:
    return declare(Base, setup=steps)


@pytest.mark.parametrize(
    ("steps", "message"),
    [
        (
            lambda self: self.make(Vote, 3, "s"),
            f"make({Vote}, ...): {Vote} is not a class of nodes; write `class Server(Node)`",
        ),
        (
            lambda self: self.make(Server, -1, "s"),
            "make(Server, -1, ...): -1 is not a valid number of nodes; write an int from 0 to 10000",
        ),
        (
            lambda self: self.make(Server, 1, "s") + self.make(Server, 1, "s"),
            "make(Server, ...): a node s1 already exists; choose another prefix",
        ),
        (
            lambda self: self.domain(Ballot, 3),
            "domain(Ballot, 3): pass all of its values, such as range(3)",
        ),
        (
            lambda self: self.domain(Ballot, [[1]]),
            "domain(Ballot, ...): [1] is a list, which can change in place without the checker noticing; "
            "write tuple(...)",
        ),
        (
            lambda self: self.remove("s1"),
            "remove('s1'): the node was already removed, or does not come from self.make(...)",
        ),
        (
            lambda self: setattr(self, "waiting", self.in_flight(Vote)),
            "Wrong.waiting: in_flight(Vote) is a view of the network, which differs from state to state; "
            "write frozenset(...) around it",
        ),
    ],
)
def test_rejects_invalid_calls_in_setup(steps: Callable[[Any], object], message: str) -> None:
    with raises_exactly(message):
        setup(steps)()
