"""The account of a run: outcomes by function, effective faults, and reasons why it tested too little."""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import ceil
from pathlib import Path
from shutil import copyfileobj
from typing import Any, Final, NamedTuple

from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.files import atomic_write
from dscheck.histories.history import FINDINGS, NODE_FAILURES, Finding, NodeFailure
from dscheck.recording.faults import suggest_remedy
from dscheck.recording.workloads.workload import Progress, allocate_shared

_PADDING: Final = "x-padding"
_RESERVED_BYTES: Final = 4_000
"""Space in the header that is reserved for the account."""
_UNFINISHED: Final = Doubt("the run has not ended, or was killed before its final checks", "record again")
WAIT_LONGER: Final = "see the servers' logs; if the system needs more time, raise --recovery-timeout"
NO_FINAL_READ: Final = "the workload has no final read, so lost data may have gone unnoticed: define `finish`"
_JSON_STRING: Final = rb'"(?:[^"\\]|\\.)*+"'
_EVENT: Final = re.compile(
    rb'\{"type":"(invoke|ok|fail)","time":\d+,"process":(%s|[^,}]++)(?:,"final":true)?(?:,"f":(%s))?'
    % (_JSON_STRING, _JSON_STRING)
)
"""The start of a line that a `Recorder` writes; the rest may be a large value, and is not parsed."""


class Injection(NamedTuple):
    """One occurrence of a fault."""

    has_struck: bool
    """Whether it took effect: it hit traffic, a sync or a running server, or its command succeeded."""
    recovery_seconds: float | None = None
    """The time from the end of the fault to the next successful operation; None if there was none."""

    @property
    def is_tested(self) -> bool:
        return self.has_struck and self.recovery_seconds is not None


@dataclass(slots=True)
class Evidence:
    """The facts about a run that its history does not show."""

    faults: dict[str, list[Injection]]
    has_final_read: bool
    """Whether the workload reads all its data back at the end."""
    progress: Progress = field(default_factory=lambda: allocate_shared(Progress))
    commands: set[str] = field(default_factory=set)
    """The names of the faults that a user's commands inject."""
    interruption: Doubt | None = None
    """Why the faults ended early, unless a node failed."""
    failures: list[NodeFailure] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    silent_nodes: list[int] = field(default_factory=list)
    """The nodes that did not respond at the end."""
    lacks_leader: bool = False
    """Whether all nodes responded at the end, but agreed on no leader."""
    settle_seconds: float = 0.0
    """The pause before the final reads."""
    read_nodes: list[int] = field(default_factory=list)
    """The nodes whose final read completed."""
    unread_nodes: dict[int, str] = field(default_factory=dict)
    """The last error of each node whose final read did not complete, unless it redirects clients."""

    def build_account(self, history: Path, redact: Callable[[str], str]) -> Account:
        """Return the account of the run; `redact` masks passwords in the system's errors."""
        with history.open("rb") as lines:
            outcomes = count_outcomes(lines)
        calls = (Exercise(f"{name} call", sum(parts.values()), parts) for name, parts in outcomes.items())
        faults = (_count_injections(name, injections) for name, injections in self.faults.items())
        exercised = [*calls, *faults]
        if len(self.read_nodes) > 1:
            exercised.append(
                Exercise("node", len(self.read_nodes), {"read at the end": len(self.read_nodes)})
            )
        assumption = f"the replicas caught up in the {self.settle_seconds:g} s before the final reads"
        doubts = (*self._find_call_doubts(outcomes, redact), *self._find_recovery_doubts(redact))
        return Account(
            exercised=tuple(exercised),
            assumptions=(assumption,) if self.settle_seconds else (),
            untested=doubts,
            warnings=tuple(map(redact, self._find_warnings())),
        )

    def _find_call_doubts(
        self, outcomes: Mapping[str, Mapping[str, int]], redact: Callable[[str], str]
    ) -> Iterator[Doubt]:
        errors = self.progress.attempts.never_succeeded()
        without_success = [name for name, parts in outcomes.items() if not parts["ok"]]
        for name in [*without_success, *sorted(errors.keys() - outcomes.keys())]:
            yield Doubt(f"no {name} succeeded", _format_remedy(redact(errors.get(name, ""))))
        if self.has_final_read and not self.read_nodes:
            reason = "the final read did not complete, so lost data may have gone unnoticed"
            yield Doubt(reason, _format_remedy(redact(self.progress.last_error)))

    def _find_recovery_doubts(self, redact: Callable[[str], str]) -> Iterator[Doubt]:
        if self.interruption:
            yield self.interruption
        if self.failures or self.findings:  # they explain the symptoms below
            return
        for node in self.silent_nodes:
            yield Doubt(f"node {node + 1} did not respond at the end of the run", WAIT_LONGER)
        for name, injections in self.faults.items():
            if not any(one.has_struck for one in injections):
                remedy = (
                    "fix what `record` reported about it" if name in self.commands else suggest_remedy(name)
                )
                yield Doubt(f"the fault {name} never took effect", remedy if injections else "record again")
            elif any(one.has_struck and not one.is_tested for one in injections):
                yield Doubt(f"no operation succeeded after the fault {name}", WAIT_LONGER)
        if self.faults:
            for name, error in self.progress.attempts.failing_since_recovery().items():
                last_error = f" (last error: {redact(error)})" if error else ""
                yield Doubt(f"no {name} succeeded after the last fault{last_error}", WAIT_LONGER)

    def _find_warnings(self) -> Iterator[str]:
        if not self.faults:
            for name, error in self.progress.attempts.failing_since_recovery().items():
                yield f"every {name} failed at the end of the run" + (f": {error}" if error else "")
        if self.lacks_leader:
            yield "the nodes agreed on no leader at the end of the run"
        if self.read_nodes:
            for node, error in sorted(self.unread_nodes.items()):
                yield f"the final read of node {node + 1} did not complete: {error}"
        if self.faults and not self.has_final_read:
            yield NO_FINAL_READ


def _format_remedy(error: str) -> str:
    return f"fix the cause and record again (last error: {error})" if error else "record again"


def _count_injections(name: str, injections: Sequence[Injection]) -> Exercise:
    parts = {"struck": sum(one.has_struck for one in injections)}
    if times := [one.recovery_seconds or 0.0 for one in injections if one.is_tested]:
        parts[f"recovered within {ceil(max(times) * 100) / 100:.2f} s"] = len(times)
    return Exercise(f"{name} fault", len(injections), parts)


def count_outcomes(lines: Iterable[bytes]) -> dict[str, dict[str, int]]:
    """Count the outcomes of each function in the lines of a recorded history.

    A call that never returned counts as unknown.
    """
    counts = defaultdict[bytes, Counter[bytes]](Counter)
    counts_by_process: dict[bytes, Counter[bytes]] = {}
    for event in filter(None, map(_EVENT.match, lines)):
        kind, process, function = event.groups()
        if function:
            counts_by_process[process] = counts[function]
        if process in counts_by_process:
            counts_by_process[process][kind] += 1
    return {
        json.loads(name): {
            "ok": events[b"ok"],
            "failed": events[b"fail"],
            "unknown": events[b"invoke"] - events[b"ok"] - events[b"fail"],
        }
        for name, events in sorted(counts.items())
    }


def build_initial_header(header: Mapping[str, Any]) -> dict[str, Any]:
    """Return a workload's header with space for the account, and a doubt in case the run is killed."""
    hints = {**header.get("hints", {}), "account": Account(untested=(_UNFINISHED,)).to_json()}
    return {**header, "hints": hints, _PADDING: " " * _RESERVED_BYTES}


def store_account(
    account: Account, history: Path, failures: Sequence[NodeFailure] = (), findings: Sequence[Finding] = ()
) -> None:
    """Write the account and the findings into the header of a closed history, in place if it fits."""
    with history.open("r+b") as file:
        old_header = file.readline()
        header = json.loads(old_header)
        del header[_PADDING]
        header["hints"]["account"] = account.to_json()
        if failures:
            header["hints"][NODE_FAILURES] = failures
        if findings:
            header["hints"][FINDINGS] = findings
        new_header = json.dumps(header).encode()
        if len(new_header) < len(old_header):
            file.seek(0)
            file.write(new_header.ljust(len(old_header) - 1))
            return
        with atomic_write(history) as temp_path, temp_path.open("wb") as copy:
            copy.write(new_header + b"\n")
            copyfileobj(file, copy)
