"""The alternative readings of an interpreted history: those that its reader has added, and the checker's."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.checked_results import iter_echo_readings
from dscheck.consistency.data_types.registry import get_data_type
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import Reading
from dscheck.consistency.unknown_initial.missing_writes import MISSING_WRITES
from dscheck.consistency.versioned_kv.readings import iter_version_readings
from dscheck.histories.alternatives import Change
from dscheck.histories.capture.options import mark_affected
from dscheck.histories.history import OK, SCAN, Alternative, select_rows
from dscheck.histories.values import COMPOUND, NIL
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.versioned_kv import VersionedKeyValue


def iter_readings(
    state: Interpretation, results: Sequence[LevelResult], *, has_beginning: bool = True
) -> Iterator[Reading]:
    """Yield the readings in the order in which they combine: first those that interpret the input again.

    Args:
        has_beginning: false for a partition that continues another one.
    """
    alternatives = state.recorded.alternatives
    for one in alternatives:
        if one.change is not None:
            yield Reading(one.cause, one.remedy, partial(_change_input, one.change), one.doubts)
    if state.decisions.is_guessed:
        yield from _iter_type_readings(state, {result.verdict for result in results})
    if any(result.verdict is Verdict.HOLDS for result in results):  # these can only question a pass
        yield from iter_echo_readings(state)
        yield from iter_version_readings(state, results)
    yield from _iter_count_readings(state)
    if state.decisions.is_initial_unknown and has_beginning:
        yield MISSING_WRITES
    on_keys = [one for one in alternatives if one.change is None and one.keys != frozenset()]
    if on_keys:
        named = _select_witnessed(state, on_keys, results) or on_keys
        cause = " or ".join(dict.fromkeys(one.cause for one in named))
        yield Reading(cause, named[0].remedy, partial(_leave_out_keys, on_keys))
    elif state.left_out_options and not state.recorded.account.allow_vacuous:
        yield Reading(next(iter(state.left_out_options.values())).cause, "", partial(_leave_out_keys, ()))


def _change_input(change: Change, state: Interpretation) -> list[Interpretation]:
    return [state.decisions.apply_to(change(state.source))]


def _iter_count_readings(state: Interpretation) -> Iterator[Reading]:
    """Yield the reading in which an update's unchecked results 1 and 0 say whether it had an effect."""
    history, specification = state.history, state.decisions.specification
    if specification is None or get_data_type(state.decisions.datatype).has_relative_updates:
        return
    results = restore_echoes(state.recorded).result
    changes, failures = np.zeros((2, len(history)), np.bool_)
    is_unchecked = (history.outcome == OK) & (history.result == NIL) & (results >= 0) & (results < COMPOUND)
    for name, kind in list_result_kinds(specification).items():
        rows = history.calls(name) & is_unchecked
        arguments = history.argument[rows]
        if np.unique(results[rows]).tolist() != [0, 1] or (results[rows] == arguments).all():
            continue
        if kind is ResultKind.CHANGED:
            changes |= rows
        elif kind is ResultKind.ACKNOWLEDGEMENT and not np.isin(arguments, (0, 1)).all():  # or old values
            failures |= rows & (results == 0)
    if not (changes | failures).any():
        return

    def interpret(other: Interpretation) -> list[Interpretation]:
        flags = np.where(results == 1, history.values.code(True), history.values.code(False))
        result = np.where(changes & (other.history.outcome == OK), flags, other.history.result)
        return [replace(other, history=replace(other.history, result=result)).without(failures)]

    what, reason = "the results 0 and 1", "0 may mean that the call had no effect"
    remedy = (
        'record true and false for a set, and else the outcome "fail" for 0, also in a mapping; or record '
        "null if they only acknowledge the call"
    )
    doubt = Omission(what, int((changes | failures).sum()), reason, remedy, may_hide_violation=True)
    yield Reading(reason, remedy, interpret, (doubt,))
    if failures.any():
        yield Reading(f"{what}, since {reason}", remedy, interpret)


def _iter_type_readings(state: Interpretation, verdicts: Container[Verdict]) -> Iterator[Reading]:
    """Yield the readings as the types that look like the guessed one."""
    name, history = state.decisions.datatype, state.history
    data_type = get_data_type(name)
    if Verdict.VIOLATED in verdicts:
        yield from (_build_type_reading(name, other) for other in data_type.list_look_alikes(history))
    elif Verdict.HOLDS in verdicts and data_type.may_pass_by_mistake(history):
        other = data_type.list_look_alikes(history)[0]
        reading, reason = _build_type_reading(name, other), f"too few calls show that it is no faulty {other}"
        doubt = Omission(f"the guess that it is a {name}", 1, reason, reading.remedy, may_hide_violation=True)
        yield replace(reading, doubts=(doubt,))


def _build_type_reading(name: str, other: str) -> Reading:
    guessed, rival = (format_option("model", one) for one in (name, other))
    remedy = f"if it is one, use {guessed}; if not, use {rival}"
    return Reading(f"the guess that it is a {name}, and no {other}", remedy, partial(_as_type, other))


def _as_type(name: str, state: Interpretation) -> list[Interpretation]:
    undecided = replace(state.decisions, model=name, names=None, datatype="", specification=None)
    return [undecided.apply_to(state.source)]


def _select_witnessed(
    state: Interpretation, alternatives: Sequence[Alternative], results: Sequence[LevelResult]
) -> list[Alternative]:
    """Return the alternatives that touch the keys of a witness."""
    anomalies = (one for result in results if result.verdict is Verdict.VIOLATED for one in result.anomalies)
    rows = [row for anomaly in anomalies for row in anomaly.witness.operations]
    witnesses = select_rows(state.recorded, np.array(rows, np.int64))
    keys = set((witnesses.key if witnesses.micro is None else witnesses.micro.key).tolist())
    return [one for one in alternatives if one.keys is None or one.keys & keys]


def _leave_out_keys(alternatives: Sequence[Alternative], state: Interpretation) -> list[Interpretation]:
    """Leave out the keys of the alternatives, and those with an option that the data type lacks."""
    history = state.recorded
    options = {} if history.account.allow_vacuous else state.left_out_options
    if any(one.keys is None for one in alternatives):
        return []
    keys = [key for one in alternatives for key in one.keys or ()]
    affected = mark_affected(history, options) | np.isin(history.key, keys)
    if history.micro is not None and not options:
        is_scan = history.micro.kind == SCAN  # it may return any key
        micro = history.micro.select(~(np.isin(history.micro.key, keys) | is_scan))
        affected = np.where(np.diff(history.micro.offsets) > 0, np.diff(micro.offsets) == 0, affected)
        state = state.change(lambda one: replace(one, micro=micro))
    elif not _has_independent_keys(state):
        return []
    return [] if affected.all() else [state.without(affected)]


def _has_independent_keys(state: Interpretation) -> bool:
    """Return whether a correct history stays correct without the operations on some keys."""
    specification = state.decisions.specification
    if isinstance(specification, VersionedKeyValue):
        history = state.recorded
        is_on_one_key = history.calls("get", "put", "cas", "delete", "expire") & (history.key != NIL)
        return specification.versions != "consecutive" and bool(is_on_one_key.all())
    return state.decisions.is_keyed
