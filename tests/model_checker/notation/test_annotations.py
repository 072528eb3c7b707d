"""Each way to write an annotation means the same, on every Python that has its syntax."""

from __future__ import annotations

import re
from pathlib import Path
from textwrap import indent

import pytest

from dscheck import Model, ModelError, Node, Verdict, explore, follow
from dscheck.checker.notation.code_index.contents import list_annotated_enums
from model_checker.notation.sources import count_states, load
from support.command import dscheck
from support.doubts import list_doubts

FUTURE = "from __future__ import annotations"
with_and_without_future = pytest.mark.parametrize("first_line", [FUTURE, ""], ids=["future", "plain"])


FORWARD = """
class Vote(Message):
    entry: Entry
    cause: Vote | None = None
    note: Hidden | None = None

class Server(Node):
    votes: set[Server] = var(set())
    asked: dict[Client, bool] = var(each(False))
    locks: dict[str, Client] | None = var({})
    log: Hidden[decimal.Decimal] = var(())

    def last(self, other: Hidden) -> Hidden:
        return self.log

@dataclass(frozen=True)
class Entry:
    owner: Client
    previous: Entry | None = None

class Election(Model):
    rounds: int = param(1)
    prices: dict[Server, decimal.Decimal] = var(each(0))

    def setup(self) -> None:
        self.make(Server, 2, "s")
        self.make(Client, 1, "c")

    @action
    def ask(self, c: Client, s: Server) -> Hidden:
        require(not s.asked[c])
        s.asked[c] = True
        c.send(s, Vote(entry=Entry(c)))

    @receive
    def on_vote(self, s: Server, m: Vote) -> Hidden:
        s.votes.add(s)
        s.locks = None

    @always
    def votes_once(self, s: Server) -> Hidden:
        return len(s.votes) <= self.rounds + self.prices[s] + len(s.last(s)) and s.locks in ({}, None)

class Client(Node): ...
"""


@pytest.mark.slow
@with_and_without_future
def test_an_annotation_can_name_a_later_class_or_one_for_type_checkers(first_line: str) -> None:
    assert count_states(load(FORWARD, first_line).Election()) == 9


@pytest.mark.slow
@with_and_without_future
def test_later_classes_can_be_local(first_line: str) -> None:
    module = load(f"def build():\n{indent(FORWARD, '    ')}\n    return Election", first_line)
    assert count_states(module.build()()) == 9


@pytest.mark.slow
@with_and_without_future
def test_a_cell_that_runs_again_means_its_new_classes(first_line: str) -> None:
    assert count_states(load(FORWARD + FORWARD, first_line).Election()) == 9


@pytest.mark.slow
@with_and_without_future
def test_commands_do_not_evaluate_what_they_do_not_need(first_line: str, tmp_path: Path) -> None:
    file = load(FORWARD.replace("<= self.rounds", "< self.rounds"), first_line).__file__
    trace = tmp_path / "trace.itf.json"
    assert dscheck("explore", file, "--itf", trace, "--verbose").exit_code == 1
    assert dscheck("follow", file, trace).exit_code == 1
    assert "on_vote" in dscheck("models", file).output


@pytest.mark.sampled(9)
@with_and_without_future
@pytest.mark.parametrize(
    ("old", "new", "place", "name"),
    [
        ("set[Server]", "set[Sever]", "Server.votes", "Sever"),
        ("dict[Client, bool]", "dict[Hidden, bool]", "Server.asked", "Hidden"),
        ("c: Client", "c: Clint | None", "Election.ask, parameter `c`", "Clint"),
        ("c: Client", "c: tuple[Hidden, bool]", "Election.ask, parameter `c`", "Hidden"),
        ("m: Vote", "m: Hidden", "Election.on_vote", "Hidden"),
    ],
)
def test_a_needed_name_that_is_undefined_is_reported_with_its_place(
    first_line: str, old: str, new: str, place: str, name: str
) -> None:
    with pytest.raises(ModelError, match=f"^{place}: the annotation .*names `{name}`, which is undefined"):
        load(FORWARD.replace(old, new), first_line).Election()


@with_and_without_future
def test_an_invalid_annotation_is_reported_with_its_place(first_line: str) -> None:
    with pytest.raises(ModelError, match=r"^Server.votes: the annotation cannot be evaluated: AttributeE"):
        load(FORWARD.replace("set[Server]", "set[copy.Server]"), first_line).Election()


WRAPPED = """
class Peer(Node): ...
class Ping(Message):
    level: int

{definitions}

class Wrapped(Model):
    terms: Terms = var(each(0))
    heard: Heard = var(each(set()))
    locks: Locks = var({{}})

    def setup(self) -> None:
        self.make(Peer, 2, "p")
        self.domain(Level, [1])

    @action
    def advance(self, p: Someone, pair: Pair) -> None:
        require(not self.terms[p] and pair[1])
        self.terms[p] = pair[0]
        p.send(p, Ping(level=pair[0]))

    @receive
    def on_ping(self, p: Someone, m: Incoming) -> None:
        self.heard[p].add(p)
        self.locks = None

    @always
    def is_known(self, p: Someone) -> bool:
        return len(self.heard[p]) <= self.terms[p] and not self.locks
"""
DEFINITIONS = [
    pytest.param(
        """
Level = NewType("Level", int)
Terms = Final[dict[Peer, int]]
Heard = NewType("Heard", dict[Peer, NewType("Peers", set[Peer])])
Locks = Annotated[dict[str, Peer] | None, "a note"]
Someone = NewType("Someone", Peer)
Pair = NewType("Pair", tuple[Level, Annotated[bool, "a note"]])
Incoming = NewType("Incoming", Annotated[Ping, "a note"])
""",
        id="typing",
    ),
    pytest.param(
        """
type Level = int
type Table[T] = dict[Someone, T]
type Terms = Table[int]
type Flipped[V, K] = dict[K, V]
type Same[T] = T
type Heard = Flipped[Same[set["Peer"]], Someone]
type Maybe[T] = T | None
type Tree = dict[str, Tree]
type Locks = Maybe[Tree]
type Someone = Peer
type Row[*Parts] = tuple[*Parts]
type Pair = Row[Level, bool]
type Incoming = Same[Ping] | Ping
""",
        id="type",
    ),
]


@pytest.mark.slow
@with_and_without_future
@pytest.mark.parametrize("definitions", DEFINITIONS)
def test_a_wrapped_type_means_the_type_behind_it(definitions: str, first_line: str) -> None:
    assert count_states(load(WRAPPED.format(definitions=definitions), first_line).Wrapped()) == 9


RECURSIVE = """
from enum import Enum
Color, Shape = Enum("Color", "red"), Enum("Shape", "round")
type Tree[T] = {definition}
class Forest(Model):
    first: Tree[int] | None = var(None)
    second: Tree[Color] | None = var(None)
"""


@pytest.mark.parametrize(
    "definition",
    [
        "tuple[T, Shape, Tree[T]]",
        "tuple[T, Shape, Tree[tuple[T]]]",
        'tuple[T, Shape, Annotated[Tree[T], "a note"]]',
    ],
)
def test_the_enums_in_a_recursive_alias_are_found(definition: str) -> None:
    module = load(RECURSIVE.format(definition=definition))
    assert set(list_annotated_enums(module.Forest, module.Forest)) == {module.Color, module.Shape}


NESTED = """
type Tree[T] = {definition}
class Nested(Model):
    tree: Tree[Literal["leaf"]] | None = var(None)

    @action
    def grow(self) -> None:
        self.tree = ("laef", None)

    @action
    def prune(self, tree: Tree[bool]) -> None:
        self.tree = None

    @always
    def is_no_list(self) -> bool:
        return not isinstance(self.tree, list)
"""


@pytest.mark.parametrize("inner", ["Tree[T]", "Tree[tuple[T]]"])
def test_a_warning_expands_a_recursive_alias_once(inner: str) -> None:
    source = NESTED.format(definition=f"tuple[T, {inner} | None]").replace(", tree: Tree[bool]", "")
    result = explore(load(source).Nested())
    assert result.states == 2
    expected = re.sub(r"\bT\b", "Literal['leaf']", f"tuple[T, {inner} | None] | None")
    assert any(expected in str(warning) for warning in list_doubts(result))


@pytest.mark.parametrize(
    "definition", ["tuple[T, Tree[tuple[T]] | None]", "T | Tree[tuple[T]]", "Tree[tuple[T]]"]
)
def test_a_parameter_whose_alias_has_growing_arguments_needs_a_domain(definition: str) -> None:
    with pytest.raises(ModelError, match=r"prune.*`?tree"):
        explore(load(NESTED.format(definition=definition)).Nested())


UNLIMITED = """
Key = Literal["a", "b"]

class Unlimited(Model):
    seen: NewType("Seen", set[Key]) = var(set())
    some: NewType("Some", dict[Key, int]) = var({"a": 0})

    @action
    def see(self) -> None:
        self.seen.add(self.some["a"])
"""


@pytest.mark.slow
def test_a_wrapped_annotation_refuses_no_element_or_listed_key() -> None:
    assert explore(load(UNLIMITED).Unlimited()).states == 2


ALIASED = """
type Tree = tuple[Tree, Tree] | None
type Digit = range(3)
type Broken = dict[Missing, int]
T = TypeVar("T")

@dataclass(frozen=True)
class Box(Generic[T]):
    item: T

class Trees(Model):
    seen: set[Tree] = var(set())
    unused: Broken = var({})

    @action
    def put(self, tree: Tree, digit: Digit, box: Box[Digit]) -> None:
        self.seen.add((tree, digit, box.item))

    @always
    def is_expected(self) -> bool:
        return self.seen <= {((None, (None, None)), 2, 1)}
"""


def test_a_log_gives_the_values_of_a_recursive_alias() -> None:
    log = [{"action": "put", "tree": [None, [None, None]], "digit": 2, "box": {"item": "1"}}]
    assert follow(load(ALIASED).Trees(), log).verdict is Verdict.HOLDS


def test_an_undefined_name_in_a_needed_alias_is_reported() -> None:
    with pytest.raises(ModelError, match=r"^Trees.unused: the annotation `Broken` names `Missing`"):
        load(ALIASED.replace("var({})", "var(each(0))")).Trees()


GENERIC = """
def build():
    Flag = Literal["up", "down"]

    class Put{message}:
        value: T

    class Store{node}:
        held: dict[Flag, T | None] = var(each(None))

    class Base{model}:
        used: dict[T, bool] = var(each(False))

        def setup(self) -> None:
            self.make(Store[bool], 1, "s")

        @action
        def put(self, s: Store[T], value: T) -> None:
            require(not self.used[value] and not self.in_flight(Put[T]))
            self.used[value] = True
            s.send(self.all(Store[T])[0], Put[T](value=value))

        @receive
        def on_put(self, s: Store[T], m: Put[T]) -> None:
            s.held["up"] = m.value

        @always
        def was_put(self, s: Store[T]) -> bool:
            return s.held["up"] is None or self.used[s.held["up"]]

    class Flags(Base[bool]): ...
    return Flags
"""


@pytest.mark.slow
@with_and_without_future
@pytest.mark.parametrize(
    ("prefix", "form"),
    [
        ('T = TypeVar("T")', "({}, Generic[T])"),
        ('T = TypeVar("T")', "(Generic[T], {})"),
        ("", "[T]({})"),
    ],
)
def test_messages_nodes_and_models_can_be_generic(prefix: str, form: str, first_line: str) -> None:
    bases = {name.lower(): form.format(name) for name in ("Message", "Node", "Model")}
    assert count_states(load(prefix + GENERIC.format(**bases), first_line).build()()) == 9


BOXED = """
T = TypeVar("T")

@dataclass
class Box(Generic[T]):
    item: T

class Boxes(Model):
    box: Box[int] = var(Box[int](0))

    @action
    def flip(self) -> None:
        self.box = Box[int](1 - self.box.item)
"""


def test_a_record_can_be_created_from_a_subscripted_class() -> None:
    assert explore(load(BOXED).Boxes()).states == 2


@pytest.mark.parametrize("base", [Node, Model])
def test_the_hook_of_a_later_base_class_is_called(base: type) -> None:
    registered = []

    class Registered:
        def __init_subclass__(cls) -> None:
            registered.append(cls.__name__)

    type("Mine", (base, Registered), {})
    assert registered == ["Mine"]


COUNTER = """
Amount = NewType("Amount", int)

@dataclass(frozen=True)
class Order:
    amount: Amount
    note: Hidden = None

class Till:
    seen = []

    def add(self, order: Order, other: Hidden) -> Hidden:
        self.seen.append(order.amount)
"""


@with_and_without_future
def test_arguments_of_concurrent_tests_come_from_the_annotations_that_are_known(first_line: str) -> None:
    from dscheck.testing.concurrency.search.programs import _build_call_strategies, _find_values

    orders, _ = _build_call_strategies(load(COUNTER, first_line).Till().add, {}, lambda _: None)
    assert {type(order.amount) for order in _find_values(orders)} == {int}
