"""What one method may have put into the abstract objects, and which orders it has observed.

All of this only grows. So the method is interpreted again until `growth` stays the same.
"""

import ast
from collections import OrderedDict, defaultdict
from collections.abc import Hashable, ItemsView, Iterable, Iterator, KeysView, ValuesView
from contextlib import contextmanager
from enum import Enum, EnumType
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.run import Disabled
from dscheck.checker.rules.audits.key_uses.loops import (
    Access,
    Assigns,
    Attempt,
    Basic,
    Exit,
    LazyCode,
    Loop,
    Mode,
)
from dscheck.checker.rules.audits.key_uses.stored import MAX_DEPTH, Stored
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    DICTS,
    INT,
    NOTHING,
    NUMBERS,
    SET_ORDER,
    SETS,
    STR,
    UNKNOWN_SETS,
    VIEWS,
    Code,
    Distinct,
    Frame,
    Part,
    Parts,
    Summary,
    UnboundedUseError,
    Unknown,
    Value,
    are_all,
    has_unknown,
    only,
    select_iterators,
    unite,
)
from dscheck.common.errors import ModelError

_MAX_ACCESSES: Final = 100_000
"""This ends the analysis of code with too many paths of calls."""
_USUAL_ERRORS: Final = (
    TypeError,
    ValueError,
    LookupError,
    AttributeError,
    ArithmeticError,
    RuntimeError,
    ModelError,
)
"""What an operation of Python or of the notation may raise."""


class Heap:
    def __init__(self, stored: Stored, *, orders_sets: bool = False) -> None:
        """With `orders_sets`, the order of any set counts too."""
        self.stored, self._orders_sets = stored, orders_sets
        self.observed: set[HolderName] = set()
        self.compares_records = False
        """Whether an `is` may have a tuple, a frozenset or a record on both sides."""
        self.growth = self._access_count = 0
        self.frame = Summary(Frame)
        """The locals of the running function or comprehension."""
        self.loops: list[Loop] = []
        """The running loops, also of the callers."""
        self.attempts: list[Attempt] = []
        self.open_iterators: list[LazyCode] = []
        """The iterators whose code is being analysed."""
        self.listed: set[HolderName] = set()
        """The orders of what the running operation has iterated over, apart from those of its operands."""
        self.unknown = Summary(Unknown)
        """Whatever unknown code returns or stores, which includes all that has escaped."""
        self.escaped: set[Summary] = set()
        self.unstable: set[tuple[Hashable, str]] = set()
        """The frames and names of the locals that other code may assign or read at any time."""
        self.network = Summary(list)
        """The messages that the method sends."""
        self.network_views: set[Summary] = set()
        """The results of `in_flight`. Unlike Python's sets, they have a defined order."""
        self.shrunk: set[Summary] = set()
        """The dicts from which it removes keys."""
        self._created: dict[Hashable, Summary] = {}
        self._constants: dict[Hashable, Value] = {}
        self._added: defaultdict[Summary, Parts] = defaultdict(dict)
        self._orders: defaultdict[Hashable, set[HolderName]] = defaultdict(set)
        """By the summary of a container, or by a frame and the name of a local."""
        self._distinct: defaultdict[Summary, set[Distinct]] = defaultdict(set)
        """For a sequence or iterator: what is distinct in each way to fill it."""
        self._lazy_codes: defaultdict[Summary, LazyCode] = defaultdict(LazyCode)
        self._used_by_iterators: set[Summary] = set()

    # -- creation

    def create(self, site: Hashable, cls: type, constant: Any = None, length: int | None = None) -> Summary:
        new = Summary(cls, constant=constant, length=length)
        summary = self._created.setdefault((self.frame, site, cls, constant, length), new)
        for loop in self.loops:
            loop.created.add(summary)
        return summary

    def collect(
        self,
        site: Hashable,
        cls: type,
        items: Value,
        orders: Iterable[HolderName] = (),
        distinct: Distinct = Distinct.NOTHING,
    ) -> Value:
        """Return a new container or iterator."""
        self.add(summary := self.create(site, cls), Part.ANY, items)
        self.note_distinct(summary, distinct)
        if cls in SETS:
            self.compare(items)
        self.add_orders(summary, orders)
        return only(summary)

    def create_tuple(self, site: Hashable, items: list[Value]) -> Value:
        summary = self.create(site, tuple, length=len(items))
        for position, item in enumerate(items):
            self.add(summary, position, item)
        return only(summary)

    def wrap(self, site: Hashable, cls: type, source: Summary, constant: Any = None) -> Value:
        """Return a view or a bound method."""
        self.add(summary := self.create(site, cls, constant), Part.SOURCE, only(source))
        return only(summary)

    def summarize(self, name: Hashable, constants: Iterable[Any]) -> Value:
        """Return the same value whenever it gets this name."""
        if name not in self._constants:
            self._constants[name] = self.stored.summarize(constants)
        return self._constants[name]

    # -- parts

    def _peek(self, summary: Summary, part: Hashable = Part.ANY) -> Value:
        return unite(
            value
            for parts in (self.stored.list_parts(summary), self._added.get(summary, {}))
            for name, value in parts.items()
            if name == part or (Part.ANY in (name, part) and Part.KEYS not in (name, part))
        )

    def get(self, summary: Summary, part: Hashable = Part.ANY) -> Value:
        """Return a part, without counting that as an access."""
        found = self._peek(summary, part)
        for loop in self.loops:
            if loop.is_shared(summary):
                loop.outer |= found
        return found

    def add(self, summary: Summary, part: Hashable, value: Value) -> None:
        """Extend a part, without counting that as an access."""
        if part is not Part.SOURCE and summary.cls is not Frame:
            self.observe(select_iterators(value))  # it may be used in parts
        if not value <= (known := self._added[summary].get(part, NOTHING)):
            self._added[summary][part] = known | value
            self.growth += 1
        # Of 1 and True, a set or dict keeps the one that comes first.
        if (summary.cls in SETS or part is Part.KEYS) and self._mixes_numbers(self._added[summary].get(part)):
            self.observed.update(self.listed, *(loop.orders for loop in self.loops))

    def _mixes_numbers(self, value: Value | None) -> bool:
        """Return whether it may have numbers of several classes, itself or at one position of its tuples."""
        if not value:
            return False
        tuples = [one for one in value if one.length]
        positions = range(max((one.length or 0 for one in tuples), default=0))
        columns = (unite(self.get(one, position) for one in tuples) for position in positions)
        return any(len(part & NUMBERS) > 1 for part in (value, *columns))

    def include(self, members: set[Any], new: Iterable[Any]) -> None:
        """Extend a set that an earlier part of the method may depend on."""
        size = len(members)
        members.update(new)
        self.growth += len(members) - size

    def read(self, summary: Summary, part: Hashable = Part.ANY, key: ast.expr | None = None) -> Value:
        """`key` is the expression that selects an entry of a dict."""
        self._note(summary, Access(part, Basic.READ, False), key)
        return self.get(summary, part)

    def write(
        self, summary: Summary, part: Hashable, value: Value, mode: Mode, key: ast.expr | None = None
    ) -> None:
        is_constant = summary.samples and not (summary.labels or issubclass(summary.cls, Model | Node))
        if is_constant or summary.cls in (Code, Unknown):
            self.escape(only(summary) | value)
        if summary.is_sequence:
            self.note_distinct(summary, Distinct.NOTHING)
        self._note(summary, Access(part, mode, True), key)
        self.add(summary, part, value)

    def _note(self, summary: Summary, access: Access, key: ast.expr | None) -> None:
        self._access_count += 1
        if self._access_count > _MAX_ACCESSES:
            raise UnboundedUseError
        for attempt in self.attempts:
            attempt.used.add(summary)
        if self.open_iterators:
            self._used_by_iterators.add(summary)
        for loop in self.loops:
            mode = access.mode
            if summary.cls in DICTS and loop.is_key(self.frame, key):
                mode = Basic.OWN_KEY
            elif isinstance(mode, Assigns) and not loop.is_invariant(self.frame, mode.expression):
                mode = Basic.ORDERED
            if loop.is_shared(summary):
                loop.accesses[summary].add(access._replace(mode=mode))

    def note_insertion(
        self, summary: Summary, keys: Value = NOTHING, orders: Iterable[HolderName] = ()
    ) -> None:
        """Note that a container grows in the order of the running loops, and in these further ones."""
        self.compare(keys)
        self.add(summary, Part.KEYS, keys)
        running = (loop.orders for loop in self.loops if loop.is_shared(summary))
        self.add_orders(summary, set(orders).union(*running))

    def note_distinct(self, summary: Summary, distinct: Distinct) -> None:
        self.include(self._distinct[summary], [distinct])

    def find_distinct(self, iterable: Value) -> Distinct:
        found: set[Distinct] = set()
        for summary in iterable:
            if summary.cls in (*DICTS, *SETS, KeysView, ItemsView):
                found.add(Distinct.FIRST if summary.cls is ItemsView else Distinct.ITEM)
            else:
                found |= self._distinct.get(summary) or {Distinct.NOTHING}
        return found.pop() if len(found) == 1 else Distinct.NOTHING

    def note_removal(self, summary: Summary) -> None:
        self.include(self.shrunk, [summary])

    def resolve_views(self, value: Value) -> Value:
        return unite(self.get(one, Part.SOURCE) if one.cls in VIEWS else only(one) for one in value)

    def read_size(self, value: Value) -> None:
        for summary in self.resolve_views(value):
            if summary.is_container:
                self._note(summary, Access(Part.ANY, Basic.READ, False), None)
            elif summary.cls is Unknown:
                self.escape(only(summary))

    def iterate(self, value: Value) -> Value:
        """Return the items that a loop would get."""
        self.read_size(value)
        self.listed |= self.find_orders(value)
        return unite(map(self.get_items, value))

    def get_items(self, summary: Summary) -> Value:
        cls = summary.cls
        if cls in (*DICTS, *VIEWS):
            dicts = self.resolve_views(only(summary))
            keys = unite(self.get(one, Part.KEYS) for one in dicts)
            if cls in (*DICTS, KeysView):
                return keys
            values = unite(map(self.get, dicts))
            return values if cls is ValuesView else self.create_tuple((ItemsView, summary), [keys, values])
        if summary.is_iterator:  # this uses it up
            self._note(summary, Access(Part.ANY, Basic.ORDERED, True), None)
            self._replay(self._lazy_codes[summary])
        if summary.is_container or summary.is_iterator:
            return self.get(summary)
        if cls in (range, bytes, str):
            return STR if cls is str else INT
        if type(summary.constant) is EnumType:
            return self.summarize(summary, summary.constant)
        if cls in (Code, Unknown) or issubclass(cls, Enum):
            return self.escape(only(summary))
        return self.fail(TypeError)

    def walk(self, value: Value) -> Iterator[Summary]:
        """Read and yield all that `==` would compare."""
        pending, seen = list(value), set(value)
        while pending:
            yield (summary := pending.pop())
            if summary.cls not in ATOMS and not issubclass(summary.cls, Model | Node | Unknown):
                parts = (self.read(summary) | self.get(summary, Part.KEYS)) - seen
                seen |= parts
                pending += parts

    def list_reachable(self, value: Iterable[Summary]) -> set[Summary]:
        """Return a value with all its parts, other than those of the model, nodes and bound functions."""
        pending = list(reached := set(value))
        while pending:
            summary = pending.pop()
            if not issubclass(summary.cls, Model | Node) and type(summary.constant) is not FunctionType:
                parts = (self._peek(summary) | self._peek(summary, Part.KEYS)) - reached
                reached |= parts
                pending += parts
        return reached

    # -- orders

    def find_orders(self, value: Value) -> set[HolderName]:
        orders: set[HolderName] = set()
        for summary in self.resolve_views(value):
            orders.update(self._orders.get(summary, ()))
            if summary.cls in DICTS and summary.cls is not OrderedDict:
                orders |= summary.labels
            elif summary.cls in SETS and self._orders_sets and summary not in self.network_views:
                orders.add(SET_ORDER)
            elif summary.cls is Unknown:
                orders.update(summary.labels, self._orders.get(self.unknown, ()))
        return orders

    def add_orders(self, subject: Hashable, orders: Iterable[HolderName]) -> None:
        is_set = isinstance(subject, Summary) and subject.cls in SETS  # its order has its own audit
        if not is_set and (new := set(orders) - self._orders[subject]):
            self._orders[subject] |= new
            self.growth += 1

    def observe(self, value: Value) -> None:
        self.observed |= self.find_orders(value)

    def observe_local(self, frame: Summary, name: str) -> None:
        self.observed.update(self._orders.get((frame, name), ()))

    def observe_whole(self, value: Value) -> None:
        self.observe(contents := frozenset(self.walk(value)))
        if has_unknown(contents):
            self.escape(value)

    def compare(self, value: Value) -> None:
        """Observe the orders that `==` and `hash` depend on."""
        if has_unknown(self.keep(value)):
            self.escape(value)
            self.observed |= self.listed

    def keep(self, value: Value) -> Value:
        """Observe the orders that a state records if it has this value. Return the value with its parts."""
        contents = frozenset(self.walk(value))
        self.observe(frozenset(one for one in contents if one.is_sequence or one.cls is OrderedDict))
        return contents

    def hash(self, value: Value) -> None:
        self.compare(value)
        if any(one.cls.__hash__ is None for one in self.walk(value)):
            self.fail(TypeError)

    def is_totally_ordered(self, value: Value, depth: int = 0) -> bool:
        """Return whether `<` accepts any two of its objects, and only identical values are tied."""
        if len({one.cls for one in value}) > 1 or depth > MAX_DEPTH:  # a summary may be its own part
            return False
        if not value or not are_all(value, tuple):
            return are_all(value, int, str, bytes, Node)
        length = max(one.length or 0 for one in value)
        has_lengths = all(one.length is not None for one in value)
        parts: Iterable[Hashable] = range(length) if has_lengths else [Part.ANY]
        columns = (unite(self.get(one, part) for one in value) for part in parts)
        return all(self.is_totally_ordered(column, depth + 1) for column in columns)

    def list_copies(self) -> Iterator[tuple[HolderName, HolderName]]:
        """Yield each order that a dict takes into the next state, with the label of its new holder.

        A sequence that does so observes it.
        """
        held = [(HolderName(one.cls.__name__), only(one)) for one in self.get(self.network)]
        for summary, parts in list(self._added.items()):
            held += [(label, only(summary)) for label in summary.labels]
            if issubclass(summary.cls, Model | Node):
                held += [
                    (HolderName(f"{summary.cls.__name__}.{name}"), value) for name, value in parts.items()
                ]
        for label, value in held:
            contents = self.keep(value)
            if any(isinstance(one.constant, ast.AST) for one in contents):  # a closure has more contents
                raise UnboundedUseError
            ordered = frozenset(one for one in contents if one.cls not in SETS)  # no state has a set's order
            yield from ((order, label) for order in self.find_orders(ordered))

    # -- loops

    @contextmanager
    def running(self, loop: Loop) -> Iterator[Loop]:
        self.loops.append(loop)
        yield loop
        self.loops.pop()
        if loop.has_competing_exits:
            self.observed |= loop.orders
        for summary, part in loop.list_conflicts():
            if summary.cls is Frame:
                self.add_orders((summary, part), loop.orders)
            else:
                self.observed |= loop.orders

    def start_iterations(self, loop: Loop, iterable: Value, items: Value) -> None:
        """So far, the loop has recorded the listing of its items, and the code of any iterator."""
        for iterator in select_iterators(frozenset(loop.accesses)):  # only the body can compete for it
            del loop.accesses[iterator]
        loop.created.clear()
        loop.orders = self.find_orders(iterable)
        loop.outer.update(items)

    @contextmanager
    def creating_iterator(self, site: Hashable) -> Iterator[Summary]:
        """Enclose the code of an iterator, which really runs between the steps of its consumer."""
        code = self._lazy_codes[iterator := self.create(site, Iterator)]
        self.open_iterators.append(code)
        with self.running(Loop()) as recorded:
            yield iterator
        self.open_iterators.pop()
        self.include(code.effects.exits, recorded.exits)
        self.include(code.effects.raised, recorded.raised)
        for summary, accesses in recorded.accesses.items():
            self.include(code.effects.accesses[summary], accesses)

    def _replay(self, code: LazyCode) -> None:
        for summary, accesses in code.effects.accesses.items():
            for access in accesses:
                self._note(summary, access, None)
        for check in list(code.checks.values()):
            check()
        if Exit.ORDERED in code.effects.exits:
            self.leave_loops(Exit.ORDERED)
        for cls in code.effects.raised:
            self.fail(cls)

    def note_change_between_items(self, changed: Summary, iterables: Value) -> None:
        """As in `taken.update(m for m in bag if not taken)`, an iterator may see the earlier changes."""
        if changed in self._used_by_iterators:
            self.observe(select_iterators(iterables))

    def leave_loops(self, way: Exit) -> None:
        for loop in self.loops:
            loop.exits.add(way)

    def fail(self, *classes: type) -> Value:
        """Note that an exception is possible here."""
        for cls in classes or _USUAL_ERRORS:
            depth = 0
            for attempt in reversed(self.attempts):
                attempt.orders[cls] |= self.listed
                attempt.loops[cls].update(self.loops[attempt.depth :])
                if issubclass(cls, attempt.caught):
                    depth = attempt.depth
                    break
            for loop in self.loops[depth:]:
                loop.exits.add(Exit.DISABLED if cls is Disabled else Exit.FAILURE)
                loop.raised.add(cls)
        return NOTHING

    # -- unknown code

    def escape(self, value: Value) -> Value:
        """Note that unknown code runs here, and gets a value. Return its result; see escapes.py."""
        self.include(self.escaped, value)
        if self._orders_sets:  # it may have its own sets
            self.observed.add(UNKNOWN_SETS)
        self.add_orders(self.unknown, set().union(*(loop.orders for loop in self.loops)))
        self.leave_loops(Exit.ORDERED)
        self.fail(BaseException)
        return only(self.unknown)
