"""Guess a field that makes some writes conditional: an expected value, or "only if absent"."""

from __future__ import annotations

import re
from typing import Final

from dscheck.histories.mappings.draft.guesses import Condition, Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.values import FLAGS, collect_values

_IF_ABSENT: Final = re.compile(r"\bnx\b|none.?match|not.?exist|absent|\bcreate\b", re.IGNORECASE)
"""As Redis, HTTP, DynamoDB and Java put it."""
_EXPECTED: Final = {"match", "if", "where", "expected", "old"}
_MOSTLY: Final = 0.75


def guess_condition(guesses: Guesses) -> None:
    """Find a field that only writes have, and that holds values of other writes or says "if absent"."""
    name = next((name for name, function in guesses.meanings.items() if function.overwrites), None)
    argument = guesses.arguments.get(name or "")
    if name is None or not isinstance(argument, Field) or "event" in guesses.roles:
        return
    writes = [row for row, other in zip(guesses.calls, guesses.functions, strict=True) if other == name]
    others = sorted({*guesses.calls} - {*writes})
    own = [one for one in guesses.list_free() if one.share_filled(writes) and not one.share_filled(others)]
    written = set(collect_values(argument, writes))
    for field in own:
        values = collect_values(field, writes)
        texts = {text.lower() for text in field.at(writes)} - {""}
        needed = 0 if field.words & _EXPECTED else _MOSTLY * len(values)
        is_expected = not (needed and texts <= FLAGS) and sum(value in written for value in values) > needed
        is_echo = all(
            text in ("", own) for text, own in zip(field.at(writes), argument.at(writes), strict=True)
        )
        is_absent = (
            len(texts) == 1
            and texts.isdisjoint(("false", "0"))
            and _IF_ABSENT.search(f"{field.name} {texts}")
        )
        if (is_expected and not is_echo) or is_absent:
            conditional = [row for row in writes if field.texts[row]]
            flags = (one for one in own if one is not field and _is_flag(one, conditional))
            guesses.condition = Condition(name, field, not is_absent, next(flags, None))
            meaning = "the key is absent" if is_absent else "it is the current value"
            guesses.questions.append(f"Does a {name} with {field.name} take effect only if {meaning}?")
            return


def _is_flag(field: Field, rows: list[int]) -> bool:
    return field.share_filled(rows) > 0.5 and {text.lower() for text in field.at(rows)} <= {*FLAGS, ""}
