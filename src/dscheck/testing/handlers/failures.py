"""What is wrong with a run: a hang, an exception, or an outcome that no serial order has."""

import linecache
from collections.abc import Container, Sequence
from dataclasses import dataclass
from traceback import walk_tb
from typing import Final

from dscheck.testing.handlers.comparison.calls import CallDifference
from dscheck.testing.handlers.comparison.serial import Difference
from dscheck.testing.handlers.execution.records import RunRecord
from dscheck.testing.handlers.execution.source_lines import locate_line

_MAX_MESSAGE_LINES: Final = 5


@dataclass(frozen=True)
class Failure:
    headline: str
    lines: list[str]
    entries: Sequence[str] = ()
    """The lines for `accept=`, which needs all of them. An assertion or a hang has none."""
    is_difference: bool = False

    def is_accepted(self, accepted: Container[str]) -> bool:
        return bool(self.entries) and all(entry in accepted for entry in self.entries)


def describe_difference(difference: Difference) -> Failure:
    headline = "No serial order of the handlers gives this outcome"
    return Failure(headline, list(difference.lines), [difference.entry], is_difference=True)


def describe_calls(
    differences: Sequence[CallDifference], record: RunRecord, accepted: Container[str]
) -> Failure:
    """The entry after a fault names it, so that accepting a retry's second call accepts no race."""
    suffix = f" after {record.fault}" if record.fault else ""
    by_entry = {one.entry if one.entry in accepted else one.entry + suffix: one for one in differences}
    new = {entry: one for entry, one in by_entry.items() if entry not in accepted} or by_entry
    lines = [line for difference in new.values() for line in difference.lines]
    return Failure("No serial order of the handlers makes these calls", lines, list(new), is_difference=True)


def find_failure(record: RunRecord) -> Failure | None:
    """Return the hang or the exception of a run."""
    if record.waiting:
        lines = [f"{label} waits{_format_place(place)}" for label, place in record.waiting.items()]
        return Failure("The test hangs", lines)
    if (error := record.error) is None:
        return None
    frames = list(walk_tb(error.__traceback__))[::-1]
    place, kind = _format_place(locate_line(frames)), type(error).__name__
    lines = _abridge_message(error)
    if isinstance(error, AssertionError):
        frame, number = frames[0]
        source = linecache.getline(frame.f_code.co_filename, number).strip()
        return Failure(
            f"An assertion fails{place}", [source, *lines] if source.startswith("assert") else lines
        )
    raising = [handler for handler in record.handlers.values() if handler.error is not None]
    for handler in raising:
        if handler.error is error:
            entries = {f"{other.name} raises {type(other.error).__name__}" for other in raising}
            return Failure(f"{handler.label} raises {kind}{place}", lines, ["; ".join(sorted(entries))])
    return Failure(f"{kind} is raised{place}", lines)


def _abridge_message(error: BaseException) -> list[str]:
    lines = [line for line in str(error).splitlines() if line.strip()]
    omitted = len(lines) - _MAX_MESSAGE_LINES
    if omitted <= 1:  # the note would take a line too
        return lines
    return [*lines[:_MAX_MESSAGE_LINES], f"... {omitted} more lines; see pytest -v"]


def _format_place(place: str) -> str:
    return f" at {place}" if place else ""
