"""Remove the options of recorded calls, and note what each may have done.

The built-in data types take no options, so in `set(key, value, nx=True, ttl=5)` each is treated by the
`Effect` that its name suggests:

- A condition such as `nx`, or the default of a read, is resolved by `conditional_calls`.
- Another option, such as `ttl`, may explain a violation on its key. The checker then checks again without the
  operations that `mark_affected` selects, and the verdict is undecided if that passes.

Every option is also listed as left out in the account.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, name_doubt
from dscheck.histories.accounting import count_omission
from dscheck.histories.capture.conditional_calls import mark_calls, resolve_outcomes, stores_or_adds
from dscheck.histories.capture.option_effects import UNKNOWN_EFFECTS, Effect, classify_options
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import iter_watched


class LeftOutOption(NamedTuple):
    """An option that was removed, and that could explain a violation on a key."""

    cause: str
    is_expiry: bool = False
    """Whether it can only make the key disappear."""


class _Use(NamedTuple):
    name: str
    effect: Effect
    may_hide_violation: bool


_REMEDY: Final = (
    "if it has none, pass its name as `ignore=` to `watch`; otherwise use a specification that takes it"
)


def without_options(
    history: History, *, starts_empty: bool, is_built_in: bool = True
) -> tuple[History, dict[int, LeftOutOption]]:
    """List the options as left out, and decide what conditional writes and reads with a default did.

    Args:
        starts_empty: whether no key exists before its first write.
        is_built_in: whether the data type is built in. If so, it also lacks further parameters such as the
            index of `pop`, which are treated like options.

    Returns:
        The history, and for each key with an option that could explain a violation, that option.
    """
    classify = cache(classify_options)
    effects = {row: classify(call) for row, call in iter_watched(history)}
    resolved, unresolved = resolve_outcomes(history, effects, starts_empty=starts_empty)
    counts = Counter[_Use]()
    options: dict[int, LeftOutOption] = {}
    amounts = _find_amounts(history)
    spreading = ""  # describes an option that may change every key, if there is one
    keys = history.key.tolist()
    # the keys with an option that may do more than make them expire
    beyond_expiry = {
        keys[row] for row in effects if set(effects[row].values()) - {Effect.NONE, Effect.EXPIRES}
    }
    for row, call in iter_watched(history):
        extras = dict.fromkeys(call.extras if is_built_in else (), Effect.EXTRA)
        if extras:
            beyond_expiry.add(keys[row])
        if history.outcome[row] == FAIL:
            continue
        for name, effect in (effects[row] | extras).items():
            reported_effect = Effect.UNCHECKED if effect is Effect.CONDITION and row in unresolved else effect
            # An unchecked condition or an unknown amount changes what the write did, so a history that
            # passes without the option may still be wrong.
            may_hide = reported_effect is Effect.UNCHECKED or (
                reported_effect is Effect.UNKNOWN and (row, name) in amounts
            )
            counts[_Use(name, reported_effect, may_hide)] += 1
            cause = f"the option {shorten_input(name)}, which was left out (see `ignore=` of `watch`)"
            # DEFAULT and CONDITION explain no violation, because `resolve_outcomes` has allowed for them.
            if effect is Effect.SPREADS:
                spreading = cause
            elif effect not in (Effect.NONE, Effect.DEFAULT, Effect.CONDITION):
                options[keys[row]] = LeftOutOption(cause, is_expiry=keys[row] not in beyond_expiry)
    if spreading:
        options = dict.fromkeys(keys, LeftOutOption(spreading))
    left_out = tuple(
        count_omission(
            count,
            "use",
            effect.value,
            qualifier=f" of the option {shorten_input(name)}",
            remedy=_REMEDY if effect in UNKNOWN_EFFECTS else "",
            may_hide=may_hide,
            name=name_doubt("unused-option", name),
        )
        for (name, effect, may_hide), count in counts.items()
    )
    return replace(resolved, watched=None, account=history.account + Account(left_out=left_out)), options


def _find_amounts(history: History) -> set[tuple[int, str]]:
    """Return the row and name of each numeric option of a call that adds something: it may say how much."""
    adds = mark_calls(history, stores_or_adds) & ~mark_calls(history, lambda function: function.overwrites)
    return {
        (row, name)
        for row, call in iter_watched(history)
        for name, value in call.options
        if adds[row] and type(value) in (int, float)
    }


def mark_affected(history: History, options: Mapping[int, LeftOutOption]) -> npt.NDArray[np.bool_]:
    """Return the operations on the keys that have such an option.

    The exception is a key whose options can only make it expire, and that is only overwritten, read and
    deleted. An expiry can explain why `get` finds nothing after `set(k, 1, ttl=5)`, but not why it returns an
    overwritten value. So on such a key, only the reads that returned nil, or a value that no put has written,
    are marked.
    """
    affected = np.isin(history.key, list(options))
    puts = mark_calls(history, lambda function: function.overwrites)
    reads = mark_calls(history, lambda function: function.is_lookup)
    is_other = ~(puts | reads | mark_calls(history, lambda function: function.deletes_key))
    expiring_keys = {key for key, option in options.items() if option.is_expiry} - set(
        history.key[is_other].tolist()
    )
    found_nothing = reads & ((history.result == NIL) | ~np.isin(history.result, history.argument[puts]))
    affected &= found_nothing | ~np.isin(history.key, list(expiring_keys))
    return affected
