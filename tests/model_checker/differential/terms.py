"""The syntax trees of generated programs.

A term's repr is the code that builds it, so a failing program can be pasted into a test.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from model_checker.differential.cells import Cell

if TYPE_CHECKING:
    from model_checker.differential.machine import Machine


@dataclass(frozen=True)
class Scope:
    """The environment of a method: its model, its node arguments, and its local numbers."""

    model: Machine
    nodes: tuple[Cell, ...]
    numbers: list[int] = field(default_factory=list)

    def __getitem__(self, index: int) -> Cell:
        return self.nodes[index % len(self.nodes)]


@dataclass(frozen=True)
class Term:
    """A construct applied to its operands."""

    implementation: Callable[..., Any]
    parts: tuple[Any, ...]

    def __call__(self, scope: Scope) -> Any:
        return self.implementation(scope, *self.parts)

    def __repr__(self) -> str:
        return f"{self.implementation.__name__}({', '.join(map(repr, self.parts))})"

    def _repr_pretty_(self, printer: Any, cycle: bool) -> None:
        """Prints the term for Hypothesis."""
        printer.text(repr(self))


class Number(Term):
    """0, 1 or 2."""

    def __call__(self, scope: Scope) -> int:
        return int(super().__call__(scope))


class Truth(Term):
    """A condition."""

    def __call__(self, scope: Scope) -> bool:
        return bool(super().__call__(scope))


class Effect(Term):
    """A statement."""


CONSTRUCTS: dict[type[Term], dict[str, Callable[..., Any]]] = {Number: {}, Truth: {}, Effect: {}}
"""The functions behind the constructs of each kind, by name."""


def construct[T: Term](kind: type[T]) -> Callable[[Callable[..., Any]], Callable[..., T]]:
    """Return a decorator that registers a construct, and replaces it by a builder of its terms."""

    def register(implementation: Callable[..., Any]) -> Callable[..., T]:
        CONSTRUCTS[kind][implementation.__name__] = implementation
        return lambda *parts: kind(implementation, parts)

    return register
