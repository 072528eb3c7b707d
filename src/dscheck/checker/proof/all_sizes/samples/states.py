"""Converts states of the search, tables and symbolic values into one another."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, product
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes import generators
from dscheck.checker.notation.processes.positions import Paused, Position
from dscheck.checker.notation.processes.translation import Saved
from dscheck.checker.notation.values import in_order
from dscheck.checker.proof.all_sizes.logic.tables import Tables
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    INT,
    Op,
    Sort,
    SortKind,
    Term,
    conjuncts,
)
from dscheck.checker.proof.all_sizes.translation.constants import list_record_fields
from dscheck.checker.proof.all_sizes.translation.processes import LOOP, make_site
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.system import Root, Store, TransitionSystem
from dscheck.checker.proof.all_sizes.translation.values import (
    Collection,
    CollectionKind,
    ConstantKind,
    NodeName,
    Part,
    Record,
    RecordKind,
    Union,
    Value,
    cases,
    kind_of,
)
from dscheck.checker.proof.all_sizes.translation.world import Channel, StateVariable

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.encoding import StateView

Datum = tuple[Hashable, Any]
State = dict[tuple[Root, int], Datum]
"""A datum for each root and position of a node. A root of the model has position 0."""

_SET: Final = CollectionKind(set)
_DICT: Final = CollectionKind(dict)
_PAIR: Final = RecordKind(tuple, 2)


class Mismatch(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """The translation lacks a state or a step of the model. That is a bug in dscheck."""


class Decoder:
    """Reads the states of one instance of a model."""

    def __init__(self, system: TransitionSystem, model: Model, sizes: Mapping[Sort, int]) -> None:
        self._system, self._layout = system, model.layout
        places = [(group, position) for group in system.world.groups for position in range(sizes[group.sort])]
        if [group.cls for group, _ in places] != list(map(type, model.layout.nodes)):
            raise Mismatch("it has other nodes")
        self._nodes = dict(zip(model.layout.nodes, places, strict=True))
        self._names = {node.name: node for node in self._nodes} if system.world.uses_names else {}

    def decode(self, view: StateView) -> State:
        state: State = {}
        entries: dict[tuple[Root, int], list[Datum]] = defaultdict(list)
        members: dict[Any, list[Datum]] = {collection: [] for collection in self._layout.collections}

        def store(place: Any, datum: Datum) -> None:
            group, position = self._nodes.get(place.owner, (None, 0))
            if (root := self._system.world.variables.get((group, place.name))) is None:
                return
            if root.keys is None:
                state[root, position] = datum
            else:
                entries[root, position].append((_PAIR, (self.convert(place.key), datum)))

        for place, value in view.variables():
            if place.within is None:
                store(place, self.convert(value))
            elif value != place.within.absent:
                is_set = place.within.empty is None
                members[place.within].append(self.convert(place.key if is_set else (place.key, value[0])))
        for collection, data in members.items():
            store(collection, (_SET if collection.empty is None else _DICT, tuple(data)))
        for root in self._system.shapes:
            if isinstance(root, StateVariable) and root.keys is not None:
                owners = [at for group, at in self._nodes.values() if group is root.nodes] or [0]
                state |= {(root, at): (_DICT, tuple(entries[root, at])) for at in owners}
        return state | self._decode_network(view)

    def _decode_network(self, view: StateView) -> State:
        channels: dict[Root, list[Datum]] = {
            one: [] for one in self._system.shapes if isinstance(one, Channel)
        }
        for message in view.messages():
            source = None if message.src is None else self._nodes[message.src][0]
            if (channel := Channel(type(message), source, self._nodes[message.dst][0])) not in channels:
                raise Mismatch(f"it never sends {message!r}")
            channels[channel].append(self.convert(message))
        return {(channel, 0): (_SET, tuple(data)) for channel, data in channels.items()}

    def convert(self, stored: Any) -> Datum:
        value = unpack(stored)
        cls = type(value)
        if cls is bool or cls is int:
            return BOOL if cls is bool else INT, value
        if isinstance(value, Node):
            group, position = self._nodes[value]
            return group.sort, position
        if cls is str and value in self._names:
            return RecordKind(NodeName, 1), (self.convert(self._names[value]),)
        if cls is Paused:
            return self._convert_frame(generators.find_function(value.reference), value.frame, value.position)
        if (fields := list_record_fields(cls)) is not None:
            return RecordKind(cls, len(fields)), tuple(self.convert(getattr(value, name)) for name in fields)
        if cls is tuple:
            return RecordKind(tuple, len(value)), tuple(map(self.convert, value))
        if isinstance(value, set | frozenset):
            return _SET if isinstance(value, set) else CollectionKind(frozenset), self._convert_all(value)
        if cls is dict:
            return _DICT, tuple(self.convert((key, value[key])) for key in in_order(value.keys()))
        return ConstantKind(cls, value), None

    def _convert_all(self, members: Iterable[Any]) -> tuple[Datum, ...]:
        return tuple(map(self.convert, in_order(frozenset(members))))

    def _convert_frame(self, function: Any, frame: Any, position: Position | None) -> Datum:
        site = make_site(function, frame and frame[0], position)
        if any(value is Saved.UNBOUND for value in frame or ()):
            raise Unsupported("a local that is unassigned at a `yield`, and read later", function)
        helpers = generators.find_translation(function, position is not None).generators if site.names else ()
        data = [
            self._convert_helper(*value) if name in helpers else self.convert(value)
            for name, value in zip(site.names, (frame or ())[1:], strict=True)
        ]
        return RecordKind(site, len(data)), tuple(data)

    def _convert_helper(self, reference: Any, frame: Any) -> Datum:
        function = generators.find_function(reference)
        if function.__module__ != generators.__name__:
            return _PAIR, (self.convert(function), self._convert_frame(function, frame, None))
        local = dict(zip(make_site(function, frame[0], None).names, frame[1:], strict=True))
        remaining = local["remaining"] if "remaining" in local else local["items"][local["index"] :]
        loop = RecordKind(LOOP, 1), ((CollectionKind(frozenset), self._convert_all(remaining)),)
        return _PAIR, (self.convert(LOOP.function), loop)


def to_comparable(datum: Datum) -> Hashable:
    kind, content = datum
    if type(content) is not tuple:
        return datum
    return kind, (frozenset if type(kind) is CollectionKind else tuple)(map(to_comparable, content))


def list_ints(data: Iterable[Datum]) -> Iterator[int]:
    for kind, content in data:
        if kind is INT:
            yield content
        elif type(content) is tuple:
            yield from list_ints(content)


# -- from states to tables


class _Encoder:
    """Finds the values of the symbols for which the arbitrary state equals each given one."""

    def __init__(self, sizes: Mapping[Sort, int]) -> None:
        self.sizes = dict(sizes)
        self.cells: dict[Term, list[tuple[int, ...]]] = defaultdict(list)
        """For each application of a symbol, rows with the number of a state, the arguments, and the value."""
        self.number = 0
        self.entries: dict[Sort, int] = defaultdict(int)
        """The number of entries that the current state has used."""

    def encode(self, value: Value, datum: Datum, bound: dict[Term, int]) -> None:
        kind, content = datum
        for condition, option in cases(value):
            if kind_of(option) == kind:
                self._assume(condition, bound)
                break
        else:
            raise Mismatch(f"a variable cannot hold a value of the kind {kind}")
        if type(option) is Record:
            for field, part in zip(option.values, content, strict=True):
                self.encode(field, part, bound)
        elif type(option) is Collection:
            for item in content:
                self._encode_item(option, item, bound)
        elif type(option) is Term and option.op is Op.SYMBOL:
            self._set(option, content, bound)

    def _set(self, term: Term, value: int, bound: Mapping[Term, int]) -> None:
        self.cells[term].append((self.number, *(bound[one] for one in term.args), value))

    def _assume(self, condition: Term, bound: Mapping[Term, int]) -> None:
        for part in conjuncts(condition):
            if part.op is Op.SYMBOL:
                self._set(part, True, bound)

    def _encode_item(self, collection: Collection, item: Datum, bound: dict[Term, int]) -> None:
        is_dict = collection.cls is dict
        key = item[1][0] if is_dict else item
        for part in collection.parts:
            pattern, inner = part.value.values[0] if is_dict else part.value, dict(bound)
            if part.variables and (sort := part.variables[0].sort).kind is SortKind.ENTRY:
                if kind_of(pattern) != key[0]:
                    continue
                inner[part.variables[0]] = self.entries[sort]
                self.entries[sort] += 1
                self.sizes[sort] = max(self.sizes.get(sort, 1), self.entries[sort])
                self.encode(pattern, key, inner)
            elif not _match(pattern, key, inner):
                continue
            self._assume(part.condition, inner)
            if is_dict:
                self.encode(part.value.values[1], item[1][1], inner)
            return
        raise Mismatch(f"a collection cannot hold a member of the kind {key[0]}")


def _match(pattern: Value, datum: Datum, bound: dict[Term, int]) -> bool:
    kind, content = datum
    if kind_of(pattern) != kind:
        return False
    if type(pattern) is Record:
        return all(_match(field, part, bound) for field, part in zip(pattern.values, content, strict=True))
    if type(pattern) is Term and pattern.op is Op.VARIABLE:
        bound[pattern] = content
    return type(pattern) is not Term or pattern.op is not Op.CONSTANT or pattern.data == content


def tabulate(
    system: TransitionSystem,
    states: Sequence[State],
    sizes: Mapping[Sort, int],
    parameters: Mapping[str, int],
    other_ints: Iterable[int] = (),
) -> Tables:
    encoder = _Encoder(sizes)
    for encoder.number, state in enumerate(states):
        encoder.entries.clear()
        for (root, position), datum in state.items():
            owner = {root.nodes.owner: position} if isinstance(root, StateVariable) and root.nodes else {}
            encoder.encode(system.state[root], datum, owner)
    stored = list_ints(datum for state in states for datum in state.values())
    seen = {0, *chain(stored, parameters.values(), other_ints, system.list_fixed_ints())}
    tables = Tables({}, len(states), encoder.sizes, range(min(seen) - 1, max(seen) + 2))
    for term, rows in encoder.cells.items():
        shape = [len(states), *(tables.count_values(one.sort) for one in term.args)]
        tables.require_room(shape)
        table = tables.symbols.setdefault(term.data, np.zeros(shape, bool if term.sort is BOOL else np.int32))
        *columns, values = np.array(rows, np.int64).T
        shifts = [0, *(tables.ints.start if one.sort is INT else 0 for one in term.args)]
        table[*(column - shift for column, shift in zip(columns, shifts, strict=True))] = values
    for name, value in parameters.items():
        tables.symbols[system.parameters[name].data] = np.full(len(states), value, np.int32)
    return tables


# -- from tables to states


def read_datum(value: Value, tables: Tables, positions: Mapping[Term, int]) -> Datum:
    """Return a value in the first state of some tables, for the variables' values at these positions."""
    match value:
        case Term():
            return value.sort, tables.read(value, positions)
        case Union():
            holding = (one for condition, one in value.cases if tables.read(condition, positions))
            return read_datum(next(holding, value.cases[-1][1]), tables, positions)
        case Record():
            return kind_of(value), tuple(read_datum(one, tables, positions) for one in value.values)
        case Collection():
            items = (item for part in value.parts for item in _read_part(part, tables, positions))
            return kind_of(value), tuple(dict.fromkeys(items))
    return kind_of(value), None


def _read_part(part: Part, tables: Tables, positions: Mapping[Term, int]) -> Iterator[Datum]:
    for chosen in product(*(range(tables.count_values(one.sort)) for one in part.variables)):
        inner = {**positions, **dict(zip(part.variables, chosen, strict=True))}
        if tables.read(part.condition, inner):
            yield read_datum(part.value, tables, inner)


def read_state(roots: Iterable[Root], store: Store, tables: Tables, positions: Mapping[Term, int]) -> State:
    state: State = {}
    for root in roots:
        if isinstance(root, StateVariable) and root.nodes:
            for at in range(tables.count_values(root.nodes.sort)):
                state[root, at] = read_datum(store[root], tables, {**positions, root.nodes.owner: at})
        else:
            state[root, 0] = read_datum(store[root], tables, positions)
    return state
