"""The account of a run: outcomes by function, effective faults, and reasons why it tested too little."""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from shutil import copyfileobj
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.files import atomic_write
from dscheck.recording.faults import suggest_remedy
from dscheck.recording.workloads.workload import Progress, allocate_shared

_PADDING: Final = "x-padding"
_RESERVED_BYTES: Final = 4_000
"""Space in the header that is reserved for the account."""
_UNFINISHED: Final = Doubt("the run has not ended, or was killed before its final checks", "record again")
_JSON_STRING: Final = rb'"(?:[^"\\]|\\.)*+"'
_EVENT: Final = re.compile(
    rb'\{"type":"(invoke|ok|fail)","time":\d+,"process":(%s|[^,}]++)(?:,"f":(%s))?'
    % (_JSON_STRING, _JSON_STRING)
)
"""The start of a line that a `Recorder` writes; the rest may be a large value, and is not parsed."""


@dataclass(slots=True)
class Evidence:
    """The facts about a run that its history does not show."""

    faults: dict[str, list[bool]]
    """For each fault, whether each of its injections took effect."""
    lacks_final_read: bool
    progress: Progress = field(default_factory=lambda: allocate_shared(Progress))
    commands: set[str] = field(default_factory=set)
    """The names of the faults that a user's commands inject."""
    failed_heal: str = ""
    """The error of the heal command that ended the run early, if any."""

    def build_account(self, history: Path, redact: Callable[[str], str]) -> Account:
        """Return the account of the run; `redact` masks passwords in the system's errors."""
        outcomes = _count_outcomes(history)
        calls = (Exercise(f"{name} call", sum(parts.values()), parts) for name, parts in outcomes.items())
        faults = (
            Exercise(f"{name} fault", len(injections), {"struck": sum(injections)})
            for name, injections in self.faults.items()
        )
        return Account(exercised=(*calls, *faults), untested=tuple(self._find_doubts(outcomes, redact)))

    def _find_doubts(
        self, outcomes: Mapping[str, Mapping[str, int]], redact: Callable[[str], str]
    ) -> Iterator[Doubt]:
        def format_remedy(error: str) -> str:
            return (
                f"fix the cause and record again (last error: {redact(error)})" if error else "record again"
            )

        errors = self.progress.attempts.never_succeeded()
        without_success = [name for name, parts in outcomes.items() if not parts["ok"]]
        for name in [*without_success, *sorted(errors.keys() - outcomes.keys())]:
            yield Doubt(f"no {name} succeeded", format_remedy(errors.get(name, "")))
        if self.lacks_final_read:
            reason = "the final read did not complete, so lost data may have gone unnoticed"
            yield Doubt(reason, format_remedy(self.progress.last_error))
        if self.failed_heal:
            yield Doubt(
                self.failed_heal, "the fault may still be in effect: heal it by hand, and record again"
            )
        for name, injections in self.faults.items():
            if not any(injections):
                remedy = (
                    "fix what `record` reported about it" if name in self.commands else suggest_remedy(name)
                )
                yield Doubt(f"the fault {name} never took effect", remedy if injections else "record again")


def _count_outcomes(history: Path) -> dict[str, dict[str, int]]:
    """Count the outcomes of each function in a recorded file.

    A call that never returned counts as unknown.
    """
    counts = defaultdict[bytes, Counter[bytes]](Counter)
    counts_by_process: dict[bytes, Counter[bytes]] = {}
    with history.open("rb") as lines:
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


def store_account(account: Account, history: Path) -> None:
    """Write the account into the header of a closed history, in place if it fits."""
    with history.open("r+b") as file:
        old_header = file.readline()
        header = json.loads(old_header)
        del header[_PADDING]
        header["hints"]["account"] = account.to_json()
        new_header = json.dumps(header).encode()
        if len(new_header) < len(old_header):
            file.seek(0)
            file.write(new_header.ljust(len(old_header) - 1))
            return
        with atomic_write(history) as temp_path, temp_path.open("wb") as copy:
            copy.write(new_header + b"\n")
            copyfileobj(file, copy)
