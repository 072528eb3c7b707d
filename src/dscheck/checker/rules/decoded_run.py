"""Runs on the values of a state, for the comparison of stand-ins with real objects (notation/stand_ins.py).

A tracked run gives numbers to the slots, views and values that it meets, and a checkpoint depends on these.
Real objects read more than proxies do. So these runs record no footprint, and number nothing.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.properties import ReadOnly
from dscheck.checker.notation.run import Collection, Disabled, Place, running
from dscheck.checker.notation.values import key
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.read_only_runs import RefinementRun
from dscheck.checker.rules.runs.step_run import detach
from dscheck.checker.rules.runs.tracked_run import StateObserver, TrackedRun
from dscheck.checker.rules.slot import Function, State

if TYPE_CHECKING:
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.instances import Instance


class DecodedRun(TrackedRun):
    """A pick that is beyond the options of its choice counts from their start again."""

    has_part_proxies = True

    def __init__(self, encoding: Encoding, state: State, picks: Sequence[int] = ()) -> None:
        super().__init__(encoding, StateObserver(state), picks)
        self._state, self._loops = state, None

    def describe_effects(self) -> object:
        """Return an object that is equal for runs with the same choices and effects."""
        self._split_written()
        written = {place: key(value) for place, value in self._written.items()}
        changed = {place: new for place, new in written.items() if new != key(self._read_original(place))}
        return changed, self.path, [event.identity() for event in self.recorded]

    def _read_original(self, place: Place) -> Any:
        return self._slots.read(place, self._state)

    def read(self, place: Place) -> Any:
        return self._written[place] if place in self._written else self._read_original(place)

    def view(self, place: Place, name: Hashable, function: Function) -> Any:
        return function(self.read(place))

    def operate(self, place: Place, name: Hashable, function: Function) -> None:
        self.write(place, function(self.read(place)))

    def size(self, collection: Collection) -> int:
        return len(self.member_places(collection))

    def _observe_members(self, collection: Collection) -> list[Place]:
        return self._slots.list_members(collection, self._state)

    def choose(self, options: Sequence[Any]) -> Any:
        if not options:
            raise Disabled
        picks, position = self._prescribed_picks, len(self.path)
        picked = picks[position] % len(options) if position < len(picks) else 0
        self.path.append((-len(options), picked))
        return options[picked]

    def record(self, event: Event) -> None:
        self.recorded.append(event)


class _ReadOnlyDecodedRun(ReadOnly, DecodedRun):
    def __init__(self, encoding: Encoding, state: State, name: str, before: State | None = None) -> None:
        super().__init__(encoding, state)
        self.property = name
        self._earlier = None if before is None else _ReadOnlyDecodedRun(encoding, before, name)

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        if self._earlier is None:
            return super().evaluate_before(function)
        with running(self._earlier):
            return detach(function())


def perform_decoded(
    instance: Instance,
    encoding: Encoding,
    abstract: Encoding | None,
    states: tuple[State, State],
    picks: Sequence[int],
) -> object:
    """Run an instance in the last of two states, and return its result and effects.

    A step property reads the first state too. `abstract` is for a refinement mapping.
    """
    before, state = states
    run: DecodedRun
    if instance.kind in STEPS:
        run = DecodedRun(encoding, state, picks)
    else:
        is_step_property = instance.step_observations is not None
        run = _ReadOnlyDecodedRun(encoding, state, instance.name, before if is_step_property else None)
    written, outer = run, None
    if instance.kind == "refines":
        assert abstract is not None
        written = DecodedRun(abstract, abstract.default)
        outer = RefinementRun(run, written, instance.name)
        outer.has_part_proxies = True
    with encoding.layout.lock, running(outer or run):
        result = instance.perform(run)
    return result, written.describe_effects()
