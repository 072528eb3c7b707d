"""The names of nodes that have roles, and of the faults that aim at a role.

`roles` has the role of each node, and is empty if the system has none:

>>> roles = ("db", "api", "api")
>>> name_replicas(roles)
('db', 'api-1', 'api-2')
>>> list_role_faults(["kill"], roles)
['kill:db', 'kill:api']
>>> list_aimed_nodes("kill:api", roles), list_aimed_nodes("kill:leader", roles)
(('api-1', 'api-2'), ())
"""

import re
from collections.abc import Container, Iterable, Sequence
from typing import Final

from dscheck.common.options import OptionError
from dscheck.harness.partitions import PARTITIONS

_NAME: Final = re.compile(r"(?!c\d)[a-z][a-z0-9_]{0,29}")
"""Clients are called c0, c1 and so on."""
_RESERVED: Final = ("all", "link", "node", "clients", *(name.partition(":")[2] for name in PARTITIONS))


def require_role_name(name: object) -> None:
    if name in _RESERVED:
        raise OptionError(f"a role cannot be called {name!r}, which has another meaning: rename it")
    if not (isinstance(name, str) and _NAME.fullmatch(name)):
        raise OptionError(
            f"a role cannot be called {name!r:.80}: use up to 30 lower-case letters, digits and underscores, "
            "and begin with two letters"
        )


def name_replicas(roles: Sequence[str]) -> tuple[str, ...]:
    return tuple(
        role if roles.count(role) == 1 else f"{role}-{roles[: index + 1].count(role)}"
        for index, role in enumerate(roles)
    )


def select_replicas(wanted: Container[str], roles: Sequence[str]) -> tuple[str, ...]:
    """Return the names of the nodes whose role is wanted."""
    return tuple(name for name, role in zip(name_replicas(roles), roles, strict=True) if role in wanted)


def list_role_faults(kinds: Iterable[str], roles: Sequence[str]) -> list[str]:
    return [f"{kind}:{role}" for kind in kinds for role in dict.fromkeys(roles)]


def list_aimed_nodes(fault: str, roles: Sequence[str]) -> tuple[str, ...]:
    """Return the nodes of the role that a fault names; none if it names no role."""
    return select_replicas([fault.partition(":")[2]], roles)
