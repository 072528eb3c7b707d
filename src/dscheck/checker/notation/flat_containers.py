"""Built-in containers for the later runs of `setup`, on which these are several times as fast as on proxies.

A list, set, dict or table variable is *flat* if nothing else refers to its container, or to a mutable part of
that. It then needs no commit: an instance attribute hides its descriptor, and is read when `setup` has
returned. A run that turns out otherwise raises `NeedsProxies`, and is repeated.
"""

import gc
import sys
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable
from dataclasses import is_dataclass
from itertools import compress
from operator import is_, is_not
from typing import TYPE_CHECKING, Any, Final, NoReturn, cast

from dscheck._engine import Packed
from dscheck.checker.notation.codec import SortedSet, pack
from dscheck.checker.notation.held_objects import Target
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.run import Disabled, Place, Run
from dscheck.checker.notation.sets import BorrowedSet, TrackedSet
from dscheck.checker.notation.values import SCALARS, is_value, key
from dscheck.checker.notation.variables import (
    DictVariable,
    SequenceVariable,
    SetVariable,
    TableVariable,
    Variable,
)
from dscheck.common.errors import ControlFlow

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.setup import SetupRun


_MAX_PARTS: Final = 1_000


class NeedsProxies(ControlFlow):
    """The run must be repeated without built-in containers."""


class FlatVariable(ABC):
    def __init__(self, owner: Any, name: str, declared: Any) -> None:
        self.owner, self.name, self._declared = owner, name, declared
        self._target = Target(owner, owner.layout.variable(owner, name))
        self._attributes = vars(owner)
        self.is_flat = True
        self._containers: list[Any] = []
        """The containers that the variable has held in this run."""
        self._originals: list[Any] = []
        """Their contents when they were assigned."""
        self.validated: set[Packed] = set()
        """The mutable items that runs with proxies have stored in it."""

    def install(self) -> None:
        self._attributes[self.name] = container = type(self._declared)(self._declared)
        self._containers, self._originals = [container], [self._declared]

    def assign(self, container: Any) -> None:
        if container is self._attributes[self.name]:  # as in `self.log += ...`
            return
        if type(container) is not self._declared.__class__ or getattr(container, "maxlen", None) is not None:
            self._give_up()
        self._containers.append(container)
        self._originals.append(container.copy())
        self._attributes[self.name] = container

    def uninstall(self, run: Run) -> None:
        self._attributes.pop(self.name, None)
        self._attributes.pop("_plain_writers", None)
        if run.has_copies or run.bindings.find(self._target) is not None:  # something has used the descriptor
            self.is_flat = False
        # A new container in the same list shows what the count is without any other reference.
        self._containers.append([])
        self.is_flat &= len({*map(sys.getrefcount, self._containers)}) == 1
        self._containers.pop()
        if not self.is_flat:  # one of them may be a global
            for container, original in reversed([*zip(self._containers, self._originals, strict=True)]):
                container.clear()
                (container.update if isinstance(container, dict | set) else container.extend)(original)
        self._originals.clear()  # they refer to the items too

    @abstractmethod
    def list_writes(self, run: Run) -> Iterable[tuple[Place, Any]]:
        """Return the writes that store the container's contents, or raise NeedsProxies."""

    def _freeze(self, items: Collection[Any]) -> Collection[Any]:
        """Return the stored values for the items of its container, which must not be a copy."""
        if _are_values(items):
            return items
        if not _are_unshared(items):
            self._give_up()
        frozen = [pack(item, self.name) for item in items]
        if not self.validated.issuperset(one for one in frozen if type(one) is Packed):
            raise NeedsProxies
        return frozen

    def _give_up(self) -> NoReturn:
        self.is_flat = False
        raise NeedsProxies


class _FlatList(FlatVariable):
    def list_writes(self, run: Run) -> Iterable[tuple[Place, Any]]:
        items = tuple(self._freeze(self._containers[-1]))
        return [(self.owner.layout.place(self.owner, self.name), Items(items))]


class _FlatTable(FlatVariable):
    def __init__(self, owner: Any, name: str) -> None:
        layout = owner.layout
        self._keys = list(layout.keys(owner, name))
        self._places = [layout.place(owner, name, one) for one in self._keys]
        super().__init__(owner, name, {place.key: layout.default(place) for place in self._places})

    def list_writes(self, run: Run) -> Iterable[tuple[Place, Any]]:
        table = self._containers[-1]
        if [*table] != self._keys:
            self._give_up()
        values = self._freeze(table.values())
        return compress(zip(self._places, values, strict=True), map(is_not, values, self._declared.values()))


class _FlatCollection(FlatVariable):
    """A set or dict. A run with proxies must have stored each member before, and so have validated it."""

    def __init__(self, owner: Any, name: str, declared: Any) -> None:
        super().__init__(owner, name, declared)
        self._collection = owner.layout.collection(owner, name)
        self.places = {member: owner.layout.member_place(self._collection, member) for member in declared}
        self._cleared = dict.fromkeys(self.places.values(), self._collection.absent)

    def assign(self, container: Any) -> None:
        super().assign(container)
        if type(container) is set:  # its order differs between processes, unlike a proxy's
            self._attributes[self.name] = TrackedSet(self._collection, BorrowedSet(container))

    def list_writes(self, run: Run) -> Iterable[tuple[Place, Any]]:
        container = self._containers[-1]
        members = (*(container if isinstance(container, dict) else set.__iter__(container)),)
        if not all(map(self.places.__contains__, members)):
            raise NeedsProxies
        places = list(map(self.places.__getitem__, members))
        known = [place.key for place in places]
        if not (all(map(is_, members, known)) or key(members) == key(tuple(known))):
            self._give_up()
        if not isinstance(container, dict):
            return (self._cleared | dict.fromkeys(places, True)).items()
        values = self._freeze(container.values())
        run.reorder(self._collection, known)
        return [*self._cleared.items(), *zip(places, zip(values), strict=True)]


class FlatVariables:
    """The variables that earlier runs have written, as long as they stay flat."""

    def __init__(self) -> None:
        self._known: dict[tuple[Any, str], FlatVariable | None] = {}
        self._by_owner: dict[Any, list[FlatVariable]] = {}
        self._installed: list[FlatVariable] = []

    def learn(self, written: dict[Place, Any]) -> None:
        """Call it after each successful run with proxies."""
        for place, value in written.items():
            if (place.owner, place.name) not in self._known:
                self._known[place.owner, place.name] = _create(place)
            if isinstance(flat := self._known[place.owner, place.name], _FlatCollection) and value:
                flat.places[place.key] = place
            if flat is not None:
                items = value if type(value) in (Items, tuple) else (value,)
                flat.validated.update(item for item in items if type(item) is Packed)
        self._by_owner.clear()
        for flat in self._known.values():
            if flat and flat.is_flat:
                self._by_owner.setdefault(flat.owner, []).append(flat)

    def install(self, owner: Any) -> None:
        if variables := self._by_owner.get(owner):
            writers = vars(owner)["_plain_writers"] = {}
            for flat in variables:
                flat.install()
                writers[flat.name] = flat.assign
            self._installed += variables

    def call(self, run: SetupRun, model: Model) -> object:
        """Call `setup`, and add the contents of the containers to the run's writes."""
        installed = self._installed = []
        self.install(model)
        try:
            result, is_enabled = cast(object, model.setup()), True
        except Disabled:  # dropping it frees the frames, whose locals may refer to the containers
            result, is_enabled = None, False
        finally:
            for flat in installed:
                flat.uninstall(run)
        for flat in installed:
            if not flat.is_flat:
                raise NeedsProxies
            if is_enabled:
                run.written.update(flat.list_writes(run))
        if not is_enabled:
            raise Disabled
        return result


def _create(place: Place) -> FlatVariable | None:
    owner, name, layout = place.owner, place.name, place.owner.layout
    if name not in layout.list_variables(owner) or layout.has_real_object(owner, name):
        return None
    match variable := layout.variable(owner, name):
        case SequenceVariable() if not variable.initial.has_packed:
            return _FlatList(owner, name, type(variable.declared_as)(variable.initial))
        case TableVariable() if type(variable.entries) is Variable:
            table = _FlatTable(owner, name)
            return None if Packed in map(type, table._declared.values()) else table
        case SetVariable():
            return _FlatCollection(owner, name, SortedSet(variable.initial))
        case DictVariable() if type(variable.initial) is dict and _are_values(variable.initial.values()):
            if not layout.collection(owner, name).has_positions:
                return _FlatCollection(owner, name, variable.initial)
    return None


def _are_unshared(items: Iterable[Any]) -> bool:
    """Return whether these are trees of containers and dataclasses, to whose parts nothing else refers."""
    holder: list[Any] = [[]]  # its item shows what the count is without any other reference
    parts = [*holder, *filter(_is_mutable, items)]
    position = 1
    while position < len(parts):
        if type(parts[position]) not in (list, dict, set) and not is_dataclass(parts[position]):
            return False
        if len(parts) > _MAX_PARTS:  # as in a cycle
            return False
        parts += filter(_is_mutable, gc.get_referents(parts[position]))
        position += 1
    return len({*map(sys.getrefcount, parts)}) == 1


def _is_mutable(value: Any) -> bool:
    return not (type(value) in SCALARS or type(value) is type or is_value(value))


def _are_values(values: Collection[Any]) -> bool:
    return SCALARS.issuperset(map(type, values)) or is_value((*values,))
