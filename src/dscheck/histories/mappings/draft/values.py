"""Guess the argument and the result of each function, and the field that makes a write conditional."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from itertools import product
from typing import Final

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.commands import RESULT_MARKS
from dscheck.common.lexicon.errors import ERROR_TEXT
from dscheck.common.lexicon.headers import (
    AMOUNT_WORDS,
    BOOLEAN_RESULT_WORDS,
    EXPECTED_VALUE_WORDS,
    FIRST_OPERAND_WORDS,
    MEASURE_WORDS,
    ONLY_IF_ABSENT,
    VALUE_WORDS,
)
from dscheck.histories.formats.columns.status.meanings import is_timeout_error
from dscheck.histories.mappings.draft.guesses import Condition, Guesses, Source
from dscheck.histories.mappings.draft.outcomes import is_unsuccessful
from dscheck.histories.mappings.draft.sample import URL, Field, determines, split_list
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.functions import ArgumentKind, Function, ResultKind

Candidates = dict[Field, set[str]]
"""Some fields, each with its values."""

FLAG_KINDS: Final = (ResultKind.SUCCESS, ResultKind.BOOLEAN, ResultKind.CHANGED, ResultKind.TOKEN)
_FLAGS: Final = FLAG_CELLS.keys() - {"yes", "no"}
_NUMBER: Final = re.compile(r"-?[0-9.]+")
_SEVERAL: Final = 3
"""If this many values are both written and read, that is no coincidence."""
_NO_FIELD_SCORE: Final = 0.75
"""The score of choosing no field. One sign in favour of a field is worth 1, and so beats it."""
_LINK_WEIGHT: Final = 4
"""If reads return what was written, that counts as much as fitting names for both fields."""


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


def split_argument_lists(guesses: Guesses) -> None:
    """Make fields of the items of a list such as `[key, value]`, whose length depends on the function."""
    for field in guesses.list_free():
        if field.is_group or field.share_filled(guesses.calls) < 1:
            continue
        values = [parse_value(field.cells[row]) for row in guesses.calls]
        lengths = [str(len(value)) if isinstance(value, list | tuple) else "" for value in values]
        are_lists = set(lengths).isdisjoint(("", "0"))
        if are_lists and len(set(lengths)) > 1 and determines(guesses.functions, lengths):
            guesses.sample.fields.extend(split_list(field))


def guess_values(guesses: Guesses) -> None:
    """Find the fields of the values: what is read was mostly written before."""
    operations = _Operations(guesses)
    guesses.assign("key", lambda field: field.role == "key" and (field.share_filled(guesses.calls),))
    if guesses.has_only_existence:
        _guess_element(guesses)
    elif guesses.messages is None:
        _guess_arguments_and_results(operations)


def _guess_element(guesses: Guesses) -> None:
    """Take the last segment of the path as the element of a set."""
    segments = [one for one in guesses.list_free() if is_in_url(one, guesses)]
    paths = [one for one in segments if len(set(one.at(guesses.calls))) > 1]
    siblings = [one for one in segments if paths and one.path[:-1] == paths[0].path[:-1]]
    if siblings and siblings[-1].share_filled(guesses.calls) == 1:
        guesses.arguments = dict.fromkeys(guesses.meanings, siblings[-1])
    else:
        guesses.questions.append("Which field names the object? None was recognised.")
    outcome = guesses.roles.get("outcome")
    if outcome is None or not all(map(str.isdigit, outcome.at(guesses.returns))):
        guesses.unanswered.append("What shows whether HEAD found the object? No field has HTTP's status.")


def _guess_arguments_and_results(operations: _Operations) -> None:
    guesses = operations.guesses
    written, read = _find_value_fields(operations)
    is_counter = any(function.argument is ArgumentKind.AMOUNT for function in guesses.meanings.values())
    if read is None and written is not None and not written.share_filled(operations.reads) and not is_counter:
        named = next((field for field in guesses.list_free() if field.role == "result"), None)
        read = written if written.role != "argument" else named  # no read has found anything
    is_named = written and (written.role or written.words & (VALUE_WORDS | AMOUNT_WORDS))
    if written and read and not is_named and not is_counter:
        values = collect_values(written, operations.writes)
        repeated = set(values) & set(collect_values(read, operations.reads))
        is_evident = len(repeated) >= _SEVERAL or (repeated and len(set(values)) == len(values))
        question = f"Is {written.name} the value that is written, and {read.name} the one that is read?"
        guesses.add_question(question, is_evident=bool(is_evident))
    if is_counter and read:
        _check_count(operations, read)
    for name, function in guesses.meanings.items():
        if _returns_value(function) and read is not None:
            guesses.results[name] = read
        if _has_argument(function) and written is not None:
            guesses.arguments[name] = written
    for name, function in guesses.meanings.items():
        _guess_own_values(operations, name, function)


def _check_count(operations: _Operations, count: Field) -> None:
    """Ask if reads fill another field too, or this one never varies. No written value confirms a count."""
    guesses, reads = operations.guesses, operations.reads
    values = set(collect_values(count, reads))
    rivals = [
        field.name
        for field, others in _list_candidates(operations)[1].items()
        if not field.overlaps(count)
        and len(others) > len(values)
        and all(map(_NUMBER.fullmatch, others))
        and not any(field.at(row for row in reads if not count.texts[row]))
    ]
    is_amount = bool(count.words & AMOUNT_WORDS - {"value"})
    if (is_amount and rivals) or (len(values) == 1 and len(reads) >= _SEVERAL):
        other = f", or is it {rivals[0]}" if rivals else ""
        guesses.unanswered.append(f"Is {count.name} the count that a read returns{other}?")


def collect_values(field: Field, rows: Sequence[int]) -> list[str]:
    """Return the values in these records as text. A list counts as its items."""
    values = [parse_value(field.cells[row]) for row in rows if field.texts[row]]
    items = (item for value in values for item in (value if isinstance(value, list | tuple) else [value]))
    return [str(item).removesuffix(".0") for item in items]


def _is_determined(field: Field, other: Field, guesses: Guesses) -> bool:
    """Return whether the field varies, but only with another field that has far fewer values than calls."""
    texts, others = field.at(guesses.calls), other.at(guesses.calls)
    is_plain = not field.role and len(set(texts)) > 1
    return is_plain and determines(others, texts) and len(set(others)) <= len(texts) / 2


def _list_candidates(operations: _Operations) -> tuple[Candidates, Candidates]:
    """Return the fields that may hold the values that are written, and those that are read."""
    guesses, writes, reads = operations.guesses, operations.writes, operations.reads
    process = guesses.roles.get("process")
    fields = [
        field
        for field in guesses.list_free()
        if not _is_measure(field) and not (process and _is_determined(field, process, guesses))
    ]
    written = {one: set(collect_values(one, writes)) for one in fields if one.share_filled(writes) > 0.5}
    read = {one: set(collect_values(one, reads)) for one in fields if one.share_filled(reads)}
    outcome = guesses.roles.get("outcome")
    failed = [row for row in reads if outcome and is_unsuccessful(outcome.texts[row])]
    others = sorted({*guesses.returns} - {*reads})

    def is_operand(field: Field) -> bool:
        """Return whether even reads that returned nothing have texts that writes have, as with a key."""
        texts = {*field.at(failed)} & {*field.at(others)} - {"", "0"}
        return any(not ERROR_TEXT.search(text.lower()) for text in texts) and not field.is_reply

    return written, {
        field: values
        for field, values in read.items()
        if not is_in_url(field, guesses)
        and (field.role or not all(map(URL.match, values)))
        and not is_operand(field)
    }


def _find_value_fields(operations: _Operations) -> tuple[Field | None, Field | None]:
    """Return the field of the values that are written, and that of those that are read."""
    guesses, writes, reads = operations.guesses, operations.writes, operations.reads
    written, read = _list_candidates(operations)
    kinds = {function.argument for function in guesses.meanings.values()}
    if ArgumentKind.TRANSFER in kinds:  # the reads return balances by account
        return None, next((one for one in read if one.is_group and not one.share_filled(writes)), None)
    if ArgumentKind.AMOUNT in kinds:  # a counter's reads do not repeat its amounts
        written = {field: set() for field, values in written.items() if _may_be_amount(field, values)}
        read = {field: values for field, values in read.items() if any(map(_NUMBER.fullmatch, values))}

    def score(field: Field | None, role: str, others: Sequence[int]) -> float:
        """Score a field for a role by its name, and by being empty in the records of the other role."""
        if field is None:
            return _NO_FIELD_SCORE
        is_generated_id = not writes and field.words == {"id"}
        points = 0.0
        if field.role in (role, "value"):
            points += 2
        elif field.words & VALUE_WORDS or (role == "result" and field.is_reply) or is_generated_id:
            points += 1
        if others and not field.share_filled(others):
            points += 1
        if field.is_group:
            points -= 0.25
        return points - len(field.path) / 100  # the depth only breaks ties

    def link(argument: Field | None, result: Field | None) -> float:
        """Score from 0 to 1 how far each write has its own value, and each value read was written."""
        if argument is None or result is None or len(written[argument]) < 2:
            return 0
        variety: float = min(len(written[argument]) / len(writes), 1) ** 0.5
        return variety * len(read[result] & written[argument]) / max(len(read[result]), 1)

    def score_pair(argument: Field | None, result: Field | None) -> float:
        linked = _LINK_WEIGHT * link(argument, result)
        return linked + score(argument, "argument", reads) + score(result, "result", writes)

    pairs = list(product([None, *written], [None, *read]))
    argument, result = max(pairs, key=lambda pair: score_pair(*pair))
    rival, _ = max(pairs, key=lambda pair: link(*pair))
    if argument and rival and argument is result and _may_be_key(argument, rival, operations):
        guesses.unanswered.append(
            f"Is {argument.name} the value, or is it the key and {rival.name} the value?"
        )
    return argument, result


def _may_be_amount(field: Field, values: set[str]) -> bool:
    is_argument = field.words == {"arg"} and all(map(_NUMBER.fullmatch, values))
    return is_argument or (field.role != "call" and bool(field.role or field.words & AMOUNT_WORDS))


def _may_be_key(field: Field, rival: Field, operations: _Operations) -> bool:
    """Return whether the field is never empty, and its texts repeat in writes while the rival's do not."""
    writes = operations.writes
    repeats = len(set(field.at(writes))) < len(set(rival.at(writes))) == len(writes)
    return repeats and not field.overlaps(rival) and field.share_filled(operations.guesses.calls) == 1


def _guess_own_values(operations: _Operations, name: str, function: Function) -> None:
    """Find the fields that only one function has, such as the expected value of a cas."""
    guesses = operations.guesses
    calls = operations.select(guesses.calls, lambda other: other == function)
    shared = guesses.arguments.pop(name, None)
    shared = shared if isinstance(shared, Field) and shared.share_filled(calls) > 0.5 else None
    own = operations.list_own_fields(function, guesses.calls)
    flags = [field for field in own if {text.lower() for text in field.at(calls)} <= {*_FLAGS, ""}]
    operands = [
        field for field in own if field not in flags or field.words & (FIRST_OPERAND_WORDS | AMOUNT_WORDS)
    ]
    argument = _build_argument(function, shared, operands, calls)
    if isinstance(argument, tuple) and not argument[0].words & FIRST_OPERAND_WORDS:
        argument = _order_old_and_new(guesses, name, argument)
    if argument is not None:
        guesses.arguments[name] = argument
    elif function.needs_argument:
        guesses.unanswered.append(f"Which field is the argument of {name}? None was recognised.")
    if function.result in FLAG_KINDS or (function.needs_result and name not in guesses.results):
        _guess_flag(operations, name, function)
    if function.needs_result and name not in guesses.results:
        guesses.unanswered.append(f"Which field is the result of {name}? None was recognised.")


def _build_argument(
    function: Function, shared: Field | None, own: Sequence[Field], calls: Sequence[int]
) -> Source | None:
    """Return the source of a function's argument, from the usual field of values and its own fields."""
    is_compound = shared is not None and isinstance(parse_value(shared.cells[calls[0]]), list | tuple | dict)
    # the old value of a cas, and the source of a transfer, come first
    fields = sorted(
        dict.fromkeys([*own, *filter(None, [shared])]),
        key=lambda field: not field.words & FIRST_OPERAND_WORDS,
    )
    if function.argument is ArgumentKind.OLD_AND_NEW and not is_compound:
        return tuple(fields) if len(fields) == 2 else None
    if function.argument is ArgumentKind.TRANSFER and not is_compound:
        fields.sort(key=lambda field: bool(field.words & AMOUNT_WORDS))
        return dict(zip(("from", "to", "amount"), fields, strict=True)) if len(fields) == 3 else None
    named = [field for field in own if field.words & (VALUE_WORDS | AMOUNT_WORDS)]
    return shared or (named[0] if named and _has_argument(function) else None)


def _order_old_and_new(guesses: Guesses, name: str, pair: tuple[Field, ...]) -> tuple[Field, ...]:
    """Put the expected value of a cas first: it is the one that more often repeats that of a plain write."""
    written = {
        source.texts[call]
        for function, call, _ in guesses.iter_operations()
        if isinstance(source := guesses.arguments.get(function), Field)
    }
    calls = [call for function, call, _ in guesses.iter_operations() if function == name]
    repeats = {field: sum(text in written for text in field.at(calls)) for field in pair}
    old, new = sorted(pair, key=repeats.__getitem__, reverse=True)
    question = f"Is {old.name} the value that {name} expects, and {new.name} the new one?"
    is_named = new.role == "value" and not old.words & VALUE_WORDS and not repeats[new]
    guesses.add_question(question, is_evident=is_named or repeats[old] > 2 * repeats[new])
    return old, new


def _guess_flag(operations: _Operations, name: str, function: Function) -> None:
    """Find the result of a function that returns true or false."""
    guesses = operations.guesses
    returns = operations.select(guesses.returns, lambda other: other == function)
    shared = [field for field in guesses.results.values() if field is not guesses.arguments.get(name)]
    named = [
        field for field in guesses.list_free() if field.role == "result" or field.words & BOOLEAN_RESULT_WORDS
    ]
    argument = guesses.arguments.get(name)
    operands = argument if isinstance(argument, tuple) else ()
    own = operations.list_own_fields(function, guesses.returns)
    others = guesses.list_free() if function.result is ResultKind.BOOLEAN else []  # which it cannot lack
    for field in (*shared, *named, *own, *others):
        texts = {text.lower() for text in field.at(returns)} - {""}
        texts = {text for text in texts if not is_timeout_error(text)}
        if texts and texts <= _FLAGS and field not in operands:
            guesses.results[name] = field
            if field.role != "result":
                is_evident = field in (*shared, *named, *own) or bool(field.words & RESULT_MARKS)
                guesses.add_question(f"Is {field.name} the result of {name}?", is_evident=is_evident)
            return


def is_in_url(field: Field, guesses: Guesses) -> bool:
    """Return whether the field is a segment of a path."""
    parent = next((one for one in guesses.sample.fields if one.path == field.path[:-1]), None)
    return parent is not None and not field.words and bool(URL.match(parent.texts[guesses.calls[0]]))


_MOSTLY: Final = 0.75


def guess_condition(guesses: Guesses) -> None:
    """Find a field that only writes have, and that holds values of other writes or says "if absent"."""
    name = next((name for name, function in guesses.meanings.items() if function.overwrites), None)
    argument = guesses.arguments.get(name or "")
    if name is None or not isinstance(argument, Field) or "event" in guesses.roles or guesses.store:
        return
    writes = [row for row, other in zip(guesses.calls, guesses.functions, strict=True) if other == name]
    others = sorted({*guesses.calls} - {*writes})
    own = [one for one in guesses.list_free() if one.share_filled(writes) and not one.share_filled(others)]
    written = set(collect_values(argument, writes))
    for field in own:
        values = collect_values(field, writes)
        texts = {text.lower() for text in field.at(writes)} - {""}
        repeated = sum(value in written for value in values)
        if field.words & EXPECTED_VALUE_WORDS:
            is_expected = repeated > 0
        else:  # a flag of 0 and 1 may repeat written values by chance
            is_expected = repeated > _MOSTLY * len(values) and not texts <= _FLAGS
        is_echo = all(
            text in ("", new) for text, new in zip(field.at(writes), argument.at(writes), strict=True)
        )
        is_absent = (
            len(texts) == 1
            and texts.isdisjoint(("false", "0"))
            and re.search(ONLY_IF_ABSENT, f"{field.name} {texts}")
        )
        if (is_expected and not is_echo) or is_absent:
            conditional = [row for row in writes if field.texts[row]]
            flags = (one for one in own if one is not field and _is_flag(one, conditional))
            key = guesses.roles.get("key")
            keys = key.texts if key else [""] * guesses.sample.size
            entries = {(keys[row], value) for row in writes for value in collect_values(argument, [row])}
            expected = [(keys[row], value) for row in conditional for value in collect_values(field, [row])]
            is_confirmed = bool(is_absent) or sum(one in entries for one in expected) > _MOSTLY * len(
                expected
            )
            guesses.condition = Condition(name, field, not is_absent, next(flags, None), is_confirmed)
            meaning = "the key is absent" if is_absent else "it is the current value"
            question = f"Does a {name} with {field.name} take effect only if {meaning}?"
            guesses.add_question(question, is_evident=is_confirmed)
            if guesses.condition.result is None and guesses.roles.keys().isdisjoint(("outcome", "error")):
                guesses.unanswered.append(
                    f"What shows that such a {name} was refused? Its result is then False."
                )
            return


def _is_flag(field: Field, rows: list[int]) -> bool:
    return field.share_filled(rows) > 0.5 and {text.lower() for text in field.at(rows)} <= {*_FLAGS, ""}
