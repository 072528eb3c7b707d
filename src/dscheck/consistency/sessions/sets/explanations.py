"""Describe the operations on sets, for the explanations of anomalies."""

from collections.abc import Sequence
from dataclasses import dataclass

from dscheck.consistency.definitions.bounds import format_span
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import format_location, format_process, format_value
from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead, find_lowest_bit
from dscheck.consistency.sessions.sets.staleness import Inversion


@dataclass(frozen=True)
class SetFormatter:
    changes: SetChanges
    reads: Sequence[SetRead]

    def format_process(self, row: int) -> str:
        history = self.changes.history
        return format_process(history.values.value(int(history.process[row])))

    def format_location(self, row: int) -> str:
        return f"({format_location(self.changes.history, row)})"

    def format_element(self, bit: int) -> str:
        return format_value(self.changes.history.values.value(self.changes.element_of[bit][1]))

    def get_row(self, bit: int) -> int:
        """Return the row of a change. For a presence bit, return that of the element's first addition."""
        if bit >= len(self.changes.rows):
            key, element = self.changes.element_of[bit]
            bit = self.changes.elements[key][element][0]
        return int(self.changes.rows[bit])

    def format_change(self, bit: int) -> str:
        return (
            f"{self._choose_verb(self.get_row(bit))} {self.format_element(bit)} "
            f"{self.format_location(self.get_row(bit))}"
        )

    def format_read(self, read: SetRead) -> str:
        history = self.changes.history
        name = history.values.value(int(history.key[read.row]))
        verb = "read" if history.functions[history.function[read.row]] == "read" else "found"
        return f"{verb} the set" + ("" if name is None else f" {format_value(name)}")

    def describe(self, row: int) -> str:
        history = self.changes.history
        element = format_value(history.values.value(int(history.argument[row])))
        action = f"{verb} {element}" if (verb := self._choose_verb(row)) else "read the set"
        return f"{self.format_process(row)} {action} {self.format_location(row)}"

    def explain_incomparable(self, left: SetRead, right: SetRead) -> Witness:
        absent = find_lowest_bit(left.observation.missing & ~right.observation.missing)
        present = find_lowest_bit(right.observation.missing & ~left.observation.missing)
        first = self._describe_partial_read(left, present, absent)
        second = self._describe_partial_read(right, absent, present)
        sentence = f"{first}, and {second}: no order of the additions explains both"
        rows = {left.row, right.row, self.get_row(absent), self.get_row(present)}
        return Witness(operations=tuple(sorted(rows)), sentence=sentence, minimal=True)

    def explain_lost(self, read: SetRead, bits: int, after: str) -> Witness:
        """Explain a read that lacks the additions `bits`.

        `after` says how long after the last change it began, as in "more than 5s after".
        """
        bit = find_lowest_bit(bits)
        row = self.get_row(bit)
        observed = (
            f"{self.format_process(read.row)} {self.format_read(read)} without it "
            f"{self.format_location(read.row)}"
        )
        sentence = (
            f"{self.format_process(row)} {self.format_change(bit)}; {after} the last change, {observed}"
        )
        return Witness(operations=tuple(sorted({read.row, row})), sentence=sentence)

    def explain_inversion(self, inversion: Inversion) -> Witness:
        """Explain an operation that must precede another, but began after that one completed.

        The results require the opposite order, in one of three ways:

            completed first       began later    why the later one must come first
            add(a), or a read     a read         it lacks a, or an element that the other read has
            read() -> {a}         add(a)         the read has its element
            add(a)                add(b)         some read has b, but not a
        """
        reads = {read.row: read.observation for read in self.reads}
        first, second = self.describe(inversion.completed_row), self.describe(inversion.row)
        rows = {inversion.row, inversion.completed_row}
        if inversion.row in reads:  # a stale read
            # The additions that the later read should have seen: all that the earlier read was not missing,
            # or those of the element that was added earlier.
            visible = (
                ~reads[inversion.completed_row].missing
                if inversion.completed_row in reads
                else self._get_element_bits(inversion.completed_row)
            )
            missing = reads[inversion.row].missing & visible
            suffix = ""
            if missing:
                suffix = f" without {self.format_element(find_lowest_bit(missing))}"
                rows.add(self.get_row(find_lowest_bit(missing)))
            sentence = f"{first}; {format_span(inversion.lag)} later, {second}{suffix}"
        elif inversion.completed_row in reads:  # a read of a future addition
            sentence = f"{first} with an element that was added only later: {second}"
        else:  # two additions that a read saw in the wrong order
            older, newer = (
                self._get_element_bits(inversion.completed_row),
                self._get_element_bits(inversion.row),
            )
            between = next(
                read.row
                for read in self.reads
                if older & read.observation.missing and newer & read.observation.visible
            )
            rows.add(between)
            sentence = (
                f"{first} before {second}, but {self.describe(between)} and saw only the second element"
            )
        return Witness(operations=tuple(sorted(rows)), sentence=sentence)

    def is_removal(self, row: int) -> bool:
        return self._choose_verb(row) == "removed"

    def _choose_verb(self, row: int) -> str:
        history = self.changes.history
        return {"add": "added", "remove": "removed"}.get(history.functions[history.function[row]], "")

    def _describe_partial_read(self, read: SetRead, present: int, absent: int) -> str:
        return (
            f"{self.format_process(read.row)} {self.format_read(read)} with {self.format_element(present)}, "
            "but without "
            f"{self.format_element(absent)} {self.format_location(read.row)}"
        )

    def _get_element_bits(self, row: int) -> int:
        history = self.changes.history
        by_element = self.changes.elements[int(history.key[row])]
        return sum(1 << bit for bit in by_element[int(history.argument[row])])
