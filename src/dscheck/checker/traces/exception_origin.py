"""Finds where an exception was first raised, if a process has held it over a pause.

    async with self.db.transaction() as tx:     a later step raises it again here, after the rollback
        total = prices[item]                    this line is the cause

A state keeps no traceback, so the steps since which the process has held the exception are run again.
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise
from types import FrameType, TracebackType
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.object_graph import walk_state
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.processes.positions import is_shown
from dscheck.checker.notation.run import running
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.rules.slot import state_at
from dscheck.checker.traces.operands import UNEXPLAINED

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


def find_original(
    system: System, path: Sequence[EngineStep], instance: Instance, raised: BaseException
) -> BaseException | None:
    """Return what an earlier step has raised, given that `instance` raises it again at the end of a path."""
    for place, process in system.model.layout.processes.places.items():
        is_called = instance.args[: len(place.arguments)] == place.arguments
        is_own = is_called and process in instance.processes
        if is_own and _holds(system, place, state_at(path, -1), raised):
            return _find_first_raise(system, path, place, raised)
    return None


def _find_first_raise(
    system: System, path: Sequence[EngineStep], place: ProcessPlace, raised: BaseException
) -> BaseException | None:
    original = None
    for (_, _, before), (tree, picks, after) in reversed(list(pairwise(path))):
        if not _holds(system, place, after, raised):
            break
        has_moved = system.view(before).value(place) != system.view(after).value(place)
        if has_moved and (caught := _catch(system, tree, before, picks, raised)) is not None:
            original = caught
    return original


def _holds(system: System, place: ProcessPlace, state: State, raised: BaseException) -> bool:
    paused = unpack(system.view(state).value(place))
    return any(_is_like(part, raised) for _, part in walk_state(paused.frame))


def _is_like(value: object, raised: BaseException) -> bool:
    return type(value) is type(raised) and format_value(value) == format_value(raised)


def _catch(
    system: System, tree: int, state: State, picks: Sequence[int], raised: BaseException
) -> BaseException | None:
    """Run a step, and return the last exception like `raised` that it raises, even if it handles that."""
    watch = _Watch(type(raised))
    run, previous = TrackedRun(system.encoding, observe_state(state), picks), sys.gettrace()
    with suppress(*UNEXPLAINED), capturing_prints(), system.model.layout.lock, running(run):
        sys.settrace(watch.trace)
        try:
            system.instances[tree].perform(run)
        finally:
            sys.settrace(previous)
    like = (one for one in reversed(watch.flights.values()) if _is_like(one.error, raised))
    flight = next(like, None)
    return None if flight is None else flight.error.with_traceback(flight.traceback)


@dataclass
class _Flight:
    """An exception's way from its `raise` to the user's first handler."""

    error: BaseException
    traceback: TracebackType | None = None
    user_frames: set[FrameType] = field(default_factory=set)
    has_ended: bool = False


class _Watch:
    def __init__(self, cls: type[BaseException]) -> None:
        self._cls = cls
        self.flights: dict[int, _Flight] = {}
        """By the address of the exception."""

    def trace(self, frame: FrameType, event: str, argument: Any) -> Any:
        if event == "exception" and argument[0] is self._cls:
            _, error, traceback = argument
            flight = self.flights.setdefault(id(error), _Flight(error))
            flight.has_ended |= frame in flight.user_frames  # a handler has passed it on
            if not flight.has_ended:
                flight.traceback = traceback
                if is_shown(frame.f_globals):
                    flight.user_frames.add(frame)
        return self.trace
