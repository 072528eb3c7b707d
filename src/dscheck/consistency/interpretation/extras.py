"""Leave out the parts of calls that the data type lacks.

Watched calls have extras that a specification does not know:

    recorded                    checked as
    get("k") raises KeyError    a read that found nothing
    set("k", 1, ttl=5)          a write of 1; the `ttl` is noted, since it may explain a violation on "k"
    qsize() -> 3                nothing: the call is left out
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from dscheck.consistency.interpretation.python_containers import (
    equate_default_with_nil,
    translate_container_calls,
    without_initial_entries,
)
from dscheck.consistency.interpretation.queue_status import drop_status_calls, find_cleared_keys
from dscheck.histories.capture.options import LeftOutOption, without_options
from dscheck.histories.history import History
from dscheck.histories.not_found import is_named_like_a_read, with_raised_reading
from dscheck.histories.watched_calls import iter_watched, with_all_arguments
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification

_UNLIKELY_RESULT: Final = "a result that no call returns"
"""A result that a read of an empty object cannot have, so that its `step` must refuse it."""


def leave_out_extras(
    history: History,
    model: str | Specification | None,
    *,
    all_arguments: bool = False,
    is_mid_run: bool = False,
) -> tuple[History, dict[int, LeftOutOption]]:
    """Return the history without its extras, and the extras that could explain a violation.

    The second result maps the code of each affected key to a description of such an extra.

    Args:
        all_arguments: keep the options of watched calls, as a part of their argument.
        is_mid_run: whether keys may exist before their first write.
    """
    functions = model.functions if isinstance(model, Specification) else ()
    left_out_options: dict[int, LeftOutOption] = {}
    if is_own(model):
        history = without_initial_entries(history)
    elif not is_mid_run and _starts_empty(history, model):
        history = equate_default_with_nil(history)
    if model is None:
        history, left_out_options = translate_container_calls(history)
    if history.watched is not None:
        history = _restore_method_names(history, functions if is_own(model) else ())
        # `_is_read` may run the specification, and so needs the arguments as they will be checked.
        as_checked = with_all_arguments(history) if all_arguments else history
        raising_reads = [
            row for row, call in iter_watched(as_checked) if call.error and _is_read(as_checked, row, model)
        ]
        history = with_raised_reading(history, raising_reads)
        if all_arguments:
            history = replace(with_all_arguments(history), watched=None)
        else:
            history, by_options = without_options(
                history,
                starts_empty=not is_mid_run and _starts_empty(history, model),
                is_built_in=not is_own(model),
            )
            left_out_options |= by_options
    kept = drop_status_calls(history, functions)
    # In some classes, `empty` does not test the queue but clears it, which would explain a lost element.
    if kept is not history and "empty" not in functions:
        left_out_options |= dict.fromkeys(
            find_cleared_keys(history), LeftOutOption("a call of empty, which may clear the queue")
        )
    return kept, left_out_options


def build_call(history: History, row: int, specification: Specification) -> Call:
    operation = history.operation(row)
    result = operation.result if operation.outcome == "ok" else UNKNOWN
    process = operation.process if specification.knows_processes else None
    return Call(operation.function, operation.argument, result, process)


def _restore_method_names(history: History, specified: Sequence[str]) -> History:
    """Give each call the name of its method, if that is among the `specified` functions.

    A method such as `put_nowait` may have been recorded under another function's name.
    """
    methods = {row: call.method for row, call in iter_watched(history) if call.method in specified}
    if not methods:
        return history
    functions = tuple(dict.fromkeys([*history.functions, *methods.values()]))
    column = history.function.copy()
    column[list(methods)] = [functions.index(name) for name in methods.values()]
    return replace(history, functions=functions, function=column)


def _starts_empty(history: History, model: str | Specification | None) -> bool:
    if history.metadata.initial is not None:
        return False
    if not isinstance(model, Specification):
        return "initial" not in (model or "")
    # If a user's `initial` raises, the check reports that later.
    with suppress(Exception):
        return model.initial() is None if is_own(model) else model.beginning is None
    return False


def _is_read(history: History, row: int, model: str | Specification | None) -> bool:
    """Whether the operation returns nil if it finds nothing, so that its exception may mean the same.

    That is assumed if the function is named like a read, or if a user's type lists it as `pure` (it changes
    no state). Otherwise a user's `step` is tried in the initial state: there, a read accepts the result nil
    without changing the state, and refuses another result.
    """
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
