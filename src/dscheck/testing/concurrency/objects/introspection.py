"""Inspects the objects of the code under test without running any of that code."""

from __future__ import annotations

import sys
from contextlib import suppress
from types import MemberDescriptorType
from typing import Any, Final

TEST_TOOLS: Final = frozenset({"dscheck", "hypothesis", "pytest", "_pytest", "pluggy", "coverage"})
"""The packages that are never traced."""


def is_under_test(definition: Any) -> bool:
    """Return whether a class or function belongs neither to the standard library nor to a test tool."""
    package = str(definition.__module__).partition(".")[0]
    return package not in sys.stdlib_module_names and package not in TEST_TOOLS


def get_attributes(value: object) -> dict[str, Any]:
    """Return the instance attributes and slots of an object."""
    attributes: dict[str, Any] = {}
    with suppress(AttributeError, TypeError, ValueError):
        if not isinstance(vars(type(value)).get("__dict__"), property):
            attributes |= object.__getattribute__(value, "__dict__")
    for base in type(value).__mro__:
        if "__slots__" not in vars(base):
            continue
        for name, slot in vars(base).items():
            if type(slot) is MemberDescriptorType:
                with suppress(AttributeError):
                    attributes[name] = slot.__get__(value)
    return attributes
