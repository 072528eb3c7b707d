"""Ask about the values and replies after the sample that have a form which the sample lacks.

The code of a draft itself rejects an unknown function, and doubts an unknown status or a new field. But it
would take `(nil)` for a value, and would pass over the reply `FAILED` of a write that replied `OK` so far.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.results import has_failed
from dscheck.histories.mappings.draft.sample import Field, find_cell
from dscheck.histories.mappings.fields import parse_value

_MAX_QUESTIONS: Final = 5
_NUMBERED: Final = re.compile(r"(?<!\w)(?!0$)[^\W\d]*+\d\w*+")
"""A word with a digit, other than 0, which may stand for "nothing" or "no"."""


class _Form(NamedTuple):
    function: str
    field: Field
    text: str


def check_later_records(guesses: Guesses) -> None:
    function = guesses.roles.get("function")
    fields = list(dict.fromkeys(guesses.results.values()))
    if function is None or not fields or guesses.messages:
        return
    sources = {name: one for name, one in guesses.arguments.items() if isinstance(one, Field)}
    statuses = [guesses.roles[role] for role in ("outcome", "error") if role in guesses.roles]
    rows = [row for row in guesses.returns if not has_failed(guesses, row)]
    successes = {tuple(str(one.cells[row]) for one in statuses) for row in rows}
    known = {
        _Form(function.texts[row], field, _mask(value))
        for field in fields
        for row in {*rows, *guesses.calls}
        for value in _iter_values(field.cells[row])
    }
    written = {value for one in sources.values() for cell in one.cells for value in _iter_values(cell)}
    unknown: dict[str, _Form] = {}
    for record in guesses.sample.later():
        text = str(find_cell(record, function.path) or "")
        name = guesses.function_names.get(text, "")
        if name in sources:
            written.update(_iter_values(find_cell(record, sources[name].path)))
        if tuple(str(find_cell(record, one.path)) for one in statuses) not in successes:
            continue
        for field in fields:
            if field is sources.get(name) or not (name or "event" in guesses.roles):
                continue
            for value in _iter_values(find_cell(record, field.path)):
                form = _Form(text, field, _mask(value))
                is_nil = not value and name in guesses.results and guesses.meanings[name].may_find_nothing
                if form not in known and not is_nil:
                    unknown.setdefault(value, form)
    examples = {form: value for value, form in unknown.items() if not value or value not in written}
    for form, value in list(examples.items())[:_MAX_QUESTIONS]:
        guesses.unanswered.append(
            f"What does {form.field.name} mean for {form.function or 'a return'} if it is "
            f"{shorten_input(value)!r}? The first records, from which the draft was made, have no such value."
        )


def _iter_values(cell: Any) -> Iterator[str]:
    """Yield the value of a cell as text, or each item of a list; "" for nil."""
    value = parse_value(cell)
    for item in value if isinstance(value, list | tuple) else [value]:
        yield "" if item is None else str(item)


def _mask(value: str) -> str:
    return _NUMBERED.sub("1", value)
