"""Runs one step of a counterexample under pdb.

The run leaves no footprint, so reading or assigning a variable at the prompt does not affect the model.
"""

import sys
from bdb import BdbQuit
from collections.abc import Collection, Sequence
from contextlib import suppress
from pdb import Pdb
from types import FrameType
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.run import running
from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.rules.slot import state_at
from dscheck.checker.rules.system import System
from dscheck.checker.traces.replay import Retraced
from dscheck.common.errors import ControlFlow, DscheckError
from dscheck.common.limits import Budget, Limits
from dscheck.common.syntax import find_definition, is_generated
from dscheck.common.user_frames import is_dscheck

if TYPE_CHECKING:
    from dscheck.checker.rules.slot import State
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace


class _Debugger(Pdb):
    def __init__(self, callers: Collection[tuple[str, int]]) -> None:
        """`callers` are the lines through which a process only passes to resume its innermost helper."""
        super().__init__(nosigint=True)
        self._callers = callers

    def stop_here(self, frame: FrameType) -> bool:
        """Skip dscheck and the standard library."""
        package, file = str(frame.f_globals.get("__name__")).partition(".")[0], frame.f_code.co_filename
        is_skipped = package in sys.stdlib_module_names or is_dscheck(file) or file == "<string>"
        return not is_skipped and super().stop_here(frame)

    def user_call(self, frame: FrameType, argument_list: Any) -> None:
        """Stop at the first line instead: a process has no locals yet."""

    def user_return(self, frame: FrameType, return_value: Any) -> None:
        """A process returns its frame, which is internal."""

    def user_exception(self, frame: FrameType, exc_info: Any) -> None:
        """Closing an unstarted helper raises one, too."""

    def user_line(self, frame: FrameType) -> None:
        """What the translation of a process has added has the line of its `def`."""
        definition, _ = find_definition(frame.f_code) or (None, "")
        is_added = is_generated(frame.f_code) and definition and frame.f_lineno == definition.lineno
        if not is_added and (frame.f_code.co_filename, frame.f_lineno) not in self._callers:
            self._callers = ()
            super().user_line(frame)


def debug_step(model: Model, trace: Trace, finding: Finding | None, number: int) -> None:
    """Stop at the first line of a step. Raises DscheckError if the trace has none with this number."""
    model = with_precision(model, Precision(keeps_all_orders=trace.loop is None))
    with capturing_prints():
        system, state, tree, picks = run_precisely(lambda one: _find_step(one, trace, finding, number), model)
    callers = {
        (call.function.__code__.co_filename, call.site.line)
        for place in system.model.layout.processes.places
        if place.arguments == system.instances[tree].args[: len(place.arguments)]
        for stack in unpack(system.view(state).value(place)).list_stacks()
        for call in stack.shown_calls[:-1]
    }
    run, debugger = TrackedRun(system.encoding, observe_state(state), picks), _Debugger(callers)
    with suppress(BdbQuit, ControlFlow), running(run):
        try:
            debugger.runcall(system.instances[tree].perform, run)
        except Exception as error:
            debugger.message(f"the step raises {error!r}")
        raise BdbQuit  # so that nothing is committed


def _find_step(
    model: Model, trace: Trace, finding: Finding | None, number: int
) -> tuple[System, State, int, Sequence[int]]:
    system = System(model, properties=())
    path = Retraced(system, trace).path
    system.audit_precision(path, len(path), Budget(Limits()))
    if number < len(path):
        tree, picks, _ = path[number]
        return system, state_at(path, number - 1), tree, picks
    if number == len(path) and finding is not None:  # the step that raises is not in the trace
        for tree in system.trees(*STEPS):
            runs = (
                system.runs(tree, state_at(path, -1))
                if system.instances[tree].label() == finding.name
                else ()
            )
            if raising := next((footprint for footprint in runs if footprint.error is not None), None):
                return system, state_at(path, -1), tree, raising.run.picks
    raise DscheckError(f"the trace has no step {number} that the model can take; replay it to see its steps")
