"""Check grow-only sets, such as the messages of a broadcast: for convergence, loss and causal reversal.

    add(1), add(2), then bob: read() -> [2], and then ann: read() -> [1, 2]

Both reads are final. This history is

* not `convergent`, because bob's final read lacks 1;
* `lossless`, because the very last read has both elements;
* not `prefix-closed`, because bob has 2 without 1, which was acknowledged before the add of 2 began.

The first two levels require a read to have the elements that were known when it began: their add was
acknowledged, or a read had returned them.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.operation_formatting import format_location, format_transaction, format_value
from dscheck.consistency.replication.final_reads import (
    NO_FINAL_READ,
    list_final_reads,
    list_marked,
    name_final_reads,
)
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, NIL


class _Occurrence(NamedTuple):
    """One occurrence of an anomaly. `rows` ends with the read that shows it."""

    name: str
    everyday: str
    sentence: str
    rows: tuple[int, ...]


class GrowOnlySet:
    """The adds and reads of one set, which are `rows`. `is_read` is a mask over all rows of the history."""

    def __init__(self, history: History, rows: list[int], is_read: Rows) -> None:
        self.history = history
        self.final_reads = list_final_reads(history, rows, is_read)
        self.reads = [row for row in rows if is_read[row] and history.outcome[row] == OK]
        self.last_reads = self.final_reads if list_marked(history, rows) else self.reads[-1:]
        """The reads that show whether an element was lost: the marked ones, or else the last to begin."""
        self._initial = {history.values.code(element) for element in history.metadata.initial or ()}
        self._adds = [row for row in rows if not is_read[row]]
        self._first_adds = {int(history.argument[row]): row for row in reversed(self._adds)}
        self._first_possible_adds = {
            int(history.argument[row]): row for row in reversed(self._adds) if history.outcome[row] != FAIL
        }
        acknowledged = (row for row in self._adds if history.outcome[row] == OK)
        self._acknowledged = sorted(acknowledged, key=history.returned.__getitem__)

    def get_elements(self, read: int) -> set[int]:
        """Return the value codes in a read's result. Raises DscheckError unless it is a collection or nil."""
        code, values = int(self.history.result[read]), self.history.values
        if code == NIL:
            return set()
        if not COMPOUND <= code < ATOM or values.kinds[code - COMPOUND] == MAP:
            raise DscheckError(
                f"{self.history.name} has a read of {format_value(values.value(code))} at "
                f"{format_location(self.history, read)}, but a read of a set returns a list of its elements"
            )
        return set(values.item_codes(code))

    def has_added_element(self, read: int) -> bool:
        return not self.get_elements(read).isdisjoint(self._first_adds)

    @property
    def has_ordered_adds(self) -> bool:
        invoked, returned = self.history.invoked, self.history.returned
        return bool(self._acknowledged) and bool(returned[self._acknowledged[0]] < invoked[self._adds].max())

    @cached_property
    def _known_from(self) -> dict[int, int]:
        """For each known element, the first operation to complete that shows it to be in the set.

        A read counts only if some add of the element had begun before the read returned. Otherwise that read
        is itself wrong, and later reads need not repeat the element.
        """
        history, known = self.history, dict[int, int]()
        is_add = set(self._acknowledged)
        for row in sorted([*is_add, *self.reads], key=history.returned.__getitem__):
            shown = {int(history.argument[row])} if row in is_add else self.get_elements(row)
            for element in shown.difference(known):
                add = self._first_adds.get(element)
                if add is not None and history.invoked[add] < history.returned[row]:
                    known[element] = row
        return known

    @cached_property
    def _final_counts(self) -> Counter[int]:
        """For each element, the number of final reads that have it."""
        return Counter(element for read in self.final_reads for element in self.get_elements(read))

    def count_unconfirmed(self) -> int:
        """Count the acknowledged elements that the last read lacks.

        If `check_loss` has passed, these were acknowledged only after that read began, so they are untested.
        """
        acknowledged = set(self.history.argument[self._acknowledged].tolist())
        return len(acknowledged - self.get_elements(self.last_reads[-1]) if self.last_reads else acknowledged)

    def find_missing(self, read: int, which: str) -> Iterator[_Occurrence]:
        """Yield an occurrence if a read lacks elements that were known before it began.

        `which` is the word for the read in the sentence: "final" or "last".
        """
        history, elements = self.history, self.get_elements(read)
        # Each missing element, with the row that made it known; -1 for an initial element.
        missing = [(element, -1) for element in sorted(self._initial - elements)] + [
            (element, row)
            for element, row in self._known_from.items()
            if element not in elements and history.returned[row] < history.invoked[read]
        ]
        if not missing:
            return
        element, source = missing[0]
        evidence = "was in the set from the beginning"
        if source >= 0:
            verb = "read by" if source in self.reads else "added by"
            evidence = f"was {verb} {format_transaction(history, source)}"
        sentence = (
            f"element {self._format(element)} {evidence}, but the {which} read of "
            f"{format_transaction(history, read)} lacks it"
        )
        if len(missing) > 1:
            sentence += f" and {plural(len(missing) - 1, 'other element')}"
        if which == "final" and len(self.final_reads) > 1:
            reads = name_final_reads(history, self.final_reads)
            sentence += f"; {self._format(element)} is in {self._final_counts[element] or 'none'} of {reads}"
        yield _Occurrence("lost", "missing element", sentence, (source, read) if source >= 0 else (read,))

    def find_unexpected(self, read: int) -> Iterator[_Occurrence]:
        if unexpected := self.get_elements(read) - self._initial - self._first_possible_adds.keys():
            element = min(unexpected)
            failed = [self._first_adds[element]] if element in self._first_adds else []
            sentence = (
                f"the final read of {format_transaction(self.history, read)} has {self._format(element)}, "
                + ("although adding it failed" if failed else "which was never added")
            )
            yield _Occurrence("unexpected", "element that was never added", sentence, (*failed, read))

    def find_reversals(self) -> Iterator[_Occurrence]:
        """Yield the reads that have an element b, but lack one that was acknowledged before add(b) began.

        Suppose that the adds of 1, 2 and 3 run one after another, and a read returns [1, 3]. Then `newest` is
        the add of 3, and `count` is 2, for the adds that had completed before it. `gap` is the index of the
        add of 2. Testing only `newest` suffices: what precedes an earlier add precedes `newest` too.
        """
        # An element may have several adds. The first that did not fail is the earliest possible source, so it
        # requires the fewest other elements. A failed add is used only if there is no other.
        history, adds = self.history, self._first_adds | self._first_possible_adds
        ends = history.returned[self._acknowledged].tolist()
        added = history.argument[self._acknowledged].tolist()
        for read in self.reads:
            elements = self.get_elements(read)
            newest = max(
                (adds[element] for element in elements - self._initial if element in adds), default=None
            )
            count = 0 if newest is None else bisect_left(ends, int(history.invoked[newest]))
            gap = next((index for index in range(count) if added[index] not in elements), None)
            if newest is not None and gap is not None:
                earlier, later = self._format(added[gap]), self._format(int(history.argument[newest]))
                sentence = (
                    f"{format_transaction(history, read)} read {later} without {earlier}, although {earlier} "
                    f"was acknowledged ({format_location(history, self._acknowledged[gap])}) before the "
                    f"add of {later} began ({format_location(history, newest)})"
                )
                rows = (self._acknowledged[gap], newest, read)
                yield _Occurrence("causal reverse", "later write visible first", sentence, rows)

    def _format(self, element: int) -> str:
        return format_value(self.history.values.value(element))


def check_convergence(sets: Sequence[GrowOnlySet]) -> Finding:
    """Check that each final read has every known element, and only elements that may have been added."""
    occurrences = (
        occurrence
        for each_set in sets
        for read in each_set.final_reads
        for occurrence in (*each_set.find_missing(read, "final"), *each_set.find_unexpected(read))
    )
    return _summarise(
        sets, occurrences, None if any(each_set.final_reads for each_set in sets) else NO_FINAL_READ
    )


def check_loss(sets: Sequence[GrowOnlySet]) -> Finding:
    """Check that the successful read that began last, or each marked one, has all known elements."""
    last_reads = [(each_set, read) for each_set in sets for read in each_set.last_reads]
    occurrences = (
        occurrence for each_set, read in last_reads for occurrence in each_set.find_missing(read, "last")
    )
    is_tested = any(each_set.has_added_element(read) for each_set, read in last_reads)
    return _summarise(sets, occurrences, None if is_tested else "no last read returned an added element")


def check_prefixes(sets: Sequence[GrowOnlySet]) -> Finding:
    is_tested = any(each_set.has_added_element(read) for each_set in sets for read in each_set.reads)
    occurrences = (occurrence for each_set in sets for occurrence in each_set.find_reversals())
    return _summarise(sets, occurrences, None if is_tested else "no read returned an added element")


def _summarise(
    sets: Sequence[GrowOnlySet], occurrences: Iterable[_Occurrence], untested_reason: str | None
) -> Finding:
    """Without any occurrence, the finding is undecided if `untested_reason` is given."""
    by_name: dict[str, list[_Occurrence]] = {}
    for occurrence in occurrences:
        by_name.setdefault(occurrence.name, []).append(occurrence)
    anomalies = tuple(
        Anomaly(
            name=first.name,
            everyday=first.everyday,
            witness=Witness(operations=tuple(sorted(first.rows)), sentence=first.sentence),
            key=sets[0].history.operation(first.rows[-1]).key,
            count=1 + len(others),
        )
        for first, *others in by_name.values()
    )
    return Finding(anomalies, inconclusive=None if anomalies else untested_reason)
