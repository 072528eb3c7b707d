"""Format the operations of a witness. Long ones are abridged.

A transaction may have 100 micro-operations, of which the explanation mentions one. So only those on the
anomaly's keys are shown, as in `r(x) = 1; and 99 others`. Likewise, a long list keeps its ends, and the words
that occur in the explanation.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from dscheck.common.formatting import plural, shorten
from dscheck.consistency.level_result import Edge, Witness
from dscheck.consistency.operation_formatting import (
    abridge,
    find_spans,
    format_call,
    format_location,
    format_micro_operation,
    format_outcome,
    format_process,
    format_value,
)
from dscheck.histories.history import History, Operation

_MAX_CYCLE_STEPS: Final = 12
_LINE_CHARS: Final = 160
_MAX_MICRO_OPERATIONS: Final = 12
"""Up to this many micro-operations on the witness's keys are all shown."""
_MAX_ENTRIES: Final = 3
_PARENTHESES: Final = re.compile(r"\([^()]*\)")
"""Parenthesised text holds locations and durations, never values."""


class _Step(NamedTuple):
    """A micro-operation."""

    kind: str
    key: Any
    value: Any


@dataclass(frozen=True, slots=True)
class WitnessFormatter:
    history: History
    witness: Witness
    key: Any = None
    """The key of the anomaly, if it concerns a single key."""

    def format_line(self, row: int) -> str:
        process = format_process(self.history.values.value(int(self.history.process[row])))
        return f"{format_location(self.history, row):<12} {process:<12} {self.format_call(row, _LINE_CHARS)}"

    def format_call(self, row: int, max_chars: int, *, with_key: bool = True) -> str:
        operation = self.history.operation(row)
        full_text = format_call(operation if with_key else operation._replace(key=None))
        if len(full_text) <= max_chars:
            return full_text
        if operation.micro:
            return f"{'; '.join(self.format_micro_operations(row, max_chars, 0))}{format_outcome(operation)}"
        words = self._collect_words(row)
        if operation.function in ("range", "watch") and (text := self._abridge_entries(operation, words)):
            # The witness's own operations get more room than those that are shown only as context.
            return shorten(text, 2 * _LINE_CHARS if row in self.witness.operations else max_chars)
        return abridge(full_text, max_chars, find_spans(full_text, words))

    def _abridge_entries(self, operation: Operation, words: set[str]) -> str:
        """Format a store's `range` or `watch` with only the entries or events that the witness concerns.

        Returns "" if the result is not a list of maps with keys, or is empty.
        """
        name = "events" if operation.function == "watch" else "entries"
        result = operation.result if isinstance(operation.result, Mapping) else {name: operation.result}
        entries = result.get(name)
        if not isinstance(entries, list | tuple) or not entries:
            return ""
        if not all(isinstance(entry, Mapping) and "key" in entry for entry in entries):
            return ""
        on_key = [index for index, entry in enumerate(entries) if entry["key"] == self.key]
        cited = [index for index, entry in enumerate(entries) if str(entry.get("version")) in words]
        cited_on_key = [index for index in on_key if index in cited]
        shown = (cited_on_key or cited or on_key[:1] or [0])[:_MAX_ENTRIES]
        texts = [format_value(entries[index]) for index in shown]
        if others := len(entries) - len(shown):
            texts.append(f"and {plural(others, 'other')}")
        fields = [f"{field}: {format_value(value)}" for field, value in result.items() if field != name]
        fields.append(f"{name}: [{', '.join(texts)}]")
        call = format_call(operation._replace(result=None)).removesuffix(f" returned {format_value(None)}")
        return f"{call} returned {{{', '.join(fields)}}}"

    def format_micro_operations(self, row: int, max_chars: int, max_count: int) -> list[str]:
        """Format each micro-operation of a transaction in about `max_chars` characters.

        If there are more than `max_count`, return only the relevant ones and a count of the rest.
        """
        operation, words = self.history.operation(row), self._collect_words(row)
        shown = (
            operation.micro if len(operation.micro) <= max_count else self._select_relevant(operation, words)
        )
        texts = [
            abridge(text, max_chars, find_spans(text, words)) for text in map(format_micro_operation, shown)
        ]
        others = len(operation.micro) - len(shown)
        return [*texts, f"and {plural(others, 'other')}"] if others else texts

    def _select_relevant(self, operation: Operation, words: set[str]) -> Sequence[_Step]:
        """Return the micro-operations that are worth showing. `words` are those of the explanation."""
        witness_keys = [self.key, *(edge.key for edge in self._find_edges(operation.row))]
        # The key of an edge may be a pair of a set's key and an element.
        witness_keys += [key[0] for key in witness_keys if isinstance(key, tuple) and key]
        keys = {format_value(key) for key in witness_keys if key is not None}
        steps = [_Step(*step) for step in operation.micro]

        def is_mentioned(value: Any) -> bool:
            return _split_words(format_value(value)) <= words

        relevant = [step for step in steps if step.kind == "scan" or format_value(step.key) in keys]
        relevant = relevant or [step for step in steps if is_mentioned(step.key)]
        if len(relevant) > _MAX_MICRO_OPERATIONS:
            relevant = [step for step in relevant if step.kind in ("r", "scan") or is_mentioned(step.value)]
        return relevant or steps[:_MAX_MICRO_OPERATIONS]

    def _collect_words(self, row: int) -> set[str]:
        witness = self.witness
        texts = (witness.sentence, *witness.details, *(edge.sentence for edge in self._find_edges(row)))
        return _split_words(_PARENTHESES.sub("", " ".join(texts)))

    def _find_edges(self, row: int) -> list[Edge]:
        return [edge for edge in self.witness.edges if row in (edge.source, edge.target, edge.shown_by)]


def elide_middle[Item](numbered: Sequence[tuple[int, Item]]) -> list[tuple[int, Item | None]]:
    """Keep at most `_MAX_CYCLE_STEPS` items, replacing the middle with (number omitted, None)."""
    if len(numbered) <= _MAX_CYCLE_STEPS:
        return list(numbered)
    half = _MAX_CYCLE_STEPS // 2
    return [*numbered[:half], (len(numbered) - _MAX_CYCLE_STEPS + 1, None), *numbered[-half + 1 :]]


def _split_words(text: str) -> set[str]:
    return set(re.findall(r"\w+", text))
