"""Describes a model's variables and slots to the engine's `DirectState`, which runs methods on them.

The engine thaws a cell into built-in objects when a method reads it, and turns what the method leaves in it
into writes of state slots (engine/bindings/src/direct/). It calls back for what it has not seen before: a
value, a member of a set or dict, or an assigned object of another class.
"""

from bisect import bisect
from collections.abc import Callable, Hashable, Mapping
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from dscheck._engine import DirectState
from dscheck.checker.notation.codec import SortedSet, copy_value
from dscheck.checker.notation.held_objects import Target
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.precision import label_variable
from dscheck.checker.notation.run import Collection, Disabled, Place, name_holder
from dscheck.checker.notation.sets import BorrowedSet, TrackedSet
from dscheck.checker.notation.shapes import Part, ResizableShape
from dscheck.checker.notation.values import check_value, key, order
from dscheck.checker.notation.variables import (
    DictVariable,
    ObjectVariable,
    SequenceVariable,
    SetVariable,
    TableVariable,
    Variable,
    WholeVariable,
)
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.common.errors import ControlFlow

if TYPE_CHECKING:
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.slot import Slot


class Unsupported(ControlFlow):
    """The method does something that only a tracked run can perform or report."""


class Cell:
    """A variable or an entry of a table. The engine reads the public attributes, and calls the methods."""

    def __init__(self, cells: Cells, owner: Any, variable: Variable, table_key: Hashable = None) -> None:
        layout, self._cells = owner.layout, cells
        self._owner, self._variable = owner, variable
        self.holder: Place | Collection
        self.entries: list[tuple[Any, int]] = []
        """The keys of a table, with the numbers of their cells."""
        self.empty: Any = None
        """An empty container of its class."""
        self.universe: tuple[Any, ...] | None = None
        self.has_positions = False
        self.sort_keys: list[Any] = []
        """For the members of a set or dict that have slots, in order."""
        if isinstance(variable, TableVariable):
            self.form, self.empty, self.holder = "table", {}, layout.whole_place(Target(owner, variable))
            names = layout.keys(owner, variable.name)
            self.entries = [(name, cells.add(owner, variable.entries, name)) for name in names]
            if len(set(names)) < len(names):  # a dict would merge 1 and True
                raise Unsupported
        elif isinstance(variable, SetVariable | DictVariable):
            self.holder = collection = layout.collection(owner, variable.name, table_key)
            self.form, self.empty = (
                ("set", SortedSet()) if collection.empty is None else ("dict", collection.empty)
            )
            self.universe, self.has_positions = collection.universe, collection.has_positions
            if self.universe and len(set(self.universe)) < len(self.universe):
                raise Unsupported
        else:
            self.form, self.holder = "value", layout.place(owner, variable.name, table_key)
            if isinstance(variable, SequenceVariable):
                self.form, self.empty = "sequence", variable.make_tracked(owner, table_key).builtin_class()
        self.site = layout.find_site(self.holder)
        self.keeps_order = layout.precision.keeps_order(name_holder(self.holder))

    def convert(self, value: Any) -> Any:
        """Return the built-in container that the variable holds after `value` is assigned to it."""
        if isinstance(value, TrackedSet):  # from `wrap_set`
            return value
        if self.form != "table":
            return self._variable.coerce(self._owner, value).builtin.container
        assert isinstance(self._variable, TableVariable)
        return self._variable.make_tracked(self._owner).to_dict(value)

    def wrap_set(self, members: set[Any]) -> TrackedSet:
        """Return a proxy for an assigned set, which iterates in canonical order."""
        assert isinstance(self.holder, Collection)
        if self._owner.layout.shuns_proxies(self._variable.name):
            raise Unsupported
        return TrackedSet(self.holder, BorrowedSet(members))

    def list_entries(self, table: Mapping[Any, Any]) -> list[Any]:
        """Return the values of a dict that has the keys of this table in another order."""
        if len(table) != len(self.entries) or self.keeps_order:
            raise Unsupported
        values = [table[name] for name, _ in self.entries]
        self._cells.encoding.key_orders.reordered_tables.add(name_holder(self.holder))
        return values

    def allocate(self, members: list[tuple[int, Any]]) -> None:
        self._cells.allocate(members)

    def rank(self, member: Any) -> int:
        """Add a member of the set or dict, and return its position among those so far."""
        assert isinstance(self.holder, Collection)
        listed = self.holder.universe or self.holder.declared_keys
        sort_key = (0, listed.index(member)) if member in listed else (1, order(member))
        self.sort_keys.insert(position := bisect(self.sort_keys, sort_key), sort_key)
        return position


class SplitSlot:
    """Joins and splits the value of a place for runs in CPython. The engine calls the methods."""

    def __init__(self, cells: Cells, place: Place) -> None:
        self._cells, self._place, self._split = cells, place, cells.encoding.slots.splits[place]
        _, *self._slots = cells.encoding.slots.list_slots(place)
        self._span = slice(self._slots[0].number, self._slots[-1].number + 1)
        self._codes: list[tuple[int, ...]] = []
        """For each result of `intern`: the value codes of the parts."""
        self._joined: dict[tuple[int, ...], Any] = {}

    def limit_joins(self, limit: int) -> None:
        """Raise CannotSplit if it has a resizable list, and has joined more than this many values."""
        if len(self._joined) > limit:
            for shape in self._split.shape.walk():
                if isinstance(shape, ResizableShape):
                    shape.give_up()

    def join(self) -> Any:
        if (codes := tuple(self._cells.numbers[self._span])) not in self._joined:
            self._joined[codes] = self._cells.encoding.slots.value(self._place, self._cells.numbers)
        return self._joined[codes]

    def intern(self, value: Any, _item_keys: object) -> int:
        whole = Items(value) if type(self._split.marker) is Items else value
        _, *stored = self._cells.encoding.list_stored(self._place, whole)
        self._codes.append(tuple(map(self._cells.intern, self._slots, (one for _, one in stored))))
        return len(self._codes) - 1

    def list_writes(self, number: int) -> list[tuple[int, int]]:
        codes = enumerate(self._codes[number], self._span.start)
        return [(slot, code) for slot, code in codes if code != self._cells.numbers[slot]]


def _decline_assignment(_value: Any) -> None:
    raise Unsupported


def _assign_whole(write: Callable[[Any], None], owner: Any, variable: WholeVariable, value: Any) -> None:
    write(variable.check_class(owner, value))


class Cells:
    def __init__(self, encoding: Encoding, outcomes: Encoding, merges_items: bool) -> None:
        """The rules of `outcomes` number the effects. `merges_items` lets equal items become one object."""
        self.encoding, layout = encoding, encoding.layout
        self.numbers: list[int] = []
        """The current state: the value code of each connected slot. The engine keeps it up to date."""
        self.state = DirectState(
            outcomes.rules,
            self.numbers,
            layout.sharing,
            key,
            encoding.key_orders.represent,
            Disabled,
            merges_items,
        )
        self.writers: dict[Any, dict[str, Any]] = {}
        """For the model and each node: the function that assigns each variable."""
        self.plain_cells: dict[tuple[Any, str], int] = {}
        """By owner and name: the cells of the variables whose assignments only the engine checks."""
        self.slots: list[Slot] = []
        """The slots that the engine has been given."""
        self.split_slots: list[SplitSlot] = []
        self._cells: list[Cell] = []
        self._by_holder: dict[Place | Collection, int] = {}
        self._grown: set[Slot] = set()
        """The slots that may have values that the engine does not know of yet."""
        for owner in (layout.model, *layout.nodes):
            self.writers[owner] = {}
            for name, declared in layout.list_variables(owner).items():
                variable = layout.variable(owner, name)
                # A counter is no `int`, and the table with a stored order has a further place.
                if (owner, name) in layout.table_orders:
                    raise Unsupported
                is_exact = label_variable(owner, name) in layout.precision.exact
                if not (is_exact or (isinstance(variable, ObjectVariable) and variable.holds_counters)):
                    self.state.add_variable(owner, declared, number := self.add(owner, variable))
                    assign = self.state.assign if encoding is outcomes else self._assign_abstract
                    self.writers[owner][name] = write = partial(assign, number)
                    if isinstance(variable, WholeVariable):
                        self.writers[owner][name] = partial(_assign_whole, write, owner, variable)
                    elif self._cells[number].holder in layout.referenced:
                        self.writers[owner][name] = _decline_assignment
                    else:
                        self.plain_cells[owner, name] = number
        self.add_new_slots()

    def _assign_abstract(self, cell: int, value: Any) -> None:
        """Assign a variable in a refinement mapping, which does not make it share a global."""
        is_global = self.encoding.layout.globals.is_watched(value)
        self.state.assign(cell, copy_value(value) if is_global else value)

    def add(self, owner: Any, variable: Variable, table_key: Hashable = None) -> int:
        cell = Cell(self, owner, variable, table_key)
        self._cells.append(cell)
        self._by_holder[cell.holder] = number = self.state.add_cell(cell)
        return number

    @property
    def count(self) -> int:
        return len(self._cells)

    def find_cell(self, place: Place) -> int | None:
        return self._by_holder.get(place)

    def add_new_slots(self) -> None:
        if self.encoding.rules.slot_count() == len(self.numbers):
            return
        for slot in self.encoding.slots.all(len(self.numbers)):
            place, member = slot.place, None
            whole = place.whole if isinstance(place, Part) else place
            number = self._by_holder.get(whole.within or whole)
            if number is not None and place.within is not None:
                member = place.key, self._cells[number].rank(place.key)
            split = SplitSlot(self, place) if place in self.encoding.slots.splits else None
            intern = split.intern if split else partial(self.intern, slot)
            self.state.add_slot(slot.values, intern, number, member, split, whole is not place)
            self.slots.append(slot)
            if split:
                self.split_slots.append(split)

    def allocate(self, members: list[tuple[int, Any]]) -> None:
        """Give slots to new members, each with the number of its cell, in the order of a tracked run."""
        run, layout = TrackedRun(self.encoding, observe_state(self.numbers)), self.encoding.layout
        for number, member in members:
            collection = self._cells[number].holder
            assert isinstance(collection, Collection)
            check_value(member, collection)
            if not layout.can_hold(collection, member):
                raise Unsupported
            place = layout.member_place(collection, member)
            if self.encoding.slots.has(place):  # the member equals one of another type, as True equals 1
                raise Unsupported
            run.write(place, True if collection.empty is None else collection.absent)
        run.effects()
        self.add_new_slots()

    def intern(self, slot: Slot, value: Any, item_keys: tuple[Hashable, ...] | None = None) -> int:
        """Return the number of a stored value that may be new. A tuple may come with its items' keys."""
        self._grown.add(slot)
        if item_keys is None:
            return slot.number_directly(value, key(value))
        if type(slot.values[0]) is Items:
            value = Items(value)
        cls: type = type(value)
        return slot.number_directly(value, (cls, item_keys))

    def report_new_values(self) -> None:
        for slot in sorted(self._grown, key=attrgetter("number")):
            slot.grow()
        self._grown.clear()
