"""Find signs of which kind of lock a history has, since all kinds have the same two functions.

sign                                            kind
`acquire` returns a number such as 17           `lock`, with fencing tokens; otherwise `mutex`
a process releases what it has not acquired     a violation, if it is an `owned-lock`
a process acquires twice without a release      perhaps a `reentrant-lock`
each process has an argument of its own         one lock, whose calls name their owner
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Guess
from dscheck.common.option_names import format_option
from dscheck.consistency.operation_formatting import format_location, format_process
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.history import FAIL, INFO, OK, Alternative, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import Specification

_LOCKS = ("mutex", "lock")
OWNER_GUESS: Final = Guess("the argument of acquire", "the owner")
_NAME_OF_LOCK: Final = Alternative(
    "the arguments, which are read as the owners of one lock",
    "if they are, record them as the process, or leave them out; if they name locks, record them as `key`",
    name="lock-arguments",
)


def has_owner_arguments(history: History, specification: Specification) -> bool:
    """Whether each of several processes passes a value of its own to `acquire`, and no other to `release`."""
    if is_own(specification) or specification.name not in (*_LOCKS, "owned-lock", "reentrant-lock"):
        return False
    has_argument = history.argument != NIL
    if not has_argument[history.calls("acquire")].all() or not history.calls("acquire").any():
        return False
    processes, arguments = history.process[has_argument], history.argument[has_argument]
    pairs = np.unique(np.stack([processes, arguments], 1), axis=0)
    return 1 < len(pairs) == len(np.unique(processes)) == len(np.unique(arguments))


def drop_owner_arguments(history: History, *, is_guessed: bool) -> History:
    """Remove the arguments and their echoes. Unless they are the processes, they may also name locks.

    Args:
        is_guessed: whether the user has named no data type. A named one settles the question for echoes.
    """
    has_argument = history.argument != NIL
    is_echo = has_argument & (history.result == history.argument)
    is_certain = (history.argument == history.process)[has_argument].all() or (
        is_echo.any() and not is_guessed
    )
    history = replace(
        history,
        argument=np.full_like(history.argument, NIL),
        result=np.where(is_echo, NIL, history.result),
        account=history.account + Account(guesses=(OWNER_GUESS,)),
    )
    return history if is_certain else with_alternatives(history, _NAME_OF_LOCK)


def has_tokens(history: History) -> bool:
    """Whether `acquire` returns a number other than 0 or 1, or `release` takes a number as its argument."""
    granted = np.unique(history.result[history.calls("acquire") & (history.outcome == OK)])
    # 0 and 1 may only say whether the call succeeded.
    granted = granted[(granted != NIL) & (granted != 0) & (granted != 1)]
    presented = np.unique(history.argument[history.calls("release")])
    # Lincheck records every result, so there a token must be among those granted.
    tokens = granted if history.is_from_lincheck else np.concatenate([granted, presented[presented != NIL]])
    atoms = (history.values.atoms[index] for index in (tokens[tokens >= ATOM] - ATOM).tolist())
    return bool((tokens < COMPOUND).any()) or any(type(atom) is int for atom in atoms)


def describe_foreign_release(history: History) -> str:
    """Return why a process may have released the lock of another; empty if none can have."""
    releases = history.calls("release") & (history.outcome == OK)
    if (history.argument[releases] != NIL).all():  # the holder of the token is the owner
        return ""
    rows, held = _count_holds(history)
    if len(foreign := rows[held < 0]):
        row = int(foreign[0])
        process = format_process(history.values.value(int(history.process[row])))
        return f"{process} released a lock that it had not acquired, at {format_location(history, row)}"
    # After a timeout, the count may be too high: a release that is repeated may free the next holder's lock.
    if np.isin(history.process[history.outcome == INFO], history.process[releases]).any():
        return "a process whose call timed out may have released the lock of another"
    return ""


def suggest_reentrant_lock(history: History, name: str, rows: Sequence[int]) -> tuple[str, ...]:
    """Return advice if a process acquires the lock twice in `rows`, possibly while holding it.

    `name` is the data type that was checked, and `rows` are the calls that show its violation.
    """
    acquires = history.calls("acquire")
    acquisitions = [row for row in rows if acquires[row]]
    has_repeat = len({history.process[row] for row in acquisitions}) < len(acquisitions)
    if name not in (*_LOCKS, "owned-lock") or not has_repeat or not is_acquired_again(history):
        return ()
    return (f"if its owner may acquire it again, use {format_option('model', 'reentrant-lock')}",)


def is_acquired_again(history: History) -> bool:
    """Whether a process may have acquired a lock while it held it: its calls do not simply alternate."""
    _, held = _count_holds(history)
    return not np.isin(held, (0, 1)).all()


def _count_holds(history: History) -> tuple[Codes, Codes]:
    """Return the rows that acquire or release, and after each, how often its process holds that lock.

    An acquire that timed out counts, and such a release does not. So it is the highest possible count. A call
    that returned False was refused. The rows are sorted by lock (the key), then by process, then by time.
    """
    succeeded = history.result != history.values.code(False)
    acquires = history.calls("acquire") & succeeded & (history.outcome != FAIL)
    releases = history.calls("release") & succeeded & (history.outcome == OK)
    rows = np.flatnonzero(acquires | releases)
    rows = rows[np.lexsort((history.invoked[rows], history.process[rows], history.key[rows]))]
    changes = np.where(acquires[rows], 1, -1)
    # The running sum must start again at the first row of each process on each lock.
    is_first = np.ones(len(rows), np.bool_)
    is_first[1:] = (np.diff(history.process[rows]) != 0) | (np.diff(history.key[rows]) != 0)
    group = np.cumsum(is_first) - 1
    total = np.cumsum(changes)
    total_before_group = (total - changes)[is_first]
    return rows, total - total_before_group[group]
