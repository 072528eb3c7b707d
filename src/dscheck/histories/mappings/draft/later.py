"""Search the rest of a log for results of a form that its first records lack.

    op   data
    put  v1
    get  v1
    ...
    get  (nil)

A draft that was made from the first two records would take `(nil)` for a value. Likewise, it would ignore the
reply `FAILED` of a write that always replied `OK` in the sample. So each new form of a result becomes an
unanswered question. Words with digits all have one form, so `v2` is nothing new.

Unknown functions, statuses and fields need no such search, since the draft's code notices them itself. The
lists of messages that polls return are not searched.
"""

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.results import has_failed
from dscheck.histories.mappings.draft.sample import Field, find_cell
from dscheck.histories.mappings.fields import parse_value

_MAX_QUESTIONS: Final = 5
"""At most this many forms are listed. One suffices to keep the verdict undecided."""
_NUMBERED: Final = re.compile(r"(?<!\w)(?!0$)[^\W\d]*+\d\w*+")
"""A word with a digit, other than 0, which may stand for "nothing" or "no"."""


class _Form(NamedTuple):
    function: str
    """The text in the function's field. It is empty for a return record that names no function."""
    field: Field
    text: str


def check_later_records(guesses: Guesses) -> None:
    """Add a question for each new form of a result.

    A result that is also an argument somewhere in the log needs none: if `put apple` occurs, then `apple` is
    an ordinary value, even if the sample has only `v1`.
    """
    function = guesses.roles.get("function")
    fields = list(dict.fromkeys(guesses.results.values()))
    if function is None or not fields or guesses.messages:
        return
    sources = {name: source for name, source in guesses.arguments.items() if isinstance(source, Field)}
    statuses = [guesses.roles[role] for role in ("outcome", "error") if role in guesses.roles]
    rows = [row for row in guesses.return_rows if not has_failed(guesses, row)]
    successes = {tuple(str(status.cells[row]) for status in statuses) for row in rows}
    known = {
        _Form(function.texts[row], field, _mask(value))
        for field in fields
        for row in {*rows, *guesses.call_rows}
        for value in _iter_values(field.cells[row])
    }
    written = {value for source in sources.values() for cell in source.cells for value in _iter_values(cell)}
    unknown: dict[str, _Form] = {}  # each later result that has a new form
    for record in guesses.sample.later():
        text = str(find_cell(record, function.path) or "")
        name = guesses.function_names.get(text, "")
        if name in sources:
            written.update(_iter_values(find_cell(record, sources[name].path)))
        # Only a successful record has a result. It is recognised by statuses that a success in the sample
        # had.
        if tuple(str(find_cell(record, status.path)) for status in statuses) not in successes:
            continue
        for field in fields:
            # Skip a field that holds this function's argument. Skip a record without a known function too,
            # unless returns are separate records, which need not name their function.
            if field is sources.get(name) or not (name or "event" in guesses.roles):
                continue
            for value in _iter_values(find_cell(record, field.path)):
                form = _Form(text, field, _mask(value))
                # Nil is an expected result of a function that may find nothing, such as a read.
                is_nil = not value and name in guesses.results and guesses.meanings[name].may_find_nothing
                if form not in known and not is_nil:
                    unknown.setdefault(value, form)
    # Keep one value of each form. An empty value in `written` is only a missing argument, and explains
    # nothing.
    examples = {form: value for value, form in unknown.items() if not value or value not in written}
    for form, value in list(examples.items())[:_MAX_QUESTIONS]:
        guesses.unanswered.append(
            f"What does {form.field.name} mean for {form.function or 'a return'} if it is "
            f"{shorten_input(value)!r}? The first records, from which the draft was made, have no such value."
        )


def _iter_values(cell: Any) -> Iterator[str]:
    value = parse_value(cell)
    for item in value if isinstance(value, list | tuple) else [value]:
        yield "" if item is None else str(item)


def _mask(value: str) -> str:
    """Return the form of a value.

    >>> _mask("v17"), _mask("FAILED after 3 tries"), _mask("0")
    ('1', 'FAILED after 1 tries', '0')
    """
    return _NUMBERED.sub("1", value)
