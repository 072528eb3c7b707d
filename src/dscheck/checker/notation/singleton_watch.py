"""Decides which constants of a model are singletons (singletons.py), and watches them for changes.

A *constant*, here, is a record or object that exists before `setup` runs: one in a global, a class attribute,
a default argument or a closure. There are three cases, and the search starts again whenever it finds one:

    the constant is                                  it becomes     `Precision` gets
    compared by identity, as without `__eq__`        a singleton    its class's module in `modules`
    compared by content, and by a method with `is`   a singleton    its name in `singletons`
    a singleton that a step changes                  a global       its name in `changed_singletons`

The audit of `is` (rules/audits/dict_order.py) finds the second case, by trying each `Candidate`. Until then,
such a constant and its copies are one value, as two equal lists are. The third is in global_objects.py.
"""

import sys
from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from types import BuiltinFunctionType, CellType, MethodType
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck._engine import Heap, InvalidValue, encode_key, list_containers, take_encountered
from dscheck.checker.notation import singletons
from dscheck.checker.notation.adapters import is_compared_by_identity
from dscheck.checker.notation.classes import describe_class, find_described, is_record
from dscheck.checker.notation.code_index.libraries import may_become_own
from dscheck.checker.notation.object_graph import take_snapshot, walk, walk_state
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.singletons import Singleton, find_singleton
from dscheck.checker.notation.values import is_value

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout


class Candidate(NamedTuple):
    """A constant or global of which the states may have copies, where Python would have that very object."""

    value: Any
    precision: Precision
    """What would make them have it."""

    def take_snapshot(self) -> Heap:
        return take_snapshot(list_containers(self.value))


class SingletonWatch:
    def __init__(self, layout: Layout) -> None:
        self._layout, self._precision = layout, layout.precision
        self.classes: dict[type, None] = {}
        """The classes of the objects, and of the records with containers, that runs have stored."""
        self._known: set[int] = set()
        """The ids of these classes, and of the singletons that runs have stored."""
        self._stored: list[tuple[Singleton, Heap]] = []
        self._originals: dict[int, Heap] = {}
        """By id, a snapshot of each part of a singleton. The first run that stores one may also change it."""
        self._candidates: tuple[object, dict[Hashable, list[Candidate]]] = None, {}
        if self._precision.modules or self._precision.singletons:
            self._register()
        self._change_count = len(singletons.changes)

    @cached_property
    def _constants(self) -> list[tuple[str, Any]]:
        found: dict[str, Any] = {}
        for name, value in walk(self._layout.named.list_constants()):
            with suppress(Exception):  # as in `walk`
                if is_record(value):
                    while name in found:  # modules may have equal names
                        name += "'"
                    found[name] = value
        return list(found.items())

    def _register(self) -> None:
        for name, value in self._constants:
            if name in self._precision.singletons or is_compared_by_identity(type(value)):
                singletons.register(value, name)
        for name, value in self._constants:
            if name in self._precision.changed_singletons:
                self.unregister(value)
        registered = [(name, value) for name, value in self._constants if find_singleton(id(value))]
        self._originals = {id(part): take_snapshot([part]) for _, part in walk(registered)}

    def unregister(self, changed: object) -> None:
        """Let states copy an object, and each singleton that has a mutable part in common with it."""
        parts = {id(part) for _, part in walk([("", changed)]) if not is_value(part) or part is changed}
        for _, constant in self._constants:
            if find_singleton(id(constant)) and any(id(part) in parts for _, part in walk([("", constant)])):
                singletons.unregister(constant)
        singletons.unregister(changed)

    def list_inner_containers(self, value: object) -> Iterator[Any]:
        """Yield the containers inside the singletons of a global. A step can store these too."""
        outer = (part for _, part in walk_state(value)) if self._originals else ()
        for _, part in walk(("", part) for part in outer if find_singleton(id(part))):
            if not find_singleton(id(part)) and _has_containers(part) and list_containers(part)[-1] is part:
                yield part

    def continue_from(self, draft: SingletonWatch) -> None:
        """Take over from the first run of `setup`, which alone has stored the declared values."""
        self.classes, self._known, self._stored = draft.classes, draft._known, draft._stored

    def check(self) -> None:
        """Raise `NeedsPrecision` if the last runs in this thread have met one of the three cases."""
        if (encountered := take_encountered()) and not self._known.issuperset(encountered):
            self._add(sorted(set(encountered) - self._known))
        self.check_stored()
        if self._change_count < len(singletons.changes):
            self._check_other_models()

    def check_stored(self) -> None:
        """Check only for the third case. If a caller drops the error, the next `check` raises it again."""
        for singleton, snapshot in self._stored:
            self._check_unchanged(singleton, [snapshot])

    def _add(self, addresses: list[int]) -> None:
        stored = [singleton for address in addresses if (singleton := find_singleton(address))]
        classes = list(filter(None, map(find_described, addresses)))
        self.classes |= dict.fromkeys([*classes, *(type(singleton.value) for singleton in stored)])
        for singleton in stored:
            parts = [part for _, part in walk([("", singleton.value)])]
            self._check_unchanged(singleton, filter(None, (self._originals.get(id(part)) for part in parts)))
            self._stored.append((singleton, take_snapshot(parts)))
        needed = Precision(singletons=frozenset(one.name for one in stored if not one.has_identity))
        if any(
            describe_class(cls).keeps_sharing or self._layout.code.libraries.is_third_party(cls.__module__)
            for cls in self.classes
        ):
            modules = (base.__module__ for cls in self.classes for base in cls.__mro__)
            if self._precision.modules:  # further ones matter only if their code becomes the model's
                modules = (name for name in modules if may_become_own(name))
            needed = needed._replace(modules=frozenset(filter(sys.modules.__contains__, modules)))
        if self._precision.join(needed) != self._precision:
            names = ", ".join(sorted(cls.__name__ for cls in self.classes))
            raise NeedsPrecision(f"the model stores objects whose constants are not known: {names}", needed)
        self._known.update(addresses)

    def _check_unchanged(self, singleton: Singleton, snapshots: Iterable[Heap]) -> None:
        if changed := [snapshot for snapshot in snapshots if snapshot.compare()]:
            for snapshot in changed:
                snapshot.restore()
            self.unregister(singleton.value)
            raise _describe_change(singleton)

    def _check_other_models(self) -> None:
        """Start again if the register has changed in a way that makes this model's states inconsistent."""
        for singleton in singletons.changes[self._change_count :]:
            if type(singleton.value) in self.classes:
                error = _describe_change(singleton)
                if self._precision.join(error.precision) != self._precision:
                    raise error
        self._change_count = len(singletons.changes)

    def find_candidates(self) -> dict[Hashable, list[Candidate]]:
        """Return them by their `encode_key`."""
        if self._candidates[0] != (facts := (len(self.classes), self._layout.sharing.count_facts())):
            self._candidates = facts, {}
            for candidate in self._list_candidates():
                self._candidates[1].setdefault(encode_key(candidate.value), []).append(candidate)
        return self._candidates[1]

    def _list_candidates(self) -> Iterator[Candidate]:
        layout, records = self._layout, set()
        classes = self.classes.keys() - {CellType, MethodType, BuiltinFunctionType}  # no code applies `is`
        if classes:
            for name, value in self._constants:
                if type(value) in classes and not singletons.was_removed(value) and _has_containers(value):
                    records.add(id(value))
                    yield Candidate(value, Precision(singletons=frozenset([name])))
        for name, container in layout.globals.list_stored():
            if id(container) not in records:
                yield Candidate(container, Precision(keeps_sharing=True, globals=frozenset([name])))


def _describe_change(singleton: Singleton) -> NeedsPrecision:
    names = frozenset([singleton.name])
    if find_singleton(id(singleton.value)):
        return NeedsPrecision(f"a method applies `is` to {singleton.name}", Precision(singletons=names))
    return NeedsPrecision(
        f"the state refers to the constant {singleton.name}, which a step changes; store a copy, such as "
        "deepcopy(...)",
        Precision(changed_singletons=names),
    )


def _has_containers(value: object) -> bool:
    with suppress(InvalidValue):
        return bool(list_containers(value))
    return False
