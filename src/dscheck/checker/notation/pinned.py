"""Regression figures of a model: its state counts, and the counterexample lengths of its mutants."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Count:
    """The expected number of distinct states for some parameters: ``Count({"nodes": 3}, states=288)``."""

    params: Mapping[str, Any]
    """The parameters that differ from the defaults."""
    states: int
    transitions: int | None = None
    depth: int | None = None
    """The depth limit of the search; None for a complete search."""

    def __str__(self) -> str:
        parameters = " ".join(f"{name} {value}" for name, value in self.params.items()) or "defaults"
        transitions = "" if self.transitions is None else f", {self.transitions:,} transitions"
        depth = "" if self.depth is None else f", up to depth {self.depth}"
        return f"{parameters}: {self.states:,} states{transitions}{depth}"


@dataclass(frozen=True, slots=True)
class PinnedCounterexample:
    """The parameters and length of a mutant's shortest counterexample."""

    params: Mapping[str, Any]
    """The parameters that differ from the defaults."""
    steps: int | None = None
    """The length of a shortest counterexample."""
    needs_params: bool = False
    """Whether the defaults hide the bug, although no parameter is larger than its default."""
