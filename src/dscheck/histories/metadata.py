"""What the checkers use of a history's `hints`, with names and types."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

NODE_FAILURES: Final = "node_failures"
"""The hint that lists each `NodeFailure` of a recorded run."""


class NodeFailure(NamedTuple):
    """A node that exited by itself, or did not come back after a fault."""

    sentence: str
    log: str
    """The end of its log."""


class Metadata(NamedTuple):
    """What an input declares about its history, or what its reader has found out."""

    datatype: str | None
    initial: Any
    """The value of every key before its first write."""
    is_partial: bool
    """Whether some writers are missing, so that a value that was never written is no violation."""
    is_truncated: bool
    """Whether the recording ended early."""
    is_maelstrom_run: bool
    least_first: bool
    """Whether a priority queue returns its least element first."""
    total: Any
    """The sum of a bank's balances; None if it is not declared."""
    allows_negative_balances: bool
    suspected_time_unit: str | None
    """The unit that the times seem to have, if it is not the declared one."""
    has_whole_final_polls: bool = False
    """Whether each process with marked polls reads the log from its beginning."""
    node_failures: tuple[NodeFailure, ...] = ()

    @classmethod
    def from_hints(cls, hints: Mapping[str, Any]) -> Metadata:
        return cls(
            datatype=hints.get("datatype"),
            initial=hints.get("initial"),
            is_partial=bool(hints.get("partial")),
            is_truncated=bool(hints.get("incomplete")),
            is_maelstrom_run="maelstrom" in hints,
            least_first=hints.get("order") == "min",
            total=hints.get("total"),
            allows_negative_balances=bool(hints.get("negative_balances")),
            suspected_time_unit=hints.get("looks_like"),
            has_whole_final_polls=bool(hints.get("whole_final_polls")),
            node_failures=tuple(map(NodeFailure._make, hints.get(NODE_FAILURES, ()))),
        )
