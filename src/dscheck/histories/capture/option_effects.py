"""Guess from its name what an option of a recorded call does, as in `set(key, value, nx=True, ttl=5)`.

>>> [_classify(Option(*option)).name for option in [("timeout", 3), ("nx", True), ("ttl", 5), ("mode", 2)]]
['NONE', 'CONDITION', 'EXPIRES', 'UNKNOWN']
"""

import re
from enum import Enum
from functools import cache
from typing import Final

from dscheck.common.lexicon.options import (
    CONDITION_OPTIONS,
    EXPIRY_OPTIONS,
    GUARANTEE_OPTIONS,
    HARMLESS_OPTIONS,
    NEEDS_PRESENCE,
    RELAXING_OPTIONS,
    SPREADING_OPTIONS,
)
from dscheck.common.lexicon.words import split_identifier
from dscheck.histories.watched_calls import Option, WatchedCall


class Effect(Enum):
    """What an option may do to a call. The value is the reason in the account."""

    NONE = "no effect on the data"
    EXPIRES = "checked as if nothing expires"
    RELAXES = "checked as if it had no effect"
    """The option may permit more, such as a stale read."""
    DEFAULT = "a result that equals it may mean that nothing was found"
    CONDITION = "the write counts only if its condition was true"
    UNCHECKED = "it may be a condition, which is not checked"
    SPREADS = "it may change other keys"
    EXTRA = "the data type has no such parameter"
    UNKNOWN = "its effect is unknown"


UNKNOWN_EFFECTS: Final = frozenset({Effect.UNCHECKED, Effect.SPREADS, Effect.UNKNOWN})


def classify_options(call: WatchedCall) -> dict[str, Effect]:
    """Return the effect of each option of a call, by its name."""
    return {
        option.name: Effect.NONE if option.name in call.ignored else _classify(option)
        for option in call.options
    }


def _classify(option: Option) -> Effect:
    name, value = option
    words = " ".join(split_identifier(name))
    if value is None:
        return Effect.NONE
    if name == "default":
        return Effect.DEFAULT
    # NEEDS_PRESENCE has the conditions on a key's existence, each with whether the key must exist:
    #
    #     option           if True               if False
    #     nx, if_absent    it must be absent     no condition
    #     xx, if_exists    it must exist         no condition
    #     overwrite        no condition          it must be absent
    #     prev_exist       it must exist         it must be absent
    #
    # It has only one meaning for each name, so prev_exist=False is not resolved, and becomes UNCHECKED below.
    if name in NEEDS_PRESENCE and (value or name != "prev_exist"):
        is_on = not value if name == "overwrite" else value
        return Effect.CONDITION if is_on else Effect.NONE
    if _compile_words(CONDITION_OPTIONS).search(words):
        return Effect.NONE if value is False and name != "prev_exist" else Effect.UNCHECKED
    if _compile_words(SPREADING_OPTIONS).search(words):
        return Effect.SPREADS
    if _compile_words(EXPIRY_OPTIONS).search(words):
        return Effect.EXPIRES
    if _compile_words(RELAXING_OPTIONS).search(words):
        return Effect.RELAXES
    # `consistent=True` is harmless, but any other value may request a weaker guarantee.
    if _compile_words(GUARANTEE_OPTIONS).search(words):
        return Effect.NONE if value is True else Effect.RELAXES
    return Effect.NONE if _compile_words(HARMLESS_OPTIONS).search(words) else Effect.UNKNOWN


@cache
def _compile_words(words: frozenset[str]) -> re.Pattern[str]:
    return re.compile(rf"\b({'|'.join(words)})\b")
