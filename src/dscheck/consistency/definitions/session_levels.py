"""The levels of sessions and staleness, and what they imply. `sessions` checks them."""

from collections.abc import Mapping
from typing import Final

from dscheck.consistency.definitions import bounds

GUARANTEES: Final = ("read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads")
CAUSAL_LEVELS: Final = ("causal-memory", "causal-convergence", "causal-consistency", "pram")
COSMOS: Final = (
    "cosmos-strong",
    "cosmos-bounded-staleness",
    "cosmos-session",
    "cosmos-consistent-prefix",
    "cosmos-eventual",
)
"""Strongest first."""
STALENESS_LEVELS: Final = ("bounded-staleness", "consistent-prefix", "eventual")
LEVELS: Final = (*CAUSAL_LEVELS, *GUARANTEES, *STALENESS_LEVELS, *COSMOS)
"""Bounded staleness, eventual consistency and their presets take bounds."""
DEFAULT_LEVELS: Final = tuple(level for level in LEVELS if level not in COSMOS)
IMPLICATIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "linearizable": ("cosmos-strong",),
    "sequentially-consistent": ("causal-memory", "causal-convergence", "cosmos-session"),
    "causal-memory": ("pram", "causal-consistency", "writes-follow-reads"),
    "causal-convergence": ("causal-consistency", *GUARANTEES),
    "pram": ("read-your-writes", "monotonic-reads", "monotonic-writes"),
    "cosmos-strong": ("bounded-staleness:k=1",),
    "bounded-staleness:k=1": ("bounded-staleness:t=0ns",),
    "bounded-staleness:t=0ns": ("bounded-staleness:k=1",),
    "consistent-prefix": ("cosmos-consistent-prefix",),
    "cosmos-session": (*GUARANTEES, "cosmos-consistent-prefix"),
    "cosmos-consistent-prefix": ("consistent-prefix",),
}
"""The levels that each level implies directly, for single-register operations."""


def is_supported(name: str) -> bool:
    return bounds.parse_name(name) in LEVELS


def canonicalize(name: str) -> str:
    """Return the name that a level has in results. Raise DscheckError for invalid bounds."""
    return str(bounds.parse(name))
