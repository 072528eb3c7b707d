"""Matches a value with a pattern, each hole on its own. What the holes must agree on becomes constraints."""

from collections import defaultdict
from collections.abc import Iterable, Set
from dataclasses import dataclass
from numbers import Number
from typing import Final

from dscheck.testing.handlers.comparison.constraints import Binding, Choice, Constraint
from dscheck.testing.handlers.comparison.holes import (
    Expiry,
    Hole,
    PossibleId,
    Superset,
    Template,
    Time,
    Variable,
    Wildcard,
    normalize_token,
    read_integer,
)
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.values import Bag, Node, Value, pair_items

_MAX_ID_DISTANCE: Final = 1000
"""A number that is this close to that of the base may be a new id, even if other data has it too."""
type _Candidates = list[dict[int, list[Constraint]]]
"""For each pattern, the indices of the values that match it, with the constraints."""


@dataclass(frozen=True)
class Matcher:
    run: Outcome
    constants: Set[Value]
    """Values that are known not to be generated, such as the token that a handler should have replaced."""
    guesses_ids: bool = False
    """Whether a `PossibleId` may be renamed."""
    exact_fields: Set[str] = frozenset()
    """The fields in which a `Wildcard`, a `Superset` or an unnamed `PossibleId` matches only its example."""

    def match(self, pattern: Value, value: Value) -> list[Constraint] | None:
        """Return the constraints under which the value matches, or None if it cannot."""
        if isinstance(pattern, Hole):
            return self._match_hole(pattern, value)
        if pattern == value:
            return []
        if isinstance(pattern, Node) and isinstance(value, Node):
            pairs = pair_items(pattern, value)
            return None if pairs is None else self.match_all((part, item) for _, part, item in pairs)
        if isinstance(pattern, Bag) and isinstance(value, Bag):
            patterns, values = pattern.subtract(value), value.subtract(pattern)
            return self._match_members(patterns, values) if len(patterns) == len(values) else None
        return None

    def match_all(self, pairs: Iterable[tuple[Value, Value]]) -> list[Constraint] | None:
        constraints = []
        for pattern, value in pairs:
            if (found := self.match(pattern, value)) is None:
                return None
            constraints += found
        return constraints

    def list_unmatched(self, pattern: Bag, value: Bag) -> tuple[list[Value], list[Value]]:
        """Return the members of each bag that are left when as many as possible are matched."""
        patterns, values = pattern.subtract(value), value.subtract(pattern)
        owners = _find_maximum_matching(self._list_candidates(patterns, values))
        matched = set(owners.values())
        return (
            [member for index, member in enumerate(patterns) if index not in matched],
            [member for index, member in enumerate(values) if index not in owners],
        )

    def _match_hole(self, hole: Hole, value: Value) -> list[Constraint] | None:
        is_exact = hole.field in self.exact_fields
        match hole:
            case Wildcard() if is_exact:
                return [] if hole.equals_example(value, self.run) else None
            case PossibleId(is_named=False) | Superset() if is_exact:
                return [] if value == hole.example else None
            case Variable() if (generated := self._read_generated(hole, value)) is not None:
                return [Binding(hole.domain, hole.name, generated, hole.field)]
            case Time() | Expiry() if hole.matches(value, self.run):
                return []
            case Wildcard() if not hole.is_typed or _have_same_type(hole.example, value):
                return []
            case PossibleId():
                return self._match_possible_id(hole, value)
            case Template() if isinstance(value, str) and (found := hole.regex.fullmatch(value)):
                holes = [part for part in hole.parts if isinstance(part, Hole)]
                return self.match_all(zip(holes, found.groups(), strict=True))
            case Superset() if isinstance(value, Bag):
                return self._match_members(hole.members.subtract(value), value.subtract(hole.members))
        return None

    def _read_generated(self, variable: Variable, value: Value) -> Value:
        """Return the value in its normal form, or None if the variable's generator cannot have given it."""
        example = variable.example
        if variable.is_integer:
            number, expected = read_integer(value), read_integer(example) or 0
            if number is None or number <= 0 < expected < _MAX_ID_DISTANCE:
                return None
            return None if value in self.constants and abs(number - expected) > _MAX_ID_DISTANCE else number
        assert isinstance(example, str | bytes)
        if not isinstance(value, str | bytes) or len(value) < len(example) / 2:
            return None
        return None if value in self.constants and value != example else normalize_token(value)

    def _match_possible_id(self, hole: PossibleId, value: Value) -> list[Constraint] | None:
        number = read_integer(value)
        if not self.guesses_ids or number is None:
            return [] if value == hole.example else None
        name, source = read_integer(hole.example), ("source", hole.field, hole.position)
        alternatives: list[list[Constraint]] = [
            [Binding(source, None, table), Binding(table, name, number, hole.field)] for table in hole.tables
        ]
        if value == hole.example:
            alternatives.append([Binding(source, None, None)])
        return [Choice(alternatives)]

    def _match_members(self, patterns: list[Value], values: list[Value]) -> list[Constraint] | None:
        candidates = self._list_candidates(patterns, values)
        if len(_find_maximum_matching(candidates)) < len(patterns):
            return None
        if not any(found for options in candidates for found in options.values()):
            return []
        bag = object()  # the domain in which each pattern is bound to a member of its own
        constraints: list[Constraint] = []
        for index, options in enumerate(candidates):
            alternatives = [[Binding(bag, index, member), *found] for member, found in options.items()]
            constraints += alternatives[0] if len(alternatives) == 1 else [Choice(alternatives)]
        return constraints

    def _list_candidates(self, patterns: list[Value], values: list[Value]) -> _Candidates:
        """Try each pattern on the values that have its rarest constant cell."""
        holders = defaultdict(list)
        for index, value in enumerate(values):
            for cell in _list_constant_cells(value):
                holders[cell].append(index)
        candidates = []
        for pattern in patterns:
            groups = [holders[cell] for cell in _list_constant_cells(pattern)]
            indices = min(groups, key=len) if groups else range(len(values))
            matches = {index: self.match(pattern, values[index]) for index in indices}
            candidates.append({index: found for index, found in matches.items() if found is not None})
        return candidates


def _have_same_type(first: Value, second: Value) -> bool:
    types = (type(first), Number, str | bytes)
    return any(isinstance(first, cls) and isinstance(second, cls) for cls in types)


def _list_constant_cells(row: Value) -> list[tuple[int, Value]]:
    if not isinstance(row, Node) or row.is_partial:
        return []
    return [(index, cell) for index, cell in enumerate(row.items) if not isinstance(cell, (Hole, Node, Bag))]


def _find_maximum_matching(candidates: _Candidates) -> dict[int, int]:
    """Return the pattern of each matched value, by Kuhn's algorithm."""
    owners: dict[int, int] = {}
    for start in range(len(candidates)):
        owners |= _find_augmenting_path(start, candidates, owners)
    return owners


def _find_augmenting_path(start: int, candidates: _Candidates, owners: dict[int, int]) -> dict[int, int]:
    """Return the changes to `owners` that match one more pattern, if that is possible."""
    queue: list[tuple[int, dict[int, int]]] = [(start, {})]
    seen = set()
    for pattern, changes in queue:
        if free := [value for value in candidates[pattern] if value not in owners]:
            return changes | {free[0]: pattern}
        for value in candidates[pattern]:
            if value not in seen:
                seen.add(value)
                queue.append((owners[value], changes | {value: pattern}))
    return {}
