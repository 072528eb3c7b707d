"""Adds the fix to Python's error for a method or keyword that a service does not have."""

import re
import sys
from collections.abc import Callable
from inspect import isfunction
from typing import Any, Final

from dscheck.common.annotations import read_signature
from dscheck.common.spelling import similar_names
from dscheck.common.user_frames import SERVICES, is_service_class

_GUIDE: Final = "see `dscheck guide services`"
_USUAL_NAMES: Final = {
    **dict.fromkeys(("set", "setnx", "setex", "put_object", "put_item"), "put"),
    **dict.fromkeys(("incr", "incrby", "decr"), "increment"),
    **dict.fromkeys(("begin", "atomic"), "transaction"),
}
"""The methods of real clients, and those of the services that stand for them."""


def add_service_advice(error: BaseException, mark_of: Callable[[object], object]) -> None:
    """Extend the error's message, once, if it comes from such a mistake.

    `mark_of` recognizes the actions and properties of a service, which a model does not call.
    """
    advice = ""
    if isinstance(error, AttributeError) and error.name and is_service_class(type(error.obj)):
        advice = _suggest_method(type(error.obj), error.name, mark_of)
    elif isinstance(error, TypeError):
        advice = _suggest_keyword(error)
    if advice and not vars(error).get("has_service_advice"):
        error.args = (f"{error}; {advice}; {_GUIDE}",)
        vars(error)["has_service_advice"] = True


def _suggest_method(cls: type, typed: str, mark_of: Callable[[object], object]) -> str:
    members: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        if is_service_class(base):
            members |= {name: one for name, one in vars(base).items() if not name.startswith("_")}
    methods = sorted(name for name, one in members.items() if isfunction(one) and not mark_of(one))
    if _USUAL_NAMES.get(typed) in methods:
        return f"use {_USUAL_NAMES[typed]}"
    if similar := similar_names(typed, [name for name in members if not mark_of(members[name])]):
        return f"the closest is {' or '.join(similar)}"
    return f"its methods are {', '.join(methods)}" if methods else ""


def _suggest_keyword(error: TypeError) -> str:
    # Python names the function and the keyword only in the text.
    found = re.match(r"(\w+)\.(\w+)\(\) got an unexpected keyword argument '(\w+)'", str(error))
    if found is None:
        return ""
    owner, name, typed = found.groups()
    for module in [one for key, one in sys.modules.items() if key.startswith(SERVICES)]:
        if isfunction(method := getattr(vars(module).get(owner), name, None)):
            if (name, typed) == ("create_table", "rows"):
                return 'for an initial row, call insert("table", id=1, ...) in setup'
            _, *parameters = read_signature(method).parameters
            return f"its parameters are {', '.join(parameters)}" if parameters else "it has no parameters"
    return ""
