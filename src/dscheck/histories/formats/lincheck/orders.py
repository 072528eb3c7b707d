"""List the real-time orders that a table of Lincheck allows.

    | a1 | b1 |
    | a2 | b2 |

The table says that a1 precedes a2, and b1 precedes b2. In real time, also a1 preceded b2, or b1 preceded a2,
and the table does not say which. A history needs one order, so it gets the first of these, and the others
are alternative readings.

Only the loosest orders are listed: each call is invoked as early as it can be, and returns only when another
must follow it. Any other order allows fewer results.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.lincheck.report import Call, Part


class Event(NamedTuple):
    call: int
    """An index into the calls of all parts."""
    is_return: bool


Order = tuple[Event, ...]


def list_predecessors(parts: Sequence[Part]) -> list[frozenset[int]]:
    """Return, for each call, the calls that had completed when it began, as far as the table shows."""
    predecessors: list[frozenset[int]] = []
    for part in parts:
        first = len(predecessors)
        threads: dict[int, list[int]] = {}
        for number, call in enumerate(part, first):
            threads.setdefault(call.thread, []).append(number)
        for number, call in enumerate(part, first):
            own = [other for other in threads[call.thread] if other < number]
            predecessors.append(frozenset([*range(first), *own, *_iter_seen(call, threads)]))
    return predecessors


def _iter_seen(call: Call, threads: dict[int, list[int]]) -> Iterator[int]:
    for thread, count in enumerate(call.clock):
        if thread != call.thread:
            yield from threads.get(thread, [])[:count]


def iter_orders(predecessors: Sequence[frozenset[int]]) -> Iterator[Order]:
    """Yield the loosest orders. Raises HistoryError if the clocks allow none."""
    stack: list[Order] = [()]
    while stack:
        order = stack.pop()
        invoked = {event.call for event in order}
        returned = {event.call for event in order if event.is_return}
        waiting = [call for call in range(len(predecessors)) if call not in invoked]
        ready = [call for call in waiting if predecessors[call] <= returned]
        order += tuple(Event(call, is_return=False) for call in ready)
        invoked.update(ready)
        if len(ready) == len(waiting):
            yield order + tuple(Event(call, is_return=True) for call in sorted(invoked - returned))
            continue
        # Some pending calls must return before another can begin. Each least set of them is a choice.
        needs = {predecessors[call] - returned for call in waiting if call not in invoked}
        choices = [need for need in needs if need <= invoked and not any(other < need for other in needs)]
        if not choices:
            raise HistoryError("the clocks in brackets contradict each other")
        for choice in sorted(map(sorted, choices), reverse=True):
            stack.append(order + tuple(Event(call, is_return=True) for call in choice))
