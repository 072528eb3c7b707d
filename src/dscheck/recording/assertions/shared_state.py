"""Notices data that a workload keeps in its class or its module, and so carries from one run to the next.

With `placed = set()` in the class, the second run of a search would miss the orders of the first, since its
servers are new. That assertion fails, but shows no fault of the system.
"""

from collections.abc import MutableMapping, MutableSequence, MutableSet
from numbers import Number
from types import FunctionType
from typing import Final
from weakref import WeakKeyDictionary

from dscheck.common.user_frames import nested_codes
from dscheck.recording.assertions.discovery import list_own_bases

_initial: Final = WeakKeyDictionary[type, dict[str, str]]()


def find_carried_data(workload: type) -> str | None:
    """Return a variable that has changed since the first call for this class. Call it before each run."""
    current = _describe_variables(workload)
    initial = _initial.setdefault(workload, current)
    return next((name for name, text in current.items() if initial.get(name) != text), None)


def _describe_variables(workload: type) -> dict[str, str]:
    variables: dict[str, object] = {}
    for base in list_own_bases(workload):
        for name, member in vars(base).items():
            if isinstance(member, FunctionType):
                names = (used for code in nested_codes(member.__code__) for used in code.co_names)
                variables |= {used: member.__globals__.get(used) for used in names}
            elif not name.startswith("__"):
                variables[f"{base.__name__}.{name}"] = member
    kinds = (MutableMapping, MutableSequence, MutableSet, Number)
    return {name: repr(value) for name, value in variables.items() if isinstance(value, kinds)}
