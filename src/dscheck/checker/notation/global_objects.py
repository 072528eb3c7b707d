"""The containers that a state shares with objects outside the variables.

A *global*, here, is an object with containers that outlives the runs: a global of a module, an attribute of a
class, an ordinary attribute from `setup`, a default argument, or a variable of an enclosing function.

    self.batch = EMPTY         stores a global
    self.batch.append(job)     changes `EMPTY` too, in this step or a later one

A state has only a copy of what is stored, which is right until one of the two is changed. The search then
starts again, with the stored globals in `Precision.globals`. These are *kept*: the state records their
contents in its `Links` (real_objects.py), and each run fills the real objects with that, and restores them.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, is_dataclass
from threading import RLock
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Heap, freeze, list_containers
from dscheck.checker.notation.codec import is_constant, pack_whole
from dscheck.checker.notation.object_graph import take_snapshot
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.run import current_run
from dscheck.common.new_builtins import FrozenDict

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

_MAX_CONTAINERS: Final = 1_000
"""A larger global is not listed. The engine may still recognise it, and the model is then refused."""
_COMPOUND: Final = (list, dict, set, deque, bytearray, tuple, SimpleNamespace)
_INTERNAL: Final = frozenset(("params", "mutants", "pinned"))

_lock = RLock()
"""Held while a run has filled globals, which other threads may share."""


@dataclass(eq=False)
class Global:
    name: str
    value: Any
    containers: list[Any]
    class_attribute: tuple[type, str] | None = None
    """For a kept constant of a class: where `value`, its mutable copy, stands in for it during a run."""
    site: int = 0
    snapshot: Heap = field(init=False)

    def __post_init__(self) -> None:
        self.value = _open_frozendict(self.value)
        self.snapshot = take_snapshot(self.containers)


class Globals:
    def __init__(self, layout: Layout) -> None:
        self.kept: list[Global] = []
        self.filled: list[Any] = []
        """The containers of the kept globals that runs fill: the outermost ones, and those that are in
        another global too. The others are thawed like any container."""
        self._watched: list[Global] = []
        self._by_id: dict[int, Global] = {}
        """By the id of each of its containers, each watched global."""
        self._layout, self._may_use = layout, layout.code.may_use
        self._of_code = list(self._list_named())
        self._index(self._of_code)

    def _list_named(self) -> Iterator[Global]:
        labels: set[str] = set()
        for binding in self._layout.named.used:
            label, value = binding.label, binding.value
            while label in labels:  # modules may have equal names
                label += "'"
            attribute, is_kept = None, label in self._layout.precision.globals
            if is_kept and binding.cls and binding.name and is_constant(value):
                attribute, value = (binding.cls, binding.name), pack_whole(value).thaw()
            if is_kept and self._layout.precision.modules:
                self._layout.singletons.unregister(value)
            if binding.name not in _INTERNAL and (containers := self._list_distinct(value)):
                labels.add(label)
                yield Global(label, value, containers, attribute)

    def _list_distinct(self, value: object) -> list[Any]:
        """Return the containers of an object; none if a state cannot hold it."""
        value = _open_frozendict(value)
        if issubclass(cls := type(value), _COMPOUND) or is_dataclass(cls) or self._layout.precision.modules:
            with suppress(Exception):  # besides InvalidValue, a lazy proxy may raise anything
                containers = {id(container): container for container in list_containers(value)}
                containers |= {
                    id(part): part for part in self._layout.singletons.list_inner_containers(value)
                }
                return list(containers.values()) if len(containers) <= _MAX_CONTAINERS else []
        return []

    def add_attributes(self) -> None:
        attributes = [
            Global(f"{owner}.{name}", value, containers)
            for owner in (self._layout.model, *self._layout.nodes)
            for name, value in vars(owner).items()
            if self._may_use(name) and name not in _INTERNAL and (containers := self._list_distinct(value))
        ]
        if attributes or len(self._of_code) < len(self.kept) + len(self._watched):
            self._index(self._of_code + attributes)

    def _index(self, listed: list[Global]) -> None:
        sharing, names = self._layout.sharing, self._layout.precision.globals
        self.kept = [one for one in listed if one.name in names]
        self._watched = [one for one in listed if one.name not in names]
        for one in self._watched:
            one.site = sharing.add_global(one.name)
        self._by_id = {id(part): one for one in self._watched for part in one.containers}
        for one in self.kept:  # another name for a kept container sees its contents anyway
            for part in one.containers:
                self._by_id.pop(id(part), None)
        self.filled = [
            part for one in self.kept for part in _list_named_parts(one, {*self._of_code, *self.kept} - {one})
        ]
        sharing.list_globals({address: one.site for address, one in self._by_id.items()})

    def is_watched(self, container: object) -> bool:
        """Return whether a container belongs to a listed global that is not kept."""
        return id(container) in self._by_id

    def list_stored(self) -> Iterator[tuple[str, Any]]:
        """Yield the containers of the watched globals that runs have stored, each with the global's name."""
        for one in self._watched:
            if self._layout.sharing.has_moves(one.site):
                yield from ((one.name, container) for container in one.containers)

    def find_site(self, constant: Any, is_setup: bool) -> int | None:
        """Return the site of a read-only constant. One that only `setup` uses is a literal, and has none."""
        if listed := self._by_id.get(id(constant)):
            return listed.site
        if is_setup and not self._may_use(constant._holder.rpartition(".")[2]):
            return None
        return self._layout.sharing.add_global(constant._holder)

    def check(self, origin: str | None = None, changed: str = "") -> None:
        """Raise `NeedsPrecision` if a stored global was changed.

        `origin` names one of which the state has a copy that was changed, at the site `changed`.
        """
        if self._layout.sharing.is_paused:  # an audit has put a global in the place of a copy
            return
        stored = [
            one for one in self._watched if self._layout.sharing.has_moves(one.site) or one.name == origin
        ]
        for one in stored:
            if one.snapshot.compare():
                one.snapshot.restore()
                origin, changed = origin or one.name, changed or "it"
        if any(one.name == origin for one in stored):
            raise NeedsPrecision(
                f"a variable shares a container with {origin}, and {changed} is changed in place, which "
                "would change both; store a copy, such as deepcopy(...)",
                Precision(keeps_sharing=True, globals=frozenset(one.name for one in stored)),
            )

    def lend(self) -> Callable[[], None]:
        """Let a run change the kept globals. Return the function that restores them."""
        _lock.acquire()
        snapshot = take_snapshot([part for one in self.kept for part in one.containers])
        constants = [(*one.class_attribute, one.value) for one in self.kept if one.class_attribute]
        originals = [(cls, name, vars(cls)[name]) for cls, name, _ in constants]

        def restore() -> None:
            try:
                snapshot.compare()
                snapshot.restore()
                for original in originals:
                    setattr(*original)
            finally:
                _lock.release()

        for constant in constants:
            setattr(*constant)
        return restore


def copy_constant(value: Any) -> Any:
    """Return a mutable copy of a model's read-only list, dict or set, and any other object as it is.

    The copy stands for the constant: a run has only one, and its changes count as those of a global.
    """
    if not is_constant(value):
        return value
    if (run := current_run()) is None or (layout := run.layout) is None:
        return freeze(value).thaw()
    copies = run.bindings.constants
    if id(value) not in copies:
        packed, site = freeze(value), layout.globals.find_site(value, run.is_setup)
        copy = packed.thaw() if site is None else run.bindings.open_heap(layout).thaw(packed, site)
        copies[id(value)] = value, copy
    return copies[id(value)][1]


def _list_named_parts(kept: Global, others: Iterable[Global]) -> list[Any]:
    """Return the containers of a global that code can reach other than through one of its containers."""
    nested = {id(part) for container in kept.containers for part in list_containers(container)[:-1]}
    nested -= {id(part) for other in others for part in other.containers}
    nested.discard(id(kept.value))  # its own parts may refer back to it
    return [container for container in kept.containers if id(container) not in nested]


def _open_frozendict(value: object) -> object:
    """Return a tuple for a frozendict: the codec finds no containers in that, but a state can share them."""
    return tuple(map(_open_frozendict, value.values())) if isinstance(value, FrozenDict) else value
