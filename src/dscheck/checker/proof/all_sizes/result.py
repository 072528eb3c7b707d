"""`Inference`: the outcome of a proof with inferred lemmas. This module is quick to import."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


def list_numbers(model: Model) -> list[str]:
    """Return the parameters that can be free."""
    return [name for name, one in model.parameters().items() if type(one.default) is int and not one.fault]


class Range(NamedTuple):
    least: int
    most: int | None
    is_narrowed: bool = False
    """Whether the parameter's declaration allows a value below `least`."""


@dataclass(frozen=True, slots=True)
class Blocker:
    """A counterexample to induction that no lemma was found for."""

    name: str
    """The property that the step violates; empty if the step raises."""
    step: str
    parameters: Mapping[str, int]
    state: tuple[str, ...]
    """The lines that describe the state before the step; none for `setup`."""


@dataclass(frozen=True, slots=True)
class OtherViolation:
    """A real violation, with other parameters than the given ones."""

    name: str
    """The name of the property, or of the method that raises."""
    has_raised: bool
    parameters: Mapping[str, Any]
    """The parameters that differ from the given ones."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Inference:
    is_proved: bool = False
    free: Mapping[str, Range] = field(default_factory=dict)
    """The parameters that the proof covers all values of."""
    sizes: tuple[str, ...] = ()
    """The `free` parameters that give numbers of nodes."""
    lemmas: tuple[str, ...] = ()
    """The source of each inferred lemma."""
    own_lemmas: tuple[str, ...] = ()
    """The names of the user's lemmas that are proved too."""
    provisos: tuple[str, ...] = ()
    """The further conditions on the free parameters."""
    fixed: Mapping[str, int] = field(default_factory=dict)
    """The integer parameters that are not free, apart from fault budgets."""
    rules: int = 0
    """The number of steps in the translation."""
    certificate: str = ""
    """An SMT-LIB script, in which each `check-sat` must answer `unsat`."""

    obstacle: str = ""
    """Why there is no proof, or none for all integer parameters."""
    has_untried_size: bool = False
    """Whether all attempts had free parameters."""
    blocker: Blocker | None = None
    violation: OtherViolation | None = None
    queries: int = 0
    """The number of calls to Z3."""
