"""The error for a method whose behaviour depends on something outside the model's state.

Two runs of a method that have read the same values must go on in the same way. If one then reads `s1.term`
where the other ended, they diverge.
"""

from typing import TYPE_CHECKING

from dscheck._engine import FIRST_MEMBER_LABEL
from dscheck.checker.rules.instances import Instance
from dscheck.checker.rules.slot_table import Slots
from dscheck.common.errors import HiddenState

if TYPE_CHECKING:
    from dscheck.checker.rules.audits.surroundings import Surroundings


def describe_divergence(slots: Slots, expected: int | None, actual: int | None) -> str:
    """What a run did next is an observation's number, -n for a choice of n options, or None if it ended."""
    if expected is None and actual is None:
        return "it had a different outcome"
    return f"this time it {_describe_code(slots, actual)} where it {_describe_code(slots, expected)} before"


def _describe_code(slots: Slots, code: int | None) -> str:
    if code is None:
        return "ended"
    if code <= FIRST_MEMBER_LABEL:
        return "listed a collection"
    return f"chose between {-code} options" if code < 0 else f"observed {slots.describe(code)}"


def hidden_state_error(
    instance: Instance, divergence: str, surroundings: Surroundings | None = None
) -> HiddenState:
    changed = (
        f"The model has changed {surroundings.changed}. " if surroundings and surroundings.changed else ""
    )
    return HiddenState(
        f"{instance.label()} ({instance.source.__qualname__}) depends on something that is not in the state: "
        f"{divergence}, although all its observations were the same. {changed}"
        "Does it use a global, a mutable default, a variable of an enclosing function, the time or random "
        "numbers? Declare such state with var(...), and use choose(...) for nondeterminism."
    )
