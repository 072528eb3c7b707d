"""Turn plain operations and their `Details` into the operations of a `versioned-kv`.

    plain:    put(x, "b")
    details:  the argument has value "b" and if_version 7; the result has succeeded False
    output:   put(x, {"value": "b", "if_version": 7}) -> {"succeeded": False}

The alternative readings of the plain history are translated too. Here, one without doubts is called weaker,
since it may explain a violation, and one with doubts stricter. If some details are uncertain, a weaker
reading without them is added.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.histories.alternatives import (
    Change,
    apply_differences,
    fail_operations,
    forget_outcomes,
    with_alternatives,
    with_doubts,
)
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import OK, Alternative, History, renumber_positions, select_rows
from dscheck.histories.sources.column import Mask
from dscheck.histories.values import NIL, Codes, Values
from dscheck.specifications.versioned_kv.maps import CONDITIONS

UNSET: Final = NIL + 1
"""In place of a code: the field is left out."""
_RENAMED: Final = {"head": "get", "cas": "put", "list": "range", "delete_prefix": "delete"}
"""The plain functions that have another name in a `versioned-kv`."""
_OF_SEVERAL_KEYS: Final = ("list", "watch", "delete_prefix")


class Maps(dict[str, Codes]):
    """A small dict for each operation, such as its argument, stored as one array of codes for each field."""

    def add(self, name: str, rows: Mask, codes: Codes | int) -> None:
        if rows.any():
            self[name] = np.where(rows, codes, self.get(name, UNSET))

    def mark(self, *names: str) -> Mask:
        """Return a mask of the maps that have one of these fields; a scalar False if none has."""
        marked: Mask = np.any([self[name] != UNSET for name in names if name in self], axis=0)
        return marked

    def encode(self, rows: Mask, values: Values) -> Codes:
        """Return the code of each map in `rows`; NIL for the others, and for those without fields."""
        names = list(self)
        shapes = np.zeros(len(rows), np.int64)  # a bit for each field that the map has
        for bit, name in enumerate(names):
            shapes[rows & (self[name] != UNSET)] |= 1 << bit
        codes = np.full(len(rows), NIL)
        for shape in np.unique(shapes[shapes != 0]).tolist():
            alike = shapes == shape
            fields = {name: self[name][alike] for bit, name in enumerate(names) if shape >> bit & 1}
            codes[alike] = values.code_maps(fields)
        return codes


class Uncertainty(NamedTuple):
    """A field of some operations that may not mean what it seems to. A violation must not depend on it."""

    name: str
    """The field of the argument or the result, or "outcome"."""
    rows: Mask
    cause: str
    remedy: str


@dataclass
class Details:
    """What a table says about each operation, besides its key, its outcome and the value that a get read."""

    arguments: Maps = field(default_factory=Maps)
    results: Maps = field(default_factory=Maps)
    uncertainties: list[Uncertainty] = field(default_factory=list)
    dropped: list[int] = field(default_factory=list)
    """The history rows that are no operations, such as an event that is a part of a later row's response."""
    deletions: list[int] = field(default_factory=list)
    """The calls of `expire` that delete their key, because its time is 0."""
    unsure_deletions: list[int] = field(default_factory=list)
    """The `deletions` that may instead keep their key forever."""
    options: dict[str, Any] = field(default_factory=dict)
    """The options of the data type, which go into `History.hints`."""


def translate(plain: History, details: Details) -> History:
    history, alternatives = _translate(plain, details), []

    def as_change(read: Callable[[], History]) -> Change:
        """Make a change that copies the cells in which `read()` differs from `history`.

        Later stages alter the history before they apply a change, and this keeps their alterations.
        """
        return partial(apply_differences, history, read)

    if uncertainties := details.uncertainties:
        cause = " or ".join(dict.fromkeys(uncertainty.cause for uncertainty in uncertainties))
        change = as_change(partial(_translate_certain, plain, details))
        alternatives.append(
            Alternative(cause, uncertainties[0].remedy, change=change, name="uncertain-store-calls")
        )
    for alternative in plain.alternatives:
        if alternative.change is not None:
            translate_changed = _translate_stricter if alternative.doubts else _translate_weaker
            change = as_change(partial(translate_changed, plain, alternative.change, details))
            alternative = replace(alternative, change=change)
        alternatives.append(alternative)
    translated = replace(history, alternatives=tuple(alternatives))
    if not (unsure := details.unsure_deletions):
        return translated
    # `expire` with a time of 0 was read as a deletion. It may keep the key instead, which could explain
    # a violation or reveal one. So that reading is added twice: as a weaker one, and as a stricter one.
    persisting = replace(details, deletions=sorted({*details.deletions} - {*unsure}))
    deletes, persists = (format_option("functions", f"expire={name}") for name in ("redis_expire", "touch"))
    remedy = f"if it deletes the key, as in Redis, use {deletes}; if it keeps the key forever, use {persists}"
    what, reason = f"{plural(len(unsure), 'call')} of expire", "a time of 0 or less may mean no expiry"
    doubt = Omission(what, len(unsure), reason, remedy, may_hide_violation=True, name="expiry-of-zero")
    weaker = as_change(partial(_translate_certain, plain, persisting))
    translated = with_alternatives(
        translated, Alternative(f"{what}, for which {reason}", remedy, change=weaker, name="expiry-of-zero")
    )
    return with_doubts(translated, [doubt], as_change(partial(_translate, plain, persisting)))


def _breaks_ranges(plain: History, other: History) -> bool:
    """Return whether the other reading renames keys, so that they no longer match prefixes and listings.

    The prefixes and the listed keys are in the details, which a reading of the plain history does not change.
    """
    return bool(plain.calls(*_OF_SEVERAL_KEYS).any()) and not np.array_equal(plain.key, other.key)


def _translate_stricter(plain: History, change: Change, details: Details) -> History:
    if _breaks_ranges(plain, other := change(plain)):
        raise HistoryError("under another reading, the keys do not match the prefixes")
    return _translate(other, details)


def _translate_weaker(plain: History, change: Change, details: Details) -> History:
    if _breaks_ranges(plain, other := change(plain)):
        # A call that is marked as failed is left out of the check. Listings and watches only read, so the
        # other calls stay valid without them. A `delete_prefix` may have deleted any key, so if the history
        # has one, all calls are left out.
        functions = plain.functions if "delete_prefix" in plain.functions else _OF_SEVERAL_KEYS
        other = fail_operations(plain.calls(*functions), other)
    return _translate_certain(other, details)


def _translate_certain(plain: History, details: Details) -> History:
    """Translate without the uncertain fields.

    The field is removed from the argument and the result. Three cases need more:

        outcome                the call becomes indeterminate: it may or may not have taken effect
        if_absent, if_version  likewise, since without its condition the call would always take effect
        succeeded              the whole result becomes {"succeeded": "unknown"}, which allows both
    """
    arguments, results = Maps(details.arguments), Maps(details.results)
    for uncertain in details.uncertainties:
        if uncertain.name in ("outcome", "if_absent", "if_version"):
            plain = forget_outcomes(uncertain.rows, plain)
        arguments.add(uncertain.name, uncertain.rows, UNSET)
        results.add(uncertain.name, uncertain.rows, UNSET)
    for uncertain in details.uncertainties:
        if uncertain.name == "succeeded":  # the call ran, and either succeeded or was refused
            for name in results:
                results.add(name, uncertain.rows, UNSET)
            results.add("succeeded", uncertain.rows, plain.values.code("unknown"))
    return _translate(plain, replace(details, arguments=arguments, results=results))


def _translate(plain: History, details: Details) -> History:
    values, results = plain.values, Maps(details.results)
    # Two fields come from the plain result, and not from the details, because an alternative reading may
    # change that result. A get has the `value` that it read, unless it only reports whether the key `exists`.
    # A conditional write that returned False has `succeeded` False, unless the details have that field.
    false = values.code(False)
    results.add("value", plain.calls("get") & (results.get("exists", UNSET) == UNSET), plain.result)
    is_negative = (plain.result == false) & (results.get("succeeded", UNSET) == UNSET)
    is_conditional = plain.calls("cas") | details.arguments.mark(*CONDITIONS)
    results.add("succeeded", is_conditional & is_negative, false)
    names = [_RENAMED.get(name, name) for name in plain.functions]
    functions = tuple(dict.fromkeys([*names, "delete"] if details.deletions else names))
    function = np.array(list(map(functions.index, names)), np.uint16)[plain.function]
    arguments = Maps(details.arguments)
    if details.deletions:  # such an `expire` becomes a delete on the condition that the key exists
        is_deletion = np.isin(np.arange(len(plain)), details.deletions)
        function[is_deletion] = functions.index("delete")
        arguments.add("if_present", is_deletion, values.code(True))
    result = results.encode(plain.outcome == OK, values)
    # A call on a prefix has that in its argument, and has no key. A delete that returned False, and has no
    # other result, keeps the plain False instead of a map.
    history = replace(
        plain,
        functions=functions,
        function=function,
        key=np.where(details.arguments.get("prefix", UNSET) == UNSET, plain.key, NIL),
        argument=arguments.encode(np.ones(len(plain), np.bool_), values),
        result=np.where(plain.calls("delete") & is_negative & (result == NIL), false, result),
        hints={**plain.hints, "datatype": "versioned-kv", **details.options},
        alternatives=(),
    )
    if not details.dropped:
        return history
    return renumber_positions(select_rows(history, np.delete(np.arange(len(plain)), details.dropped)))
