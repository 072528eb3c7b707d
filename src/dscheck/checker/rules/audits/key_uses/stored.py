"""Summaries of the objects that exist before a method runs: stored values, messages and constants."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from fractions import Fraction
from functools import _lru_cache_wrapper, cache, cached_property, partial
from itertools import cycle, islice
from logging import Logger
from operator import attrgetter, itemgetter, methodcaller
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, MethodDescriptorType, ModuleType
from typing import Any, Final, Generic, NewType, get_args, get_origin

from dscheck._engine import Packed
from dscheck.checker.notation.codec import HashOrderedSet, SortedSet, unpack
from dscheck.checker.notation.constants import ReadOnlyDict, ReadOnlyList, ReadOnlySet
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.messages import Message, unwrap_hash
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.run import Place, name_holder
from dscheck.checker.notation.shapes import Part as SplitPart
from dscheck.checker.notation.shapes import list_class_members
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.notation.variables import TableVariable
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    DICTS,
    LISTS,
    NOTHING,
    SETS,
    Code,
    Part,
    Parts,
    Summary,
    UnboundedUseError,
    Unknown,
    Value,
    unite,
)
from dscheck.checker.rules.encoding import Encoding
from dscheck.checker.rules.filters.operands import is_plain
from dscheck.checker.rules.networks import Queue
from dscheck.common.annotations import list_attributes
from dscheck.common.limits import raise_if_out_of_memory

_IMITATED: Final[dict[type, type]] = {
    **dict.fromkeys((SortedSet, HashOrderedSet, ReadOnlySet), set),
    ReadOnlyDict: dict,
    ReadOnlyList: list,
    Fraction: float,
}
"""The classes that are analysed like another one."""
_CODE: Final = (type, FunctionType, BuiltinFunctionType, ModuleType, NewType)
_WRAPPERS: Final = (partial, itemgetter, attrgetter, methodcaller, MethodDescriptorType, Logger)
"""Outside the state, their instances count as code."""
_KNOWN_BASES: Final = frozenset((*Model.__mro__, *Node.__mro__, *Message.__mro__, Generic))
MAX_DEPTH: Final = 12
"""Objects that refer to each other would have summaries without end."""
FORMATTERS: Final = ("__repr__", "__str__", "__format__")
_ANALYSED: Final = (*FORMATTERS, "__init__", "__post_init__", "__init_subclass__", "__enter__", "__exit__")
"""The special methods whose calls the analysis follows."""
_CLASS_BUILDERS: Final = ("__prepare__", "__new__", "__init__", "__init_subclass__")
"""The special methods of a metaclass that run only when a class is defined."""


class Stored:
    def __init__(self, encoding: Encoding) -> None:
        self.layout, self.is_library = encoding.layout, encoding.layout.code.is_library
        self._splits = encoding.slots.splits
        self._slots = {slot.place: slot for slot in encoding.slots.all()}
        self._of_network = [place for place in encoding.network.places() if place in self._slots]
        self._places: defaultdict[HolderName, list[Place]] = defaultdict(list)
        for place in self._slots:
            self._places[name_holder(place)].append(place)
        self._owners: defaultdict[type, list[Any]] = defaultdict(list)
        for owner in (self.layout.model, *self.layout.nodes):
            self._owners[type(owner)].append(owner)
        self._unique: dict[int, Summary] = {}
        self._selections: dict[Hashable, Summary] = {}
        self.reached_labels: dict[Summary, set[HolderName]] = {}
        """A cache for escapes.py."""
        self._list_values = cache(lambda place: list(self._slots[place].cover_values().values()))
        self.list_packed = cache(self._list_packed)
        self.list_parts = cache(self._list_parts)
        self.list_members: Callable[[type], dict[str, Any]] = cache(list_class_members)
        self.read_variable = cache(self._read_variable)
        self.is_known_class: Callable[[type], bool] = cache(self._is_known_class)

    # -- the state

    @property
    def variables(self) -> Iterable[HolderName]:
        """The labels of the variables."""
        return self._places.keys()

    @cached_property
    def sent(self) -> list[Message]:
        held = [[place.key, *self._list_values(place)] for place in self._of_network]
        return [one for one in _flatten(held) if isinstance(one, Message)]

    @cached_property
    def messages(self) -> Value:
        return self.summarize(self.sent)

    @cached_property
    def members(self) -> list[Message]:
        """The messages that are members of sets or keys of dicts, in variables or in the network."""
        return [place.key for place in self._slots if isinstance(place.key, Message)]

    def _list_packed(self, label: HolderName) -> list[Packed]:
        """Return the values of a variable or message class that have a dict with several keys."""
        values = [self._list_values(place) for place in self._places.get(label, ())]
        messages = [one._packed for one in (*self.sent, *self.members) if type(one).__name__ == label]
        return [one for one in _flatten([values, messages]) if type(one) is Packed and one.has_order]

    def _read_variable(self, cls: type, name: str) -> Value:
        label = HolderName(f"{cls.__name__}.{name}")
        entries = [
            (collection.key, set() if collection.empty is None else collection.empty)
            for collection in self.layout.collections
            if name_holder(collection) == label
        ]
        for place in self._places.get(label, ()):
            if not isinstance(place, SplitPart):
                entries += [((place.within or place).key, sample) for sample in self._build_samples(place)]
        if isinstance(self.layout.variable(self._owners[cls][0], name), TableVariable):
            return self.summarize([{key: sample} for key, sample in entries], frozenset([label]))
        value = self.summarize([sample for _, sample in entries], frozenset([label]))
        if all(place.within is not None for place in self._places.get(label, ())):  # each key has a place
            for keys in unite(self.list_parts(one).get(Part.KEYS, NOTHING) for one in value):
                is_record = keys.cls not in ATOMS and not issubclass(keys.cls, Node | Code | Unknown)
                keys.has_all_samples = is_record and all(map(is_plain, keys.samples))
        return value

    def select_samples(self, summary: Summary, samples: list[Any]) -> Summary:
        """Return the summary for some of the samples of one that has all. Equal selections share it."""
        if len(samples) == len(summary.samples):
            return summary
        if (identity := (summary.labels, *map(id, samples))) not in self._selections:
            selected = self._summarize_instances(summary.cls, samples, summary.labels, summary.depth)
            selected.has_all_samples = True
            self._selections[identity] = selected
        return self._selections[identity]

    def _build_samples(self, place: Place) -> list[Any]:
        try:
            return list(self._list_samples(place))
        except Exception as error:  # building the user's objects may run their code
            raise_if_out_of_memory(error)
            raise UnboundedUseError from error

    def _list_samples(self, place: Place) -> Iterator[Any]:
        """Yield the objects at a place; for a member, its set or dict with no other member."""
        values = self._list_values(place)
        if split := self._splits.get(place):
            columns = list(map(self._list_values, split.parts))
            rows = islice(zip(*map(cycle, columns), strict=True), max(map(len, columns)))
            values = [split.join(row, is_padded=True) for row in rows]
        for value in values:
            if place.within is None:
                yield list(map(unpack, value)) if type(value) is Items else unpack(value)
            elif place.within.empty is None:
                yield {place.key}
            elif value:
                sample = place.within.empty.copy()
                sample[place.key] = unpack(value[0])
                yield sample

    # -- objects

    def summarize(
        self, objects: Iterable[Any], labels: frozenset[HolderName] = frozenset(), depth: int = 0
    ) -> Value:
        by_class: defaultdict[type, list[Any]] = defaultdict(list)
        for one in {id(one): one for one in objects}.values():
            by_class[_IMITATED.get(type(one), type(one))].append(one)
        summaries: set[Summary] = set()
        for cls, samples in by_class.items():
            if cls in ATOMS:
                summaries |= ATOMS[cls]
            elif self._is_own_metaclass(cls):
                summaries.add(Summary(Unknown, samples, labels))
            elif issubclass(cls, _CODE) or (issubclass(cls, _WRAPPERS) and not labels):
                for code in map(restore_builtin, samples):
                    summaries.add(self._unique.setdefault(id(code), Summary(Code, constant=code)))
            elif cls is _lru_cache_wrapper:
                summaries |= self.summarize((one.__wrapped__ for one in samples), labels, depth)
            else:
                summaries.add(self._summarize_instances(cls, samples, labels, depth))
        return frozenset(summaries)

    def _summarize_instances(
        self, cls: type, samples: list[Any], labels: frozenset[HolderName], depth: int
    ) -> Summary:
        if issubclass(cls, Model | Node):
            is_own = cls in self._owners and all(one.layout is self.layout for one in samples)
            if not (is_own and self.is_known_class(cls)):
                raise UnboundedUseError
            return self._unique.setdefault(id(self._owners[cls]), Summary(cls, self._owners[cls]))
        if issubclass(cls, Message):
            labels |= {HolderName(cls.__name__)}
        if depth > MAX_DEPTH or not self.is_known_class(cls):
            return Summary(Unknown, samples, labels)
        has_length = issubclass(cls, tuple) and len(set(map(len, samples))) == 1
        return Summary(cls, samples, labels, length=len(samples[0]) if has_length else None, depth=depth)

    def _is_own_metaclass(self, cls: type) -> bool:
        """Return whether it is a metaclass with which an operator or `isinstance` runs the user's code."""
        bases = cls.__mro__
        return type in bases and any(
            name.startswith("__") and name not in _CLASS_BUILDERS and self.is_written(member, base)
            for base in bases
            if not self.is_library(base.__module__)
            for name, member in list_attributes(base)
        )

    def may_test_by_code(self, classes: Iterable[Summary]) -> bool:
        """Return whether `isinstance` may run unknown code, given all parts of its second argument."""
        unknown = [one for one in classes if one.cls is Unknown]
        if not all(one.samples for one in unknown):
            return True
        pending = [sample for one in unknown for sample in one.samples]
        while pending:
            if not self.is_library((cls := type(sample := pending.pop())).__module__):
                return True
            if cls is tuple or get_origin(sample):  # such as `Prepare | Accept`
                pending += sample if cls is tuple else get_args(sample)
        return False

    def _is_known_class(self, cls: type) -> bool:
        """Return False if an operator on its instances may run code."""
        if cls in (tuple, *DICTS, *SETS, *LISTS):
            return True
        if is_dataclass(cls) and not all(field.compare for field in fields(cls)):
            return False  # a set would keep the first of two equal records
        is_named_tuple = issubclass(cls, tuple) and hasattr(cls, "_fields")
        for base in cls.__mro__:
            if base in _KNOWN_BASES or (base is tuple and is_named_tuple):
                continue
            if issubclass(cls, Enum) and (base.__module__ == "enum" or base in ATOMS):
                continue
            if self.is_library(base.__module__):
                return False
            for name, member in list_attributes(base):
                if name.startswith("__") and name not in _ANALYSED and self.is_written(member, base):
                    return False
        return True

    def is_written(self, method: Any, cls: type) -> bool:
        """Return whether a special method is the user's, and not generated for a record or enum."""
        function = unwrap_hash(getattr(method, "__func__", method))
        function = getattr(function, "__wrapped__", function)
        if type(function) is not FunctionType:
            return False
        if function.__code__.co_filename == "<string>":
            return not (is_dataclass(cls) or issubclass(cls, tuple))
        return function.__globals__.get("__name__") not in ("collections", "dataclasses", "enum", "typing")

    def _list_parts(self, summary: Summary) -> Parts:
        children: defaultdict[Hashable, list[Any]] = defaultdict(list)
        if not issubclass(summary.cls, Model | Node | Enum | Unknown):
            for sample in summary.samples:
                for part, child in self._list_children(summary, sample):
                    children[part].append(child)
        return {
            part: self.summarize(objects, summary.labels, summary.depth + 1)
            for part, objects in children.items()
        }

    def _list_children(self, summary: Summary, sample: Any) -> Iterator[tuple[Hashable, Any]]:
        if summary.cls in DICTS:
            for key, value in sample.items():
                yield Part.KEYS, key
                yield (key if type(key) is str else Part.ANY), value
        elif summary.length is not None:
            yield from enumerate(sample)
        elif summary.is_container:
            yield from ((Part.ANY, item) for item in sample)
        else:
            members = self.list_members(summary.cls).items()
            slots = [name for name, member in members if type(member) is MemberDescriptorType]
            caches = ("_key", "_packed") if isinstance(sample, Message) else ()
            for name in (*getattr(sample, "__dict__", ()), *slots):
                if name not in caches:
                    with suppress(AttributeError):  # an empty slot
                        yield name, vars(sample)[name] if name not in slots else getattr(sample, name)


def _flatten(values: Iterable[Any]) -> Iterator[Any]:
    for value in values:
        if type(value) in (list, tuple, Items, Queue):
            yield from _flatten(value)
        else:
            yield value
