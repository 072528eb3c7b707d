"""Values: type-aware identity, a canonical order in every process, and immutability."""

from __future__ import annotations

import math
import os
import subprocess
import sys
from array import array
from collections.abc import Hashable
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from enum import Enum, Flag, IntEnum
from fractions import Fraction
from typing import Any, NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck import Counter, Message, Model, ModelError, Node, action, counter, each, var, volatile
from dscheck.checker.notation.values import check_value, format_value, in_order, key, order
from model_checker.notation.plain_run import run


class Pair(NamedTuple):
    left: Any
    right: Any


@dataclass(frozen=True)
class Record:
    left: Any
    right: Any = None


class Colour(Enum):
    RED = "r"
    BLUE = "b"


class Number(IntEnum):
    ONE = 1


class Rights(Flag):
    READ = 1
    WRITE = 2


class Note(Message):
    text: Any


ATOMS = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-2, 2),
    st.sampled_from([0.0, -0.0, 1.0, math.nan, 0j, Decimal("1.0"), Decimal("1.00"), "", "1", b"1"]),
    st.sampled_from([*Colour, *Number, *Rights, Fraction(1), int, bool]),
)


def records(parts: st.SearchStrategy[Any]) -> st.SearchStrategy[Any]:
    kinds = st.sampled_from([Pair, Record, lambda a, b: (a, b), lambda a, b: Note(text=(a, b))])
    return st.one_of(
        st.builds(lambda kind, a, b: kind(a, b), kinds, parts, parts),
        st.lists(parts, max_size=3).map(tuple),
        st.frozensets(parts, max_size=3),
    )


VALUES = st.recursive(ATOMS, records, max_leaves=6)
MIXTURES = st.lists(VALUES, max_size=5).flatmap(
    lambda first: st.tuples(st.just(first), st.permutations(first))
)


def rebuild(value: Any) -> Any:
    """Rebuild a value, sharing as few objects with it as possible."""
    if isinstance(value, Message):
        return Note(text=rebuild(value.text))  # type: ignore[attr-defined]
    if isinstance(value, Record):
        return Record(rebuild(value.left), rebuild(value.right))
    if isinstance(value, Pair):
        return Pair(*map(rebuild, value))
    if isinstance(value, tuple):
        return tuple(map(rebuild, value))
    if isinstance(value, frozenset):
        return frozenset(map(rebuild, sorted(value, key=order, reverse=True)))
    return float(repr(value)) if isinstance(value, float) else value


@given(VALUES)
def test_rebuilt_value_has_the_same_key_order_and_format(value: Hashable) -> None:
    other = rebuild(value)
    assert key(value) == key(other)
    assert hash(key(value)) == hash(key(other))
    assert order(value) == order(other)
    assert format_value(value) == format_value(other)


@given(VALUES, VALUES)
def test_keys_are_equal_exactly_for_indistinguishable_values(a: Hashable, b: Hashable) -> None:
    """Compares type, order and formatted text, at any depth."""
    assert (key(a) == key(b)) == (
        type(a) is type(b) and order(a) == order(b) and format_value(a) == format_value(b)
    )


@given(MIXTURES)
def test_every_mixture_of_values_has_one_order(mixtures: tuple[list[Any], list[Any]]) -> None:
    first, other = ([order(value) for value in sorted(mixture, key=order)] for mixture in mixtures)
    assert first == other


@given(VALUES)
def test_immutable_values_pass(value: object) -> None:
    check_value(value, "x")


@pytest.mark.parametrize(
    ("first", "other"),
    [
        (True, 1),
        (1, 1.0),
        (1, Number.ONE),
        (0.0, -0.0),
        ("1", b"1"),
        ((1, 2), Pair(1, 2)),
        (Pair(1, 2), Pair(True, 2)),
        (Record(1), Record(1.0)),
        (frozenset({1}), frozenset({True})),
        (Decimal("1.0"), Decimal("1.00")),
        (Note(text=1), Note(text=True)),
        ((), frozenset()),
    ],
)
def test_values_of_different_types_have_different_keys(first: Hashable, other: Hashable) -> None:
    assert key(first) != key(other)


def test_nan_has_one_key() -> None:
    assert key(math.nan) == key(float("nan"))


def test_canonical_order_is_natural() -> None:
    assert in_order({10, 9, -1}) == [-1, 9, 10]
    assert in_order(frozenset(Colour)) == [Colour.RED, Colour.BLUE]
    assert in_order({("b", 1), ("a", 2)}) == [("a", 2), ("b", 1)]
    assert in_order([3, 1]) == [3, 1], "a list has an order of its own"


def test_format_value_sorts_sets() -> None:
    value = Pair(frozenset({"b", "a"}), (Colour.RED, Record((1,), frozenset())))
    assert format_value(value) == "Pair(left={'a', 'b'}, right=(Colour.RED, Record(left=(1,), right={})))"
    assert repr(Note(text=frozenset({"b", "a"}))) == "Note(text={'a', 'b'})"
    assert format_value([{"b": {"b", "a"}}, {"a": set()}]) == "[{'b': {'a', 'b'}}, {'a': {}}]", (
        "copies of variables"
    )


def test_format_value_respects_a_custom_repr() -> None:
    @dataclass(frozen=True)
    class Ballot:
        number: int
        secret: int = field(default=0, repr=False)

    @dataclass(frozen=True)
    class Term:
        number: int

        def __repr__(self) -> str:
            return f"term {self.number}"

    assert format_value((Ballot(1), Term(2))) == "(Ballot(number=1), term 2)"


@pytest.mark.slow
def test_the_order_does_not_depend_on_the_process() -> None:
    script = (
        "from dscheck.checker.notation.values import in_order, format_value;"
        "s = frozenset({'a', 'b', 'c', ('x',), frozenset({'y', 'z'}), None, 1, b'q'});"
        "print([format_value(value) for value in in_order(s)], format_value(s))"
    )
    outputs = {
        subprocess.run(
            [sys.executable, "-c", script],
            env={**os.environ, "PYTHONHASHSEED": seed},
            capture_output=True,
            check=True,
        ).stdout
        for seed in "012"
    }
    assert len(outputs) == 1


MUTABLE = "which can change in place without the checker noticing"


@dataclass
class Loose:
    part: int = 0


class Plain:
    def __repr__(self) -> str:
        return "plain"


class Unhashable:
    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return "unhashable"


@pytest.mark.parametrize(
    ("value", "advice"),
    [
        ([1], f"[1] is a list, {MUTABLE}; write tuple(...)"),
        (
            {1: 2},
            f"{{1: 2}} is a dict, {MUTABLE}; write tuple(d.items())",
        ),
        (
            {1},
            f"{{1}} is a set, {MUTABLE}; write frozenset(...)",
        ),
        (
            {1: 2}.keys(),
            f"dict_keys([1]) is a dict_keys, {MUTABLE}; write frozenset(...)",
        ),
        (bytearray(b"x"), f"bytearray(b'x') is a bytearray, {MUTABLE}; write bytes(...)"),
        (Loose(), f"Loose(part=0) is a Loose, {MUTABLE}; write @dataclass(frozen=True) above `class Loose`"),
        (
            Plain(),
            "plain is a Plain, which is compared by identity, so no two states would be equal; "
            "write a dataclass, a NamedTuple or an enum",
        ),
        (
            Unhashable(),
            "unhashable is an Unhashable, which is not hashable; "
            "write a tuple, a NamedTuple or a frozen dataclass",
        ),
        ((1, [2]), "[2] is a list"),
        (Pair([2], 1), "[2] is a list"),
        (Record(1, {2}), "{2} is a set"),
        (Note(text=[4]), "[4] is a list"),
    ],
)
def test_mutable_values_are_refused(value: object, advice: str) -> None:
    with pytest.raises(ModelError) as caught:
        check_value(value, "s1.x")
    assert str(caught.value).startswith(f"s1.x: {advice}")


def test_iterators_are_refused() -> None:
    with pytest.raises(ModelError, match="is a generator, which can be iterated only once; write tuple"):
        check_value((x for x in "ab"), "s1.x")


class Server(Node):
    votes: set[Server] = volatile(set())
    next: dict[Server, int] = volatile(each(0))
    acks: Counter = volatile(counter(0))
    value: Any = var(None)


class Handles(Model):
    def setup(self) -> None:
        [self.s] = self.make(Server, 1, "s")

    @action
    def nothing(self) -> None: ...


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "advice"),
    [
        (
            "votes",
            "is a set variable, whose members differ from state to state; write frozenset(...) around it",
        ),
        (
            "next",
            "is a table, whose entries differ from state to state; "
            "write tuple(table.items()), or read one entry",
        ),
        ("acks", "is a counter, whose value differs from state to state; write .value to read it"),
    ],
)
def test_handles_are_not_values(name: str, advice: str) -> None:
    model = Handles()
    with run(model), pytest.raises(ModelError) as caught:
        check_value((getattr(model.s, name),), "a key")
    assert str(caught.value).endswith(advice)


@pytest.mark.parametrize(
    ("initial", "advice"),
    [
        (each(([array("b")],)), "is an array"),
        (
            (counter(0),),
            "is a counter, which cannot be part of a value; declare it as `x: Counter = var(counter(0))`",
        ),
        (
            (each(1),),
            "is a whole table, which cannot be part of a value; "
            "declare it as `x: dict[K, V] = var(each(...))`",
        ),
    ],
)
def test_initial_values_are_checked_too(initial: object, advice: str) -> None:
    with pytest.raises(ModelError) as caught:
        var(initial)
    assert str(caught.value).startswith("initial value of a variable: ")
    assert advice in str(caught.value)


class PartialEq:
    """A frozen class whose ``==`` ignores one of its two attributes."""

    def __init__(self, seen: int, unseen: int) -> None:
        object.__setattr__(self, "seen", seen)
        object.__setattr__(self, "unseen", unseen)

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(name)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, PartialEq) and vars(self)["seen"] == vars(other)["seen"]

    def __hash__(self) -> int:
        return hash(vars(self)["seen"])


class Holiday(date):
    """A subclass of date, whose content is opaque."""


class Tagged(str):
    """A string that carries more than its characters."""

    __slots__ = ("tag",)

    def __init__(self, _: str, tag: int = 0) -> None:
        self.tag = tag

    def __new__(cls, text: str, tag: int = 0) -> Tagged:
        return super().__new__(cls, text)


def test_key_ignores_a_custom_eq() -> None:
    assert PartialEq(1, 1) == PartialEq(1, 2)
    assert key(PartialEq(1, 1)) != key(PartialEq(1, 2))
    assert key(PartialEq(1, 2)) == key(PartialEq(1, 2))
    assert key(Tagged("a", 1)) != key(Tagged("a", 2))


def test_format_value_shows_no_address() -> None:
    assert format_value((rebuild, PartialEq(1, 2))) == "(rebuild, PartialEq(seen=1, unseen=2))"


def test_rejects_objects_with_assignable_attributes() -> None:
    with pytest.raises(ModelError, match=r"its `tag` can be assigned; write a NamedTuple or a frozen"):
        check_value(Tagged("a", 1), "s1.x")
    check_value(PartialEq(1, 1), "s1.x")


def test_rejects_opaque_objects() -> None:
    with pytest.raises(ModelError, match="whose content is opaque"):
        check_value(Holiday(2026, 12, 24), "s1.x")
