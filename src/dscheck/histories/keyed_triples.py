"""Find the keys of a history whose compare-and-sets take `[key old new]`.

    recorded                          on the key "x"
    write(["x" 1])                    write(1)
    cas(["x" 1 2])                    cas([1 2])
    read(["x" nil]) -> ["x" 2]        read() -> 2

The engine finds the keys of `[key [old new]]` in Jepsen's files, but leaves such a history as it is. A user's
own data type may take the triples, so the keys are split off only for a built-in type.
"""

from dataclasses import replace

import numpy as np

from dscheck.common.account import Guess
from dscheck.histories.accesses import mark_calls
from dscheck.histories.accounting import with_account
from dscheck.histories.alternatives import Mask
from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, Codes, Values
from dscheck.specifications.functions import ArgumentKind

Items = tuple[int, ...]
"""The codes of the items of a list. Any other value has none."""


def may_have_keyed_triples(history: History) -> bool:
    """Whether there are no keys, each compare-and-set takes a triple, and each write a pair."""
    if history.has_keys or history.micro is not None:
        return False
    compares, takes_nothing = (
        _mark_taking(history, ArgumentKind.OLD_AND_NEW),
        _mark_taking(history, ArgumentKind.NONE),
    )
    if not compares.any() or len(_get_items(history.values, int(history.argument[compares.argmax()]))) != 3:
        return False
    lengths = np.array(list(map(len, _list_items(history.values, history.argument))))
    return bool((takes_nothing | (lengths == np.where(compares, 3, 2))).all())


def has_keyed_triples(history: History) -> bool:
    """Whether the first item of each value is a key.

    Each read must name a key when it is invoked, by `[key nil]`, and return `[key value]` with the same key.
    Otherwise the pairs may be values, as in `write([value ttl])`.
    """
    if not may_have_keyed_triples(history):
        return False
    reads = np.flatnonzero(_mark_taking(history, ArgumentKind.NONE)).tolist()
    if not reads or not all(_is_keyed_read(history, row) for row in reads):
        return False
    compares = _mark_taking(history, ArgumentKind.OLD_AND_NEW)
    keys = [items[0] for items in _list_items(history.values, history.argument[~compares])]
    is_key = np.isin(_list_items(history.values, history.argument[compares]), keys)
    # Another item than the first may look more like the key, as in [old new key].
    return bool(is_key[history.outcome[compares] == OK, 0].all() or not is_key[:, 1:].all(axis=0).any())


def split_keyed_triples(history: History) -> History:
    """Move the first item of each value to the key, if that is its meaning."""
    # The keys of an alternative reading, which a table may have, would be out of date.
    if any(reading.keys is not None for reading in history.alternatives) or not has_keyed_triples(history):
        return history
    values = history.values
    arguments = _list_items(values, history.argument)
    key = np.array([items[0] for items in arguments], np.int64)
    argument = np.array([_join(values, items[1:]) for items in arguments], np.int64)
    argument[_mark_taking(history, ArgumentKind.NONE)] = NIL
    result = history.result.copy()
    for row, items in enumerate(_list_items(values, history.result)):
        if items and items[0] == key[row]:  # any other result, such as true, has no key
            result[row] = _join(values, items[1:])
    history = replace(history, key=key, argument=argument, result=result)
    return with_account(history, guesses=[Guess("value", "[key value], or [key old new]")])


def _is_keyed_read(history: History, row: int) -> bool:
    argument, result = (
        _get_items(history.values, int(codes[row])) for codes in (history.argument, history.result)
    )
    # A log with one line for each call has the result in place of the argument too.
    if len(argument) != 2 or (argument[1] != NIL and argument != result):
        return False
    if history.outcome[row] != OK or (len(result) == 2 and result[0] == argument[0]):
        return True
    # An error that was declared to mean "absent" gives a bare result: nil, or false for a delete.
    bare = history.values.value(int(history.result[row]))
    return bare is None or bare is False


def _mark_taking(history: History, kind: ArgumentKind) -> Mask:
    return mark_calls(history, lambda function: function.argument is kind)


def _list_items(values: Values, codes: Codes) -> list[Items]:
    return [_get_items(values, code) for code in codes.tolist()]


def _get_items(values: Values, code: int) -> Items:
    is_list = COMPOUND <= code < ATOM and values.kinds[code - COMPOUND] == LIST
    return tuple(values.item_codes(code)) if is_list else ()


def _join(values: Values, items: Items) -> int:
    """Return the code of the only item, or else of the list of all."""
    return items[0] if len(items) == 1 else values.code([values.value(item) for item in items])
