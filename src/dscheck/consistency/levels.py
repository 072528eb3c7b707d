"""The registry of consistency levels: their names, aliases, checkers and implications.

>>> resolve("postgres:repeatable-read")
('snapshot-isolation', <Family.TRANSACTIONS: 'transactions'>)
>>> select_strongest(["read-committed", "serializable", "snapshot-isolation"])
('serializable',)

`definitions` declares the levels and what they imply, so that naming a level does not import its checker.
This module joins those declarations.

A level may have *bounds*, which are parameters after a colon. `bounded-staleness:k=2` allows a read to return
either of the two newest versions, and `k=1` allows only the newest.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from typing import Final

from dscheck.common import spelling
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.consistency.definitions import (
    databases,
    delivery_levels,
    isolation_levels,
    object_levels,
    replication_levels,
    session_levels,
    timestamped_levels,
)
from dscheck.consistency.definitions.implications import Implications, collect_implied, implies
from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS


class Family(Enum):
    """A group of levels that share a checker."""

    OBJECTS = "objects"
    """A total order of operations on objects: linearizability and its relatives."""
    TRANSACTIONS = "transactions"
    """Isolation levels."""
    SESSIONS = "sessions"
    """Session guarantees and staleness bounds."""
    DELIVERIES = "deliveries"
    """Delivery guarantees of queues and logs."""
    REPLICATION = "replication"
    """Convergence, absence of loss, and availability."""


DURABLE: Final = "durable"
"""The final reads show every acknowledged write. `durability` checks it, also beside any other level."""
RULE_PREFIX: Final = "jepsen-"
"""With a workload's name, it names a rule that is no other level."""
ALIASES: Final = {
    "lin": "linearizable",
    "linearizability": "linearizable",
    "sequential": "sequentially-consistent",
    "ser": "serializable",
    "serializability": "serializable",
    "strict-ser": "strict-serializable",
    "strict-serializability": "strict-serializable",
    "si": "snapshot-isolation",
    "psi": "parallel-snapshot",
    "rr": "repeatable-read",
    "ra": "read-atomic",
    "mav": "monotonic-atomic-view",
    "rc": "read-committed",
    "ru": "read-uncommitted",
    "ryw": "read-your-writes",
    "mr": "monotonic-reads",
    "mw": "monotonic-writes",
    "wfr": "writes-follow-reads",
}

NAMES: Final[Mapping[Family, tuple[str, ...]]] = {
    Family.OBJECTS: object_levels.LEVELS,
    Family.TRANSACTIONS: (*isolation_levels.LEVELS, *timestamped_levels.LEVELS, *BANK_LEVELS),
    Family.SESSIONS: tuple(session_levels.LEVELS),
    Family.DELIVERIES: delivery_levels.LEVELS,
    Family.REPLICATION: (*replication_levels.LEVELS, DURABLE),
}
"""The levels of each family, without bounds."""
MEASURING_LEVELS: Final = ("bounded-staleness",)
"""Levels that every history satisfies if no bound is given: they only measure."""
IMPLICATIONS: Final[Mapping[str, tuple[str, ...]]] = {
    **isolation_levels.IMPLICATIONS,
    **timestamped_levels.IMPLICATIONS,
    **session_levels.IMPLICATIONS,
    **delivery_levels.IMPLICATIONS,
    # These two entries replace those of `session_levels.IMPLICATIONS`, so they repeat them.
    "linearizable": (
        "sequentially-consistent",
        "strict-serializable",
        *session_levels.IMPLICATIONS["linearizable"],
    ),
    "sequentially-consistent": (
        "coherent",
        "strong-session-serializable",
        *session_levels.IMPLICATIONS["sequentially-consistent"],
    ),
}
"""The levels that each level directly implies."""
REGISTER_IMPLICATIONS: Final[Mapping[str, tuple[str, ...]]] = {
    **IMPLICATIONS,
    "bounded-staleness:k=1": (*IMPLICATIONS["bounded-staleness:k=1"], "linearizable"),
}
"""The same for single-register operations, where always reading the newest version is linearizability."""
_LEVEL_SEPARATOR: Final = re.compile(r",(?!\s*\w+=)")
"""A comma, unless it separates the bounds of one level, as in `bounded-staleness:k=2,t=1s`."""


def needs_processes(level: str) -> bool:
    """Return whether a level, by its canonical name, respects the order of the calls of each process."""
    ordering = ("sequentially-consistent", "coherent", "cosmos-session", "session-ordered")
    guarantees = (*session_levels.CAUSAL_LEVELS, *session_levels.GUARANTEES)
    return level in (*ordering, *guarantees) or level.startswith("strong-session-")


def resolve(name: str) -> tuple[str, Family]:
    """Return a level's canonical name and family. Aliases and databases' own names are accepted.

    Raises DscheckError for an unknown name.
    """
    plain = (databases.translate(name) or name).strip().lower().replace("_", "-").replace(" ", "-")
    plain = ALIASES.get(plain, plain)
    if plain in object_levels.LEVELS:
        return plain, Family.OBJECTS
    if plain in delivery_levels.LEVELS:
        return plain, Family.DELIVERIES
    if plain == DURABLE or replication_levels.is_supported(plain):
        return plain, Family.REPLICATION
    if (level := isolation_levels.canonicalize(plain)) in isolation_levels.LEVELS:
        return level, Family.TRANSACTIONS
    if plain in (*timestamped_levels.LEVELS, *BANK_LEVELS):
        return plain, Family.TRANSACTIONS
    if session_levels.is_supported(plain):
        return session_levels.canonicalize(plain), Family.SESSIONS
    if plain.startswith(RULE_PREFIX):
        option = format_option("workload", plain.removeprefix(RULE_PREFIX))
        raise DscheckError(f"{name} is the rule of a workload: request it with {option}")
    all_names = [level for family_names in NAMES.values() for level in family_names]
    similar = spelling.similar_names(plain, [*all_names, *ALIASES, *databases.list_names()])
    advice = spelling.suggest(plain, similar, "dscheck verify --levels")
    raise DscheckError(f"unknown consistency level {name!r}. {advice}")


def split_levels(texts: str | Iterable[str]) -> tuple[str, ...]:
    """Return the names in texts such as "causal,serializable". Raises DscheckError for an unknown one."""
    names = []
    for text in [texts] if isinstance(texts, str) else texts:
        try:
            resolve(text)
        except DscheckError:
            parts = [part.strip() for part in _LEVEL_SEPARATOR.split(text)]
            for part in parts:
                resolve(part)
            names += parts
        else:
            names.append(text)
    return tuple(names)


def list_implied(level: str) -> set[str]:
    return collect_implied(level, IMPLICATIONS) - {level}


def select_strongest(names: Iterable[str], implications: Implications = IMPLICATIONS) -> tuple[str, ...]:
    """Return the levels that no other of them implies; of equivalent levels, the first."""
    return _select_undominated(names, lambda name, other: implies(other, name, implications))


def select_weakest(names: Iterable[str], implications: Implications = IMPLICATIONS) -> tuple[str, ...]:
    """Return the levels that imply no other of them; of equivalent levels, the first."""
    return _select_undominated(names, lambda name, other: implies(name, other, implications))


def _select_undominated(names: Iterable[str], is_dominated: Callable[[str, str], bool]) -> tuple[str, ...]:
    """Return the names that no other dominates; of two that dominate each other, the first."""
    distinct = list(dict.fromkeys(names))
    return tuple(
        name
        for index, name in enumerate(distinct)
        if not any(is_dominated(name, other) for other in distinct[:index])
        and not any(
            is_dominated(name, other) and not is_dominated(other, name) for other in distinct[index + 1 :]
        )
    )
