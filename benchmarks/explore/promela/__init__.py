"""Promela models for SPIN: `python -m benchmarks.explore.promela ring_election 3`.

They are written from the protocols, as a SPIN user would write them. Each option of the loop is a d_step for
one action of one process or message, so one protocol step is one transition, without intermediate states.
"""

from __future__ import annotations

from collections.abc import Iterable
from importlib import import_module


def text(protocol: str, *sizes: int) -> str:
    """Return the Promela source of a protocol at the given sizes."""
    source: str = import_module(f"{__name__}.{protocol}").text(*sizes)
    return source


def format_options(steps: Iterable[str]) -> str:
    """Return the options of a `do` loop, in which each step is one transition."""
    return "\n".join(f"    :: d_step {{ {step} }}" for step in steps)
