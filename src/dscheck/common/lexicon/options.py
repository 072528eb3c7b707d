"""The words in the name of a keyword argument that suggest what it does to a recorded call.

A data type knows `set(key, value)`, but a real client may be called with more. `set(k, 1, timeout=2)` is
still a plain write, whereas after `set(k, 1, ttl=5)` the key may vanish. `capture/option_effects.py`
classifies each such option with these lists.
"""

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
"""Harmless if the option is True, as in `consistent=True`. Another value may request a weaker guarantee."""
EXPIRY_OPTIONS: Final = EXPIRY_WORDS | word_set("ex px exat pxat")
"""The key may expire."""
RELAXING_OPTIONS: Final = word_set("age stale cache cached noreply serializable replica") | {"request id"}
"""The call may behave in ways that the data type forbids, as a read with `max_age=5` may be stale."""
CONDITION_OPTIONS: Final = CONDITION_WORDS | word_set("unless dry")
"""The call may have no effect."""
SPREADING_OPTIONS: Final = word_set("recursive recurse prefix cascade")
"""The call may change other keys."""
NEEDS_PRESENCE: Final = {
    **dict.fromkeys(("nx", "if_absent", "if_not_exists", "overwrite"), False),
    **dict.fromkeys(("xx", "if_exists", "prev_exist"), True),
}
"""The whole names of the conditions on a key's existence, and whether the key must exist for the write."""
