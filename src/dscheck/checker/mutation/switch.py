"""`Switch`: the object that mutated code calls. It confines a mutation to the steps of one model.

An edit is compiled as `new if switch.is_on() else old`. Suppose that an action and an invariant both call
`has_quorum`. If the mutation changed it for both, the invariant would share the bug, and miss it. So the
switch is off in properties, in `setup`, and in the abstract model of a refinement.

It recognises these by the class of the current `Run`:

    class            what is running                         switch
    SetupRun         `setup`                                 off
    ReadOnly         a property                              off
    RefinementRun    the mapping to the abstract model       off
    ObjectRun        a method whose use of `is` is audited   on if the method is a step
    TrackedRun       a step                                  on unless it is of the abstract model
    DirectRun        any method                              on during a step

One `DirectRun` serves steps and properties alike. So the search passes each step through `wrap_direct_step`,
which marks the time in which it runs.
"""

from collections.abc import Sized
from numbers import Real
from typing import Any

from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import ReadOnly
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.setup import SetupRun
from dscheck.checker.rules.audits.object_run import ObjectRun
from dscheck.checker.rules.direct.direct_run import DirectRun
from dscheck.checker.rules.direct.hooks import Step
from dscheck.checker.rules.runs.read_only_runs import RefinementRun
from dscheck.checker.rules.runs.tracked_run import TrackedRun
from dscheck.common.errors import ModelError


class EndlessLoop(ModelError):  # noqa: N818 - it names a finding
    """A step has exceeded its limit of loop iterations."""


class NotApplicable(ModelError):  # noqa: N818 - it is no fault
    """The mutation makes no sense for the values at run time, such as a tuple shifted by one."""


class Switch:
    def __init__(self, model: Model) -> None:
        self._identity = type(model), model.params  # engine="auto" makes more instances of it
        self.reset(None)

    def reset(self, max_iterations: int | None) -> None:
        self._max_iterations = max_iterations
        self._run: object = None
        self._direct_step: object = None
        """Identifies the direct run of a step, while it lasts."""
        self._iterations = 0
        self.most_iterations = 0
        self.was_reached = False
        self.discarded: object = None
        """The target of a dropped assignment: a mutation turns `s.x = f()` into `switch.discarded = f()`."""

    def wrap_direct_step(self, model: Model, step: Step) -> Step:
        def run() -> Any:
            self._direct_step = object()
            try:
                return step()
            finally:
                self._direct_step = None

        return run if self._is_mutated(model) else step

    def _is_mutated(self, model: Model) -> bool:
        """Return whether this is the model under test, and not an abstract model that shares its code."""
        return (type(model), model.params) == self._identity

    def _find_step(self) -> object:
        """Return an object that identifies the current execution of a step, or None if the switch is off.

        Each execution has another object, by which `count_iteration` notices that it must count from 1 again.
        """
        run = current_run()
        if isinstance(run, DirectRun):
            return self._direct_step
        is_other = (
            isinstance(run, ReadOnly | RefinementRun | SetupRun)
            or (isinstance(run, ObjectRun) and not run.is_step)
            or (isinstance(run, TrackedRun) and not self._is_mutated(run.model))
        )
        return None if is_other else run

    def is_on(self) -> bool:
        """Return whether the mutation applies: not in a property, even if that shares a helper."""
        is_on = self._find_step() is not None
        self.was_reached |= is_on
        return is_on

    def count_iteration(self) -> bool:
        """Count a loop iteration of the current step. Raises EndlessLoop if there are too many.

        A mutation can make a loop endless, so the loops of mutated code call this. It returns True, so that
        it can also be the `if` clause of a comprehension.
        """
        if (run := self._find_step()) is None:
            return True
        self._iterations = self._iterations + 1 if run is self._run else 1
        self._run = run
        self.most_iterations = max(self.most_iterations, self._iterations)
        if self._max_iterations is not None and self._iterations > self._max_iterations:
            raise EndlessLoop(f"a step has not ended after {self._max_iterations:,} loop iterations")
        return True

    def shift(self, value: Any, amount: int) -> Any:
        """Return a number, or a model's `Counter`, plus `amount`. This makes an off-by-one mutation."""
        if isinstance(value, bool) or not isinstance(value, Real | Counter):
            raise NotApplicable
        return value + amount

    def add_member(self, some: Sized) -> Sized:
        """Return a collection that is larger by one, so that `is_majority` is true with one member too few.

        `is_majority` reads only the length, so the elements do not matter.
        """
        return range(len(some) + 1)
