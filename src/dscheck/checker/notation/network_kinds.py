"""The kinds of network. `explore` and `follow` store messages differently, but both take the rules from here.

docs/reference/notation.md describes them for users.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class NetworkKind(NamedTuple):
    """The rules of one value of `Model.network`."""

    counts_copies: bool
    """Whether sending a message that is in flight adds a copy, instead of changing nothing."""
    is_ordered: bool
    """Whether only the oldest message of each channel can be delivered, lost or duplicated."""
    removes_delivered: bool
    """Whether delivery or loss removes a message."""


NETWORK_KINDS: Final = {
    "set": NetworkKind(counts_copies=False, is_ordered=False, removes_delivered=True),
    "bag": NetworkKind(counts_copies=True, is_ordered=False, removes_delivered=True),
    "persistent": NetworkKind(counts_copies=False, is_ordered=False, removes_delivered=False),
    "fifo": NetworkKind(counts_copies=True, is_ordered=True, removes_delivered=True),
}
