"""Formats the report of one failing run. Here is one, abridged:

Cache is not linearizable: no sequential order of the calls gives these results.
    client 1  add('a', 0) returned True
    client 2  add('a', 0) returned True

Interleaving:
    ...

Sequential orders, each up to its first result that differs:
    add('a', 0) returned True, then add('a', 0) returned False

To run this program first every time, add this decorator to the test:
    @example([('add', 'a', 0)], [('add', 'a', 0)])
"""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from dscheck.common.user_frames import last_user_frame
from dscheck.testing.concurrency.checking.call_series import format_argument, format_series, split_series
from dscheck.testing.concurrency.checking.interleaving import (
    INTERPRETER,
    SWITCH_NOTE,
    format_interleaving,
    shorten_path,
)
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.result_texts import distinguish
from dscheck.testing.concurrency.checking.violations import FailedRun
from dscheck.testing.concurrency.objects.operations import (
    CallRecord,
    MethodCall,
    format_call,
    get_setup,
)
from dscheck.testing.scheduling.actors import Actor, name_client
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.virtual_time import HIGH_TIMER_LIMIT

_MAX_ORDERS_SHOWN: Final = 4
_MAX_ORDERS_IN_BRIEF: Final = 2
_MIN_INTERLEAVING_LINES: Final = 14


class RunReport:
    """The texts for a failing run of the class `name`."""

    def __init__(self, name: str, criterion: Criterion, run: FailedRun) -> None:
        self._name, self._criterion, self._run = name, criterion, run
        self.operations, *self._dead_ends = distinguish(run.operations, run.violation.dead_ends)
        self._lines = list(_rewrite_marks(run.lines, self.operations))
        self.interleaving = format_interleaving(self._lines, limit=None)
        self.explanation = self._explain(_MAX_ORDERS_SHOWN, _explain_impossible_switch())

    def format_in_full(self) -> str:
        return self._format(self.interleaving, self.explanation)

    def format_briefly(self, height: int) -> str:
        """Return the report in about `height` lines. The interleaving gets those that the rest leaves."""
        explanation = self._explain(_MAX_ORDERS_IN_BRIEF, SWITCH_NOTE)
        room = height - len(self._format(format_interleaving([]), explanation).splitlines())
        return self._format(format_interleaving(self._lines, max(room, _MIN_INTERLEAVING_LINES)), explanation)

    def _explain(self, max_orders: int, switch_note: str) -> str:
        orders = (
            ["\n".join(_format_sequential_results(self._dead_ends, max_orders))] if self._dead_ends else []
        )
        switches = [switch_note] if self._run.has_impossible_switch else []
        return "\n\n".join([*orders, *self._run.violation.remarks, *switches])

    def _format(self, interleaving: str, explanation: str) -> str:
        headline = f"{self._name} is not {self._criterion.value}: "
        headline += "no sequential order of the calls gives these results"
        if self._run.violation.headline:
            headline = f"{self._name} fails: {self._run.violation.headline}"
        elif any(operation.is_still_waiting for operation in self.operations):
            headline += f", if a call that is still waiting after {HIGH_TIMER_LIMIT:,} timers never ends"
        results = "\n".join([f"{headline}.", *self._format_results()])
        example = [
            "To run this program first every time, add this decorator to the test:",
            self._format_example(),
        ]
        return "\n\n".join(filter(None, [results, interleaving, explanation, "\n".join(example)]))

    def _format_results(self) -> list[str]:
        return [*_format_setup(get_setup(self._run.program)), *_format_clients(self.operations)]

    def _format_example(self) -> str:
        arguments = [format_argument(list(calls)) for calls in self._run.program]
        if setup := get_setup(self._run.program):
            arguments.append(f"setup=[{', '.join(map(format_series, split_series(setup)))}]")
        return f"    @example({', '.join(arguments)})"


def _explain_impossible_switch() -> str:
    return (
        f"* With the GIL, {INTERPRETER} does not switch threads here, and each schedule that\n"
        "  was found for this outcome needs such a switch. It can happen in a free-threaded build, or\n"
        "  once Python code runs there: a call, a property, a key's __hash__, a finalizer or a debugger."
    )


def _rewrite_marks(lines: Sequence[ExecutedLine], operations: Sequence[CallRecord]) -> Iterator[ExecutedLine]:
    """Yield the lines, with the present text of each call in the mark of its end."""
    calls, running = iter(operations), dict[Actor, CallRecord]()
    for line in lines:
        if line.mark and line.actor in running:
            yield line._replace(mark=str(running.pop(line.actor)))
            continue
        if line.mark:
            running[line.actor] = next(calls)
        yield line


def _format_setup(setup: Sequence[MethodCall]) -> Iterator[str]:
    for number, calls in enumerate(split_series(setup)):
        first, last = format_call(calls[0]), format_call(calls[-1])
        text = first if first == last else f"{first} to {last}"
        if len(calls) > 1:
            text += f", {len(calls)} calls"
        yield f"    {'' if number else 'setup':10}{text}"


def _format_sequential_results(dead_ends: Sequence[Sequence[CallRecord]], limit: int) -> list[str]:
    orders = list(
        dict.fromkeys(", then ".join(map(_format_operation, operations)) for operations in dead_ends)
    )
    if len(orders) > limit + 1:
        orders[limit:] = [f"and {len(orders) - limit} more"]
    title = "Sequential orders, each up to its first result that differs:"
    return [title, *(f"    {order}" for order in orders)]


def _format_operation(operation: CallRecord) -> str:
    if operation.is_still_waiting:
        return f"{operation} is still waiting after {HIGH_TIMER_LIMIT:,} timers"
    return str(operation) if operation.outcome_text else f"{operation} blocks forever"


def _format_clients(operations: Sequence[CallRecord]) -> Iterator[str]:
    in_order = sorted(operations, key=lambda call: (call.client, call.invoked))
    for client, calls in groupby(in_order, key=lambda call: call.client):
        for number, operation in enumerate(calls):
            yield f"    {name_client(client) if number == 0 else '':10}{_format_operation(operation)}"
            if operation.error is not None and (frame := last_user_frame(operation.error)):
                yield f"    {'':14}at {shorten_path(frame.filename)}:{frame.lineno}, in {frame.name}"
