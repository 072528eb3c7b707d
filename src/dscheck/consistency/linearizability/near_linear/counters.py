"""Check the linearizability of a counter of integers, however many of its updates timed out.

    time  process  operation
    1-    ann      add(5), which timed out
    2-3   bob      read() -> 5
    4-5   bob      add(1)
    6-7   bob      read() -> 5      after the first read and add(1), it must be at least 6

A result is at least an earlier result, plus the increments that certainly came between the two calls, less
the decrements that may have. The upper bound is symmetric, and one pass checks both.

Such bounds can only refute. If they are met and the counter only grows, `_OrderSearch` looks for a
linearization: the results must ascend, and it fills each gap between them with updates. The problem includes
subset sum, so what remains is left to the general search.
"""

from bisect import bisect_left, insort
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from heapq import nlargest
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from dscheck.common.formatting import plural
from dscheck.consistency.operation_formatting import cite
from dscheck.consistency.type_interface.algorithm import NotApplicableError, Violation
from dscheck.histories.history import NEVER, History
from dscheck.histories.values import NIL
from dscheck.specifications.counter import CHANGES, Counter
from dscheck.specifications.numbers import is_number

_MAX_CONCURRENT: Final = 1_000
_MAX_SOURCES: Final = 10
_MAX_SHOWN_OPTIONAL: Final = 8
_MAX_BACKTRACKING: Final = 1_000
_MAX_STEPS_WITHOUT_PROGRESS: Final = 100_000


class CounterCall(NamedTuple):
    returned: int
    invoked: int
    row: int
    amount: int
    has_result: bool
    before: int
    """If it has a result: the value that the counter had just before it."""


def find_violation(history: History, rows: Sequence[int]) -> Violation | None:
    initial = CounterCall(
        -1, -1, -1, 0, has_result=True, before=_require_integer(history.metadata.initial or 0)
    )
    calls = sorted((parse_call(history, row) for row in rows), key=lambda call: call.invoked)
    observers = [call for call in calls if call.has_result]
    for sign in (1, -1):
        if pair := _find_out_of_bounds(calls, initial, sign):
            source, wrong = pair
            # A later result may give a weaker bound that suffices, and so a shorter proof.
            recent = nlargest(_MAX_SOURCES, (call for call in observers if call.returned < wrong.invoked))
            proofs = (_explain_bound(history, calls, first, wrong, sign) for first in (*recent, source))
            return next(filter(None, proofs))
    if any(call.amount < 0 for call in calls):
        raise NotApplicableError("the counter has negative updates")
    for update, other in pairwise(_sort_observers(calls)):
        if other.before < (after := update.before + update.amount):
            step = f"{cite(history, update.row)} took it from {update.before} to {after} in one step"
            conflict = f"{cite(history, other.row)} found it at {other.before}"
            return (update.row, other.row), f"the counter only grows, and {step}, but {conflict}"
    has_nil = any(history.result[call.row] == NIL for call in observers)
    if has_nil and (initial.before or (history.argument[rows] == 0).any()):
        raise NotApplicableError("a result of nil may differ from 0")  # it says that no update has happened
    if not finds_order(calls, initial.before):
        raise NotApplicableError("the results are within their bounds, but no order was found")
    return None


def finds_order(calls: Sequence[CounterCall], initial: int) -> bool:
    """Search for a linearization of calls in the order of their invocations, with no negative amount."""
    return _OrderSearch(calls, _sort_observers(calls)).finds_order(initial)


def _sort_observers(calls: Sequence[CounterCall]) -> list[CounterCall]:
    return sorted((call for call in calls if call.has_result), key=lambda call: (call.before, call.amount))


def _require_integer(value: object) -> int:
    if type(value) is not int:
        raise NotApplicableError("the counter has a value that is not an integer")
    return value


def parse_call(history: History, row: int) -> CounterCall:
    function, returned = history.functions[history.function[row]], int(history.returned[row])
    argument, result = (history.values.value(int(codes[row])) for codes in (history.argument, history.result))
    if function not in Counter.functions:
        raise NotApplicableError(f"a counter has no function {function}")
    if function == "read":
        argument, result = 0, 0 if result is None else result
    amount = _require_integer(1 if argument is None else argument) * (-1 if function == "dec" else 1)
    has_result = returned != NEVER and (function not in CHANGES or is_number(result))
    before = _require_integer(result) - (0 if function == "get_and_add" else amount) if has_result else 0
    return CounterCall(returned, int(history.invoked[row]), row, amount, has_result, before)


def _find_out_of_bounds(
    calls: Sequence[CounterCall], initial: CounterCall, sign: int
) -> tuple[CounterCall, CounterCall] | None:
    """Return an earlier call, and the first one whose result is too low after it; too high if `sign` is -1.

    The bound is the earlier result, plus the increments that lie between the two calls, less the decrements
    that may. Those began before the second call ended, and had not ended when the first began.
    """
    events = [(call.invoked, False, call) for call in calls]
    events += [(call.returned, True, call) for call in calls if call.returned != NEVER]
    begun = ended = 0  # the sums of the decrements
    # The greatest bound, before `begun` is subtracted, and the call that it comes from.
    best = (sign * initial.before, initial)
    at_invocation: dict[CounterCall, tuple[tuple[int, CounterCall], int]] = {}  # `best` and `ended`
    # For each open increment: the greatest bound from a call that ended before it began.
    bounds: dict[CounterCall, tuple[int, CounterCall]] = {}
    for _, is_completion, call in sorted(events):
        increment, decrement = max(sign * call.amount, 0), max(-sign * call.amount, 0)
        if not is_completion:
            begun += decrement
            at_invocation[call] = best, ended
            if increment and call.returned != NEVER:
                bounds[call] = best
                if len(bounds) > _MAX_CONCURRENT:  # each completion updates all of them
                    raise NotApplicableError("too many updates are concurrent")
            continue
        ended += decrement
        (least, earlier), ended_before = at_invocation.pop(call)
        if call.has_result:
            if sign * call.before - decrement < least - begun:
                return earlier, call
            best = max(best, (sign * call.before + increment + ended_before, call))
        if increment:
            bound, source = bounds.pop(call)
            raised = (bound + increment, source)
            best = max(best, raised)
            for other, (bound, source) in bounds.items():
                is_older = other.invoked <= call.invoked
                bounds[other] = (bound + increment, source) if is_older else max((bound, source), raised)
    return None


def _explain_bound(
    history: History, calls: Sequence[CounterCall], first: CounterCall, last: CounterCall, sign: int
) -> Violation | None:
    near = [call for call in calls if first.invoked <= call.returned and call.invoked <= last.returned]
    optional = [call for call in near if sign * call.amount < 0 and call not in (first, last)]
    between = [call for call in near if first.returned < call.invoked and call.returned < last.invoked]
    certain = [call for call in between if sign * call.amount > 0]
    start = first.before + first.amount
    bound = start + sum(call.amount for call in certain + optional)
    if sign * last.before >= sign * bound:
        return None
    facts = [f"it began at {start}" if first.row < 0 else f"it was {start} after {cite(history, first.row)}"]
    for updates, verb in (certain, "certainly came"), (optional, "may have come"):
        if total := sum(call.amount for call in updates):
            kind = plural(len(updates), "increment" if total > 0 else "decrement")
            facts.append(f"{kind} ({total:+}) {verb} in between")
    if not optional:
        facts.append(f"no {'decrement' if sign > 0 else 'increment'} can have come in between")
    shown = [first, last, *certain, *(optional if len(optional) <= _MAX_SHOWN_OPTIONAL else ())]
    limit = f"at least {bound}" if sign > 0 else f"at most {bound}"
    claim = f"{cite(history, last.row)} found the counter at {last.before}, but it must have been {limit}"
    return tuple(call.row for call in shown if call.row >= 0), f"{claim}: {'; '.join(facts)}"


class _Node(NamedTuple):
    value: int
    observed: int = 0
    """How many of the observers have taken effect."""
    invoked: int = 0
    """How many of the completed calls have begun."""
    open: tuple[CounterCall, ...] = ()
    """The calls that `invoked` counts and that have not taken effect, in order of completion."""
    used: tuple[int, ...] = ()
    """For each amount, how many updates that timed out have taken effect."""
    surplus: int = 0
    """Their sum, plus the initial value."""


class _OrderSearch:
    """A bounded depth-first search. The calls with results, or observers, go in the order of their values."""

    def __init__(self, calls: Sequence[CounterCall], observers: Sequence[CounterCall]) -> None:
        self._observers = observers
        self._completed = [call for call in calls if call.returned != NEVER]
        self._pending: dict[int, list[int]] = defaultdict(list)
        """The invocations of the updates that timed out, by amount. Large amounts are tried first."""
        for call in sorted(calls, key=lambda call: -call.amount):
            if call.returned == NEVER and call.amount:
                self._pending[call.amount].append(call.invoked)
        # A result limits the surplus up to it, since it must include all updates acknowledged before.
        ends = sorted(self._completed)
        sums = [0, *accumulate(call.amount for call in ends)]
        limits = [call.before - sums[bisect_left(ends, (call.invoked,))] for call in observers]
        self._max_surplus = list(accumulate(reversed(limits), min))[::-1]

    def finds_order(self, initial: int) -> bool:
        stack = deque(
            [iter([_Node(initial, used=(0,) * len(self._pending), surplus=initial)])],
            maxlen=_MAX_BACKTRACKING,
        )
        visited: set[int] = set()  # a collision of hashes can only make the search fail
        furthest, max_steps = 0, _MAX_STEPS_WITHOUT_PROGRESS
        while stack and len(visited) <= max_steps:
            if (node := next(stack[-1], None)) is None:
                stack.pop()
            elif node.observed == len(self._observers):
                return True
            elif (key := hash((node.value, node.invoked, node.open, node.used))) not in visited:
                visited.add(key)
                stack.append(self._list_successors(node))
                if node.invoked > furthest:
                    furthest, max_steps = node.invoked, len(visited) + _MAX_STEPS_WITHOUT_PROGRESS
        return False

    def _list_successors(self, node: _Node) -> Iterator[_Node]:
        value, observed, invoked, _, used, surplus = node
        calls, completed, observer = list(node.open), self._completed, self._observers[observed]
        while invoked < len(completed) and (not calls or completed[invoked].invoked <= calls[0].returned):
            insort(calls, completed[invoked])
            invoked += 1
        gap = observer.before - value
        if gap == 0 and observer in calls:
            moves = [observer]
        else:  # of equal updates, the one that completes first
            fitting = [call for call in calls if not call.has_result and call.amount <= gap]
            moves = sorted({call.amount: call for call in reversed(fitting)}.values())
        for move in moves:
            rest = tuple(call for call in calls if call is not move)
            yield _Node(value + move.amount, observed + move.has_result, invoked, rest, used, surplus)
        if (room := min(gap, self._max_surplus[observed] - surplus)) > 0:
            for index, (amount, invocations) in enumerate(self._pending.items()):
                if amount <= room and used[index] < bisect_left(invocations, calls[0].returned):
                    more = (*used[:index], used[index] + 1, *used[index + 1 :])
                    yield _Node(value + amount, observed, invoked, tuple(calls), more, surplus + amount)
