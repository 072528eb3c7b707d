"""Builds the account of a recorded run, and stores it in the header of its history.

If every write timed out, the history is linearizable but has tested nothing. So the account counts the calls
and faults, and has a doubt for each gap, such as "no write succeeded". `dscheck verify` reads it from the
header.

The header is the file's first line, but the account is known only at the end. So `build_initial_header` pads
that line with spaces, and `store_account` overwrites it without copying the history.
"""

import json
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from pathlib import Path
from shutil import copyfileobj
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Exercise, parse_accepted
from dscheck.common.files import atomic_write
from dscheck.harness.account import (
    count_outcomes,
    doubt_fault,
    doubt_function,
    explain_failed_step,
    find_few_writes,
    list_exercises,
)
from dscheck.harness.nemesis import Injection
from dscheck.harness.run import Harness
from dscheck.histories.history import FINDINGS, NODE_FAILURES, Finding, NodeFailure
from dscheck.recording.attempts import Attempts
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.faults import suggest_remedy
from dscheck.recording.load import RealLoad
from dscheck.recording.systems.system import System
from dscheck.recording.workloads.workload import Workload

_PADDING: Final = "x-padding"
_RESERVED_BYTES: Final = 4_000
_UNFINISHED: Final = Doubt(
    "the run has not ended, or was killed before its final checks", "record again", name="unfinished-run"
)


def build_account(
    history: Path,
    harness: Harness,
    load: RealLoad,
    faults: Sequence[str | CommandFault],
    *,
    has_failure: bool,
    was_cut_short: bool,
) -> Account:
    """Return the account of a test run whose history has been closed.

    `has_failure` says that a node has failed. That ends the faults early, so a missing one is no doubt.
    `was_cut_short` says that a finding ended the run before the recovery phase.
    """
    with history.open("rb") as lines:
        outcomes = count_outcomes(lines)
    commands = [fault.name for fault in faults if isinstance(fault, CommandFault)]
    names = [fault if isinstance(fault, str) else fault.name for fault in faults]
    injections = {
        name: [injection for injection in harness.nemesis.injections if injection.step.fault == name]
        for name in names
    }
    exercised = list(list_exercises(outcomes, injections))
    if (read_nodes := len(load.final_reads.completed)) > 1:
        exercised.append(Exercise("node", read_nodes, {"read at the end": read_nodes}))
    calls = Account(
        exercised=tuple(exercised), untested=tuple(_find_failing_functions(outcomes, load.progress.attempts))
    )
    if was_cut_short:
        return calls + harness.build_partial_account()
    doubts = [*_find_ineffective_faults(injections, commands), *find_few_writes(outcomes)]
    if not faults:
        doubts += load.find_timeouts()
    return calls + harness.build_account() + Account(untested=() if has_failure else tuple(doubts))


def list_declared_doubts(*classes: type[System | Workload]) -> tuple[str, ...]:
    """Return the names of the doubts that a system's and a workload's classes accept."""
    declared = (parse_accepted(cls.accepted_doubts, f"{cls.__name__}.accepted_doubts") for cls in classes)
    return tuple(chain.from_iterable(declared))


def _find_failing_functions(outcomes: Mapping[str, Mapping[str, int]], attempts: Attempts) -> Iterator[Doubt]:
    """Yield a doubt for each function, or other kind of operation, that was tried but never succeeded.

    `outcomes` has the counts of the history, by function. `attempts` is the clients' own record, which has
    the last error of each kind of operation, and distinguishes kinds that share a function.
    """
    errors = attempts.never_succeeded()
    without_success = [name for name, counts in outcomes.items() if not counts["ok"]]
    other_kinds = sorted(errors.keys() - outcomes.keys())  # such as "read-only transaction"
    for name in [*without_success, *other_kinds]:
        error = errors.get(name)
        remedy = f"fix the cause and record again (last error: {error})" if error else "record again"
        yield doubt_function(name, f"no {name} succeeded", remedy)


def _find_ineffective_faults(
    faults: Mapping[str, Sequence[Injection]], commands: Collection[str]
) -> Iterator[Doubt]:
    for name, injections in faults.items():
        if any(injection.has_struck for injection in injections):
            continue
        if errors := [each.fault.error for each in injections if each.fault and each.fault.error]:
            yield explain_failed_step(name, errors[-1])
        else:
            remedy = "fix what `record` reported about it" if name in commands else suggest_remedy(name)
            reason = f"the fault {name} never took effect"
            yield doubt_fault(name, reason, remedy if injections else "record again")


def redact_account(account: Account, redact: Callable[[str], str]) -> Account:
    doubts = (replace(one, reason=redact(one.reason), remedy=redact(one.remedy)) for one in account.untested)
    omissions = (replace(one, reason=redact(one.reason)) for one in account.left_out)
    return replace(account, untested=tuple(doubts), left_out=tuple(omissions))


def build_initial_header(header: Mapping[str, Any]) -> dict[str, Any]:
    """Return a workload's header with space for the account, and a doubt in case the run is killed."""
    hints = {**header.get("hints", {}), "account": Account(untested=(_UNFINISHED,)).to_json()}
    return {**header, "hints": hints, _PADDING: " " * _RESERVED_BYTES}


def store_account(
    account: Account,
    history: Path,
    failures: Sequence[NodeFailure] = (),
    findings: Sequence[Finding] = (),
    hints: Mapping[str, Any] | None = None,
) -> None:
    """Write the account, the failures, the findings and further hints into the header of a closed history,
    in place if they fit."""
    with history.open("r+b") as file:
        old_header = file.readline()
        header = json.loads(old_header)
        del header[_PADDING]
        header["hints"] |= {**(hints or {}), "account": account.to_json()}
        if failures:
            header["hints"][NODE_FAILURES] = failures
        if findings:
            header["hints"][FINDINGS] = findings
        new_header = json.dumps(header).encode()
        if len(new_header) < len(old_header):
            file.seek(0)
            file.write(new_header.ljust(len(old_header) - 1))  # the newline stays
            return
        with atomic_write(history) as temp_path, temp_path.open("wb") as copy:
            copy.write(new_header + b"\n")
            copyfileobj(file, copy)
