"""Shows the source lines that a failing run executed, in their order:

    Interleaving:
        client 1  test_cache.py:11  if key in self.items:  (reads items)
        client 2  test_cache.py:11  if key in self.items:  (reads items)
                  test_cache.py:13  self.items[key] = value  (reads items, writes items)

A time slice is the lines that one actor runs between two context switches. A long run is abridged, but keeps
the lines in which two actors' accesses conflict.
"""

from __future__ import annotations

import linecache
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Final, NamedTuple, TypeVar

from dscheck.testing.concurrency.scheduling.actors import Actor
from dscheck.testing.concurrency.scheduling.executed_lines import ExecutedLine

_T = TypeVar("_T")
_MAX_LINES_PER_SLICE: Final = 10
_MAX_SLICES: Final = 24
_MAX_REPEATS: Final = 10
"""Further repetitions of an access by one line of one client, as in a spin loop, may be abridged."""


class _Row(NamedTuple):
    actor: str
    location: str
    source: str = ""


def format_interleaving(lines: Sequence[ExecutedLine]) -> str:
    shown = _select_accesses(lines)
    slices = [list(group) for _, group in groupby(shown, key=lambda line: line.actor)]
    rows: list[_Row] = []
    last_places: dict[Actor, tuple[str, int]] = {}  # by actor, the file and line in which it was last shown
    for time_slice in _abridge_slices(slices):
        if isinstance(time_slice, int):
            rows.append(_Row("", f"... {time_slice} context switches"))
            continue
        first, last = time_slice[0], time_slice[-1]
        is_resumed = last_places.get(first.actor) == (first.file, first.number)
        last_places[first.actor] = last.file, last.number
        rows += _format_slice(time_slice, is_resumed=is_resumed)
    width = max((len(row.location) for row in rows if row.source), default=0)
    table = (f"    {actor:10}{location:{width}}  {source}".rstrip() for actor, location, source in rows)
    return "\n".join(["Interleaving:", *table])


def _format_slice(time_slice: Sequence[ExecutedLine], *, is_resumed: bool) -> Iterator[_Row]:
    for position, line in enumerate(_abridge_lines(time_slice)):
        if isinstance(line, int):
            yield _Row("", f"... {line} lines")
            continue
        actor = "" if position else str(line.actor)
        if line.mark:
            yield _Row(actor, f"-- {line.mark}")
            continue
        note = ""
        if line.is_cancellation:
            note = "  (cancelled here)"
        elif line.follows_impossible_switch:
            note = "  (resumed*)"
        elif is_resumed and position == 0:
            note = "  (resumed)"
        if line.accesses:
            note += f"  ({', '.join(map(str, line.accesses))})"
        source = linecache.getline(line.file, line.number).strip()
        yield _Row(actor, f"{shorten_path(line.file)}:{line.number}", source + note)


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
        lines, key=lambda line: bool(line.is_cancellation or line.accesses or line.mark)
    ):
        part = list(group)
        yield from part if is_kept else _abridge(part, _MAX_LINES_PER_SLICE)


def _abridge(items: Sequence[_T], limit: int) -> list[_T | int]:
    """Return the items. If there are too many, the middle ones are replaced by their number.

    A single item beyond the limit is kept, since the number would take a line too.
    """
    if len(items) <= limit + 1:
        return list(items)
    return [*items[: limit // 2], len(items) - limit, *items[-(limit // 2) :]]


def shorten_path(file: str) -> str:
    """Return the path of a file from its top-level package on."""
    parts = Path(file).parts
    start = len(parts) - 1
    while start > 0 and Path(*parts[:start], "__init__.py").exists():
        start -= 1
    return "/".join(parts[start:])
