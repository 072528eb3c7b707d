"""The progress line of a long command, on standard error.

    depth 12  1.2 M states  310 k in frontier  240 k/s  1,830 Python calls  96 MiB  5.0 s

On a terminal, it is updated in place and erased at the end. In a pipe or a log file, it is printed now and
then.
"""

import os
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

import click

from dscheck.cli.options.sections import option
from dscheck.cli.output.console import show, write_stream
from dscheck.common.formatting import format_duration, format_size, plural
from dscheck.common.limits import Progress
from dscheck.common.text import Line

FIRST_LOG_SECONDS: Final = 5.0
"""Outside a terminal, a shorter run prints no progress."""
_MAX_LOG_INTERVAL: Final = 60.0
"""In seconds."""
_DEFAULT_COLUMNS: Final = 80

progress_option = option(
    "Output",
    "--progress/--no-progress",
    default=None,
    envvar="DSCHECK_PROGRESS",
    help="Show progress.  [default: on a terminal; elsewhere after 5 seconds]",
)


@contextmanager
def progress_line(
    enabled: bool | None, format_line: Callable[[Mapping[str, float]], str] | None = None
) -> Iterator[Progress | None]:
    """Yield a callback that updates the progress line, or None if progress is off.

    `enabled` is True for `--progress`, False for `--no-progress`, and None for neither. If it is None and
    standard error is not a terminal, only a long run prints lines, and few.
    """
    if enabled is False:
        yield None
        return
    if enabled is None and not sys.stderr.isatty():
        yield _ProgressLog(format_line or format_search_progress).update
        return
    line = _ProgressLine(format_line or format_search_progress)
    try:
        yield line.update
    finally:
        line.remove()


class _ProgressLog:
    """Lines on standard error for a pipe or a log file, at intervals that double up to a minute."""

    def __init__(self, format_line: Callable[[Mapping[str, float]], str]) -> None:
        self._format_line = format_line
        self._due = FIRST_LOG_SECONDS
        self._has_counterexample = False

    def update(self, counters: Mapping[str, float]) -> None:
        if "counterexample" in counters and not self._has_counterexample:
            self._due = FIRST_LOG_SECONDS
        self._has_counterexample = "counterexample" in counters
        if (seconds := counters["seconds"]) >= self._due:
            self._due = seconds + min(seconds, _MAX_LOG_INTERVAL)
            show([Line("note", self._format_line(counters))], err=True)


class _ProgressLine:
    """A line on standard error, updated in place on a terminal and printed repeatedly elsewhere."""

    def __init__(self, format_line: Callable[[Mapping[str, float]], str]) -> None:
        self._format_line = format_line
        self._is_terminal = sys.stderr.isatty()
        self._length = 0
        """The length of the text that is on the terminal."""

    def update(self, counters: Mapping[str, float]) -> None:
        line = Line("note", self._format_line(counters))
        if not self._is_terminal:
            show([line], err=True)
            return
        # A carriage return goes back only one row, so the text must not wrap.
        width = _measure_stderr() - 1
        text = _shorten(line.text, width)
        text = text.ljust(min(self._length, width))  # covers the previous text
        self._length = len(text)
        write_stream("\r" + click.style(text, dim=True), err=True)

    def remove(self) -> None:
        if self._length:
            write_stream("\r" + " " * self._length + "\r", err=True)


def _shorten(text: str, width: int) -> str:
    """Cut a line to a width, but keep its last part, which is the elapsed time."""
    if len(text) <= width:
        return text
    _, _, last = text.rpartition("  ")
    ending = f"...  {last}" if len(last) < width // 2 else "..."
    return text[: width - len(ending)] + ending


def _measure_stderr() -> int:
    """Return the width of standard error. `shutil` measures standard output, which may be a pipe."""
    try:
        return os.get_terminal_size(sys.stderr.fileno()).columns or _DEFAULT_COLUMNS
    except OSError:
        return _DEFAULT_COLUMNS


def format_search_progress(counters: Mapping[str, float]) -> str:
    """Format the counters of a search. Which counters there are shows the kind of search.

    Random walks have "walks", a breadth-first search has "states", and a symbolic search has "nodes".
    """
    seconds = max(counters["seconds"], 1e-9)
    parts = []
    if "walks" in counters:
        parts += [
            f"{_abbreviate(counters['walks'])} walks",
            f"{_abbreviate(counters['transitions'])} steps",
            f"{_abbreviate(counters['transitions'] / seconds)}/s",
        ]
    elif "states" in counters:
        parts += [
            f"depth {counters['depth']:.0f}",
            f"{_abbreviate(counters['states'])} states",
            f"{_abbreviate(counters['frontier'])} in frontier",
            f"{_abbreviate(counters['states'] / seconds)}/s",
        ]
    if "walked_steps" in counters:
        parts.append(f"{_abbreviate(counters['walked_steps'])} steps walked")
    if "nodes" in counters:
        parts.append(f"{_abbreviate(counters['nodes'])} MDD nodes")
    parts.append(f"{counters['python_calls']:,.0f} Python calls")
    if "bytes" in counters and "walks" not in counters:
        parts.append(format_size(counters["bytes"]))
    parts.append(format_duration(seconds))
    # These come near the start, since a narrow terminal cuts off the later parts.
    if slowest := getattr(counters, "slowest", ""):
        parts.insert(2, f"slowest: {slowest}")
    if remedy := getattr(counters, "remedy", ""):
        parts.insert(2, f"slow at {remedy}")
    if activity := getattr(counters, "activity", ""):
        parts.insert(0, f"{activity}:")
    if "counterexample" in counters:
        parts.insert(0, f"a walk found a violation in {plural(int(counters['counterexample']), 'step')}")
    if violations := counters.get("violations"):
        parts.insert(0, plural(int(violations), "violation"))
    return "  ".join(parts)


def _abbreviate(count: float) -> str:
    """Format a count as 1,234, 12 k or 1.2 M."""
    if count < 10_000:
        return f"{count:,.0f}"
    return f"{count / 1e3:.0f} k" if count < 1e6 else f"{count / 1e6:.1f} M"
