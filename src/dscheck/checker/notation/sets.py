"""Set variables: their members are tested one by one, or counted, but never read as one value.

Reading a whole set would need a method run for every possible set. So reading a set variable returns a
`TrackedSet`, which observes only what each operation needs:

    s.votes.add(peer)       observes nothing
    peer in s.votes         observes one membership
    len(s.votes)            observes one number
    s.votes == {s1, s2}     observes the size, and if that is 2, whether s1 and s2 are members

A built-in set as an operand is iterated in sorted order (`in_order`). Its own order differs between
processes, and the order of observations must not.

After `s.votes = new`, the variable holds a `TrackedSet` that forwards to the borrowed set `new`.
"""

import sys
from collections.abc import Hashable, Iterable, Iterator, MutableSet, Set
from typing import Any

from dscheck.checker.notation import values
from dscheck.checker.notation.bytecode import is_starting_loop, is_testing_membership
from dscheck.checker.notation.codec import Proxy, SortedSet
from dscheck.checker.notation.copies import restore_nodes
from dscheck.checker.notation.global_objects import copy_constant
from dscheck.checker.notation.held_objects import BorrowedContainer, apply_reflected
from dscheck.checker.notation.messages import seal, unseal
from dscheck.checker.notation.run import Collection, Run, current_run, require_run
from dscheck.checker.notation.values import NotAValue, in_order
from dscheck.common.errors import ModelError


class ObservedSet(NotAValue, Set[Any]):
    """The reading methods of `set`, in terms of `in`, `len` and iteration. Operators return built-in sets."""

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Set):
            return NotImplemented
        return len(self) == len(other) and all(element in self for element in in_order(other))

    def __hash__(self) -> int:
        """Allow ``s.votes in quorums``, where Python treats a set as a frozenset.

        Any other use as a key fails, as it does for a built-in set. The caller's bytecode shows which it is.
        """
        if not is_testing_membership(sys._getframe(1)):
            raise TypeError("unhashable type: 'set'; write frozenset(...) around it")
        return hash(frozenset(self))

    def __le__(self, other: Set[Any]) -> bool:
        return len(self) <= len(other) and all(element in other for element in self)

    def __lt__(self, other: Set[Any]) -> bool:
        return len(self) < len(other) and all(element in other for element in self)

    def __ge__(self, other: Set[Any]) -> bool:
        return len(self) >= len(other) and all(element in self for element in in_order(other))

    def __gt__(self, other: Set[Any]) -> bool:
        return len(self) > len(other) and all(element in self for element in in_order(other))

    def __and__(self, other: Iterable[Any]) -> set[Any]:
        return {element for element in in_order(other) if element in self}

    def __or__(self, other: Iterable[Any]) -> set[Any]:
        return {*self, *other}

    def __sub__(self, other: Iterable[Any]) -> set[Any]:
        return {*self} - {*other}

    # Python also calls these for `builtin &= s.votes` and the like. `apply_reflected` then stores the result
    # in the built-in set, so that other references to that set see the change.
    def __rand__(self, other: Iterable[Any]) -> Any:
        return apply_reflected(other, self & other)

    def __ror__(self, other: Iterable[Any]) -> Any:
        return apply_reflected(other, self | other)

    def __rxor__(self, other: Iterable[Any]) -> Any:
        return apply_reflected(other, self ^ other)

    def __rsub__(self, other: Iterable[Any]) -> Any:
        return apply_reflected(other, {element for element in in_order(other) if element not in self})

    def __xor__(self, other: Iterable[Any]) -> set[Any]:
        return {*self} ^ {*other}

    def isdisjoint(self, other: Iterable[Any]) -> bool:
        return not any(element in self for element in in_order(other))

    def issubset(self, other: Iterable[Any]) -> bool:
        return self <= {*other}

    def issuperset(self, other: Iterable[Any]) -> bool:
        return self >= {*other}

    def union(self, *others: Iterable[Any]) -> set[Any]:
        return {*self}.union(*others)

    def intersection(self, *others: Iterable[Any]) -> set[Any]:
        return self & set.intersection(*map(set, others)) if others else {*self}

    def difference(self, *others: Iterable[Any]) -> set[Any]:
        return {*self}.difference(*others)

    def symmetric_difference(self, other: Iterable[Any]) -> set[Any]:
        return self ^ other

    def copy(self) -> set[Any]:
        return {*self}

    def __copy__(self) -> set[Any]:
        return {*self}

    def __deepcopy__(self, _: object) -> set[Any]:
        return {*self}


def _to_element(value: Any) -> Any:
    """Return the member to look up for a value. As in Python, a set finds the equal frozenset."""
    return seal(restore_nodes(frozenset(value) if isinstance(value, set) else value))


class BorrowedSet(BorrowedContainer):
    """A built-in set that the method assigned to a variable. It implements the set methods of `Run`."""

    is_sorted = True

    def contains(self, _: Collection, element: Hashable) -> bool:
        return element in self.container

    def put(self, _: Collection, element: Hashable, member: bool) -> None:
        if member:
            self.container.add(element)
        else:
            self.container.discard(element)

    def size(self, _: Collection) -> int:
        return len(self.container)

    def members(self, _: Collection) -> Iterator[Any]:
        return iter(in_order(self.container) if self.is_sorted else list(self.container))


class TrackedSet(ObservedSet, Proxy, MutableSet[Any]):
    """The set in a variable. It is backed by the state, or by a built-in set that this run assigned."""

    _invalid_reason = (
        "a set variable, whose members differ from state to state; write frozenset(...) around it"
    )
    _imitated_class = set

    def __init__(self, collection: Collection, builtin: BorrowedSet | None = None) -> None:
        self._collection, self.builtin = collection, builtin
        self._change_count = 0
        """The number of additions and removals through this object, by which an iterator detects a change."""

    @property
    def _name(self) -> str:
        return str(self._collection)

    @property
    def _run(self) -> Run | BorrowedSet:
        """The object that has the members: the assigned built-in set, or else the current run."""
        return self.builtin or require_run(self._collection)

    def __contains__(self, element: Any) -> bool:
        run, element = self._run, _to_element(element)
        return self._can_hold(element) and run.contains(self._collection, element)

    def __iter__(self) -> Iterator[Any]:
        return self._members(self._change_count, is_starting_loop(sys._getframe(1)))

    def _members(self, change_count: int, is_loop: bool) -> Iterator[Any]:
        """Yield the members, and raise if the set has changed since the iterator was created.

        With `is_loop`, they go straight to a `Loop`, which may skip some.
        """
        if self._change_count == change_count:
            run, loop = self._run, None
            if is_loop and not isinstance(run, BorrowedSet):
                loop = run.open_loop(sys._getframe(1), self._collection.owner)
            for member in (loop or run).members(self._collection):
                yield unseal(member)
                if self._change_count != change_count:
                    break
        if self._change_count != change_count:
            raise ModelError(
                f"{self._name} is modified during iteration; loop over a copy, `for x in set(...)`"
            )

    def to_builtin(self) -> set[Any]:
        return self.builtin.container if self.builtin else {*self}

    def __len__(self) -> int:
        return self._run.size(self._collection)

    def __repr__(self) -> str:
        return f"<set {self._name}>" if current_run() is None else f"{{{', '.join(map(repr, self))}}}"

    def _can_hold(self, element: Any) -> bool:
        return self._collection.owner.layout.can_hold(self._collection, element)

    def _validate(self, elements: Iterable[Any]) -> list[Any]:
        checked = list(map(seal, restore_nodes(tuple(in_order(elements)), self._collection)))
        for element in checked:
            if not values.is_value(element):
                self._collection.owner.layout.check_mutable_member(self._collection, element)
                values.check_value(element, f"element of {self._name}")
            if not self._can_hold(element):
                universe = ", ".join(map(repr, self._collection.universe or ()))
                raise ModelError(
                    f"{self._name} cannot hold {element!r}: its annotation allows only {universe}; "
                    "add one of these, or annotate the set with another type"
                )
        return checked

    def replaced_by(self, value: Any) -> TrackedSet:
        if isinstance(value, TrackedSet):
            return value
        if not isinstance(value, Set):
            raise ModelError(f"{self._name}: {value!r} is not a set; write {{...}}, set(...) or set()")
        self._validate(value := copy_constant(value))
        # A mutable built-in set is borrowed as it is, and so is a `SortedSet`, its subclass that iterates in
        # order. Any other kind, such as a frozenset, is copied.
        members = value if type(value) is set or issubclass(type(value), SortedSet) else set(value)
        return TrackedSet(self._collection, BorrowedSet(members))

    def fill(self, members: Iterable[Any]) -> None:
        members = self._validate(members)
        self.clear()
        self.update(members)

    def add(self, element: Any) -> None:
        self.update((element,))

    def discard(self, element: Any) -> None:
        element = _to_element(element)
        if self._can_hold(element):
            self._put(element, False)

    def clear(self) -> None:
        """Remove all members. They are observed only if the annotation does not list the possible ones."""
        universe = self._collection.universe
        candidates = in_order(self) if universe is None else universe
        for element in candidates:
            self.discard(element)

    def update(self, *others: Iterable[Any]) -> None:
        elements = [element for other in others for element in self._validate(other)]
        for element in elements:
            self._put(element, True)

    def difference_update(self, *others: Iterable[Any]) -> None:
        elements = [element for other in others for element in in_order(other)]  # `other` may be this set
        for element in elements:
            self.discard(element)

    def _put(self, element: Any, member: bool) -> None:
        self._change_count += 1
        if not isinstance(run := self._run, BorrowedSet):
            run.bindings.note_change(self._collection)
        run.put(self._collection, element, member)

    def intersection_update(self, *others: Iterable[Any]) -> None:
        self.fill(self.intersection(*others))

    def symmetric_difference_update(self, other: Iterable[Any]) -> None:
        self.fill(self ^ other)

    def __ior__(self, other: Iterable[Any]) -> TrackedSet:  # type: ignore[override]
        self.update(other)
        return self

    def __isub__(self, other: Iterable[Any]) -> TrackedSet:  # type: ignore[override]
        self.difference_update(other)
        return self

    def __iand__(self, other: Iterable[Any]) -> TrackedSet:  # type: ignore[override]
        self.intersection_update(other)
        return self

    def __ixor__(self, other: Iterable[Any]) -> TrackedSet:  # type: ignore[override]
        self.symmetric_difference_update(other)
        return self
