"""The isolation levels, the anomalies that each forbids, and the implications between them.

There are ten base levels, after Adya (1999), Bailis et al. (VLDB 2014), Cerone, Bernardi and Gotsman (CONCUR
2015), and Biswas and Enea (OOPSLA 2019). Each has three variants: plain, `strong-session-` (adds session
order) and `strong-` (adds real-time order too). Strong serializability is called strict. Causal, parallel
snapshot and prefix consistency include session order by definition.

A pattern is a shape of anomaly, such as the cycle G0, with the order whose edges the cycle may use besides
the data dependencies. Given each key's version order, a level holds if none of the patterns in its `forbids`
occurs. A variant forbids the shapes of its base, also with the edges of its order:

>>> [(shape, order.name) for shape, order in LEVELS["strong-session-read-uncommitted"].forbids]
[('garbage', 'NONE'), ('G0', 'NONE'), ('G0', 'SESSION')]
>>> LEVELS["strict-serializable"].weaker
('strong-repeatable-read', 'strong-snapshot-isolation', 'strong-session-serializable')
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final


class Order(StrEnum):
    """The order that a level respects besides the data dependencies. Its value is the kind of its edges."""

    NONE = ""
    SESSION = "session"
    REAL_TIME = "real-time"


WEAKER_ORDERS: Final[Mapping[Order, tuple[Order, ...]]] = {
    Order.NONE: (),
    Order.SESSION: (Order.NONE,),
    Order.REAL_TIME: (Order.NONE, Order.SESSION),
}
"""A level that respects an order also respects these."""
LEVEL_PREFIXES: Final = {Order.NONE: "", Order.SESSION: "strong-session-", Order.REAL_TIME: "strong-"}
_ANOMALY_SUFFIXES: Final = {Order.REAL_TIME: "-realtime", Order.SESSION: "-session"}
"""The ending of an anomaly's name if its cycle needs this order; the stronger order first."""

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
BASES_WITH_SESSIONS: Final = ("parallel-snapshot", "prefix", "causal")
"""Base levels whose plain variant includes session order."""
ITEM_BASES: Final = (
    "repeatable-read",
    "read-atomic",
    "monotonic-atomic-view",
    "read-committed",
    "read-uncommitted",
)
"""Base levels that concern only the keys that were read, and so allow phantoms in a predicate read."""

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
"""The base levels that each base level implies directly."""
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
"""The shapes of anomaly that each base level forbids.

Most shapes are classes of cycles that the engine can search for. Those that begin with G are Adya's, and
"item" is any cycle without predicate reads. "monotonic", "atomic", "causal" and "prefix" are the shapes that
define monotonic atomic view, read atomic, causal and prefix consistency. In a "lost-update", two transactions
read the same version of a key, and both overwrite it. Two shapes need no cycle: "garbage" is a read of a
value that was never written, and "committed" is any other invalid read, such as one of an aborted write.
"""
_SHAPES_WITHOUT_ORDER: Final = ("garbage", "committed", "monotonic", "lost-update")
"""The shapes that contain no session or real-time edge."""
_VIOLATING_ANOMALIES: Final[Mapping[str, frozenset[str]]] = {
    "read-uncommitted": frozenset({"garbage read", "G0"}),
    "read-committed": frozenset(
        {
            "G1a",
            "G1b",
            "G1c",
            "internal",
            "future read",
            "dirty update",
            "cyclic versions",
            "lost element",
            "duplicate elements",
            "incompatible order",
        }
    ),
    "monotonic-atomic-view": frozenset({"OTV"}),
    "read-atomic": frozenset(
        {
            "fractured reads",
            "fractured read",
            "non-repeatable read",
            "stale read",
            "stale read within a session",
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
"""The anomalies that always violate a base level, by the formal or common names that reports give them.

These are names of findings, and not the shapes of `_FORBIDDEN`. A level does not repeat those that it gets by
implying a weaker level: G0 violates every level, but is listed only for read-uncommitted.
"""

Pattern = tuple[str, Order]


@dataclass(frozen=True, slots=True)
class Level:
    """One level in one variant."""

    name: str
    base: str
    weaker: tuple[str, ...]
    """The levels that it implies directly."""
    forbids: tuple[Pattern, ...]
    """The patterns that must not occur, given a version order."""
    order: Order


def get_level_name(base: str, order: Order) -> str:
    if base == "serializable" and order is Order.REAL_TIME:
        return "strict-serializable"
    if base in BASES_WITH_SESSIONS and order is Order.SESSION:
        return base
    return LEVEL_PREFIXES[order] + base


def get_order_suffix(kinds: Collection[str]) -> str:
    """Return the suffix of an anomaly's name for a cycle with these kinds of edges."""
    return next((suffix for order, suffix in _ANOMALY_SUFFIXES.items() if order in kinds), "")


def find_violated_levels(name: str, common_name: str) -> frozenset[str]:
    """Return the levels that this anomaly violates directly. Stronger levels are violated too.

    `name` is its formal name, and `common_name` one such as "lost update". The suffix of `name` selects the
    variant: G1c violates read-committed, but G1c-realtime only strong-read-committed, because the weaker
    variants do not have the real-time edge of its cycle.
    """
    order = next((order for order, suffix in _ANOMALY_SUFFIXES.items() if name.endswith(suffix)), Order.NONE)
    names = {name.removesuffix(get_order_suffix([order])), common_name}
    return frozenset(get_level_name(base, order) for base in BASES if names & _VIOLATING_ANOMALIES[base])


ELLE_NAMES: Final = {
    "causal-cerone": "causal",
    "parallel-snapshot-isolation": "parallel-snapshot",
    "conflict-serializable": "serializable",
    "pl-1": "read-uncommitted",
    "pl-2": "read-committed",
    "pl-2.99": "repeatable-read",
    "pl-3": "serializable",
    "pl-si": "snapshot-isolation",
    "pl-ss": "strict-serializable",
}
"""dscheck's names for those of Elle's consistency models that are called differently."""


def canonicalize(name: str) -> str:
    """Return a level's name in LEVELS. Accept Elle's, `strict-` for `strong-`, and a redundant prefix."""
    name = ELLE_NAMES.get(name, name)
    base = next((base for base in BASES if name.endswith(base)), name)
    match name.removesuffix(base):
        case "strong-" | "strict-":
            return get_level_name(base, Order.REAL_TIME)
        case "strong-session-":
            return get_level_name(base, Order.SESSION)
    return name


def _list_weaker_levels(base: str, order: Order) -> tuple[str, ...]:
    """Return the levels that a level implies directly: those with a weaker base, or a weaker order."""
    if order is Order.NONE:
        # Plain snapshot isolation ignores sessions, so it does not imply prefix or parallel snapshot
        # consistency, which include session order. It implies read-atomic, the strongest level below them
        # that has no session order.
        weaker = ["read-atomic" if below in BASES_WITH_SESSIONS else below for below in _WEAKER[base]]
    else:
        weaker = [get_level_name(below, order) for below in _WEAKER[base]]
    if order is Order.REAL_TIME:
        weaker.append(get_level_name(base, Order.SESSION))
    elif order is Order.SESSION and base not in BASES_WITH_SESSIONS:
        weaker.append(base)
    return tuple(dict.fromkeys(weaker))


def _build_level(base: str, order: Order) -> Level:
    forbids = tuple(
        (shape, included)
        for shape in _FORBIDDEN[base]
        for included in (*WEAKER_ORDERS[order], order)
        if included is Order.NONE or shape not in _SHAPES_WITHOUT_ORDER
    )
    return Level(get_level_name(base, order), base, _list_weaker_levels(base, order), forbids, order)


def _build_levels() -> list[Level]:
    strong = [_build_level(base, Order.REAL_TIME) for base in BASES]
    strong_session = [_build_level(base, Order.SESSION) for base in BASES if base not in BASES_WITH_SESSIONS]
    plain = [
        _build_level(base, Order.SESSION if base in BASES_WITH_SESSIONS else Order.NONE) for base in BASES
    ]
    return strong + strong_session + plain


LEVELS: Final[Mapping[str, Level]] = {level.name: level for level in _build_levels()}
"""All levels by name, the `strong-` variants first."""
IMPLICATIONS: Final = {name: level.weaker for name, level in LEVELS.items()}
BANK_LEVELS: Final = ("constant-total", "non-negative-balances")
"""The invariants of a bank: every read has the same total, and no balance is below 0."""
