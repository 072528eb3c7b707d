"""Translate the fields of the input and output that all functions share in a model for Porcupine.

Go writes every field of a struct, also those that a function does not set. These have their zero value:

    input                              output                              read as
    {Op: read, Value: 0}               {Value: 7, Ok: false}               read() -> 7
    {Op: read, Value: 0}               {Value: 0, Exists: false}           read() -> nil
    {Op: write, Arg1: 7, Arg2: 0}      {Ok: false, Unknown: false}         write(7)
    {Op: cas, Arg1: 7, Arg2: 8}        {Ok: false, Unknown: false}         cas([7, 8]) -> false

What a field is taken to mean is listed as a guess. A flag that the user names is left as it is.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.go_structs import (
    KIND_FIELDS,
    NEW_FIELDS,
    OLD_FIELDS,
    PRESENCE_FIELDS,
    READ_FLAGS,
    SUCCESS_FIELDS,
    SWAP_FIELDS,
    VALUE_FIELDS,
    WRITE_FLAGS,
)
from dscheck.common.lexicon.roles import STORE_ROLE_BY_HEADER, STORE_ROLES
from dscheck.common.lexicon.words import normalise_cell, normalise_name
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.sources.column import MISSING, Column, Mask
from dscheck.histories.vocabulary import current_vocabulary, has_own_functions
from dscheck.specifications.functions import ArgumentKind, Effect, Function
from dscheck.specifications.meanings import meanings

_MIN_UNSET_WRITES: Final = 3
"""If a flag is false in fewer writes, they may all have failed or timed out."""


class SharedFields:
    """A flattened table of operations or events, which `translate` changes in place."""

    def __init__(
        self, table: dict[str, Column], user_roles: Mapping[str, str], named: Collection[str]
    ) -> None:
        self._table, self._user_roles, self._named = table, user_roles, named
        self._guesses: list[Guess] = []
        self._has_pairs = False
        """Whether the two fields of a cas have been joined."""

    def translate(self, *, flags_timeouts: bool) -> list[Guess]:
        """`flags_timeouts` says whether the output had a field `Unknown`. Then `Ok` marks no timeouts."""
        if self._find_role("function") is None:
            self._name_function()
        if self._find_role("function") is None or has_own_functions():
            return self._guesses
        has_cas = bool(self._find_fields("Input", OLD_FIELDS)) or bool(self._mark_calls(_is_cas).any())
        self._join_comparisons()
        for condition in (_takes_nothing, _counts_by_one):
            self._clear_unset(self._find_role("argument"), condition)
        if self._find_role("result") is None:
            return self._guesses
        self._clear_unset(self._find_role("result"), _is_cas)
        flags, presence = (self._find_fields("Output", names) for names in (SUCCESS_FIELDS, PRESENCE_FIELDS))
        if len(presence) == 1:
            self._apply_presence(presence[0])
        if len(swapped := self._find_fields("Output", SWAP_FIELDS)) == 1:
            self._apply_swapped(swapped[0])
        if "false" in current_vocabulary().outcomes:  # the user has said what the flag means
            return self._guesses
        if len(flags) == 1 and not presence and self._is_presence(flags[0]):
            self._apply_presence(flags[0])
        elif len(flags) == 1:
            self._translate_flags(flags[0], is_for_cas=has_cas, flags_timeouts=flags_timeouts)
        return self._guesses

    def has_values_in_reads(self) -> bool:
        """Whether some read has a value in its input, where a model may keep the result."""
        argument = self._find_role("argument")
        if argument is None or self._find_role("function") is None:
            return False
        return bool(self._mark_set(argument)[self._mark_calls(lambda function: function.is_lookup)].any())

    def _name_function(self) -> None:
        """Take the function from a field such as `Kind`, or from a flag such as `IsWrite`."""
        if len(kinds := self._find_fields("Input", KIND_FIELDS)) == 1:
            self._table["Input.Op"] = self._table.pop(kinds[0])
            self._guesses.append(Guess("Input.Op", kinds[0]))
            return
        flags = self._find_fields("Input", WRITE_FLAGS | READ_FLAGS)
        if len(flags) != 1 or not self._table[flags[0]].types <= {bool, type(MISSING)}:
            return
        inputs = [cells for header, cells in self._table.items() if header.startswith("Input.")]
        if sum(bool in cells.types for cells in inputs) > 1:
            return  # another flag may stand for a third function
        is_write_flag = bool(self._find_fields("Input", WRITE_FLAGS))
        names = {True: "put", False: "get"} if is_write_flag else {True: "get", False: "put"}
        self._table["Input.Op"] = self._table.pop(flags[0]).recode(lambda cell: names.get(cell, cell))
        self._guesses.append(Guess("Input.Op", f"{names[True]} if {flags[0]}, and else {names[False]}"))

    def _find_role(self, role: str) -> str | None:
        headers = list(self._table)
        given = {role: name for role, name in self._user_roles.items() if name in self._table}
        index = assign_roles(headers, given).columns.get(role)
        return None if index is None else headers[index]

    def _find_fields(self, struct: str, names: Collection[str]) -> list[str]:
        parts = {header: header.partition(".") for header in self._table if header not in self._named}
        return [
            header
            for header, (parent, _, name) in parts.items()
            if parent == struct and normalise_name(name) in names
        ]

    def _mark_calls(self, condition: Callable[[Function], bool]) -> Mask:
        """Return the rows of the functions that meet the condition, with their returns if rows are events."""
        renamed, cells = current_vocabulary().functions, self._table[self._find_role("function") or ""]
        names = cells.recode(lambda cell: renamed.get(normalise_cell(cell), str(cell)))
        chosen = {name for name, function in meanings(names.distinct).items() if condition(function)}
        rows: Mask = names.map(chosen.__contains__, np.bool_)
        if "Event" not in self._table:
            return rows
        return np.isin(self._table["Id"].codes, self._table["Id"].codes[rows])

    def _mark_set(self, header: str) -> Mask:
        """Return the rows in which a field has another value than its zero."""
        return self._table[header].map(bool, np.bool_)

    def _join_comparisons(self) -> None:
        """Give a cas the pair of its two fields, and the other functions the one field that they set."""
        olds, news, values = (
            self._find_fields("Input", names) for names in (OLD_FIELDS, NEW_FIELDS, VALUE_FIELDS)
        )
        if len(olds) != 1 or len(news) > 1 or len(values) > 1 or not (news or values):
            return
        if normalise_name(olds[0].partition(".")[2]) in STORE_ROLE_BY_HEADER and self._has_store_details():
            return
        old, new, fields = olds[0], (news or values)[0], [*values, *olds, *news]
        is_cas = self._mark_calls(_is_cas)
        of_others = [header for header in fields if self._mark_set(header)[~is_cas].any()] or fields[:1]
        has_third = bool(news and values) and self._mark_set(values[0])[is_cas].any()
        # An expected value in a call that is no cas is the condition of a write.
        has_condition = old in of_others and self._mark_set(old)[~is_cas].any() and not old.endswith("1")
        if len(of_others) > 1 or has_third or has_condition:
            return
        if not is_cas.any() and (values or not self._mark_calls(_is_of_register).all()):
            return
        is_cas &= ~self._table[self._find_role("function") or ""].mark_missing()
        pairs = zip(self._table[old], self._table[new], strict=True)
        arguments = [
            [_restore_zero(first, second), _restore_zero(second, first)] if is_pair else other
            for is_pair, (first, second), other in zip(is_cas, pairs, self._table[of_others[0]], strict=True)
        ]
        for header in fields:
            del self._table[header]
        self._table["Input.Value"] = Column.of(arguments)
        self._has_pairs = True
        meaning = f"[{old}, {new}] for cas, and else {of_others[0]}"
        self._guesses.append(Guess("Input.Value", meaning))

    def _has_store_details(self) -> bool:
        """Whether there are versions or the like. The reader of stores then needs the columns as they are."""
        names = (normalise_name(header.rpartition(".")[2]) for header in self._table)
        roles = {*map(STORE_ROLE_BY_HEADER.get, names), *self._user_roles}
        return not roles.isdisjoint({*STORE_ROLES, "ttl"} - {"if_value", "succeeded", "change"})

    def _clear_unset(self, header: str | None, condition: Callable[[Function], bool]) -> None:
        """Clear a field `Value` in the calls of these functions, if it is zero in all of them."""
        if header is None or normalise_name(header.rpartition(".")[2]) not in VALUE_FIELDS:
            return
        rows = self._mark_calls(condition) & ~self._table[header].mark_type(bool)
        if rows.any() and not self._mark_set(header)[rows].any():
            self._table[header] = self._table[header].replace(rows, MISSING)

    def _apply_presence(self, flag: str) -> None:
        """Turn the zero beside `Exists: false` into nil, if that flag is true beside every other value.

        If some delete sets the flag, it is the result of the deletes.
        """
        result, has_flag, exists = (
            self._find_role("result") or "",
            self._table[flag].mark_type(bool),
            self._mark_set(flag),
        )
        reads = self._mark_calls(lambda function: function.may_find_nothing)
        deletes = self._mark_calls(lambda function: function.deletes_key) & has_flag
        is_absent = reads & has_flag & ~exists
        if self._mark_set(result)[is_absent | deletes].any() or exists[~(reads | deletes)].any():
            return
        self._table[result] = self._table[result].replace(is_absent, None)
        if exists[deletes].any():
            self._move_to_result(flag, deletes)
        del self._table[flag]
        self._guesses.append(Guess(f"{flag} false", "nothing was found"))

    def _apply_swapped(self, flag: str) -> None:
        """Make a flag such as `Swapped` the result of a cas, if it is the same in all other calls."""
        has_flag, is_true = self._table[flag].mark_type(bool), self._mark_set(flag)
        swaps = self._mark_calls(_is_cas) & has_flag
        has_result = self._mark_set(self._find_role("result") or "")[swaps].any()
        if not self._has_pairs or has_result or len(np.unique(is_true[has_flag & ~swaps])) > 1:
            return
        self._move_to_result(flag, swaps)
        del self._table[flag]
        self._guesses.append(Guess(flag, "whether a cas compared equal"))

    def _is_presence(self, flag: str) -> bool:
        """Whether a flag is Go's `value, ok`: true beside the values of reads, and never in a write."""
        is_ok, has_value = self._mark_set(flag), self._mark_set(self._find_role("result") or "")
        reads = self._mark_calls(lambda function: function.may_find_nothing)
        writes = self._mark_calls(lambda function: function.effect is Effect.WRITE) & self._table[
            flag
        ].mark_type(bool)
        is_only_in_reads = is_ok[reads].any() and not is_ok[~reads].any()
        return bool(is_only_in_reads and writes.sum() >= _MIN_UNSET_WRITES and is_ok[reads & has_value].all())

    def _move_to_result(self, flag: str, rows: Mask) -> None:
        result, is_true = self._find_role("result") or "", self._mark_set(flag)
        self._table[result] = (
            self._table[result].replace(rows & is_true, True).replace(rows & ~is_true, False)
        )

    def _translate_flags(self, flag: str, *, is_for_cas: bool, flags_timeouts: bool) -> None:
        """Make a flag such as `Ok` true in the calls that do not set it, and move it to the result of a cas.

        If it is false in all writes, these may also have failed or timed out. So that needs more evidence.
        """
        result, has_flag = self._find_role("result") or "", self._table[flag].mark_type(bool)
        is_ok, has_value = self._mark_set(flag), self._mark_set(result)
        reads = self._mark_calls(lambda function: function.is_lookup) & has_flag
        swaps = self._mark_calls(_is_cas) & has_flag
        writes = self._mark_calls(lambda function: function.overwrites or function.deletes_key) & has_flag
        if is_ok[reads].any():
            return
        if has_value[reads].any():
            self._set_flags(
                flag, reads, Guess(f"{flag} of reads", "not set, since it is false beside their values")
            )
        has_success = has_value[reads].any() or is_ok[swaps].any() or (is_for_cas and flags_timeouts)
        has_other_purpose = flags_timeouts or (is_for_cas and writes.sum() > 1)
        if not (has_success and has_other_purpose) or is_ok[~swaps].any():
            return
        if not has_value[swaps].any():
            self._move_to_result(flag, swaps)
        self._set_flags(flag, has_flag, Guess(flag, "whether a cas compared equal, and else not set"))

    def _set_flags(self, flag: str, rows: Mask, guess: Guess) -> None:
        self._table[flag] = self._table[flag].replace(rows, True)
        self._guesses.append(guess)


def _is_cas(function: Function) -> bool:
    return function.argument is ArgumentKind.OLD_AND_NEW


def _takes_nothing(function: Function) -> bool:
    return function.argument is ArgumentKind.NONE


def _counts_by_one(function: Function) -> bool:
    return function.argument is ArgumentKind.AMOUNT and function.name in ("inc", "dec")


def _is_of_register(function: Function) -> bool:
    return function.is_lookup or function.overwrites


def _restore_zero(cell: Any, other: Any) -> Any:
    """With the tag `omitempty`, Go leaves out a zero. The other field of the pair shows its type.

    An empty string is nil, as in the other cells of a table.
    """
    if cell is not MISSING:
        return None if cell == "" else cell
    return 0 if type(other) is int else None
