"""The further fields of Jepsen's operations that some checkers use. The engine puts them in `History.extra`.

:rebalance-log        Kafka: the rebalances during a call, as in [{:type :revoked, :keys [1 2]}]
:seek-to-beginning?   Kafka: whether an assign also moves the consumer to the first offsets
:position, :link      the causal workload: a call's place in the causal order, and that of its predecessor
"""

from collections.abc import Collection
from typing import Any, Final

import numpy as np

from dscheck.histories.history import History
from dscheck.histories.values import NIL

REBALANCE_LOG: Final = "rebalance-log"
SEEKS_BEGINNING: Final = "seek-to-beginning?"
POSITION: Final = "position"
LINK: Final = "link"

_USED_WITH: Final = {
    REBALANCE_LOG: "subscribe",
    SEEKS_BEGINNING: "assign",
    POSITION: "read-init",
    LINK: "read-init",
}
"""For each field, a function of the histories in which it is used."""


def is_used(field: str, functions: Collection[str]) -> bool:
    return _USED_WITH.get(field) in functions


def has_extra_fields(history: History) -> bool:
    """Whether the history's format can have these fields, so that their absence means something."""
    return history.format in ("jepsen-edn", "jepsen-json")


def collect_field(history: History, field: str) -> dict[int, Any]:
    """Return the field's value for each row in which it is not nil."""
    if history.extra is None:
        return {}
    codes = history.values.select_field(history.extra, field)
    return {row: history.values.value(int(codes[row])) for row in np.flatnonzero(codes != NIL).tolist()}
