"""Allow for what an excerpt lacks: its initial state, and the calls from before it that take effect in it.

If the data type supports it, an excerpt is checked as with `--initial unknown`. Otherwise it is checked from
the usual initial state, which can show that a level holds, but not that it is violated.

A call that timed out before the excerpt, or that is pending throughout, leaves no trace in it. Such calls
could explain nearly any violation. So they are assumed to have no effect, and a verdict says so.
"""

from dataclasses import replace
from typing import Final

from dscheck.common.account import Account
from dscheck.common.option_names import format_option
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.history import Alternative, History
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import Specification

EXCERPT_CONDITION: Final = ", unless a call that this excerpt does not show took effect in it"
"""The end of the sentence of a violation."""
_ASSUMPTION: Final = "no call takes effect in the excerpt that began before it and does not complete in it"


def has_initial_state(model: str | Specification | None) -> bool:
    """Return whether the user has given a built-in type an initial state, as in `register:initial=0`."""
    if not isinstance(model, Specification):
        return "initial=" in str(model)
    # A lock that is given none starts as False.
    return not is_own(model) and model.beginning is not None and model.beginning is not False


def assumes_no_hidden_calls(history: History) -> bool:
    """The checks of a partial history allow for any missing call."""
    return history.metadata.is_excerpt and not history.metadata.is_partial


def assume_no_hidden_calls(history: History) -> History:
    if not assumes_no_hidden_calls(history):
        return history
    return replace(history, account=history.account + Account(assumptions=(_ASSUMPTION,)))


def doubt_initial_state(history: History) -> History:
    """Add the reading in which the state before the excerpt explains any violation."""
    remedy = f"give that state with {format_option('initial')}, or check the whole run"
    return with_alternatives(
        history, Alternative("the unknown state before this excerpt", remedy, name="excerpt")
    )
