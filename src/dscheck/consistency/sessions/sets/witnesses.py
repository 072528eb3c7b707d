"""Witnesses of visibility violations: the shortest path from a change to the read that had to see it."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import pairwise

from dscheck.consistency.level_result import Edge, Witness
from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead, find_lowest_bit
from dscheck.consistency.sessions.sets.explanations import SetFormatter
from dscheck.consistency.sessions.sets.visibility import Guarantees, Violation

_Path = list[int | SetRead]
"""Changes (as bits) and reads, each of which is visible to the next."""


class WitnessBuilder:
    """Explains the violations of one level."""

    def __init__(self, changes: SetChanges, reads: Sequence[SetRead], guarantees: Guarantees) -> None:
        self._changes, self._reads, self._guarantees = changes, reads, guarantees
        self._formatter = SetFormatter(changes, reads)

    def build_witness(self, violation: Violation) -> Witness:
        path = self._find_path(violation)
        undone = self._list_undone_additions(path[0])
        sentence = self._summarize(path)
        last_read = self._describe_read(path, -1, self._choose_preposition(path))
        summary = sentence or f"{last_read}, although it should have seen that change"
        return Witness(
            operations=tuple(sorted({self._get_row(node) for node in (*path, *undone)})),
            sentence=summary,
            edges=() if sentence else tuple(self._build_cycle(path)),
            minimal=bool(sentence) and not undone,
        )

    def _list_undone_additions(self, change: int | SetRead) -> list[int]:
        """List the additions that a change undoes, if it is a removal."""
        if not self._formatter.is_removal(self._get_row(change)):
            return []
        assert isinstance(change, int)
        key, element = self._changes.element_of[change]
        return self._changes.elements.get(key, {}).get(element, [])

    def _choose_preposition(self, path: _Path) -> str:
        """Return whether the path's last read was "with" or "without" the element of its first change."""
        return "with" if self._formatter.is_removal(self._get_row(path[0])) else "without"

    def _summarize(self, path: _Path) -> str:
        """Explain a short path in one sentence; return "" for a long one."""
        formatter, last, preposition = self._formatter, path[-1], self._choose_preposition(path)
        assert isinstance(last, SetRead)
        process, read_text = formatter.format_process(last.row), formatter.format_read(last)
        match path:
            case [int(missing), SetRead()] if last.observation.visible >> missing & 1:
                return (
                    f"{self._describe_read(path, 1, 'with')}, "
                    f"but {formatter.format_change(missing)} only later"
                )
            case [int(missing), SetRead()]:
                return (
                    f"{process} {formatter.format_change(missing)} and then {read_text} {preposition} it "
                    f"{formatter.format_location(last.row)}"
                )
            case [int(missing), int(other), SetRead()]:
                first = (
                    f"{formatter.format_process(formatter.get_row(missing))} "
                    f"{formatter.format_change(missing)} and then {formatter.format_change(other)}"
                )
            case [int(), SetRead(), SetRead()] if preposition == "without":
                return (
                    f"{self._describe_read(path, 1, 'with')} and then without it "
                    f"{formatter.format_location(last.row)}"
                )
            case [int(), SetRead(), int(other), SetRead()] if preposition == "without":
                first = f"{self._describe_read(path, 1, 'with')} and then {formatter.format_change(other)}"
            case _:
                return ""
        contrast = "but without" if preposition == "without" else "but still with"
        return (
            f"{first}; {self._describe_read(path, -1, f'with {formatter.format_element(other)}, {contrast}')}"
        )

    def _describe_read(self, path: _Path, index: int, preposition: str) -> str:
        """Describe the read at an index of the path: `process 3 read the set with 2 (line 5)`."""
        missing, read = path[0], path[index]
        assert isinstance(missing, int)
        assert isinstance(read, SetRead)
        formatter = self._formatter
        return (
            f"{formatter.format_process(read.row)} {formatter.format_read(read)} {preposition} "
            f"{formatter.format_element(missing)} {formatter.format_location(read.row)}"
        )

    def _build_cycle(self, path: _Path) -> Iterator[Edge]:
        """Yield the edges of a path, and the rw edge that closes the cycle."""
        for earlier, later in pairwise(path):
            source, target = self._get_row(earlier), self._get_row(later)
            is_same_session = self._changes.history.process[source] == self._changes.history.process[target]
            kind, reason = (
                ("session", "session order") if is_same_session else ("wr", "the read saw that change")
            )
            sentence = (
                f"{self._formatter.describe(source)} before {self._formatter.describe(target)}: {reason}"
            )
            yield Edge(source, target, kind, sentence)
        end = (
            f"{self._describe_read(path, -1, self._choose_preposition(path))}, "
            "so the read precedes that change"
        )
        yield Edge(self._get_row(path[-1]), self._get_row(path[0]), "rw", end)

    def _get_row(self, node: int | SetRead) -> int:
        return node.row if isinstance(node, SetRead) else self._formatter.get_row(node)

    def _find_path(self, violation: Violation) -> _Path:
        """Search backwards from the violating read for a change that it had to see."""
        paths: dict[int, _Path] = {violation.read.row: [violation.read]}
        queue = deque([violation.read])
        while queue:
            read = queue.popleft()
            path = paths[read.row]
            if start := self._find_path_start(read, violation.bad_changes):
                return [*start, *path]
            for earlier, between in self._iter_predecessors(read):
                if earlier.row not in paths:
                    paths[earlier.row] = [earlier, *between, *path]
                    queue.append(earlier)
        raise AssertionError("a required change has no path to its read")

    def _find_path_start(self, read: SetRead, bad_changes: int) -> list[int]:
        """Find a bad change that a read requires directly, and any addition that implies it."""
        changes, guarantees = self._changes, self._guarantees
        own = changes.get_changes_before(read.session, read.next_change) if guarantees.read_your_writes else 0
        if matches := (read.observation.visible | own) & bad_changes:
            return [find_lowest_bit(matches)]
        for addition in read.observation.last_per_session if guarantees.monotonic_writes else ():
            if (
                matches := changes.get_changes_before(int(changes.session_of[addition]), addition)
                & bad_changes
            ):
                return [find_lowest_bit(matches), addition]
        return []

    def _iter_predecessors(self, read: SetRead) -> Iterator[tuple[SetRead, list[int]]]:
        """Yield the reads whose requirements this read inherits, each with the addition between them."""
        if self._guarantees.monotonic_reads:
            own_reads = self._reads_by_session[read.session]
            yield from ((earlier, []) for earlier in own_reads[: own_reads.index(read)])
        for addition in read.observation.last_per_session if self._guarantees.writes_follow_reads else ():
            writer_reads = self._reads_by_session[int(self._changes.session_of[addition])]
            yield from ((earlier, [addition]) for earlier in writer_reads if earlier.next_change <= addition)

    @cached_property
    def _reads_by_session(self) -> dict[int, list[SetRead]]:
        by_session = defaultdict(list)
        for read in self._reads:
            by_session[read.session].append(read)
        return by_session
