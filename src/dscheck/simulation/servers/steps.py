"""Runs the own steps of a user's system (see `recording/systems/steps.py`) as tasks, while other faults may
be active.

To the nemesis, a step is a fault that lasts until its method returns. Like an operator, a run performs one
step at a time: a step that is due during another is skipped.
"""

from collections.abc import Callable
from contextvars import ContextVar
from functools import cache
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration
from dscheck.harness.environment import Fault
from dscheck.harness.plan import SECOND
from dscheck.recording.processes import NotReadyError, limit_starts
from dscheck.recording.systems.steps import call_step, explain_unfinished
from dscheck.recording.systems.system import System
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.workloads import locate_errors
from dscheck.simulation.servers.refusals import watch_deletions
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.trace import Limit, RunEnded

_SKIPPED: Final = "skipped, since another step was running"
_step_folder: Final[ContextVar[Path | None]] = ContextVar("step_folder", default=None)
"""The system's folder, in the task of a step."""


class StepRunner:
    """`session_errors` are the exceptions by which the system's client reports a failed request."""

    def __init__(
        self, world: ServerWorld, system: System, session_errors: tuple[type[BaseException], ...]
    ) -> None:
        self._world, self._system, self._session_errors = world, system, session_errors

    def start(self, fault: Fault, on_end: Callable[[], None]) -> None:
        """Start a step on `fault.nodes`. If it does not finish, the run ends as undecided."""
        world, settings, events = self._world, self._world.settings, self._world.events
        if world.running_step:
            fault.error = _SKIPPED
            events.schedule(events.now, on_end)
            return
        nodes = list(map(settings.node_names.index, fault.nodes))

        def run() -> None:
            _refuse_deletions()
            _step_folder.set(self._system.folder)
            try:
                with locate_errors(f"step {fault.kind}"), limit_starts(settings.init_timeout / SECOND):
                    call_step(self._system, fault, nodes, self._session_errors)
            except NotReadyError as error:
                raise RunEnded(Limit("steps", explain_unfinished(fault, error.problem))) from None
            finally:
                world.running_step = None
            if fault.error:
                world.clients.recorder.note(f"{fault.name} failed", fault.error)
            events.schedule(events.now, on_end)

        world.running_step = fault
        world.tasks.start(SETUP_CLIENT, run)
        limit = len(nodes) * (2 * settings.init_timeout + settings.recovery_timeout)
        events.schedule(events.now + limit, self._give_up, fault, limit)

    def _give_up(self, fault: Fault, limit: int) -> None:
        if self._world.running_step is fault:
            problem = f"it was still running after {format_duration(limit / SECOND)}"
            raise RunEnded(Limit("steps", explain_unfinished(fault, problem)))


def check_deletion(path: Path) -> None:
    """Keep steps from deleting a node's data, which they cannot reach: each node has a copy of the folder.

    A server that found its old data again could fail, although it is correct.
    """
    if (folder := _step_folder.get()) and path.is_relative_to(folder):
        raise DscheckError(
            f"cannot simulate a step that deletes {path.relative_to(folder)}: each node has its own "
            "copy of the folder, so name a new path with `set_command` instead"
        )


@cache
def _refuse_deletions() -> None:
    """Python cannot remove an audit hook, so one is installed for all runs."""
    watch_deletions(check_deletion)
