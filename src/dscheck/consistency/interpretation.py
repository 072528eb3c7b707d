"""Bring recorded operations into the form that the data type takes, in memory and in partitions alike."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.function_names import canonicalise_functions, restore_queue_methods
from dscheck.consistency.level_result import LevelResult, undecided_if_violated
from dscheck.consistency.queue_status import drop_status_calls, find_cleared_keys
from dscheck.consistency.vacuity import build_call
from dscheck.histories.history import FAIL, SCAN, History, select_rows
from dscheck.histories.not_found import is_named_like_a_read, with_raised_reading
from dscheck.histories.options import Excuse, mark_excused, without_options
from dscheck.histories.watched_calls import iter_watched, with_all_arguments
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.specification import REFUSED, Specification

EXCUSED: Final = "the apparent violation may be due to"
_CHECKED_BY_NAME: Final = ("log", "total-queue", "bank")
_UNLIKELY_RESULT: Final = "a result that no call returns"


class Interpretation(NamedTuple):
    history: History
    excuses: Mapping[int, Excuse]
    """By the code of a key."""


def is_own(model: str | Specification | None) -> bool:
    """Whether the model is a user's specification."""
    return isinstance(model, Specification) and type(model) is not SPECIFICATIONS.get(model.name)


def name_for_checks(model: Specification) -> str:
    """Return the name by which the checkers know a specification.

    Some built-in types have checkers that do not call `step`. A user's own `step` must not be taken for them.
    """
    built_in = SPECIFICATIONS.get(model.name) if model.name in _CHECKED_BY_NAME else None
    is_namesake = built_in is not None and type(model).step is not built_in.step
    return f"user-defined {model.name}" if is_namesake else model.name


def interpret(
    history: History, model: str | Specification | None, *, all_arguments: bool = False
) -> Interpretation:
    """Apply `leave_out_extras`, and give the functions the names of the data type."""
    history, excuses = leave_out_extras(history, model, all_arguments=all_arguments)
    if isinstance(model, Specification):
        return Interpretation(restore_queue_methods(history, model), excuses)
    return Interpretation(canonicalise_functions(history, model), excuses)


def leave_out_extras(
    history: History, model: str | Specification | None, *, all_arguments: bool = False
) -> Interpretation:
    """Account for what the data type lacks: errors of reads, options, and the status calls of a queue.

    Args:
        all_arguments: keep the options of watched calls, as a part of their argument.
    """
    functions = model.functions if isinstance(model, Specification) else ()
    excuses: dict[int, Excuse] = {}
    if history.watched is not None:
        history = _restore_method_names(history, functions if is_own(model) else ())
        shown = with_all_arguments(history) if all_arguments else history
        raised = [row for row, call in iter_watched(shown) if call.error and _is_read(shown, row, model)]
        history = with_raised_reading(history, raised)
        if all_arguments:
            history = replace(with_all_arguments(history), watched=None)
        else:
            history, excuses = without_options(
                history, starts_empty=_starts_empty(history, model), is_built_in=not is_own(model)
            )
    kept = drop_status_calls(history, functions)
    if kept is not history and "empty" not in functions:
        excuses |= dict.fromkeys(
            find_cleared_keys(history), Excuse("a call of empty, which may clear the queue")
        )
    return Interpretation(kept, excuses)


def _restore_method_names(history: History, specified: Sequence[str]) -> History:
    """Give calls such as `put_nowait` their own name again, if the specification has it."""
    methods = {row: call.method for row, call in iter_watched(history) if call.method in specified}
    if not methods:
        return history
    functions = tuple(dict.fromkeys([*history.functions, *methods.values()]))
    column = history.function.copy()
    column[list(methods)] = [functions.index(name) for name in methods.values()]
    return replace(history, functions=functions, function=column)


def _starts_empty(history: History, model: str | Specification | None) -> bool:
    if history.hints.get("initial") is not None:
        return False
    if not isinstance(model, Specification):
        return "initial" not in (model or "")
    with suppress(Exception):  # the check reports it
        return model.initial() is None if is_own(model) else model.beginning is None
    return False


def _is_read(history: History, row: int, model: str | Specification | None) -> bool:
    """Whether the operation returns nil if it finds nothing."""
    function = history.functions[history.function[row]]
    if is_named_like_a_read(function):
        return True
    if isinstance(model, Specification) and is_own(model):
        with suppress(Exception):
            call, empty = build_call(history, row, model), model.initial()
            return function in model.pure or (
                model.step(empty, replace(call, result=None)) == empty
                and model.step(empty, replace(call, result=_UNLIKELY_RESULT)) is REFUSED
            )
    return False


def excuse_violations(
    interpretation: Interpretation,
    results: list[LevelResult],
    check: Callable[[History], Iterable[LevelResult]],
    *,
    is_keyed: bool,
) -> list[LevelResult]:
    """Keep only the violations that remain without the excused operations; the others are undecided.

    Args:
        check: checks another history at the same levels.
        is_keyed: whether the keys are independent objects.
    """
    history, excuses = interpretation
    is_accepted = history.account.allow_vacuous  # the user accepts what was left out
    excuses = {} if is_accepted else excuses
    if not (excuses or history.suspects) or all(one.verdict is not Verdict.VIOLATED for one in results):
        return results
    rest = _without_excused(history, excuses, is_keyed=is_keyed)
    rechecked = () if rest is None else check(rest)
    remaining = {result.level: result for result in rechecked if result.verdict is Verdict.VIOLATED}

    def excuse(result: LevelResult) -> LevelResult:
        if result.level in remaining:
            return replace(remaining[result.level], account=result.account)
        cause = _name_cause(history, excuses, result)
        if is_accepted:
            return replace(result, warnings=(*result.warnings, f"the violation may be due to {cause}"))
        return undecided_if_violated(result, f"{EXCUSED} {cause}")

    return [excuse(result) if result.verdict is Verdict.VIOLATED else result for result in results]


def _without_excused(history: History, excuses: Mapping[int, Excuse], *, is_keyed: bool) -> History | None:
    """Return the history in which nothing happens on the excused keys; None if nothing else is left."""
    if any(suspect.keys is None for suspect in history.suspects):
        return None
    keys = [key for suspect in history.suspects for key in suspect.keys or ()]
    if (micro := history.micro) is not None and not excuses:
        kept = ~np.isin(micro.key, keys) & (micro.kind != SCAN)  # a scan may return any key
        had_steps, micro = np.diff(micro.offsets) > 0, micro.select(kept)
        excused = np.where(had_steps, np.diff(micro.offsets) == 0, np.isin(history.key, keys))
    else:
        excused = mark_excused(history, excuses) | np.isin(history.key, keys) | (not is_keyed)
    outcome = np.where(excused, np.uint8(FAIL), history.outcome)
    return None if excused.all() else replace(history, outcome=outcome, micro=micro)


def _name_cause(history: History, excuses: Mapping[int, Excuse], result: LevelResult) -> str:
    """Name what could explain a violation, preferring what touches the keys of its witnesses."""
    if not history.suspects:
        return next(iter(excuses.values())).cause
    witnesses = select_rows(
        history, np.array([row for one in result.anomalies for row in one.witness.operations], np.int64)
    )
    keys = set((witnesses.key if witnesses.micro is None else witnesses.micro.key).tolist())
    touching = [one for one in history.suspects if one.keys is None or one.keys & keys] or history.suspects
    causes = " or ".join(dict.fromkeys(one.cause for one in touching))
    return f"{causes}; {touching[0].remedy}" if touching[0].remedy else causes
