"""Find out in which form a user's specification takes watched calls.

`put("bob", 555, timeout=1)` may reach `step` with all arguments, as `("bob", 555, 1)`, or as the built-in
data types take it: with the key "bob" and the argument 555. Specifications exist for both forms, and do not
declare theirs. So `step` is tried on some calls in both forms.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Any, Final

import numpy as np

from dscheck._compat.aliases import is_called_by_dscheck
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.interpretation.function_names import canonicalise_functions
from dscheck.consistency.verification import Verification
from dscheck.histories.capture.options import UNKNOWN_EFFECTS, Effect, classify_options
from dscheck.histories.capture.watched_calls import KEY, WatchedCall, iter_watched, with_all_arguments
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import NIL
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification

_TRIALS_PER_KIND: Final = 20
"""The number of calls of each function and combination of arguments that are tried."""
_RAISED: Final = object()


class CallForm(Enum):
    ALL_ARGUMENTS = auto()
    WITHOUT_OPTIONS = auto()
    EITHER = auto()
    """The trials do not show which form the specification takes."""


class _Arguments(tuple[Any, ...]):
    """A tuple that notices when the user's code takes it apart."""

    is_unpacked = False

    def __iter__(self) -> Iterator[Any]:
        self.is_unpacked |= not is_called_by_dscheck()
        return super().__iter__()

    def __getitem__(self, index: Any) -> Any:
        self.is_unpacked |= not is_called_by_dscheck()
        return super().__getitem__(index)


@dataclass(slots=True)
class _Evidence:
    """What the trials show about the form with all arguments."""

    needs_all: bool = False
    """Whether `step` uses an argument that the short form lacks, or raises only without it."""
    refuses_all: bool = False
    """Whether `step` raises for all arguments, but not for the short form."""
    is_unclear: bool = False
    """Whether the form makes a difference, although both may work."""


def detect_call_form(history: History, specification: Specification) -> CallForm:
    """Return the form in which the specification takes the calls of this history."""
    calls = {call for _, call in iter_watched(history) if call.arguments}
    if not calls:
        return CallForm.WITHOUT_OPTIONS
    short = canonicalise_functions(history, specification)
    evidence = _try_calls(short, specification, guesses_keys=any(KEY in call.arguments for call in calls))
    if evidence.needs_all != evidence.refuses_all:
        return CallForm.ALL_ARGUMENTS if evidence.needs_all else CallForm.WITHOUT_OPTIONS
    is_unknown = any(not UNKNOWN_EFFECTS.isdisjoint(classify_options(call).values()) for call in calls)
    is_unclear = evidence.is_unclear or evidence.needs_all or is_unknown
    return CallForm.EITHER if is_unclear else CallForm.WITHOUT_OPTIONS


def check_in_form(form: CallForm, check: Callable[..., Verification]) -> Verification:
    """Call `check(all_arguments=...)` for this form. If it is not known, a violation must show in both."""
    if form is not CallForm.EITHER:
        return check(all_arguments=form is CallForm.ALL_ARGUMENTS)
    try:
        full = check(all_arguments=True)
    except DscheckError:
        return check(all_arguments=False)
    if full.verdict is Verdict.VIOLATED:
        with suppress(DscheckError):
            short = check(all_arguments=False)
            has_question = any(result.question for result in short.level_results)
            return full if has_question and short.verdict is Verdict.UNDECIDED else short
    return full


def _try_calls(short: History, specification: Specification, *, guesses_keys: bool) -> _Evidence:
    """Run some calls one after another, in both forms."""
    full, evidence, watched = with_all_arguments(short), _Evidence(), dict(iter_watched(short))
    try:
        initial = specification.initial()
    except Exception:  # the check reports it
        return evidence
    full_states, short_states = dict[int, Any](), dict[int, Any]()
    for row in _choose_trials(short, watched):
        full_call, short_call = build_call(full, row, specification), build_call(short, row, specification)
        details = watched.get(row, WatchedCall())
        state = full_states.get(full.key[row], initial)
        after = _step(specification, state, full_call)
        short_after = _step(specification, short_states.get(short.key[row], initial), short_call)
        if not details.arguments:
            if guesses_keys and short.key[row] == NIL:  # such as `size`, which sees all keys
                evidence.needs_all |= (after is REFUSED) != (
                    _step(specification, initial, full_call) is REFUSED
                )
        elif (after is _RAISED) != (short_after is _RAISED):
            evidence.refuses_all |= after is _RAISED
            evidence.needs_all |= short_after is _RAISED
        elif len(details.arguments) > 1 and type(full_call.argument) is tuple:
            arguments = _Arguments(full_call.argument)
            _step(specification, state, replace(full_call, argument=arguments))
            is_compound = isinstance(short_call.argument, tuple)  # it may be unpacked in either form
            evidence.needs_all |= arguments.is_unpacked and not is_compound
            evidence.is_unclear |= arguments.is_unpacked
        elif after != _step(specification, state, replace(full_call, argument=short_call.argument)):
            evidence.is_unclear = True
            evidence.needs_all |= set(classify_options(details).values()) != {Effect.NONE}
        if after is not REFUSED and after is not _RAISED:
            full_states[full.key[row]] = after
        if short_after is not REFUSED and short_after is not _RAISED:
            short_states[short.key[row]] = short_after
    return evidence


def _choose_trials(history: History, watched: dict[int, WatchedCall]) -> Iterator[int]:
    counts = Counter[tuple[int, int]]()
    for row in np.flatnonzero(history.outcome != FAIL).tolist():
        kind = int(history.function[row]), len(watched[row].arguments) if row in watched else 0
        counts[kind] += 1
        if counts[kind] <= _TRIALS_PER_KIND:
            yield row


def _step(specification: Specification, state: Any, call: Call) -> Any:
    """Return one next state, REFUSED or _RAISED."""
    if call.function not in specification.functions:
        return state
    try:
        if isinstance(specification.validate_call(call), str):
            return _RAISED
        after = specification.step(state, call)
    except Exception:
        return _RAISED
    return next(iter(after.states), REFUSED) if isinstance(after, OneOf) else after
