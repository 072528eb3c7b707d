"""Reachable values that the annotation of their variable, or of a message's field, excludes.

If `role: Literal["leader", "follower"]` is assigned a misspelt string, the doubt begins:

    s1.role = 'laeder' after elect(s1), but `role` is annotated ...

Each state slot has a list of its distinct values, so each value is tested only once, after the search. States
are read only if a value fails, to find the first step that produces it.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from inspect import getattr_static
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.parameters import Param, list_annotated_values
from dscheck.checker.notation.values import format_value
from dscheck.checker.notation.variables import TableVariable
from dscheck.checker.rules.networks import Queue
from dscheck.checker.rules.slot import Slot, State, number_at
from dscheck.checker.rules.slot_table import Slots
from dscheck.checker.rules.system import System
from dscheck.checker.search.lint.finite_types import (
    FiniteTypes,
    find_annotation,
    find_entry_type,
    find_item_type,
    format_annotation,
    list_fields,
)
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.errors import DscheckError

if TYPE_CHECKING:
    from dscheck.checker.search.diagnostics.coverage import StateStore

_SCAN_WORK: Final = 2e-6
"""For each stored state that is scanned for the first step that leads to an excluded value."""
_MAX_SEARCHED_STATES: Final = 5_000
"""Symbolic search and random walks store no paths, so a new search of these many states finds that step."""


class Subject(NamedTuple):
    """A variable or field, which gets at most one doubt."""

    name: str
    annotation: str


class _ExcludedValue(NamedTuple):
    subject: Subject
    slot: int
    number: int
    """The value code."""
    description: str
    """Such as `s1.role = 'laeder'`."""

    def is_in(self, state: State) -> bool:
        return number_at(state, self.slot) == self.number


def find_excluded_values(system: System, store: StateStore | None, stored: int) -> dict[Subject, Doubt]:
    """Return a doubt for each variable or field that had an excluded value. See `find_mistakes`."""
    excluded = _keep_reached(system, store, list(_iter_excluded_values(system)))
    if not excluded:
        return {}
    # A text without a step, in case none is found. With `reversed`, the first value of each subject is kept.
    texts = {value.subject: f"{value.description} in some state" for value in reversed(excluded)}
    if isinstance(store, Search):
        texts |= _describe_first_steps(system, store, stored, excluded)
    else:
        # The new search may reach an error in the model that the original one did not.
        with suppress(DscheckError):
            texts |= _search_first_steps(system, texts.keys())
    return {
        subject: _build_doubt(texts[subject], subject)
        for subject in dict.fromkeys(value.subject for value in excluded)
    }


def _build_doubt(observation: str, subject: Subject) -> Doubt:
    reason = f"{observation}, but `{subject.name}` is annotated {subject.annotation}"
    return Doubt(reason, name=name_doubt("outside-annotation", subject.name))


def find_excluded_parameters(model: Model) -> Iterator[Doubt]:
    """Find a parameter outside its annotation, or such a constant that replaces it in a subclass."""
    cls = type(model)
    for name in dict.fromkeys(name for _, name, member in list_members(cls) if isinstance(member, Param)):
        value = getattr_static(model, name)
        allowed = list_annotated_values(cls, name, type(value)) if isinstance(value, int | str) else []
        if allowed and value not in allowed:
            annotation = format_annotation(find_annotation(cls, name, cls))
            yield _build_doubt(f"{model}.{name} is {value!r}", Subject(name, annotation))


def _keep_reached(
    system: System, store: StateStore | None, values: list[_ExcludedValue]
) -> list[_ExcludedValue]:
    """Drop the values that are in no state, such as a declared value (code 0) that `setup` replaces."""
    if not values:
        return []
    # Random walks keep no states. A value other than the default is taken as reached, because the model has
    # produced it. The default is always listed, so it counts only if an initial state has it.
    if store is None:
        return [value for value in values if value.number or any(map(value.is_in, system.initial))]
    # A state slot beyond this list has its default in all states.
    seen = [set(numbers) for numbers in store.values()]
    return [
        value for value in values if value.number in (seen[value.slot] if value.slot < len(seen) else [0])
    ]


def _search_first_steps(original: System, subjects: Collection[Subject]) -> dict[Subject, str]:
    """Like `_describe_first_steps`, with a small new search."""
    system = System(original.model, properties=())
    search = Search(system.rules, system, system.initial)
    system.allowance = original.allowance
    stored = sum(system.search_within_allowance(search, states=_MAX_SEARCHED_STATES).stored)
    excluded_values = [value for value in _iter_excluded_values(system) if value.subject in subjects]
    return _describe_first_steps(system, search, stored, excluded_values)


def _describe_first_steps(
    system: System, search: Search, stored: int, excluded: Sequence[_ExcludedValue]
) -> dict[Subject, str]:
    by_slot: dict[int, dict[int, _ExcludedValue]] = {}
    for value in excluded:
        by_slot.setdefault(value.slot, {})[value.number] = value
    texts: dict[Subject, str] = {}
    subject_count = len({value.subject for value in excluded})
    for index in range(int(min(stored, system.allowance.total / _SCAN_WORK))):
        state = search.state(index)
        for slot, by_number in by_slot.items():
            held = by_number.get(number_at(state, slot))
            if held is not None and held.subject not in texts:
                path = search.path(index)
                # With symmetry reduction, the path may end in a permutation of `state`, so that another node
                # has the value.
                tree, _, last = path[-1]
                in_last = (value for value in excluded if value.subject == held.subject and value.is_in(last))
                when = f"after {system.instances[tree].label()}" if len(path) > 1 else "at the start"
                texts[held.subject] = f"{next(in_last, held).description} {when}"
        if len(texts) == subject_count:
            break
    return texts


def _iter_excluded_values(system: System) -> Iterator[_ExcludedValue]:
    """Yield the excluded values of all variables, and then those of all messages. Some may be in no state."""
    model, slots = type(system.model), system.encoding.slots
    types = FiniteTypes(model)
    variable_slots = [slots[place] for place in system.encoding.places() if slots.has(place)]
    yield from _find_in_variables(slots, variable_slots, types, model)
    for place in filter(slots.has, system.encoding.network.places()):
        excluded: dict[int, list[Subject]] = {}  # by the message's id, since many queues have the same head
        for number, value in enumerate(slots[place].values):
            # The slot holds the queue of a channel, of which only the head is tested, or counts the copies of
            # the message that is its key. Code 0 means no message.
            message = value.head if isinstance(value, Queue) else place.key
            if number and isinstance(message, Message):
                if id(message) not in excluded:
                    excluded[id(message)] = list(_find_excluded_fields(message, types, model))
                for subject in excluded[id(message)]:
                    yield _ExcludedValue(subject, slots[place].number, number, f"{message!r} is in flight")


def _find_in_variables(
    table: Slots, slots: Sequence[Slot], types: FiniteTypes, model: type
) -> Iterator[_ExcludedValue]:
    """Yield the excluded values among the slots of variables. What is tested depends on the kind of variable:

    kind     slots                    a slot holds                         tested
    plain    one                      the value                            the value
    table    one for each entry       the entry's value                    the value
    set      one for each element     whether the element is a member      the key, if it is a member
    dict     one for each key         (value,), or false if it is absent   the key and value, if present
    """
    variables: dict[tuple[type, str], list[Slot]] = {}
    for slot in slots:
        variables.setdefault((type(slot.place.owner), slot.place.name), []).append(slot)
    for (cls, name), variable_slots in variables.items():
        annotation = value_type = find_annotation(cls, name, model)
        if isinstance(getattr(cls, name, None), TableVariable):
            value_type = find_entry_type(value_type)
        collection = variable_slots[0].place.within
        key_test = types.build_test(find_item_type(value_type)) if collection else None
        is_dict = collection is not None and collection.empty is not None
        is_set = collection is not None and not is_dict
        test = None if is_set else types.build_test(find_entry_type(value_type) if is_dict else value_type)
        subject = Subject(name, format_annotation(annotation))
        if not (test or key_test):
            continue
        for slot in variable_slots:
            for holder, number, stored in _list_values(table, slot):
                if collection and not stored:
                    continue
                value = unpack(stored[0] if is_dict else stored)
                if (key_test and not key_test(slot.place.key)) or (test and not test(value)):
                    text = str(slot.place) if is_set else f"{slot.place} = {format_value(value)}"
                    if holder is not slot:
                        text = f"{holder.place} = {format_value(holder.values[number])}"
                    yield _ExcludedValue(subject, holder.number, number, text)


def _list_values(table: Slots, slot: Slot) -> Iterator[tuple[Slot, int, Any]]:
    """Yield the values of a place, each with its slot and code. In a split one, one part varies at a time."""
    yield from ((slot, *numbered) for numbered in slot.cover_values().items())
    _, *parts = table.list_slots(slot.place)
    for varied in parts:
        for number, value in varied.cover_values().items():
            stored = [value if part is varied else part.values[0] for part in parts]
            yield varied, number, table.splits[slot.place].join(stored, is_padded=True)


def _find_excluded_fields(message: Message, types: FiniteTypes, model: type) -> Iterator[Subject]:
    test_message = types.build_test(type(message))
    if test_message is None or test_message(message):
        return
    for name in list_fields(type(message)):
        annotation = find_annotation(type(message), name, model)
        if (test := types.build_test(annotation)) and not test(getattr(message, name)):
            yield Subject(name, format_annotation(annotation))
