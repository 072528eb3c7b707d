"""Rejects guards and results of properties that are true by mistake.

A function that was not called, or a (condition, message) pair, is always true in Python. A property that
returned one could never be violated. So a property must return a bool (`to_bool`). A guard may be any object
that can be false (`is_met`):

    require(s.votes)                    accepted: an empty set is false
    require(self.has_quorum)            rejected: the method was not called
    require(s.up for s in servers)      rejected: a generator is always true
"""

from collections.abc import Awaitable, Iterator, Sized
from typing import Any

from dscheck.checker.notation.run import current_run
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article


def to_bool(value: object, method: object) -> bool:
    """Convert a property's result to bool; raise ModelError if it is no truth value."""
    if type(value).__name__ in ("bool", "bool_") or (type(value) is int and value in (0, 1)):
        return bool(value)  # the names also match NumPy's booleans
    raise ModelError(
        f"{method} returned {describe_value(value)}, but a property must return True or False; "
        f"{_suggest_fix(value)}"
    )


def is_met(value: object) -> bool:
    if not value:
        return False
    if value is not True and _is_never_false(value) and not _is_variable(value):
        raise ModelError(
            f"require(...) was given {describe_value(value)}, which is always true; {_suggest_fix(value)}"
        )
    return True


def _is_variable(value: object) -> bool:
    """Return whether it is the built-in container of a variable, or an entry of a table, and so is data."""
    held = list(run.bindings.real.values()) if (run := current_run()) else []
    entries = (entry for table in held if type(table) is dict for entry in table.values())
    return any(one is value for one in (*held, *entries))


def _is_never_false(value: object) -> bool:
    """Return whether the form of a truthy value suggests that it is true in every state.

    An example is `~s.up` in place of `not s.up`: it is -1 or -2, and both are true.
    """
    if type(value) in (tuple, list, set, frozenset):
        return _holds_conditions(value)
    is_inverted = type(value) is int and value in (-1, -2)  # ~False and ~True, which Python 3.12 deprecates
    return is_inverted or callable(value) or isinstance(value, (Awaitable, Iterator))


def _holds_conditions(value: Any) -> bool:
    """Return whether a non-empty collection holds conditions, or a condition with a message.

    `(a > 0, b > 0)` and `(a > 0, "message")` are true even if the conditions are false.
    """
    first, *others = value
    return type(first) is bool and all(type(other) in (bool, str) for other in others)


def describe_value(value: object) -> str:
    is_value = value is None or hasattr(type(value), "__bool__") or hasattr(type(value), "__len__")
    return repr(value) if is_value else with_article(type(value).__name__)


def _suggest_fix(value: object) -> str:
    match value:
        case None:
            return (
                "None comes from a path without `return`, or from `x and y` where x is None: "
                "write `x is not None`, or add the `return`"
            )
        case _ if hasattr(type(value), "__bool__"):  # such as a number
            return "compare it with something, and write `not` for `~`"
        case (bool(), bool()):  # a @leads_to property returns such a pair
            return "write @leads_to for a liveness property, or join the conditions with `and` or `or`"
        case (bool(), str()):
            return "write the condition alone, and put the message in a comment"
        case Sized():
            return "write len(...) > 0 to test for non-empty, or all(...) or any(...) around conditions"
        case _:
            return "write all(...) or any(...) around a generator, () after a method, or `is not None`"
