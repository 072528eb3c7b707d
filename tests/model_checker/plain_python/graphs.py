"""Walks and copies the objects of a state, with what `deepcopy` alone would get wrong."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from copy import copy, deepcopy
from dataclasses import is_dataclass
from functools import partial
from logging import Logger
from threading import Lock, RLock
from types import CellType, FunctionType, MethodType
from typing import Any

SCALARS = {int, str, bool, type(None)}
CONTAINERS = (dict, list, set, tuple, deque, frozenset)
FROZEN = (tuple, frozenset, MethodType, partial)
STATELESS = {Logger, type(Lock()), type(RLock())}
"""No model holds a lock from one step to the next."""

constants: dict[int, Any] = {}
"""By their ids, the objects that are never copied. No step may change one."""


class Owner:
    """A model or a node. Its variables are in the state, so it is never copied."""

    def __deepcopy__(self, memo: dict) -> Owner:
        return self


def read_attributes(value: Any) -> dict[str, Any]:
    """Return what an object refers to, apart from the items of a container."""
    if isinstance(value, MethodType):
        return {"name": value.__name__, "self": value.__self__}
    if isinstance(value, FunctionType):
        return {"line": value.__code__.co_firstlineno, "cells": value.__closure__}
    if isinstance(value, CellType):
        return {"contents": value.cell_contents}
    if isinstance(value, partial):
        return {"func": value.func, "args": value.args}
    attributes = {name: getattr(value, name) for name in getattr(value, "__slots__", ())}
    if isinstance(value, Exception):
        attributes["args"] = value.args
    return attributes | getattr(value, "__dict__", {})


def list_reachable(roots: Iterable[Any]) -> list[Any]:
    """Return each object once, without scalars and owners, and without the parts of constants."""
    found, pending = {}, list(roots)
    for value in pending:
        cls = type(value)
        if cls in SCALARS or (key := id(value)) in found or isinstance(value, Owner):
            continue
        found[key] = value
        if key in constants or cls in STATELESS:
            continue
        if isinstance(value, CONTAINERS):
            pending += [*value, *value.values()] if isinstance(value, dict) else value
        if cls not in CONTAINERS:
            pending += read_attributes(value).values()
    return list(found.values())


def is_frozen(value: Any) -> bool:
    if isinstance(value, FROZEN):
        return True
    return type(value) not in CONTAINERS and is_dataclass(value) and value.__dataclass_params__.frozen


def copy_graph(root: Any) -> Any:
    """Return a `deepcopy` that also copies the closures in attributes, and keeps locks and constants."""
    reachable = list_reachable([root])
    memo = {id(value): value for value in reachable if id(value) in constants or type(value) in STATELESS}
    objects = [value for value in reachable if type(value) not in CONTAINERS and id(value) not in memo]
    cells = [value for value in objects if isinstance(value, CellType)]
    memo |= {id(cell): CellType() for cell in cells}
    # In a cycle, a set needs the hash of a member before `deepcopy` would have set its attributes.
    hashed = [value for value in objects if isinstance(type(value).__hash__, FunctionType)]
    memo |= {id(value): copy(value) for value in hashed}
    for value in hashed:
        vars(memo[id(value)]).update(deepcopy(vars(value), memo))
    for cell in cells:
        memo[id(cell)].cell_contents = deepcopy(cell.cell_contents, memo)
    copied = deepcopy(root, memo)
    # From Python 3.14, `deepcopy` does not look for a function in the memo.
    for value in objects:
        for name, part in read_attributes(value).items():
            if isinstance(part, FunctionType) and part.__closure__:
                if id(part) not in memo:
                    closure = tuple(memo[id(cell)] for cell in part.__closure__)
                    memo[id(part)] = FunctionType(part.__code__, part.__globals__, closure=closure)
                setattr(memo[id(value)], name, memo[id(part)])
    return copied
