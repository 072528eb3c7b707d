"""The isolation levels, the anomalies that each forbids, and the implications between them.

There are ten base levels, after Adya (1999), Bailis et al. (VLDB 2014), Cerone, Bernardi and Gotsman (CONCUR
2015), and Biswas and Enea (OOPSLA 2019). Each has three variants: plain, `strong-session-` (adds session
order) and `strong-` (adds real-time order too). Strong serializability is called strict. Causal, parallel
snapshot and prefix consistency include session order by definition.

Given a version order, a level holds if no pattern in its `forbids` occurs (docs/explanation/isolation.md).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Final

BASES: Final = (
    "serializable",
    "repeatable-read",
    "snapshot-isolation",
    "parallel-snapshot",
    "prefix",
    "causal",
    "read-atomic",
    "monotonic-atomic-view",
    "read-committed",
    "read-uncommitted",
)
"""From strong to weak, where comparable."""
VARIANTS: Final = ("strong-", "strong-session-", "")
BASES_WITH_SESSIONS: Final = ("parallel-snapshot", "prefix", "causal")
"""Base levels whose plain variant includes session order."""
ITEM_BASES: Final = (
    "repeatable-read",
    "read-atomic",
    "monotonic-atomic-view",
    "read-committed",
    "read-uncommitted",
)
"""Base levels that concern only items, and ignore the keys that a predicate did not match."""

_WEAKER: Final = {
    "serializable": ("repeatable-read", "snapshot-isolation"),
    "repeatable-read": ("read-atomic",),
    "snapshot-isolation": ("parallel-snapshot", "prefix"),
    "parallel-snapshot": ("causal", "read-atomic"),
    "prefix": ("causal", "read-atomic"),
    "causal": ("read-atomic",),
    "read-atomic": ("monotonic-atomic-view",),
    "monotonic-atomic-view": ("read-committed",),
    "read-committed": ("read-uncommitted",),
    "read-uncommitted": (),
}
_FORBIDDEN: Final[Mapping[str, tuple[str, ...]]] = {
    "read-uncommitted": ("garbage", "G0"),
    "read-committed": ("committed", "G0", "G1c"),
    "monotonic-atomic-view": ("committed", "G0", "G1c", "monotonic"),
    "read-atomic": ("committed", "G0", "G1c", "atomic"),
    "causal": ("committed", "G0", "G1c", "atomic", "causal"),
    "parallel-snapshot": ("committed", "G0", "G1c", "lost-update", "G-single"),
    "prefix": ("committed", "G0", "G1c", "prefix"),
    "snapshot-isolation": ("committed", "G0", "G1c", "lost-update", "G-single", "G-nonadjacent"),
    "repeatable-read": ("committed", "G0", "G1c", "lost-update", "item"),
    "serializable": ("committed", "G0", "G1c", "lost-update", "G-single", "G-nonadjacent", "G2-item", "G2"),
}
_VIOLATING_ANOMALIES: Final[Mapping[str, frozenset[str]]] = {
    "read-uncommitted": frozenset({"garbage read", "G0"}),
    "read-committed": frozenset(
        {
            *("G1a", "G1b", "G1c", "internal", "future read", "dirty update", "cyclic versions"),
            *("lost element", "duplicate elements", "incompatible order"),
        }
    ),
    "monotonic-atomic-view": frozenset({"OTV"}),
    "read-atomic": frozenset(
        {
            *("fractured reads", "fractured read", "non-repeatable read"),
            *("stale read", "stale read within a session"),
        }
    ),
    "causal": frozenset({"causality violation"}),
    "prefix": frozenset(),
    "parallel-snapshot": frozenset({"G-single", "G-single-predicate", "lost update"}),
    "snapshot-isolation": frozenset(
        {"G-single", "G-single-predicate", "G-nonadjacent", "G-nonadjacent-predicate", "lost update"}
    ),
    "repeatable-read": frozenset({"G-single", "G-nonadjacent", "G2-item", "lost update"}),
    "serializable": frozenset({"G2"}),
}
"""The anomalies, by formal or common name, that violate a level in whatever form they occur."""
_ORDERS: Final = {"": ("",), "strong-session-": ("", "session"), "strong-": ("", "session", "real-time")}

Pattern = tuple[str, str]
"""A class of anomaly, and the order added to the data dependencies: "", "session" or "real-time"."""


@dataclass(frozen=True, slots=True)
class Level:
    """One level in one variant."""

    name: str
    base: str
    variant: str
    weaker: tuple[str, ...]
    """The levels that it implies directly."""
    forbids: tuple[Pattern, ...]
    """The patterns that must not occur, given a version order."""
    order: str
    """The order that it respects besides data dependencies: "nothing", "sessions" or "time"."""


def get_level_name(base: str, variant: str) -> str:
    """Return the usual name of a variant of a base level."""
    if (base, variant) == ("serializable", "strong-"):
        return "strict-serializable"
    return base if variant == "strong-session-" and base in BASES_WITH_SESSIONS else variant + base


def get_order_suffix(kinds: Collection[str]) -> str:
    """Return the suffix of an anomaly's name for a cycle with these kinds of edges."""
    return "-realtime" if "real-time" in kinds else "-session" if "session" in kinds else ""


def find_violated_levels(name: str, common_name: str) -> frozenset[str]:
    """Return the levels that this anomaly violates directly. Stronger levels are violated too."""
    plain, variant = name, ""
    for order, prefix in (("session", "strong-session-"), ("real-time", "strong-")):
        if name.endswith(get_order_suffix([order])):
            plain, variant = name.removesuffix(get_order_suffix([order])), prefix
    return frozenset(
        get_level_name(base, variant)
        for base in BASES
        if not _VIOLATING_ANOMALIES[base].isdisjoint({plain, common_name})
    )


def canonicalize(name: str) -> str:
    """Return a level's name in LEVELS: accept `strict-` for `strong-`, and a redundant `strong-session-`."""
    base = next((base for base in BASES if name.endswith(base)), name)
    variant = name.removesuffix(base)
    return get_level_name(base, "strong-" if variant == "strict-" else variant)


def _build_level(base: str, variant: str) -> Level:
    effective_variant = "strong-session-" if base in BASES_WITH_SESSIONS and not variant else variant
    weaker = [get_level_name(below, effective_variant) for below in _WEAKER[base]]
    if variant == "strong-":
        weaker.append(get_level_name(base, "strong-session-"))
    elif variant == "strong-session-":
        weaker.append(base)
    elif base not in BASES_WITH_SESSIONS:
        # A level without session order implies no level that has it.
        weaker = list(
            dict.fromkeys("read-atomic" if below in BASES_WITH_SESSIONS else below for below in weaker)
        )
    forbids = tuple(
        (shape, order)
        for shape in _FORBIDDEN[base]
        for order in _ORDERS[effective_variant]
        if not (order and shape in ("garbage", "committed", "monotonic", "lost-update"))
    )
    order = {"": "nothing", "strong-session-": "sessions", "strong-": "time"}[effective_variant]
    return Level(get_level_name(base, variant), base, variant, tuple(dict.fromkeys(weaker)), forbids, order)


LEVELS: Final[Mapping[str, Level]] = {
    level.name: level
    for variant in VARIANTS
    for base in BASES
    if variant != "strong-session-" or base not in BASES_WITH_SESSIONS
    for level in [_build_level(base, variant)]
}
"""All levels by name, the `strong-` variants first."""
IMPLICATIONS: Final = {name: level.weaker for name, level in LEVELS.items()}
"""The levels that each level implies directly."""
