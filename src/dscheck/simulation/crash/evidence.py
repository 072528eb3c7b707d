"""The account of a crash test: what was tried and assumed, and what the simulation could not follow."""

import os
import stat
from collections.abc import Collection, Iterator, Sequence, Set
from typing import Final

from dscheck.common.account import Account, Doubt, Exercise, Omission, name_doubt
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
CHANGED_FOLDER: Final = "changed-folder"
"""The name of the only doubt that may explain a failure."""
_HOME_CACHE: Final = ".cache"
HIDDEN_FROM_CHECK: Final = "sees no owners, hard links, extended attributes or times that the command sets"
_ASSUMPTIONS: Final = {
    KILL: f"one schedule of threads; no fault during the check, which {HIDDEN_FROM_CHECK}",
    POWER: "changes of names, modes and lengths reach the disk in order, as on ext4 and XFS, "
    "and so do the sectors of a block",
    DISK_FULL: "on a full disk, overwriting, renaming and stores through a mapping succeed",
    SYNC_ERROR: "only one sync fails, and only one that has data to write",
}


def account_for_folder(folder: Folder) -> Account:
    if not (files := folder.special_files):
        return Account()
    reason = f"the copies of the folder lack {_join(files)}, which are no regular files"
    return Account(untested=(Doubt(reason, "remove them, if the command needs none", name="special-files"),))


def list_lasting_mappings(run: Run, final: State) -> frozenset[str]:
    """Return the files that were mapped for writing, and outlast the command. Its machine must be open."""
    return frozenset(name for name in run.machine.list_mapped_files() if name in final.entries)


def account_for_run(run: Run, final: State, watched: Set[str]) -> Account:
    """Return what the run without a fault has shown. Its machine must still be open.

    `watched` are the mapped files whose stores were to be its operations.
    """
    doubts, left_out = [], []
    remedy = f"choose a {format_option('folder')} that includes them, if they matter"
    home = {name for name, entry in final.home.items() if entry and stat.S_ISREG(entry.mode)}
    if caches := {name for name in home if is_within(name, _HOME_CACHE)}:
        what = f"the writes to {_join([f'~/{name}' for name in caches])}"
        left_out.append(Omission(what, len(caches), "no fault damages a cache", name="cache-writes"))
    if files := [f"~/{name}" for name in home - caches]:
        reason = f"the command writes {_join(files)} in a private home, which no fault damages"
        doubts.append(Doubt(reason, remedy, name="home-writes"))
    unseen = (name for name in run.outside_files if not run.machine.is_in_home(name))
    if files := [name for name in unseen if not is_within(name, CACHE_FOLDER)]:
        reason = f"the command leaves {_join(files)} outside the folder, which the check does not see"
        doubts.append(Doubt(reason, remedy, name="outside-files"))
    lasting = list_lasting_mappings(run, final)
    if missed := lasting if run.machine.has_missed_stores() else lasting - watched:
        reason = "there are too many, or system calls write to the shared mapping too"
        what = f"some points between the stores to {_join(missed)}"
        left_out.append(Omission(what, len(missed), reason, may_hide_violation=True, name="missed-stores"))
    if mapped := {name for name in run.machine.list_mapped_files() if not os.path.isabs(name)} - lasting:
        what = f"the points between the stores to the shared mapping of {_join(mapped)}"
        left_out.append(
            Omission(what, len(mapped), "it does not outlast the command", name="temporary-mapping")
        )
    if run.machine.has_threads():
        what, reason = "the command's background processes", "they are killed when it exits"
        left_out.append(
            Omission(
                what, 1, reason, "let it wait for them", may_hide_violation=True, name="background-processes"
            )
        )
    return Account(untested=tuple(doubts), left_out=tuple(left_out))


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
                name="outside-writes",
            )
        )
    if POWER in faults:
        if caveats.syncs:
            reason = f"the disk model does not follow {_join(caveats.syncs)}"
            left_out.append(
                Omission("the unsynced data", 1, reason, may_hide_violation=True, name="unmodelled-sync")
            )
        for name, reason in sorted(caveats.spared_files.items()):
            left_out.append(
                Omission(
                    f"the unsynced data of {name}", 1, reason, may_hide_violation=True, name="spared-files"
                )
            )
    if "io_uring_setup" in caveats.withheld:  # many kernels lack it too, so a program has another way
        reason = "the simulation has no io_uring, so only the command's other way of writing was tested"
        left_out.append(Omission("any use of io_uring", 1, reason, name="io-uring"))
    return Account(left_out=tuple(left_out), untested=tuple(_doubt_calls(caveats)))


def _doubt_calls(caveats: Caveats) -> Iterator[Doubt]:
    for call in sorted(caveats.system_calls - {*_HARMLESS_CALLS}):
        if not call.endswith("xattr"):
            reason = f"the simulation does not follow the effects of {call}"
            yield Doubt(reason, name=name_doubt("unfollowed-call", call))
    if caveats.denials:
        yield Doubt(f"the simulation has denied {_join(caveats.denials)}", name="denied-calls")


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
            left_out.append(
                Omission(what, count, stop or reason, remedy, may_hide_violation=True, name="untried-points")
            )
        if not test.failure and (count := len(test.sampled_points)):
            what = f"some outcomes of a power loss at {plural(count, 'point')}"
            left_out.append(
                Omission(
                    what, count, "so much was unsynced that only a sample was tried", name="sampled-outcomes"
                )
            )
        if test.has_diverged:
            reason = "the command's file operations differ between runs, so points were missed"
            doubts.append(Doubt(reason, name="diverged"))
        account += Account(left_out=tuple(left_out), untested=tuple(doubts))
    if counts := {test.fault: len(test.tried) for test in tests if test.tried}:
        states = set[str]().union(*(test.states for test in tests))
        points = Exercise("point", sum(counts.values()), counts)
        account += Account(exercised=(points, Exercise("distinct state", len(states))))
    return account


def _join(names: Collection[str]) -> str:
    return join_first(sorted(names))
