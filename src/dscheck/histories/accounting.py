"""Record a reader's guesses and omissions in the account of a history.

>>> print(count_omission(3, "line", "from other loggers", ignored=True).what)
3 lines
>>> print(name_omission("column", ["host", "level"]).what)
columns host, level
"""

import json
from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from dscheck.common.account import Account, Guess, Omission
from dscheck.common.formatting import plural
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import History, change_versioned


def with_account(
    history: History,
    *,
    guesses: Iterable[Guess] = (),
    left_out: Iterable[Omission] = (),
    assumptions: Iterable[str] = (),
) -> History:
    """Return the history with these entries added to its account. Omissions with a count of 0 are dropped."""
    omissions = tuple(omission for omission in left_out if omission.count)
    added = Account(guesses=tuple(guesses), left_out=omissions, assumptions=tuple(assumptions))
    # `history.versioned` is the same input, so it needs the same entries.
    add_to_versioned = partial(
        with_account, guesses=added.guesses, left_out=omissions, assumptions=added.assumptions
    )
    return replace(change_versioned(history, add_to_versioned), account=history.account + added)


def count_omission(
    count: int,
    unit: str,
    reason: str,
    *,
    qualifier: str = "",
    remedy: str = "",
    may_hide: bool = False,
    ignored: bool = False,
    name: str = "",
) -> Omission:
    """Return the omission of `count` things.

    Args:
        unit: a singular noun, such as "line".
        qualifier: what follows the noun, such as " of qsize".
        remedy: what the user can do to have them checked.
        may_hide: whether they may hide a violation, which makes the omission a doubt.
        ignored: whether they are left out on purpose, because the user chose so or because they contain
            nothing to check.
        name: what `--accept` takes. It is needed unless they are `ignored`.
    """
    what = plural(count, unit) + qualifier
    return Omission(what, count, reason, remedy, may_hide, ignored, unit, qualifier, name=name)


def name_omission(
    kind: str, names: Iterable[str], reason: str = "not used", *, remedy: str = "", ignored: bool = False
) -> Omission:
    labels = [name or '""' for name in names]
    noun = f"{kind}s" if len(labels) > 1 else kind
    what = f"{noun} {shorten_input(', '.join(labels))}"
    field_names = tuple(labels) if kind == "field" else ()
    name = "" if ignored else f"unused-{kind}s"
    return Omission(what, len(labels), reason, remedy, ignored=ignored, name=name, field_names=field_names)


def guess_initial_value(history: History) -> list[Guess]:
    """Return the initial value in `hints` as a guess, for a reader that has inferred it."""
    return [Guess("initial", json.dumps(history.hints["initial"]))] if "initial" in history.hints else []
