"""Decide what the results of updates mean: some carry information, and others only acknowledge the call.

Clients record whatever the system returned: nothing, `OK`, `true`, a row count, the new length of a queue. A
checker may rely only on results whose meaning is certain. So each is replaced with True, False, or None for a
mere acknowledgement, according to the function's `ResultKind`:

>>> interpret_result("OK", ResultKind.ACKNOWLEDGEMENT) is None  # from a write
True
>>> interpret_result(0, ResultKind.BOOLEAN)  # from a set's contains
False
>>> interpret_result(7, ResultKind.SUCCESS) is AMBIGUOUS  # from a compare-and-set; the history is invalid
True

The kinds of results of updates are:

    kind              example            true   false       other results
    ACKNOWLEDGEMENT   write              None   ambiguous   None
    CHANGED           a set's add        kept   kept        None
    SUCCESS           compare-and-set    kept   kept        None for 1 or a word like "OK"; else ambiguous
    BOOLEAN           a set's contains   kept   kept        1 and 0 are true and false; else ambiguous
    NUMBER            a count            kept   kept        None for a word like "OK"; else kept
"""

from dataclasses import replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Doubt, Guess, Omission, name_doubt
from dscheck.common.lexicon.outcomes import is_acknowledgement
from dscheck.common.option_names import format_option
from dscheck.consistency.interpretation.delete_results import drop_uncertain_deletes
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.meanings import PUTS_AND_TAKES, declared_functions
from dscheck.specifications.specification import Specification

_OBSERVATIONS: Final = (ResultKind.VALUE, ResultKind.VALUE_OR_NIL, ResultKind.TOKEN, ResultKind.FIELDS)
"""The kinds of results that show the state. The specification's `step` checks them as they are."""
AMBIGUOUS: Final = ...
"""The meaning of a result that may denote either success or failure."""
_FIXES: Final = {
    ResultKind.ACKNOWLEDGEMENT: 'record "type": "fail" for a failure, and the result null for a success',
    ResultKind.SUCCESS: 'record true or false, or "type": "fail"',
    ResultKind.BOOLEAN: "record true or false",
}
_ALWAYS_SUCCESSFUL: Final = (ResultKind.ACKNOWLEDGEMENT, ResultKind.CHANGED)
"""The kinds of results that cannot report a failure."""
_REPORTING_CHANGES: Final = (ResultKind.CHANGED, ResultKind.NUMBER)
"""The kinds of results that can say whether the call changed the object."""
_CHANGED_ECHO: Final = ("most repeat the argument, but some differ", "record the argument, or null")
_METHOD_RESULT: Final = ("Lincheck compares them too", "check them with a data type of your own")


def list_result_kinds(model: str | Specification) -> dict[str, ResultKind]:
    """Return the kind of each function's results, unless they are observations of the state."""
    functions = declared_functions(model).values()
    return {function.name: function.result for function in functions if function.result not in _OBSERVATIONS}


def normalise_results(
    history: History,
    specification: Specification,
    *,
    keeps_acknowledgements: bool = False,
    is_initial_unknown: bool = False,
) -> History:
    """Replace the results of updates with true, false or nil.

    Args:
        keeps_acknowledgements: leave acknowledgements and echoes as they were recorded, for a user's `step`.
        is_initial_unknown: the object's initial state is unknown, which the data type's own rules may need.

    Raises:
        HistoryError: the meaning of a result is ambiguous.
    """
    kinds = list_result_kinds(specification)
    if keeps_acknowledgements:
        kinds = {name: kind for name, kind in kinds.items() if kind is not ResultKind.ACKNOWLEDGEMENT}
        history = restore_echoes(history)
    if not kinds:
        return history
    data_type = get_exact_type(specification)
    is_uninterpreted = (history.outcome == OK) & (history.result != NIL)
    # The data type's own rules come first, such as that a counter's `add` may return the new value.
    history, interpreted = data_type.interpret_results(history, is_initial_unknown=is_initial_unknown)
    is_uninterpreted[interpreted] = False
    result, left_out = history.result.copy(), []
    for function in history.functions:
        rows = np.flatnonzero(history.calls(function) & is_uninterpreted)
        # A lock with an owner may return a fencing token. If every result is 1, they are no tokens, but the
        # success of a command like Redis's SETNX.
        if function == "acquire" and specification.knows_processes and _are_all_one(history, rows):
            result[rows] = NIL
        if function not in kinds or not len(rows):
            continue
        echoes = _mark_echoes(history, rows, kinds[function])
        result[rows[echoes]] = NIL
        others = rows[~echoes]
        if kinds[function] is ResultKind.NUMBER:  # only a word changes, so nothing else is decoded
            others = others[result[others] >= ATOM]
        codes, first, inverse = np.unique(result[others], return_index=True, return_inverse=True)
        values = [history.values.value(code) for code in codes.tolist()]
        result[others] = _encode_meanings(history, values, others[first], function, kinds[function])[inverse]
        # A result such as the 5 of `enqueue(a) -> 5` has become nil, although it may carry information.
        unchecked = [value for value in values if not is_acknowledgement(value)]
        if unchecked and kinds[function] in _ALWAYS_SUCCESSFUL:
            note, doubt = data_type.explain_unchecked(history, function, rows)
            name = name_doubt("unchecked-results", function)
            if not note and _are_changed_echoes(history, function, others):
                doubt = doubt or Doubt(*_CHANGED_ECHO, name=name)
            if history.is_from_lincheck and not all(isinstance(value, bool) for value in unchecked):
                doubt = doubt or Doubt(*_METHOD_RESULT, name=name)
            left_out.append(_describe_unchecked(function, len(rows), note, doubt))
    account = history.account + Account(left_out=tuple(left_out))
    return replace(history, result=result, account=account)


def _are_changed_echoes(history: History, function: str, others: Codes) -> bool:
    """Whether so many calls repeat their argument that the results of the `others` seem wrong."""
    if history.echoed is None:
        return False
    repeated = history.argument[history.echoed & history.calls(function)]
    # Jepsen's clients echo by convention, so fewer echoes suffice. But a constant result, such as a count of
    # rows, equals some arguments by chance.
    is_constant = len(np.union1d(repeated, history.result[others])) == 1
    if history.is_from_jepsen and not is_constant:
        return len(others) <= len(repeated) // 2
    return len(others) <= len(repeated) // 4


def _are_all_one(history: History, acquires: Codes) -> bool:
    """Whether these calls of `acquire` all returned 1, and an out-of-core check has no example of a result.

    An example other than None means that another partition may have a real token.
    """
    elsewhere = _get_other_results(history, "acquire")
    return bool((history.result[acquires] == 1).all()) and all(example is None for example in elsewhere)


def restore_echoes(history: History) -> History:
    if history.echoed is None:
        return history
    return replace(history, result=np.where(history.echoed, history.argument, history.result), echoed=None)


def _encode_meanings(
    history: History, results: list[Any], rows: Codes, function: str, kind: ResultKind
) -> Codes:
    """Return the code of each result's meaning. For an ambiguous one, raise HistoryError at its row."""
    meanings = [interpret_result(result, kind) for result in results]
    if AMBIGUOUS in meanings:
        index = meanings.index(AMBIGUOUS)
        problem = f"{function} returned {format_value(results[index])}, which is neither success nor failure"
        raise history.error_at(int(rows[index]), problem, fix=_FIXES[kind])
    return np.array([history.values.code(meaning) for meaning in meanings], np.int64)


def _describe_unchecked(function: str, count: int, note: str, doubt: Doubt | None) -> Omission:
    what = f"results of {function}"
    if doubt is None:
        reason = f"read as acknowledgements; {note}" if note else "read as acknowledgements"
        return Omission(what, count, reason, name=name_doubt("unchecked-results", function))
    return Omission(what, count, doubt.reason, doubt.remedy, may_hide_violation=True, name=doubt.name)


class OtherPartitionResults(dict[str, list[object]]):
    """By function, one example of each kind of result in the whole history.

    An out-of-core check passes it to each partition in the hint `elsewhere`, so that all interpret results
    alike.
    """


def _get_other_results(history: History, function: str) -> list[Any]:
    """In an out-of-core check, return one example of each kind of the function's results; else nothing."""
    hint = history.hints.get("elsewhere")
    return list(hint.get(function, ())) if isinstance(hint, OtherPartitionResults) else []


def _mark_echoes(history: History, rows: Codes, kind: ResultKind) -> npt.NDArray[np.bool_]:
    """Return, for each of `rows`, whether its result only repeats the argument.

    A BOOLEAN result is never an echo: `contains(1) -> 1` means true.
    """
    if kind is ResultKind.BOOLEAN:
        return np.zeros(len(rows), np.bool_)
    echoes: npt.NDArray[np.bool_] = history.result[rows] == history.argument[rows]
    if kind is ResultKind.NUMBER:
        echoes &= history.result[rows] >= COMPOUND  # a small integer may be the real count or value
    # True and false have a meaning of their own, unless any result is an acknowledgement.
    if kind is not ResultKind.ACKNOWLEDGEMENT and echoes.any():  # finding their codes decodes all values
        echoes &= ~np.isin(history.result[rows], [history.values.code(True), history.values.code(False)])
    return echoes


def treat_true_as_acknowledgement(history: History, specification: Specification) -> History | None:
    """Read `true` as a mere acknowledgement for each function that never returned `false`.

    Two calls `add(1) -> true` on a set are a violation if `true` means that the set changed, but some clients
    return it for every call. So this is tried after a violation.

    `history` must come from `normalise_results`. Returns the new history, or None if no
    function qualifies. The new account records that this may hide a violation.
    """
    # In a key-value store, the results in question are those of `delete`, which has a rule of its own.
    if type(specification) is KeyValue:
        return drop_uncertain_deletes(history, _get_other_results(history, "delete"))
    kinds = list_result_kinds(specification)
    # A count of 0 says "no change" too. The code of 0 is 0.
    true_code, false_codes = history.values.code(True), (history.values.code(False), 0)
    result, account = history.result.copy(), history.account
    remedy = "record null if they only acknowledge the call"
    if history.is_from_lincheck:
        remedy = f"if it is a set, and no list, use {format_option('model', 'set')}"
    for function in history.functions:
        rows = history.calls(function) & (history.outcome == OK)
        is_true = rows & (result == true_code)
        has_false = np.isin(result[rows], false_codes).any()
        has_false |= any(
            isinstance(example, int) and not example for example in _get_other_results(history, function)
        )
        if kinds.get(function) in _REPORTING_CHANGES and is_true.any() and not has_false:
            result[is_true] = NIL
            doubt = Omission(
                f"results of {function}",
                int(is_true.sum()),
                "all are true, which is a violation if true means that the call changed the object",
                remedy,
                may_hide_violation=True,
                name=name_doubt("unchecked-results", function),
            )
            guess = Guess(f"true from {function}", "done")
            account += Account(guesses=(guess,), left_out=(doubt,))
    return None if account is history.account else replace(history, result=result, account=account)


def interpret_result(value: Any, kind: ResultKind) -> Any:
    """Return True, False, None for a mere acknowledgement, AMBIGUOUS, or the value of a NUMBER."""
    if kind is ResultKind.BOOLEAN:
        return bool(value) if value in (0, 1) else AMBIGUOUS
    if kind is ResultKind.NUMBER:
        return None if isinstance(value, str) and is_acknowledgement(value) else value
    if isinstance(value, bool) and kind is not ResultKind.ACKNOWLEDGEMENT:
        return value
    if kind in _ALWAYS_SUCCESSFUL:
        return AMBIGUOUS if value is False else None
    return None if value == 1 or is_acknowledgement(value) else AMBIGUOUS


def is_falsifiable(history: History, specification: Specification) -> bool:
    """Whether any successful operation observes something, unlike an update without a result.

    `history` must come from `normalise_results`.
    """
    kinds = list_result_kinds(specification)
    silent = [name for name, kind in kinds.items() if kind in (*_ALWAYS_SUCCESSFUL, ResultKind.NUMBER)]
    observes = (history.result != NIL) | ~history.calls(*silent, *specification.blind)
    return bool(((history.outcome == OK) & observes).any())


def report_untaken_elements(history: History, specification: Specification) -> History:
    """List the elements that were never removed although a later removal on their key failed.

    The client may have recorded an empty result as a failure, which the checker ignores.
    """
    if specification.name not in PUTS_AND_TAKES:
        return history
    put, take = PUTS_AND_TAKES[specification.name]
    takes = history.calls(take)
    failed = takes & (history.outcome == FAIL)
    # A removal with an unknown outcome (INFO) may have taken the element.
    failed &= ~np.isin(history.key, history.key[takes & (history.outcome == INFO)])
    if not failed.any():
        return history
    # The rows are in the order of their invocations, so each key keeps its latest.
    latest = dict(zip(history.key[failed].tolist(), history.invoked[failed].tolist(), strict=True))
    succeeded = (history.outcome == OK) & np.isin(history.key, history.key[failed])
    removals, puts = takes & succeeded, history.calls(put) & succeeded
    taken = set(zip(history.key[removals].tolist(), history.result[removals].tolist(), strict=True))
    keys, codes, ends = (
        column[puts].tolist() for column in (history.key, history.argument, history.returned)
    )
    count = sum(
        end < latest[key] and (key, code) not in taken
        for key, code, end in zip(keys, codes, ends, strict=True)
    )
    reason = (
        f"never removed, although a {take} failed later: if that found nothing, record it as ok with the "
        "result null"
    )
    return with_account(
        history, left_out=[count_omission(count, "element", reason, ignored=True, name="untaken-elements")]
    )
