"""The locals of a call, and the paths on which it has left a block."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from types import CodeType
from typing import NamedTuple

from dscheck.checker.proof.all_sizes.logic.terms import Term
from dscheck.checker.proof.all_sizes.translation.constants import lift
from dscheck.checker.proof.all_sizes.translation.values import (
    Transient,
    Value,
    make_listed,
    make_tuple,
)
from dscheck.checker.rules.compiler.code import Function


class Local(NamedTuple):
    value: Value
    """On all paths."""
    last_path: Term
    last_value: Value
    """These two are of the last assignment."""


Slots = dict[int, Local]
"""The locals of a frame, by position."""


class Exit(NamedTuple):
    """A `return`."""

    path: Term
    value: Value


class Jump(NamedTuple):
    """A `break` or `continue`."""

    is_break: bool
    path: Term
    slots: Slots


@dataclass(eq=False)
class Frame:
    parent: Frame | None
    """The frame of the enclosing function."""
    code: CodeType | None
    path: Term
    time: int
    """The length of the log at the call."""
    slots: Slots = field(default_factory=dict)
    returns: list[Exit] = field(default_factory=list)
    jumps: list[Jump] = field(default_factory=list)
    has_looped: bool = False
    """Whether it has run a `while` loop, after which paths that returned in it lack locals."""


class Slot(NamedTuple):
    """The root of a local, in the log."""

    frame: Frame
    position: int


@dataclass(eq=False)
class Closure(Transient):
    function: Function
    frame: Frame
    defaults: dict[str, Value]


def bind_arguments(
    function: Function,
    arguments: Sequence[Value],
    keywords: Mapping[str, Value],
    defaults: Mapping[str, Value],
) -> list[Value] | None:
    """Return the values of the parameters; None if the call raises a TypeError."""
    names = function.parameters
    bound = dict(zip(names[: function.positional], arguments, strict=False))
    named = {name: value for name, value in keywords.items() if name in names[function.positional_only :]}
    surplus = arguments[function.positional :]
    others = [make_tuple(name, value) for name, value in keywords.items() if name not in named]
    if bound.keys() & named or (surplus and not function.has_star) or (others and not function.has_keywords):
        return None
    bound = {**defaults, **bound, **named}
    if any(name not in bound and name not in function.defaults for name in names):
        return None
    values = [bound[name] if name in bound else lift(function.defaults[name]) for name in names]
    if function.has_star:
        values.append(make_tuple(*surplus))
    return [*values, make_listed(dict, others)] if function.has_keywords else values
