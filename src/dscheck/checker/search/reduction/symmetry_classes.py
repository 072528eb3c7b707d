"""Find the classes of nodes that are interchangeable in a model's initial states.

If s1 starts as the leader, and s2 and s3 as followers, the only class is [s2, s3]: swapping these two maps
the initial states to themselves.
"""

from collections.abc import Callable, Hashable, Sequence
from functools import cache
from itertools import starmap
from math import factorial, prod
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Rules
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import key
from dscheck.checker.rules.encoding import Encoding
from dscheck.checker.rules.reduction.transposition import Atom, NotPermutable, Transposition, map_to_abstract
from dscheck.checker.rules.runs.tracked_run import encode_initial_states

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System

Classes = list[list[Atom]]
_MAX_CLASS_SIZE: Final = 6
_MAX_PERMUTATIONS: Final = 1_000
"""Canonicalisation tries all permutations, so a larger class is split or truncated."""
_MAX_CANDIDATES: Final = 2 * _MAX_CLASS_SIZE
"""Only the first nodes of a type are tested for symmetry."""


def find_initial_classes(system: System, candidates: Classes | None = None) -> Classes:
    """Return the parts of the candidates, by default of all, that are symmetric in the initial states.

    If the model refines an abstract model, `system.spec`, a swap must preserve the initial states of both.
    """
    model = system.model

    @cache  # only a model with candidates needs them
    def list_starts() -> list[_InitialStates]:
        return [_InitialStates(model, checked) for checked in (system, system.spec) if checked is not None]

    def can_swap(*atoms: Atom) -> bool:
        return all(start.are_invariant_under_swap(*atoms) for start in list_starts())

    return split_classes(list_candidates(model) if candidates is None else candidates, can_swap)


def list_candidates(model: Model) -> Classes:
    """Return the first nodes of each type, and the first strings of each domain.

    A domain that shares a string with an earlier domain or a node's name is left out, so that each name
    stands for one atom.
    """
    node_types = dict.fromkeys(type(node) for node in model.layout.nodes)
    candidates: Classes = [
        [node for node in model.layout.nodes if type(node) is node_type] for node_type in node_types
    ]
    used_names = {node.name for node in model.layout.nodes}
    for values in model.layout.domains.values():
        if {*map(type, values)} == {str} and used_names.isdisjoint(values):
            used_names.update(values)
            candidates.append(list(values))
    return [members[:_MAX_CANDIDATES] for members in candidates]


class _InitialStates:
    """The initial states of a model, or of the abstract model that it refines.

    They have an encoding of their own, so that trying a swap adds no value to the encoding of the search.
    """

    def __init__(self, concrete: Model, system: System) -> None:
        self._concrete = concrete
        self._encoding = Encoding(system.model, Rules(), system.encoding.monitored)
        # Thousands of states are mostly combinations of a few *cells*, each a place with a value.
        self._cells: list[tuple[Place, Any]] = []
        self._numbers: dict[Hashable, int] = {}
        views = map(self._encoding.view, encode_initial_states(self._encoding))
        self._states = {frozenset(starmap(self._number_cell, view.variables())) for view in views}

    def _number_cell(self, place: Place, value: Any) -> int:
        if (identity := (place, key(value))) not in self._numbers:
            self._numbers[identity] = len(self._cells)
            self._cells.append((place, value))
        return self._numbers[identity]

    def are_invariant_under_swap(self, first: Atom, second: Atom) -> bool:
        """Return whether swapping two atoms, or their counterparts here, preserves the set of states."""
        atoms = map_to_abstract((first, second), self._concrete, self._encoding.model)
        permutation, images = Transposition(self._encoding, *atoms), []
        for place, value in self._cells:
            try:
                image = permutation.map_place(place), key(permutation.map_content(place, value))
            except NotPermutable:
                return False
            if image not in self._numbers:
                return False
            images.append(self._numbers[image])
        return all(frozenset(map(images.__getitem__, state)) in self._states for state in self._states)


def split_classes(classes: Classes, can_swap: Callable[[Atom, Atom], bool]) -> Classes:
    """Split the classes into parts whose members are pairwise interchangeable. Single atoms are dropped.

    >>> split_classes([["a1", "b1", "a2"]], lambda first, second: first[0] == second[0])
    [['a1', 'a2']]
    """
    refined: Classes = []
    for members in classes:
        parts: Classes = []
        for node in members:
            # Interchangeability is transitive, so one member stands for its part.
            match = next((part for part in parts if can_swap(part[0], node)), None)
            if match is None:
                parts.append([node])
            else:
                match.append(node)
        refined += [part for part in parts if len(part) > 1]
    return refined


def count_permutations(classes: Classes) -> int:
    return prod(factorial(len(members)) for members in classes)


def limit_classes(classes: Classes) -> Classes:
    """Split or truncate the classes to stay within `_MAX_CLASS_SIZE` and `_MAX_PERMUTATIONS`.

    >>> limit_classes([list("abcdefgh")])  # 720 permutations; another pair would double them
    [['a', 'b', 'c', 'd', 'e', 'f']]
    """
    limited: Classes = []
    for members in classes:
        rest: Sequence[Atom] = members
        while len(rest) > 1:
            count = count_permutations(limited)
            size = max(n for n in range(1, _MAX_CLASS_SIZE + 1) if count * factorial(n) <= _MAX_PERMUTATIONS)
            if size == 1:
                return limited
            limited.append(list(rest[:size]))
            rest = rest[size:]
    return [members for members in limited if len(members) > 1]
