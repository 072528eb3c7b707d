"""Guess which fields of a log hold the argument and the result of each function.

    op   key  sent  got  node
    put  x    17         3
    put  x    42         3
    get  x          42   3

What is read was mostly written before. `got` repeats a value of `sent`, which differs in each write, and each
of the two is empty for the other function. So they are the argument and the result, whereas `node` is not.

`guess_values` first chooses the pair of fields that most functions share, and then looks for those that only
one function has, such as the expected value of a `cas`.

Here a write is any operation with an argument, and a read any that returns a value other than true or false.
"""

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
    FIRST_OPERAND_WORDS,
    MEASURE_WORDS,
    VALUE_WORDS,
)
from dscheck.histories.mappings.draft.function_names import is_settling
from dscheck.histories.mappings.draft.guesses import Guesses, Source
from dscheck.histories.mappings.draft.outcomes import is_unsuccessful
from dscheck.histories.mappings.draft.sample import URL, Field, determines, split_list
from dscheck.histories.mappings.fields import parse_value
from dscheck.histories.tables.statuses import is_timeout_error
from dscheck.specifications.functions import ArgumentKind, Function, ResultKind

Candidates = dict[Field, set[str]]

FLAG_KINDS: Final = (ResultKind.SUCCESS, ResultKind.BOOLEAN, ResultKind.CHANGED, ResultKind.TOKEN)
FLAG_TEXTS: Final = FLAG_CELLS.keys() - {"yes", "no"}
_NUMBER: Final = re.compile(r"-?[0-9.]+")
_SEVERAL: Final = 3
"""If this many values are both written and read, that is no coincidence."""
_NO_FIELD_SCORE: Final = 0.75
"""The score of choosing no field. One sign in favour of a field is worth 1, and so beats it."""
_LINK_WEIGHT: Final = 4
"""The weight of `link`. If reads return what was written, that counts as much as fitting names for both
fields, which are worth 2 each.
"""


class _Operations:
    """The records of the sample's operations, by what their functions take and return."""

    def __init__(self, guesses: Guesses) -> None:
        self.guesses = guesses
        self.meanings = [guesses.meanings.get(name) for name in guesses.functions]
        self.writes = self.select(guesses.call_rows, _has_argument)
        self.reads = self.select(guesses.return_rows, _returns_value)

    def select(self, rows: Sequence[int], condition: Callable[[Function], bool]) -> list[int]:
        return [
            row for row, function in zip(rows, self.meanings, strict=True) if function and condition(function)
        ]

    def list_own_fields(self, function: Function, rows: Sequence[int]) -> list[Field]:
        own = self.select(rows, lambda other: other == function)
        others = self.select(rows, lambda other: other != function)
        return [
            field
            for field in self.guesses.list_unassigned()
            if field.share_filled(own) > 0.5
            and others
            and not field.share_filled(others)
            and not field.is_group
            and not _is_measure(field)
        ]


def _is_measure(field: Field) -> bool:
    return bool(field.name_words & MEASURE_WORDS) or "ttl" in field.name_words


def _returns_value(function: Function) -> bool:
    return function.needs_result and function.result is not ResultKind.BOOLEAN


def _has_argument(function: Function) -> bool:
    return function.needs_argument or function.argument is ArgumentKind.AMOUNT


def split_argument_lists(guesses: Guesses) -> None:
    """Make fields of the items of a list such as `[key, value]`, whose length depends on the function.

    If `get` has `["x"]` and `put` has `["x", 5]`, the list holds the call's parameters, and is not one value.
    """
    for field in guesses.list_unassigned():
        if field.is_group or field.share_filled(guesses.call_rows) < 1:
            continue
        values = [parse_value(field.cells[row]) for row in guesses.call_rows]
        lengths = [str(len(value)) if isinstance(value, list | tuple) else "" for value in values]
        are_lists = set(lengths).isdisjoint(("", "0"))
        if are_lists and len(set(lengths)) > 1 and determines(guesses.functions, lengths):
            guesses.sample.fields.extend(split_list(field))


def guess_values(guesses: Guesses) -> None:
    """Find the fields of the arguments and the results, after setting aside one that is named as the key."""
    operations = _Operations(guesses)
    # The score is false for any other field. Of several such fields, the one that is filled most wins.
    guesses.assign("key", lambda field: field.role == "key" and (field.share_filled(guesses.call_rows),))
    if guesses.has_only_existence:
        _guess_element(guesses)
    elif guesses.messages is None:  # otherwise the values are in the lists of messages that `poll` returns
        _guess_arguments_and_results(operations)


def _guess_element(guesses: Guesses) -> None:
    """In a log of HTTP without GET, which is checked as a set, take the URL's last segment as the element.

    With PUT, DELETE and HEAD, the log shows only which objects exist. The last segment is taken from the
    first URL field in which some segment varies. The status code must show whether HEAD found the object.
    """
    segments = [field for field in guesses.list_unassigned() if is_in_url(field, guesses)]
    varying = [field for field in segments if len(set(field.texts_at(guesses.call_rows))) > 1]
    siblings = [field for field in segments if varying and field.path[:-1] == varying[0].path[:-1]]
    if siblings and siblings[-1].share_filled(guesses.call_rows) == 1:
        guesses.arguments = dict.fromkeys(guesses.meanings, siblings[-1])
    else:
        guesses.questions.append("Which field names the object? None was recognised.")
    outcome = guesses.roles.get("outcome")
    if outcome is None or not all(map(str.isdigit, outcome.texts_at(guesses.return_rows))):
        guesses.unanswered.append("What shows whether HEAD found the object? No field has HTTP's status.")


def _guess_arguments_and_results(operations: _Operations) -> None:
    guesses = operations.guesses
    written, read = _find_value_fields(operations)
    is_counter = any(function.argument is ArgumentKind.AMOUNT for function in guesses.meanings.values())
    if read is None and written is not None and not written.share_filled(operations.reads) and not is_counter:
        # No read has found anything, so the data cannot show the field of results. Assume that reads would
        # use the same field as writes. If that field is named as the argument, take one that is named as the
        # result instead.
        named = next((field for field in guesses.list_unassigned() if field.role == "result"), None)
        read = written if written.role != "argument" else named
    is_named = written and (written.role or written.name_words & (VALUE_WORDS | AMOUNT_WORDS))
    if written and read and not is_named and not is_counter:
        # The name does not support the choice, so the data must: reads return several of the written values,
        # or at least one while no two writes have the same value.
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
    # An ack names its message in the field of the elements, if at all.
    for name, call, _ in guesses.iter_operations():
        fields = (field for field in (written, read) if field is not None and field.texts[call])
        if is_settling(name) and (field := next(fields, None)):
            guesses.arguments.setdefault(name, field)


def _check_count(operations: _Operations, count: Field) -> None:
    """Add a question if `count` may not be the field that has the result of a counter's reads.

    Unlike a register's value, a count repeats no argument, so nothing else confirms the choice. There are two
    reasons for doubt. One is that the field never varies. The other is that it is named like an amount, such
    as `delta`, and has a *rival*: a numeric field that varies more, and that is filled in no read in which
    `count` is empty.
    """
    guesses, reads = operations.guesses, operations.reads
    values = set(collect_values(count, reads))
    rivals = [
        field.name
        for field, others in _list_candidates(operations)[1].items()
        if not field.overlaps(count)
        and len(others) > len(values)
        and all(map(_NUMBER.fullmatch, others))
        and not any(field.texts_at(row for row in reads if not count.texts[row]))
    ]
    is_amount = bool(count.name_words & AMOUNT_WORDS - {"value"})
    if (is_amount and rivals) or (len(values) == 1 and len(reads) >= _SEVERAL):
        other = f", or is it {rivals[0]}" if rivals else ""
        guesses.unanswered.append(f"Is {count.name} the count that a read returns{other}?")


def collect_values(field: Field, rows: Sequence[int]) -> list[str]:
    """Return the values in these records as text. A list counts as its items."""
    values = [parse_value(field.cells[row]) for row in rows if field.texts[row]]
    items = (item for value in values for item in (value if isinstance(value, list | tuple) else [value]))
    return [str(item).removesuffix(".0") for item in items]


def _is_determined(field: Field, other: Field, guesses: Guesses) -> bool:
    """Return whether the field varies, but only with `other`, as a client's address does with the client.

    `other` must have at most half as many values as there are calls, since a field that differs in each call
    would determine every field. A field whose name suggests a role does not count.
    """
    texts, others = field.texts_at(guesses.call_rows), other.texts_at(guesses.call_rows)
    is_plain = not field.role and len(set(texts)) > 1
    return is_plain and determines(others, texts) and len(set(others)) <= len(texts) / 2


def _list_candidates(operations: _Operations) -> tuple[Candidates, Candidates]:
    """Return the fields that may hold the values that are written, and those that are read.

    A field of written values must be filled in most writes. A field of read values need only be filled in
    some read, because the other reads may have found nothing.
    """
    guesses, writes, reads = operations.guesses, operations.writes, operations.reads
    process = guesses.roles.get("process")
    fields = [
        field
        for field in guesses.list_unassigned()
        if not _is_measure(field) and not (process and _is_determined(field, process, guesses))
    ]
    written = {
        candidate: set(collect_values(candidate, writes))
        for candidate in fields
        if candidate.share_filled(writes) > 0.5
    }
    read = {
        candidate: set(collect_values(candidate, reads))
        for candidate in fields
        if candidate.share_filled(reads)
    }
    outcome = guesses.roles.get("outcome")
    failed = [row for row in reads if outcome and is_unsuccessful(outcome.texts[row])]
    others = sorted({*guesses.return_rows} - {*reads})

    def is_operand(field: Field) -> bool:
        """Return whether the field seems to belong to the request, as a key does, and so is no result.

        An unsuccessful read has no result. So a field is an operand if such a read has a text in it that
        other functions have too. Empty cells, 0 and error messages do not count, and neither does a field
        that is marked as a reply, as by `->`.
        """
        texts = {*field.texts_at(failed)} & {*field.texts_at(others)} - {"", "0"}
        return any(not ERROR_TEXT.search(text.lower()) for text in texts) and not field.is_reply

    return written, {
        field: values
        for field, values in read.items()
        if not is_in_url(field, guesses)
        and (field.role or not all(map(URL.match, values)))
        and not is_operand(field)
    }


def _find_value_fields(operations: _Operations) -> tuple[Field | None, Field | None]:
    """Return the field of the values that are written, and that of those that are read.

    Each pair of candidates gets a score, and None stands for no field. For the example at the top:

        argument  result   4 * link   score of the argument   score of the result   sum
        sent      got      4          1 (empty in reads)      1 (empty in writes)   6
        node      node     0          0                       0                     0
        None      None     0          0.75                    0.75                  1.5

    `node` has no link, although the read repeats its value, because all writes have the same value.
    """
    guesses, writes, reads = operations.guesses, operations.writes, operations.reads
    written, read = _list_candidates(operations)
    kinds = {function.argument for function in guesses.meanings.values()}
    if ArgumentKind.TRANSFER in kinds:  # the reads return balances by account
        return None, next(
            (candidate for candidate in read if candidate.is_group and not candidate.share_filled(writes)),
            None,
        )
    if ArgumentKind.AMOUNT in kinds:  # a counter's reads do not repeat its amounts
        written = {field: set() for field, values in written.items() if _may_be_amount(field, values)}
        read = {field: values for field, values in read.items() if any(map(_NUMBER.fullmatch, values))}

    def score(field: Field | None, role: str, others: Sequence[int]) -> float:
        if field is None:
            return _NO_FIELD_SCORE
        # If no function takes an argument, the log may be that of a generator of unique ids.
        is_generated_id = not writes and field.name_words == {"id"}
        points = 0.0
        if field.role in (role, "value"):
            points += 2
        elif field.name_words & VALUE_WORDS or (role == "result" and field.is_reply) or is_generated_id:
            points += 1
        if others and not field.share_filled(others):
            points += 1
        if field.is_group:  # a part of it is preferred
            points -= 0.25
        return points - len(field.path) / 100  # the depth only decides between equal scores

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
    # The rival is the best argument by the data alone, without names. A key also appears in both writes and
    # reads. So if one field was chosen for both, and the rival looks more like a value, the chosen field may
    # be the key.
    rival, _ = max(pairs, key=lambda pair: link(*pair))
    if argument and rival and argument is result and _may_be_key(argument, rival, operations):
        guesses.unanswered.append(
            f"Is {argument.name} the value, or is it the key and {rival.name} the value?"
        )
    return argument, result


def _may_be_amount(field: Field, values: set[str]) -> bool:
    """Return whether the name fits the amount of an increment. A field called `arg` must also be numeric.

    Any name that suggests a role fits, except the role "call", which is the id of a call.
    """
    is_argument = field.name_words == {"arg"} and all(map(_NUMBER.fullmatch, values))
    return is_argument or (field.role != "call" and bool(field.role or field.name_words & AMOUNT_WORDS))


def _may_be_key(field: Field, rival: Field, operations: _Operations) -> bool:
    writes = operations.writes
    repeats = len(set(field.texts_at(writes))) < len(set(rival.texts_at(writes))) == len(writes)
    return repeats and not field.overlaps(rival) and field.share_filled(operations.guesses.call_rows) == 1


def _guess_own_values(operations: _Operations, name: str, function: Function) -> None:
    guesses = operations.guesses
    calls = operations.select(guesses.call_rows, lambda other: other == function)
    # The shared field of arguments applies to this function only if most of its calls fill it.
    shared = guesses.arguments.pop(name, None)
    shared = shared if isinstance(shared, Field) and shared.share_filled(calls) > 0.5 else None
    own = operations.list_own_fields(function, guesses.call_rows)
    # A field with only true and false is probably the result, unless it is named like an operand.
    flags = [field for field in own if {text.lower() for text in field.texts_at(calls)} <= {*FLAG_TEXTS, ""}]
    operands = [
        field
        for field in own
        if field not in flags or field.name_words & (FIRST_OPERAND_WORDS | AMOUNT_WORDS)
    ]
    argument = _build_argument(function, shared, operands, calls)
    # The argument is the pair of a cas. If no name shows which is the old value, the data must.
    if isinstance(argument, tuple) and not argument[0].name_words & FIRST_OPERAND_WORDS:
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
    """Return the field or fields of a function's argument, or None if they cannot be identified.

    `shared` is the field of arguments that the functions have in common, and `own` are the fields of this
    function alone. If the shared cell is a list or a map, it is the whole argument. Otherwise a cas needs
    exactly two fields, and a transfer three. So with the own field `expected` and the shared field `value`, a
    cas gets (expected, value).
    """
    is_compound = shared is not None and isinstance(parse_value(shared.cells[calls[0]]), list | tuple | dict)
    # the old value of a cas, and the source of a transfer, come first
    fields = sorted(
        dict.fromkeys([*own, *filter(None, [shared])]),
        key=lambda field: not field.name_words & FIRST_OPERAND_WORDS,
    )
    if function.argument is ArgumentKind.OLD_AND_NEW and not is_compound:
        return tuple(fields) if len(fields) == 2 else None
    if function.argument is ArgumentKind.TRANSFER and not is_compound:
        fields.sort(key=lambda field: bool(field.name_words & AMOUNT_WORDS))
        return dict(zip(("from", "to", "amount"), fields, strict=True)) if len(fields) == 3 else None
    named = [field for field in own if field.name_words & (VALUE_WORDS | AMOUNT_WORDS)]
    return shared or (named[0] if named and _has_argument(function) else None)


def _order_old_and_new(guesses: Guesses, name: str, pair: tuple[Field, ...]) -> tuple[Field, ...]:
    """Order the two fields of a cas as (expected value, new value).

    A cas usually expects a value that was written before, and writes a fresh one. So the expected value is in
    the field that more often repeats the argument of a plain write.
    """
    written = {
        source.texts[call]
        for function, call, _ in guesses.iter_operations()
        if isinstance(source := guesses.arguments.get(function), Field)
    }
    calls = [call for function, call, _ in guesses.iter_operations() if function == name]
    repeats = {field: sum(text in written for text in field.texts_at(calls)) for field in pair}
    old, new = sorted(pair, key=repeats.__getitem__, reverse=True)
    question = f"Is {old.name} the value that {name} expects, and {new.name} the new one?"
    is_named = new.role == "value" and not old.name_words & VALUE_WORDS and not repeats[new]
    guesses.add_question(question, is_evident=is_named or repeats[old] > 2 * repeats[new])
    return old, new


def _guess_flag(operations: _Operations, name: str, function: Function) -> None:
    """Find the result of a function that returns true or false.

    The first candidate wins that has only flags, apart from empty cells and timeouts. The candidates are, in
    this order: the results of other functions, the fields that are named like a result, the fields of this
    function alone, and the remaining fields.
    """
    guesses = operations.guesses
    returns = operations.select(guesses.return_rows, lambda other: other == function)
    shared = [field for field in guesses.results.values() if field is not guesses.arguments.get(name)]
    named = [
        field
        for field in guesses.list_unassigned()
        if field.role == "result" or field.name_words & BOOLEAN_RESULT_WORDS
    ]
    argument = guesses.arguments.get(name)
    operands = argument if isinstance(argument, tuple) else ()
    own = operations.list_own_fields(function, guesses.return_rows)
    # a function such as `contains` must have its result somewhere, so any flag is a candidate
    remaining = guesses.list_unassigned() if function.result is ResultKind.BOOLEAN else []
    for field in (*shared, *named, *own, *remaining):
        texts = {text.lower() for text in field.texts_at(returns)} - {""}
        texts = {text for text in texts if not is_timeout_error(text)}
        if texts and texts <= FLAG_TEXTS and field not in operands:
            guesses.results[name] = field
            if field.role != "result":
                is_evident = field in (*shared, *named, *own) or bool(field.name_words & RESULT_MARKS)
                guesses.add_question(f"Is {field.name} the result of {name}?", is_evident=is_evident)
            return


def is_in_url(field: Field, guesses: Guesses) -> bool:
    """Return whether the field is a segment of a URL's path: a part of a URL that has no name of its own."""
    parent = next((other for other in guesses.sample.fields if other.path == field.path[:-1]), None)
    return parent is not None and not field.name_words and bool(URL.match(parent.texts[guesses.call_rows[0]]))
