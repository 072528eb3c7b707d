"""`Inference`: the outcome of a proof with inferred lemmas. This module is quick to import."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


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
    """That of the property, or of the method that raises."""
    has_raised: bool
    parameters: Mapping[str, Any]
    """Those that differ."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Inference:
    is_proved: bool = False
    free: Mapping[str, tuple[int, int | None]] = field(default_factory=dict)
    """The parameters that the proof covers all values of, each with its least and greatest value."""
    sizes: tuple[str, ...] = ()
    """Those among them that give numbers of nodes."""
    lemmas: tuple[str, ...] = ()
    """The source of each inferred lemma."""
    own_lemmas: tuple[str, ...] = ()
    """The names of the user's lemmas that are proved too."""
    assumptions: tuple[str, ...] = ()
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
