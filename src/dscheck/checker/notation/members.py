"""The members and the subclasses of model, node and message classes, in order of definition.

The order of a model's variables and actions decides how states are numbered and which counterexample is found
first, so it must be the same in every process.
"""

from collections.abc import Iterable
from typing import Any


def is_user_class(cls: type) -> bool:
    return not cls.__module__.startswith("dscheck.") and cls is not object


def list_members(cls: type) -> list[tuple[type, str, Any]]:
    """Return (defining class, name, value) for each definition, inherited ones first, overridden too."""
    bases = reversed(cls.__mro__[:-1])  # without `object`
    return [(base, name, value) for base in bases for name, value in vars(base).items()]


def with_subclasses[T](roots: Iterable[type[T]]) -> list[type[T]]:
    """Return the classes and all their subclasses, each once, in breadth-first order."""
    classes = list(dict.fromkeys(roots))
    seen = set(classes)
    for cls in classes:  # the list is also the queue
        new = [subclass for subclass in cls.__subclasses__() if subclass not in seen]
        classes += new
        seen.update(new)
    return classes
