"""Put into words the edges of the engine's proofs about registers, whose order of writes is unknown.

For example, `Link(1, 2, "wr", 0)` becomes:

    bob (line 2) read 5 from key x, which ann (line 1) wrote.

Sets and scans were reduced to registers for the engine, and are described here as they were recorded.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, Final, NamedTuple

from dscheck.common.formatting import plural
from dscheck.consistency.isolation.explanations import describe_real_time_order, iter_reads
from dscheck.consistency.isolation.registers.facts import TransactionFacts
from dscheck.consistency.level_result import Edge
from dscheck.consistency.operation_formatting import format_dependency, format_transaction, format_value
from dscheck.histories.history import WRITE

UNEXPLAINED: Final = "untold"
"""The engine's kind for an edge that it had no time to explain."""


class Link(NamedTuple):
    """An edge between two transactions, in the engine's numbers of transactions and keys."""

    source: int
    target: int
    kind: str
    """One of "wr", "ww", "rw", "session", "real-time" and "version".

    For a version edge, `reader` read the target's write, although the source's write of that key was visible
    to it. A reader gets the latest write that is visible to it, so the target's write is the later one.
    """
    key: int
    """-1 for a session or real-time edge."""
    reader: int = -1
    """The transaction whose read forces the edge; -1 if the edge needs none."""


class ExcludedWriters(NamedTuple):
    """Transactions that wrote the value that a read returned, but that cannot be its source."""

    reader: int
    key: int
    excluded_by: int
    """The transaction that overwrote them before the read; the reader itself if they ran after it."""
    needs_real_time: bool
    """Whether session order alone does not exclude them."""
    writer_count: int
    """The number of these transactions. The initial state does not count, so it may be 0."""


class LinkExplainer:
    def __init__(self, facts: TransactionFacts) -> None:
        self._facts = facts

    def format_name(self, number: int) -> str:
        if number == 0:
            return "the initial state"
        return format_transaction(self._facts.history, self.get_row(number))

    def get_row(self, number: int) -> int:
        return self._facts.rows[number]

    def get_key(self, number: int) -> Any:
        """None for the number -1."""
        return None if number < 0 else self._facts.history.values.value(self._facts.keys[number])

    def classify(self, link: Link) -> str:
        source, _, kind, key, _ = link
        facts = self._facts
        is_absent = kind == "rw" and (self.get_row(source), facts.keys[key]) in facts.unmatched_reads
        return "predicate" if is_absent else kind

    def build_edge(self, link: Link) -> Edge:
        source, target, _, key, _ = link
        kind = self.classify(link)
        rows = self.get_row(source), self.get_row(target)
        sentence = format_dependency(self._facts.history, *rows, self.explain(link))
        return Edge(*rows, kind, sentence, self.get_key(key))

    def explain(self, link: Link) -> str:
        source, target, _, key, reader = link
        kind = self.classify(link)
        earlier = self.format_name(source)
        later = self.format_name(target)
        key_text = f"key {format_value(self.get_key(key))}"
        if self._facts.is_set and key >= 0:
            return self._explain_set_edge(kind, earlier, later, *self.get_key(key))
        match kind:
            case "wr":
                return (
                    f"{later} read {self.format_last_write(source, key)} from {key_text}, "
                    f"which {earlier} wrote."
                )
            case "session":
                return f"{earlier} ran before {later} in the same session."
            case "real-time":
                rows = self.get_row(source), self.get_row(target)
                return f"{describe_real_time_order(self._facts.history, *rows)}."
            case "rw":
                read = self._format_read(source, key)
                return (
                    f"{earlier} read {read} before {later} wrote {self.format_last_write(target, key)} to it."
                )
            case "predicate":
                wrote = f"{later} wrote {self.format_last_write(target, key)} to it"
                return f"{earlier} ran a predicate read that did not match {key_text}, before {wrote}."
            case "ww":
                first, second = self.format_last_write(source, key), self.format_last_write(target, key)
                return f"{earlier} wrote {first} to {key_text} before {later} wrote {second}."
            case _:  # "version"
                read = f"{self.format_name(reader)} read {self._describe_version(target, key)}"
                visible = f"the write of {self.format_last_write(source, key)} by {earlier} was visible to it"
                return f"{read}, although {visible}. So {earlier} committed before {later}."

    def _format_read(self, number: int, key: int) -> str:
        operation = self._facts.history.operation(self.get_row(number))
        values = {format_value(value) for _, value in iter_reads(operation, self.get_key(key))}
        key_text = f"key {format_value(self.get_key(key))}"
        return f"{values.pop()} from {key_text}" if len(values) == 1 else key_text

    def _explain_set_edge(self, kind: str, earlier: str, later: str, name: Any, element: Any) -> str:
        match kind:
            case "wr":
                return (
                    f"{later} found {format_value(element)} in set {format_value(name)}, "
                    f"which {earlier} added."
                )
            case "rw":
                return (
                    f"{earlier} read set {format_value(name)} without {format_value(element)} before "
                    f"{later} added it."
                )
            case _:
                return (
                    f"{earlier} added {format_value(element)} to set {format_value(name)} before {later} did."
                )

    def explain_stale_read(self, reader: int, older: int, newer: int, key: int) -> str:
        reader_name, writer = self.format_name(reader), self.format_name(newer)
        if self._facts.is_set:
            name, element = self.get_key(key)
            read = f"{reader_name} read set {format_value(name)} without {format_value(element)}"
            return f"{read}, but it should have seen {writer}, which added that element."
        read = (
            f"{reader_name} read {self.format_last_write(older, key)} from key "
            f"{format_value(self.get_key(key))}"
        )
        return (
            f"{read}, but it should have seen the newer {self.format_last_write(newer, key)}, "
            f"written by {writer}."
        )

    def explain_excluded_writers(
        self, exclusions: Sequence[tuple[int, int, int, bool, int]]
    ) -> Iterator[str]:
        """Explain why the other writers of a value cannot be the source of a read.

        `exclusions` have the fields of `ExcludedWriters`, and those of one read are adjacent. Each read gets
        one sentence, such as "3 more transactions wrote the value that bob (line 9) read from key x, but
        cannot be its source: 2 ran before ann (line 5) wrote 7 and 1 ran after the read."
        """
        by_read = groupby(map(ExcludedWriters._make, exclusions), lambda entry: (entry.reader, entry.key))
        for (reader, key), entries in by_read:
            counts: Counter[int] = Counter()
            for entry in entries:
                counts[entry.excluded_by] += entry.writer_count
            counts = +counts  # drops the zeros
            if not counts:
                continue  # only the initial state was excluded
            later_writers = counts.pop(reader, 0)
            reasons = [
                f"{count:,} ran before {self._describe_write(overwriter, key)}"
                for overwriter, count in counts.items()
            ]
            if later_writers:
                reasons.append(f"{later_writers:,} ran after the read")
            writers = plural(later_writers + counts.total(), "more transaction")
            read = self._describe_read(reader, key)
            yield f"{writers} wrote the value that {read}, but cannot be its source: {' and '.join(reasons)}."

    def _describe_read(self, reader: int, key: int) -> str:
        if self._facts.is_set:
            name, element = self.get_key(key)
            return (
                f"{self.format_name(reader)} found in set {format_value(name)} (element "
                f"{format_value(element)})"
            )
        return f"{self.format_name(reader)} read from key {format_value(self.get_key(key))}"

    def _describe_write(self, writer: int, key: int) -> str:
        return (
            f"{self.format_name(writer)} wrote "
            f"{'it' if self._facts.is_set else self.format_last_write(writer, key)}"
        )

    def explain_fractured_read(self, cycle: Sequence[Link]) -> str:
        """Explain a reader that saw part of each of two transactions; return "" for any other cycle.

        Ann and bob both write x and y, and cat reads ann's x and bob's y. The read of x puts bob before ann,
        and the read of y puts ann before bob. So the cycle has two "version" links, with the same reader and
        different keys.
        """
        if self._facts.is_set or [link.kind for link in cycle] != ["version", "version"]:
            return ""
        first, second = cycle
        has_initial_state = 0 in (first.source, first.target)
        if first.reader != second.reader or first.key == second.key or has_initial_state:
            return ""
        return (
            f"{self.format_name(first.reader)} read {self._describe_version(first.target, first.key)}, "
            f"and {self._describe_version(first.source, second.key)}, although each wrote both keys."
        )

    def _describe_version(self, writer: int, key: int) -> str:
        value = self.format_last_write(writer, key)
        return f"{value} from key {format_value(self.get_key(key))}, written by {self.format_name(writer)}"

    def format_last_write(self, number: int, key: int) -> str:
        history = self._facts.history
        row = self.get_row(number)
        if row < 0 or history.micro is None:
            return format_value(history.metadata.initial)
        begin, end = (int(index) for index in history.micro.offsets[row : row + 2])
        for index in range(end - 1, begin - 1, -1):
            if history.micro.kind[index] >= WRITE and history.micro.key[index] == self._facts.keys[key]:
                return format_value(history.values.value(int(history.micro.value[index])))
        return "something"
