"""List the alternative readings of an interpreted history: the other ways to understand ambiguous input.

the guess                                       the alternative
the reader took an unknown error for a timeout  it was a refusal; readers add these to the history
a read returned the value `:not-found`          it found nothing
a read returned `Some(5)`, which nothing wrote  it is the 5 that was written
`push` and `pop` are those of a stack           they are those of a queue
`add(2) -> 2` only repeats the argument         2 is a real result
`enqueue(a) -> 3` only acknowledges the call    3 is the new length, or the position of a
any client may release a lock                   only its owner may
`put(b) -> a` only acknowledges the call        a is the value that it replaced
versions of a store may be reused               each stands for one value
`add(x) -> 0` only acknowledges the call        0 means that the call had no effect
a file from the index 430 on is a whole run     it is an excerpt, whose initial state is unknown
the log has every write that it observes        one began before the log (with `--initial unknown`)
a user's `size()` is an object of its own       it concerns all keys
an unused column or a `ttl` has no effect       it has any effect, so its keys are left out
"""

from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.common.formatting import with_article
from dscheck.common.lazy import LazyModule
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.doubts.echo_readings import iter_echo_readings
from dscheck.consistency.doubts.excerpt_readings import iter_excerpt_readings
from dscheck.consistency.doubts.number_readings import iter_number_readings
from dscheck.consistency.doubts.swap_readings import iter_swap_readings
from dscheck.consistency.groups import Rows
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.previous_values import has_previous_values
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import AlternativeReading
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.versioned_kv.readings import iter_version_readings
from dscheck.histories.absent_words import guess_absent_words
from dscheck.histories.alternatives import Change, with_alternatives
from dscheck.histories.capture.options import mark_affected
from dscheck.histories.history import OK, SCAN, Alternative, History, select_rows
from dscheck.histories.values import COMPOUND, NIL
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.versioned_kv import VersionedKeyValue

if TYPE_CHECKING:
    from dscheck.consistency.unknown_initial import missing_writes
    from dscheck.histories import unwritten_values
else:
    unwritten_values = LazyModule("dscheck.histories.unwritten_values")
    missing_writes = LazyModule("dscheck.consistency.unknown_initial.missing_writes")

_OPTIONS: Final = "unused-options"


def iter_readings(
    interpretation: Interpretation, results: Sequence[LevelResult], *, has_beginning: bool = True
) -> Iterator[AlternativeReading]:
    """Yield the readings in the order in which they combine: first those that interpret the input again.

    Args:
        results: those of the first check, one for each consistency level.
        has_beginning: whether the history includes the start of the log. If a large log is checked in parts,
            the later parts of a key do not.
    """
    for alternative in interpretation.recorded.alternatives:
        if alternative.change is not None:
            interpret = partial(_change_input, alternative.change)
            yield AlternativeReading(
                alternative.cause, alternative.remedy, interpret, alternative.doubts, name=alternative.name
            )
    if any(result.verdict is Verdict.VIOLATED for result in results):
        yield from _iter_word_readings(interpretation)
        interpretation = _suspect_wrappers(interpretation)
        if has_beginning:
            yield from iter_excerpt_readings(interpretation)
    if interpretation.decisions.is_guessed:
        yield from _iter_type_readings(interpretation, {result.verdict for result in results})
    if any(result.verdict is Verdict.HOLDS for result in results):  # these can only question a pass
        yield from iter_echo_readings(interpretation)
        yield from iter_number_readings(interpretation, results)
        yield from iter_version_readings(interpretation, results)
        if get_data_type(interpretation.decisions.datatype).is_register:
            yield from iter_swap_readings(interpretation)
    yield from _iter_count_readings(interpretation)
    if interpretation.decisions.is_initial_unknown and has_beginning:
        yield missing_writes.MISSING_WRITES
    yield from _iter_keyless_readings(interpretation)
    yield from _iter_key_readings(interpretation, results)


def _iter_word_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    """Yield the reading in which words such as `:not-found` are nil, unless the reader has added it.

    A user's specification defines its own results. So does a workload of `record` or `simulate`, whose
    histories have an account of their calls.
    """
    source = interpretation.source
    if is_own(interpretation.decisions.specification) or source.account.exercised:
        return
    guess = guess_absent_words(source)
    if guess and guess.change and all(guess.cause != known.cause for known in source.alternatives):
        yield AlternativeReading(
            guess.cause, guess.remedy, partial(_change_input, guess.change), name=guess.name
        )


def _suspect_wrappers(interpretation: Interpretation) -> Interpretation:
    """Add the alternative that reads return the written values in another form, for `_iter_key_readings`."""
    recorded = interpretation.recorded
    if not interpretation.may_misread_results:
        return interpretation
    guess = unwritten_values.suspect_wrappers(interpretation.history)
    if guess is None or any(guess.name == known.name for known in recorded.alternatives):
        return interpretation
    return replace(interpretation, recorded=with_alternatives(recorded, guess))


def _iter_keyless_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    """Yield the readings in which a user's calls without a key, such as `size`, concern all keys."""
    decisions, history = interpretation.decisions, interpretation.history
    is_keyless = history.key == NIL
    if not (is_own(decisions.specification) and decisions.is_keyed and 0 < is_keyless.sum() < len(history)):
        return
    cause = "calls without a key, which are checked as an object of their own"
    remedy = "if they concern all keys, record each key as an argument, not in a field or parameter `key`"
    yield AlternativeReading(cause, remedy, partial(_excuse_keyless, is_keyless), name="keyless-calls")
    if has_keyless_functions(history):
        reason, count = "they are checked as an object of their own", int(is_keyless.sum())
        what = "the effect of other calls on those without a key"
        doubt = Omission(
            what,
            count,
            reason,
            f"{remedy}; if not, give them a key",
            may_hide_violation=True,
            name="keyless-calls",
        )
        yield AlternativeReading(cause, remedy, _as_one_object, (doubt,))


def has_keyless_functions(history: History) -> bool:
    """Return whether some functions never have a key, and the others always have one.

    If a function occurs both with and without a key, nil is just one more key.
    """
    is_keyless = history.key == NIL
    keyless, keyed = history.function[is_keyless], history.function[~is_keyless]
    return bool(len(keyless) and len(keyed)) and not np.isin(keyless, keyed).any()


def _restore_arguments(interpretation: Interpretation) -> list[Interpretation]:
    """Give back the arguments that `watch` took for keys. Return no variant if keys remain."""
    if interpretation.source.watched is None:
        return []
    whole = replace(interpretation.decisions, all_arguments=True).apply_to(interpretation.source)
    return [whole] if (whole.history.key == NIL).all() else []


def _excuse_keyless(is_keyless: Rows, interpretation: Interpretation) -> list[Interpretation]:
    return _restore_arguments(interpretation) or [interpretation.without(is_keyless)]


def _as_one_object(interpretation: Interpretation) -> list[Interpretation]:
    return _restore_arguments(interpretation) or [
        interpretation.change(lambda history: replace(history, key=np.full_like(history.key, NIL)))
    ]


def _iter_key_readings(
    interpretation: Interpretation, results: Sequence[LevelResult]
) -> Iterator[AlternativeReading]:
    """Yield the readings that leave out the keys on which anything may have happened, if there are any.

    Such keys come from a reader's alternative without a `change`, or from options of calls that the data type
    lacks. One reading leaves out the keys of both, but for those that the user has ruled out.
    """
    account, options = interpretation.recorded.account, interpretation.left_out_options
    on_keys = [
        alternative
        for alternative in interpretation.recorded.alternatives
        if alternative.change is None and alternative.keys != frozenset()
    ]
    still_open = [alternative for alternative in on_keys if not account.accepts(alternative.name)]
    if still_open:
        named = _select_witnessed(interpretation, still_open, results) or still_open
        cause = " or ".join(dict.fromkeys(alternative.cause for alternative in named))
        leave_out = partial(_leave_out_keys, still_open, not account.accepts(_OPTIONS))
        yield AlternativeReading(cause, named[0].remedy, leave_out, name=named[0].name)
    if options and (not still_open or account.accepts(_OPTIONS)):
        cause = next(iter(options.values())).cause
        yield AlternativeReading(cause, "", partial(_leave_out_keys, (), True), name=_OPTIONS)
    for alternative in on_keys:
        if account.accepts(alternative.name):
            leave_out = partial(_leave_out_keys, [alternative], False)
            yield AlternativeReading(alternative.cause, alternative.remedy, leave_out, name=alternative.name)


def _change_input(change: Change, interpretation: Interpretation) -> list[Interpretation]:
    return [interpretation.decisions.apply_to(change(interpretation.source))]


def _iter_count_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    """Yield the readings in which an update's unchecked results 1 and 0 say whether it had an effect.

    For a function that returns whether it changed something (CHANGED), such as a set's `add`, they then mean
    true and false. For a plain write, whose result is an ACKNOWLEDGEMENT, 0 then means that it failed.

    Both can reveal a violation, so the first reading has a doubt. A failed write can also explain one:
    `write(5) -> 0` followed by `read() -> nil` is correct if the write had no effect. So if there are such
    writes, the same reading is yielded again without the doubt.

    Data types with relative updates, such as a counter's increments, get no such reading.
    """
    history, specification = interpretation.history, interpretation.decisions.specification
    if specification is None or get_data_type(interpretation.decisions.datatype).has_relative_updates:
        return
    results = restore_echoes(interpretation.recorded).result
    # Masks of the calls whose results would mean true or false, and of those that would have failed.
    changes, failures = np.zeros((2, len(history)), np.bool_)
    is_count = (results >= 0) & (results < COMPOUND)
    is_unchecked = (history.outcome == OK) & (history.result == NIL) & is_count
    for name, kind in list_result_kinds(specification).items():
        rows = history.calls(name) & is_unchecked
        arguments = history.argument[rows]
        if np.unique(results[rows]).tolist() != [0, 1] or (results[rows] == arguments).all():
            continue  # they are not just 0 and 1, or they only repeat the arguments
        if kind is ResultKind.CHANGED:
            changes |= rows
        elif kind is ResultKind.ACKNOWLEDGEMENT and not np.isin(arguments, (0, 1)).all():
            # If only 0 and 1 were written, the results could be the previous values.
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
    doubt = Omission(
        what, int((changes | failures).sum()), reason, remedy, may_hide_violation=True, name="results-0-and-1"
    )
    if changes.any() or not has_previous_values(history):  # those have a stricter reading of their own
        yield AlternativeReading(reason, remedy, interpret, (doubt,))
    if failures.any():
        yield AlternativeReading(f"{what}, since {reason}", remedy, interpret, name=doubt.name)


def _iter_type_readings(
    interpretation: Interpretation, verdicts: Container[Verdict]
) -> Iterator[AlternativeReading]:
    """Yield the readings as the types that look like the guessed one.

    A violation stands only if the look-alikes are violated too. A pass is in doubt if the calls may be those
    of a faulty instance of another type.
    """
    name, history = interpretation.decisions.datatype, interpretation.history
    data_type = get_data_type(name)
    if Verdict.VIOLATED in verdicts:
        yield from (_build_type_reading(name, other) for other in data_type.list_look_alikes(history))
    elif Verdict.HOLDS in verdicts and (rival := data_type.find_faulty_rival(history)):
        reading = _build_type_reading(name, rival.name)
        guess = f"the guess that it is {with_article(name)}"
        doubt = Omission(guess, 1, rival.reason, reading.remedy, may_hide_violation=True, name=reading.name)
        yield replace(reading, doubts=(doubt,))


def _build_type_reading(name: str, other: str) -> AlternativeReading:
    guessed, rival = (format_option("model", model) for model in (name, other))
    remedy = f"if it is one, use {guessed}; if not, use {rival}"
    return AlternativeReading(
        f"the guess that it is {with_article(name)}, and no {other}",
        remedy,
        partial(_as_type, other),
        name=name_doubt("guessed-type", name),
    )


def _as_type(name: str, interpretation: Interpretation) -> list[Interpretation]:
    """Interpret the history from the start, as the data type `name`."""
    open_decisions = replace(
        interpretation.decisions, model=name, names=None, datatype="", specification=None
    )
    return [open_decisions.apply_to(interpretation.source)]


def _select_witnessed(
    interpretation: Interpretation, alternatives: Sequence[Alternative], results: Sequence[LevelResult]
) -> list[Alternative]:
    """Return the alternatives that touch the keys of a witness, so that the report names only those."""
    anomalies = (
        anomaly for result in results if result.verdict is Verdict.VIOLATED for anomaly in result.anomalies
    )
    rows = [row for anomaly in anomalies for row in anomaly.witness.operations]
    witnesses = select_rows(interpretation.recorded, np.array(rows, np.int64))
    keys = set((witnesses.key if witnesses.micro is None else witnesses.micro.key).tolist())
    return [
        alternative for alternative in alternatives if alternative.keys is None or alternative.keys & keys
    ]


def _leave_out_keys(
    alternatives: Sequence[Alternative], with_options: bool, interpretation: Interpretation
) -> list[Interpretation]:
    """Leave out the keys of the alternatives, and `with_options` those with an option that the type lacks.

    A violation on the other keys is real. If no keys remain, or if they depend on those left out, there is
    nothing to check, and so no violation stands.
    """
    history = interpretation.recorded
    options = interpretation.left_out_options if with_options else {}
    if any(alternative.keys is None for alternative in alternatives):
        return []
    keys = [key for alternative in alternatives for key in alternative.keys or ()]
    affected = mark_affected(history, options) | np.isin(history.key, keys)
    # A transaction may touch several keys, so it is left out only if none of its micro-operations remains.
    if history.micro is not None and not options:
        is_scan = history.micro.kind == SCAN  # it may return any key
        micro = history.micro.select(~(np.isin(history.micro.key, keys) | is_scan))
        had_steps, has_none_left = np.diff(history.micro.offsets) > 0, np.diff(micro.offsets) == 0
        affected = np.where(had_steps, has_none_left, affected)
        interpretation = interpretation.change(lambda variant: replace(variant, micro=micro))
    elif not _has_independent_keys(interpretation):
        return []
    return [] if affected.all() else [interpretation.without(affected)]


def _has_independent_keys(interpretation: Interpretation) -> bool:
    """Return whether a correct history stays correct without the operations on some keys."""
    specification = interpretation.decisions.specification
    if isinstance(specification, VersionedKeyValue):
        history = interpretation.recorded
        # Ranges, transactions and leases connect keys. So do "consecutive" versions, where each write adds
        # exactly 1 to one counter: leaving out writes would leave gaps.
        is_on_one_key = history.calls("get", "put", "cas", "delete", "expire") & (history.key != NIL)
        return specification.versions != "consecutive" and bool(is_on_one_key.all())
    return interpretation.decisions.is_keyed
