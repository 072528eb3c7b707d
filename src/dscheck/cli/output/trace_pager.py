"""Shows a replayed trace one step at a time, for `replay --step`."""

import sys
from collections.abc import Iterator
from typing import Final

import click

from dscheck.checker.traces.pictures.arrows import iter_in_flight
from dscheck.checker.traces.replay import Replay
from dscheck.checker.traces.terminal import format_finding, format_step
from dscheck.checker.traces.trace import Trace, list_lines
from dscheck.cli.output.console import show
from dscheck.common.report.text import format_table
from dscheck.common.report.tree import Row, Table
from dscheck.common.text import Line

_KEYS: Final = {
    **dict.fromkeys(("", "\r", "\n", " ", "n", "\x1b[C", "\x1b[B"), 1),
    **dict.fromkeys(("b", "p", "\x7f", "\x1b[D", "\x1b[A"), -1),
}
"""The number of steps by which each key moves in `--step`. The escape sequences are the arrow keys."""
_HELP: Final = "Enter: next step   b: back   s: show state   q: quit"
_STATE_MARGIN: Final = " " * 7


def step_through(outcome: Replay) -> None:
    """Show one step per key press, or per input line if standard input is not a terminal."""
    trace = outcome.trace
    show([Line("note", _HELP)])
    position = 0
    while (key := _read_key()) not in ("q", None):
        if key == "s":
            show(_format_state(trace, position))
        elif direction := _KEYS.get(key):
            if position + direction > len(trace.steps):
                show(_format_end(outcome))
            else:
                position = max(position + direction, 0)
                show(_format_position(trace, position))
        else:
            show([Line("note", _HELP)])


def _read_key() -> str | None:
    """Return the next key or line, or None at the end of the input."""
    if sys.stdin.isatty():
        return click.getchar()
    line = sys.stdin.readline()
    return line.strip() if line else None


def _format_position(trace: Trace, position: int) -> Iterator[Line]:
    if position == 0:
        yield Line("step", "  0  initial state")
        return
    step = trace.steps[position - 1]
    yield Line("step", f"{position:3}  {step.label}")
    yield from format_step(step)


def _format_end(outcome: Replay) -> Iterator[Line]:
    """Yield the violation after the last step, or the reason why the trace cannot continue."""
    yield Line("bad" if outcome.finding is not None else "warning", outcome.sentence())
    if outcome.obstacle is not None:
        yield Line("note", f"  step {len(outcome.trace.steps) + 1}: {outcome.obstacle}")
    if outcome.finding is not None:
        yield from format_finding(outcome.finding)


def _format_state(trace: Trace, position: int) -> Iterator[Line]:
    rows = [
        Row(["" if index else name, line])
        for name, value in trace.shown_state(position).items()
        for index, line in enumerate(list_lines(value))
    ]
    yield from format_table(Table((), rows), _STATE_MARGIN)
    in_flight = list(iter_in_flight(trace))[position]
    yield from (Line("sent", f"{_STATE_MARGIN}{message}") for message in in_flight)
