"""The steps that `enabled(...)` and `taken(...)` refer to."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from inspect import ismethod
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.conditions import describe_value
from dscheck.checker.notation.parameters import FAULTS
from dscheck.checker.notation.values import format_value, key
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model

_BUDGET_OF_FAULT: Final = {**{fault: fault for fault in FAULTS}, "heal": "partition"}


@dataclass(frozen=True, eq=False)
class StepPattern:
    """The steps of one action, handler or fault whose arguments start with `args`."""

    kind: str
    """action, receive or fault."""
    name: str
    args: tuple[Any, ...]

    @property
    def identity(self) -> Hashable:
        return self.kind, self.name, key(self.args)

    def matches(self, kind: str, name: str, args: Sequence[Any]) -> bool:
        return (kind, name) == (self.kind, self.name) and key(tuple(args[: len(self.args)])) == key(self.args)

    def __str__(self) -> str:
        return ", ".join([self.name, *map(format_value, self.args)])


def resolve_step(model: Model, step: object, args: tuple[Any, ...], caller: str) -> StepPattern:
    """Return the pattern of a method or the name of a fault; raise ModelError if no step can match it."""
    if isinstance(step, str) and step in _BUDGET_OF_FAULT:
        if _BUDGET_OF_FAULT[step] not in model.layout.budgets:
            raise ModelError(
                f'{caller}: {model} has no {step}; declare budget("{_BUDGET_OF_FAULT[step]}", 1)'
            )
        pattern = StepPattern("fault", step, args)
        candidates = [(node,) for node in model.layout.nodes] if step in ("crash", "restart") else []
    else:
        declared = _find_method(model, step, caller)
        pattern = StepPattern(declared.kind, declared.name, args)
        candidates = list(_list_arguments(model, declared))
    is_hashable = all(isinstance(arg, Hashable) for arg in args)
    if args and not (is_hashable and any(pattern.matches(pattern.kind, pattern.name, c) for c in candidates)):
        example = ", ".join(map(format_value, candidates[0])) if candidates else ""
        advice = f"write its first arguments, such as {example}, or none" if example else "write none"
        raise ModelError(
            f"{caller}: {pattern.name} never has the arguments {', '.join(map(format_value, args))}; {advice}"
        )
    return pattern


def _find_method(model: Model, step: object, caller: str) -> Declared:
    methods = [*model.declared("action"), *model.declared("receive")]
    if ismethod(step) and step.__self__ is model:
        matching = [method for method in methods if getattr(model, method.name) == step]
        if len(matching) == 1:
            return matching[0]
    given = f"the method {step.__name__}" if ismethod(step) else describe_value(step)
    raise ModelError(
        f"{caller} was given {given}; write one action or handler of the model without calling it, such as "
        f'self.{methods[0].name}, or a fault, such as "crash"'
    )


def _list_arguments(model: Model, declared: Declared) -> Iterator[tuple[Any, ...]]:
    """Yield the arguments of an action, or the nodes at which a handler may receive."""
    if declared.kind == "action":
        return model.instances_of(declared)
    return ((node,) for node in model._behaviour.list_receivers(declared.name))
