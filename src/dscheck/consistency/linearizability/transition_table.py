"""Run a sequential specification for the engine, which works on numbers and caches every transition.

A `TransitionTable` numbers the states, and the calls with their results. When the engine's search needs a
transition that it has not seen, Python runs `Specification.step` once, and replies with the possible next
states. For a register:

    state    call            next states
    0 (nil)  0 (write(3))    1             state 1 is the value 3
    1 (3)    1 (read -> 3)   1
    0 (nil)  1 (read -> 3)   none          the specification refuses this

The search is faster if it knows a call's effect: that it only reads, or that it overwrites the state. Users'
specifications declare these too. A wrong declaration could give a wrong verdict, so theirs are checked on
every transition that is computed.
"""

import time
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import Any, Final, NoReturn

import numpy as np

from dscheck._engine import StepCache, ValueNumbers
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.limits import raise_if_out_of_memory
from dscheck.common.user_frames import frames_of, last_user_frame
from dscheck.consistency.linearizability.predictions import find_result_forms
from dscheck.histories.history import INFO, OK, History
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.equality import typed_key
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Probe, Specification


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
        self._methods = {name: getattr(specification, name) for name in names}
        self._step = self._methods["step"]
        self.steps = StepCache(self.compute_successors, guide=self)
        """The engine's cache of transitions, which also runs the searches."""
        self._is_built_in = type(specification) in SPECIFICATIONS.values()
        """The declared effects of built-in specifications are trusted; those of others are checked."""
        self._may_be_none = specification.none_is_a_state
        self._states: dict[int, Hashable] = {}
        self._state_numbers = ValueNumbers(typed_key)
        self._call_numbers = ValueNumbers(typed_key)
        self._calls: dict[int, tuple[Call, int]] = {}
        """By number, each valid call with its effect."""
        self._successors: dict[int, tuple[int, ...]] = {}
        """By the number of a blind call: its one successor state, once that is known."""
        self.has_wrong_effect = False
        """Whether a transition has contradicted a declared effect. The repair search ignores that error."""
        self._forms = find_result_forms(specification)
        self._probes: dict[int, Probe] = {}

    def restrict_to(self, history: History) -> TransitionTable:
        """Return this table, or a smaller one if the specification can merge states for this history."""

        def count_results() -> Iterator[tuple[Any, int]]:  # lazy: most specifications ignore the results
            codes, counts = np.unique(history.result, return_counts=True)
            yield from zip(map(history.values.value, codes.tolist()), counts.tolist(), strict=True)

        restricted = self.specification.restricted_to(history.functions, count_results())
        is_new = restricted is not self.specification and isinstance(restricted, Specification)
        return TransitionTable(restricted) if is_new else self

    def compute_initial_state(self) -> int:
        state = self._run("initial")
        self._may_be_none |= state is None
        return self.intern_state(state)

    def get_state(self, number: int) -> Any:
        return self._states[number]

    def describe(self, number: int) -> str:
        return str(self._run("describe", self.get_state(number)))

    def intern_state(self, state: Hashable) -> int:
        """Return the number of a state, assigning one if it is new. 1 and True are different states."""
        if type(state) is not tuple and hasattr(type(state), "__next__"):
            raise SpecificationError(
                f"{self._name}: {state!r} is not a state; to return several states, use OneOf.of(...)"
            )
        try:
            number = self._state_numbers.intern(state)
        except RecursionError as error:
            raise SpecificationError(
                f"{self._name}: a state is nested too deeply; use flat tuples"
            ) from error
        except (TypeError, ValueError) as error:  # ValueError: arrays have no truth value
            raise SpecificationError(
                f"{self._name}: the state {shorten(repr(state), 200)} is not hashable; use tuples and "
                "frozensets"
            ) from error
        self._states.setdefault(number, state)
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
            argument_value = values.value(argument)
            returned = values.value(result) if has_result else UNKNOWN
            number = self._call_numbers.intern((names[function], argument_value, returned))
            if number not in self._calls:
                process = None
                if self.specification.knows_processes:
                    # The argument is a pair from `search.pair_arguments_with_processes`.
                    process, argument_value = argument_value
                call = Call(names[function], argument_value, returned, process)
                if (problem := self._run("validate_call", call)) and isinstance(problem, str):
                    row = _find_row(
                        history, function, values.code(argument_value), result if has_result else None
                    )
                    raise history.error_at(row, problem)
                self._calls[number] = call, self._get_effect(call)
            numbers.append(number)
        return EncodedCalls(numbers, bytes(self._calls[number][1] for number in numbers))

    def compute_successors(self, state: int, number: int) -> tuple[int, ...]:
        """The engine's callback: return the next states for a state number and a call number."""
        before, (call, effect) = self._states[state], self._calls[number]
        if effect == BLIND and self._is_built_in and number in self._successors:
            return self._successors[number]
        try:
            after = self._step(before, call)
        except BaseException as error:
            self._raise(error, "step", before, call)
        if after is REFUSED:
            successors: tuple[int, ...] = ()
        elif after is None and not self._may_be_none:
            raise SpecificationError(
                f"{self._name}.step returned None for {_format_call(call)} in the state {before!r}: "
                "is a `return` missing? If None is a valid state, set none_is_a_state = True in the class"
            )
        elif isinstance(after, OneOf):
            successors = self._intern_all(after)
        else:
            successors = (self.intern_state(after),)
        if effect == PURE and self._is_built_in:
            return (state,) if successors else ()
        if effect == BLIND or (effect == PURE and successors):
            self._check_effect(state, number, successors)
        return successors

    def is_blind_in_known_states(self, call: Call) -> bool:
        """Return whether a call has the same outcome in all states so far, including the initial one."""
        try:
            outcomes = {typed_key(self._step(state, call)) for state in self._states.values()}
        except Exception as error:
            raise_if_out_of_memory(error)
            return False
        return len(outcomes) == 1

    def predict(self, state: int, number: int) -> tuple[Sequence[Any], int | None]:
        """The engine's callback: run a call as if it had timed out.

        Return the results that the specification expected, and the next state of an update if it has one.
        """
        before, (call, effect) = self._states[state], self._calls[number]
        form = self._forms.get(call.function)
        if form and effect == PURE:
            return (form.expect(self.specification, before, call),), None
        if (probe := self._probes.get(number)) is None:
            probe = self._probes[number] = Probe(call.function, call.argument, process=call.process)
        probe.candidates.clear()
        try:
            after = self._step(before, probe)
        except BaseException as error:
            self._raise(error, "step", before, probe)
        expected = (form.expect(self.specification, before, call),) if form else probe.candidates
        if isinstance(after, OneOf) and len(after.states) == 1:
            [after] = after.states
        if (
            after is before
            or after is REFUSED
            or isinstance(after, OneOf)
            or (after is None and not self._may_be_none)
        ):
            return expected, None
        return expected, self.intern_state(after)

    def get_values(self, number: int) -> tuple[Any, Any]:
        """The engine's callback: return a call's argument, and its result in the form of `predict`."""
        call, _ = self._calls[number]
        if call.result is UNKNOWN:
            return call.argument, None
        form = self._forms.get(call.function)
        return call.argument, form.normalise(call.result) if form else call.result

    def _intern_all(self, choice: OneOf) -> tuple[int, ...]:
        if not isinstance(choice.states, tuple):
            raise SpecificationError(
                f"{self._name}: OneOf({choice.states!r}) needs a tuple of states; OneOf.of takes any iterable"
            )
        return tuple(dict.fromkeys(map(self.intern_state, choice.states)))

    def _get_effect(self, call: Call) -> int:
        if self._run("is_pure", call):
            return PURE
        return BLIND if self._run("is_blind", call) else 0

    def _check_effect(self, state: int, number: int, successors: tuple[int, ...]) -> None:
        call, effect = self._calls[number]
        if effect == PURE:
            if successors == (state,):
                return
            claim, fact = "changes nothing", "it does"
        elif not successors:
            claim, fact = "is always possible", "it is not"
        elif len(successors) > 1 or successors != self._successors.setdefault(number, successors):
            claim, fact = "always leads to the same state", "it does not"
        else:
            return
        self.has_wrong_effect = True
        raise SpecificationError(
            f"{self._name} declares that {_format_call(call)} {claim}, but in the state "
            f"{self._states[state]!r} {fact}"
        )

    def _run(self, method: str, *args: Any) -> Any:
        try:
            return self._methods[method](*args)
        except BaseException as error:
            self._raise(error, method, *args)

    def _raise(self, error: BaseException, method: str, *args: Any) -> NoReturn:
        """Report an exception of a method with its location, even if it is SystemExit."""
        if isinstance(error, DscheckError | KeyboardInterrupt):
            raise error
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
