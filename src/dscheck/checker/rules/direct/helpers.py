"""Selects the helpers whose results direct runs may reuse: the unmarked methods of a model or node.

The engine checks at each call that a helper only reads variables (engine/src/python/direct/helpers.rs). It
cannot see the use of a mutable object outside the state, such as a global set of visited nodes, so a helper
that may reach one is left out here.
"""

from __future__ import annotations

from collections.abc import Iterator
from inspect import isgeneratorfunction
from types import FunctionType
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.bytecode import returns_value
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.rules.direct.hooks import has_wrapper

if TYPE_CHECKING:
    from dscheck.checker.rules.audits.surroundings import Surroundings

_EFFECTS: Final = frozenset(("choose", "require", "send", "reply", "broadcast", "in_flight"))
"""The engine would stop caching a helper that names one of these, and its calls would only be slower."""


def list_helpers(cls: type, surroundings: Surroundings) -> Iterator[str]:
    # Some of the code may be unknown, and a mutant's result depends on whether a step or a property calls it.
    if surroundings.may_inspect_frames or has_wrapper():
        return
    members = {name: member for base in reversed(cls.__mro__) for name, member in vars(base).items()}
    for name, member in members.items():
        is_built_in = member is getattr(Model, name, None) or member is getattr(Node, name, None)
        if member is Model.all or (
            isinstance(member, FunctionType)
            and not (is_built_in or name.startswith("__") or mark_of(member))
            and _may_pay(member)
            and not surroundings.may_use_mutable(member)
        ):
            yield name


def _may_pay(function: FunctionType) -> bool:
    """Return whether a function looks as if it only computed a result."""
    return (
        returns_value(function.__code__)
        and not isgeneratorfunction(function)
        and _EFFECTS.isdisjoint(used_names(function.__code__))
    )
