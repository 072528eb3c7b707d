"""Guess the argument and the result of each function, and the key."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from itertools import product
from typing import Any, Final

from dscheck.histories.formats.columns.mapping import MEASURE_WORDS
from dscheck.histories.formats.columns.statuses import split_words
from dscheck.histories.mappings.draft.guesses import Guesses, Source
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.functions import ArgumentKind, Function, ResultKind

_VALUE_WORDS: Final = split_words("value val body payload data item element member amount delta new")
_KEY_WORDS: Final = split_words("key queue topic lock resource counter object register partition doc pk")
_FIRST_WORDS: Final = {"old", "expected", "expect", "from", "src", "source", "prev", "compare"}
_AMOUNT_WORDS: Final = {"amount", "amt", "delta", "by", "value", "n"}
_REPLY_WORDS: Final = split_words("reply found acquired granted swapped applied")
_FLAG_KINDS: Final = (ResultKind.SUCCESS, ResultKind.BOOLEAN, ResultKind.CHANGED, ResultKind.TOKEN)
FLAGS: Final = {"true", "false", "t", "f", "0", "1"}
_URL: Final = re.compile(r"/|\w++://")
_SEVERAL: Final = 3
_MIN_SCORE: Final = 1.5


class _Operations:
    """The records of the sample's operations, by what their functions take and return."""

    def __init__(self, guesses: Guesses) -> None:
        self.guesses = guesses
        self.meanings = [guesses.meanings.get(name) for name in guesses.functions]
        self.writes = self.select(guesses.calls, _has_argument)
        self.reads = self.select(guesses.returns, _returns_value)

    def select(self, rows: Sequence[int], condition: Callable[[Function], bool]) -> list[int]:
        return [row for row, one in zip(rows, self.meanings, strict=True) if one and condition(one)]

    def list_own_fields(self, function: Function, rows: Sequence[int]) -> list[Field]:
        """Return the free fields that are filled for this function, and for no other."""
        own = self.select(rows, lambda other: other == function)
        others = self.select(rows, lambda other: other != function)
        return [
            field
            for field in self.guesses.list_free()
            if field.share_filled(own) > 0.5
            and others
            and not field.share_filled(others)
            and not field.is_group
            and not _is_measure(field)
        ]


def _is_measure(field: Field) -> bool:
    return bool(field.words & MEASURE_WORDS) or "ttl" in field.words


def _returns_value(function: Function) -> bool:
    return function.needs_result and function.result is not ResultKind.BOOLEAN


def _has_argument(function: Function) -> bool:
    return function.needs_argument or function.argument is ArgumentKind.AMOUNT


def guess_values(guesses: Guesses) -> None:
    """Find the fields of the values: what is read was mostly written before."""
    operations = _Operations(guesses)
    guesses.assign("key", lambda field: field.role == "key" and (field.share_filled(guesses.calls),))
    written, read = _find_value_fields(operations)
    if read is None and written is not None and not written.share_filled(operations.reads):
        read = written if written.role != "argument" else None  # no read has found anything
    if (
        written is not None
        and read is not None
        and not (written.role or written.words & (_VALUE_WORDS | _AMOUNT_WORDS))
    ):
        values = collect_values(written, operations.writes)
        repeated = set(values) & set(collect_values(read, operations.reads))
        is_evident = len(repeated) >= _SEVERAL or (repeated and len(set(values)) == len(values))
        questions = guesses.questions if is_evident else guesses.unanswered
        questions.append(
            f"Is {written.name} the value that is written, and {read.name} the one that is read?"
        )
    for name, function in guesses.meanings.items():
        if _returns_value(function) and read is not None:
            guesses.results[name] = read
        if _has_argument(function) and written is not None:
            guesses.arguments[name] = written
    for name, function in guesses.meanings.items():
        _guess_own_values(operations, name, function)
    if "key" not in guesses.roles and (key := guesses.assign("key", lambda one: _score_key(one, operations))):
        guesses.questions.append(f"Is {key.name} the key, which names the object of an operation?")


def collect_values(field: Field, rows: Sequence[int]) -> list[str]:
    """Return the values in these records as text. A list counts as its items."""
    values = [parse_value(field.cells[row]) for row in rows if field.texts[row]]
    items = (item for value in values for item in (value if isinstance(value, list | tuple) else [value]))
    return [str(item).removesuffix(".0") for item in items]


def _is_determined(field: Field, other: Field, guesses: Guesses) -> bool:
    """Return whether the field varies, but only with another field that has far fewer values than calls."""
    texts, others = field.at(guesses.calls), other.at(guesses.calls)
    count = len(set(others))
    is_plain = not field.role and len(set(texts)) > 1
    return is_plain and len(set(zip(texts, others, strict=True))) == count <= len(texts) / 2


def _find_value_fields(operations: _Operations) -> tuple[Field | None, Field | None]:
    """Return the field of the values that are written, and that of those that are read."""
    writes, reads = operations.writes, operations.reads
    fields = [field for field in operations.guesses.list_free() if not _is_measure(field)]
    process = operations.guesses.roles.get("process")
    fields = [
        field for field in fields if not (process and _is_determined(field, process, operations.guesses))
    ]
    written = {one: set(collect_values(one, writes)) for one in fields if one.share_filled(writes) > 0.5}
    read = {one: set(collect_values(one, reads)) for one in fields if one.share_filled(reads)}
    read = {field: values for field, values in read.items() if not _is_in_url(field, operations.guesses)}
    read = {field: values for field, values in read.items() if not all(map(_URL.match, values)) or field.role}
    kinds = {function.argument for function in operations.guesses.meanings.values()}
    if ArgumentKind.TRANSFER in kinds:  # the reads return balances by account
        return None, next(
            (field for field in read if field.is_group and not field.share_filled(writes)), None
        )
    if ArgumentKind.AMOUNT in kinds:  # a counter's reads do not repeat its amounts
        written = {field: set() for field in written if field.role or field.words & _AMOUNT_WORDS}
        written = {field: none for field, none in written.items() if field.role != "call"}

    def score(field: Field | None, role: str, others: Sequence[int]) -> float:
        if field is None:
            return _MIN_SCORE / 2
        name = 2 if field.role in (role, "value") else 1 if field.words & _VALUE_WORDS else 0
        name = name or (not writes and field.words == {"id"})
        is_selective = bool(others) and not field.share_filled(others)
        return name + is_selective - field.is_group / 4 - len(field.path) / 100

    def score_pair(pair: tuple[Field | None, Field | None]) -> float:
        argument, result = pair
        link = 0.0
        if argument is not None and result is not None and len(written[argument]) > 1:
            variety = min(len(written[argument]) / len(writes), 1) ** 0.5
            link = 4 * variety * len(read[result] & written[argument]) / max(len(read[result]), 1)
        return link + score(argument, "argument", reads) + score(result, "result", writes)

    return max(product([None, *written], [None, *read]), key=score_pair)


def _guess_own_values(operations: _Operations, name: str, function: Function) -> None:
    """Find the fields that only one function has, such as the expected value of a cas."""
    guesses = operations.guesses
    calls = operations.select(guesses.calls, lambda other: other == function)
    shared = guesses.arguments.pop(name, None)
    shared = shared if isinstance(shared, Field) and shared.share_filled(calls) > 0.5 else None
    own = operations.list_own_fields(function, guesses.calls)
    flags = [field for field in own if {text.lower() for text in field.at(calls)} <= {*FLAGS, ""}]
    operands = [field for field in own if field not in flags or field.words & (_FIRST_WORDS | _AMOUNT_WORDS)]
    argument = _build_argument(function, shared, operands, calls)
    if argument is not None:
        guesses.arguments[name] = argument
    elif function.needs_argument:
        guesses.questions.append(f"Which field is the argument of {name}? None was recognised.")
    if function.result in _FLAG_KINDS or (function.needs_result and name not in guesses.results):
        _guess_flag(operations, name, function)
    if function.needs_result and name not in guesses.results:
        guesses.questions.append(f"Which field is the result of {name}? None was recognised.")


def _build_argument(
    function: Function, shared: Field | None, own: Sequence[Field], calls: Sequence[int]
) -> Source | None:
    """Return the source of a function's argument, from the usual field of values and its own fields."""
    is_compound = shared is not None and isinstance(parse_value(shared.cells[calls[0]]), list | tuple | dict)
    fields = sorted(
        dict.fromkeys([*own, *filter(None, [shared])]), key=lambda field: not field.words & _FIRST_WORDS
    )
    if function.argument is ArgumentKind.OLD_AND_NEW and not is_compound:
        return tuple(fields) if len(fields) == 2 else None
    if function.argument is ArgumentKind.TRANSFER and not is_compound:
        fields.sort(key=lambda field: bool(field.words & _AMOUNT_WORDS))
        return dict(zip(("from", "to", "amount"), fields, strict=True)) if len(fields) == 3 else None
    named = [field for field in own if field.words & (_VALUE_WORDS | _AMOUNT_WORDS)]
    return shared or (named[0] if named and _has_argument(function) else None)


def _guess_flag(operations: _Operations, name: str, function: Function) -> None:
    """Find the result of a function that returns true or false."""
    guesses = operations.guesses
    returns = operations.select(guesses.returns, lambda other: other == function)
    shared = [field for field in guesses.results.values() if field is not guesses.arguments.get(name)]
    named = [field for field in guesses.list_free() if field.role == "result" or field.words & _REPLY_WORDS]
    for field in (*shared, *named, *operations.list_own_fields(function, guesses.returns)):
        texts = {text.lower() for text in field.at(returns)} - {""}
        if (
            texts
            and texts <= FLAGS
            and not any(field is one for one in _list_parts(guesses.arguments.get(name)))
        ):
            guesses.results[name] = field
            if field.role != "result":
                guesses.questions.append(f"Is {field.name} the result of {name}?")
            return


def _list_parts(source: Source | None) -> Sequence[Field]:
    return source if isinstance(source, tuple) else ()


def _is_in_url(field: Field, guesses: Guesses) -> bool:
    """Return whether the field is a segment of a path."""
    parent = next((one for one in guesses.sample.fields if one.path == field.path[:-1]), None)
    return parent is not None and not field.words and bool(_URL.match(parent.texts[guesses.calls[0]]))


def _score_key(field: Field, operations: _Operations) -> tuple[Any, ...]:
    """Prefer a field that a read shares with the write of its value, and then a fitting name or a URL."""
    guesses = operations.guesses
    texts = field.at(guesses.calls)
    if field.share_filled(guesses.calls) < 0.8 or not 1 < len(set(texts)) < len(texts):
        return ()
    written, read = set(), []
    for name, call, end, text in zip(guesses.functions, guesses.calls, guesses.returns, texts, strict=True):
        if isinstance(argument := guesses.arguments.get(name), Field):
            written |= {(value, text) for value in collect_values(argument, [call])}
        if name in guesses.results:
            read += [(value, text) for value in collect_values(guesses.results[name], [end])]
    values = {value for value, _ in written}
    shared = [pair in written for pair in read if pair[0] in values]
    keys_read = {key for value, key in read if value in values}
    is_function = len(set(zip(guesses.functions, texts, strict=True))) == len(set(texts))
    is_linked = len(keys_read) > 1 and sum(shared) >= 0.95 * len(shared) and len(values) > len(set(texts))
    is_named = bool(field.words & _KEY_WORDS) or _is_in_url(field, guesses)
    if is_function or field.is_group or not (is_linked or is_named):
        return ()
    return is_linked, is_named, len(set(texts))
