"""The types of variables, and the symbols that hold their values.

A `Shape` has every kind of value that some step writes to one place. It gives the arbitrary value of that
place in the state before a step:

    term: int                 s0.term(node)
    voted: Server | None      a union: the flag s1.voted.is0(node), and the node s1.voted.0(node)
    votes: set[Server]        the members `x` with s2.votes.has0(node, x)
    a set of records          the entries `e` with s3.has0(e), whose fields are such as s3.member.term(e)
"""

import re
from collections.abc import Hashable, Iterator, Sequence
from enum import Enum
from itertools import combinations, product
from types import FunctionType, NoneType
from typing import Final

from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    INT,
    TRUE,
    Sort,
    SortKind,
    Term,
    both,
    constant,
    element,
    neg,
    symbol,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.constants import list_record_fields
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MUTABLE,
    SEQUENCES,
    Collection,
    CollectionKind,
    ConstantKind,
    NodeName,
    Part,
    Record,
    RecordKind,
    Site,
    Value,
    cases,
    contains,
    kind_of,
    list_key_variables,
    make_tuple,
    may_be_equal,
    merge,
    select,
)

_MAX_TUPLE_LENGTHS: Final = 3
_MAX_DEPTH: Final = 12
_MAX_OPTIONS: Final = 60


def to_identifier(name: object) -> str:
    return re.sub(r"[^A-Za-z0-9_]", "", str(name))


def list_field_names(kind: RecordKind) -> Sequence[str | int]:
    if type(kind.cls) is Site:
        return kind.cls.names
    return list_record_fields(kind.cls) or range(kind.length)


class Shape:
    """The inferred type of one place. It grows with each kind of value that it absorbs."""

    def __init__(self, name: str, *, allows_mutable: bool = True, depth: int = 0) -> None:
        """Only a reference can change a container, and none leads into a record or a set."""
        self.name, self._allows_mutable, self._depth = name, allows_mutable, depth
        self._options: dict[Hashable, list[Shape]] = {}
        """For each kind: the shapes of its fields, or of its members and their values."""
        self._entries: dict[Hashable, Sort] = {}
        self.numbers: set[Term] = set()
        """The integers that it holds, and those that steps write to it."""

    def walk(self) -> Iterator[Shape]:
        yield self
        for parts in self._options.values():
            for part in parts:
                yield from part.walk()

    @property
    def has_dict(self) -> bool:
        return any(CollectionKind(dict) in one._options for one in self.walk())

    def absorb(self, value: Value, *, is_message: bool = False) -> bool:
        """Make room for a value. Return whether the shape has grown."""
        has_grown = False
        for _, one in cases(value):
            if (kind := kind_of(one)) not in self._options:
                self._add_option(kind, one, is_message)
                has_grown = True
            if kind is INT:
                self.numbers.add(one)
            for parts in _list_contents(one):
                for shape, part in zip(self._options[kind], parts, strict=False):
                    has_grown |= shape.absorb(part, is_message=is_message)
        return has_grown

    def _add_option(self, kind: Hashable, value: Value, is_message: bool) -> None:
        self._check_value(value, is_message)
        name, depth = f"{self.name}.{len(self._options)}", self._depth + 1
        if type(kind) is RecordKind:
            names = (f"{name}.{at}{to_identifier(field)}" for at, field in enumerate(list_field_names(kind)))
            self._options[kind] = [Shape(one, allows_mutable=False, depth=depth) for one in names]
        elif type(kind) is CollectionKind:
            self._options[kind] = [
                Shape(f"{name}.member", allows_mutable=False, depth=depth),
                Shape(f"{name}.value", allows_mutable=self._allows_mutable, depth=depth),
            ]
        else:
            self._options[kind] = []
        if any(may_be_equal(*pair) for pair in combinations(self._options, 2)):
            raise Unsupported("equal values of different types, such as 1 and True,")
        lengths = [one for one in self._options if type(one) is RecordKind and one.cls is tuple]
        if len(lengths) > _MAX_TUPLE_LENGTHS or depth > _MAX_DEPTH or len(self._options) > _MAX_OPTIONS:
            raise Unsupported("a value that keeps growing")

    def _check_value(self, value: Value, is_message: bool) -> None:
        match value:
            case Collection(cls=cls) if cls in SEQUENCES:
                raise Unsupported("a list, or a tuple of unknown length,")
            case Collection(cls=cls) if cls in MUTABLE and not (self._allows_mutable or is_message):
                raise Unsupported("a mutable container within a record or a process's locals")
            case Record(cls=cls) if cls not in (tuple, NodeName) and type(cls) is not Site:
                if list_record_fields(cls) is None:
                    raise Unsupported("a counter, or each(...),")
            case Term() | Record() | Collection():
                pass
            case _ if not isinstance(value, NoneType | str | Enum | type | FunctionType):
                raise Unsupported("an object")

    def build(self, arguments: Sequence[Term], suffix: str = "") -> Value:
        """Return its arbitrary value. `arguments` select one of the places that share the shape."""
        options, is_later = [], TRUE
        for number, kind in enumerate(self._options):
            is_last = number == len(self._options) - 1
            flag = TRUE if is_last else symbol(f"{self.name}.is{number}{suffix}", arguments, BOOL)
            options.append((both(is_later, flag), self._build_option(kind, arguments, suffix)))
            is_later = both(is_later, neg(flag))
        return merge(options)

    def _build_option(self, kind: Hashable, arguments: Sequence[Term], suffix: str) -> Value:
        match kind:
            case Sort(size=1):
                return constant(0, kind)
            case Sort():
                term = symbol(f"{self.name}.{kind.name}{suffix}", arguments, kind)
                if kind is INT:
                    self.numbers.add(term)
                return term
            case RecordKind():
                return Record(kind.cls, tuple(one.build(arguments, suffix) for one in self._options[kind]))
            case CollectionKind():
                return self._build_collection(kind, arguments, suffix)
        assert type(kind) is ConstantKind
        return kind.value

    def _build_collection(self, kind: CollectionKind, arguments: Sequence[Term], suffix: str) -> Collection:
        members, values = self._options[kind]
        parts = []
        for number, (variables, member) in enumerate(members._list_values(is_key=kind.cls is dict)):
            own = [*arguments, *variables]
            is_present = symbol(f"{members.name}.has{number}{suffix}", own, BOOL)
            value = (
                make_tuple(member, values.build(own, f"{suffix}.k{number}")) if kind.cls is dict else member
            )
            parts.append(Part(variables, is_present, value))
        return Collection(kind.cls, parts)

    def build_table(self, keys: Collection, arguments: Sequence[Term]) -> Collection:
        _, values = self._options[CollectionKind(dict)]
        parts = [
            one._replace(
                value=make_tuple(one.value, values.build([*arguments, *one.variables], f".k{number}"))
            )
            for number, one in enumerate(keys.renamed())
        ]
        return Collection(dict, parts)

    def _list_values(self, *, is_key: bool) -> Iterator[tuple[tuple[Term, ...], Value]]:
        """Yield parts that cover each value of this shape once, each as its variables and its value."""
        for kind, parts in self._options.items():
            if kind is BOOL:
                yield from (((), FALSE), ((), TRUE))
            elif type(kind) is Sort:
                yield element(kind)
            elif type(kind) is ConstantKind:
                yield (), kind.value
            elif type(kind) is RecordKind and (is_key or self._is_relation(kind)):
                for chosen in product(*(list(part._list_values(is_key=True)) for part in parts)):
                    record = Record(kind.cls, tuple(value for _, value in chosen))
                    yield tuple(list_key_variables(record)), record
            elif is_key:
                raise Unsupported("a dict whose keys are sets")
            else:
                name = f"Entry.{self.name}.{len(self._entries)}"
                entry = variable(self._entries.setdefault(kind, Sort(name, SortKind.ENTRY)))
                yield (entry,), self._build_option(kind, [entry], "")

    def _is_relation(self, kind: RecordKind) -> bool:
        """A set of tuples of nodes is a relation between them, and needs no entries."""
        fields = [option for part in self._options[kind] for option in part._options]
        are_nodes = all(type(one) is Sort and one.kind is SortKind.NODE for one in fields)
        return kind.cls is tuple and are_nodes


def _list_contents(value: Value) -> Iterator[Sequence[Value]]:
    if type(value) is Record:
        yield value.values
    elif type(value) is Collection:
        for part in value.parts:
            yield part.value.values if value.cls is dict else (part.value,)


def restrict_members(value: Value, universe: Collection) -> Value:
    """Return a set, or a table of sets, without the members that its annotation does not allow."""
    if type(value) is not Collection:
        return value
    if value.cls is not dict:
        return select(value, lambda member: contains(universe, member))
    entries = ((one, *one.value.values) for one in value.parts)
    return value.with_parts(
        one._replace(value=make_tuple(key, restrict_members(entry, universe))) for one, key, entry in entries
    )
