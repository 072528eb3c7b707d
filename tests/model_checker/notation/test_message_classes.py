"""Messages are written and constructed like frozen dataclasses."""

from dataclasses import FrozenInstanceError, dataclass, field, fields

import pytest

from dscheck import Message, Model, ModelError, Node, Verdict, action, always, explore, receive, require, var
from dscheck.checker.rules.compiler.objects import list_fields
from support.command import dscheck
from support.doubts import list_doubts

DECORATORS = {
    "none": lambda cls: cls,
    "frozen": dataclass(frozen=True),
    "keywords": dataclass(frozen=True, kw_only=True),
    "ordered": dataclass(frozen=True, order=True),
}


class Account(Node):
    balance: int = var(0)
    sent: int = var(0)


def declare_add(decorator):
    @DECORATORS[decorator]
    class Add(Message):
        amount: int
        tags: tuple[str, ...] = field(default_factory=tuple)
        note: str = ""

    return Add


@pytest.mark.parametrize("decorator", DECORATORS)
def test_a_frozen_dataclass_decorator_changes_nothing(decorator):
    cls = declare_add(decorator)
    message = cls(amount=1)
    assert repr(message) == "Add(amount=1, tags=(), note='')"
    assert {message, cls(1), cls(1, (), note="")} == {message}
    assert hash(cls(amount=[])) == hash(cls(amount=[1]))
    assert fields(cls)[3].default_factory is tuple
    assert list_fields(cls) == ("src", "dst", "amount", "tags", "note"), "it can be compiled"
    for name in ("amount", "other"):
        with pytest.raises(FrozenInstanceError):
            setattr(message, name, 2)
    with pytest.raises(FrozenInstanceError):
        del message.amount


@pytest.mark.slow
@pytest.mark.parametrize("decorator", DECORATORS)
def test_a_search_sends_such_messages(decorator):
    add = declare_add(decorator)

    class Bank(Model):
        def setup(self):
            self.make(Account, 2, "a")

        @action
        def pay(self, a: Account):
            require(a.sent < 2)
            a.sent += 1
            a.broadcast(add(a.sent))

        @receive
        def on_add(self, a: Account, m: add):
            a.balance += m.amount

        @always
        def is_bounded(self, a: Account):
            return a.balance <= 3

    result = explore(Bank(), direct="on", compile="check", symmetry="off")
    assert (result.verdict, result.states, list_doubts(result)) == (Verdict.HOLDS, 49, ())


def test_a_required_field_after_a_default_needs_its_keyword():
    class Ask(Message):
        term: int = 0

    class Bid(Ask):
        price: int

    class Offer(Message):
        term: int = 0
        price: int

    assert (Bid(1, price=2).term, Offer(price=2).term) == (1, 0)
    with pytest.raises(TypeError):
        Offer(1, 2)


def test_a_subclass_inherits_a_written_repr():
    class Plain(Message):
        pass

    class Short(Message):
        def __repr__(self):
            return "short"

    @dataclass(frozen=True)
    class Both(Plain, Short):
        pass

    assert repr(Both()) == "short"


def test_slots_are_refused():
    with pytest.raises(ModelError, match="leave out `slots=True`"):

        @dataclass(frozen=True, slots=True)
        class Ping(Message):
            level: int


HEADER = "from dataclasses import dataclass\nfrom dscheck import *\n"


@pytest.mark.parametrize(
    ("source", "fix"),
    [
        ("@dataclass\nclass Ping(Message):\n    level: int\n", "remove @dataclass from Ping"),
        (
            "class Pool(Model):\n    nodes: int = param(2)\n"
            "    def setup(self): self.nodes = self.make(Node, self.nodes, 'n')\n",
            "`nodes` is already the name of a parameter, which is constant; choose another name",
        ),
        (
            "class Bid(Message):\n    term: int = 0\n    price: int\n"
            "class Pool(Model):\n    @action\n    def bid(self): Bid(1, 2)\n",
            "a message takes keywords, as in Bid(field=value)",
        ),
    ],
    ids=["mutable", "shadowed", "positional"],
)
def test_a_mistake_gets_its_line_and_its_fix(tmp_path, source, fix):
    (tmp_path / "pool.py").write_text(HEADER + source)
    run = dscheck("explore", str(tmp_path / "pool.py"))
    assert run.exit_code == 4
    assert "pool.py, line " in run.output
    assert fix in run.output
