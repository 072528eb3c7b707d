"""Explains a failed check: what the fault did to the files, and which sync or atomicity is missing.

The outcomes of a power loss are tried with the simplest first. So if one with lost names fails, the same one
without that loss has passed, and the names are the cause.
"""

import os
import stat
from collections.abc import Sequence
from itertools import takewhile
from typing import Final

from dscheck.common.formatting import join_first
from dscheck.simulation.crash.contents import Content, is_within
from dscheck.simulation.crash.faults import Trial
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.power_losses import Damage, JournalEntry, Kind, PowerLoss
from dscheck.simulation.crash.request import DISK_FULL, SYNC_ERROR
from dscheck.simulation.crash.runs import DELETIONS, LINKS, MODE_CHANGES, RENAMES, Effect, Operation

_NOUNS: Final = dict.fromkeys(RENAMES, "rename") | dict.fromkeys(DELETIONS, "deletion")
_CHANGES: Final = {
    Kind.CREATION: "creation of `{}`",
    Kind.DELETION: "deletion of `{}`",
    Kind.RENAME: "rename of `{}` to `{}`",
    Kind.EXCHANGE: "exchange of `{}` and `{}`",
    Kind.MODE: "change of the mode of `{}`",
    Kind.RESIZE: "change of the length of `{}`",
}
_REPLACE: Final = "write a temporary file, fsync it, and rename it"


def describe_damage(trial: Trial, folder: Folder) -> list[str]:
    """Return what a power loss has taken, or else how the folder differs from the original."""
    loss = trial.loss
    if loss and (loss.damaged or loss.undone):
        undone = [f"the {_name_change(entry)} was undone" for entry in loss.undone]
        return undone + [f"`{name}` {damage.value}" for name, damage in loss.damaged.items()]
    texts = []
    for name in sorted(trial.state.entries.changes):
        old, new = Content(folder).get(name), trial.state.entries.get(name)
        if new is None:
            texts.append(f"`{name}` is gone")
        elif old is None and stat.S_ISDIR(new.mode):
            texts.append(f"the folder `{name}` is new")
        elif old and old.content == new.content:
            texts.append(
                f"`{name}` has the mode {stat.filemode(new.mode)}, and had {stat.filemode(old.mode)}"
            )
        elif old and len(old.content) == len(new.content):
            texts.append(f"`{name}` has other data of the same length")
        else:
            before = f"had {len(old.content):,}" if old else "is new"
            texts.append(f"`{name}` has {len(new.content):,} bytes, and {before}")
    return texts


def _name_change(entry: JournalEntry) -> str:
    return _CHANGES[entry.kind].format(*entry.paths)


def advise(fault: str, trial: Trial, folder: Folder) -> str:
    if fault == DISK_FULL:
        return _advise_on_full_disk(trial, folder)
    if fault == SYNC_ERROR:
        return _advise_on_failed_sync(trial, folder)
    if trial.loss and trial.loss.undone:
        return _advise_on_names(trial, trial.loss)
    if trial.loss and trial.loss.damaged:
        return _advise_on_data(trial, trial.loss)
    return _advise_on_atomicity(trial, folder)


def _advise_on_failed_sync(trial: Trial, folder: Folder) -> str:
    if trial.state.exit_status == 0:
        return (
            f"the command exits with 0 despite operation {trial.point.operation + 1}: stop at a failed sync, "
            "since a second one succeeds without writing the data"
        )
    return _advise_on_full_disk(trial, folder)


def _advise_on_full_disk(trial: Trial, folder: Folder) -> str:
    call = f"operation {trial.point.operation + 1}"
    changes = trial.state.entries.changes
    deletions = (one for one in trial.operations[: trial.point.operation] if one.call in DELETIONS)
    deleted = [one.paths[0] for one in deletions if one.paths[0] in changes]
    if deleted and not any(changes.values()):
        return f"`{deleted[0]}` is already deleted when {call} fails: {_REPLACE}"
    if trial.state.exit_status == 0:
        return f"the command exits with 0 despite {call}: check the result of each write, flush and close"
    if not changes:
        return "the folder is as before, but the check does not accept the command's output or exit status"
    later = range(trial.point.operation, len(trial.operations))
    for index in later:
        if trial.operations[index].call in RENAMES:
            return f"the command goes on to {_refer(trial, index)} despite {call}: stop at the first error"
    return f"the command leaves its change incomplete: undo that, or {_REPLACE}"


def _advise_on_atomicity(trial: Trial, folder: Folder) -> str:
    index, operation = trial.point.operation, trial.operations[trial.point.operation]
    later = range(index + 1, len(trial.operations))
    following = next((one for one in later if trial.operations[one].effect is Effect.CHANGE), None)
    if operation.effect is Effect.OUTPUT:
        return f"the command reports success in operation {index + 1} too early: flush the data first"
    if operation.effect is not Effect.CHANGE or following is None:
        return "the check does not accept the folder before the command has ended"
    name = operation.paths[-1]
    steps = f"{_refer(trial, index)} and {_refer(trial, following)}"
    if operation.call in (*RENAMES, *LINKS) and trial.operations[following].call in MODE_CHANGES:
        return f"{steps} are not atomic together: set the mode before the file gets its name"
    if operation.call in (*RENAMES, *DELETIONS, *LINKS) or trial.operations[following].paths != (name,):
        return f"{steps} are not atomic together: make one rename the only visible step"
    if name in folder.names:
        return f"`{name}` is changed in place, which is not atomic: {_REPLACE}"
    return f"`{name}` is visible before it is complete: {_REPLACE}"


def _advise_on_names(trial: Trial, loss: PowerLoss) -> str:
    entry = loss.undone[0]
    if entry.kind in (Kind.MODE, Kind.RESIZE):
        target = f"`{entry.paths[0]}`"
    else:
        target = f"the folder `{os.path.dirname(entry.paths[-1]) or '.'}`"
    return f"fsync {target} after the {_name_change(entry)}, {_name_deadline(trial)}"


def _advise_on_data(trial: Trial, loss: PowerLoss) -> str:
    name, damage = next(iter(loss.damaged.items()))
    last_change, written_name = _find_last_change(trial.operations[: trial.point.operation + 1], name)
    operation = trial.operations[trial.point.operation]
    is_torn_overwrite = damage is Damage.TORN and _has_several_overwrites(trial, name)
    if damage in (Damage.REORDERED, Damage.OVERWRITTEN) or is_torn_overwrite:
        return f"writes to `{name}` reach the disk in any order: fsync it between dependent ones"
    if last_change == trial.point.operation or (operation.effect is Effect.SYNC and name in operation.paths):
        remedy = "detect and drop an incomplete end when reading" if damage is not Damage.LOST else "recover"
        return f"a write to `{name}` is not atomic, even if a sync follows: {remedy}, or {_REPLACE}"
    if len(loss.damaged) > 1:
        names = join_first([f"`{one}`" for one in loss.damaged])
        return f"fsync {names} {_name_deadline(trial)}"
    return f"fsync `{written_name}` {_name_deadline(trial)}"


def _has_several_overwrites(trial: Trial, name: str) -> bool:
    """Return whether a file has had several changes since its last sync, and has its original length."""
    before = trial.operations[: trial.point.operation + (0 if trial.point.is_before else 1)]
    own = [one for one in reversed(before) if name in one.paths]
    unsynced = list(takewhile(lambda one: one.effect is not Effect.SYNC, own))
    entries = trial.state.entries
    original = Content(entries.original).get(name)
    return len(unsynced) > 1 and original is not None and len(original.content) == len(entries[name].content)


def _find_last_change(operations: Sequence[Operation], name: str) -> tuple[int | None, str]:
    """Return the index of the last change of a file's content, and the name that the file had then."""
    for index in reversed(range(len(operations))):
        effect, call, paths, _ = operations[index]
        if effect is Effect.CHANGE and is_within(name, paths[-1]):
            if call in (*RENAMES, *LINKS) and not os.path.isabs(paths[0]):
                name = paths[0] + name.removeprefix(paths[-1])
            elif call not in (*LINKS, *MODE_CHANGES):
                return index, name
    return None, name


def _name_deadline(trial: Trial) -> str:
    """The check passed at all earlier points, so the operation of this one is the first to need the sync."""
    effect = trial.operations[trial.point.operation].effect
    if effect is Effect.EXIT:
        return "before the command exits"
    if effect is Effect.OUTPUT:
        return f"before the command reports success (operation {trial.point.operation + 1})"
    return f"before {_refer(trial, trial.point.operation)}"


def _refer(trial: Trial, index: int) -> str:
    call = trial.operations[index].call
    return f"the {_NOUNS.get(call, call)} (operation {index + 1})"
