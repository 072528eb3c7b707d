"""Complete an excerpt of a Jepsen history: a file that begins in mid-run.

    3  :ok      :write  1          process 3:  ... write(1) ---|
    4  :invoke  :read   nil        process 4:                      |--- read() -> 1 ---|
    4  :ok      :read   1

The first event of process 3 is a completion, so its call began before the excerpt. The engine has recorded
that call as if it had been invoked just before it completed. This module moves the invocation to the
beginning, and marks the history as an excerpt, which `consistency.interpretation.excerpts` then allows for.

Such a call may also have taken effect before the excerpt, and before other calls that it does not show. Its
result then says nothing about the initial state, and its effect is a part of that state. So a violation must
also occur if the outcomes of these calls are unknown.
"""

from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Guess
from dscheck.common.formatting import plural
from dscheck.histories.accesses import mark_calls
from dscheck.histories.alternatives import forget_calls, with_alternatives
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.jepsen.draining import DRAIN
from dscheck.histories.history import (
    EXCERPT,
    FAIL,
    INFO,
    Alternative,
    History,
    renumber_positions,
    select_rows,
)
from dscheck.histories.not_found import mark_not_found, move_not_found
from dscheck.histories.values import NIL

_REMEDY: Final = "begin the excerpt before its invocation"
_TIMED_OUT: Final = "timed-out"
"""Old logs have this value in the completion of a call that timed out, in place of its argument."""


def complete_excerpt(history: History, earlier_rows: npt.NDArray[np.int64]) -> History:
    """Return the history in which these rows are invoked before all others, and so come first.

    Raises HistoryError if the file has no invocation at all.
    """
    if len(earlier_rows) == len(history):
        raise HistoryError(
            "a return without invoke", line=int(history.line[0]), fix="record the invocations too"
        )
    is_earlier = np.isin(np.arange(len(history)), earlier_rows)
    invoked = history.invoked.copy()
    invoked[earlier_rows] = np.arange(-len(earlier_rows), 0)
    times = history.invoke_time
    # The engine has taken the value of each completion for the argument too.
    takes_nothing = mark_calls(history, lambda function: function.value_is_result) | history.calls(DRAIN)
    is_result = is_earlier & takes_nothing
    guess = Guess(f"{plural(len(earlier_rows), 'call')} without an invocation", "begun before this excerpt")
    history = replace(
        history,
        invoked=invoked,
        invoke_time=None if times is None else np.where(is_earlier, times.min(), times),
        argument=np.where(is_result & (history.argument == history.result), NIL, history.argument),
        hints={**history.hints, EXCERPT: True},
        account=history.account + Account(guesses=(guess,)),
    )
    history = _without_unknown_updates(history, is_earlier)
    cause = "a call that may have taken effect before this excerpt"
    forget = partial(forget_calls, history.places[is_earlier])
    history = with_alternatives(history, Alternative(cause, _REMEDY, change=forget, name="missing-events"))
    order = np.argsort(invoked)
    moved = renumber_positions(select_rows(history, order))
    return move_not_found([history], moved, mark_not_found(history)[order])


def _without_unknown_updates(history: History, is_earlier: npt.NDArray[np.bool_]) -> History:
    """Leave out the updates that timed out with an unknown argument. They explain any violation."""
    lacks_argument = np.isin(history.argument, [NIL, history.values.code(_TIMED_OUT)])
    is_update = mark_calls(history, lambda function: function.needs_argument and not function.is_read_only)
    unknown = is_earlier & (history.outcome == INFO) & is_update & lacks_argument
    if not unknown.any():
        return history
    cause = "an update that began before the excerpt and timed out, whose argument is unknown"
    kept = replace(history, outcome=np.where(unknown, np.uint8(FAIL), history.outcome))
    return with_alternatives(kept, Alternative(cause, _REMEDY, name="missing-events"))
