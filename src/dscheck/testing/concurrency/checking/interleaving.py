"""Shows the source lines that a failing run executed, in their order:

    Interleaving:
        client 1  test_cache.py:11  if key in self.items:  (reads items)
        client 2  test_cache.py:11  if key in self.items:  (reads items)
                  test_cache.py:13  self.items[key] = value  (reads items, writes items)

A time slice is the lines that one actor runs between two context switches. The short form has a fixed
number of lines. The full form abridges a long run too, but keeps all lines in which accesses conflict.
"""

import linecache
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import groupby
from pathlib import Path
from typing import Final, NamedTuple

from dscheck.testing.concurrency.checking.relevance import select_relevant
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.executed_lines import ExecutedLine

INTERPRETER: Final = f"CPython {sys.version_info.major}.{sys.version_info.minor}"
SWITCH_NOTE: Final = f"* With the GIL, {INTERPRETER} does not switch threads here; a free-threaded build can."
"""This note explains the mark `(resumed*)`."""

_SHORT_LINES: Final = 18
_MAX_LINES_PER_SLICE: Final = 10
_MAX_SLICES: Final = 24
_MAX_REPEATS: Final = 10
"""Further repetitions of an access by one line of one client, as in a spin loop, may be abridged."""


class _Row(NamedTuple):
    actor: str
    location: str
    source: str = ""


def format_interleaving(
    lines: Sequence[ExecutedLine], limit: int | None = _SHORT_LINES, labels: Mapping[Actor, str] | None = None
) -> str:
    """Return a title and the `limit` most relevant lines. With None, return the full form.

    `labels` has other names for some actors.
    """
    lines = list(_select_accesses(lines))
    title = "Interleaving:"
    if limit is None:
        rows = list(_format_in_full(lines))
    else:
        rows = list(_format_selection(lines, select_relevant(lines, limit)))
        if len(rows) < len(lines):
            title = f"Interleaving ({len(rows)} of {len(lines):,} lines):"
    names = {str(actor): label for actor, label in (labels or {}).items()}
    rows = [row._replace(actor=names.get(row.actor, row.actor)) for row in rows]
    actor_width = max((len(row.actor) for row in rows), default=0)
    width = max((len(row.location) for row in rows if row.source), default=0)
    table = (f"    {row.actor:{actor_width}}  {row.location:{width}}  {row.source}".rstrip() for row in rows)
    return "\n".join([title, *table])


def _format_selection(lines: Sequence[ExecutedLine], positions: Sequence[int]) -> Iterator[_Row]:
    for actor, group in groupby(positions, key=lambda position: lines[position].actor):
        for number, position in enumerate(group):
            line = lines[position]
            earlier = [(other.file, other.number) for other in lines[:position] if other.actor == actor]
            is_resumed = lines[position - 1].actor != actor and earlier[-1:] == [(line.file, line.number)]
            yield _format_line(line, is_first=number == 0, is_resumed=is_resumed)


def _format_in_full(lines: Sequence[ExecutedLine]) -> Iterator[_Row]:
    slices = [list(group) for _, group in groupby(lines, key=lambda line: line.actor)]
    last_places: dict[Actor, tuple[str, int]] = {}  # by actor, the file and line in which it was last shown
    for time_slice in _abridge_slices(slices):
        if isinstance(time_slice, int):
            yield _Row("", f"... {time_slice} context switches")
            continue
        first, last = time_slice[0], time_slice[-1]
        is_resumed = last_places.get(first.actor) == (first.file, first.number)
        last_places[first.actor] = last.file, last.number
        for position, line in enumerate(_abridge_lines(time_slice)):
            if isinstance(line, int):
                yield _Row("", f"... {line} lines")
            else:
                yield _format_line(line, is_first=position == 0, is_resumed=is_resumed and position == 0)


def _format_line(line: ExecutedLine, *, is_first: bool, is_resumed: bool) -> _Row:
    actor = str(line.actor) if is_first else ""
    if line.mark:
        return _Row(actor, f"-- {line.mark}")
    note = ""
    if line.is_cancellation:
        note = "  (cancelled here)"
    elif line.follows_impossible_switch:
        note = "  (resumed*)"
    elif is_resumed:
        note = "  (resumed)"
    if line.accesses:
        note += f"  ({', '.join(map(str, line.accesses))})"
    source = linecache.getline(line.file, line.number).strip()
    return _Row(actor, f"{shorten_path(line.file)}:{line.number}", source + note)


def _select_accesses(lines: Sequence[ExecutedLine]) -> Iterator[ExecutedLine]:
    """Yield the lines that have a source, each with only its conflicting accesses.

    Code from a file such as `<string>` may have no source. After `_MAX_REPEATS` repetitions, a line loses its
    accesses, so that the functions below may abridge it.
    """
    conflicts, repeats = _find_conflicts(lines), Counter[ExecutedLine]()
    for line in lines:
        if line.file.startswith("<") and not linecache.getline(line.file, line.number):
            continue
        repeats[line] += 1
        accesses = dict.fromkeys(access for access in line.accesses if access.name in conflicts)
        yield line._replace(accesses=tuple(accesses) if repeats[line] <= _MAX_REPEATS else ())


def _find_conflicts(lines: Sequence[ExecutedLine]) -> set[str]:
    actors: dict[str, set[Actor]] = {}
    for line in lines:
        for name, _ in line.accesses:
            actors.setdefault(name, set()).add(line.actor)
    return {name for line in lines for name, is_write in line.accesses if is_write and len(actors[name]) > 1}


def _abridge_slices(slices: Sequence[list[ExecutedLine]]) -> Iterator[list[ExecutedLine] | int]:
    for is_kept, group in groupby(
        slices, key=lambda lines: any(line.accesses or line.follows_impossible_switch for line in lines)
    ):
        part = list(group)
        yield from part if is_kept else _abridge(part, _MAX_SLICES)


def _abridge_lines(lines: Sequence[ExecutedLine]) -> Iterator[ExecutedLine | int]:
    for is_kept, group in groupby(
        lines, key=lambda line: bool(line.is_cancellation or line.has_raised or line.accesses or line.mark)
    ):
        part = list(group)
        yield from part if is_kept else _abridge(part, _MAX_LINES_PER_SLICE)


def _abridge[T](items: Sequence[T], limit: int) -> list[T | int]:
    """Return the items. If there are too many, the middle ones are replaced by their number.

    A single item beyond the limit is kept, since the number would take a line too.
    """
    if len(items) <= limit + 1:
        return list(items)
    return [*items[: limit // 2], len(items) - limit, *items[-(limit // 2) :]]


@lru_cache(maxsize=1024)
def shorten_path(file: str) -> str:
    """Return the path of a file from its top-level package on."""
    parts = Path(file).parts
    start = len(parts) - 1
    while start > 0 and Path(*parts[:start], "__init__.py").exists():
        start -= 1
    return "/".join(parts[start:])
