"""Searches for a one-to-one renaming that satisfies constraints.

That is as hard as graph isomorphism, so the search backtracks, and has a limit on its work.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Set
from typing import Final, NamedTuple

MAX_WORK: Final = 200_000
"""The number of alternatives that one search may examine."""


class Binding(NamedTuple):
    """In this domain, the name has this value, and no other name has it."""

    domain: Hashable
    name: Hashable
    value: Hashable
    field: str | None = None
    """Where the value is, if it is a generated one."""


class Choice(NamedTuple):
    """All constraints of some alternative hold."""

    alternatives: list[list[Constraint]]


type Constraint = Binding | Choice
type _Renaming = dict[tuple[str, Hashable, Hashable], Hashable]
"""Has the value of each name, and the name of each value."""


def solve(constraints: list[Constraint]) -> bool | None:
    """Return whether the constraints can be satisfied, or None if the limit is reached."""
    if _solve_greedily(constraints, {}):
        return True
    if _lacks_values(constraints):
        return False
    work = 0
    stack: list[tuple[_Renaming, list[Constraint], list[Choice]]] = [({}, constraints, [])]
    while stack:
        if work > MAX_WORK:
            return None
        renaming, chosen, choices = stack.pop()
        renaming = dict(renaming)
        if not all(_bind(item, renaming) for item in chosen if isinstance(item, Binding)):
            continue
        choices = [*choices, *(item for item in chosen if isinstance(item, Choice))]
        if not choices:
            return True
        work += sum(len(choice.alternatives) for choice in choices)
        choices = [_narrow(choice, renaming) for choice in choices]
        narrowest, *rest = sorted(choices, key=lambda choice: len(choice.alternatives))
        stack += [(renaming, alternative, rest) for alternative in reversed(narrowest.alternatives)]
    return False


def find_conflict(constraints: list[Constraint]) -> list[str]:
    """Return a minimal set of fields whose constraints cannot be satisfied."""
    fields = {binding.field for binding in _iter_bindings(constraints) if binding.field is not None}
    omitted: set[str] = set()
    for field in sorted(fields):
        if solve(omit_fields(constraints, omitted | {field})) is False:
            omitted.add(field)
    return sorted(fields - omitted)


def _solve_greedily(constraints: list[Constraint], renaming: _Renaming) -> bool:
    """Take the first alternative that fits, without backtracking. That is enough for most runs."""
    if not all(_bind(item, renaming) for item in constraints if isinstance(item, Binding)):
        return False
    for item in constraints:
        if isinstance(item, Choice):
            first = next((option for option in item.alternatives if _is_compatible(option, renaming)), None)
            if first is None or not _solve_greedily(first, renaming):
                return False
    return True


def _bind(binding: Binding, renaming: _Renaming) -> bool:
    domain, name, value, _ = binding
    return (
        renaming.setdefault(("value of", domain, name), value) == value
        and renaming.setdefault(("name of", domain, value), name) == name
    )


def _narrow(choice: Choice, renaming: _Renaming) -> Choice:
    return Choice([option for option in choice.alternatives if _is_compatible(option, renaming)])


def _is_compatible(constraints: list[Constraint], renaming: _Renaming) -> bool:
    for item in constraints:
        if isinstance(item, Binding) and (
            renaming.get(("value of", item.domain, item.name), item.value) != item.value
            or renaming.get(("name of", item.domain, item.value), item.name) != item.name
        ):
            return False
    return True


def _lacks_values(constraints: list[Constraint]) -> bool:
    """Return whether a field has fewer values than names. Backtracking would try every order of its rows."""
    names, values = defaultdict(set), defaultdict(set)
    for domain, field, name in _collect_required(constraints):
        names[domain, field].add(name)
    for binding in _iter_bindings(constraints):
        values[binding.domain, binding.field].add(binding.value)
    return any(len(values[place]) < len(names[place]) for place in names)


def _collect_required(constraints: list[Constraint]) -> set[tuple[Hashable, str | None, Hashable]]:
    """Return the domain, the field and the name of what every solution binds."""
    required = set()
    for item in constraints:
        if isinstance(item, Binding):
            required.add((item.domain, item.field, item.name))
        else:
            required |= set.intersection(*map(_collect_required, item.alternatives))
    return required


def _iter_bindings(constraints: list[Constraint]) -> Iterator[Binding]:
    for item in constraints:
        if isinstance(item, Binding):
            yield item
        else:
            for alternative in item.alternatives:
                yield from _iter_bindings(alternative)


def omit_fields(constraints: list[Constraint], fields: Set[str]) -> list[Constraint]:
    kept: list[Constraint] = []
    for item in constraints:
        if isinstance(item, Choice):
            kept.append(Choice([omit_fields(alternative, fields) for alternative in item.alternatives]))
        elif item.field not in fields:
            kept.append(item)
    return kept
