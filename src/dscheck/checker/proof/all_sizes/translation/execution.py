"""The memory and the conditions of one step, as it runs on symbolic values.

Both branches of an `if` run, one after the other. Each write takes effect only under the current path, and
for all values of the binders at once.

A mutable container is used through a `Reference` to the place that holds it, so an alias sees every change.
What references cannot express is refused: a container with two holders, or one that has lost its holder.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final, NamedTuple

from dscheck.checker.notation.counters import Counter
from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    INT,
    TRUE,
    Term,
    both,
    either,
    exists,
    forall,
    given,
    implies,
    substitute,
)
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MUTABLE,
    NOTHING,
    Collection,
    Marker,
    Record,
    Reference,
    Transient,
    Union,
    Value,
    cases,
    choice,
    equal,
    find_free,
    list_keys,
    list_part_values,
    look_up,
    make_tuple,
    map_cases,
    map_items,
    match_variables,
    merge,
    put,
    require_one_type,
    restrict,
)
from dscheck.checker.proof.all_sizes.translation.world import StateVariable

ORDER_MATTERS: Final = "a loop whose result may depend on the order of its items"
_SHARED: Final = "a container that a variable would share with another holder; store a copy"
GUARD: Final = "guard"
"""The root that `require` and `choose` write to, in the log."""


@dataclass(eq=False)
class Cell:
    """The root of a container that the run has created."""

    depth: int
    """The number of binders at that time. Each of their values has its own container."""
    path: Term
    time: int
    holder: tuple[Hashable, int] | None = None
    """The root in which it was stored, and when. It can be read until that changes."""


class Mode(Enum):
    READ = auto()
    ADD = auto()
    REMOVE = auto()
    ASSIGN = auto()


class Access(NamedTuple):
    mode: Mode
    root: Hashable
    selector: tuple[Value, ...] = ()
    """The selector may end with a member of a set."""
    value: Value = None
    """What was assigned."""


@dataclass(eq=False)
class View(Transient):
    """An iterator, or a live view of a container. It was evaluated at once, so its inputs must not change."""

    items: Collection
    reads: Sequence[Access]
    time: int
    depth: int | None = None
    """For an iterator: the number of binders when it was created."""
    is_used: bool = False
    is_network: bool = False
    has_entries: bool = False
    """Whether it is the `items()` of a dict."""


@dataclass(frozen=True)
class Scope:
    """A write is for all values of `variables` that satisfy `condition`. `solved` has the other binders."""

    variables: tuple[Term, ...]
    condition: Term
    solved: Mapping[Term, Term] = field(default_factory=dict)

    def put(self, value: Value) -> Value:
        return put(value, self.solved)

    def narrow(self, place: Value, key: Value) -> Scope:
        """Return the scope of the writes whose `key` selects `place`."""
        matched = match_variables(self.put(key), place, self.variables)
        solved = {**self.solved, **matched}
        condition = both(substitute(self.condition, matched), equal(place, put(key, solved)))
        return Scope(tuple(one for one in self.variables if one not in matched), condition, solved)

    def close(self, test: Term = TRUE) -> Term:
        return exists(self.variables, both(self.condition, test))

    def assign(self, value: Value, old: Value) -> Value:
        if not find_free(value := self.put(value)).isdisjoint(self.variables):
            raise Unsupported(ORDER_MATTERS)
        return choice(self.close(), value, old)


Change = Callable[[Value, Scope], Value]


class Execution:
    """The store, the current path, the guard and the log of accesses of one symbolic run."""

    def __init__(self, store: Mapping[Hashable, Value], *, is_step: bool) -> None:
        self.store = dict(store)
        """The value of each root. For a variable of nodes, it is in terms of the variable's `owner`."""
        self.is_step = is_step
        """False for a property, which can neither choose nor write."""
        self.path = TRUE
        self.binders: list[Term] = []
        self.choices: list[Term] = []
        """The variables that stand for the arguments and the choices of the step."""
        self.guard = TRUE
        self.error = FALSE
        """The condition under which it raises an exception."""
        self.log: list[Access] = []
        self.unordered_loops = 0
        """The number of enclosing loops whose iterations do not run in their true order."""
        self.is_repeating = False
        """Whether the items of one of those `may_repeat`."""
        self.lazy_depth = 0
        """The number of enclosing generators, whose reads of locals are logged too."""
        self._passed = TRUE
        """The guards that have certainly been passed. Those of other iterations may come later."""

    # -- conditions

    @contextmanager
    def under(self, condition: Term, binders: Sequence[Term] = ()) -> Iterator[None]:
        path, depth = self.path, len(self.binders)
        self.path = both(path, condition)
        self.binders += binders
        yield
        self.path = path
        del self.binders[depth:]

    def split(self, value: Value, function: Callable[[Value], Value]) -> Value:
        """Call a function for each case of a value that is possible on this path, and merge the results."""
        if type(value) is not Union:
            return NOTHING if value is NOTHING else function(value)
        results = []
        for condition, one in value.cases:
            with self.under(condition):
                if self.path is not FALSE:
                    results.append((condition, function(one)))
        return merge(results)

    def split_pair(self, left: Value, right: Value, function: Callable[[Value, Value], Value]) -> Value:
        return self.split(left, lambda one: self.split(right, lambda other: function(one, other)))

    def fail(self, condition: Term = TRUE) -> Value:
        """Note that the step raises under a condition. What the run computes afterwards does not matter."""
        if not self.unordered_loops:
            self._passed = self.guard
        self.error = either(self.error, both(self._passed, exists(self.binders, both(self.path, condition))))
        return NOTHING

    def require(self, condition: Term) -> None:
        self.log.append(Access(Mode.ADD, GUARD))
        self.guard = both(self.guard, forall(self.binders, implies(self.path, condition)))
        if not self.unordered_loops:
            self._passed = self.guard

    # -- reading

    def read(self, root: Hashable, selector: tuple[Value, ...] = ()) -> Value:
        """Return the value of a variable, with a reference in place of a mutable container."""
        value = self._find(root, selector)
        if not (type(value) is Collection and value.cls in MUTABLE and not value.is_borrowed):
            self.log.append(Access(Mode.READ, root, selector))
        elif type(root) is StateVariable and root.declaration and root.declaration.holds_value:
            self.log.append(Access(Mode.READ, root, (*selector, IDENTITY)))
        return self._expose(value, root, selector)

    def _find(self, root: Hashable, selector: tuple[Value, ...]) -> Value:
        value = self.store[root]
        if type(root) is StateVariable and root.nodes:
            value, selector = put(value, {root.nodes.owner: selector[0]}), selector[1:]
        for key in selector:
            _, value = look_up(_select_class(value, dict), key)
        return value

    def _expose(self, value: Value, root: Hashable, selector: tuple[Value, ...]) -> Value:
        def convert(one: Value) -> Value:
            if type(one) is Collection and one.cls in MUTABLE and not one.is_borrowed:
                return Reference(one.cls, root, selector, len(self.log))
            is_counter = type(root) is StateVariable and root.is_counter
            return Record(Counter, (one,)) if is_counter and type(one) is Term and one.sort is INT else one

        return map_cases(value, convert)

    def open(self, value: Value, *member: Value) -> Value:
        """Return the content of a container or view, and anything else as it is.

        With a `member`, the caller uses only that member or key.
        """
        if type(value) is View:
            return self._open_view(value)
        if type(value) is not Reference:
            return value
        self.log.append(Access(Mode.READ, value.root, (*value.selector, *member)))
        self._check_member(value, member)
        return self.peek(value)

    def _check_member(self, reference: Reference, member: Sequence[Value]) -> None:
        """dscheck rejects a variable whose members are equal but of different types, even in a lookup."""
        if member and type(reference.root) is StateVariable:
            require_one_type([*member, *list_part_values(list_keys(self.peek(reference)))])

    def peek(self, reference: Reference) -> Collection:
        """As `open`, but without a note in the log."""
        self._check_reference(reference)
        root, selector = reference.root, reference.selector
        content = _select_class(self._find(root, selector), reference.cls)
        if content.cls is not dict:
            return content

        def expose_entry(entry: Record) -> Record:
            key, value = entry.values
            return make_tuple(key, self._expose(value, root, (*selector, key)))

        return map_items(content, expose_entry, dict)

    def _check_reference(self, reference: Reference) -> None:
        root = reference.root
        if type(root) is Cell and root.holder is not None:
            holder, time = root.holder
            self.require_unchanged([Access(Mode.READ, holder)], time, _SHARED)
            self.log.append(Access(Mode.READ, holder))
        for access in self.log[reference.time :]:
            is_replaced = access.mode in (Mode.ASSIGN, Mode.REMOVE) and access.root is root
            if is_replaced and len(access.selector) <= len(reference.selector):
                raise Unsupported("a use of a container after its variable or entry was assigned another")

    def is_held_at(self, value: Value, root: Hashable, selector: tuple[Value, ...]) -> bool:
        """Return whether a value is the container that a place already holds, as after `|=`."""
        for condition, one in cases(value):
            if type(one) is not Reference or one.root is not root or len(one.selector) != len(selector):
                return False
            is_same = equal(make_tuple(*one.selector), make_tuple(*selector))
            if implies(both(self.path, condition), is_same) is not TRUE:
                return False
            self._check_reference(one)
        return value is not NOTHING

    def require_unchanged(self, reads: Sequence[Access], time: int, construct: str) -> None:
        roots = {access.root for access in reads}
        if any(access.mode is not Mode.READ and access.root in roots for access in self.log[time:]):
            raise Unsupported(construct)

    def make_view(self, items: Collection, since: int, *, is_iterator: bool) -> View:
        """`since` is the length of the log before the items were computed."""
        reads = [access for access in self.log[since:] if access.mode is Mode.READ]
        return View(items, reads, len(self.log), len(self.binders) if is_iterator else None)

    def _open_view(self, view: View) -> Collection:
        self.require_unchanged(view.reads, view.time, "a generator or a view that is used after a change")
        if view.depth is not None and (view.is_used or view.depth != len(self.binders)):
            raise Unsupported("a generator that is used more than once")
        view.is_used = True
        self.log += view.reads
        return view.items

    def resolve(self, value: Value) -> Value:
        """Return a value with a snapshot in place of each reference, and of each view of a set."""
        match value:
            case Union():
                return self.split(value, self.resolve)
            case Record():
                return Record(value.cls, tuple(map(self.resolve, value.values)))
            case Reference():
                return self.resolve(self.open(value))
            case View(depth=None) if value.items.cls is set:
                return self.resolve(self.open(value))
            case Collection():
                return map_items(value, self.resolve, value.cls)
        return value

    def prune(self, value: Value) -> Value:
        """Return a value without the cases that are impossible on this path."""
        if type(value) is Record:
            return Record(value.cls, tuple(map(self.prune, value.values)))
        return self.split(value, self.prune) if type(value) is Union else value

    # -- writing

    def create(self, content: Collection) -> Value:
        """Return a new container."""
        if content.cls not in MUTABLE:
            return content
        cell = Cell(len(self.binders), self.path, len(self.log))
        self.log.append(Access(Mode.READ, cell))
        self.store[cell] = content = content.with_parts(content.parts)
        content.is_borrowed = False
        return Reference(content.cls, cell, (), len(self.log))

    def take(self, value: Value, holder: Hashable, depth: int = -1) -> Value:
        """Return a value as a root will hold it, with the content of the new containers in it.

        A cell with this `depth` keeps its references to the containers that last as long as it does.
        """
        match value:
            case Union():
                return self.split(value, lambda one: self.take(one, holder, depth))
            case Record():
                return Record(value.cls, tuple(self.take(one, holder, depth) for one in value.values))
            case Transient():
                raise Unsupported("a generator, a view or a function within a container or variable")
            case Collection() if value.cls in MUTABLE:
                if type(holder) is StateVariable and not holder.is_constant:
                    raise Unsupported(_SHARED)
                borrowed = map_items(value, lambda one: self.take(one, holder, depth), value.cls)
                borrowed.is_borrowed = True
                return borrowed
            case Collection():
                return map_items(value, lambda one: self.take(one, holder, depth), value.cls)
            case Reference(root=root) if (root.depth if type(root) is Cell else 0) > depth:
                return self._take_cell(value, holder, depth)
        return value

    def _take_cell(self, reference: Reference, holder: Hashable, depth: int) -> Value:
        cell = reference.root
        if type(cell) is not Cell or reference.selector or cell.holder or cell.depth != len(self.binders):
            raise Unsupported(_SHARED)
        content = self._take_nested(self.store[cell], holder, depth)
        cell.holder = holder, len(self.log) + 1  # after the write that follows
        return content

    def _take_nested(self, owned: Value, holder: Hashable, depth: int) -> Value:
        match owned:
            case Union():
                return map_cases(owned, lambda one: self._take_nested(one, holder, depth))
            case Record():
                return Record(owned.cls, tuple(self._take_nested(one, holder, depth) for one in owned.values))
            case Collection(is_borrowed=False):
                parts = []
                for part in owned.renamed():
                    with self.under(TRUE, part.variables):
                        parts.append(part._replace(value=self._take_nested(part.value, holder, depth)))
                return owned.with_parts(parts)
        return self.take(owned, holder, depth)

    def write(self, access: Access, depth: int, change: Change) -> None:
        """Change the value to which the first `depth` items of the selector lead."""
        root, selector = access.root, access.selector[:depth]
        if type(root) is Cell:
            if root.holder is not None:
                raise Unsupported(
                    "a change through a local, after its container was stored; use the variable"
                )
            scope = Scope(tuple(self.binders[root.depth :]), given(self.path, root.path))
        elif self.is_step:
            scope = Scope(tuple(self.binders), self.path)
        else:
            raise Unsupported("a property that changes the state")
        if type(root) is StateVariable and root.nodes:
            scope, selector = scope.narrow(root.nodes.owner, selector[0]), selector[1:]
        self.log.append(access)
        self.store[root] = _change_within(self.store[root], selector, scope, change)

    def change(
        self, reference: Reference, mode: Mode, change: Change, *member: Value, value: Value = None
    ) -> None:
        """Change a container in place."""
        self._check_reference(reference)
        self._check_member(reference, member)
        if type(reference.root) is StateVariable and reference.root.is_constant:
            raise Unsupported("a change of a container that is no variable")

        def change_case(old: Value, scope: Scope) -> Value:
            def convert(one: Value) -> Value:
                return change(one, scope) if type(one) is Collection and one.cls is reference.cls else one

            return map_cases(old, convert)

        selector = (*reference.selector, *(member or [ANY_MEMBER]))
        self.write(Access(mode, reference.root, selector, value), len(reference.selector), change_case)


ANY_MEMBER: Final = Transient()
"""In a selector: it may be any member or key."""
IDENTITY: Final = Marker("identity")
"""In a selector: only which container a variable holds, which no change of its members affects."""


def _select_class(value: Value, cls: type) -> Collection:
    alike: list[tuple[Term, Collection]] = [
        (test, one) for test, one in cases(value) if type(one) is Collection and one.cls is cls
    ]
    if len(alike) == 1:
        [(_, only)] = alike
        return only
    return Collection(  # lists are never merged, so a union may have several
        cls,
        [part for test, one in alike for part in restrict(one, test).parts],
        is_ordered=cls is list and all(one.is_ordered for _, one in alike),
        may_repeat=any(one.may_repeat for _, one in alike),
    )


def _change_within(old: Value, selector: tuple[Value, ...], scope: Scope, change: Change) -> Value:
    if scope.condition is FALSE:
        return old
    if not selector:
        return change(old, scope)

    def change_entry(entry: Record) -> Record:
        key, value = entry.values
        return make_tuple(key, _change_within(value, selector[1:], scope.narrow(key, selector[0]), change))

    def change_dict(one: Value) -> Value:
        return map_items(one, change_entry, dict) if type(one) is Collection and one.cls is dict else one

    return map_cases(old, change_dict)
