"""The fault `disk-error` on one node.

    1.00 s  the fault begins
    1.02 s  fsync of log fails with EIO; some further syncs may fail too
    1.03 s  the program exits, which is no failure; or it replies with errors, hangs, or carries on
    1.20 s  the fault ends, and the node is restarted without the data that the failed syncs did not write

So a program may react in any way, except by acknowledging what it has not stored. A node that has had no
error is not restarted. The supervisor chooses the calls; see "Disk errors" in docs/design/supervisor.md.
"""

from collections.abc import Callable
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.harness.environment import Fault
from dscheck.harness.plan import FaultStep
from dscheck.simulation.machines.machine import ErrorRates

FAILING_CALLS: Final = ("write", "sync")
"""The values of a step's `only`. If that is empty, both kinds of call fail."""


def describe_disk_errors(step: FaultStep) -> str:
    """Say which calls a step fails. Raises DscheckError if it names an unknown kind of call.

    >>> describe_disk_errors(FaultStep(0, "disk-error", 0, ("n0",), amount=30, only="sync"))
    'the next sync and 30% of the later ones'
    """
    if step.only and step.only not in FAILING_CALLS:
        raise DscheckError(f'the plan has a {step.kind} with only={step.only!r:.80}: write "write" or "sync"')
    call = step.only or " or ".join(FAILING_CALLS)
    if step.amount == 100:
        return f"every {call}"
    return f"the next {call}" + (f" and {step.amount}% of the later ones" if step.amount else "")


class DiskFault:
    """An active `disk-error` of one node. `kill` ends the node's program, and leaves the node down."""

    def __init__(self, step: FaultStep, fault: Fault, kill: Callable[[], object]) -> None:
        self._step, self._fault, self._kill = step, fault, kill
        self._has_failed_call = False
        self.has_stopped_node = False

    @property
    def rates(self) -> ErrorRates:
        percentage = self._step.amount if self._has_failed_call else 100
        return ErrorRates(*(percentage if self._step.only in ("", call) else 0 for call in FAILING_CALLS))

    def note_error(self, node: str, description: str) -> None:
        """Count the fault as struck, and add its first error to its description."""
        if not self._fault.has_struck:
            place = f"on {node}, " if len(self._fault.nodes) > 1 else ""
            self._fault.detail += f" ({place}{description})"
        self._fault.has_struck = self._has_failed_call = True

    def stop_node(self) -> None:
        self.has_stopped_node = True
        self._kill()
