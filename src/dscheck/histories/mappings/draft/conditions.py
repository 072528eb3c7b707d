"""Guess whether a field of a log makes some writes conditional, so that they are compare-and-sets.

    op   key  data  if_old  done
    put  x    a
    put  x    b     a       true
    get  x    b

Only writes have `if_old`, and it repeats a value that another write gave the key. So the draft turns the
second write into `cas(a, b)`, with the result in `done`. A field that always says "only if absent", such as
`mode=NX`, is a condition too.
"""

import re
from collections.abc import Sequence
from typing import Final

from dscheck.common.lexicon.headers import EXPECTED_VALUE_WORDS, ONLY_IF_ABSENT
from dscheck.histories.mappings.draft.guesses import Condition, Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.values import FLAG_TEXTS, collect_values

_MOSTLY: Final = 0.75
"""More than this share of the expected values must have been written. The rest may be initial ones."""


def guess_condition(guesses: Guesses) -> None:
    """Find a field that only writes have, and that holds values of other writes or says "if absent"."""
    name = next((name for name, function in guesses.meanings.items() if function.overwrites), None)
    argument = guesses.arguments.get(name or "")
    # No guess is made if calls and returns are separate records, or if the log is that of a versioned store.
    if name is None or not isinstance(argument, Field) or "event" in guesses.roles or guesses.store:
        return
    writes = [row for row, other in zip(guesses.call_rows, guesses.functions, strict=True) if other == name]
    others = sorted({*guesses.call_rows} - {*writes})
    write_fields = [
        field
        for field in guesses.list_unassigned()
        if field.share_filled(writes) and not field.share_filled(others)
    ]
    for field in write_fields:
        is_absent = _says_if_absent(field, writes)
        if not (is_absent or _holds_expected_values(field, argument, writes)):
            continue
        conditional = [row for row in writes if field.texts[row]]
        result = next(
            (other for other in write_fields if other is not field and _is_flag(other, conditional)), None
        )
        is_confirmed = is_absent or _are_values_of_own_key(field, argument, writes, guesses)
        guesses.condition = Condition(name, field, not is_absent, result, is_confirmed)
        meaning = "the key is absent" if is_absent else "it is the current value"
        question = f"Does a {name} with {field.name} take effect only if {meaning}?"
        guesses.add_question(question, is_evident=is_confirmed)
        if result is None and guesses.roles.keys().isdisjoint(("outcome", "error")):
            guesses.unanswered.append(f"What shows that such a {name} was refused? Its result is then False.")
        return


def _says_if_absent(field: Field, writes: Sequence[int]) -> bool:
    """Return whether the field marks writes as "only if absent", as `mode=NX` or `if_absent=true` does.

    Its filled cells must all have the same text, which is not "false" or "0". The words may be in that text
    or in the field's name.
    """
    texts = _collect_texts(field, writes)
    is_set = len(texts) == 1 and texts.isdisjoint(("false", "0"))
    return is_set and bool(re.search(ONLY_IF_ABSENT, f"{field.name} {texts}"))


def _holds_expected_values(field: Field, argument: Field, writes: Sequence[int]) -> bool:
    if all(field.texts[row] in ("", argument.texts[row]) for row in writes):
        return False
    written, values = set(collect_values(argument, writes)), collect_values(field, writes)
    repeated = sum(value in written for value in values)
    # With a word such as "old" or "expected" in the field's name, one repeated value is enough.
    if field.name_words & EXPECTED_VALUE_WORDS:
        return repeated > 0
    # Without such a name, most cells must be written values. A flag of 0 and 1 may be so by chance.
    return repeated > _MOSTLY * len(values) and not _collect_texts(field, writes) <= FLAG_TEXTS


def _are_values_of_own_key(field: Field, argument: Field, writes: Sequence[int], guesses: Guesses) -> bool:
    """Return whether most of the field's values were written to the key of their own record.

    If they were only written to other keys, they may be version numbers that equal values by chance.
    """
    key = guesses.roles.get("key")
    keys = key.texts if key else [""] * guesses.sample.size
    entries = {(keys[row], value) for row in writes for value in collect_values(argument, [row])}
    expected = [(keys[row], value) for row in writes for value in collect_values(field, [row])]
    return sum(entry in entries for entry in expected) > _MOSTLY * len(expected)


def _is_flag(field: Field, rows: Sequence[int]) -> bool:
    return field.share_filled(rows) > 0.5 and _collect_texts(field, rows) <= FLAG_TEXTS


def _collect_texts(field: Field, rows: Sequence[int]) -> set[str]:
    return {text.lower() for text in field.texts_at(rows)} - {""}
