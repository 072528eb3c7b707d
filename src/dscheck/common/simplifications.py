"""`@simplification`: where a stand-in for a real system is not exact, and when that matters.

>>> class Cache:
...     capacity = 2
...     @simplification("{self} evicts nothing", remedy="add an action")
...     def _keeps_all_keys(self) -> bool:
...         '''A full cache evicts keys.'''
...         return self.capacity < 10
>>> [one.left_out for one in list_simplifications(Cache)]
['A full cache evicts keys.']
>>> [one.describe("cache1") for one in list_simplifications(Cache) if one.condition(Cache())]
['cache1 evicts nothing (add an action)']

Both the reports of runs and the manual's lists of what is left out come from these declarations.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from types import FunctionType
from typing import Any, Final

from dscheck.common.account import name_doubt
from dscheck.common.errors import ModelError

_ATTRIBUTE: Final = "_dscheck_simplification"
_PLACEHOLDER: Final = "{self}"


@dataclass(frozen=True)
class Simplification:
    left_out: str
    """What the real system does."""
    assumption: str
    """What a pass relies on; empty if no run can depend on the difference."""
    remedy: str
    doubt_name: str
    """The name of the doubt that it causes; empty if it is only an assumption."""
    condition: Callable[..., Any]

    def describe(self, subject: str) -> str:
        text = f"{self.assumption} ({self.remedy})" if self.remedy else self.assumption
        return text.replace(_PLACEHOLDER, subject)


def simplification[F: Callable[..., Any]](
    assumption: str = "", *, remedy: str = "", is_doubt: bool = False
) -> Callable[[F], F]:
    """Mark a method of a node that declares where the node is simpler than the system that it stands for.

    For example:

        @simplification("{self} keeps its data in a crash", remedy="set replicas")
        def _survives_crashes(self, usage: Usage) -> bool:
            '''The real server may lose its latest writes.'''
            return usage.can_happen("crash")

    The method returns whether the difference may matter to the model. If it does in some initial state, the
    result lists the assumption. A subclass that is exact sets the method to None.

    Args:
        assumption: What a pass relies on. `{self}` stands for the node's name. Without an assumption, the
            method is never called, and only documents the difference.
        remedy: How a model can cover the difference.
        is_doubt: Whether the result is undecided instead. The doubt is named after the method, as in
            `simplified:survives_crashes`.
    """
    if not isinstance(assumption, str):
        raise ModelError('@simplification needs the assumption, as in @simplification("no key is evicted")')

    def declare(method: F) -> F:
        if not isinstance(method, FunctionType):
            raise ModelError("@simplification(...): write it right above `def name(self, usage)`")
        left_out = " ".join((method.__doc__ or "").split())
        doubt_name = name_doubt("simplified", method.__name__.strip("_")) if is_doubt else ""
        vars(method)[_ATTRIBUTE] = (left_out, assumption, remedy, doubt_name)
        return method

    return declare


def is_simplification(function: FunctionType) -> bool:
    return _ATTRIBUTE in vars(function)


def list_simplifications(cls: type) -> list[Simplification]:
    """Return those of a class in order of definition. An override without the mark changes the condition."""
    found: dict[str, Simplification] = {}
    for base in reversed(cls.__mro__):
        for name, member in vars(base).items():
            if not isinstance(member, FunctionType):
                found.pop(name, None)
            elif is_simplification(member):
                left_out, assumption, remedy, doubt_name = vars(member)[_ATTRIBUTE]
                found[name] = Simplification(left_out, assumption, remedy, doubt_name, member)
            elif name in found:
                found[name] = replace(found[name], condition=member)
    return list(found.values())


def list_relevant(store: Any) -> list[tuple[str, str]]:
    """Return the text and `doubt_name` of each simplification of a database whose condition holds now."""
    declared = list_simplifications(type(store))
    relevant = (one for one in declared if one.assumption and one.condition(store))
    return [(one.describe(store.name), one.doubt_name) for one in relevant]
