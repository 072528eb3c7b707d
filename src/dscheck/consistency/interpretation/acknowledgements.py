"""Normalisation of the results of updates, which may be mere acknowledgements or carry information.

Clients record whatever the system returned: nothing, `OK`, `true`, a row count, the new length of a queue. A
checker may rely only on results whose meaning is certain.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck._compat import aliases
from dscheck.common.account import Account, Guess, Omission
from dscheck.consistency.interpretation.counter_results import are_counter_values, may_be_wrong_values
from dscheck.consistency.interpretation.delete_results import drop_uncertain_deletes, interpret_deletes
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.meanings import PUTS_AND_TAKES, declared_functions
from dscheck.specifications.specification import Specification

_OBSERVATIONS: Final = (ResultKind.VALUE, ResultKind.VALUE_OR_NIL, ResultKind.TOKEN, ResultKind.FIELDS)
AMBIGUOUS: Final = ...
"""The meaning of a result that may denote either success or failure."""
_REMEDIES: Final = {
    ResultKind.ACKNOWLEDGEMENT: 'record "type": "fail" for a failure, and the result null for a success',
    ResultKind.SUCCESS: 'record true or false, or "type": "fail"',
    ResultKind.BOOLEAN: "record true or false",
}
_ALWAYS_SUCCESSFUL: Final = (ResultKind.ACKNOWLEDGEMENT, ResultKind.CHANGED)
_REPORTING_CHANGES: Final = (ResultKind.CHANGED, ResultKind.NUMBER)
_ACKNOWLEDGEMENTS: Final = frozenset({"ok", "done", "success", "succeeded", "stored", "acknowledged", "ack"})
_COUNTER_ADVICE: Final = "; if they are the new value, call the function add_and_get"


def list_result_kinds(model: str | Specification) -> dict[str, ResultKind]:
    """Return the kind of each function's results, unless they are observations of the state."""
    functions = declared_functions(model).values()
    return {function.name: function.result for function in functions if function.result not in _OBSERVATIONS}


RESULT_KINDS: Final = {name: list_result_kinds(name) for name in SPECIFICATIONS}
"""`list_result_kinds` of each built-in type. It exists only for its released name, `ANSWERS`."""


def normalise_results(
    history: History, specification: Specification, *, keeps_acknowledgements: bool = False
) -> tuple[History, tuple[str, ...]]:
    """Replace the results of updates with true, false or nil; return the history and any warnings.

    Raises HistoryError for a result whose meaning is ambiguous.
    """
    kinds = list_result_kinds(specification)
    if keeps_acknowledgements:
        kinds = {name: kind for name, kind in kinds.items() if kind is not ResultKind.ACKNOWLEDGEMENT}
        history = restore_echoes(history)
    if not kinds:
        return history, ()
    datatype = "" if is_own(specification) else specification.name
    is_uninterpreted = (history.outcome == OK) & (history.result != NIL)
    if datatype == "kv":
        history, interpreted = interpret_deletes(history)
        is_uninterpreted[interpreted] = False
    result, warnings, left_out = history.result.copy(), [], []
    for function in history.functions:
        rows = np.flatnonzero(history.calls(function) & is_uninterpreted)
        if datatype == "payments" and function == "pay":
            receipts = (history.values.value(code) for code in result[rows].tolist())
            is_acknowledged = np.array([*map(_is_acknowledgement, receipts)], np.bool_)
            if are_receipts(history, rows[~is_acknowledged]):
                result[rows[is_acknowledged & (result[rows] != history.values.code(False))]] = NIL
                continue
        is_owned = function == "acquire" and specification.knows_processes
        if (
            is_owned
            and (result[rows] == 1).all()
            and all(example is None for example in _get_other_results(history, function))
        ):
            result[rows] = NIL  # SETNX returns 1 for success; fencing tokens would differ
        if function not in kinds or not len(rows):
            continue
        if datatype == "counter" and are_counter_values(history, rows):
            continue
        echoes = _mark_echoes(history, rows, kinds[function])
        result[rows[echoes]] = NIL
        others = rows[~echoes]
        codes, first, inverse = np.unique(result[others], return_index=True, return_inverse=True)
        values = [history.values.value(code) for code in codes.tolist()]
        result[others] = _encode_meanings(history, values, others[first], function, kinds[function])[inverse]
        unchecked = [value for value in values if not _is_acknowledgement(value)]
        if unchecked and kinds[function] in _ALWAYS_SUCCESSFUL:
            hint = _COUNTER_ADVICE if datatype == "counter" else ""
            hint = _describe_second_receipt(history, rows) if datatype == "payments" else hint
            warnings.append(
                f"results of {function}, such as {format_value(unchecked[0])}, are not checked{hint}"
            )
            left_out.append(_describe_unchecked(history, datatype, function, rows))
    account = history.account + Account(left_out=tuple(left_out))
    return replace(history, result=result, account=account), tuple(warnings)


def restore_echoes(history: History) -> History:
    """Put back the results that the reader has cleared because they repeat the argument."""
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
        raise history.error_at(int(rows[index]), problem, fix=_REMEDIES[kind])
    return np.array([history.values.code(meaning) for meaning in meanings], np.int64)


def _describe_unchecked(history: History, datatype: str, function: str, rows: Codes) -> Omission:
    """Describe results that are read as acknowledgements, and whether they suggest a violation."""
    suspicion = ""
    if datatype == "counter" and may_be_wrong_values(history, rows):
        suspicion = "they look like values of the counter, but not all of them fit"
    elif datatype == "payments" and _are_unshared(history, rows):
        suspicion = _describe_second_receipt(history, rows).removeprefix("; ")
    elif datatype == "set" and _changes_too_often(history, function, rows):
        suspicion = f"if 1 means that the set changed, as for Redis, one {function} too many returned it"
        remedy = "record true and false for that, or null if they only acknowledge the call"
        return Omission(f"results of {function}", len(rows), suspicion, remedy, may_hide_violation=True)
    if not suspicion:
        return Omission(f"results of {function}", len(rows), "read as acknowledgements", ignored=True)
    remedy = "record null if they only acknowledge the call" + (
        _COUNTER_ADVICE if datatype == "counter" else ""
    )
    return Omission(f"results of {function}", len(rows), suspicion, remedy, may_hide_violation=True)


def _changes_too_often(history: History, function: str, rows: Codes) -> bool:
    """Whether results are 0 and 1, and an element has more 1s than the opposite calls on it allow."""
    if not np.isin(history.result[rows], (0, 1)).all():
        return False

    def count_elements(chosen: Codes) -> Counter[tuple[int, int]]:
        return Counter(zip(history.key[chosen].tolist(), history.argument[chosen].tolist(), strict=True))

    undone = np.flatnonzero(
        history.calls("add", "remove") & ~history.calls(function) & (history.outcome != FAIL)
    )
    surplus = count_elements(rows[history.result[rows] == 1]) - count_elements(undone)
    return max(surplus.values(), default=0) > 1


class OtherPartitionResults(dict[str, list[object]]):
    """An internal hint for out-of-core checks: by function, one example of each kind of result."""


def _get_other_results(history: History, function: str) -> list[Any]:
    """In an out-of-core check, return one example of each kind of the function's results; else nothing."""
    hint = history.hints.get("elsewhere")
    return list(hint.get(function, ())) if isinstance(hint, OtherPartitionResults) else []


def are_receipts(history: History, rows: Codes) -> bool:
    """Whether the results of `pay` are receipts: there are several payments, and no two share one."""
    return (
        _are_unshared(history, rows)
        and len({payment for payment, _ in _list_payment_results(history, rows)}) > 1
    )


def _are_unshared(history: History, rows: Codes) -> bool:
    """Whether no two payments returned the same value."""
    payment_by_result: dict[int, int] = {}
    return all(
        payment_by_result.setdefault(result, payment) == payment
        for payment, result in _list_payment_results(history, rows)
    )


def _describe_second_receipt(history: History, rows: Codes) -> str:
    """Return a hint about a payment with two different results, which may be mere words such as `created`."""
    first_results: dict[int, int] = {}
    for payment, result in _list_payment_results(history, rows):
        if first_results.setdefault(payment, result) != result:
            name, first, second = (
                format_value(history.values.value(code)) for code in (payment, first_results[payment], result)
            )
            return f"; if {first} and {second} are receipts, {name} was paid twice"
    return ""


def _list_payment_results(history: History, rows: Codes) -> Iterator[tuple[int, int]]:
    """Yield the codes of the payment and of the result for each call."""
    for argument, result in zip(history.argument[rows].tolist(), history.result[rows].tolist(), strict=True):
        payment, *_ = history.values.item_codes(argument) if COMPOUND <= argument < ATOM else (argument,)
        yield payment, result


def _mark_echoes(history: History, rows: Codes, kind: ResultKind) -> npt.NDArray[np.bool_]:
    """Return the rows whose result only repeats the argument."""
    if kind is ResultKind.BOOLEAN:
        return np.zeros(len(rows), np.bool_)
    booleans = (
        [] if kind is ResultKind.ACKNOWLEDGEMENT else [history.values.code(True), history.values.code(False)]
    )
    echoes: npt.NDArray[np.bool_] = history.result[rows] == history.argument[rows]
    if kind is ResultKind.NUMBER:
        echoes &= history.result[rows] >= COMPOUND
    return echoes & ~np.isin(history.result[rows], booleans)


def treat_true_as_acknowledgement(
    history: History, specification: Specification
) -> tuple[History, tuple[str, ...]] | None:
    """Read `true` as a mere acknowledgement for each function that never returned `false`.

    `history` must come from `normalise_results`. Returns the new history and its warnings, or None if no
    function qualifies. The new account records that this may hide a violation.
    """
    if type(specification) is KeyValue:
        return drop_uncertain_deletes(history, _get_other_results(history, "delete"))
    kinds = list_result_kinds(specification)
    true_code, false_codes = history.values.code(True), (history.values.code(False), 0)
    result, warnings, account = history.result.copy(), [], history.account
    for function in history.functions:
        rows = history.calls(function) & (history.outcome == OK)
        is_true = rows & (result == true_code)
        has_false = np.isin(result[rows], false_codes).any()
        has_false |= any(
            isinstance(example, int) and not example for example in _get_other_results(history, function)
        )
        if kinds.get(function) in _REPORTING_CHANGES and is_true.any() and not has_false:
            result[is_true] = NIL
            warnings.append(f"{function} never returned false, so true is read as a mere acknowledgement")
            doubt = Omission(
                f"results of {function}",
                int(is_true.sum()),
                "all are true, which is a violation if true means that the call changed the object",
                "record null if they only acknowledge the call",
                may_hide_violation=True,
            )
            guess = Guess(f"true from {function}", "done")
            account += Account(guesses=(guess,), left_out=(doubt,))
    return (replace(history, result=result, account=account), tuple(warnings)) if warnings else None


@aliases.keywords({"answer": "kind"})
def interpret_result(value: Any, kind: ResultKind) -> Any:
    """Return True, False, None for a mere acknowledgement, AMBIGUOUS, or the value of a NUMBER."""
    if kind is ResultKind.BOOLEAN:
        return bool(value) if value in (0, 1) else AMBIGUOUS
    if kind is ResultKind.NUMBER:
        return None if isinstance(value, str) and _is_acknowledgement(value) else value
    if isinstance(value, bool) and kind is not ResultKind.ACKNOWLEDGEMENT:
        return value
    if kind in _ALWAYS_SUCCESSFUL:
        return AMBIGUOUS if value is False else None
    return None if value == 1 or _is_acknowledgement(value) else AMBIGUOUS


def _is_acknowledgement(value: Any) -> bool:
    """Whether a result is a boolean or a word such as "OK"."""
    return isinstance(value, bool) or (
        isinstance(value, str) and value.lower().strip(":+ ") in _ACKNOWLEDGEMENTS
    )


def is_falsifiable(history: History, specification: Specification) -> bool:
    """Whether any successful operation observes something, rather than being an update that is always legal.

    `history` must come from `normalise_results`.
    """
    kinds = list_result_kinds(specification)
    blind_functions = {name for name, kind in kinds.items() if kind in _ALWAYS_SUCCESSFUL}
    blind_functions.update(specification.blind)
    numbers = [number for number, name in enumerate(history.functions) if name in blind_functions]
    observes = (history.result != NIL) | ~np.isin(history.function, numbers)
    return bool(((history.outcome == OK) & observes).any())


def warn_of_untaken_element(history: History, specification: Specification) -> tuple[str, ...]:
    """Return a warning if an element was never removed although a later removal failed.

    The client may have recorded an empty result as a failure, which the checker ignores.
    """
    if specification.name not in PUTS_AND_TAKES:
        return ()
    put, take = PUTS_AND_TAKES[specification.name]
    takes = history.calls(take)
    failed = takes & (history.outcome == FAIL)
    if not failed.any() or (takes & (history.outcome == INFO)).any():
        return ()
    latest = history.invoked[failed].max()
    puts = np.flatnonzero(history.calls(put) & (history.outcome == OK) & (history.returned < latest))
    untaken = puts[~np.isin(history.argument[puts], history.result[takes & (history.outcome == OK)])]
    if not len(untaken):
        return ()
    element = format_value(history.values.value(int(history.argument[untaken[0]])))
    return (
        f"{element} was never removed, although a {take} failed later: if that found nothing, record it as "
        "ok with the result null",
    )


aliases.names(
    __name__,
    {
        "ANSWERS": "RESULT_KINDS",
        "Answer": "ResultKind",
        "UNCLEAR": "AMBIGUOUS",
        "meaning": "interpret_result",
        "untaken_warnings": "warn_of_untaken_element",
        "with_clear_results": "normalise_results",
        "with_true_as_done": "treat_true_as_acknowledgement",
    },
)
