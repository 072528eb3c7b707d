"""Look up what a function's name means, for code that may not know the data type of a history.

The answer is a `Function`, as a built-in specification declares it. A name may mean different things in
different types, so the other names of the history decide:

>>> meanings(["get", "set"])["get"].effect.name
'READ'
>>> meanings(["get", "offer"])["get"].name
'dequeue'

The parameter `model` is a specification, or the name of a built-in one, perhaps with options:
`register:initial=5`. Names are compared without regard to case and separators.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache, lru_cache
from typing import Final

from dscheck.specifications.catalogue import DETECTION_ORDER, SPECIFICATIONS, canonical, is_own
from dscheck.specifications.functions import Effect, Function, simplify_name
from dscheck.specifications.specification import Specification, find_declaring_class

_TYPES: Final = {
    name: SPECIFICATIONS[name]
    for name in ("cas-register", "kv", *DETECTION_ORDER, *SPECIFICATIONS)
    if name != "versioned-kv"
}
"""The built-in types that give a name its meaning. If several fit equally well, the first is preferred.

What a function of versioned-kv does depends on the fields of its argument, so that type counts only if named.
"""


def declared_functions(model: str | Specification) -> dict[str, Function]:
    """Return the functions of a data type by their own names.

    There are none for an unknown name, or for a user's specification without `declarations` of its own:
    its `step` may give inherited functions another meaning.
    """
    if isinstance(model, str):
        cls = SPECIFICATIONS.get(canonical(model.partition(":")[0]))
        return {} if cls is None else {function.name: function for function in cls.declarations}
    declaring = find_declaring_class(type(model))
    if declaring is None or (is_own(model) and declaring in SPECIFICATIONS.values()):
        return {}
    return {
        function.name: function for function in declaring.declarations if function.name in model.functions
    }


def match_functions(names: Iterable[str], model: str | Specification) -> dict[str, Function]:
    """Return the function of this data type that each name or synonym stands for. Other names are omitted."""
    declared = declared_functions(model)
    index = _index_by_any_name(tuple(declared.values()))
    matched = {name: declared.get(name) or index.get(simplify_name(name)) for name in names}
    return {name: function for name, function in matched.items() if function is not None}


def fit_one_type(names: Collection[str]) -> bool:
    return any(len(match_functions(names, datatype)) == len(names) for datatype in _TYPES)


def meanings(names: Iterable[str], model: str | Specification | None = None) -> dict[str, Function]:
    """Return the function that each of a history's function names stands for. Unknown names are omitted.

    The names explain each other: `get` is a read beside `set`, and a dequeue beside `offer`. Each has its
    meaning in `model`, or else in the built-in type that has most of the names, or else in the next best.
    """
    distinct = list(dict.fromkeys(names))
    known = tuple(name for name in distinct if simplify_name(name) in _list_known_names())
    in_model = {} if model is None else match_functions(distinct, model)
    return {**_match_in_best_types(known), **in_model}


@lru_cache(maxsize=256)
def _match_in_best_types(names: tuple[str, ...]) -> Mapping[str, Function]:
    matches = sorted((match_functions(names, datatype) for datatype in _TYPES), key=_rank, reverse=True)
    chosen: dict[str, Function] = {}
    for match in matches:
        chosen = match | chosen  # a name keeps its first meaning
    return chosen


@cache
def possible_meanings(name: str) -> tuple[Function, ...]:
    """Return what a name stands for in each built-in type that has it, for a name without a history."""
    return tuple(function for datatype in _TYPES for function in match_functions([name], datatype).values())


def may_mean(name: str, condition: Callable[[Function], bool]) -> bool:
    return any(map(condition, possible_meanings(name)))


def select_names(names: Iterable[str], condition: Callable[[Function], bool]) -> list[str]:
    return [name for name in names if may_mean(name, condition)]


def list_names(condition: Callable[[Function], bool], *, synonyms: bool = True) -> frozenset[str]:
    """Return the names that stand for a function that meets the condition, in some built-in type."""
    functions = (function for cls in _TYPES.values() for function in cls.declarations)
    return frozenset(
        name
        for function in functions
        for name, meant in function.by_name().items()
        if condition(meant) and (synonyms or name == function.name)
    )


def _rank(match: Mapping[str, Function]) -> tuple[int, int]:
    """Prefer the type that has more of the names, and then the one that needs fewer synonyms."""
    return len(match), sum(
        simplify_name(name) == simplify_name(function.name) for name, function in match.items()
    )


@cache
def _index_by_any_name(functions: tuple[Function, ...]) -> dict[str, Function]:
    return {
        simplify_name(name): meant for function in functions for name, meant in function.by_name().items()
    }


@cache
def _list_known_names() -> frozenset[str]:
    indexes = (_index_by_any_name(cls.declarations) for cls in _TYPES.values())
    return frozenset(name for index in indexes for name in index)


def _find_puts_and_takes() -> dict[str, tuple[str, str]]:
    pairs = {}
    for datatype, cls in SPECIFICATIONS.items():
        puts = [function.name for function in cls.declarations if function.effect is Effect.WRITE]
        takes = [function.name for function in cls.declarations if function.takes_element]
        if len(puts) == len(takes) == 1:
            pairs[datatype] = puts[0], takes[0]
    return pairs


PUTS_AND_TAKES: Final = _find_puts_and_takes()
"""The names (inserting function, taking function) for each data type that has exactly one of each."""
