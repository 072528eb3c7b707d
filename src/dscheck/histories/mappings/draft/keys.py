"""Guess which field of a log is the key.

    op   slot  zone  data
    put  a     eu    1
    put  b     eu    2
    get  a     us    1

The evidence is that a read shares its key with the write of the value that it returns. The read of 1 shares
`slot` with that write, but not `zone`. So `slot` may be the key, and `zone` is not.

`guess_key` needs the arguments and results to be known.
"""

from collections.abc import Sequence
from typing import Any, Final

from dscheck.common.lexicon.headers import KEY_WORDS
from dscheck.histories.formats.columns.inference.missed_roles import is_key_header
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field, determines
from dscheck.histories.mappings.draft.store_roles import is_version_name
from dscheck.histories.mappings.draft.values import collect_values, is_in_url
from dscheck.specifications.functions import Effect

_MOSTLY: Final = 0.95
"""The share of the reads that must have the key of their write. The rest may be bugs."""
_MIN_FILLED: Final = 0.8
"""The share of the calls that must have a key. The rest may be listings, or the ends of transactions."""
_MANY_READS: Final = 8
"""Fewer reads than this may share a field with their writes by chance."""


def guess_key(guesses: Guesses) -> None:
    is_named = "key" in guesses.roles
    likely = guesses.roles.get("key") or guesses.assign("key", lambda field: _score_key(field, guesses))
    key = likely or guesses.assign("key", lambda field: _may_be_key(field, guesses))
    if key is None:
        return
    question = f"Is {key.name} the key, which names the object of an operation?"
    keyless = (name for name, call, _ in guesses.iter_operations() if not key.texts[call])
    name = next((name for name in keyless if _needs_key(name, guesses)), None)
    if name and key.share_filled(guesses.call_rows):
        guesses.unanswered.append(f"{question} Some calls of {name} have none.")
    elif _is_misplaced(key, guesses):
        guesses.unanswered.append(f"{question} Many values are written under one and read under another.")
    elif other := _find_other_part(key, guesses):
        guesses.unanswered.append(f"{question} Calls that share it differ in {other.name}.")
    elif not is_named:
        is_evident = likely is not None and (_is_named(key, guesses) or _explains_reads(key, guesses))
        guesses.add_question(question, is_evident=is_evident)


def _find_other_part(key: Field, guesses: Guesses) -> Field | None:
    """Return an unused segment of the key's URL that varies for one key, as in `/a/x` and `/b/x`."""
    rows = guesses.call_rows
    segments = (
        field
        for field in guesses.list_unassigned()
        if field.path[:-1] == key.path[:-1] and is_in_url(field, guesses)
    )
    cases = [f"{name} {text}" for name, text in zip(guesses.functions, key.texts_at(rows), strict=True)]
    return next((field for field in segments if not determines(cases, field.texts_at(rows))), None)


def _needs_key(name: str, guesses: Guesses) -> bool:
    """Return whether each call of this function should have a key.

    That is so for the functions in `meanings`, unlike a listing, a call on a lease or the end of a
    transaction. A bank is an exception, since its transfers and reads involve several accounts.
    """
    return name in guesses.meanings and "transfer" not in guesses.meanings


def _is_misplaced(field: Field, guesses: Guesses) -> bool:
    """Return whether many values are written under one text of the field, and read under another.

    A bug would explain a few: up to two, or a quarter of the reads. A counter is exempt: its reads return
    sums, which equal the argument of some update only by chance.
    """
    written, read = _pair_with_values(field, guesses)
    crossed = sum(pair not in written for pair in read)
    return not guesses.fits_type("counter") and crossed > max(len(read) / 4, 2)


def _explains_reads(field: Field, guesses: Guesses) -> bool:
    """Return whether the reads need the field as a key: one register could not have held their values.

    A value is certainly held from the first return to the last invocation of the calls that write or read it.
    If another key's value is seen within that time, there must be two registers. A bug would explain a few
    such cases: up to two, or a tenth. Reads also share a value's author or size with its write, but such a
    field rarely passes this test.

        time   operation
        1-2    put(a, 1)
        3-4    put(b, 2)      in a single register, this would have displaced the 1
        5-6    get(a) -> 1    so the 1 was held from time 2 to 5

    The argument needs writes that overwrite, so it does not apply to a queue or a set.
    """
    if not any(function.overwrites for function in guesses.meanings.values()):
        return False
    # for each pair of a key and a value, the first end and the last start of its calls
    spans: dict[tuple[str, str], tuple[float, float]] = {}
    for (name, call, row), (start, end) in zip(guesses.iter_operations(), guesses.intervals, strict=True):
        argument, result = guesses.arguments.get(name), guesses.results.get(name)
        value = argument.texts[call] if isinstance(argument, Field) else result.texts[row] if result else ""
        if value:
            first_end, last_start = spans.get((field.texts[call], value), (end, start))
            spans[field.texts[call], value] = min(first_end, end), max(last_start, start)
    held = {entry: (since, until) for entry, (since, until) in spans.items() if since < until}
    displaced = sum(
        any(
            other_key != key and since < last_start and first_end < until
            for (other_key, _), (first_end, last_start) in spans.items()
        )
        for (key, _), (since, until) in held.items()
    )
    return displaced > max(len(held) / 10, 2)


def _is_named(field: Field, guesses: Guesses) -> bool:
    """Return whether the field's name or position suggests a key. A weak hint must be confirmed by reads."""
    written, read = _pair_with_values(field, guesses)
    is_shared = bool(read) and _is_consistent(written, read)
    is_suggested = is_shared and (is_key_header(field.name_words) or _is_first_operand(field, guesses))
    return bool(field.name_words & KEY_WORDS) or is_in_url(field, guesses) or is_suggested


def is_crossed_by_values(field: Field, guesses: Guesses) -> bool:
    return not _is_consistent(*_pair_with_values(field, guesses))


def _score_key(field: Field, guesses: Guesses) -> tuple[Any, ...]:
    """Score a field as the key; () if neither the reads nor its name or position suggest it.

    The best field is one that the reads confirm. Next comes one with a fitting name or position, and ties go
    to the field with more distinct texts.
    """
    if not _groups_calls(field, guesses):
        return ()
    count = len(set(field.texts_at(guesses.call_rows)))
    written, read = _pair_with_values(field, guesses)
    is_shared = bool(read) and _is_consistent(written, read)
    # Reads share the field with their writes. That shows nothing if all reads have the same text. Nor does it
    # if the field has a text for each value, since it may then be a copy or a hash of the value.
    is_linked = (
        is_shared and len({key for _, key in read}) > 1 and len({value for value, _ in written}) > count
    )
    is_named = _is_named(field, guesses)
    is_certain = is_linked and (is_named or len(read) >= _MANY_READS)
    return (is_certain, is_named, count) if is_linked or is_named else ()


def _may_be_key(field: Field, guesses: Guesses) -> bool:
    if not _groups_calls(field, guesses) or is_crossed_by_values(field, guesses):
        return False
    if is_key_header(field.name_words) or _is_first_operand(field, guesses):
        return True
    # The field is also plausible if more reads return the latest write with it as the key than with no key.
    keys = field.texts_at(guesses.call_rows)
    with_key = _count_fresh_reads(keys, guesses)
    without_key = _count_fresh_reads([""] * len(keys), guesses)
    return with_key > without_key + 1  # one more may be chance


def _groups_calls(field: Field, guesses: Guesses) -> bool:
    """Return whether the field divides the calls as a key would: it has several texts, and some repeat.

    It must not be a field whose text shows the function, one whose text follows from the outcome or the
    error, a group, or a version.
    """
    texts = field.texts_at(guesses.call_rows)
    count = len(set(texts))
    is_function = determines(texts, guesses.functions)
    statuses = [
        status.texts_at(guesses.return_rows)
        for role in ("outcome", "error")
        if (status := guesses.roles.get(role))
    ]
    is_outcome = any(determines(status_texts, texts) for status_texts in statuses)
    is_filled = field.share_filled(guesses.call_rows) >= _MIN_FILLED
    is_other = is_function or is_outcome or field.is_group or is_version_name(field)
    return is_filled and 1 < count < len(texts) and not is_other


def _pair_with_values(field: Field, guesses: Guesses) -> tuple[set[tuple[str, str]], list[tuple[str, str]]]:
    """Return the pairs (value, text of the field) of the writes, and those of the reads of written values."""
    written, read = set(), []
    for name, call, end in guesses.iter_operations():
        if isinstance(argument := guesses.arguments.get(name), Field):
            written |= {(value, field.texts[call]) for value in collect_values(argument, [call])}
        if name in guesses.results:
            read += [(value, field.texts[call]) for value in collect_values(guesses.results[name], [end])]
    values = {value for value, _ in written}
    return written, [(value, text) for value, text in read if value in values]


def _is_consistent(written: set[tuple[str, str]], read: Sequence[tuple[str, str]]) -> bool:
    return sum(pair in written for pair in read) >= _MOSTLY * len(read)


def _is_first_operand(field: Field, guesses: Guesses) -> bool:
    """Return whether the field follows the function, as in `GET a` and `get(a)`, or begins its arguments."""
    owners = [other for other in guesses.sample.fields if other.path == field.path[:-1]]
    if field.path[-1] == 0 and owners and owners[0].role == "argument":
        return True
    # `owner` is the path of the text that contains the function. Its words have their positions as names, and
    # a first argument in parentheses has the name `arg0`.
    *owner, position = guesses.roles["function"].path if "function" in guesses.roles else [None]
    return isinstance(position, int) and field.path in ((*owner, position + 1), (*owner, "arg0"))


def _count_fresh_reads(keys: Sequence[str], guesses: Guesses) -> int:
    """Count the reads that return the last value of their key, taking the records as sequential.

    `keys` has a key for each operation. The text "" stands for no value, as after a delete.
    """
    latest: dict[str, str] = {}
    count = 0
    for name, call, end, key in zip(
        guesses.functions, guesses.call_rows, guesses.return_rows, keys, strict=True
    ):
        function, argument = guesses.meanings.get(name), guesses.arguments.get(name)
        if function and (function.overwrites or function.effect is Effect.REMOVE):
            latest[key] = argument.texts[call] if isinstance(argument, Field) else ""
        elif (
            function
            and function.effect is Effect.READ
            and function.may_find_nothing
            and name in guesses.results
        ):
            count += guesses.results[name].texts[end] == latest.get(key, "")
    return count
