r"""Reads logs for the visualizer ShiViz, in which each event has a host and a vector clock.

>>> from pathlib import Path
>>> text = 'enter\nc1 {"c1": 1}\nleave\nc1 {"c1": 2}\n'
>>> list(list_shiviz_records(text, Report(Path("lock.log"))))
[(1, {'node': 'c1', 'clock': {'c1': 1}, 'event': 'enter'}),
 (3, {'node': 'c1', 'clock': {'c1': 2}, 'event': 'leave'})]

Here an event is two lines: its text, and `HOST CLOCK`. They may also be in the other order. For any other
layout, the file begins with a header: a regular expression for one event, and optionally on its second line
one that separates *executions*, which are independent runs.
"""

import json
import re
import warnings
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from dscheck.common.limits import let_watchdog_run
from dscheck.common.option_names import format_option
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.report import NO_RECORD, Report
from dscheck.histories.sources.table_records import SKIP_FIX, Record
from dscheck.trace_validation.inputs.line_records import LineRecord
from dscheck.trace_validation.readings import LogError, Reading
from dscheck.trace_validation.semantics.matching import abridge

_GROUPS: Final = ("host", "clock", "event")
_CLOCK_LINE: Final = r"(?P<host>\S++) ++(?P<clock>\{.*\})"
_CLOCK_FIRST: Final = rf"{_CLOCK_LINE}\n(?P<event>.*)"
_EVENT_FIRST: Final = rf"(?P<event>.*)\n{_CLOCK_LINE}"
_PART_OF_CLOCK: Final = re.compile(r'\{\s*+\\?"[^"]++"\s*+:\s*+\d')
_NAMED_GROUP: Final = re.compile(r"\(\?<(?=\w)")
_HEADER_FIX: Final = (
    r"begin the file with ShiViz's expression, such as (?<host>\S*) (?<clock>.*)\n(?<event>.*)"
)


class ShiVizRecord(LineRecord):
    __slots__ = ()

    def add_clock(self, readings: Sequence[Reading], *, is_split: bool) -> list[Reading]:
        """Give the record's clock to those of its readings that have none.

        `is_split` says whether the option `each` splits the file into recorded runs. Without it, the clocks
        of several executions would be mixed.
        """
        if "execution" in self.extras and not is_split:
            option = format_option("each", "execution")
            raise LogError(f"the file has several executions; follow them separately with {option}")
        return [replace(reading, clock=reading.clock or self["clock"]) for reading in readings]


def is_shiviz(start: Sequence[str]) -> bool:
    if start and _is_header(start[0]):
        return True
    has_clock = [_is_clock_line(line) for line in start if line.strip()]
    pairs = list(zip(has_clock[::2], has_clock[1::2], strict=False))
    return 2 * sum(first != second for first, second in pairs) > len(pairs)


def _is_header(line: str) -> bool:
    """Return whether a line has one of ShiViz's named groups, and is no JSON object that only quotes one."""
    return not line.startswith('{"') and any(
        f"(?<{group}>" in line or f"(?P<{group}>" in line for group in _GROUPS
    )


def _is_clock_line(line: str) -> bool:
    match = re.fullmatch(_CLOCK_LINE, line.strip())
    return match is not None and match["host"] in (_parse_clock(match["clock"]) or ())


def _parse_clock(text: str) -> dict[str, int] | None:
    for spelling in (text, text.replace('\\"', '"')):  # TLC escapes the quotes
        with suppress(ValueError, RecursionError):
            clock = json.loads(spelling)
            if isinstance(clock, dict) and all(type(count) is int for count in clock.values()):
                return clock
    return None


def list_shiviz_records(text: str, report: Report) -> Iterator[Record]:
    lines = [line.rstrip() for line in text.split("\n")]
    with let_watchdog_run():  # the file's own expression may backtrack for very long
        pattern, delimiter, header_length = _read_header(lines)
        lines[:header_length] = [""] * header_length  # keeps the line numbers
        events = list(_match_events("\n".join(lines), pattern, delimiter, report))
    has_several = len({execution for _, execution, _ in events}) > 1
    # A host's own count rises with each of its events, so a repetition shows that executions are mixed.
    first_lines: dict[tuple[int, str, int], int] = {}
    for number, execution, fields in events:
        host = fields["host"]
        record = _build_record(fields, number)
        if has_several:
            record.extras["execution"] = execution
        first = first_lines.setdefault((execution, host, record["clock"][host]), number)
        if first != number:
            problem = f"the clock of {abridge(host)} has the same count of its own as at line {first:,}"
            fix = "put each execution into its own file, or their delimiter into the header's second line"
            raise HistoryError(problem, line=number, fix=fix)
        yield number, record


def _read_header(lines: Sequence[str]) -> tuple[re.Pattern[str], re.Pattern[str] | None, int]:
    """Return the pattern of an event, the pattern that separates executions, and the header's line count."""
    if not _is_header(lines[0]):
        return _compile(_choose_order(lines), 1), None, 0
    pattern = _compile(lines[0], 1)
    if missing := [group for group in _GROUPS if group not in pattern.groupindex]:
        raise HistoryError(f"the expression has no group {missing[0]}", line=1, fix=_HEADER_FIX)
    # The second line is the delimiter of executions, unless it is empty or the first event begins there.
    if len(lines) > 1 and lines[1] and not pattern.match("\n".join(lines[1:])):
        return pattern, _compile(lines[1], 2), 2
    return pattern, None, 1


def _choose_order(lines: Sequence[str]) -> str:
    """Return the expression for a file without a header, by whether it begins or ends with a clock."""
    filled = [line for line in lines if line.strip()]
    if not filled or _is_clock_line(filled[0]) == _is_clock_line(filled[-1]):
        problem = "it is unclear whether an event's text comes before or after its line `HOST CLOCK`"
        raise HistoryError(problem, fix=f"remove incomplete events and other lines, or {_HEADER_FIX}")
    return _CLOCK_FIRST if _is_clock_line(filled[0]) else _EVENT_FIRST


def _compile(expression: str, line: int) -> re.Pattern[str]:
    """Compile an expression in JavaScript's syntax, which must match whole lines."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return re.compile(rf"^(?:{_NAMED_GROUP.sub('(?P<', expression.strip())})$", re.MULTILINE)
    except (re.error, RecursionError, OverflowError) as error:
        problem = f"the line is not a regular expression ({abridge(getattr(error, 'msg', error))})"
        raise HistoryError(problem, line=line, fix="correct it") from None


def _match_events(
    text: str, pattern: re.Pattern[str], delimiter: re.Pattern[str] | None, report: Report
) -> Iterator[tuple[int, int, dict[str, Any]]]:
    """Yield the line, the number of the execution, and the groups of each event."""
    position, number, execution = 0, 1, 0
    while position < len(text):
        end = text.find("\n", position)
        end = len(text) if end < 0 else end
        if delimiter and end > position and delimiter.match(text, position, end):
            execution += 1
        elif (match := pattern.match(text, position)) and match["clock"]:
            yield number, execution, match.groupdict("")
            end = match.end()
        elif _PART_OF_CLOCK.search(text, position, end):
            raise HistoryError("the line has a clock, but is no whole event", line=number, fix=SKIP_FIX)
        elif text[position:end].strip():
            report.dropped[NO_RECORD] += 1
        number, position = number + text.count("\n", position, end) + 1, end + 1


def _build_record(groups: dict[str, Any], number: int) -> ShiVizRecord:
    host, text, clock = groups.pop("host"), groups.pop("event").strip(), _parse_clock(groups["clock"])
    if clock is None or host not in clock:
        problem = f"{abridge(groups['clock'])} is not a vector clock with a count for {abridge(host)}"
        raise HistoryError(problem, line=number, fix=SKIP_FIX)
    if _is_clock_line(text):
        raise HistoryError("the event has two clocks and no text", line=number, fix="add the missing line")
    fields = {"event": text}
    if text.startswith("{"):
        with suppress(ValueError, RecursionError):
            fields = json.loads(text)
    return ShiVizRecord({"node": host, **groups, **fields, "clock": clock}, host=host, event=text, text=text)
