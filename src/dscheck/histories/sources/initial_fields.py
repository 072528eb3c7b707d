"""Find initial values among the fields beside the list of operations in a JSON document.

    {"initial": 100, "operations": [...]}
    {"accounts": {"a": 100}, "operations": [...]}

A read of 100 that no operation wrote looks like a violation, but here it is not one. In the first document,
`initial` is taken as the initial value. In the second, the reader cannot know what `accounts` means. But it
contains a value that was read and never written, so a violation on that key becomes undecided. A field with a
name such as `start_balance` has that effect on all keys.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import reduce
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.common.option_names import format_option
from dscheck.histories.accesses import iter_scalars
from dscheck.histories.accounting import with_account
from dscheck.histories.alternatives import with_alternative_on_keys
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import OK, READ, Alternative, History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.vocabulary import current_vocabulary

INITIAL: Final = "initial"
"""The one name that is trusted, because the header of the native format has it too."""
_INITIAL_NAME: Final = re.compile(
    r"(.*\.)?(init(ial.*)?|(init|start|starting|default)[_ -]?(value|state|balance|count)s?)", re.IGNORECASE
)


def with_initial_fields(
    history: History, documents: Sequence[Mapping[str, Any]], ignored: Collection[str] = ()
) -> History:
    """Use an integer field `initial` as the initial value. Other fields that may hold one add alternatives.

    Args:
        documents: for each file, the fields beside its operations.
        ignored: the fields that the user declared harmless, besides those of the option `ignore`.
    """
    declared = {*ignored, *current_vocabulary().ignored}
    fields = [field for document in documents for field in _iter_fields(document, declared)]
    if not fields:
        return history
    initial = documents[0].get(INITIAL)
    # All files must have the same initial value.
    if type(initial) is int and fields.count((INITIAL, initial)) == len(documents):
        history = history.with_initial(initial)
        history = with_account(history, guesses=[Guess(INITIAL, json.dumps(initial))])
        fields = [(name, value) for name, value in fields if name != INITIAL]
    unwritten = _collect_unwritten(history)
    alternatives = []
    for name, value in fields:
        remedy = ColumnRemedy(
            f"give them with {format_option(INITIAL)} if it has any, and use {format_option('ignore', name)}"
        )
        keys = frozenset(key for scalar in _iter_scalars(value) for key in unwritten.get(scalar, ()))
        is_named_initial = _INITIAL_NAME.fullmatch(name) and value not in (None, [], {})
        if is_named_initial or keys:
            cause = f"the unused field {shorten_input(name)}, which may have initial values"
            alternatives.append(
                Alternative(cause, remedy, None if is_named_initial else keys, name="initial-field")
            )
    return reduce(with_alternative_on_keys, dict.fromkeys(alternatives), history)


def _iter_fields(
    owner: Mapping[str, Any], ignored: Collection[str], prefix: str = ""
) -> Iterator[tuple[str, Any]]:
    """Yield the fields that are not ignored, and those one level below that are named as initial values.

    For `{"config": {"initial": 5, "nodes": 3}}`, these are `config` and `config.initial`.
    """
    for name, value in owner.items():
        if prefix + name in ignored or (prefix and not _INITIAL_NAME.fullmatch(name)):
            continue
        yield prefix + name, value
        if type(value) is dict and not prefix:
            yield from _iter_fields(value, ignored, f"{name}.")


def _collect_unwritten(history: History) -> dict[str, set[int]]:
    """Map each string or number to the keys from which it was read, although no operation passed it to them.

    Lists and maps are compared by their parts. After `append(x, 2)` and `read(x) -> [1, 2]`, the result maps
    "1" to the code of x.
    """
    is_ok = history.outcome == OK
    read = set(zip(history.key[is_ok].tolist(), history.result[is_ok].tolist(), strict=True))
    written = set(zip(history.key.tolist(), history.argument.tolist(), strict=True))
    if micro := history.micro:
        for pairs, steps in ((read, micro.kind == READ), (written, micro.kind != READ)):
            pairs.update(zip(micro.key[steps].tolist(), micro.value[steps].tolist(), strict=True))

    def expand(pairs: set[tuple[int, int]]) -> set[tuple[int, str]]:
        return {(key, scalar) for key, code in pairs for scalar in _iter_scalars(history.values.value(code))}

    unwritten: dict[str, set[int]] = {}
    if only_read := expand(read - written):
        for key, scalar in only_read - expand(written):
            unwritten.setdefault(scalar, set()).add(key)
    return unwritten


def _iter_scalars(value: Any) -> Iterator[str]:
    """Yield the strings and numbers in a value as text, since the reader may have turned "5" into 5."""
    return (str(scalar) for scalar in iter_scalars(value) if type(scalar) is not bool)
