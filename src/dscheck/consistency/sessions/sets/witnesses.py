"""Explain why a read of a set had to see a change that it missed.

`visibility` finds only the read and the change. This module finds the reason: a shortest path of operations
from the change to the read, each of which had to be visible to the next.

    ann: add(a)
    bob: read() -> {a}; add(b)
    cat: read() -> {b}            path: add(a), bob's read, add(b), cat's read

A path may begin with a change and a read that saw it. Each guarantee of the level allows one more kind of
link:

    read-your-writes      from a change to a later read of its session
    monotonic reads       from a read to a later read of its session
    monotonic writes      from a change to a later addition of its session, and on to a read that saw that
    writes-follow-reads   from a read to a later addition of its session, and on to a read that saw that

If a path has the form of a single guarantee, as this one has that of writes-follow-reads, it becomes one
sentence. Any other is shown as a cycle, which an edge from the read back to the missed change closes. So is
one that leads from a removal through two reads, since the sentence would say that the first read has the
element.
"""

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
    def __init__(self, changes: SetChanges, reads: Sequence[SetRead], guarantees: Guarantees) -> None:
        self._changes, self._reads, self._guarantees = changes, reads, guarantees
        self._formatter = SetFormatter(changes, reads)

    def build_witness(self, violation: Violation) -> Witness:
        path = self._find_path(violation)
        missed = path[0]
        assert isinstance(missed, int)
        is_removal = self._formatter.is_removal(self._get_row(missed))
        # A read that missed a removal still has the element. The witness then needs the element's additions
        # too, or the read would have an element that was never added. Not all of them may be necessary, so
        # such a witness is not marked as minimal.
        undone_additions = []
        if is_removal:
            key, element = self._changes.element_of[missed]
            undone_additions = self._changes.list_additions(key, element)
        operations = tuple(sorted({self._get_row(node) for node in (*path, *undone_additions)}))
        if sentence := self._summarize(path, is_removal=is_removal):
            return Witness(operations=operations, sentence=sentence, minimal=not undone_additions)
        last_read = self._describe_read(violation.read, "with" if is_removal else "without", missed)
        return Witness(
            operations=operations,
            sentence=f"{last_read}, although it should have seen that change",
            edges=tuple(self._build_cycle(path, last_read)),
        )

    def _summarize(self, path: _Path, *, is_removal: bool) -> str:
        """Return one sentence if the path violates a single guarantee; otherwise "". `is_removal` is about
        the missed change."""
        formatter = self._formatter
        match path:
            case [int(change), SetRead() as read] if (
                read.observation.visible >> change & 1
            ):  # it saw a change that its session made later
                observed = self._describe_read(read, "with", change)
                return f"{observed}, but {formatter.format_change(change)} only later"
            case [int(missed), SetRead() as read]:  # read-your-writes
                return (
                    f"{formatter.format_process(read.row)} {formatter.format_change(missed)} and then "
                    f"{formatter.format_read(read)} {'with' if is_removal else 'without'} it "
                    f"{formatter.format_location(read.row)}"
                )
            case [int(missed), SetRead() as earlier, SetRead() as read] if not is_removal:  # monotonic reads
                return (
                    f"{self._describe_read(earlier, 'with', missed)} and then without it "
                    f"{formatter.format_location(read.row)}"
                )
            case [int(missed), int(seen), SetRead() as read]:  # monotonic writes
                writer = formatter.format_process(formatter.get_row(missed))
                cause = f"{writer} {formatter.format_change(missed)}"
            case [int(missed), SetRead() as earlier, int(seen), SetRead() as read] if not is_removal:
                cause = self._describe_read(earlier, "with", missed)  # writes-follow-reads
            case _:
                return ""
        # Only the last two patterns get here. In both, the read saw the change `seen`, but not `missed`.
        contents = f"with {formatter.format_element(seen)}, but {'still with' if is_removal else 'without'}"
        effect = self._describe_read(read, contents, missed)
        return f"{cause} and then {formatter.format_change(seen)}; {effect}"

    def _describe_read(self, read: SetRead, preposition: str, change: int) -> str:
        formatter = self._formatter
        return (
            f"{formatter.format_process(read.row)} {formatter.format_read(read)} {preposition} "
            f"{formatter.format_element(change)} {formatter.format_location(read.row)}"
        )

    def _build_cycle(self, path: _Path, last_read: str) -> Iterator[Edge]:
        """Yield the edges of a path, and the anti-dependency (rw) from its last read to the missed change."""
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
        end = f"{last_read}, so the read precedes that change"
        yield Edge(self._get_row(path[-1]), self._get_row(path[0]), "rw", end)

    def _get_row(self, node: int | SetRead) -> int:
        return node.row if isinstance(node, SetRead) else self._formatter.get_row(node)

    def _find_path(self, violation: Violation) -> _Path:
        """Search backwards from the violating read for a change that it had to see.

        The search is breadth first over reads, and `paths` has the path from each read that it has reached.
        In the module's example, no path starts directly at cat's read. Its predecessor is bob's read, with
        add(b) between them. That read saw add(a), which is the bad change, so the path starts there.

        Of the additions that a read saw, only the last of each session is followed: whatever precedes an
        earlier addition in its session also precedes that one.
        """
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
        """Return the start of a path that continues with this read; empty if there is none.

        There are two forms:

        * `[bad]`: one of the `bad_changes` that the read saw, or that its session made before it.
        * `[bad, addition]`: the read saw the addition, whose session made the bad change before it.
        """
        changes, guarantees = self._changes, self._guarantees
        own = changes.get_changes_before(read.session, read.next_change) if guarantees.read_your_writes else 0
        if matches := (read.observation.visible | own) & bad_changes:
            return [find_lowest_bit(matches)]
        if guarantees.monotonic_writes:
            for addition in read.observation.last_per_session:
                earlier = changes.get_changes_before(int(changes.session_of[addition]), addition)
                if matches := earlier & bad_changes:
                    return [find_lowest_bit(matches), addition]
        return []

    def _iter_predecessors(self, read: SetRead) -> Iterator[tuple[SetRead, list[int]]]:
        """Yield the reads whose requirements this read inherits, each with the addition between them."""
        if self._guarantees.monotonic_reads:
            own_reads = self._reads_by_session[read.session]
            yield from ((earlier, []) for earlier in own_reads[: own_reads.index(read)])
        if self._guarantees.writes_follow_reads:
            for addition in read.observation.last_per_session:
                for earlier in self._reads_by_session[int(self._changes.session_of[addition])]:
                    if earlier.next_change <= addition:
                        yield earlier, [addition]

    @cached_property
    def _reads_by_session(self) -> dict[int, list[SetRead]]:
        by_session = defaultdict(list)
        for read in self._reads:
            by_session[read.session].append(read)
        return by_session
