"""Compares the calls of mocks, and Django's mails, with those of the serial orders.

A mock hides what its calls would do, so a difference is a failure only if it is surely harmful: more payments
or mails than in any serial order. Others get a warning. The order of the calls, the handler that has made
them, and the links between their generated values are not compared.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from dscheck.common.formatting import format_times
from dscheck.testing.handlers.comparison.effects import Call, Effect, count_effects, find_idempotency_key
from dscheck.testing.handlers.comparison.matching import Matcher
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.patterns import PatternBuilder
from dscheck.testing.handlers.comparison.values import EMPTY, Value, build_bag

_MAX_SHOWN: Final = 4


class CallDifference(NamedTuple):
    lines: list[str]
    entry: str
    """The line for `accept=`."""
    is_harmful: bool


class _Pattern(NamedTuple):
    """The calls of one serial order."""

    calls: Mapping[str, list[Call]]
    arguments: Mapping[str, Value]
    """For each name, a pattern for the bag of its calls' arguments."""


class SerialCalls[Order]:
    """`Order` stands for the results and the data of a serial order."""

    def __init__(self, is_ignored: Callable[[str], bool]) -> None:
        self.names: set[str] = set()
        """Those whose calls were compared."""
        self.excused: set[str] = set()
        """The names that seem harmless, and that some run has called more often than any serial order."""
        self._is_ignored = is_ignored
        self._patterns: list[tuple[Order, _Pattern]] = []
        self._most: Counter[str] = Counter()
        """The most calls of each name in a serial run."""
        self._known: dict[str, set[Value]] = defaultdict(set)
        """For each name, the patterns of single calls in all serial orders."""

    def add(self, base: Outcome, probe: Outcome, order: Order) -> None:
        for run in base, probe:
            self._most |= Counter({name: len(calls) for name, calls in self._group(run).items()})
        firsts, seconds = self._select_compared(base), self._select_compared(probe)
        builder = PatternBuilder(base, probe)
        arguments = {}
        for name in firsts.keys() | seconds.keys():
            first, second = firsts.get(name, []), seconds.get(name, [])
            arguments[name] = builder.build(_build_arguments(first), _build_arguments(second), name)
            pairs = zip(first, second, strict=False)
            self._known[name] |= {builder.build(one.arguments, other.arguments, name) for one, other in pairs}
        self._patterns.append((order, _Pattern(firsts, arguments)))

    def compare(self, run: Outcome, has_data_of: Callable[[Order], bool]) -> list[CallDifference]:
        """Return the differences, at most one for each name.

        Args:
            has_data_of: Whether the run has the results and the data of a serial order.
        """
        grouped, calls = self._group(run), self._select_compared(run)
        surplus = {name for name in grouped if len(grouped[name]) > self._most[name]}
        self.excused |= surplus - calls.keys()
        if not self.names:
            return []
        matcher = Matcher(run, set(), guesses_ids=True)
        if surplus := surplus & calls.keys():
            # A call that no serial order makes may undo the others, as a refund does.
            may_be_undone = any(not self._most[name] for name in surplus)
            return [
                self._describe_surplus(calls[name], matcher, may_be_undone=may_be_undone)
                for name in sorted(surplus)
            ]
        # There is no candidate if the user has accepted other results or data, which may need other calls.
        candidates = (pattern for order, pattern in self._patterns if has_data_of(order))
        return min(
            (_list_differences(pattern, calls, matcher) for pattern in candidates), key=len, default=[]
        )

    def _describe_surplus(
        self, calls: list[Call], matcher: Matcher, *, may_be_undone: bool
    ) -> CallDifference:
        name = calls[0].name
        most = self._most[name]
        # A mail that only a conflict causes, such as an apology, is unlike those of the serial orders.
        irreversible = [
            call
            for call in calls
            if call.effect is Effect.IRREVERSIBLE
            and any(matcher.match(known, call.arguments) is not None for known in self._known[name])
        ]
        limit = f"at most {format_times(most)}" if most else "never"
        lines = [f"{name} is called {format_times(len(calls))}, but {limit} in a serial order"]
        is_harmful = count_effects(irreversible) > most and not may_be_undone
        return CallDifference([*lines, *_show(calls)], f"more calls of {name}", is_harmful)

    def _group(self, run: Outcome) -> dict[str, list[Call]]:
        """Return the calls of each name, without exact repetitions of one that has an idempotency key."""
        grouped: dict[str, list[Call]] = defaultdict(list)
        for call in run.calls:
            is_repetition = find_idempotency_key(call) is not None and call in grouped.get(call.name, ())
            if not is_repetition and not self._is_ignored(call.name):
                grouped[call.name].append(call)
        return grouped

    def _select_compared(self, run: Outcome) -> dict[str, list[Call]]:
        grouped = self._group(run)
        compared = {name: calls for name, calls in grouped.items() if calls[0].effect is not Effect.HARMLESS}
        self.names |= compared.keys()
        return compared


def _build_arguments(calls: Sequence[Call]) -> Value:
    return build_bag(call.arguments for call in calls)


def _list_differences(
    pattern: _Pattern, calls: Mapping[str, list[Call]], matcher: Matcher
) -> list[CallDifference]:
    return [
        _describe(name, calls.get(name, []), pattern.calls.get(name, []))
        for name in sorted(calls.keys() | pattern.arguments.keys())
        if matcher.match(pattern.arguments.get(name, EMPTY), _build_arguments(calls.get(name, []))) is None
    ]


def _describe(name: str, calls: Sequence[Call], expected: Sequence[Call]) -> CallDifference:
    kind = "other" if len(calls) == len(expected) else "more" if len(calls) > len(expected) else "fewer"
    lines = [
        f"{name} gets {kind} calls than in a serial order with the same results and data",
        *(f"this run: {text}" for text in _show(calls)),
        *(f"the serial order: {text}" for text in _show(expected)),
    ]
    return CallDifference(lines, f"{kind} calls of {name}", is_harmful=False)


def _show(calls: Sequence[Call]) -> Iterator[str]:
    yield from map(str, calls[:_MAX_SHOWN])
    if not calls:
        yield "no call"
    elif len(calls) > _MAX_SHOWN:
        yield f"and {len(calls) - _MAX_SHOWN} more"
