"""Check that a draft finds each operation exactly once: none is skipped, and no call is counted twice.

    conn  op         key  data
          listening
    c1    put        x    1
    c1    gave up    x

Only `put` is a known function. The first record has no field of an operation, so it is skipped. But the third
has a client and a key, so it may be a call, and becomes an unanswered question. So do two records that may be
one call.

A *mark* is a field that shows a record to be an operation, such as `conn` and `key` above.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from dscheck.common.lexicon.errors import ERROR_TEXT
from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.store_roles import is_version_name
from dscheck.specifications.functions import Effect

_MARK_ROLES: Final = ("process", "duration", "id", "key", "transaction", "outcome", "error")
_MAX_MARKS: Final = 3
"""The most fields that the draft's code examines in a record that the sample did not show."""
_RANDOM_ID: Final = re.compile(r"(?=.*\d)(?=.*[a-z])[\w-]{8,}", re.IGNORECASE)
"""At least eight characters, among them a digit and a letter."""


def check_other_records(guesses: Guesses) -> None:
    """Decide how the draft skips records without a known function, and question those that may be calls.

    Such a record is doubtful if it has a mark or an error message, and harmless otherwise. The draft's code
    skips a record in two ways, for which this sets two attributes:

    * `guesses.marks`: a record that has none of these fields is skipped. This also covers records that are
      not in the sample. Only named fields that are empty in all harmless records can serve.
    * `guesses.skipped`: the texts that these rows have in place of a function go into the draft's list
      SKIPPED. They are the doubtful rows, or all rows without a known function if no mark can serve.
    """
    function = guesses.roles.get("function")
    if function is None:
        return
    rows = [
        row
        for row in range(guesses.sample.size)
        if function.texts[row] not in guesses.function_names and not _is_return(row, guesses)
    ]
    marks = [field for role in _MARK_ROLES if (field := guesses.roles.get(role))]
    marks = [
        candidate
        for candidate in dict.fromkeys([*marks, *guesses.iter_value_fields()])
        if candidate is not function
    ]
    # Any line of a log may have one time. Only a start and an end together are a mark.
    bounds = [guesses.roles[role] for role in ("invoked", "returned") if role in guesses.roles]
    bounds = bounds if len(bounds) == 2 else []
    doubtful = {row for mark in marks for row in _select_marked(mark, rows, guesses)}
    if bounds:
        doubtful |= set(_select_marked(bounds[0], _select_marked(bounds[1], rows, guesses), guesses))
    for field in guesses.sample.fields:
        doubtful.update(row for row in rows if ERROR_TEXT.search(field.texts[row].lower()))
    harmless = [row for row in rows if row not in doubtful]
    ranked = [*marks[:1], *bounds, *marks[1:]]
    usable = [mark for mark in ranked if mark.name_words and not mark.share_filled(harmless)]
    guesses.marks = usable[:_MAX_MARKS]
    guesses.skipped = sorted(doubtful) if guesses.marks else rows
    if doubtful:
        listed = shorten_input(", ".join(map(repr, dict.fromkeys(function.texts_at(sorted(doubtful))))))
        guesses.unanswered.append(
            f"Are the records in which {function.name} is {listed} operations? They have fields of one, or "
            "an error. If they are, move them from SKIPPED to FUNCTIONS."
        )


def _is_return(row: int, guesses: Guesses) -> bool:
    return "event" in guesses.roles and guesses.roles["event"].texts[row] in guesses.return_words


def _select_marked(field: Field, rows: Sequence[int], guesses: Guesses) -> list[int]:
    """Return those of the rows that have this field.

    If the field is only a position in a line of text, any long line has it. So then its text must also have
    the form that it has in operations, apart from digits.
    """
    filled = [row for row in rows if field.texts[row]]
    if field.name_words:
        return filled
    forms = set(map(_mask_digits, field.texts_at([*guesses.call_rows, *guesses.return_rows])))
    return [row for row in filled if _mask_digits(field.texts[row]) in forms]


def _mask_digits(text: str) -> str:
    return re.sub(r"\d+", "0", text)


def check_repeated_calls(guesses: Guesses) -> None:
    """Add a question if two records may be one call: a retry, a copied line, or a call and its reply."""
    if "function" not in guesses.roles and "micro" not in guesses.roles:
        return
    link = guesses.roles.get("id")
    for field in filter(None, [link, *guesses.list_unassigned()]):
        if repeated := _find_repeated_id(field, guesses):
            advice = "If so, return one operation for them, from the first start to the last end."
            # With two of these three, each record has its own interval. The field can then be passed as the
            # operation's `id=`, which marks the records as attempts of one call.
            if len(guesses.roles.keys() & {"invoked", "returned", "duration"}) == 2:
                guesses.roles["id"] = field
                advice = "With id= they take effect at most once; if each may, remove it."
            guesses.unanswered.append(
                f"Are the records that share their {field.name}, such as {shorten_input(repeated)!r}, one "
                f"call? {advice}"
            )
            return
    # No id repeats, so look for copied lines. Only the calls that may change the state are compared, since a
    # copy of a read is harmless. Without times, two real calls may agree in all fields too.
    changes = [
        call
        for name, call, _ in guesses.iter_operations()
        if name not in guesses.meanings or guesses.meanings[name].effect is not Effect.READ
    ]
    is_timed = not guesses.roles.keys().isdisjoint(("time", "invoked", "returned"))
    if is_timed and _list_repeats(changes, lambda row: [other.texts[row] for other in guesses.sample.fields]):
        guesses.unanswered.append(
            "Are the records that agree in all fields one call? If so, remove the copies from the log."
        )


def _find_repeated_id(field: Field, guesses: Guesses) -> str:
    """Return an id of a request that two calls have; "" if there is none, or the field is no such id.

    A field `is_named` if its name, such as `request_id`, means the id of a call. Then it suffices that one
    client repeats an id, unless the log has transactions.

    A field that only looks like an id, by its name or its cells, might identify something else. It counts
    only if most ids are rare, and if the records of each repeated id also agree in their request. So r7 on
    two records of `put x 1` is returned, but not if it is on `put x 1` and `get y`.

    A version repeats without any retry, and a group is a field that only contains others, so neither counts.
    """
    rows = [row for row in guesses.call_rows if field.texts[row]]
    texts = field.texts_at(rows)
    is_named = field.role == "call"
    may_be_id = any(word.endswith("id") for word in field.name_words) or all(map(_RANDOM_ID.fullmatch, texts))
    if field.is_group or is_version_name(field) or not (is_named or may_be_id):
        return ""
    process = guesses.roles.get("process")
    clients = process.texts if process else [""] * guesses.sample.size
    repeats_overall = _list_repeats(rows, lambda row: field.texts[row])
    # each client may count its requests from 1
    repeats_by_client = _list_repeats(rows, lambda row: (clients[row], field.texts[row]))
    if is_named and repeats_by_client and "transaction" not in guesses.roles:
        return field.texts[repeats_by_client[0][0]]
    # an id that is on more than three calls on average names a host or a session
    if len(set(texts)) < 2 or 3 * len(set(texts)) < len(rows):
        return ""
    for repeats in (repeats_overall, repeats_by_client):
        if repeats and all(_is_one_request(group, guesses) for group in repeats):
            return field.texts[repeats[0][0]]
    return ""


def _is_one_request(rows: Sequence[int], guesses: Guesses) -> bool:
    fields = [guesses.roles.get(role) for role in ("function", "key", "micro")]
    name = guesses.function_names.get(fields[0].texts[rows[0]], "") if fields[0] else ""
    argument = guesses.arguments.get(name)
    fields += argument if isinstance(argument, tuple) else [argument if isinstance(argument, Field) else None]
    return all(len({*field.texts_at(rows)} - {""}) <= 1 for field in fields if field)


def _list_repeats(rows: Iterable[int], identify: Callable[[int], Any]) -> list[list[int]]:
    groups = defaultdict(list)
    for row in rows:
        groups[repr(identify(row))].append(row)
    return [group for group in groups.values() if len(group) > 1]
