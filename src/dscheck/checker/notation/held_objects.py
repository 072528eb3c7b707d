"""The objects that variables hold during one run of a method, with Python's aliasing.

    old = s.votes
    s.votes = set()        `old` must still have the former members
    new = {s}
    s.votes = new
    new.add(peer)          this must change `s.votes` too

A state has only values, so writing to it at each assignment would get both cases wrong. Instead, an
assignment only *binds* the variable to another object, in the run's `Bindings`. When the method has returned,
`Bindings.commit` writes the final content of each such object to the state.

A set, list, dict or table variable at first holds a proxy. A built-in container that the method assigns, like
`new`, is borrowed: it may be a global, so its changes are undone when the run ends. Any other variable, and
any item or entry, holds the objects that the codec thaws.

A container may end up in two places, and the next state then has two copies. The commit reports that to the
layout's `Sharing`, with the containers that were changed, which finds out whether it can matter.
"""

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, Self

from dscheck._engine import Heap
from dscheck.checker.notation.bytecode import is_augmented_assignment
from dscheck.checker.notation.key_order import current_variation
from dscheck.checker.notation.values import format_value

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.run import Collection, Place, Run

UNCHANGED = 0
DEFAULTS_ADDED = 1
CHANGED = 2
"""What a run has done to the containers of a model. Reading a `defaultdict` adds a default,
which a property discards."""

Write = Callable[[], None]


class BorrowedContainer:
    def __init__(self, container: set[Any] | dict[Any, Any]) -> None:
        self.container: Any = container
        self._before = container.copy()

    def restore(self) -> None:
        """Undo the method's changes: the container may be a global, which no run may modify."""
        if self.container != self._before:
            self.container.clear()
            self.container.update(self._before)


class UnwrappedContainer(BorrowedContainer):
    """A borrowed list, deque or dict. Reading its variable returns the built-in container itself.

    So it has no proxy, and it takes the proxy's role in `Bindings`.
    """

    @property
    def builtin(self) -> Self:
        return self

    def to_builtin(self) -> Any:
        return self.container


def apply_reflected(container: Any, result: Any) -> Any:
    """Return the result of a reflected set operator, such as ``container | s.votes``.

    For ``container |= s.votes``, Python falls back to the same reflected method, since `s.votes` is no
    built-in set. Other references to `container` would then miss the change. So in that case, `result` is
    stored in `container` itself.

    Only the operator's special method may call this function, because the model's code must be two frames up.
    """
    if type(container) is frozenset:
        return frozenset(result)
    if not issubclass(type(container), set) or not is_augmented_assignment(sys._getframe(2)):
        return result
    container.clear()
    container.update(result)
    return container


class Holder(Protocol):
    """A variable that holds a mutable object, or one for each key."""

    name: str

    def coerce(self, owner: Any, value: Any, key: Hashable = None) -> Any: ...

    def wrap_for_write(self, owner: Any, container: Any) -> Any:
        """Like `coerce`, but it may leave out the checks that `prepare_write` makes."""

    def parts(self, owner: Any, held: Any) -> Iterable[tuple[Target, Any]]:
        """Return the objects nested in `held` (a table's entries), each with its target."""

    def is_buffered(self, owner: Any, key: Hashable) -> bool:
        """Return whether the changes of its own proxy reach the state only through `prepare_write`."""

    def prepare_write(self, owner: Any, held: Any, key: Hashable) -> Write:
        """Read the object's final content, and return a function that writes it to the state."""


class Target(NamedTuple):
    """The target of an assignment: a variable, or an entry of a table."""

    owner: Any
    variable: Holder
    key: Hashable = None
    identity: Hashable = None
    """The result of `values.key` for the key, which distinguishes 1 from True."""

    @property
    def name(self) -> str:
        return self.variable.name

    def __str__(self) -> str:
        name = f"{self.owner}.{self.name}"
        return name if self.identity is None else f"{name}[{format_value(self.key)}]"


class Bindings:
    """The objects bound to variables in one run. A variable is entered at its first use."""

    def __init__(self) -> None:
        self._original: dict[Target, Any] = {}
        """The proxy that each target had before any assignment, if the run has read it."""
        self._current: dict[Target, Any] = {}
        self.find: Callable[[Any], Any] = self._current.get
        """Returns the object bound to a target, or to the equal tuple; None before its first use."""
        self.values: dict[Place, Any] = {}
        """The objects with containers that plain variables hold."""
        self.real: dict[Target, Any] = {}
        """The built-in containers that variables hold instead of proxies; see real_objects.py."""
        self.buffers: dict[Any, Any] = {}
        """The pending changes of dict and list variables, which add these entries themselves."""
        self.written_parts: dict[Place, Any] = {}
        """The new values of the parts of split values. Until the run has ended, it reads the old ones."""
        self.commit_links: dict[Layout, Callable[[], Write]] = {}
        """For a model that keeps sharing, once it is loaded: the function that prepares its write."""
        self.changes: dict[Layout, int] = {}
        """DEFAULTS_ADDED or CHANGED, for each model whose containers the run has changed or assigned."""
        self.constants: dict[int, tuple[Any, Any]] = {}
        """By id: each read-only constant that the method has stored, with its mutable copy."""
        self.at_end: list[Callable[[], object]] = []
        self._changed_proxies: dict[Place | Collection | Target, None] = {}
        self._borrowed: dict[int, BorrowedContainer] = {}
        """The assigned built-in containers, each with its content at its first assignment."""
        self._heaps: dict[Layout, Heap] = {}
        self._adopted = 0
        """The number of proxies in `_original` that the heaps know."""
        self.merge: Callable[[Any, bool], Any] | None = None
        """In the audit of `is`: a function that may replace a thawed container by an equal one."""
        if (variation := current_variation.get()) is not None and variation.varies_identity:
            self.merge = variation.create_merge(self.at_end)

    @property
    def has_containers(self) -> bool:
        """Whether the run has thawed a value, or has got a proxy."""
        return bool(self._heaps or self._current)

    @property
    def is_unused(self) -> bool:
        """Whether there is nothing to commit or restore."""
        has_objects = self._heaps or self._current or self.buffers or self.real or self.constants
        return not (has_objects or self.changes or self.commit_links or self.at_end)

    def get(self, target: Target, make: Callable[[], Any]) -> Any:
        if target not in self._current:
            self._original[target] = self._current[target] = make()
        return self._current[target]

    def set(self, target: Target, value: Any) -> None:
        if value is not self._current.get(target):  # as in `s.votes |= ...`
            self._current[target] = value
            self.changes[target.owner.layout] = CHANGED
            self.borrow(value)

    def borrow(self, value: Any) -> None:
        if isinstance(builtin := getattr(value, "builtin", None), BorrowedContainer):
            self._borrowed.setdefault(id(builtin.container), builtin)

    def note_change(self, container: Place | Collection | Target, change: int = CHANGED) -> None:
        self._changed_proxies[container] = None
        if self.changes.get(layout := container.owner.layout) != CHANGED:
            self.changes[layout] = change

    def open_heap(self, layout: Layout) -> Heap:
        if (heap := self._heaps.get(layout)) is None:
            heap = self._heaps[layout] = Heap(layout.sharing, self.merge)
        return heap

    def adopt_proxies(self) -> None:
        """Report where the proxies that the run has read so far come from."""
        for target, proxy in list(self._original.items())[self._adopted :]:
            if hasattr(proxy, "builtin"):  # a counter is immutable
                layout = target.owner.layout
                self.open_heap(layout).adopt(proxy, layout.find_site(target))
        self._adopted = len(self._original)

    def report_changes(self, run: Run) -> None:
        """Report the containers that the method has changed. Call it however the method has ended."""
        for container in self._changed_proxies:
            layout = container.owner.layout
            layout.sharing.note_changed(layout.find_site(container))
        for layout, heap in self._heaps.items():
            if change := heap.compare():
                if layout.precision.modules and run.is_read_only(layout):
                    change = DEFAULTS_ADDED  # reading an object may change it, as with a cache
                self.changes[layout] = max(change, self.changes.get(layout, UNCHANGED))

    def commit(self, run: Run) -> None:
        """Write all objects to the state. All are read before any is written, since they may be swaps."""
        if not self.changes:
            return
        layouts = {
            layout
            for layout, change in self.changes.items()
            if change == CHANGED or not run.is_read_only(layout)
        }
        for target, container in self.real.items():
            is_written = target.owner.layout in layouts
            wrap = target.variable.wrap_for_write if is_written else target.variable.coerce
            self._current[target] = wrap(target.owner, container)
        writes = list(self._prepare_writes(run, layouts))
        writes += [prepare() for layout, prepare in self.commit_links.items() if layout in layouts]
        for write in writes:
            write()

    def _prepare_writes(self, run: Run, layouts: Iterable[Layout]) -> Iterator[Write]:
        rebound = {target: held for target, held in self._current.items() if self._is_rebound(target, held)}
        if not (rebound or self.buffers or self.values):
            return  # the proxies have forwarded all changes
        # Assigning a table also rebinds each of its entries. Its former proxy keeps the former ones.
        entries = dict(
            part for target, held in rebound.items() for part in target.variable.parts(target.owner, held)
        )
        tables = {(target.owner, target.name) for target in rebound if target.identity is None}
        done: set[Any] = set()
        # Freezing an object with a proxy in it reads that variable, which may bind further targets.
        while len(done) < len(held := self._current | entries | self.values):
            for holder in [holder for holder in held if holder not in done]:
                done.add(holder)
                if holder.owner.layout not in layouts:
                    continue
                if isinstance(holder, Target):
                    yield from self._prepare_target(run, holder, held[holder])
                elif (holder.owner, holder.name) not in tables:
                    yield prepare_value(run, holder, held[holder])

    def _prepare_target(self, run: Run, target: Target, held: Any) -> Iterator[Write]:
        if hasattr(held, "builtin"):
            run.hold(held.builtin.container if held.builtin else held, target)
        if self._is_rebound(target, held) or target.variable.is_buffered(target.owner, target.key):
            yield target.variable.prepare_write(target.owner, held, target.key)

    def _is_rebound(self, target: Target, held: Any) -> bool:
        return held is not self._original.get(target)

    def restore(self) -> None:
        for builtin in self._borrowed.values():
            builtin.restore()
        self.buffers.clear()  # these refer to the run, and a cycle would wait for the garbage collector
        self.commit_links.clear()
        while self.at_end:
            self.at_end.pop()()

    def check_sharing(self) -> None:
        """Raise `NeedsPrecision` if a container that may be shared was changed, in this run or another."""
        for layout in self.changes:
            layout.check_sharing()


def prepare_value(run: Run, place: Place, held: Any) -> Write:
    value = run.freeze(held, place)
    is_same = value == run.read(place) and not run.follows_identity
    return lambda: None if is_same else run.write(place, value)
