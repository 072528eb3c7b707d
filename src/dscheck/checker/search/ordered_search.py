"""Decides whether the order of keys matters, where the audit has not tried all orders.

A counterexample is replayed with Python's order. Any other result is compared with that of a second search,
whose states record the order of the dicts in question. If they agree, the first is reported: its counts treat
equal dicts as one state, as `==` does.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.rules.system import System
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result
from dscheck.common.verdict import Verdict

MIN_STATES: Final = 200_000
_USUAL_STATES: Final = 1_000_000
_MIN_FACTOR: Final = 5
_MAX_FACTOR: Final = 100
"""The second search gets `_USUAL_STATES`, if that is within these multiples of the first's states."""
_FACTOR_IF_STRICT: Final = 10


def is_replayable(result: Result) -> bool:
    """Return whether it has a violation that one run shows, whatever the other states are."""
    return result.finding is not None and result.finding.kind in ("always", "every_step", "fault", "deadlock")


def replays(model: Model, result: Result) -> bool:
    from dscheck.checker.traces.replay import replay_trace

    assert result.trace is not None
    return (
        replay_trace(model, result.trace, result.finding, result.request.properties).verdict is result.verdict
    )


def adapt_request(request: Request) -> Request:
    """Return that of the second search. Only the explicit engine bounds its work by a count."""
    symmetry = "auto" if request.symmetry == "on" else request.symmetry
    return replace(request, engine="explicit", symmetry=symmetry, cluster=False)


def limit_states(first: Result) -> int | None:
    """A dict with n keys may have n! orders, so the second search could otherwise take any time."""
    if first.request.audit == "all":
        return None
    is_reduced = first.nodes is not None or bool(first.symmetry and first.symmetry.classes)
    # A reduced or symbolic search may have covered more states than another can visit.
    least = 0 if is_reduced and first.states > _USUAL_STATES else _MIN_FACTOR * first.states
    limit = max(MIN_STATES, least, min(_USUAL_STATES, _MAX_FACTOR * first.states))
    return limit * _FACTOR_IF_STRICT if first.request.strict else limit


def is_message_label(label: str) -> bool:
    """That of a variable is `Class.name`."""
    return "." not in label


def is_conclusive(second: Result) -> bool:
    may_hide_order = bool(second.merged) and second.verdict is Verdict.UNDECIDED  # a @view has a doubt
    return second.finding is not None or (second.is_finished and not may_hide_order)


@capturing_prints()
def is_spurious(second: Result, ordered: Collection[str], system: System) -> bool:
    """Return whether a violation is due only to the states' distinguishing equal dicts.

    Two equal messages may then be in a set, and a step that only reorders keys satisfies its fairness. In
    these cases, some method along the trace must depend on an order in `system`, that of the first search.
    """
    from dscheck.checker.traces.replay import Retraced

    has_messages = any(map(is_message_label, ordered))
    if second.trace is None or (second.trace.loop is None and not (has_messages and is_replayable(second))):
        return False
    return system.dict_order_audit.is_independent(Retraced(system, second.trace).path)


def agree(first: Result, second: Result) -> bool:
    """Of two violations, only the second is known to be a run of Python."""
    has_same_warnings = (first.never_enabled, first.unreached) == (second.never_enabled, second.unreached)
    return first.finding is None and second.finding is None and has_same_warnings
