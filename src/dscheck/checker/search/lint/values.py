"""Reachable values that the annotation of their variable, or of a message's field, excludes.

Each distinct value of a place is tested once, after the search. States are read only if one fails.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.values import format_value
from dscheck.checker.notation.variables import TableVariable
from dscheck.checker.rules.networks import Queue
from dscheck.checker.rules.slot import Slot, State, number_at
from dscheck.checker.rules.system import System
from dscheck.checker.search.lint.finite_types import (
    FiniteTypes,
    find_annotation,
    find_entry_type,
    find_item_type,
    format_annotation,
    list_fields,
)
from dscheck.common.errors import DscheckError

if TYPE_CHECKING:
    from dscheck.checker.search.diagnostics.coverage import StateStore

_MAX_SCANNED_STATES: Final = 300_000
"""At most this many stored states are scanned for the first step that leads to an excluded value."""
_SMALL_SEARCH: Final[dict[str, Any]] = {"states": 5_000, "seconds": 2.0}
"""Symbolic search and random walks store no paths, so a new search with these limits finds that step."""


class Subject(NamedTuple):
    """A variable or field, which gets at most one warning."""

    name: str
    annotation: str


class _Misfit(NamedTuple):
    """A value of one slot that an annotation excludes."""

    subject: Subject
    slot: int
    number: int
    description: str

    def is_in(self, state: State) -> bool:
        return number_at(state, self.slot) == self.number


def find_excluded_values(system: System, store: StateStore | None, stored: int) -> dict[Subject, str]:
    """Return a warning for each variable or field that had an excluded value.

    Args:
        system: The system after its search.
        store: Its states; None after random walks.
        stored: The number of states, if `store` is an explicit search.
    """
    misfits = list(_find_misfits(system))
    if misfits and store is not None:  # a declared value that `setup` replaces is in no state
        seen = [set(numbers) for numbers in store.values()]
        misfits = [one for one in misfits if one.number in (seen[one.slot] if one.slot < len(seen) else [0])]
    elif misfits:
        misfits = [one for one in misfits if one.number or any(map(one.is_in, system.initial))]
    if not misfits:
        return {}
    texts = {one.subject: f"{one.description} in some state" for one in reversed(misfits)}
    if isinstance(store, Search):
        texts |= _describe_first_steps(system, store, stored, misfits)
    else:
        with suppress(DscheckError):  # it may visit states that the walks did not
            texts |= _search_first_steps(system, texts.keys())
    subjects = dict.fromkeys(one.subject for one in misfits)
    return {one: f"{texts[one]}, but `{one.name}` is annotated {one.annotation}" for one in subjects}


def _search_first_steps(original: System, subjects: Collection[Subject]) -> dict[Subject, str]:
    system = System(original.model, properties=())
    search = Search(system.rules, system, system.initial)
    stored = sum(search.breadth_first(**_SMALL_SEARCH).stored)
    misfits = [one for one in _find_misfits(system) if one.subject in subjects]
    return _describe_first_steps(system, search, stored, misfits)


def _describe_first_steps(
    system: System, search: Search, stored: int, misfits: Sequence[_Misfit]
) -> dict[Subject, str]:
    """Describe, for each subject, its first excluded value and the step that leads to it."""
    pending: dict[int, dict[int, _Misfit]] = {}
    for misfit in misfits:
        pending.setdefault(misfit.slot, {})[misfit.number] = misfit
    texts: dict[Subject, str] = {}
    subjects = len({one.subject for one in misfits})
    for index in range(min(stored, _MAX_SCANNED_STATES)):
        state = search.state(index)
        for slot, by_number in pending.items():
            found = by_number.get(number_at(state, slot))
            if found is not None and found.subject not in texts:
                path = search.path(index)
                tree, _, last = path[-1]  # with symmetry, a permutation of `state`
                found = next(
                    (one for one in misfits if one.subject == found.subject and one.is_in(last)), found
                )
                when = f"after {system.instances[tree].label()}" if len(path) > 1 else "at the start"
                texts[found.subject] = f"{found.description} {when}"
        if len(texts) == subjects:
            break
    return texts


def _find_misfits(system: System) -> Iterator[_Misfit]:
    model, slots = type(system.model), system.encoding.slots
    types = FiniteTypes(model)
    yield from _find_in_variables([slots[p] for p in system.encoding.places() if slots.has(p)], types, model)
    for place in filter(slots.has, system.encoding.network.places()):
        excluded: dict[int, list[Subject]] = {}  # by the message's id, since many queues have the same head
        for number, value in enumerate(slots[place].values):
            message = value.head if isinstance(value, Queue) else place.key
            if number and isinstance(message, Message):
                if id(message) not in excluded:
                    excluded[id(message)] = list(_find_excluded_fields(message, types, model))
                for subject in excluded[id(message)]:
                    yield _Misfit(subject, slots[place].number, number, f"{message!r} is in flight")


def _find_in_variables(slots: Sequence[Slot], types: FiniteTypes, model: type) -> Iterator[_Misfit]:
    variables: dict[tuple[type, str], list[Slot]] = {}
    for slot in slots:
        variables.setdefault((type(slot.place.owner), slot.place.name), []).append(slot)
    for (cls, name), own in variables.items():
        annotation = part = find_annotation(cls, name, model)
        if isinstance(getattr(cls, name, None), TableVariable):
            part = find_entry_type(part)
        collection = own[0].place.within
        key_test = types.build_test(find_item_type(part)) if collection else None
        is_dict = collection is not None and collection.empty is not None
        test = (
            None
            if collection and not is_dict
            else types.build_test(find_entry_type(part) if is_dict else part)
        )
        subject = Subject(name, format_annotation(annotation))
        for slot in own if test or key_test else ():
            for number, stored in enumerate(slot.values):
                if collection and not stored:
                    continue
                value = stored[0] if is_dict else stored
                if (key_test and not key_test(slot.place.key)) or (test and not test(value)):
                    is_member = collection and not is_dict
                    text = str(slot.place) if is_member else f"{slot.place} = {format_value(value)}"
                    yield _Misfit(subject, slot.number, number, text)


def _find_excluded_fields(message: Message, types: FiniteTypes, model: type) -> Iterator[Subject]:
    test_message = types.build_test(type(message))
    if test_message is None or test_message(message):
        return
    for name in list_fields(type(message)):
        annotation = find_annotation(type(message), name, model)
        if (test := types.build_test(annotation)) and not test(getattr(message, name)):
            yield Subject(name, format_annotation(annotation))
