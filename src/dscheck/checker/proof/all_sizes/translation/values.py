"""Symbolic values.

    Term          an int, a bool or a node
    Record        a tuple, a message or another immutable record
    Collection    a set, a dict, or a sequence of unknown length
    Union         a value whose type depends on the state, such as `int | None`
    Reference     a mutable container, with its identity
    any other     a constant, such as None, a string or a function

The functions here read no memory. `Execution.resolve` first replaces references by their content.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.processes.positions import Position
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    INT,
    TRUE,
    ZERO,
    Op,
    Sort,
    Term,
    as_int,
    bind,
    both,
    constant,
    either,
    eq,
    exists,
    implies,
    ite,
    neg,
    solve,
    substitute,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported

type Value = Any

MUTABLE: Final = (set, dict, list)
SETS: Final = (set, frozenset)
SEQUENCES: Final = (list, tuple, range)


@dataclass(frozen=True, eq=False)
class Marker:
    name: str


NOTHING: Final = Marker("nothing")
"""The value on a path that is never taken, or that has raised."""
UNBOUND: Final = Marker("unbound")
UNKNOWN: Final = Marker("unknown")
"""The value of a local that depends on the order of a loop."""
MODEL: Final = Marker("model")


class NodeName:
    """The class of the record that stands for the name of a node. Its only field is the node."""


class Site(NamedTuple):
    """The class of the record with the locals of a generator that has paused."""

    function: Any
    number: int | None
    """None if it has returned."""
    line: int = 0
    names: tuple[str, ...] = ()
    position: Position | None = None
    """For a process: what its last `yield` gave."""


@dataclass(frozen=True, slots=True, eq=False)
class Record:
    cls: Any
    """A class or a `Site`. `Counter` marks an int that was read from a counter."""
    values: tuple[Value, ...]

    @property
    def is_tuple(self) -> bool:
        return isinstance(self.cls, type) and issubclass(self.cls, tuple)


class Part(NamedTuple):
    variables: tuple[Term, ...]
    condition: Term
    value: Value
    """In a dict: the pair of a key and its value. The key has each variable, and is in no other part."""


class Collection:
    __slots__ = ("cls", "is_borrowed", "is_ordered", "may_repeat", "parts")

    def __init__(
        self, cls: type, parts: Iterable[Part], *, is_ordered: bool = False, may_repeat: bool = False
    ) -> None:
        self.cls = cls
        self.parts = [part for part in parts if part.condition is not FALSE]
        """The parts of a set may overlap."""
        self.is_ordered = is_ordered
        """Whether a sequence has the order of its parts, and within a part that of its variables' values."""
        self.may_repeat = may_repeat
        """Whether the parts may have an item more or less often than the sequence has it."""
        self.is_borrowed = False
        """Whether it is a snapshot within a root, which does not own the container."""

    def with_parts(self, parts: Iterable[Part], cls: type | None = None) -> Collection:
        new = Collection(cls or self.cls, parts, is_ordered=self.is_ordered, may_repeat=self.may_repeat)
        new.is_borrowed = self.is_borrowed
        return new

    def renamed(self) -> Iterator[Part]:
        """Yield the parts with new variables."""
        for part in self.parts:
            new = {one: variable(one.sort) for one in part.variables}
            yield Part(tuple(new.values()), substitute(part.condition, new), put(part.value, new))

    @property
    def is_definite(self) -> bool:
        """Whether its items and their order are the same in every state."""
        is_fixed = all(not part.variables and part.condition is TRUE for part in self.parts)
        return is_fixed and not self.may_repeat and (self.is_ordered or len(self.parts) < 2)

    def list_items(self) -> list[Value]:
        if not self.is_definite:
            raise Unsupported("the positions of items in a collection of unknown size or order")
        return [part.value for part in self.parts]


@dataclass(frozen=True, slots=True, eq=False)
class Union:
    cases: Sequence[tuple[Term, Value]]
    """The conditions exclude each other, and the values have different kinds."""


@dataclass(frozen=True, slots=True, eq=False)
class Reference:
    cls: type
    root: Hashable
    selector: tuple[Value, ...]
    time: int
    """The length of the run's log when the reference was taken."""


class Transient:
    """A value that only locals and arguments may hold, such as a generator or a closure."""


class ConstantKind(NamedTuple):
    cls: type
    value: Any


class RecordKind(NamedTuple):
    cls: Any
    length: int


class CollectionKind(NamedTuple):
    cls: type


def kind_of(value: Value) -> Hashable:
    """Values of one kind can be merged into one. A term's kind is its sort."""
    match value:
        case Term():
            return value.sort
        case Record():
            return RecordKind(value.cls, len(value.values))
        case Collection() if value.cls not in SEQUENCES:
            return CollectionKind(value.cls)
        case Collection() | Reference() | Transient():
            return id(value)
    return ConstantKind(type(value), value)


def is_constant(value: Value) -> bool:
    return not isinstance(value, Term | Record | Collection | Union | Reference | Transient | Marker)


def make_tuple(*values: Value) -> Record:
    return Record(tuple, values)


def make_listed(cls: type, values: Iterable[Value]) -> Collection:
    return Collection(cls, [Part((), TRUE, value) for value in values], is_ordered=cls in SEQUENCES)


# -- unions


def cases(value: Value) -> Sequence[tuple[Term, Value]]:
    if type(value) is Union:
        return value.cases
    return () if value is NOTHING else ((TRUE, value),)


def merge(options: Iterable[tuple[Term, Value]]) -> Value:
    """Combine values whose conditions exclude each other. The result is used only if one of them holds."""
    groups: dict[Hashable, list[tuple[Term, Value]]] = {}
    for outer, option in options:
        for inner, value in cases(option):
            if (condition := both(outer, inner)) is not FALSE:
                groups.setdefault(kind_of(value), []).append((condition, value))
    if len(groups) < 2:
        return next(map(_merge_alike, groups.values()), NOTHING)
    return Union([(either(*(one for one, _ in group)), _merge_alike(group)) for group in groups.values()])


def _merge_alike(group: list[tuple[Term, Value]]) -> Value:
    result = group[-1][1]
    if all(value is result for _, value in group):
        return result
    match result:
        case Term():
            for condition, value in group[-2::-1]:
                result = ite(condition, value, result)
        case Record():
            positions = range(len(result.values))
            fields = (merge((condition, one.values[at]) for condition, one in group) for at in positions)
            result = Record(result.cls, tuple(fields))
        case Collection():
            parts: dict[Hashable, Part] = {}
            for condition, collection in group:
                for part in collection.parts:
                    key = part.variables, id(part.value)
                    before = parts[key].condition if key in parts else FALSE
                    parts[key] = part._replace(condition=either(before, both(condition, part.condition)))
            result = Collection(result.cls, parts.values())
            result.is_borrowed = any(collection.is_borrowed for _, collection in group)
    return result


def choice(condition: Term, then: Value, otherwise: Value) -> Value:
    if condition.op is Op.CONSTANT:
        return then if condition is TRUE else otherwise
    return merge([(condition, then), (neg(condition), otherwise)])


def map_cases(value: Value, convert: Callable[[Value], Value]) -> Value:
    if type(value) is not Union:
        return NOTHING if value is NOTHING else convert(value)
    return merge((condition, convert(one)) for condition, one in value.cases)


# -- variables


def put(value: Value, terms: Mapping[Term, Term]) -> Value:
    """Replace free variables."""
    if not terms:
        return value
    match value:
        case Term():
            return substitute(value, terms)
        case Union():
            return merge((substitute(condition, terms), put(one, terms)) for condition, one in value.cases)
        case Record():
            return Record(value.cls, tuple(put(one, terms) for one in value.values))
        case Reference():
            return replace(value, selector=tuple(put(one, terms) for one in value.selector))
        case Collection():
            parts = value.renamed()
            return value.with_parts(
                Part(one.variables, substitute(one.condition, terms), put(one.value, terms)) for one in parts
            )
    return value


def list_children(value: Value) -> Sequence[Value]:
    match value:
        case Union():
            return [one for case in value.cases for one in case]
        case Record():
            return value.values
        case Reference():
            return value.selector
        case Collection():
            return [one for part in value.parts for one in (part.condition, part.value)]
    return ()


def walk(value: Value) -> Iterator[Value]:
    yield value
    for child in list_children(value):
        yield from walk(child)


def list_terms(value: Value) -> list[Term]:
    return [one for one in walk(value) if type(one) is Term]


def find_free(value: Value) -> frozenset[Term]:
    if type(value) is Term:
        return value.free
    if type(value) is Collection:
        of_parts = ((one.condition.free | find_free(one.value)) - {*one.variables} for one in value.parts)
        return frozenset().union(*of_parts)
    return frozenset().union(*map(find_free, list_children(value)))


def match_variables(pattern: Value, value: Value, variables: Iterable[Term]) -> dict[Term, Term]:
    """Return the terms of `value` that stand where `pattern` has one of the variables.

    If the two are equal, then each of these variables has that value.
    """
    if type(pattern) is Term and pattern in variables:
        options = [(condition, one) for condition, one in cases(strip_counter(value)) if type(one) is Term]
        if pattern.sort is INT:
            options = [(condition, as_int(one)) for condition, one in options]
        found = merge(option for option in options if option[1].sort is pattern.sort)
        return {} if found is NOTHING else {pattern: found}
    matched: dict[Term, Term] = {}
    if type(pattern) is Record:
        alike = [(condition, one) for condition, one in cases(value) if _are_alike(pattern, one)]
        for position, field in enumerate(pattern.values):
            other = merge((condition, one.values[position]) for condition, one in alike)
            matched |= match_variables(field, other, variables)
    return matched


def list_key_variables(key: Value) -> list[Term]:
    """Return the variables that a key contains directly, and so determines."""
    if type(key) is Record:
        return [one for field in key.values for one in list_key_variables(field)]
    return [key] if type(key) is Term and key.op is Op.VARIABLE else []


def pick(variables: Sequence[Term], condition: Term, value: Value, has_solution: Term) -> Value:
    """Return a value for some solution of a condition. All solutions must give the same.

    The caller knows that there is one whenever `has_solution` holds, as a finite set has a least member.
    """
    for position, one in enumerate(variables):
        later = variables[position + 1 :]
        solution = solve(one, condition)
        if solution is None or not solution.free.isdisjoint(later):
            solution = bind(Op.PICK, one, implies(has_solution, exists(later, condition)))
        condition, value = substitute(condition, {one: solution}), put(value, {one: solution})
    return value


# -- collections


def some(collection: Collection, test: Callable[[Value], Term] = lambda _: TRUE) -> Term:
    parts = collection.renamed()
    return either(*(exists(one.variables, both(one.condition, test(one.value))) for one in parts))


def select(collection: Collection, test: Callable[[Value], Term]) -> Collection:
    parts = collection.renamed()
    return collection.with_parts(
        one._replace(condition=both(one.condition, test(one.value))) for one in parts
    )


def restrict(collection: Collection, condition: Term) -> Collection:
    """Return a collection that is empty unless a condition holds."""
    return select(collection, lambda _: condition)


def map_items(collection: Collection, convert: Callable[[Value], Value], cls: type = list) -> Collection:
    return collection.with_parts(
        (one._replace(value=convert(one.value)) for one in collection.renamed()), cls
    )


def list_keys(collection: Collection) -> Collection:
    """Return the keys of a dict, and any other collection as it is."""
    if collection.cls is not dict:
        return collection
    return collection.with_parts((one._replace(value=one.value.values[0]) for one in collection.parts), list)


def contains(collection: Collection, item: Value) -> Term:
    return some(list_keys(collection), lambda member: equal(item, member))


def find_whole_sort(collection: Collection) -> Sort | None:
    """Return the sort of a list that has all its nodes, in order."""
    match collection.parts:
        case [Part((node,), condition, value)] if (
            value is node and condition is TRUE and collection.is_ordered
        ):
            return node.sort if node.sort.count is not None else None
    return None


def is_subset(small: Collection, large: Collection) -> Term:
    return neg(some(small, lambda one: neg(some(large, lambda other: equal(one, other)))))


def look_up(entries: Collection, key: Value) -> tuple[Term, Value]:
    """Return whether a dict has a key, and its value if so."""
    found = []
    for part in entries.renamed():
        pattern, value = part.value.values
        matched = match_variables(pattern, key, part.variables)
        condition = both(substitute(part.condition, matched), equal(put(pattern, matched), key))
        if condition is not FALSE:
            if len(matched) < len(part.variables):
                raise Unsupported("a key whose type differs from that of the dict's keys")
            found.append((condition, put(value, matched)))
    return either(*(condition for condition, _ in found)), merge(found)


# -- equality and truth


def strip_counter(value: Value) -> Value:
    if type(value) is Union:
        return map_cases(value, strip_counter)
    return value.values[0] if type(value) is Record and value.cls is Counter else value


def _are_alike(record: Record, other: Value) -> bool:
    if type(other) is not Record or len(record.values) != len(other.values):
        return False
    return bool(record.cls == other.cls or (record.is_tuple and other.is_tuple))


def equal(left: Value, right: Value) -> Term:
    """Return Python's `==`."""
    if type(left) is Union or type(right) is Union or left is NOTHING or right is NOTHING:
        pairs = ((both(c, d), one, other) for c, one in cases(left) for d, other in cases(right))
        return either(*(both(known, equal(one, other)) for known, one, other in pairs if known is not FALSE))
    left, right = strip_counter(left), strip_counter(right)
    match left, right:
        case (Reference() | Transient(), _) | (_, Reference() | Transient()):
            raise Unsupported("a comparison of a generator, a function or a nested container")
        case Term(), Term():
            if left.sort is right.sort:
                return eq(left, right)
            return eq(as_int(left), as_int(right)) if {left.sort, right.sort} == {INT, BOOL} else FALSE
        case Record(), Record():
            return both(*map(equal, left.values, right.values)) if _are_alike(left, right) else FALSE
        case Collection(), Collection():
            return _equal_collections(left, right)
        case (Collection(), Record()) | (Record(), Collection()):
            collection, record = (left, right) if type(left) is Collection else (right, left)
            is_tuple = record.is_tuple and collection.cls is tuple
            return _equal_collections(collection, make_listed(tuple, record.values)) if is_tuple else FALSE
        case (Record(), str()) | (str(), Record()):
            record, text = (left, right) if type(left) is Record else (right, left)
            if record.cls is NodeName and text[-1:].isdigit():
                raise Unsupported("a comparison of a node's name with a text")
            return FALSE
    return constant(bool(left == right) if is_constant(left) and is_constant(right) else left is right)


def _equal_collections(left: Collection, right: Collection) -> Term:
    if left.cls is not right.cls and not (left.cls in SETS and right.cls in SETS):
        return FALSE
    if left.cls in SEQUENCES and left.parts and right.parts:
        return equal(make_tuple(*left.list_items()), make_tuple(*right.list_items()))
    return both(is_subset(left, right), is_subset(right, left))


def truth(value: Value) -> Term:
    """Return Python's `bool`."""
    match value := strip_counter(value):
        case Term():
            return value if value.sort is BOOL else neg(eq(value, ZERO)) if value.sort is INT else TRUE
        case _ if type(value) is Union or value is NOTHING:
            return either(*(both(condition, truth(one)) for condition, one in cases(value)))
        case Collection():
            return some(value)
        case Record():
            return constant(bool(value.values) or not value.is_tuple)
        case Reference() | Transient():
            raise Unsupported("the truth of a generator or a function")
    return constant(bool(value))


def may_be_equal(first: Hashable, second: Hashable) -> bool:
    """Return whether values of two different kinds can be equal, as 1 and True are."""
    match first, second:
        case Sort(), Sort():
            return {first, second} == {INT, BOOL}
        case ConstantKind(), ConstantKind():
            return bool(first.value == second.value)
        case RecordKind(), RecordKind():
            are_tuples = all(
                isinstance(one.cls, type) and issubclass(one.cls, tuple) for one in (first, second)
            )
            return are_tuples and first.length == second.length
        case CollectionKind(), CollectionKind():
            return first.cls in SETS and second.cls in SETS
    return False


def require_one_type(values: Iterable[Value]) -> None:
    """Refuse values that may be equal but have different types. Which one Python keeps is not translated."""
    groups: dict[Hashable, list[Value]] = {}
    for value in values:
        for _, one in cases(strip_counter(value)):
            groups.setdefault(kind_of(one), []).append(one)
    if any(may_be_equal(*pair) for pair in combinations(groups, 2)):
        raise Unsupported("equal members or keys of different types, such as 1 and True")
    for kind, group in groups.items():
        if type(kind) is RecordKind:
            for fields in zip(*(record.values for record in group), strict=True):
                require_one_type(fields)
        elif type(kind) is CollectionKind:
            require_one_type(part.value for collection in group for part in collection.parts)


def list_part_values(*collections: Collection) -> list[Value]:
    return [part.value for collection in collections for part in collection.parts]


def require_hashable(value: Value) -> None:
    for one in walk(value):
        is_mutable = type(one) is Reference or (type(one) is Collection and one.cls in MUTABLE)
        if is_mutable or isinstance(one, Transient) or (type(one) is Record and one.cls is Counter):
            raise Unsupported("a member or key that is mutable, or a counter")
