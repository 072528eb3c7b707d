"""The report of a failing schedule. With a database, it has a column for each handler:

                redeem 1                        redeem 2
    shop.py:7   SELECT used FROM coupons -> false
    shop.py:7                                   SELECT used FROM coupons -> false

A row has one request, which may reach into the next column. `pytest -v` adds what was abridged.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from textwrap import wrap
from traceback import format_exception, walk_tb
from typing import Final

from dscheck.common.redaction import mask
from dscheck.common.text import escape_lines
from dscheck.testing.concurrency.checking.interleaving import SWITCH_NOTE, format_interleaving
from dscheck.testing.handlers.databases.footprints import Footprint
from dscheck.testing.handlers.execution.records import Event, Handler, RunRecord
from dscheck.testing.handlers.execution.run import BODY_LABEL
from dscheck.testing.handlers.failures import Failure
from dscheck.testing.handlers.options import Replay
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.executed_lines import ExecutedLine

_COLUMNS_WIDTH: Final = 64
_TEXT_WIDTH: Final = 68
_MESSAGE_WIDTH: Final = 120
_MAX_STATEMENT: Final = 160
_MAX_RESULT: Final = 48
_MAX_MESSAGE: Final = 340
_MAX_ROWS: Final = 32
_EARLY_HANG_NOTE: Final = "The test has not called concurrently() yet, so no handler has run."
_QUALIFIER: Final = re.compile(r"""('(?:[^']|'')*')|(?:["`]\w+["`]\.)?["`](\w+)["`]""")
"""A string, or a quoted name such as `"coupon"."used"`."""
_FIRST_WORD: Final = re.compile(r"^\S{0,12} ")
_LAST_WORD: Final = re.compile(r" \S{0,12}$")
_LOCK: Final = re.compile(r"\bFOR (UPDATE|SHARE)\b|^LOCK\b|_lock\(", re.IGNORECASE)
_LONG_COLUMN_LIST: Final = re.compile(r"^SELECT ((?:(?! FROM ).){40,}) FROM ", re.IGNORECASE)


class InterleavingFailed(AssertionError):  # noqa: N818 - it names a finding
    def __init__(self, text: str, details: str = "") -> None:
        super().__init__(escape_lines(mask(text)))
        self.dscheck_details = escape_lines(mask(details))


def build_report(
    failure: Failure, record: RunRecord, replay: Replay | None, notes: Sequence[str] = ()
) -> InterleavingFailed:
    """Return the exception for the test. `replay` is None for a serial order."""
    lines = [f"{failure.headline}{':' if failure.lines else '.'}"]
    for line in failure.lines:
        lines += _wrap(_shorten(line, _MAX_MESSAGE), _MESSAGE_WIDTH, "    ")
    labels = {actor: handler.label for actor, handler in record.handlers.items()}
    if record.waiting and not record.handlers and not record.events:
        return InterleavingFailed("\n".join([*lines, "", _EARLY_HANG_NOTE]))
    if record.lines is None:
        steps = "\n".join(_format_abridged(record.events, labels))
        details = "\n".join(_format_table(record.events, labels, is_brief=False))
    else:
        executed = _mark_raising_lines(record.lines, record.handlers.values())
        steps = format_interleaving(executed, labels=labels)
        details = format_interleaving(executed, limit=None, labels=labels)
        if any(line.follows_impossible_switch for line in record.lines):
            notes = [*notes, SWITCH_NOTE]
    lines += ["", steps, "", *notes]
    if record.waiting and not record.handlers:
        lines.append(_EARLY_HANG_NOTE)
    elif replay is None:
        lines.append("This needs no race: the handlers ran one after the other.")
    else:
        lines.append(f'To run this schedule first, give @interleavings replay="{replay}".')
    if failure.entries:
        lines.append(_advise_to_accept(failure))
    if record.error is not None:
        details += "\n\n" + "".join(format_exception(record.error))
    return InterleavingFailed("\n".join(lines), details)


def _mark_raising_lines(lines: Sequence[ExecutedLine], handlers: Iterable[Handler]) -> list[ExecutedLine]:
    """Return the lines, with `has_raised` on the innermost logged one of each handler's exception."""
    marked = list(lines)
    last_positions = {(line.actor, line.file, line.number): position for position, line in enumerate(lines)}
    for handler in handlers:
        if not isinstance(handler.error, Exception):
            continue
        for frame, number in reversed(list(walk_tb(handler.error.__traceback__))):
            position = last_positions.get((handler.actor, frame.f_code.co_filename, number))
            if position is not None:
                marked[position] = lines[position]._replace(has_raised=True)
                break
    return marked


def _advise_to_accept(failure: Failure) -> str:
    return f"If this outcome does no harm, add accept={json.dumps(failure.entries, ensure_ascii=False)}."


def _format_abridged(events: Sequence[Event], labels: dict[Actor, str]) -> list[str]:
    """Return the table. If it is too long, only the requests that race, or are near a switch, are kept."""
    runs = [list(group) for _, group in groupby(events, lambda event: (event.actor, bool(event.store)))]
    for important in _list_important(events):
        for kept in range(_MAX_ROWS // 2, 0, -1):
            shown = [event for run in runs for event in _abridge(run, kept, important)]
            if len(rows := list(_format_table(shown, labels, is_brief=True))) <= _MAX_ROWS:
                return rows
    return [*rows[: _MAX_ROWS // 2], "    ... (pytest -v shows all)", *rows[-_MAX_ROWS // 2 :]]


def _list_important(events: Sequence[Event]) -> Iterator[set[Event]]:
    """Yield ever fewer events to keep: all that conflict, the first of each kind, and only the locks."""
    locks = {event for event in events if _LOCK.search(event.text)}
    first_events: dict[tuple[Actor, Footprint], Event] = {}
    for event in events:
        first_events.setdefault((event.actor, event.footprint), event)
    known = [(actor, footprint) for actor, footprint in first_events if not footprint.is_unknown]
    racing = {
        (actor, footprint)
        for actor, footprint in first_events
        if any(actor != other and footprint.conflicts_with(others) for other, others in known)
    }
    yield locks | {event for event in events if (event.actor, event.footprint) in racing}
    yield locks | {first_events[key] for key in racing}
    yield locks


def _abridge(events: list[Event], kept: int, important: set[Event]) -> Iterator[Event]:
    """Keep so many events at each end, and the important ones between them."""
    yield from events[:kept]
    for is_important, group in groupby(events[kept:-kept], important.__contains__):
        if len(part := list(group)) == 1 or is_important:
            yield from part
        else:
            yield Event(part[0].actor, f"{len(part)} more; see pytest -v")
    yield from events[kept:][-kept:]


def _format_table(events: Sequence[Event], labels: dict[Actor, str], *, is_brief: bool) -> Iterator[str]:
    titles = labels | {event.actor: BODY_LABEL for event in events if event.actor not in labels}
    width = max([_COLUMNS_WIDTH // max(len(titles), 1), *(len(title) + 2 for title in titles.values())])
    margin = max((len(event.location) for event in events), default=0) + 2
    yield f"    {'':{margin}}{''.join(title.ljust(width) for title in titles.values())}".rstrip()
    for event in events:
        indent = margin + width * list(titles).index(event.actor)
        first, *rest = _wrap(_format_event(event, is_brief=is_brief), _TEXT_WIDTH)
        yield f"    {event.location:{indent}}{first}"
        yield from (f"    {'':{indent}}{line}" for line in rest)


def _format_event(event: Event, *, is_brief: bool) -> str:
    text, result = " ".join(event.text.split()), event.result
    if is_brief:
        if len(text) > _TEXT_WIDTH:
            text = _QUALIFIER.sub(lambda match: match[1] or match[2], text)
            text = _LONG_COLUMN_LIST.sub("SELECT ... FROM ", text)
        text, result = _shorten(text, _MAX_STATEMENT), _shorten(result, _MAX_RESULT)
    if not event.store:
        text = f"-- {text}"
    return f"{text} -> {result}" if result else text


def _shorten(text: str, limit: int) -> str:
    """Cut out the middle of a long text: a statement ends with its condition."""
    if len(text) <= limit:
        return text
    head = _LAST_WORD.sub("", text[: limit // 2])
    tail = _FIRST_WORD.sub("", text[5 - limit // 2 :])
    return f"{head} ... {tail}"


def _wrap(text: str, width: int, indent: str = "") -> list[str]:
    text = mask(text)  # a secret that is split could not be found later
    lines = wrap(text, width, initial_indent=indent, subsequent_indent=f"{indent}  ", break_on_hyphens=False)
    return lines or [""]
