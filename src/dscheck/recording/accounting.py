"""The reasons why a recorded run tested too little, and its account in the header of its history."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from shutil import copyfileobj
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.files import atomic_write
from dscheck.harness.account import count_outcomes, list_exercises
from dscheck.harness.nemesis import Injection
from dscheck.harness.run import Harness
from dscheck.histories.history import FINDINGS, NODE_FAILURES, Finding, NodeFailure
from dscheck.recording.attempts import Attempts
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.faults import suggest_remedy
from dscheck.recording.load import RealLoad

_PADDING: Final = "x-padding"
_RESERVED_BYTES: Final = 4_000
"""Space in the header that is reserved for the account."""
_UNFINISHED: Final = Doubt("the run has not ended, or was killed before its final checks", "record again")


def build_account(
    history: Path,
    harness: Harness,
    load: RealLoad,
    faults: Sequence[str | CommandFault],
    *,
    has_failure: bool,
    was_cut_short: bool,
) -> Account:
    """Return the account of a closed history. A failed node or a client's finding ends the faults early."""
    with history.open("rb") as lines:
        outcomes = count_outcomes(lines)
    commands = [fault.name for fault in faults if isinstance(fault, CommandFault)]
    names = [fault if isinstance(fault, str) else fault.name for fault in faults]
    injections = {
        name: [one for one in harness.nemesis.injections if one.step.fault == name] for name in names
    }
    exercised = list(list_exercises(outcomes, injections))
    if (read_nodes := len(load.final_reads.completed)) > 1:
        exercised.append(Exercise("node", read_nodes, {"read at the end": read_nodes}))
    calls = Account(
        exercised=tuple(exercised), untested=tuple(_find_failing_functions(outcomes, load.progress.attempts))
    )
    if was_cut_short:
        return calls + Account(untested=(Doubt("a finding ended the run before its final reads"),))
    doubts = () if has_failure else tuple(_find_ineffective_faults(injections, commands))
    return calls + harness.build_account() + Account(untested=doubts)


def _find_failing_functions(outcomes: Mapping[str, Mapping[str, int]], attempts: Attempts) -> Iterator[Doubt]:
    errors = attempts.never_succeeded()
    without_success = [name for name, parts in outcomes.items() if not parts["ok"]]
    for name in [*without_success, *sorted(errors.keys() - outcomes.keys())]:
        error = errors.get(name)
        remedy = f"fix the cause and record again (last error: {error})" if error else "record again"
        yield Doubt(f"no {name} succeeded", remedy)


def _find_ineffective_faults(
    faults: Mapping[str, Sequence[Injection]], commands: Collection[str]
) -> Iterator[Doubt]:
    for name, injections in faults.items():
        if not any(one.has_struck for one in injections):
            remedy = "fix what `record` reported about it" if name in commands else suggest_remedy(name)
            yield Doubt(f"the fault {name} never took effect", remedy if injections else "record again")


def redact_account(account: Account, redact: Callable[[str], str]) -> Account:
    """Mask the passwords in the system's errors."""
    doubts = (Doubt(redact(doubt.reason), redact(doubt.remedy)) for doubt in account.untested)
    return replace(account, untested=tuple(doubts), warnings=tuple(map(redact, account.warnings)))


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
