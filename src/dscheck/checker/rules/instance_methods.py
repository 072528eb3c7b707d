"""The method of an instance, as direct runs call it and the compiler translates it."""

from collections.abc import Callable
from typing import Any, Final

from dscheck.checker.notation.assertions import MAY_ASSERT, only_asserts, return_true_for_none
from dscheck.checker.notation.model import Model
from dscheck.checker.rules.instances import STEPS, Instance, find_declared

_NOT_BOOLEAN: Final = frozenset((*STEPS, "refines", "leads_to", "view"))
"""The kinds of methods that do not return a bool."""


def find_function(model: Model, instance: Instance) -> Callable[..., Any]:
    """Return the instance's method, in a form that returns True if it is a property whose asserts pass."""
    if instance.kind in MAY_ASSERT and only_asserts(find_declared(model, instance), model):
        return return_true_for_none(instance.source)
    return instance.source


def returns_bool(instance: Instance) -> bool:
    """Return whether it is a predicate whose method returns a bool, and not a temporal formula."""
    return instance.kind not in _NOT_BOOLEAN and instance.formula is None
