"""Compares the calls of mocks, and Django's mails, with those of the serial orders.

A mock hides what its calls would do, so every difference is a failure, unless `effects` knows the call to be
harmless. The order of the calls, the handler that has made them, and the links between their generated values
are not compared.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from typing import Final, NamedTuple

from dscheck.common.formatting import format_times
from dscheck.testing.handlers.comparison.effects import Call, find_idempotency_key
from dscheck.testing.handlers.comparison.matching import Matcher
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.patterns import PatternBuilder
from dscheck.testing.handlers.comparison.values import EMPTY, Value, build_bag

_MAX_SHOWN: Final = 4


class CallDifference(NamedTuple):
    lines: list[str]
    entry: str
    """The line for `accept=`."""


class _Pattern(NamedTuple):
    """The calls of one serial order."""

    calls: Mapping[str, list[Call]]
    arguments: Mapping[str, Value]
    """For each name, a pattern for the bag of its calls' arguments."""


class SerialCalls[Order]:
    """`Order` stands for the results and the data of a serial order."""

    def __init__(self, is_ignored: Callable[[str], bool]) -> None:
        self.names: set[str] = set()
        """The names whose calls were compared."""
        self.excused: set[str] = set()
        """The harmless names that some run has called more often than any serial order."""
        self._is_ignored = is_ignored
        self._patterns: list[tuple[Order, _Pattern]] = []
        self._most: Counter[str] = Counter()
        """The most calls of each name in a serial run."""

    def add(self, base: Outcome, probe: Outcome, order: Order) -> None:
        for run in base, probe:
            self._most |= Counter({name: len(calls) for name, calls in self._group(run).items()})
        firsts, seconds = self._select_compared(base), self._select_compared(probe)
        builder = PatternBuilder(base, probe)
        arguments = {}
        for name in firsts.keys() | seconds.keys():
            first, second = firsts.get(name, []), seconds.get(name, [])
            arguments[name] = builder.build(_build_arguments(first), _build_arguments(second), name)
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
        surplus &= calls.keys()
        # There is no candidate if the user has accepted other results or data, which may need other calls.
        candidates = (pattern for order, pattern in self._patterns if has_data_of(order))
        others = (_list_differences(pattern, calls, matcher, without=surplus) for pattern in candidates)
        return [
            *(self._describe_surplus(calls[name]) for name in sorted(surplus)),
            *min(others, key=len, default=[]),
        ]

    def _describe_surplus(self, calls: list[Call]) -> CallDifference:
        name = calls[0].name
        most = self._most[name]
        limit = f"at most {format_times(most)}" if most else "never"
        lines = [f"{name} is called {format_times(len(calls))}, but {limit} in a serial order"]
        return CallDifference([*lines, *_show(calls)], f"more calls of {name}")

    def _group(self, run: Outcome) -> dict[str, list[Call]]:
        """Return the calls of each name, without those that repeat the idempotency key of an earlier one."""
        grouped: dict[str, list[Call]] = defaultdict(list)
        for call in run.calls:
            key = find_idempotency_key(call)
            is_repetition = key is not None and key in map(find_idempotency_key, grouped.get(call.name, ()))
            if not is_repetition and not self._is_ignored(call.name):
                grouped[call.name].append(call)
        return grouped

    def _select_compared(self, run: Outcome) -> dict[str, list[Call]]:
        grouped = self._group(run)
        compared = {name: calls for name, calls in grouped.items() if not calls[0].is_harmless}
        self.names |= compared.keys()
        return compared


def _build_arguments(calls: Sequence[Call]) -> Value:
    return build_bag(call.arguments for call in calls)


def _list_differences(
    pattern: _Pattern, calls: Mapping[str, list[Call]], matcher: Matcher, without: Set[str]
) -> list[CallDifference]:
    return [
        _describe(name, calls.get(name, []), pattern.calls.get(name, []))
        for name in sorted({*calls, *pattern.arguments} - without)
        if matcher.match(pattern.arguments.get(name, EMPTY), _build_arguments(calls.get(name, []))) is None
    ]


def _describe(name: str, calls: Sequence[Call], expected: Sequence[Call]) -> CallDifference:
    kind = "other" if len(calls) == len(expected) else "more" if len(calls) > len(expected) else "fewer"
    lines = [
        f"{name} gets {kind} calls than in a serial order with the same results and data",
        *(f"this run: {text}" for text in _show(calls)),
        *(f"the serial order: {text}" for text in _show(expected)),
    ]
    return CallDifference(lines, f"{kind} calls of {name}")


def _show(calls: Sequence[Call]) -> Iterator[str]:
    yield from map(str, calls[:_MAX_SHOWN])
    if not calls:
        yield "no call"
    elif len(calls) > _MAX_SHOWN:
        yield f"and {len(calls) - _MAX_SHOWN} more"
