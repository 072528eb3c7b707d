"""Finding a node that serves, among the nodes of a user's cluster."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeVar

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import list_addresses

REPLICATION_TIMEOUT_SECONDS: Final = 10.0
"""The time limit for the first write of a run to reach every node."""
_Connection = TypeVar("_Connection")


def connect_to_any(url: str, connect: Callable[[int], _Connection], first: int = 0) -> _Connection:
    """Try the URL's nodes in turn from `first`, until `connect` does not raise NoEffect.

    Raises NoEffect, with each node's reason, if none is left.
    """
    addresses = list_addresses(url)
    if len(addresses) == 1:
        return connect(0)
    reasons = []
    for node in (*range(first, len(addresses)), *range(first)):
        try:
            return connect(node)
        except NoEffect as error:
            reason = str(error).strip().partition("\n")[0]
            reasons.append(f"{addresses[node]}: {reason}")
    raise NoEffect(f"no node accepts writes ({'; '.join(reasons)})")


def foreign_node_error(url: str, node: int) -> DscheckError:
    """Return the error for a node that does not have the other nodes' data."""
    return DscheckError(
        f"{redact(url, [url])}: node {list_addresses(url)[node]} does not share its data with the others: "
        "name only the nodes of one cluster, and check that they replicate"
    )
