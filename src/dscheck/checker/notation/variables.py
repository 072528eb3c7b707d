"""State variables: descriptors that forward reads and writes to the current run of a method (run.py).

The initial value decides the kind of variable, and so how it is split into places:

    var(0)              Variable            one place
    var(counter(0))     CounterVariable     one place, which can be incremented without reading it
    var([])             SequenceVariable    one place; also for a deque
    var(set())          SetVariable         one place for each possible member
    var({})             DictVariable        one place for each key that it has had
    var(each(0))        TableVariable       a variable of another kind for each of a fixed set of keys
    var({"a": 0})       TableVariable

A member or key that is mutable can have no place, and the places do not record the subclass of an assigned
container. In both cases the search starts again, and a `WholeVariable` with one place replaces the variable.

Reading a plain `Variable` returns its value, or the objects that it thaws to. Reading any other returns a
proxy. A direct run bypasses all this: the engine's `VariableBase` gives it built-in objects.

Assignments of containers reach the state only when the method has returned; see held_objects.py.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Hashable, Iterable, Set
from copy import copy, deepcopy
from typing import Any, Final, NamedTuple, NoReturn, cast

from dscheck._engine import Packed, VariableBase, list_containers, list_repeated
from dscheck.checker.notation import real_objects, values
from dscheck.checker.notation.classes import is_record
from dscheck.checker.notation.codec import DICT_CLASSES, is_packed, pack, pack_whole, unpack
from dscheck.checker.notation.counters import Counter, CounterStart
from dscheck.checker.notation.dicts import BorrowedDict, TrackedDict, open_buffer
from dscheck.checker.notation.entries import list_entries
from dscheck.checker.notation.global_objects import copy_constant
from dscheck.checker.notation.held_objects import CHANGED, BorrowedContainer, Target, Write
from dscheck.checker.notation.item_buffer import freeze_items
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.object_graph import walk_state
from dscheck.checker.notation.precision import NeedsPrecision, Precision, label_variable
from dscheck.checker.notation.run import ABSENT, Place, Run, current_run, reject_cached_caller, require_run
from dscheck.checker.notation.sequences import BorrowedSequence, TrackedDeque, TrackedList, TrackedSequence
from dscheck.checker.notation.sets import TrackedSet
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.tables import Each, TrackedTable, reject_nested_table
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article

_INITIAL: Final = "initial value of a variable"


_OF_EVERY_CLASS = frozenset(
    f"__{name}__"
    for name in ("module", "doc", "dict", "weakref", "orig_bases", "firstlineno", "static_attributes")
)
"""The attributes that Python gives a class with an empty body."""


def var[T](initial: T, *, fixed_keys: bool = True) -> T:
    """Declare a state variable of a model or node: ``term: int = var(0)``. It survives crashes.

    Args:
        initial: The initial value: any plain data or object, `each(...)` or `counter(...)`.
        fixed_keys: Whether a `dict` with entries declares a table, which keeps exactly those keys.

    Raises:
        ModelError: The state of a part of the value cannot be read, as with an open file.
    """
    return cast(T, _declare(initial, durable=True, fixed_keys=fixed_keys))


def durable[T](initial: T, *, fixed_keys: bool = True) -> T:
    """Declare a node variable that survives a crash, as if on disk. It takes the arguments of `var`."""
    variable = _declare(initial, durable=True, fixed_keys=fixed_keys)
    variable.is_declared_durable = True
    return cast(T, variable)


def volatile[T](initial: T, *, fixed_keys: bool = True) -> T:
    """Declare a node variable that a crash resets, as if in memory. It takes the arguments of `var`."""
    return cast(T, _declare(initial, durable=False, fixed_keys=fixed_keys))


def unordered[T](variable: T, *, counts_order: bool = False) -> T:
    """Mark a dict variable of a service whose code never observes the order of its keys.

    No precision records that order, and no audit tries others: ``_sockets = unordered(volatile({}))``.
    With `counts_order`, a precision that records all orders records this one too, as a release has done. That
    keeps the counts of states that users have pinned.
    """
    assert isinstance(variable, DictVariable)
    variable.is_unordered, variable.counts_order = True, counts_order
    return variable


def _declare(initial: Any, *, durable: bool, fixed_keys: bool = False) -> Variable:
    initial = _drop_empty_subclass(initial)
    variable, content = _choose_kind(initial, durable=durable, fixed_keys=fixed_keys), _unwrap(initial)
    if not isinstance(getattr(variable, "entries", variable), CounterVariable):
        has_containers = type(pack(content, _INITIAL)) is Packed  # it raises if no state can hold it
        containers = [*list_containers(content), *list_repeated(content)]
        variable.has_shared_initial = len(set(map(id, containers))) < len(containers)
        parts = (part for _, part in walk_state(content) if is_record(part))
        variable.records = tuple(part for part in parts if has_containers or find_singleton(id(part)))
    variable.declared_as = _copy_declared(initial) if variable.records else deepcopy(initial)
    if variable.records:
        variable.declaration = Declaration(initial, fixed_keys, _list_singletons(variable))
    return variable


def _unwrap(initial: Any) -> Any:
    return _unwrap(initial.value) if isinstance(initial, Each) else initial


def _copy_declared(initial: Any) -> Any:
    """Unlike `deepcopy`, this keeps singletons, and copies locks and closures."""
    return Each(_copy_declared(initial.value)) if isinstance(initial, Each) else unpack(pack_whole(initial))


class Declaration(NamedTuple):
    """The arguments of `var`, if the value has records. Its copies depend on which are singletons."""

    initial: Any
    fixed_keys: bool
    singletons: list[bool]


def _list_singletons(variable: Variable) -> list[bool]:
    return [find_singleton(id(record)) is not None for record in variable.records]


def update_declarations(cls: type) -> None:
    """Declare again each variable of a class whose initial value has gained or lost a singleton.

    A run of `setup` calls this, and so learns of the classes and singletons in these values.
    """
    for name, variable in variables_of(cls).items():
        if (declaration := variable.declaration) is None:
            continue
        if declaration.singletons != _list_singletons(variable):
            updated = _declare(
                declaration.initial, durable=variable.durable, fixed_keys=declaration.fixed_keys
            )
            updated.is_declared_durable = variable.is_declared_durable
            updated.__set_name__(owner := next(base for base in cls.__mro__ if name in vars(base)), name)
            setattr(owner, name, variable := updated)
        pack(_unwrap(variable.declared_as), _INITIAL)


def _drop_empty_subclass(initial: Any) -> Any:
    """Return a built-in list or set for an instance of a subclass that only gives it another name."""
    cls = initial.__class__
    is_renamed = cls.__bases__ in ((list,), (set,)) and vars(cls).keys() <= _OF_EVERY_CLASS
    return cls.__base__(initial) if is_renamed else initial


def _choose_kind(initial: Any, *, durable: bool, fixed_keys: bool) -> Variable:
    # The places of a set or dict need immutable members. Otherwise it is one value, as a subclass is.
    if isinstance(initial, set | dict) and not all(map(values.is_value, initial)):
        return Variable(initial, durable)
    if initial.__class__ is set:
        return SetVariable(frozenset(initial), durable)
    if isinstance(initial, Each):
        return TableVariable(_declare(initial.value, durable=durable))
    if fixed_keys and type(initial) is dict and (table := _declare_table(initial, durable)):
        return table
    if initial.__class__ in DICT_CLASSES:
        return DictVariable(initial, durable)
    if isinstance(initial, CounterStart):
        return CounterVariable(initial.value, durable)
    if initial.__class__ in (list, deque) and getattr(initial, "maxlen", None) is None:
        return SequenceVariable(initial, durable)
    return Variable(initial, durable)


def _declare_table(initial: dict[Any, Any], durable: bool) -> Variable | None:
    """Declare a table, if the entries are all sets, all lists, all counters, or all values.

    One `Variable` implements all entries of a table, so they must be of one kind. Otherwise, and for an empty
    dict, the result is None, and the caller declares a `DictVariable`.
    """
    entries = {key: _declare(entry, durable=durable) for key, entry in initial.items()}
    classes = set(map(type, entries.values()))
    if TableVariable in classes:
        reject_nested_table()
    if len(classes) != 1 or DictVariable in classes:
        return None
    return TableVariable(next(iter(entries.values())), entries)


class Variable(VariableBase):
    """A variable with one place, which can hold any value. Subclasses split containers into more places.

    One descriptor serves all nodes of a class, so its methods take the `owner`. If it implements the entries
    of a table, they also take the `key`.

    A snapshot of a node has its values in instance attributes, over which a descriptor with `__set__` would
    take precedence. So this one has none, and the `__setattr__` of models and nodes calls `set` instead.
    """

    holds_value = True
    """Whether reading it returns the value at its place, instead of a proxy."""
    is_declared_durable = False
    """Whether it was declared with `durable` instead of `var`, which suggests that nodes should crash."""
    is_unordered = False
    """Whether it was marked with `unordered`."""
    counts_order = False
    """The argument of `unordered`."""
    is_hidden = False
    """Whether it is that of a process, which only a layout lists."""
    empty: dict[Any, Any] | None = None
    """For a dict: an empty dict of its class."""
    declared_as: Any = None
    """The argument of `var`."""
    records: tuple[Any, ...] = ()
    """The mutable records and objects in that argument, and not their copies."""
    declaration: Declaration | None = None
    has_shared_initial = False
    """Whether a container occurs twice in that. `initial` has two copies, so `reset` must supply it."""

    def __init__(self, initial: Any, durable: bool) -> None:
        self.initial = pack(initial, _INITIAL)
        self.durable = durable
        self.name = ""

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name

    def get(self, owner: Any, key: Hashable = None) -> Any:
        layout = owner.layout
        place = layout.place(owner, self.name, key)
        run = require_run(place)
        if layout.links is not None:
            real_objects.load_links(run, layout)
        held = run.bindings.values
        if held and place in held:
            return held[place]
        if type(value := run.read(place)) is Packed:
            value = held[place] = run.thaw(value, place)
        return value

    def set(self, owner: Any, value: Any, key: Hashable = None) -> None:
        layout = owner.layout
        place = layout.place(owner, self.name, key)
        run = require_run(place)
        if layout.links is not None:
            real_objects.load_links(run, layout)
        if layout.referenced and place in layout.referenced and not run.is_setup:
            raise NeedsPrecision(
                f"a process may hold the former object of {place}", Precision(keeps_sharing=True)
            )
        stored = value
        if type(value) not in (bool, int, str) and (run.has_copies or not run.is_value(place, value)):
            stored = run.pack(value := copy_constant(value), place)
        run.write(place, stored)
        held = run.bindings.values
        if type(stored) is Packed:  # the method may still change it, so the commit writes it again
            held[place], run.bindings.changes[layout] = value, CHANGED
        elif held and held.pop(place, None) is not None:
            run.bindings.changes[layout] = CHANGED

    def reset(self, owner: Any) -> None:
        self.set(owner, _copy_declared(self.declared_as) if self.records else deepcopy(self.declared_as))

    def coerce(self, owner: Any, value: Any, key: Hashable = None) -> Any:
        pack(value, owner.layout.place(owner, self.name, key))
        return value

    def present(self, owner: Any, value: Any, key: Hashable = None) -> Any:
        """Return the result of reading an entry of a table to which a dict with this `value` was assigned."""
        return value

    def initial_at(self, place: Place) -> Any:
        return self.initial

    def allow_none(self) -> Variable:
        """Return a variable with the same declaration that can also hold None."""
        if self.holds_value or isinstance(self.declared_as, Each | CounterStart):
            return self
        return self._copy_declaration(Variable(self.declared_as, self.durable))

    def as_whole(self) -> Variable:
        """Return a variable with the same declaration that stores its container as one value."""
        return self._copy_declaration(WholeVariable(self.declared_as, self.durable))

    def _copy_declaration(self, other: Variable) -> Variable:
        for name in (
            "name",
            "is_declared_durable",
            "declared_as",
            "has_shared_initial",
            "records",
            "declaration",
        ):
            setattr(other, name, getattr(self, name))
        return other


class WholeVariable(Variable):
    """Replaces a set, list or dict variable in `Precision.whole`, in the layouts of that precision."""

    def set(self, owner: Any, value: Any, key: Hashable = None) -> None:
        super().set(owner, self.check_class(owner, value, key), key)

    def check_class(self, owner: Any, value: Any, key: Hashable = None) -> Any:
        """Return the object that it holds after an assignment, which must be of the declared class."""
        cls = self.declared_as.__class__
        if isinstance(value, cls):
            return _drop_empty_subclass(value)
        if cls is set and isinstance(value, Set):
            return {*value}
        raise ModelError(
            f"{owner.layout.place(owner, self.name, key)} is declared as {with_article(cls.__name__)}, and "
            f"cannot become {values.format_value(value)}; write {cls.__name__}(...), or to allow None, "
            "annotate it with `| None`"
        )


def require_whole(owner: Any, name: str, reason: str) -> NoReturn:
    raise NeedsPrecision(
        f"{owner}.{name} must be stored as one value, because {reason}; annotate it with `| None`",
        Precision(whole=frozenset([label_variable(owner, name)])),
    )


class ObjectVariable(Variable, ABC):
    """A variable that holds a container or counter.

    Assigning it only binds it to another object for the rest of the run. The content is written to the state
    when the method has returned.
    """

    holds_value = False
    holds_counters = False

    def get(self, owner: Any, key: Hashable = None) -> Any:
        if owner.layout.precision.whole and (whole := self._find_whole(owner)) is not self:
            return whole.get(owner)
        run = current_run()
        if run is None:
            return self.make_tracked(owner, key)
        if run.cached:
            reject_cached_caller(run.cached, self._target(owner, key))
        if key is None and self._is_real(run, owner):
            real, target = run.bindings.real, self._target(owner, None)
            if target not in real and run.bindings.find(target) is None:
                real[target] = real_objects.load(run, target, self.make_tracked(owner))
            if target in real:  # otherwise it was assigned the proxy of another variable
                return real[target]
        # A shortcut for a target that is already bound. The plain tuple equals its `Target`, and is faster to
        # build. Otherwise the last line binds the target to a new proxy, if it has none.
        if key is None and (held := run.bindings.find((owner, self, None, None))) is not None:
            return held
        return run.bindings.get(self._target(owner, key), lambda: self.make_tracked(owner, key))

    def set(self, owner: Any, value: Any, key: Hashable = None) -> None:
        if owner.layout.precision.whole and (whole := self._find_whole(owner)) is not self:
            whole.set(owner, value)
            return
        target = self._target(owner, key)
        run, held = require_run(target), self.coerce(owner, value, key)
        run.check_assignment(target)
        if key is None and self._is_real(run, owner):
            real_objects.assign(run, target, held)
        else:
            run.bindings.set(target, held)

    def _find_whole(self, owner: Any) -> Variable:
        is_declared = self is getattr(type(owner), self.name)  # and not a table's entries, or a replacement
        return cast(Variable, owner.layout.variable(owner, self.name)) if is_declared else self

    def _is_real(self, run: Run, owner: Any) -> bool:
        """Return whether a run gets a built-in container from it. If so, load the shared ones first."""
        if self.holds_counters or run.needs_proxies(owner.layout):
            return False
        if owner.layout.has_real_object(owner, self.name) or run.bindings.merge is not None:
            real_objects.load_links(run, owner.layout)
            return True
        return False

    def is_buffered(self, owner: Any, key: Hashable) -> bool:
        return False

    def coerce(self, owner: Any, value: Any, key: Hashable = None) -> Any:
        cls = self.declared_as.__class__
        is_subclass = value.__class__ is not cls and isinstance(value, cls)
        if is_subclass and _drop_empty_subclass(value) is value and is_packed(value):
            require_whole(owner, self.name, f"it is assigned {with_article(value.__class__.__name__)}")
        return self.make_tracked(owner, key).replaced_by(value)

    def wrap_for_write(self, owner: Any, container: Any) -> Any:
        return self.coerce(owner, container)

    def parts(self, owner: Any, held: Any) -> Iterable[tuple[Target, Any]]:
        return ()

    def _target(self, owner: Any, key: Hashable) -> Target:
        return Target(owner, self, key, None if key is None else values.key(key))

    @abstractmethod
    def make_tracked(self, owner: Any, key: Hashable = None) -> Any:
        """Return a tracked object that is backed by the variable's places."""

    @abstractmethod
    def prepare_write(self, owner: Any, held: Any, key: Hashable = None) -> Write:
        """Read the final content of `held`, and return a function that writes it."""


class SetVariable(ObjectVariable):
    def make_tracked(self, owner: Any, key: Hashable = None) -> TrackedSet:
        return TrackedSet(owner.layout.collection(owner, self.name, key))

    def prepare_write(self, owner: Any, held: TrackedSet, key: Hashable = None) -> Write:
        members = values.in_order(held)
        return lambda: self.make_tracked(owner, key).fill(members)

    def initial_at(self, place: Place) -> bool:
        return values.key(place.key) in map(values.key, self.initial)


class DictVariable(ObjectVariable):
    def __init__(self, initial: dict[Any, Any], durable: bool) -> None:
        super().__init__((), durable)
        self.initial = unpack(pack(initial, _INITIAL))
        self.empty = self.initial.copy()
        self.empty.clear()
        self._entries = list_entries(self.initial)

    def is_buffered(self, owner: Any, key: Hashable) -> bool:
        return True

    def get(self, owner: Any, key: Hashable = None) -> Any:
        held = super().get(owner, key)
        # After `s.locks = d`, reading the variable gives `d` itself, and not its wrapper.
        return held.container if isinstance(held, BorrowedDict) else held

    def make_tracked(self, owner: Any, key: Hashable = None) -> TrackedDict:
        return TrackedDict(owner.layout.collection(owner, self.name, key))

    def prepare_write(self, owner: Any, held: TrackedDict | BorrowedDict, key: Hashable = None) -> Write:
        collection = owner.layout.collection(owner, self.name, key)
        # The run keeps its changes to the variable's own dict in a buffer. If the variable still holds that
        # dict, only these changes are written. If it was assigned another, that content replaces all entries.
        is_own = isinstance(held, TrackedDict) and held._collection is collection
        assigned = None if is_own else held.to_builtin()
        return open_buffer(collection).prepare_write(assigned)

    def initial_at(self, place: Place) -> Any:
        assert place.within is not None
        entry = self._entries.get(place.key, ABSENT)
        return entry if place.within.has_positions else entry and entry[:1]


class TableVariable(ObjectVariable):
    def __init__(self, entries: Variable, declared: dict[Any, Variable] | None = None) -> None:
        super().__init__((), entries.durable)
        self.initial, self.holds_counters = entries.initial, isinstance(entries, CounterVariable)
        self.entries = entries
        """The variable that implements all entries."""
        self.declared = declared or {}
        """The declaration of each entry, if the initial values were listed by key."""

    def __set_name__(self, owner: type, name: str) -> None:
        super().__set_name__(owner, name)
        self.entries.name = name

    def initial_at(self, place: Place) -> Any:
        table_key = (place.within or place).key  # the key of a place within a set is the member
        return self.entry(table_key).initial_at(place)

    def as_whole(self) -> Variable:
        declared = {key: entry.as_whole() for key, entry in self.declared.items()}
        return self._copy_declaration(TableVariable(self.entries.as_whole(), declared))

    def coerce(self, owner: Any, value: Any, key: Hashable = None) -> TrackedTable:
        return self.make_tracked(owner).replaced_by(value)

    def wrap_for_write(self, owner: Any, container: Any) -> TrackedTable:
        if self.is_hidden:  # only processes assign its entries, and checking them would pack every frame
            return TrackedTable(owner, self.name, self.entries, BorrowedContainer(container))
        return self.coerce(owner, container)

    def entry(self, key: Hashable) -> Variable:
        return self.declared.get(key, self.entries)

    def make_tracked(self, owner: Any, key: Hashable = None) -> TrackedTable:
        return TrackedTable(owner, self.name, self.entries)

    def parts(self, owner: Any, held: TrackedTable) -> Iterable[tuple[Target, Any]]:
        if isinstance(self.entries, ObjectVariable):
            for key, value in held.items():
                yield self.entries._target(owner, key), self.entries.coerce(owner, value, key)

    def prepare_write(self, owner: Any, held: TrackedTable, key: Hashable = None) -> Write:
        run, layout = require_run(self.name), owner.layout
        entries = dict(held)
        places = [layout.place(owner, self.name, name) for name in entries]
        frozen = {}
        if self.entries.holds_value:  # otherwise each entry is written separately
            frozen = {
                place: run.freeze(value, place) for place, value in zip(places, entries.values(), strict=True)
            }

        def write() -> None:
            for place, value in frozen.items():
                run.write(place, value)
            order = tuple(place.key for place in places)
            if place_of_order := layout.table_orders.get((owner, self.name)):
                run.write(place_of_order, order)
            elif order != layout.keys(owner, self.name):
                run.note_reordered(layout.whole_place(self._target(owner, None)))

        return write


class CounterVariable(ObjectVariable):
    holds_counters = True

    def get(self, owner: Any, key: Hashable = None) -> Any:
        return copy(super().get(owner, key))  # each reader gets a copy, since `add` mutates it

    def present(self, owner: Any, value: Any, key: Hashable = None) -> Counter:
        return self.make_tracked(owner, key).replaced_by(value)

    def make_tracked(self, owner: Any, key: Hashable = None) -> Counter:
        place = owner.layout.place(owner, self.name, key)
        return Counter(place, place, 0)

    def prepare_write(self, owner: Any, held: Counter, key: Hashable = None) -> Write:
        return held.prepare_write()


class SequenceVariable(ObjectVariable):
    def __init__(self, initial: list[Any] | deque[Any], durable: bool) -> None:
        super().__init__((), durable)
        self.initial = Items(tuple(pack(item, _INITIAL) for item in initial))
        self._tracked = TrackedDeque if isinstance(initial, deque) else TrackedList

    def get(self, owner: Any, key: Hashable = None) -> Any:
        held = super().get(owner, key)
        return held.container if isinstance(held, BorrowedSequence) else held

    def is_buffered(self, owner: Any, key: Hashable) -> bool:
        place = owner.layout.place(owner, self.name, key)
        return place in require_run(place).bindings.buffers

    def make_tracked(self, owner: Any, key: Hashable = None) -> TrackedSequence:
        return self._tracked(owner.layout.place(owner, self.name, key))

    def prepare_write(
        self, owner: Any, held: TrackedSequence | BorrowedSequence, key: Hashable = None
    ) -> Write:
        place = owner.layout.place(owner, self.name, key)
        run = require_run(place)
        if isinstance(held, TrackedSequence) and held._place is place:
            return held.open().prepare_write()
        items = freeze_items(run, place, held.to_builtin())
        return lambda: run.write(place, items)


def variables_of(cls: type) -> dict[str, Variable]:
    """Return the variables of a class by name, inherited first. A subclass may redeclare or hide one."""
    names = [name for _, name, value in list_members(cls) if isinstance(value, Variable)]
    members = {name: getattr(cls, name) for name in names}
    return {
        name: value for name, value in members.items() if isinstance(value, Variable) and not value.is_hidden
    }
