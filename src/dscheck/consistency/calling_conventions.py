"""Find out how a user's specification takes the calls that `Recorder.watch` recorded.

The call `put("bob", 555, timeout=1)` can reach the specification's `step` under two conventions:

    ALL_ARGUMENTS     no key, and the argument ("bob", 555, 1)     the full call
    WITHOUT_OPTIONS   the key "bob", and the argument 555          the short call, as for built-in types

Users have written specifications for both, and these do not declare their convention. So `detect_convention`
runs `step` on some calls in both ways. If `step` unpacks three arguments, for example, it raises an exception
for the short call, and so needs the full one. If the trials show nothing, `check_with_convention` accepts a
history that passes under either convention.
"""

import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Any, Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.interpretation.function_names import canonicalise_functions
from dscheck.consistency.verification import Verification
from dscheck.histories.capture.option_effects import UNKNOWN_EFFECTS, Effect, classify_options
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import KEY, WatchedCall, iter_watched, with_all_arguments
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification

_TRIALS_PER_SIGNATURE: Final = 20
_RAISED: Final = object()
"""What `_step` returns if the specification rejects a call as malformed, or raises an exception."""


class CallingConvention(Enum):
    ALL_ARGUMENTS = auto()
    WITHOUT_OPTIONS = auto()
    EITHER = auto()
    """The trials do not show which convention the specification follows."""


class _Arguments(tuple[Any, ...]):
    """A tuple that notices when the user's code takes it apart."""

    is_unpacked = False

    def __iter__(self) -> Iterator[Any]:
        self.is_unpacked |= not _is_called_by_dscheck()
        return super().__iter__()

    def __getitem__(self, index: Any) -> Any:
        self.is_unpacked |= not _is_called_by_dscheck()
        return super().__getitem__(index)


def _is_called_by_dscheck() -> bool:
    """Return whether the function that calls this was itself called by dscheck, and not by a user's code."""
    return str(sys._getframe(2).f_globals.get("__name__")).startswith("dscheck.")


@dataclass(slots=True)
class _Evidence:
    needs_all: bool = False
    """Whether `step` uses an argument that the short call lacks, or raises only for the short call."""
    refuses_all: bool = False
    """Whether `step` raises for a full call, but not for the short one."""
    is_unclear: bool = False
    """Whether the convention makes a difference, although both may work."""


def detect_convention(history: History, specification: Specification) -> CallingConvention:
    calls = {call for _, call in iter_watched(history) if call.arguments}
    if not calls:
        return CallingConvention.WITHOUT_OPTIONS
    short = canonicalise_functions(history, specification)
    evidence = _try_calls(short, specification, guesses_keys=any(KEY in call.arguments for call in calls))
    if evidence.needs_all != evidence.refuses_all:
        return CallingConvention.ALL_ARGUMENTS if evidence.needs_all else CallingConvention.WITHOUT_OPTIONS
    # The evidence is absent, or it is contradictory, and then `needs_all` is true. An option of unknown
    # effect may still matter to `step`.
    is_unknown = any(not UNKNOWN_EFFECTS.isdisjoint(classify_options(call).values()) for call in calls)
    is_unclear = evidence.is_unclear or evidence.needs_all or is_unknown
    return CallingConvention.EITHER if is_unclear else CallingConvention.WITHOUT_OPTIONS


def check_with_convention(convention: CallingConvention, check: Callable[..., Verification]) -> Verification:
    """Call `check(all_arguments=...)`. If the convention is not known, a violation must show under both."""
    if convention is not CallingConvention.EITHER:
        return check(all_arguments=convention is CallingConvention.ALL_ARGUMENTS)
    try:
        full = check(all_arguments=True)
    except DscheckError:
        return check(all_arguments=False)
    if full.verdict is Verdict.VIOLATED:
        with suppress(DscheckError):
            short = check(all_arguments=False)
            # A level has a `question` if the short calls violate it too, but something such as a removed
            # option may explain that. The full calls have their options, so their violation stands.
            has_question = any(result.question for result in short.level_results)
            return full if has_question and short.verdict is Verdict.UNDECIDED else short
    return full


def _try_calls(short: History, specification: Specification, *, guesses_keys: bool) -> _Evidence:
    """Run some calls one after another under both conventions, each with its own state for each key.

    Each call falls under the first of these cases that fits:

        case                           example               evidence that all arguments are needed
        both calls are the same        size()                its result fits only with the earlier calls, or
                                                             only without them
        `step` raises for only one     put("bob", 555)       `step` raises for the short call
        the full call has a tuple      put("bob", 555)       `step` unpacks that tuple
        it has a single argument       acquire(timeout=1)    that argument changes what `step` returns

    Args:
        guesses_keys: whether `watch` took an argument of some call for the key.
    """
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
                # Full calls have no guessed keys, so `state` has the effects of the calls on all those keys.
                # If that matters to this call, the specification is one object for all keys.
                from_initial = _step(specification, initial, full_call)
                evidence.needs_all |= (after is REFUSED) != (from_initial is REFUSED)
        elif (after is _RAISED) != (short_after is _RAISED):
            evidence.refuses_all |= after is _RAISED
            evidence.needs_all |= short_after is _RAISED
        elif len(details.arguments) > 1 and type(full_call.argument) is tuple:
            # Neither raised, or both did. See whether `step` looks into the tuple of all arguments.
            arguments = _Arguments(full_call.argument)
            _step(specification, state, replace(full_call, argument=arguments))
            # If the short argument is a tuple too, `step` may unpack it under either convention.
            is_compound = isinstance(short_call.argument, tuple)
            evidence.needs_all |= arguments.is_unpacked and not is_compound
            evidence.is_unclear |= arguments.is_unpacked
        elif after != _step(specification, state, replace(full_call, argument=short_call.argument)):
            # The argument that the short call lacks changes the next state. So `step` needs it, unless it is
            # an option that is known to have no effect on the data.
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
        signature = int(history.function[row]), len(watched[row].arguments) if row in watched else 0
        counts[signature] += 1
        if counts[signature] <= _TRIALS_PER_SIGNATURE:
            yield row


def _step(specification: Specification, state: Any, call: Call) -> Any:
    """Return the next state, REFUSED or _RAISED. If `step` allows several states (`OneOf`), take the first.

    A function that the specification lacks shows nothing about the convention, and leaves the state as it is.
    """
    if call.function not in specification.functions:
        return state
    try:
        if isinstance(specification.validate_call(call), str):
            return _RAISED
        after = specification.step(state, call)
    except Exception:
        return _RAISED
    return next(iter(after.states), REFUSED) if isinstance(after, OneOf) else after
