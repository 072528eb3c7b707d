"""Former names that keep working after a rename: attributes, methods, keyword arguments and modules.

Every mapping goes from the former name to the current one:

>>> @keywords({"most": "limit"})
... def take(limit):
...     return limit
>>> take(most=3), take(limit=3)
(3, 3)

Aliases never warn, so that code that runs with `-W error` keeps working. Former command-line flags are the
`aliases` of `cli.options.sections.SectionedOption`.
"""

from __future__ import annotations

import sys
from abc import ABCMeta
from collections.abc import Callable, Mapping
from functools import wraps
from importlib import import_module
from types import MethodType
from typing import Any, cast


class _Attribute:
    def __init__(self, current_name: str) -> None:
        self.current_name = current_name

    def __get__(self, instance: object, owner: type) -> Any:
        return (
            getattr(owner, self.current_name, self)
            if instance is None
            else getattr(instance, self.current_name)
        )

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self.current_name, value)


def attributes[Class: type](renamed: Mapping[str, str]) -> Callable[[Class], Class]:
    def decorate(cls: Class) -> Class:
        for former, current in renamed.items():
            setattr(cls, former, _Attribute(current))
        return cls

    return decorate


class Overridable(ABCMeta):
    """The metaclass of a base class whose subclasses may set class attributes under their former names.

    Use it together with `attributes`, and only for data: an override that calls `super()` would recurse.
    """

    def __init__(cls, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        for former, current in cls._collect_aliases().items():
            nearest = next(vars(base) for base in cls.__mro__ if {former, current} & vars(base).keys())
            # The most derived class that sets either name decides the value. If it has only the former name,
            # and not as the alias itself, that value is copied.
            if current not in nearest and not isinstance(nearest[former], _Attribute):
                setattr(cls, current, nearest[former])
            if former in vars(cls):
                delattr(cls, former)  # uncover the alias, which follows later changes

    def __setattr__(cls, name: str, value: object) -> None:
        super().__setattr__(cls._collect_aliases().get(name, name), value)

    def _collect_aliases(cls) -> dict[str, str]:
        members = (member for base in cls.__mro__ for member in vars(base).items())
        return {name: value.current_name for name, value in members if isinstance(value, _Attribute)}


def keywords[Function: Callable[..., Any]](renamed: Mapping[str, str]) -> Callable[[Function], Function]:
    """Return a decorator that keeps former names of keyword arguments. Hot loops bypass it with `direct`."""

    def decorate(function: Function) -> Function:
        @wraps(function)
        def with_aliases(*args: Any, **named: Any) -> Any:
            if not named:
                return function(*args)
            for former in renamed.keys() & named.keys():
                if renamed[former] in named:
                    raise TypeError(
                        f"{function.__name__}() got both {renamed[former]} and its alias {former}"
                    )
                named[renamed[former]] = named.pop(former)
            return function(*args, **named)

        vars(with_aliases)["keyword_aliases"] = renamed
        return cast(Function, with_aliases)

    return decorate


def fields[Class: type](renamed: Mapping[str, str]) -> Callable[[Class], Class]:
    """Return a class decorator that keeps former names of dataclass fields, also as constructor keywords.

    A former keyword overrides the current one, because `dataclasses.replace` passes both.
    """

    def decorate(cls: Class) -> Class:
        initialize = vars(cls)["__init__"]

        @wraps(initialize)
        def with_aliases(*args: Any, **named: Any) -> None:
            for former in renamed.keys() & named.keys():
                named[renamed[former]] = named.pop(former)
            initialize(*args, **named)

        vars(with_aliases)["keyword_aliases"] = renamed
        cls.__init__ = with_aliases  # type: ignore[misc]
        return attributes(renamed)(cls)

    return decorate


def direct(method: Callable[..., Any]) -> Callable[..., Any]:
    # Only a wrapper that was defined in this module has this module's globals.
    if isinstance(method, MethodType) and getattr(method, "__globals__", None) is globals():
        return MethodType(vars(method.__func__)["__wrapped__"], method.__self__)
    return method


def modules(renamed: Mapping[str, str]) -> None:
    """Register former module paths in `sys.modules` now.

    Most moved modules are listed in `dscheck._compat.moved`, and imported on demand. But importing `a.b` sets
    the attribute `b` of the package `a`, which would replace a function `a.b`. Use this function in such a
    case: Python does not set the attribute for a module that is already in `sys.modules`.
    """
    sys.modules.update({former: import_module(current) for former, current in renamed.items()})
