"""The run that failed, and the part of the report that explains a failed or undecided run."""

import json
import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from dscheck.common.formatting import join_first, join_with_and, plural, shorten
from dscheck.common.report.tree import Block, Fact, Paragraph, Preformatted, Row, Section, Table
from dscheck.common.text import Line
from dscheck.consistency.operation_formatting import format_call, format_transaction
from dscheck.consistency.verification import Verification
from dscheck.harness.environment import Fault
from dscheck.harness.plan import SECOND, FaultStep, Plan, Step
from dscheck.recording.log_errors import quote_fatal_error
from dscheck.recording.role_process import list_exited_logs
from dscheck.simulation.drawing.points.coverage import describe_fault
from dscheck.simulation.execution.rpc import quote
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.search.starting import quote_end, quote_log
from dscheck.simulation.search.trial import Trial
from dscheck.simulation.search.witness import find_failure_time, list_witness_rows, list_witness_times
from dscheck.simulation.settings import RESTARTS
from dscheck.simulation.trace import Run, list_struck_kinds

_SHOWN_STEPS: Final = 10
"""The report shows at most so many calls, and as many faults."""
_LAST_FAULTS: Final = 3
"""The report also shows so many of the last faults that struck before the failure."""
_VERBOSE_STEPS: Final = 500
_NAMED_CLIENTS: Final = 20
_QUOTED_NODES: Final = 3
_QUOTED_LINES: Final = 12
"""The log lines that the nodes which did not recover share."""
_POSITION_LINES: Final = 5
"""The log lines that the faults of an application share."""
_ERROR_LINE: Final = re.compile(rb"(?im)^.*(?:error|fatal|exception|panic).*$")


@dataclass(frozen=True, kw_only=True, repr=False)
class FailedRun:
    """The first run that failed, after shrinking."""

    run: Run
    phrase: str
    """What is wrong with it, such as "is not linearizable"."""
    verification: Verification | None
    """The check of its history; None if a node failed before the first call."""
    original_steps: int
    """The length of its plan before shrinking."""
    needed_faults: tuple[str, ...] = ()
    """The kinds of fault that the failure needs: the plan was run again without each of them, and passed."""
    repeats: bool | None = None
    """Whether a second run was identical; None if there was none."""
    is_shrunk: bool = False
    """Whether shrinking ran to its end."""

    @property
    def plan(self) -> Plan:
        return self.run.plan

    @property
    def seed(self) -> int:
        return self.plan.seed

    def to_json(self) -> dict[str, Any]:
        return {
            "seed": self.seed,
            "phrase": self.phrase,
            "steps": describe_steps(self.run),
            "original_steps": self.original_steps,
            "is_shrunk": self.is_shrunk,
            "needed_faults": list(self.needed_faults),
            "positions": [
                {"fault": fault.name, "node": fault.nodes[0], "time": fault.begin, "position": fault.position}
                for fault in self.run.faults
                if fault.position and fault.has_struck
            ],
            "repeats": self.repeats,
            "node_failure": self.run.failure._asdict() if self.run.failure else None,
            "verification": None if self.verification is None else self.verification.to_json(),
        }


def describe_steps(run: Run) -> list[dict[str, Any]]:
    pairs = zip(run.plan.steps, run.step_descriptions, strict=True)
    return [{**step.to_json(), "description": description} for step, description in pairs]


def explain_failure(trial: Trial, workload: WorkloadFactory, *, verbose: bool) -> Iterator[Block]:
    """Yield the failed node with its log, or else the first anomaly with its witness."""
    run, verification = trial.run, trial.check.verification
    if run.failure and _shows_log(trial):
        yield Preformatted(_format_log(run.failure.text, "bad", quote_log(run, run.failure.node)))
    elif verification is not None:
        yield verification.report(verbose=verbose).blocks[0]  # the anomalies
        yield Paragraph(_describe_clients(run, verification), "note")
        if workload.source == "lin-kv":
            for text in _describe_restated_calls(run, verification):
                yield Paragraph(text, "note")


def quote_positions(trial: Trial) -> Iterator[Block]:
    """Yield where the faults hit the servers, each with the node's log up to that moment.

    Of the many faults of a random schedule, that says little until shrinking has removed most. In an aimed
    run, the last faults are the likely cause.
    """
    run, end = trial.run, trial.run.start_time + find_failure_time(trial)
    faults = [fault for fault in run.faults if fault.position and fault.has_struck and fault.begin <= end]
    if len(faults) > _LAST_FAULTS and not any(fault.point for fault in faults):
        return
    faults = faults[-_LAST_FAULTS:]
    lines: list[Line] = []
    for fault in faults:
        [node] = fault.nodes
        log = b"".join(chunk.data for chunk in run.log_chunks[node] if chunk.time <= fault.begin)
        quoted = quote_end(log, max(1, _POSITION_LINES // len(faults))) if log else []
        lines += _format_log(f"{describe_fault(fault)} {fault.position}", "warning", quoted)
    if faults and not run.failure:
        lines += _quote_later_errors(run, faults)
    if lines:
        yield Preformatted(lines)


def _quote_later_errors(run: Run, faults: Sequence[Fault]) -> Iterator[Line]:
    """Yield why each node has exited since the first of these faults, or else its last error since then."""
    for node in run.settings.node_names:
        log = b"".join(chunk.data for chunk in run.log_chunks.get(node, ()) if chunk.time > faults[0].begin)
        if lives := list_exited_logs(log.decode(errors="replace")):
            title = f"{node} has exited {plural(len(lives), 'time')} since then, last with:"
            yield from _format_log(title, "warning", quote_end(quote_fatal_error(lives[-1]).encode(), 1))
        elif errors := _ERROR_LINE.findall(log):
            yield from _format_log(
                f"the last error of {node} since then:", "warning", quote_end(errors[-1], 1)
            )


def quote_unrecovered_nodes(run: Run) -> Iterator[Block]:
    """Yield the end of the logs that may show why a run did not recover."""
    nodes, logs = run.unrecovered_nodes[:_QUOTED_NODES], run.logs
    for node in nodes:
        lines = quote_end(logs.get(node, b""), _QUOTED_LINES // len(nodes))
        yield Preformatted(_format_log(f"{node} at the end of run {run.plan.seed}:", "warning", lines))


def _format_log(title: str, role: str, lines: list[str]) -> list[Line]:
    return [Line(role, f"  {title}", hanging_indent=2), *(Line("note", f"  {line}") for line in lines)]


def _shows_log(trial: Trial) -> bool:
    """Whether the report explains the failure by a node's log, and not by a witness."""
    failure = trial.run.failure
    # A wrong result is also listed among the anomalies of the history, so it is shown there if possible.
    return failure is not None and (failure.kind != "wrong result" or trial.check.verification is None)


def list_fault_facts(failure: FailedRun) -> Iterator[Fact]:
    """Yield which kinds of fault the failure needs, and the late replies that were delivered.

    A reply is late if the node that sent the request has restarted since.
    """
    needed = failure.needed_faults
    kinds = list_struck_kinds(failure.run)
    if not kinds:
        yield Fact("needs", "no fault")
    if needed:
        which = "it" if len(needed) == 1 else "any one of them"
        yield Fact("needs", f"{join_with_and(needed)}: without {which}, the run passes")
    if others := sorted(kinds.difference(needed)):
        yield Fact("may need", join_with_and(others))
    late = [
        f"{reply.receiver} got {reply.kind} from {reply.sender} at {reply.received / SECOND:.3f} s"
        for reply in failure.run.messages
        if reply.is_late_reply and reply.received is not None
    ]
    if late:
        yield Fact("late replies", f"to requests from before a restart: {join_first(late)}")


def list_restarted_files(run: Run, folder: Path) -> Iterator[Fact]:
    """Yield the saved files of the nodes that a fault has restarted, since those kept nothing else."""
    restarts = (fault for fault in run.faults if fault.has_struck and fault.kind in RESTARTS)
    nodes = dict.fromkeys(node for fault in restarts for node in fault.nodes)
    for node in list(nodes)[:_QUOTED_NODES]:
        if names := [
            name for name in sorted(run.files.get(node, ())) if os.path.isfile(folder / node / name)
        ]:
            yield Fact(
                "files", f"{folder / node} has what {node} left at the end of the run: {join_first(names)}"
            )


def _select_steps(trial: Trial, count: int) -> set[Step]:
    """Return the steps that are nearest in time to the witness or, if a node failed, to the end of the run.

    Among faults, those that struck before the failure are preferred, and those that never struck come last.
    """
    run = trial.run
    end = run.simulated_time - run.start_time
    anchors = {end} if _shows_log(trial) else list_witness_times(trial) or {end}
    reached = [
        step for step in run.plan.steps if step in run.point_times or (run.start_time and step.time <= end)
    ]
    failure_time = find_failure_time(trial)
    suspects = [step for step in reached if step in run.struck_steps and step.time <= failure_time]
    reached.sort(key=lambda step: min(abs(step.time - anchor) for anchor in anchors))
    faults = [step for step in reached if isinstance(step, FaultStep)]
    faults.sort(key=lambda step: (step not in run.struck_steps, step.time > failure_time))
    calls = [step for step in reached if not isinstance(step, FaultStep)]
    return {*suspects[-_LAST_FAULTS:], *faults[:count], *calls[:count]}


def tabulate_steps(trial: Trial, *, verbose: bool) -> Iterator[Section]:
    """Yield the selected steps, if there are any, with a note wherever others are left out.

    Of a run that did not fail, only the faults are listed.

    The times of steps count from `start_time`, when all nodes were initialised. That is 0 if they never were,
    and then no step ran. The table adds `start_time`, so that its times agree with those of the history.
    """
    run, shown, rows = trial.run, _select_steps(trial, _VERBOSE_STEPS if verbose else _SHOWN_STEPS), []
    advice = "; a saved plan.json has all"
    pairs = zip(run.plan.steps, run.step_descriptions, strict=True)
    listed = [pair for pair in pairs if trial.has_failed or isinstance(pair[0], FaultStep)]
    times = {step: run.point_times.get(step, run.start_time + step.time) for step, _ in listed}
    listed.sort(key=lambda pair: times[pair[0]])
    for is_shown, group in groupby(listed, key=lambda pair: pair[0] in shown):
        if is_shown:
            for step, description in group:
                cells = [f"{times[step] / SECOND:.3f} s", shorten(description, 200)]
                rows.append(Row(cells, "warning" if isinstance(step, FaultStep) else "plain"))
        else:
            rows.append(Row(["", f"{plural(len(list(group)), 'step')} not shown{advice}"], "note"))
            advice = ""
    if run.faults and run.recovery_time < run.simulated_time:
        rows.append(
            Row([f"{run.recovery_time / SECOND:.3f} s", "recovery phase, with its own calls"], "note")
        )
        rows += _list_recovery_calls(trial)[-_SHOWN_STEPS:]
    if rows:
        title = f"{'Steps' if trial.has_failed else 'Faults'} of run {run.plan.seed}"
        yield Section(title, [Table((), rows, right_aligned=[0])])


def _list_recovery_calls(trial: Trial) -> list[Row]:
    """Return the calls of the witness that the recovery phase made, which are no steps of the plan."""
    run, verification = trial.run, trial.check.verification
    if verification is None or _shows_log(trial) or (times := verification.history.invoke_time) is None:
        return []
    history = verification.history
    planned = {run.start_time + step.time for step in run.plan.steps if not isinstance(step, FaultStep)}
    rows = []
    for row in sorted(list_witness_rows(verification), key=times.__getitem__):
        if times[row] >= run.recovery_time and times[row] not in planned:
            call = f"{format_transaction(history, row)}: {format_call(history.operation(row))}"
            rows.append(Row([f"{times[row] / SECOND:.3f} s", shorten(call, 100)], "plain"))
    return rows


def _describe_clients(run: Run, verification: Verification) -> str:
    """Return which nodes each client of the first witness called."""
    clients = {verification.history.operation(row).process for row in list_witness_rows(verification)}
    nodes = defaultdict[str, dict[str, None]](dict)
    for message in run.messages:
        if message.sender in clients:
            nodes[message.sender][message.receiver] = None
    calls = [f"{client} calls {' then '.join(called)}" for client, called in nodes.items()]
    return f"{join_first(calls, _NAMED_CLIENTS)}; the lines are those of history.jsonl" if calls else ""


def _describe_restated_calls(run: Run, verification: Verification) -> Iterator[str]:
    """Yield the real request behind each call of the first witness that was recorded as another call.

    Some errors make a claim about the key. So that the claim is checked, the workload `lin-kv` records it:

        the key does not exist    as a `read` of nil
        the key exists            as a `cas(nil, nil)` that returned false

    The request of a call is the message that its client sent at the time of the invocation.
    """
    requests = {(message.sender, message.sent): message.line for message in run.messages}
    history = verification.history
    if history.invoke_time is None:
        return
    for row in list_witness_rows(verification):
        call = history.operation(row)
        line = requests.get((call.process, int(history.invoke_time[row])))
        request = json.loads(line)["body"] if line else {"type": call.function}
        if request["type"] != call.function or call.argument == (None, None):
            claim = "does not exist" if call.function == "read" else "exists"
            yield (
                f"this {call.function} of {call.process} stands for {quote(request)}, "
                f"whose error said that the key {claim}"
            )
