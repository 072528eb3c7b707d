"""Formatting of operations, transactions and values for messages and diagrams.

>>> format_value(("a", "1", 1, None))
'[a "1" 1 nil]'
>>> abridge("a b c d e f g h i j k l m n o p q r s t u v w x y z", 12)
'a b c … y z'
"""

import json
import re
from collections import defaultdict
from collections.abc import Container, Iterable
from decimal import Decimal, InvalidOperation
from fractions import Fraction
from itertools import islice, zip_longest
from typing import Any, Final

import numpy as np

from dscheck.common.formatting import plural, shorten
from dscheck.common.option_names import current_formatter, format_keyword, format_option
from dscheck.consistency.definitions.auxiliary_functions import select_settlements
from dscheck.histories.history import History, Operation
from dscheck.specifications.equality import same
from dscheck.specifications.meanings import list_names

_CONTEXT_CHARS: Final = 8
_COMMON_WORD_COUNT: Final = 5
"""A word that occurs this often is too common to highlight."""
_CHUNK: Final = re.compile(r"\S{1,40}\s*")
"""A word, or a part of a very long one."""
_MAX_CITATION_CHARS: Final = 100
_MAX_NAME_CHARS: Final = 40
_VOID_FUNCTIONS: Final = list_names(
    lambda function: not (function.needs_argument or function.needs_result), synonyms=False
)
_MAX_COMPARED_VALUES: Final = 10_000
"""A sample is enough: a client that records one value as a string records all of them that way."""
_BINARY_FORMATS: Final = ("dbcop", "cobra")
"""Formats that have records instead of lines."""


def format_size(history: History) -> str:
    """Format the number of operations or transactions."""
    return plural(len(history), "operation" if history.micro is None else "transaction")


def format_location(history: History, row: int) -> str:
    """Return `line 12`, `line 12 of a.csv`, `record 12`, `index 11`, or `the beginning` (initial value)."""
    # Lines count from 1. A negative row, or the line 0, stands for the initial state.
    if row < 0 or not history.line[row]:
        return "the beginning"
    unit = "record" if history.format in _BINARY_FORMATS else "line"
    file, line = history.locate(row)
    place = f"{unit} {line:,}" if history.index is None else f"index {history.index[row]:,}"
    return f"{place} of {file}" if history.files else place


def format_dependency(history: History, earlier: int, later: int, reason: str) -> str:
    return f"{format_location(history, earlier)} before {format_location(history, later)}: {reason}"


def format_transaction(history: History, row: int) -> str:
    return (
        f"{format_process(history.values.value(int(history.process[row])))} ({format_location(history, row)})"
    )


def cite(history: History, row: int, expected: str = "") -> str:
    """Format an operation for use in a sentence: process 3's `read -> 3` (line 12).

    A long one is abridged to its start, its end, and the place where its result differs from `expected`.
    """
    operation = history.operation(row)
    text, result = format_call(operation, result_marker="->"), format_value(operation.result)
    # The difference is found within `result`, so shift its span to where the result is in `text`.
    begin = max(text.rfind(result), 0)
    first, last = find_first_difference(result, expected) if expected else (0, 0)
    short = abridge(text, _MAX_CITATION_CHARS, [(begin + first, begin + last)])
    return f"{format_process(operation.process)}'s `{short}` ({format_location(history, row)})"


def format_process(process: object) -> str:
    name = shorten(str(process), _MAX_NAME_CHARS)
    return f"process {name}" if name.isdigit() else name


def format_call(operation: Operation, result_marker: str = "returned") -> str:
    if operation.micro:
        return f"{'; '.join(map(format_micro_operation, operation.micro))}{format_outcome(operation)}"
    key = "" if operation.key is None else f" on key {format_value(operation.key)}"
    argument = "" if operation.argument is None else f" {format_value(operation.argument)}"
    if operation.outcome != "ok":
        return f"{operation.function}{argument}{key}{format_outcome(operation)}"
    # `write 3` has no result to show, but `read returned nil` has. So a nil result is omitted if the call has
    # an argument, or if its function needs no result.
    is_void = operation.result is None and (
        operation.argument is not None
        or operation.function in _VOID_FUNCTIONS
        or bool(select_settlements([operation.function]))
    )
    result = "" if is_void else f" {result_marker} {format_value(operation.result)}"
    return f"{operation.function}{argument}{key}{result}"


def format_outcome(operation: Operation) -> str:
    return {"ok": "", "fail": " (failed)"}.get(operation.outcome, " (outcome unknown)")


def format_micro_operation(operation: tuple[str, Any, Any]) -> str:
    kind, key, value = operation
    if kind in ("r", "scan"):
        return f"{kind}({format_value(key)}) = {format_value(value)}"
    return f"{kind}({format_value(key)}, {format_value(value)})"


_LOOKS_LIKE_LITERAL: Final = re.compile(
    r"[+-]?([0-9]++\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?|nil|null|None|[Tt]rue|[Ff]alse"
)
"""Strings that look like numbers, nil or booleans."""


def format_value(value: object) -> str:
    """Format a value: `nil`, `x`, `[1 2]`, `{x: 1}`. A string that looks like another literal is quoted."""
    match value:
        case None:
            return "nil"
        case str() if _LOOKS_LIKE_LITERAL.fullmatch(value):
            return f'"{value}"'
        case str():
            return value if value and value.isprintable() and not value.isspace() else repr(value)
        case tuple():
            return f"[{' '.join(map(format_value, value))}]"
        case frozenset():
            return f"#{{{' '.join(sorted(map(format_value, value)))}}}"
        case dict():
            entries = (f"{format_value(key)}: {format_value(item)}" for key, item in value.items())
            return f"{{{', '.join(entries)}}}"
        case Decimal() | Fraction():
            return str(value)
        case _:
            return repr(value)


Span = tuple[int, int]
"""The start and end offsets of a substring."""


def abridge(text: str, max_chars: int, near: Iterable[Span] = ()) -> str:
    """Shorten a text to about `max_chars`, keeping its start, its end and the spans in `near`.

    The text is cut between words, and each gap is marked with `…`.
    """
    if len(text) <= max_chars:
        return text
    kept_spans = [(0, max_chars // 2), (len(text) - max_chars // 4, len(text))]
    kept_spans += [(first - _CONTEXT_CHARS, last + _CONTEXT_CHARS) for first, last in near]
    shortened, end = "", 0
    for first, last in (chunk.span() for chunk in _CHUNK.finditer(text)):
        if any(begin < last and first < until for begin, until in kept_spans):
            shortened += text[first:last] if first == end else f"… {text[first:last]}"
            end = last
    return shortened


def find_spans(text: str, words: Container[str]) -> list[Span]:
    """Return the spans of these words in a text, except for words that are too common in it."""
    spans: dict[str, list[Span]] = defaultdict(list)
    for word in re.finditer(r"\w+", text):
        if word[0] in words:
            spans[word[0]].append(word.span())
    return [
        span for word_spans in spans.values() if len(word_spans) < _COMMON_WORD_COUNT for span in word_spans
    ]


def find_first_difference(text: str, other: str) -> Span:
    for word, other_word in zip_longest(re.finditer(r"\w+", text), re.finditer(r"\w+", other)):
        if word is None or other_word is None or word[0] != other_word[0]:
            return word.span() if word else (len(text), len(text))
    return (0, 0)


def explain_look_alike(history: History, value: Any) -> str:
    """Return a clause that names a written value which looks like `value`, but differs; else "".

    For example, the string "1" was written, and the number 1 was read.
    """
    appearance = _normalise(value)
    if appearance is None:
        return ""
    written = history.argument if history.micro is None else history.micro.value
    for code in islice(np.unique(written).tolist(), _MAX_COMPARED_VALUES):
        other = history.values.value(code)
        if _normalise(other) == appearance and not same(other, value):
            location_note = ""
            if history.micro is None:
                location_note = f" ({format_location(history, int(np.argmax(history.argument == code)))})"
            return (
                f"{_format_with_type(other)} was written{location_note}, not {_format_with_type(value)}: "
                "record both with the same type"
            )
    return ""


def _normalise(value: Any) -> Decimal | str | None:
    """Return a scalar without its quotes, as a number or a lower-case word; None for other values."""
    if not isinstance(value, str | int | float | Decimal):
        return None
    text = str(value).strip().strip("\"'")
    try:
        number = Decimal(text)
    except InvalidOperation:
        return text.lower()
    return text.lower() if number.is_nan() else number  # comparing a signalling NaN raises an error


def _format_with_type(value: Any) -> str:
    if isinstance(value, str):
        return f"the string {format_value(value)}"
    if isinstance(value, bool):
        return f"the boolean {format_value(value)}"
    return f"the number {format_value(value)}"


def format_initial_option(datatype: str, value: Any) -> str:
    """Format the option that declares an initial value: `initial='bob'`, or the flag with the value as JSON.

    Only integers and strings are sure to be the same in JSON, and the string "unknown" has a meaning of its
    own in this option. Any other value is given as an option of the data type.
    """
    if type(value) not in (int, str) or value == "unknown":
        return format_option("model", f"{datatype}:initial={value!r}")
    if current_formatter() is format_keyword:
        return f"initial={value!r}"
    return format_option("initial", json.dumps(value, ensure_ascii=False))


def format_never_written(history: History) -> str:
    """Return the words for a value that a key never had, although another key may have had it."""
    return "never written to this key" if history.has_keys else "never written"
