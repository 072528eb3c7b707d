"""`ObjectRun`: a run of a method in which the caller decides which of several equal objects it reads.

A search stores one object for all equal values of a place. To test a method that applies `is`, the audit of
identity runs it with other objects, and compares the outcomes.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.run import Disabled, Place, running
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.step_run import detach
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.rules.slot import Function, State, is_same_state
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel


Read = Callable[[Place, Any], Any]
"""Returns the object that a run sees at a place, given the stored one."""


class ObjectRun(TrackedRun):
    """A run that reads whole values, and takes their objects from a function.

    The base class has shortcuts that avoid reading a value: `view` takes only a function of it, `operate`
    updates it unread, and `open_loop` skips elements. They would bypass that function, so they are turned
    off.
    """

    follows_identity = True

    def __init__(self, system: CompiledModel, state: State, read: Read, picks: Sequence[int] = ()) -> None:
        super().__init__(system.encoding, observe_state(state), picks)
        self._read = read
        self.earlier: ObjectRun = self
        """In an @every_step property, the run on the state before the step, which `before(...)` reads."""
        self.is_step = False

    @property
    def objects(self) -> dict[Place, Any]:
        return self._written

    def read(self, place: Place) -> Any:
        value = super().read(place)
        return value if place in self._written else self._read(place, value)

    def view(self, place: Place, name: Hashable, function: Function) -> Any:
        return function(self.read(place))

    def operate(self, place: Place, name: Hashable, function: Function) -> None:
        self.write(place, function(self.read(place)))

    def open_loop(self, *_: object) -> None:
        return None

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        if self.earlier is self:
            return detach(function())
        with running(self.earlier):
            return detach(function())


def perform(system: CompiledModel, tree: int, state: State, run: ObjectRun) -> Any:
    """Run an instance; return a predicate's result, the next state, None if disabled, or an exception's
    class."""
    instance = system.instances[tree]
    run.is_step = instance.kind in STEPS
    try:
        with system.model.layout.lock, running(run):
            result = instance.perform(run)
    except Disabled:
        return None
    except KeyboardInterrupt:
        raise
    except BaseException as raised:
        raise_if_out_of_memory(raised)
        return type(raised)
    return system.encoding.slots.apply(state, *run.effects()) if run.is_step else int(result)


def is_same_outcome(first: Any, second: Any) -> bool:
    return is_same_state(first, second) if type(first) is type(second) is list else bool(first == second)
