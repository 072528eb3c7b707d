"""Run a sequential specification for the engine, which works on numbers and caches every transition.

A `TransitionTable` numbers the states, and the calls with their results. When the engine's search needs a
transition that it has not seen, Python runs `Specification.step` once, and replies with the possible next
states. For a register:

    state    call            next states
    0 (nil)  0 (write(3))    [1]           state 1 is the value 3
    1 (3)    1 (read -> 3)   [1]
    0 (nil)  1 (read -> 3)   []            the specification refuses this

The search is faster if it knows a call's effect: that it only reads, or that it overwrites the state. Users'
specifications declare these too. A wrong declaration could give a wrong verdict, so theirs are checked on
every transition that is computed.
"""

from __future__ import annotations

import time
from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from math import inf
from typing import Any, Final

import numpy as np

from dscheck._compat import aliases
from dscheck._engine import StepCache
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.limits import raise_if_out_of_memory
from dscheck.common.user_frames import frames_of, last_user_frame
from dscheck.histories.history import INFO, OK, History
from dscheck.histories.values import ATOM, COMPOUND, Values
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.equality import typed_key
from dscheck.specifications.register import CasRegister, Register
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification


class OutOfTimeError(Exception):
    """The time limit was reached while the operations were being encoded."""


class SpecificationError(DscheckError):
    """A specification is invalid: a method raised an exception or violated its contract."""


# The effects of calls. The numbers are the engine's.
PURE: Final = 1
BLIND: Final = 2
_CALLS_PER_CLOCK_CHECK: Final = 1024


@dataclass(frozen=True, slots=True)
class EncodedCalls:
    classes: list[int]
    """For each class of operations (those with equal function, argument and result), its call number."""
    effects: bytes
    """For each class, the effect that the specification declares: PURE, BLIND or 0."""


class TransitionTable:
    """A specification with all states, calls and transitions computed so far. It can serve many histories."""

    def __init__(self, specification: Specification) -> None:
        self.specification = specification
        names = ("initial", "step", "validate_call", "is_pure", "is_blind", "describe")
        self._methods = {name: aliases.direct(getattr(specification, name)) for name in names}
        self.steps = StepCache(self._compute_successors)
        """The engine's cache of transitions, which also runs the searches."""
        self._is_built_in = type(specification) in SPECIFICATIONS.values()
        """The declared effects of built-in specifications are trusted; those of others are checked."""
        self._may_be_none = specification.none_is_a_state
        self._states: list[Hashable] = []
        self._state_numbers: dict[Hashable, int] = {}
        self._calls: list[Call] = []
        self._effects: list[int] = []
        self._successors: dict[int, list[int]] = {}
        """By the number of a blind call: a list with its one successor state, once that is known."""
        self._only_state: dict[int, int] = {}
        """For each read of a register, the only state in which it is legal."""
        self._class_numbers: dict[Hashable, int] = {}
        """The call number of each (function, argument, result), with values as `_make_key` gives them."""

    def restrict_to(self, history: History) -> TransitionTable:
        """Return this table, or a smaller one if the specification can merge states for this history."""

        def count_results() -> Iterator[tuple[Any, int]]:  # lazy: most specifications ignore the results
            codes, counts = np.unique(history.result, return_counts=True)
            yield from zip(map(history.values.value, codes.tolist()), counts.tolist(), strict=True)

        restricted = self.specification.restricted_to(history.functions, count_results())
        is_new = restricted is not self.specification and isinstance(restricted, Specification)
        return TransitionTable(restricted) if is_new else self

    def compute_initial_states(self) -> list[int]:
        state = self._run("initial")
        self._may_be_none |= state is None
        return [self.intern_state(state)]

    def get_state(self, number: int) -> Any:
        return self._states[number]

    def describe(self, number: int) -> str:
        return str(self._run("describe", self.get_state(number)))

    def intern_state(self, state: Hashable) -> int:
        """Return the number of a state, assigning one if it is new. 1 and True are different states."""
        if isinstance(state, Iterator):
            raise SpecificationError(
                f"{self._name}: {state!r} is not a state; to return several states, use OneOf.of(...)"
            )
        try:
            key = typed_key(state)
            number = self._state_numbers.get(key)
        except RecursionError as error:
            raise SpecificationError(
                f"{self._name}: a state is nested too deeply; use flat tuples"
            ) from error
        except (TypeError, ValueError) as error:  # ValueError: arrays have no truth value
            raise SpecificationError(
                f"{self._name}: the state {shorten(repr(state), 200)} is not hashable; use tuples and "
                "frozensets"
            ) from error
        if number is None:
            number = self._state_numbers[key] = len(self._states)
            self._states.append(state)
        return number

    def encode_calls(
        self, history: History, classes: list[tuple[int, int, int, bool]], seconds: float | None = None
    ) -> EncodedCalls:
        """Validate and number the distinct calls of a history.

        `classes` has the function, the argument's code and the result's code of each, and whether that result
        is known. Raises DscheckError for unknown functions, and OutOfTimeError after `seconds`.
        """
        end = inf if seconds is None else time.monotonic() + seconds
        names, values = history.functions, history.values
        supported = set(self.specification.functions)
        if not supported.issuperset(names):
            unknown = {names[function] for function, _, _, _ in classes} - supported
            if unknown:
                known = ", ".join(self.specification.functions) or "none, so list them in `declarations`"
                raise DscheckError(
                    f"{history.name} has the functions {shorten(', '.join(sorted(unknown)), 400)}, which the "
                    f"specification {self._name} lacks; it has {known}"
                )
        numbers = []
        for index, (function, argument, result, has_result) in enumerate(classes):
            if (index + 1) % _CALLS_PER_CLOCK_CHECK == 0 and time.monotonic() > end:
                raise OutOfTimeError
            result_key = _make_key(values, result) if has_result else UNKNOWN
            key = (names[function], _make_key(values, argument), result_key)
            number = self._class_numbers.get(key)
            if number is None:
                returned = values.value(result) if has_result else UNKNOWN
                process, argument_value = None, values.value(argument)
                if self.specification.knows_processes:
                    # The argument is a pair from `search.pair_arguments_with_processes`.
                    process, argument_value = argument_value
                call = Call(names[function], argument_value, returned, process)
                if (problem := self._run("validate_call", call)) and isinstance(problem, str):
                    row = _find_row(
                        history, function, values.code(argument_value), result if has_result else None
                    )
                    raise history.error_at(row, problem)
                number = self._class_numbers[key] = self._add_call(call)
            numbers.append(number)
        return EncodedCalls(numbers, bytes(self._effects[number] for number in numbers))

    def _add_call(self, call: Call) -> int:
        self._calls.append(call)
        self._effects.append(self._get_effect(call))
        number = len(self._calls) - 1
        # The transitions of registers are known without running `step`, which halves the time.
        if type(self.specification) in (Register, CasRegister):
            if call.function == "write":
                self._successors[number] = [self.intern_state(call.argument)]
            elif call.function == "read" and call.result is not UNKNOWN:
                self._only_state[number] = self.intern_state(call.result)
        return number

    def _compute_successors(self, queries: list[tuple[int, int]]) -> list[list[int]]:
        """The engine's callback: return the next states for each pair of a state number and a call number."""
        return [self._step(state, number) for state, number in queries]

    def _step(self, state: int, number: int) -> list[int]:
        # Two shortcuts avoid running `step`: a read of a register is legal in only one state, and a trusted
        # blind call has the same successor in every state.
        only_state = self._only_state.get(number)
        if only_state is not None:
            return [state] if only_state == state else []
        effect = self._effects[number]
        if self._is_built_in and effect == BLIND and number in self._successors:
            return self._successors[number]
        call = self._calls[number]
        successor = self._run("step", self._states[state], call)
        if successor is REFUSED:
            return []
        if successor is None and not self._may_be_none:
            raise SpecificationError(
                f"{self._name}.step returned None for {_format_call(call)} in the state "
                f"{self._states[state]!r}: is a `return` missing? If None is a valid state, "
                "set none_is_a_state = True in the class"
            )
        states = successor.states if isinstance(successor, OneOf) else (successor,)
        if not isinstance(states, tuple):
            raise SpecificationError(
                f"{self._name}: OneOf({states!r}) needs a tuple of states; OneOf.of takes any iterable"
            )
        # A trusted pure call leaves the state as it is, so its successor needs no lookup.
        if self._is_built_in and effect == PURE:
            return [state] if states else []
        successors = list(dict.fromkeys(self.intern_state(after) for after in states))
        # For the first transition of a blind call, this also stores the successor.
        if effect:
            self._check_effect(state, number, successors)
        return successors

    def _get_effect(self, call: Call) -> int:
        if self._run("is_pure", call):
            return PURE
        return BLIND if self._run("is_blind", call) else 0

    def _check_effect(self, state: int, number: int, successors: list[int]) -> None:
        call_text, state_text = _format_call(self._calls[number]), f"in the state {self._states[state]!r}"
        claim = f"{self._name} declares that {call_text}"
        if self._effects[number] == PURE and successors not in ([], [state]):
            raise SpecificationError(f"{claim} changes nothing, but {state_text} it does")
        if self._effects[number] == BLIND:
            usual = self._successors.setdefault(number, successors)
            if not successors:
                raise SpecificationError(f"{claim} is always possible, but {state_text} it is not")
            if len(successors) > 1 or successors != usual:
                raise SpecificationError(
                    f"{claim} always leads to the same state, but {state_text} it does not"
                )

    def _run(self, method: str, *args: Any) -> Any:
        """Any exception, even SystemExit, is reported with its location."""
        try:
            return self._methods[method](*args)
        except (DscheckError, KeyboardInterrupt):
            raise
        except BaseException as error:
            raise_if_out_of_memory(error)
            call_text = "".join(f" for {_format_call(call)}" for call in args if isinstance(call, Call))
            state_text = f" in the state {args[0]!r}" if method == "step" else ""
            last = last_user_frame(error) or frames_of(error)[0]
            raise SpecificationError(
                f"{self._name}.{method} raised {type(error).__name__}: {error}{call_text}{state_text} "
                f"(line {last.lineno} of {last.filename})"
            ) from error

    @property
    def _name(self) -> str:
        return self.specification.name or type(self.specification).__name__


def _find_row(history: History, function: int, argument: int, result: int | None) -> int:
    """Return the first row with this call. A `result` of None selects indeterminate operations."""
    returned = history.outcome == (INFO if result is None else OK)
    mask = (history.function == function) & (history.argument == argument) & returned
    if result is not None:
        mask &= history.result == result
    return int(mask.argmax())


def _format_call(call: Call) -> str:
    argument = "" if call.argument is None else repr(call.argument)
    result = "" if call.result is None else f" -> {call.result!r}"
    return f"{call.function}({argument}){result}"


def _make_key(values: Values, code: int) -> Hashable:
    """Return a key that identifies a value across histories, and is faster to build than the value.

    A value code below COMPOUND is the same in every history. The others are indices into one history's
    tables.
    """
    if code < COMPOUND:
        return code
    if code >= ATOM:
        return typed_key(values.atoms[code - ATOM])
    return (values.kinds[code - COMPOUND], *(_make_key(values, item) for item in values.item_codes(code)))
