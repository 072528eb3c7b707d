"""Copies and compares closures, for the conditions of a temporal formula.

Such a condition is a lambda that is called long after it was created. In Python, a lambda that was created in
a loop then sees the last value of the loop's variable. A *frozen* copy keeps the value that it had:

>>> lambdas = [lambda: n for n in (1, 2)]
>>> frozen = [freeze_closure(lambda: n) for n in (1, 2)]
>>> [function() for function in lambdas], [function() for function in frozen]
([2, 2], [1, 2])
"""

from collections.abc import Callable, Hashable
from contextlib import suppress
from types import CellType, FunctionType, MethodType
from typing import Any

from dscheck.common.annotations import read_signature


def list_captured(function: object) -> dict[str, Any]:
    captured: dict[str, Any] = {}
    if isinstance(function, FunctionType):
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # not assigned yet
                captured[name] = cell.cell_contents
    return captured


def freeze_closure(function: Any, copies: dict[int, FunctionType] | None = None) -> Any:
    """Return a copy of a function that keeps the present values of its enclosing variables.

    Local functions among them are frozen too. `copies` has those copied so far, by id, because they may refer
    to each other. Anything but a closure is returned as it is.
    """
    if not isinstance(function, FunctionType) or not function.__closure__:
        return function
    copies = {} if copies is None else copies
    if id(function) not in copies:
        captured, code = list_captured(function), function.__code__
        cells = {  # a variable that has no value yet stays shared
            name: CellType() if name in captured else cell
            for name, cell in zip(code.co_freevars, function.__closure__, strict=True)
        }
        copy = FunctionType(code, function.__globals__, None, function.__defaults__, tuple(cells.values()))
        copy.__kwdefaults__ = function.__kwdefaults__
        copies[id(function)] = copy
        for name, value in captured.items():
            cells[name].cell_contents = freeze_closure(value, copies)
    return copies[id(function)]


def identify_closure(function: Callable[..., Any]) -> Hashable:
    """Return a key that is equal for functions with the same code that have captured the same objects.

    The key consists of ids, so it is valid only while the function exists. A function that cannot be compared
    in this way gets its own id, and so equals only itself.
    """
    if isinstance(function, MethodType):
        return id(function.__func__), id(function.__self__)
    if not isinstance(function, FunctionType):
        return id(function)
    captured = list_captured(function)
    if len(captured) < len(function.__code__.co_freevars):  # a variable has no value yet
        return id(function)
    values = (*captured.values(), *(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
    return id(function.__code__), id(function.__globals__), tuple(map(id, values))


def is_same_closure(first: FunctionType, second: FunctionType) -> bool:
    """Return whether two functions with the same code share their enclosing variables, not just the values.

    That is true of the lambdas in ``[lambda: j.done for j in jobs]``, which all see the last job. It is false
    if `first` has default arguments, since ``lambda j=j: ...`` is the usual way to avoid that mistake.
    """
    if not first.__closure__ or first.__defaults__ or first.__kwdefaults__:
        return False
    return list(map(id, first.__closure__)) == list(map(id, second.__closure__ or ()))


def needs_arguments(function: Callable[..., Any]) -> bool:
    return not can_call(function)


def can_call(function: Callable[..., Any], *args: object) -> bool:
    """Return whether these arguments fit a function's signature."""
    try:
        read_signature(function).bind(*args)
    except TypeError:
        return False
    except ValueError:  # a built-in function without a signature
        pass
    return True
