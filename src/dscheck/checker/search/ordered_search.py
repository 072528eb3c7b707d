"""Decides whether the order of keys matters, where the audit has not tried all orders.

A counterexample is replayed with Python's order. Any other result is compared with that of a second search,
whose states record the order of the dicts in question. If they agree, the first is reported: its counts treat
equal dicts as one state, as `==` does.

The same goes for a model that may apply `is` to shared containers. Unless the model is known to observe such
an order or sharing, the second search gets only what the audits have left of their allowance.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from math import inf
from typing import Final

from dscheck.checker.notation.key_order import IDENTITY
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import HolderName, NeedsPrecision, Precision, with_precision
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Allowance
from dscheck.checker.rules.audits.dict_order import Answer, Dependent, Open, leave_open
from dscheck.checker.rules.audits.shared_containers import find_sharing_precision
from dscheck.checker.rules.system import System
from dscheck.checker.search.auto_walks import add_walks
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result
from dscheck.common.phases import Phase
from dscheck.common.verdict import Verdict

MIN_STATES: Final = 200_000
_USUAL_STATES: Final = 1_000_000
_MIN_FACTOR: Final = 5
_MAX_FACTOR: Final = 100
"""The second search gets `_USUAL_STATES`, if that is within these multiples of the first's states."""
_FACTOR_IF_STRICT: Final = 10


Search = Callable[[Model, Request, int | None, Allowance | None], tuple[Model, Result]]
"""Gets a limit on the states. Returns the model with all the precision that it has needed, and the result."""


class SecondSearch:
    """`decide` is the stage of rules/audits/dict_order.py."""

    def __init__(self, system: System, first: Result, request: Request, search: Search) -> None:
        self._system, self._first, self._request, self._search = system, first, request, search
        self._allowance = system.allowance if isinstance(system.allowance, Allowance) else None
        self.replacement: Result | None = None
        """The result of the second search, if it differs from the first."""

    def decide(self, labels: frozenset[HolderName]) -> Answer:
        first, dicts = self._first, labels - {IDENTITY}
        if first.finding is None and self._system.dict_order_audit.may_compare_shared:
            searched, needed = (
                labels,
                find_sharing_precision(self._system.model.layout).join(Precision(dicts)),
            )
        else:
            searched, needed = dicts, Precision(dicts)
        if not searched:
            return Open(labels)
        if _is_replayable(first):
            with Phase(phases.ORDERED_SEARCH, is_whole=True):
                is_real = _replays(self._system.model, first)
            return leave_open(labels - dicts) if is_real else record_orders(dicts)
        if not first.audit_is_complete or (second := self._search_ordered(needed)) is None:
            return Open(labels)
        if _agree(first, second):
            return leave_open(labels - searched)
        if second.finding is None:
            second = add_walks(second, first.auto_walks)
        self.replacement = second
        return Dependent(None)

    def _search_ordered(self, needed: Precision) -> Result | None:
        """Search with this precision. Return None if that decides nothing."""
        limit, affordable = limit_states(self._first), self._count_affordable_states()
        if affordable <= self._first.states:
            return None
        if affordable < (limit or inf):
            limit = int(affordable)
        with Phase(phases.ORDERED_SEARCH, is_whole=True):
            model = with_precision(self._system.model, needed)
            model, second = self._search(model, _adapt_request(self._request), limit, self._allowance)
            if second.stop == "interrupted":
                raise KeyboardInterrupt
            ordered = model.layout.precision.ordered
            if self._first.finding is None and _is_spurious(second, ordered, self._system):
                return None
        return second if _is_conclusive(second) else None

    def _count_affordable_states(self) -> float:
        """The allowance applies only to a pass, without evidence that the model observes an order."""
        is_needed = self._system.dict_order_audit.has_evidence or self._first.verdict is not Verdict.HOLDS
        if is_needed or self._allowance is None:
            return inf
        return self._first.states * self._allowance.count_searches()


def record_orders(labels: frozenset[HolderName]) -> Answer:
    """The stage for a search that starts again with the open dicts in order, instead of making another."""
    if not (dicts := labels - {IDENTITY}):
        return Open(labels)
    return Dependent(NeedsPrecision("a method may depend on the order of keys", Precision(dicts)))


def _is_replayable(result: Result) -> bool:
    """Return whether it has a violation that one run shows, whatever the other states are."""
    return result.finding is not None and result.finding.kind in ("always", "every_step", "fault", "deadlock")


def _replays(model: Model, result: Result) -> bool:
    from dscheck.checker.traces.replay import replay_trace

    assert result.trace is not None
    return (
        replay_trace(model, result.trace, result.finding, result.request.properties).verdict is result.verdict
    )


def _adapt_request(request: Request) -> Request:
    """Return that of the second search. Only the explicit engine bounds its work by a count."""
    symmetry = "auto" if request.symmetry == "on" else request.symmetry
    return replace(request, engine="explicit", symmetry=symmetry, cluster=False)


def limit_states(first: Result) -> int | None:
    """A dict with n keys may have n! orders, so the second search could take any time without a limit."""
    if first.request.audit == "all" or first.request.time is not None or first.request.states is not None:
        return None
    is_reduced = first.nodes is not None or bool(first.symmetry and first.symmetry.classes)
    # A reduced or symbolic search may have covered more states than another can visit.
    least = 0 if is_reduced and first.states > _USUAL_STATES else _MIN_FACTOR * first.states
    limit = max(MIN_STATES, least, min(_USUAL_STATES, _MAX_FACTOR * first.states))
    return limit * _FACTOR_IF_STRICT if first.request.strict else limit


def is_message_label(label: HolderName) -> bool:
    """Return whether the label names a class of messages. The label of a variable is `Class.name`."""
    return "." not in label


def _is_conclusive(second: Result) -> bool:
    may_hide_order = bool(second.merged) and second.verdict is Verdict.UNDECIDED  # a @view has a doubt
    return second.finding is not None or (second.is_finished and not may_hide_order)


@capturing_prints()
def _is_spurious(second: Result, ordered: Collection[HolderName], system: System) -> bool:
    """Return whether a violation is due only to the states' distinguishing equal dicts.

    Two equal messages may then be in a set, and a step that only reorders keys satisfies its fairness. In
    these cases, some method along the trace must depend on an order in `system`, that of the first search.
    """
    from dscheck.checker.traces.replay import Retraced

    has_messages = any(map(is_message_label, ordered))
    if second.trace is None or (second.trace.loop is None and not (has_messages and _is_replayable(second))):
        return False
    return system.dict_order_audit.is_independent(Retraced(system, second.trace).path)


def _agree(first: Result, second: Result) -> bool:
    """Of two violations, only the second is known to be a run of Python."""
    has_same_goals = first.unreached_by_search == second.unreached_by_search
    has_same_coverage = has_same_goals and first.never_enabled == second.never_enabled
    # The second search may reach states in which its own audits or lints find something.
    has_new_doubts = not {one.name for one in second.account.doubts} <= {
        one.name for one in first.account.doubts
    }
    return first.finding is None and second.finding is None and has_same_coverage and not has_new_doubts
