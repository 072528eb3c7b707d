"""The interface between a running method of a model and the state.

A `Run` is one execution of one method in one state. The notation never accesses a state directly, but calls
the current run, which `running` sets:

    s.term                 run.read(place)
    s.term = 2             run.write(place, 2)
    peer in s.votes        run.contains(collection, peer)
    s.log.append(x)        run.operate(place, name, function)      changes a value without reading it
    len(s.log)             run.view(place, name, function)         reads only a function of a value

`setup`, `follow` and the tests have their own subclasses of `Run`, besides those of a search.
"""

import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass
from types import FrameType, MappingProxyType
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Heap, InvalidValue, Packed, Sharing, take_encountered
from dscheck.checker.notation.adapters import outer_exception
from dscheck.checker.notation.codec import SPLIT, copy_value, pack
from dscheck.checker.notation.held_objects import Bindings, Target
from dscheck.checker.notation.introspection import Ranked
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.key_order import current_variation
from dscheck.checker.notation.precision import (
    HolderName,
    NeedsPrecision,
    Precision,
    label_message_class,
    label_variable,
)
from dscheck.checker.notation.stand_ins import create_sets, current_replacement, may_replace_sets
from dscheck.checker.notation.values import SCALARS, format_value, in_order, is_value
from dscheck.common.errors import ControlFlow, HiddenState, ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.key_order import KeyOrders
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.notation.parts import PartBuffer
    from dscheck.checker.notation.shapes import Split


ABSENT: Final = 0
"""The value at the place of a key that a dict lacks. A present key has a tuple with its value there."""


class Disabled(ControlFlow):
    """The step is not enabled in this state."""


@dataclass(frozen=True, slots=True, eq=False)
class Collection:
    """Identifies a tracked set or dict. Its members are tested, counted or listed, never read as a whole."""

    owner: Model | Node
    name: str
    universe: tuple[Any, ...] | None
    """Every possible member in canonical order; None for an open set, which can hold any value."""
    key: Hashable = None
    """Its key if it is itself an entry of a table, as `s2` in `s1.acks[s2]`; otherwise None."""
    empty: dict[Any, Any] | None = None
    """None for a set. For a dict, whose members are its keys: an empty dict of its class, for copying."""
    has_positions: bool = False
    """Whether it is a dict whose entries record the order of its keys."""
    declared_keys: tuple[Any, ...] = ()
    """The keys of a dict's initial value."""
    is_unordered: bool = False
    """Whether it is a dict whose order of keys is declared not to matter."""

    @property
    def loses_order(self) -> bool:
        """Whether it is a dict whose order of keys may matter, although states do not record it."""
        return self.empty is not None and not (self.has_positions or self.is_unordered)

    def sort(self, members: Iterable[Any]) -> list[Any]:
        """Return some keys in the order that stands for all: the declared ones, and then the others."""
        present = set(members)
        declared = [name for name in self.declared_keys if name in present]
        return declared + in_order(present.difference(declared))

    @property
    def absent(self) -> Hashable:
        """The value at the place of an element that is not a member."""
        return False if self.empty is None else ABSENT

    def __str__(self) -> str:
        return _format_name(self, self.key)


@dataclass(frozen=True, slots=True, eq=False)
class Place:
    """The smallest unit of state: a variable, an entry of a table or dict, or an element's membership.

    A model has one object for each place, so places are compared by identity.
    """

    owner: Model | Node
    name: str
    key: Hashable = None
    """The entry's key or the set's element; None for a plain variable."""
    within: Collection | None = None
    """The set or dict, if this place is that of its possible member `key`."""

    def __str__(self) -> str:
        """Format it as in traces: ``s1.term``, ``s1.next[s2]``, ``s1.votes has s2``."""
        if self.within is None:
            return _format_name(self, self.key)
        if self.within.empty is not None:
            return f"{self.within}[{format_value(self.key)}]"
        return f"{self.within} has {format_value(self.key)}"

    @property
    def variable(self) -> str:
        """The name of its variable: ``s1.next``, ``s1.votes``."""
        return _format_name(self, None)


def _format_name(target: Place | Collection, key: Hashable) -> str:
    name = f"{target.owner}.{target.name}" if isinstance(target.owner, Ranked) else target.name
    return name if key is None else f"{name}[{format_value(key)}]"


def _find_place(holder: Place | Collection, child: Hashable) -> Place:
    return holder if isinstance(holder, Place) else holder.owner.layout.member_place(holder, child)


def name_holder(holder: Place | Collection | Target | type) -> HolderName:
    """Return the name of a message class, or that of a variable with its class: ``Server.log``."""
    if isinstance(holder, type):
        return HolderName(holder.__name__)
    return HolderName(f"{type(holder.owner).__name__}.{holder.name}")


class Loop(ABC):
    """A comprehension or `for` in the model's code that starts with a condition.

    In ``[m for m in self.sent if m.term == 2]``, a member with another term cannot affect the result. The
    loop skips it, so that the run does not observe whether it is present.
    """

    @abstractmethod
    def members(self, collection: Collection) -> Iterator[Any]:
        """Like `Run.members`, but it may omit members that the loop's condition rejects."""

    @abstractmethod
    def messages(self, message_filter: MessageFilter) -> Iterator[Message]:
        """Like `Run.list_in_flight`, but it may omit messages that the loop's condition rejects."""

    @abstractmethod
    def select(self, collection: Collection, *, is_over_items: bool) -> Collection:
        """Return a part of a collection that has all members, or keys of items, which the loop may need."""

    @abstractmethod
    def skips_entry(self, place: Place, has_key: bool, is_value: bool) -> bool:
        """Return whether the loop's condition rejects the entry of a table at `place`.

        `has_key` means that the loop iterates over (key, value) items, so that the key can be tested.
        `is_value` means that `place` holds the entry's whole value, so that the value can be tested too.
        """


class Run(ABC):
    """One execution of a model method, with the operations that it can perform on the state.

    Other modules of the notation also leave notes on the run, which the checker reads when it has ended.
    """

    bindings: Bindings
    """The objects that variables hold in this run. `running` writes them to the state when the method has
    returned."""

    layout: Layout | None = None
    """The layout of the model whose state the run reads; None if it reads none, or is a direct run."""

    is_setup = False
    """Whether it is a run of `setup`, in which decorators may still mark methods of the model."""

    follows_identity = False
    """Whether a value must be written even if it equals the former one, since it may have other objects."""

    is_earlier = False
    """Whether it reads the state before a step, for `before(...)`."""

    cached: Mapping[int, str] | None = None
    """Descriptions of the model's functions with `@cache` or the like, by the id of their code object.

    They must not read variables, since they would reuse one state's result in other states.
    """

    has_copies = False
    """Whether the method has copied a node; see copies.py."""

    stored_copies: frozenset[str] = frozenset()
    """The variables and message classes in which the method has stored a copy of a node, for a doubt."""

    codec_calls = 0
    """How often it has thawed or frozen a value with containers."""
    resolved_copies = 0
    """How often the codec has replaced a copy of a node by the node."""
    key_orders: KeyOrders | None = None
    """The search's record of the orders of keys. If it is None, every dict keeps its order."""
    has_met_order = False
    """Whether the method has got a dict whose order the state may have lost."""

    splits: Mapping[Place, Split] = MappingProxyType({})
    chooses_members = False
    """Whether it is narrowed (rules/members/). Its loops over dicts then have filters too."""
    has_chosen_member = False
    """Whether it has made a member choice, even that of no member, or has filtered a dict."""
    needs_all_members = False
    """Whether it has found that it must not be narrowed."""
    has_part_proxies = False
    """Whether the method gets proxies for split values, instead of the joined ones."""

    def open_parts(self, place: Place) -> PartBuffer:
        """Return the buffer of a place in `splits`."""
        raise NotImplementedError

    def note_copy(self) -> None:
        self.has_copies = True

    def is_read_only(self, layout: Layout) -> bool:
        return False

    def needs_proxies(self, layout: Layout) -> bool:
        """Return whether the run gets proxies from this model, even if that has real objects."""
        return False

    def check_assignment(self, target: Target) -> None:  # noqa: B027 - most runs accept any
        """Raise ModelError if the run must not bind another container or counter to this variable."""

    def is_value(self, place: Place, value: Any) -> bool:
        """Return whether an object is a valid immutable value, which can be written without conversion."""
        return is_value(value)

    # -- containers. `child` is the key or index of an entry or item; it is `...` for the holder's own object.

    def thaw(self, value: Any, holder: Place | Collection, child: Hashable = ...) -> Any:
        """Return the object for a value of the state."""
        if type(value) is not Packed:
            return value
        if value == SPLIT:
            return self.open_parts(_find_place(holder, child)).thaw()
        return self.thaw_at(value, holder, (holder, child), holder.owner.layout.find_site(holder, child))

    def thaw_at(self, packed: Packed, holder: Place | Collection, where: Hashable, site: int) -> Any:
        """`where` distinguishes it from the other values that the run thaws."""
        layout = holder.owner.layout
        packed, targets = self.vary(packed, where, holder)
        self.codec_calls += 1
        if may_replace_sets(layout):
            targets |= create_sets(packed, layout, label_variable(holder.owner, holder.name))
        return self.bindings.open_heap(layout).thaw(packed, site, targets or None)

    def thaw_message(self, packed: Packed, message: Message) -> Any:
        """Return a copy of a sealed message, whose value is `packed`."""
        packed, _ = self.vary(packed, packed, type(message))
        merge = (
            self.bindings.merge if (variation := current_variation.get()) and variation.candidates else None
        )
        if self.layout is None or not (merge or may_replace_sets(self.layout)):
            return packed.thaw()
        sharing = Sharing()  # the copy is no part of the state
        sets = create_sets(packed, self.layout, label_message_class(type(message)))
        return Heap(sharing, merge).thaw(packed, sharing.root(""), sets)

    def thaw_entries(self, entries: dict[Any, Any], holder: Collection) -> None:
        """Like `thaw`, for each value of a dict, in place."""
        if Packed not in map(type, entries.values()):
            return
        layout = holder.owner.layout
        if self.find_key_orders(holder) is None and not (may_replace_sets(layout) or self.splits):
            heap, site = self.bindings.open_heap(layout), layout.find_site(holder)
            self.codec_calls += heap.thaw_entries(entries, site)
            return
        for name, value in entries.items():
            entries[name] = self.thaw(value, holder, name)

    def adopt(self, container: Any, holder: Place | Collection | Target, child: Hashable = ...) -> None:
        """Note that a new built-in container stands for that of a variable or entry."""
        layout = holder.owner.layout
        self.bindings.open_heap(layout).adopt(container, layout.find_site(holder, child))

    def hold(self, container: Any, holder: Target) -> None:
        """Note that the next state has a container or proxy in this variable."""
        layout = holder.owner.layout
        self.bindings.adopt_proxies()
        self.bindings.open_heap(layout).hold(container, layout.find_site(holder))

    def freeze(
        self, held: Any, holder: Place | Collection, child: Hashable = ..., context: object = None
    ) -> Any:
        """Return the value that the next state has for an object. An error names `context`, or the holder."""
        if type(held) in SCALARS:
            return held
        if self.splits and (place := _find_place(holder, child)) in self.splits:
            buffer = self.bindings.buffers.get(place)
            if buffer is not None and buffer.object is held:
                buffer.prepare_write()()
                return SPLIT
        value = self.pack(held, holder, context)  # this reads the proxies in it, which the heap cannot do
        if type(value) is not Packed:
            return value
        layout = holder.owner.layout
        self.bindings.adopt_proxies()
        self.codec_calls += 1
        self.bindings.open_heap(layout).freeze(held, layout.find_site(holder, child))
        return self.represent(value, holder)

    def pack(self, held: Any, holder: Place | Collection | type, context: object = None) -> Any:
        """Return a frozen copy of an object, which is to be stored in a variable or a class of messages."""
        resolved = self.resolved_copies
        value = pack(held, context or holder, keeps_sharing=isinstance(holder, type))
        if self.resolved_copies > resolved:
            self.stored_copies |= {name_holder(holder)}
        return value

    def snapshot(self, option: Any) -> Any:
        """Return a chosen option as it is now, for traces. The method may go on to change it."""
        if type(option) not in SCALARS and self.bindings.has_containers:
            return copy_value(option)
        return option

    def find_layout(self) -> Layout | None:
        """Return that of its model, also if it has no `layout` because it holds no objects."""
        return self.layout

    def find_key_orders(self, holder: Place | Collection | type) -> KeyOrders | None:
        """Return the record of the orders that a variable or class of messages loses, if it loses any."""
        orders = self.key_orders
        return None if orders is None or orders.precision.keeps_order(name_holder(holder)) else orders

    def represent(self, packed: Packed, holder: Place | Collection | type) -> Packed:
        """Return the value that stands for this one, whatever the order of its dicts."""
        orders = self.find_key_orders(holder) if packed.has_order else None
        return packed if orders is None else orders.represent(packed)

    def vary(
        self, packed: Packed, where: Hashable, holder: Place | Collection | type
    ) -> tuple[Packed, dict[int, Any]]:
        """Return a stored value, or in the audit of the order of keys the result of `Variation.vary`."""
        if not packed.has_order or (orders := self.find_key_orders(holder)) is None:
            return packed, {}
        self.has_met_order = True
        if (variation := current_variation.get()) is None:
            return packed, {}
        is_watched = variation.watches_dicts and not isinstance(holder, type)
        return variation.vary(
            packed, orders, (self.is_earlier, where), name_holder(holder), is_watched=is_watched
        )

    def arrange(self, keys: list[Any], holder: Place | Collection) -> list[Any]:
        """Return the keys of a dict variable or table, or in the audit of their order a permutation."""
        if len(keys) < 2 or self.key_orders is None or (type(holder) is Collection and holder.is_unordered):
            return keys
        self.has_met_order = True
        variation = current_variation.get()
        return (
            keys
            if variation is None
            else variation.permute(keys, (self.is_earlier, holder), name_holder(holder))
        )

    def list_keys(self, collection: Collection) -> list[Any]:
        """Return the keys of a dict whose entries have no positions, without reading their values."""
        return self.arrange(self.sort_keys(collection, self.members(collection)), collection)

    def sort_keys(self, collection: Collection, members: Iterator[Any]) -> list[Any]:
        """Apply `Collection.sort` to a result of `members`."""
        return collection.sort(members)

    def read_entries(self, collection: Collection) -> dict[Any, Any]:
        """Return the entry of each key of a dict, in any order."""
        find_place = collection.owner.layout.member_place
        return {name: self.read(find_place(collection, name)) for name in self.members(collection)}

    def reorder(self, holder: Collection, keys: list[Any]) -> None:  # noqa: B027 - most runs forget it
        """Note the order of the keys that a dict variable has, after its entries were written."""

    def note_reordered(self, table: Place) -> None:
        """Note that a table was assigned a dict with its keys in another order, which it cannot store."""
        label = name_holder(table)
        if self.key_orders is None or self.key_orders.precision.keeps_all_orders:
            raise NeedsPrecision(
                f"{table} is assigned a dict with its keys in another order", Precision(frozenset([label]))
            )
        self.key_orders.reordered_tables.add(label)

    # -- places

    @abstractmethod
    def read(self, place: Place) -> Any:
        """Return the value at `place`. This is an observation, unless the run has written the place."""

    @abstractmethod
    def write(self, place: Place, value: Hashable) -> None:
        """Set `place` to `value`; this takes effect only if the run succeeds."""

    @abstractmethod
    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        """Observe only ``function(value)``. Functions with the same name must be equivalent."""

    @abstractmethod
    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        """Replace the value by ``function(value)`` without observing it (a blind update)."""

    @abstractmethod
    def contains(self, collection: Collection, element: Hashable) -> bool:
        """Return whether `element` is a member, by observing one place."""

    @abstractmethod
    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        """Add or remove `element` without observing anything."""

    @abstractmethod
    def size(self, collection: Collection) -> int:
        """Return the number of members, without observing which they are."""

    @abstractmethod
    def members(self, collection: Collection) -> Iterator[Any]:
        """Yield the members in canonical order, observing only as far as the iteration goes."""

    def open_loop(self, frame: FrameType, owner: Model | Node | None) -> Loop | None:
        """Return the `Loop` that the model's code in `frame` is starting; None if it can skip no element.

        The loop is over a collection of `owner`, or over the messages in flight if `owner` is None.
        """
        return None

    @abstractmethod
    def choose(self, options: Sequence[Any]) -> Any:
        """Return one option, or raise `Disabled` if there is none. The checker makes a run for each."""

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        raise ModelError(
            "before(...) reads the state before a step; use it only in a method marked @every_step"
        )

    @abstractmethod
    def send(self, message: Message) -> None:
        """Put `message`, with its source and destination set, into the network."""

    @abstractmethod
    def is_in_flight(self, message: Message) -> bool: ...

    @abstractmethod
    def count_in_flight(self, message_filter: MessageFilter) -> int:
        """Return the number of distinct matching messages in the network."""

    @abstractmethod
    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        """Yield the distinct matching messages in the network, in canonical order."""

    @abstractmethod
    def record(self, event: Event) -> None:
        """Record the invocation or completion of a client operation, without observing anything."""


_current: ContextVar[Run | None] = ContextVar("dscheck run", default=None)


current_run: Callable[[], Run | None] = _current.get


def represent_stored(orders: KeyOrders | None, place: Place, value: Any) -> Any:
    """Return the value that stands for one of this place, whatever the order of the dicts in it."""
    if orders is None:
        return value
    if place.within is not None and type(value) is tuple:  # an entry of a dict
        return (_represent_content(orders, place, value[0]), *value[1:])
    return _represent_content(orders, place, value)


def _represent_content(orders: KeyOrders, place: Place, value: Any) -> Any:
    if type(value) is Packed:
        return value if orders.precision.keeps_order(name_holder(place)) else orders.represent(value)
    if type(value) is Items and value.has_packed:
        return Items(tuple([_represent_content(orders, place, item) for item in value]))
    return value


def require_run(subject: object) -> Run:
    if (run := _current.get()) is None:
        raise ModelError(
            f"{subject} is only available while an action or property runs, because it depends on the state; "
            "use it in setup, or in a method marked @action, @receive, @always, ..."
        )
    if run.cached:
        reject_cached_caller(run.cached, subject)
    return run


class running[R: Run]:  # noqa: N801 - it is used like a function
    """Make `run` the current run in a `with` block, and commit its assignments at the end.

    It is a class because `contextmanager` would take as long as a small action.
    """

    __slots__ = ("_run", "_token")

    def __init__(self, run: R) -> None:
        self._run = run

    def __enter__(self) -> R:
        self._run.bindings = Bindings()
        if _current.get() is None:
            take_encountered()  # what was encoded between runs is in no state
            if (handled := sys.exception()) is not None:
                outer_exception.set(handled)
        self._token = _current.set(self._run)
        if (layout := self._run.layout) is not None and layout.type_substitutes.found:
            self._run.bindings.at_end.append(layout.type_substitutes.bind())
        if layout is not None and layout.precision.has_real_objects:
            try:
                layout.begin_run(self._run)
            except BaseException:
                self._run.bindings.restore()
                _current.reset(self._token)
                raise
        if layout is not None and (replacement := current_replacement.get()) is not None:
            self._run.bindings.at_end.append(layout.plain_constants.lend(replacement))
        return self._run

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        bindings = self._run.bindings
        try:
            try:
                bindings.report_changes(self._run)
                if error is None:
                    bindings.commit(self._run)
            except InvalidValue:
                if self._run.layout is not None:
                    self._run.layout.processes.check_recursion()
                raise
            finally:  # an error may be due to the copy of a singleton
                if self._run.layout is not None and not isinstance(error, KeyboardInterrupt | MemoryError):
                    self._run.layout.singletons.check()
            if not isinstance(error, KeyboardInterrupt | MemoryError):
                bindings.check_sharing()
        finally:
            bindings.restore()  # undo changes to assigned containers, which may be globals
            _current.reset(self._token)
            if outer_exception.get() is not None and _current.get() is None:
                outer_exception.set(None)


def reject_cached_caller(cached: Mapping[int, str], subject: object) -> None:
    """Raise HiddenState if a cached function is on the stack, while `subject` is read from the state.

    `cached` describes these functions, by the id of their code. Only the frames of the model's method are
    examined. They end at the module `marks`, from which the checker calls the method.
    """
    frame: FrameType | None = sys._getframe(2)
    while frame is not None and frame.f_globals.get("__name__") != "dscheck.checker.notation.marks":
        if id(frame.f_code) in cached:
            raise HiddenState(
                f"{cached[id(frame.f_code)]} and uses {subject} in line {frame.f_lineno}, "
                "so it would reuse one state's result in all other states; "
                "write @property or a plain function, or pass it the values that it needs"
            )
        frame = frame.f_back
