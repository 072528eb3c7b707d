"""Small histories that several test files share."""

from __future__ import annotations

from typing import Any

from dscheck.histories.building import Builder
from dscheck.histories.history import History


def build_sequential(*steps: tuple[Any, str, Any, Any], **hints: Any) -> History:
    """Build a history of non-overlapping (process, function, argument, result) operations on one key."""
    builder = Builder(hints=hints)
    for process, function, argument, result in steps:
        builder.respond(builder.invoke(process, function, argument, key="k"), result)
    return builder.build()


STALE_READ = (("a", "put", 1, None), ("a", "put", 2, None), ("b", "get", None, 1))
