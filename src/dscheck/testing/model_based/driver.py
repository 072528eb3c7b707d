"""Drivers, which perform a model's steps in an implementation, and the comparison of the two along a run.

For each walk, `Comparison.run` does this, and returns the first difference as a `Mismatch`:

    driver.open_run(start)        a new implementation in the initial state
    driver.step(acquire(c1))
    driver.read_state()           {"holder": "c1"}, which must match the model's variables
    driver.allows(acquire(c2))    False, which must match the model's guard (optional)
    driver.step(release(c1))
    ...
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, Final

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.testing.model_based.json_values import matches_in_any_order, to_json
from dscheck.testing.model_based.walker import Call, Guard, ModelWalker, StateKey, Walk

SENT: Final = "network::sent"
"""The entry of an implementation's state with the messages that its last step sent."""
DIFFERS: Final = "differs from"
CRASHED: Final = "crashed in a run of"
HANGS: Final = "stopped replying in a run of"


class DriverError(Exception):
    """The implementation has differed from the model, crashed or stopped replying.

    `kind` is DIFFERS, CRASHED or HANGS. A headline has it between the names of the adapter and the model.
    """

    def __init__(self, kind: str, *details: str) -> None:
        super().__init__(*details)
        self.kind, self.details = kind, details


class ProtocolError(DscheckError):
    """The adapter is invalid, which says nothing about the implementation."""

    def __init__(self, *lines: str) -> None:
        super().__init__("\n".join(lines))
        self._lines = lines

    def format_lines(self) -> list[str]:
        return list(self._lines)


class Driver(ABC):
    """The connection to an adapter. Its methods may raise DriverError."""

    name: str
    guards: Collection[Guard]
    """The kinds of guard for which the adapter can report whether the implementation allows a step."""
    may_drop_variables = False
    """Whether a variable can be missing from a state by accident, as JSON encoders omit empty values."""
    state_call: str
    """The name of the adapter's method or request that returns its state, for error messages."""

    @abstractmethod
    def open_run(self, start: StateKey) -> AbstractContextManager[None]:
        """Return the context of one run, in which the implementation is in its initial state."""

    @abstractmethod
    def step(self, call: Call) -> None:
        """Perform a step."""

    @abstractmethod
    def read_state(self) -> Mapping[str, Any]:
        """Return some of the model's variables."""

    @abstractmethod
    def allows(self, call: Call) -> bool | None:
        """Return whether the implementation would pass the guard of a call; None if that is unknown."""

    @abstractmethod
    def matches(self, expected: Any, actual: Any) -> bool:
        """Return whether a value of the adapter stands for a value of the model."""

    @abstractmethod
    def format(self, value: Any) -> str:
        """Format a value of the model or the adapter as the adapter would write it."""

    def finish(self) -> Account:
        """End a test in which all runs passed, and return what that could not check."""
        return Account()


@dataclass(frozen=True)
class Mismatch:
    walk: Walk
    kind: str
    details: Sequence[str]


class Comparison:
    def __init__(self, walker: ModelWalker, driver: Driver) -> None:
        self.walker, self.driver = walker, driver
        self.counts: Counter[str] = Counter()
        """The number of each "run", "step" and "comparison" so far."""
        self.compared: Counter[str] = Counter()
        """After how many steps each variable was compared."""
        self.is_answered: dict[str, bool] = {}
        """For each step that was passed to the adapter's `allows`: whether that ever knew the answer."""
        self.has_seen_change = False
        """Whether anything that was compared has varied: a variable, the sent messages, or the answers of
        `allows`. If not, the test was vacuous."""
        self._previous: Mapping[str, Any] = {}
        """The model's values of the variables that were compared last."""
        self._answers: set[bool] = set()
        self._passed_starts: set[StateKey] = set()
        """The initial states in which the implementation has matched the model."""
        self.position = Walk(())
        """The latest walk, up to the step at which `run` ended.

        It is also set if an exception ends `run`, so that the caller can show where that happened.
        """

    def run(self, walk: Walk) -> Mismatch | None:
        self.counts["run"] += 1
        length = 0
        try:
            with self.driver.open_run(walk.states[0]):
                self._compare(walk.states[0], None)
                self._passed_starts.add(walk.states[0])
                for call in walk.calls:
                    length += 1
                    self.counts["step"] += 1
                    self.driver.step(call)
                    self._compare(walk.states[length], call)
        except DriverError as error:
            details = list(error.details)
            # The initial state differs, although the same one matched in an earlier run. The likely cause is
            # that the adapter keeps something from one run to the next.
            if walk.calls and not length and error.kind == DIFFERS and walk.states[0] in self._passed_starts:
                details.append("an earlier run began correctly in this state; reset everything between runs")
            return Mismatch(walk.prefix(length), error.kind, details)
        finally:
            self.position = walk.prefix(length)
        return None

    def _compare(self, state: StateKey, call: Call | None) -> None:
        """Raise DriverError unless the implementation matches `state`, which `call` has led to.

        `call` is None for the initial state. That state is compared too, but is left out of the counts.
        """
        variables = self.driver.read_state()
        if lines := list(self._compare_variables(variables, state, call)):
            raise DriverError(DIFFERS, *lines)
        answers = self._query_allows(state)
        if lines := list(self._compare_guards(answers)):
            raise DriverError(DIFFERS, *lines)
        if not self.has_seen_change:
            self.has_seen_change = self._shows_change(variables, state, call, answers)
        if call is not None:
            self.counts["comparison"] += len(variables) + len(answers)
            self.compared.update(variables.keys())

    def _shows_change(
        self, names: Collection[str], state: StateKey, call: Call | None, answers: Mapping[Call, bool]
    ) -> bool:
        """Return whether an adapter that always replies the same would have failed by now.

        `names` are the variables that the adapter has just reported. Such an adapter is ruled out if this
        step has changed one of them in the model, if the step has sent a message and messages are compared,
        or if `allows` has returned both True and False. A difference between the end of one run and the start
        of the next does not count.
        """
        expected = self.walker.decode_variables(state)
        previous, self._previous = self._previous, {name: expected[name] for name in names if name != SENT}
        self._answers.update(answers.values())
        if call is None:
            return False
        has_changed = any(previous.get(name, value) != value for name, value in self._previous.items())
        return has_changed or (SENT in names and bool(call.footprint.run.sent)) or len(self._answers) > 1

    def _compare_variables(
        self, actual: Mapping[str, Any], state: StateKey, call: Call | None
    ) -> Iterator[str]:
        driver, expected = self.driver, self.walker.decode_variables(state)
        for variable, value in actual.items():
            if variable == SENT:
                if call:
                    yield from self._compare_sent(value, call)
            elif variable not in expected:
                raise ProtocolError(
                    f"{driver.state_call} returned {shorten(repr(variable), 80)}, but the model has no such "
                    f"variable; it has {', '.join(expected)}"
                )
            elif not driver.matches(expected[variable], value):
                yield (
                    f"{variable} = {driver.format(value)} in {driver.name}, "
                    f"but {driver.format(expected[variable])} in the model"
                )

    def _compare_sent(self, messages: Any, call: Call) -> Iterator[str]:
        if not isinstance(messages, list | tuple):
            raise ProtocolError(
                f"{self.driver.state_call} returned {shorten(repr(messages), 80)} for {SENT}: "
                "return a list of the messages that the last step sent"
            )
        expected = call.footprint.run.sent
        if not matches_in_any_order(expected, to_json(messages)):
            yield f"{self.driver.name} sent {self.driver.format(messages)}"
            yield f"the model sent {self.driver.format(expected)}"

    def _query_allows(self, state: StateKey) -> dict[Call, bool]:
        calls = self.walker.list_guarded(state, self.driver.guards) if self.driver.guards else ()
        answers = {call: self.driver.allows(call) for call in calls}
        for call, answer in answers.items():
            self.is_answered[call.name] = self.is_answered.get(call.name) or answer is not None
        return {call: answer for call, answer in answers.items() if answer is not None}

    def _compare_guards(self, answers: Mapping[Call, bool]) -> Iterator[str]:
        name = self.driver.name
        for call, answer in answers.items():
            if answer != call.is_enabled:
                allowing, rejecting = (name, "the model") if answer else ("the model", name)
                yield f"{allowing} allows {call.text} now, but {rejecting} does not"

    def shrink(self, mismatch: Mismatch) -> Mismatch:
        """Remove steps for as long as some mismatch remains, although it may become a different one.

        It tries the steps from the last to the first. `remove_step` also drops the later steps that the
        removal disables, so the result is still a run of the model.

        A hang is not shrunk, because each attempt would take the whole timeout. If an attempt hangs, or shows
        that the adapter is invalid, the shortest mismatch so far is returned.
        """
        index = len(mismatch.walk.calls) - 1
        while index >= 0 and mismatch.kind != HANGS:
            try:
                shorter = self.run(self.walker.remove_step(mismatch.walk, index))
            except ProtocolError:
                break
            if shorter is not None and shorter.kind == HANGS:
                break
            if shorter is not None:
                mismatch, index = shorter, len(shorter.walk.calls)  # start again from the last step
            index -= 1
        return mismatch
