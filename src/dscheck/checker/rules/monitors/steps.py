"""The memoised transitions of a sequential specification, also for operations whose result is still unknown.

An operation may take effect before it completes. So a monitor needs a *prophecy*: a condition that the result
must meet later. For a register that holds 1:

    operation    prophecy                        next state
    read()       Exactly(1)                      1
    write(2)     AnythingBut(()): any result     2

A specification cannot list the possible results. But if its step tests the result only through
`Call.returned(x)`, a *probe* that answers False and records each `x` reveals every value that matters. A
write tests none, and a read tests one. If a step reads `Call.result` directly, the prophecy is a
`Transition`: it has the states before and after, and the step is run again at the completion.

The engine calls `StepTable.effects` to let an operation take effect early, and keeps each prophecy with its
next state. When the operation completes, the engine calls `matches_prophecy`, and discards the alternatives
whose prophecy was wrong. If the result is known when the operation takes effect, it calls `next_states`.
"""

from collections.abc import Hashable, Iterable
from typing import Any, NamedTuple

from dscheck.checker.notation.values import check_value, format_value
from dscheck.checker.rules.slot import Numbering
from dscheck.common.errors import ControlFlow, ModelError, user_code
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification


class Exactly(NamedTuple):
    """A prophecy: the result will be this value."""

    result: Any


class AnythingBut(NamedTuple):
    """A prophecy: the result will be none of these values."""

    results: tuple[Any, ...]


class Transition(NamedTuple):
    """A prophecy: the result will be one that allows the step from `before` to `after`."""

    before: Any
    after: Any


class Invocation(NamedTuple):
    function: str
    argument: Any
    process: str | None = None
    """The client, if the specification's steps depend on it (`knows_processes`)."""

    def __str__(self) -> str:
        return f"{self.function}({'' if self.argument is None else format_value(self.argument)})"


class _ResultAccessed(ControlFlow):
    """The step read `Call.result` directly."""


class _ProbeCall(Call):
    """A call without a result. It records the values that `returned` is tested with, and denies each."""

    __slots__ = ("candidates",)
    candidates: list[Any]

    def __init__(self, operation: Invocation) -> None:
        object.__setattr__(self, "function", operation.function)
        object.__setattr__(self, "argument", operation.argument)
        object.__setattr__(self, "process", operation.process)
        object.__setattr__(self, "candidates", [])

    @property
    def result(self) -> Any:
        raise _ResultAccessed

    def returned(self, result: Any) -> bool:
        self.candidates.append(result)
        return False


class StepTable:
    """The transitions of one specification. States, operations, results and prophecies are interned."""

    def __init__(self, spec: Specification) -> None:
        self._spec = spec
        self._states, self._operations = Numbering(), Numbering()
        self._results, self._prophecies = Numbering(), Numbering()
        self._completed_steps: dict[tuple[int, int, int], tuple[int, ...]] = {}
        self._effects: dict[tuple[int, int], tuple[tuple[int, int], ...]] = {}
        self._fits: dict[tuple[int, int, int], bool] = {}

    def check(self, function: str) -> None:
        functions = self._spec.functions
        if functions and function not in functions:
            raise ModelError(
                f"invoke(..., {function!r}): {self._name} has no such function; it has {', '.join(functions)}"
            )

    def start(self) -> int:
        return self._states.number(self._check_state(self._call("initial")))

    def operation(self, function: str, argument: Hashable, process: str | None = None) -> int:
        client = process if self._spec.knows_processes else None
        return self._operations.number(Invocation(function, argument, client))

    def result(self, value: Hashable) -> int:
        return self._results.number(value)

    def is_pure(self, operation: int) -> bool:
        invocation = self._operations.values[operation]
        return bool(
            self._call("is_pure", Call(invocation.function, invocation.argument, UNKNOWN, invocation.process))
        )

    def next_states(self, state: int, operation: int, result: int) -> tuple[int, ...]:
        """Return the states after an operation with this result, if it is possible. The engine calls it."""
        memo_key = (state, operation, result)
        if memo_key not in self._completed_steps:
            result_value = self._results.values[result]
            after = self._step(self._states.values[state], self._operations.values[operation], result_value)
            self._completed_steps[memo_key] = _deduplicate(map(self._states.number, after))
        return self._completed_steps[memo_key]

    def effects(self, state: int, operation: int) -> tuple[tuple[int, int], ...]:
        """Return the (prophecy, next state) pairs of an operation whose result is unknown.

        The engine calls it.
        """
        memo_key = (state, operation)
        if memo_key not in self._effects:
            outcomes = self._probe(self._states.values[state], self._operations.values[operation])
            numbers = (
                (self._prophecies.number(prophecy), self._states.number(after))
                for prophecy, after in outcomes
            )
            self._effects[memo_key] = tuple(dict.fromkeys(numbers))
        return self._effects[memo_key]

    def matches_prophecy(self, prophecy: int, operation: int, result: int) -> bool:
        """Return whether a result fulfils an operation's prophecy. The engine calls it."""
        memo_key = (prophecy, operation, result)
        if memo_key not in self._fits:
            result_value, invocation = self._results.values[result], self._operations.values[operation]
            call = Call(invocation.function, invocation.argument, result_value, invocation.process)
            match self._prophecies.values[prophecy]:
                case Exactly(only):
                    self._fits[memo_key] = call.returned(only)
                case AnythingBut(others):
                    self._fits[memo_key] = not any(map(call.returned, others))
                case Transition(before, after):
                    self._fits[memo_key] = self._states.number(after) in self._step_checked(
                        before, invocation, result_value
                    )
        return self._fits[memo_key]

    def describe_state(self, state: int) -> str:
        return str(self._call("describe", self._states.values[state]))

    def describe_operation(self, operation: int) -> str:
        return str(self._operations.values[operation])

    def _call(self, method: str, *args: object) -> Any:
        with user_code(f"{self._name}.{method}"):
            return getattr(self._spec, method)(*args)

    @property
    def _name(self) -> str:
        return self._spec.name or type(self._spec).__name__

    def _step_checked(self, before: Any, operation: Invocation, result_value: Any) -> set[int]:
        """Return the numbers of the states after an operation with this result.

        `_probe` has made a `Transition` only for the states that the step gives with the result UNKNOWN. If
        the real result leads to another state, the monitor has missed that alternative, and could report a
        false violation. So this raises ModelError.
        """
        states = set(map(self._states.number, self._step(before, operation, result_value)))
        if not states <= set(map(self._states.number, self._step(before, operation, UNKNOWN))):
            raise ModelError(
                f"{self._name}: after {operation} the state depends on the result "
                f"{format_value(result_value)}, which is known only later; in a model, a specification's "
                "step with the result UNKNOWN must return every state that any result can lead to"
            )
        return states

    def _step(self, state: Any, operation: Invocation, result: Any) -> tuple[Hashable, ...]:
        call = Call(operation.function, operation.argument, result, operation.process)
        return self._allowed_states(self._call("step", state, call))

    def _allowed_states(self, outcome: Hashable | OneOf) -> tuple[Hashable, ...]:
        if outcome is REFUSED:
            return ()
        return tuple(map(self._check_state, outcome.states if isinstance(outcome, OneOf) else (outcome,)))

    def _check_state(self, state: Hashable) -> Hashable:
        check_value(state, f"a state of {self._name}")
        return state

    def _probe(self, state: Any, operation: Invocation) -> list[tuple[Hashable, Hashable]]:
        """Return the (prophecy, next state) pairs of an operation in a state, as values.

        Take a step that returns "new" if `call.returned(True)`, "old" if `call.returned(False)`, and
        otherwise REFUSED. The probe records the candidates True and False. The step is then run with each,
        which gives (Exactly(True), "new") and (Exactly(False), "old"). Any other result fails both tests, as
        the probe did, and so has the probe's outcome. Here that is REFUSED, which adds no pair.
        """
        probe = _ProbeCall(operation)
        try:
            outcome = self._call("step", state, probe)
        except _ResultAccessed:
            return [(Transition(state, after), after) for after in self._step(state, operation, UNKNOWN)]
        candidates = Numbering(*probe.candidates)  # without duplicates
        outcomes: list[tuple[Hashable, Hashable]] = []
        for result in candidates.values:
            outcomes += ((Exactly(result), after) for after in self._step(state, operation, result))
        outcomes += (  # the probe's own outcome is that of all other results
            (AnythingBut(tuple(candidates.values)), after) for after in self._allowed_states(outcome)
        )
        return outcomes


def _deduplicate(numbers: Iterable[int]) -> tuple[int, ...]:
    return tuple(dict.fromkeys(numbers))
