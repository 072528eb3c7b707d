"""Chooses the lines of a long run that explain its race best.

These are the lines where an actor stopped, and the accesses that another actor came between:

    client 1  if self.count < self.limit:    # before
    client 2  self.count += 1                # between
    client 1  self.count += 1                # after

Within a rank, lines nearer to a context switch come first. Those that a loop repeats come last.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from enum import IntEnum, auto
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.executed_lines import ExecutedLine

_MAX_REPEATS: Final = 2


class _Rank(IntEnum):
    EVENT = auto()
    """A cancellation, an exception, a switch that the report has a note on, or an actor's last line."""
    INTERRUPTED_ACCESS = auto()
    CALL = auto()
    STOP = auto()
    RACING_ACCESS = auto()
    """The last access before another actor's, or the first one after it."""
    OTHER_ACCESS = auto()
    OTHER = auto()
    REPEATED = auto()


class _Use(NamedTuple):
    """The accesses to one name that an actor makes in a row, as positions of lines."""

    actor: Actor
    accesses: list[int]
    writes: list[int]


def select_relevant(lines: Sequence[ExecutedLine], limit: int) -> list[int]:
    """Return the positions of up to `limit` lines, in order. The lines have only conflicting accesses."""
    ranks = [_Rank.OTHER] * len(lines)
    for position, rank in (*_rank_events(lines), *_rank_accesses(lines)):
        ranks[position] = min(ranks[position], rank)
    distances = list(_measure_distances(lines))

    def sort_positions() -> list[int]:
        return sorted(range(len(lines)), key=lambda position: (ranks[position], distances[position]))

    repeats, sizes = Counter[ExecutedLine](), Counter[_Rank]()
    for position in sort_positions():
        line, rank = lines[position], ranks[position]
        repeats[line] += 1
        if repeats[line] > _MAX_REPEATS and rank is not _Rank.EVENT:
            ranks[position] = _Rank.REPEATED
            continue
        sizes[rank] += 1
        if sizes[rank] > limit // 2:  # leave room for the next ranks
            ranks[position] = max(rank, _Rank.RACING_ACCESS)
    return sorted(sort_positions()[:limit])


def _rank_events(lines: Sequence[ExecutedLine]) -> Iterator[tuple[int, _Rank]]:
    ends = {line.actor: position for position, line in enumerate(lines)}
    for position, line in enumerate(lines):
        is_notable = line.is_cancellation or line.has_raised or line.follows_impossible_switch
        if is_notable or position == ends[line.actor]:
            yield position, _Rank.EVENT
        elif line.mark:
            yield position, _Rank.CALL
        elif lines[position + 1].actor != line.actor:
            yield position, _Rank.STOP
        elif line.accesses:
            yield position, _Rank.OTHER_ACCESS


def _rank_accesses(lines: Sequence[ExecutedLine]) -> Iterator[tuple[int, _Rank]]:
    for uses in _find_uses(lines).values():
        for first, second in pairwise(uses):
            if first.writes or second.writes:
                for position in (
                    first.accesses[-1],
                    *first.writes[-1:],
                    second.accesses[0],
                    *second.writes[:1],
                ):
                    yield position, _Rank.RACING_ACCESS
        for before, between, after in zip(uses, uses[1:], uses[2:], strict=False):
            start, end = before.accesses[-1], after.accesses[0]
            is_same_call = not any(line.mark and line.actor == before.actor for line in lines[start:end])
            # Either what the actor has read is out of date, or its unfinished change was seen.
            is_stale = between.writes and start not in before.writes
            is_exposed = not between.writes and before.writes and after.writes
            if before.actor == after.actor and is_same_call and (is_stale or is_exposed):
                for position in (start, (between.writes or between.accesses)[-1], end):
                    yield position, _Rank.INTERRUPTED_ACCESS


def _find_uses(lines: Sequence[ExecutedLine]) -> dict[str, list[_Use]]:
    uses_by_name = defaultdict[str, list[_Use]](list)
    for position, line in enumerate(lines):
        for name, is_write in line.accesses:
            uses = uses_by_name[name]
            if not uses or uses[-1].actor != line.actor:
                uses.append(_Use(line.actor, [], []))
            uses[-1].accesses.append(position)
            if is_write:
                uses[-1].writes.append(position)
    return uses_by_name


def _measure_distances(lines: Sequence[ExecutedLine]) -> Iterator[int]:
    """Yield for each line its distance in its time slice from a source line at which any actor stopped."""
    stops = {
        (line.file, line.number)
        for line, after in pairwise(lines)
        if line.is_cancellation or (line.actor != after.actor and not line.mark)
    }
    for _, group in groupby(lines, key=lambda line: line.actor):
        is_stop = [(line.file, line.number) in stops for line in group]
        backward = list(_count_since(is_stop[::-1]))
        yield from map(min, _count_since(is_stop), reversed(backward))


def _count_since(flags: Sequence[bool]) -> Iterator[int]:
    count = len(flags)
    for flag in flags:
        count = 0 if flag else count + 1
        yield count
