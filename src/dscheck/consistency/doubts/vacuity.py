"""Count the operations of a history, and find out whether it is vacuous: no check could have failed.

    write(1) timed out, read() failed, read() -> nil

This is linearizable, but a store that loses every write would pass too, so the result gets a doubt. A history
with failures or timeouts tests something if a successful read follows a write of its key whose outcome is
known. A write that timed out counts too, if some result cannot be explained without it.

Any history is vacuous if all its values are empty, which happens when a table's columns were misread. Each
checker also marks the levels that it could not test, even without failures, and a requested one among them
gets a doubt.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Doubt, Exercise, Guess
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.rules import REMEDY, Activity, is_custom
from dscheck.consistency.activity.tested_functions import measure_functions
from dscheck.consistency.activity.tested_writes import Check, constrains_initial, mark_calls, measure_accesses
from dscheck.consistency.groups import Rows
from dscheck.consistency.interpret import Decisions
from dscheck.consistency.level_result import (
    NOT_FALSIFIABLE,
    NOTHING_TESTED,
    LevelResult,
    format_untested,
    name_untested,
)
from dscheck.histories.history import ADD, APPEND, FAIL, INCREMENT, INFO, OK, READ, SCAN, WRITE, History
from dscheck.histories.values import NIL
from dscheck.specifications.functions import Effect, Function, ResultKind

_LOG_REMEDY: Final = f"check how the log's outcomes and errors were read; if that is right, {REMEDY}"
_LEVEL_REMEDY: Final = "record calls whose results could violate it"
_SEVERAL_READS: Final = 5
"""From this many reads on, it is unlikely that all of them really timed out."""


def build_account(
    history: History,
    decisions: Decisions,
    check: Check = lambda _: (),
    left_out: Rows | None = None,
) -> Account:
    """Return the history's own account, with its counts by outcome and any reason why it tests nothing.

    Args:
        check: shows whether a write that timed out was observed. Without it, such a write never counts.
        left_out: a mask of the operations that the checker lists as left out; they are not counted here.
    """
    parts = count_outcomes(history, left_out)
    doubts: tuple[Doubt, ...]
    is_linearizability = history.ordered_in_time and set(decisions.levels) <= {"linearizable"}
    if decisions.is_versioned and is_linearizability:
        doubts = ()  # the checker of `versioned-kv` reports its own doubts
    elif (history.outcome != OK).any():
        doubts = measure_activity(history, decisions, check, left_out).list_doubts(decisions)
    else:
        doubts = _measure_values(history, decisions).list_doubts(decisions)
    if history.is_foreign:  # a table or a mapping, whose outcomes may have been misread
        doubts = tuple(
            replace(doubt, remedy=_LOG_REMEDY) if doubt.remedy == REMEDY else doubt for doubt in doubts
        )
        doubts = doubts or _doubt_unknown_reads(history, decisions)
    guesses: tuple[Guess, ...] = (Guess("model", decisions.datatype, "--model"),)
    if history.format not in ("built", "mapping"):  # these have no format to choose
        guesses = (Guess("format", history.format, "--format"), *guesses)
    unit = "operation" if history.micro is None else "transaction"
    counted = Account(exercised=(Exercise(unit, sum(parts.values()), parts),), untested=doubts)
    own = history.account
    # The recorder may have stored counts for each function. With only one, they would repeat the total.
    if len(history.functions) == 1:
        own = replace(own, exercised=tuple(exercise for exercise in own.exercised if exercise.parts != parts))
    return Account(guesses=guesses) + own + counted


def doubt_untested_levels(requested: Sequence[LevelResult]) -> tuple[Doubt, ...]:
    """Return a doubt for each requested level that holds only because nothing could have violated it."""
    untested = [result for result in requested if result.verdict is Verdict.HOLDS and result.vacuous]
    doubts = []
    for result in untested:
        reason = result.untested_reason or NOT_FALSIFIABLE
        if len(untested) == len(requested):
            doubt = Doubt.of_vacuity(reason, _LEVEL_REMEDY, name=NOTHING_TESTED)
        else:
            doubt = Doubt(
                format_untested(result.level, reason),
                _LEVEL_REMEDY,
                is_vacuity=True,
                name=name_untested(result.level),
            )
        doubts.append(replace(doubt, level=result.level))
    return tuple(doubts)


def _doubt_unknown_reads(history: History, decisions: Decisions) -> tuple[Doubt, ...]:
    """Return a doubt if no read of a foreign log succeeded, and several have an unknown outcome.

    Their replies may have been mistaken for errors.
    """
    model = decisions.specification or decisions.datatype
    outcomes = history.outcome[mark_calls(history, model, lambda function: function.effect is Effect.READ)]
    if (outcomes == OK).any() or (outcomes == INFO).sum() < _SEVERAL_READS:
        return ()
    return (
        Doubt(
            "no read succeeded, so their outcomes may have been misread",
            _LOG_REMEDY,
            name="no-successful-read",
        ),
    )


def count_outcomes(history: History, left_out: Rows | None = None) -> dict[str, int]:
    outcomes = history.outcome if left_out is None else history.outcome[~left_out]
    failed, unknown = (int(np.count_nonzero(outcomes == outcome)) for outcome in (FAIL, INFO))
    return {"ok": len(outcomes) - failed - unknown, "failed": failed, "unknown": unknown}


def measure_activity(
    history: History,
    decisions: Decisions,
    check: Check,
    left_out: Rows | None = None,
) -> Activity:
    """Measure a history or one of its partitions. The arguments are those of `build_account`."""
    counts = Activity(
        successes=count_outcomes(history, left_out)["ok"], has_failures=bool((history.outcome != OK).any())
    )
    if not len(history):
        return counts
    counts += _measure_values(history, decisions)
    datatype, specification = decisions.datatype, decisions.specification
    if specification is not None and is_custom(datatype, specification):
        return counts + measure_functions(history, specification, check)
    return counts + measure_accesses(history, datatype, check, left_out)


def measure_cut(partition: History) -> Activity:
    """Measure what spans the end of a partition, if the next partition continues its key.

    The operations of a key are cut only where no other operation overlaps the next write, except for reads
    that timed out. Such a read never returns, so it follows that write, which is in the next partition.
    """
    return Activity(has_read_after_write=bool((partition.outcome == INFO).any()))


def _measure_values(history: History, decisions: Decisions) -> Activity:
    """Measure whether the operations carry data. A user's data type has to declare its functions for that."""
    ok, empty = history.outcome == OK, [NIL, history.values.code("")]
    if (micro := history.micro) is not None:
        stored = micro.value[np.isin(micro.kind, (WRITE, APPEND, ADD, INCREMENT))]
        observed = micro.value[np.isin(micro.kind, (READ, SCAN)) & np.repeat(ok, np.diff(micro.offsets))]
        has_id_call = False
    else:
        model = decisions.specification or decisions.datatype
        stored = history.argument[mark_calls(history, model, lambda function: function.needs_argument)]
        observed = history.result[mark_calls(history, model, lambda function: function.needs_result) & ok]
        has_id_call = bool((mark_calls(history, model, _generates_value) & ok).any())
    has_values = not (np.isin(stored, empty).all() and np.isin(observed, empty).all())
    return Activity(
        # If an initial value is declared, even an empty result can contradict it. That does not make up for
        # missing ids.
        has_values=has_values or (history.metadata.initial is not None and not has_id_call),
        has_storing_call=len(stored) > 0,
        has_observing_call=len(observed) > 0,
        has_id_call=has_id_call,
        constrains_initial=decisions.is_initial_unknown and constrains_initial(history, decisions.datatype),
    )


def _generates_value(function: Function) -> bool:
    """Whether the function takes nothing and must return a value, as a generator of ids does."""
    return function.result is ResultKind.VALUE and function.value_is_result
