"""Explanation of a linearizability or sequential-consistency violation by the operations of its trace.

The source of such a property would explain nothing, so the finding lists the operations, between these lines:

    no order of the operations that respects real time explains c1 read() = None:
    possible states before step 5: 'A'
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.traces.finding import Bindings, Finding, Reason

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Step, Trace


@dataclass
class _Operation:
    process: str
    call: str
    invoked: int
    result: str | None = None
    returned: int | None = None
    """None if it is pending or was abandoned, and so may or may not have had an effect."""

    @property
    def name(self) -> str:
        return f"{self.process} {self.call}"

    @property
    def summary(self) -> str:
        if self.returned is None:
            return f"pending since step {self.invoked}"
        if self.returned == self.invoked:
            return f"{self.result}, in step {self.invoked}"
        return f"{self.result}, from step {self.invoked} to {self.returned}"


def explain_operations(finding: Finding, trace: Trace) -> Finding:
    """Add the trace's operations to a finding about them. Other findings are returned unchanged."""
    if finding.kind not in MONITORED:
        return finding
    on = next((value for _, value in finding.arguments), "")  # the object, if the model has several
    operations = _collect_operations(trace.steps, on)
    if not operations:
        return finding
    listed: Bindings = tuple((operation.name, operation.summary) for operation in operations)
    reasons = [Reason(_format_headline(finding.kind, operations, len(trace.steps)), listed)]
    before = _find_monitor_state(f"{finding.name}[{on}]" if on else finding.name, trace)
    if before is not None and finding.kind == "linearizable":
        reasons.append(Reason(f"possible states before step {len(trace.steps)}: {before}"))
    return replace(finding, reasons=tuple(reasons))


def _format_headline(kind: str, operations: Iterable[_Operation], last: int) -> str:
    constraint = "real time" if kind == "linearizable" else "each client's order"
    results = [
        f"{operation.name} = {operation.result}" for operation in operations if operation.returned == last
    ]
    outcome = " and ".join(results) or "the results"
    return f"no order of the operations that respects {constraint} explains {outcome}:"


def _collect_operations(steps: Iterable[Step], on: str) -> list[_Operation]:
    operations: list[_Operation] = []
    pending: dict[str, _Operation] = {}
    for number, step in enumerate(steps, 1):
        for event in step.operations:
            if event.on != on:
                continue
            if event.event == "invoke":
                pending[event.process] = _Operation(event.process, event.text, number)
                operations.append(pending[event.process])
            elif event.process in pending:
                operation = pending.pop(event.process)
                if event.event == "respond":
                    operation.result, operation.returned = event.text, number
                elif event.event == "fail":
                    operation.result, operation.returned = "failed", number
    return operations


def _find_monitor_state(place: str, trace: Trace) -> str | None:
    """`place` is the name of the monitor in the trace. Return its state before the last step."""
    changes = trace.steps[-1].changes if trace.steps else ()
    return next((change.before for change in changes if change.variable == place), None)
