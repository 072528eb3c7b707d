"""The account of a crash test: what was tried and assumed, and what the simulation could not follow."""

from __future__ import annotations

import os
import stat
from collections.abc import Collection, Iterator, Sequence, Set
from typing import Final

from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.formatting import join_first, plural
from dscheck.common.option_names import format_option
from dscheck.simulation.crash.commands import CACHE_FOLDER
from dscheck.simulation.crash.contents import is_within
from dscheck.simulation.crash.faults import FaultTest
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.request import DISK_FULL, KILL, POWER, SYNC_ERROR
from dscheck.simulation.crash.runs import Run, State
from dscheck.simulation.machines.machine import Caveats

_HARMLESS_CALLS: Final = ("ioctl 0x40049409", "ioctl 0xc020660b")
"""`FICLONE`, which `cp` tries first, fails on a machine's disk as on ext4. `FS_IOC_FIEMAP` only reads."""
HIDDEN_FROM_CHECK: Final = "sees no owners, hard links, extended attributes or times that the command sets"
_ASSUMPTIONS: Final = {
    KILL: f"one schedule of threads; no fault during the check, which {HIDDEN_FROM_CHECK}",
    POWER: "changes of names, modes and lengths reach the disk in order, as on ext4 and XFS, "
    "and so do the sectors of a block",
    DISK_FULL: "on a full disk, overwriting, renaming and stores through a mapping succeed",
    SYNC_ERROR: "only one sync fails, and only one that has data to write",
}


def account_for_folder(folder: Folder) -> Account:
    warnings = []
    if folder.special_files:
        warnings.append(
            f"the copies of the folder lack {_join(folder.special_files)}, which are no regular files"
        )
    return Account(warnings=tuple(warnings))


def list_lasting_mappings(run: Run, final: State) -> frozenset[str]:
    """Return the files that were mapped for writing, and outlast the command. Its machine must be open."""
    return frozenset(name for name in run.machine.list_mapped_files() if name in final.entries)


def account_for_run(run: Run, final: State, watched: Set[str]) -> Account:
    """Return what the run without a fault has shown. Its machine must still be open.

    `watched` are the mapped files whose stores were to be its operations.
    """
    warnings, left_out = [], []
    if files := [f"~/{name}" for name, entry in final.home.items() if entry and stat.S_ISREG(entry.mode)]:
        warnings.append(f"the command writes {_join(files)} in a private home, which no fault damages")
    unseen = (name for name in run.outside_files if not run.machine.is_in_home(name))
    if files := [name for name in unseen if not is_within(name, CACHE_FOLDER)]:
        warnings.append(f"the command leaves {_join(files)} outside the folder, which the check does not see")
    lasting = list_lasting_mappings(run, final)
    if missed := lasting if run.machine.has_missed_stores() else lasting - watched:
        reason = "there are too many, or system calls write to the shared mapping too"
        what = f"some points between the stores to {_join(missed)}"
        left_out.append(Omission(what, len(missed), reason, may_hide_violation=True))
    if mapped := {name for name in run.machine.list_mapped_files() if not os.path.isabs(name)} - lasting:
        warnings.append(f"there is no point between the stores to the shared mapping of {_join(mapped)}")
    if run.machine.has_threads():
        what, reason = "the command's background processes", "they are killed when it exits"
        left_out.append(Omission(what, 1, reason, "let it wait for them", may_hide_violation=True))
    return Account(warnings=tuple(warnings), left_out=tuple(left_out))


def account_for_caveats(caveats: Caveats, faults: Collection[str]) -> Account:
    left_out = []
    if caveats.outside_files:
        left_out.append(
            Omission(
                f"the writes to {_join(caveats.outside_files)}",
                len(caveats.outside_files),
                "files outside the folder are read-only",
                f"choose a {format_option('folder')} that includes them",
                may_hide_violation=True,
            )
        )
    if POWER in faults:
        if caveats.syncs:
            reason = f"the disk model does not follow {_join(caveats.syncs)}"
            left_out.append(Omission("the unsynced data", 1, reason, may_hide_violation=True))
        for name, reason in sorted(caveats.spared_files.items()):
            left_out.append(Omission(f"the unsynced data of {name}", 1, reason, may_hide_violation=True))
    return Account(left_out=tuple(left_out), warnings=tuple(_warn_of_calls(caveats)))


def _warn_of_calls(caveats: Caveats) -> Iterator[str]:
    if calls := [call for call in caveats.system_calls - {*_HARMLESS_CALLS} if not call.endswith("xattr")]:
        yield f"the simulation does not follow the effects of {_join(calls)}"
    if caveats.denials:
        yield f"the simulation has denied {_join(caveats.denials)}"
    if "io_uring_setup" in caveats.withheld:
        yield "the simulation has no io_uring, so only the command's other way of writing was tested"


def account_for_tests(tests: Sequence[FaultTest], stop: str) -> Account:
    """`stop` says why the test has ended early, if it has."""
    account = Account(assumptions=(_ASSUMPTIONS[KILL], *(_ASSUMPTIONS[test.fault] for test in tests)))
    for test in tests:
        left_out, doubts = [], []
        if not test.failure and (count := test.points - len(test.tried)):
            what = f"{count:,} of the {test.points:,} points of {test.fault}"
            remedy = (
                f"use {format_option('points', str(max(one.points for one in tests)))}, or a smaller input"
            )
            reason = "the command has diverged" if test.has_diverged else "beyond the limit"
            remedy = "" if stop or test.has_diverged else remedy
            left_out.append(Omission(what, count, stop or reason, remedy, may_hide_violation=True))
        if not test.failure and (count := len(test.sampled_points)):
            what = f"some outcomes of a power loss at {plural(count, 'point')}"
            left_out.append(Omission(what, count, "so much was unsynced that only a sample was tried"))
        if test.has_diverged:
            doubts.append(Doubt("the command's file operations differ between runs, so points were missed"))
        account += Account(left_out=tuple(left_out), untested=tuple(doubts))
    if counts := {test.fault: len(test.tried) for test in tests if test.tried}:
        states = set[str]().union(*(test.states for test in tests))
        points = Exercise("point", sum(counts.values()), counts)
        account += Account(exercised=(points, Exercise("distinct state", len(states))))
    return account


def _join(names: Collection[str]) -> str:
    return join_first(sorted(names))
