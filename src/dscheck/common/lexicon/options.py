"""The words in the name of a keyword argument, such as `max_age`, that suggest what it does to a call."""

from __future__ import annotations

from typing import Final

from dscheck.common.lexicon.headers import CONDITION_WORDS, EXPIRY_WORDS
from dscheck.common.lexicon.words import word_set

HARMLESS_OPTIONS: Final = word_set(
    "timeout deadline block blocking wait nowait retry retries attempts backoff trace span log logger "
    "verbose debug callback loop ctx context compress comment description"
)
"""No effect on the data."""
GUARANTEE_OPTIONS: Final = word_set(
    "sync fsync flush durable persist persistent consistent consistency linearizable quorum strong"
)
"""Harmless if the option is True; another value may ask for less."""
EXPIRY_OPTIONS: Final = EXPIRY_WORDS | word_set("ex px exat pxat")
"""The key may expire."""
RELAXING_OPTIONS: Final = word_set("age stale cache cached noreply serializable replica") | {"request id"}
"""More may be permitted, such as a stale read."""
CONDITION_OPTIONS: Final = CONDITION_WORDS | word_set("unless dry")
"""The call may have no effect."""
SPREADING_OPTIONS: Final = word_set("recursive recurse prefix cascade")
"""The call may change other keys."""
NEEDS_PRESENCE: Final = {
    **dict.fromkeys(("nx", "if_absent", "if_not_exists", "overwrite"), False),
    **dict.fromkeys(("xx", "if_exists", "prev_exist"), True),
}
"""The whole names of the conditions on a key's existence, and whether the key must exist for the write."""
