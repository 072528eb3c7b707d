"""File synchronization between devices that edit and delete offline, with conflict copies.

Each device tracks the edits that it has seen, its causal history. If a device has seen another's version and
holds something else, that version was overwritten or deleted on purpose. If neither has seen the other's
version, the edits are concurrent: one keeps the file name, and the other becomes a conflict copy. An edit
also wins against a concurrent deletion.

Such a copy has "conflicted copy" in its name in Dropbox, and "sync-conflict" in Syncthing. Since Syncthing
2.0 a deletion may also win, and the edit then becomes the copy.

There is one file, conflict copies are never edited, and deletions are remembered forever.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Edit = NewType("Edit", int)


class Device(Node):
    file: Edit | None = var(None)
    """The edit that produced the current content; None if there is no file."""
    copies: set[Edit] = var(set())
    """The conflict copies."""
    seen: set[Edit] = var(set())
    """The causal history: the current edit, and those that were superseded or deleted."""


class FileSync(Model):
    """File synchronization: no concurrent edit is lost, and no deleted version is resurrected."""

    pinned: ClassVar = (
        Count({"devices": 2, "edits": 2}, 74, 238),
        Count({}, 363, 1_252),
        Count({"devices": 3}, 27_259, 211_707),
    )
    devices: int = param(2, "devices", least=2)
    edits: int = param(3, "edits of the file", least=2)

    edited: set[Edit] = var(set())
    """The edits made so far on any device, numbered in order from 1."""
    given_up: set[Edit] = var(set())
    """History variable: the versions that a user has overwritten or deleted."""

    def setup(self) -> None:
        self.domain(Edit, range(1, self.edits + 1))
        self.make(Device, self.devices, "d")

    # -- users

    @action(fair=False)
    def edit(self, d: Device, e: Edit) -> None:
        require(len(self.edited) == e - 1)
        self.edited.add(e)
        self.replace(d, e)
        d.seen.add(e)

    @action(fair=False)
    def delete(self, d: Device) -> None:
        require(d.file is not None)
        self.replace(d, None)

    def replace(self, d: Device, e: Edit | None) -> None:
        if d.file is not None:
            self.given_up.add(d.file)
        d.file = e

    # -- devices

    @action
    def sync(self, d: Device, other: Device) -> None:
        """Merge the state of `other` into `d`."""
        require(d is not other)
        kept = {e for e in (d.file, other.file) if e is not None and self.is_kept(e, d, other)}
        d.file = max(kept, default=None)
        d.copies |= other.copies | self.conflict_copies(kept)
        d.seen |= other.seen

    def is_kept(self, e: Edit, d: Device, other: Device) -> bool:
        """Return whether neither device has overwritten or deleted this edit."""
        return all(s.file == e or e not in s.seen for s in (d, other))

    def conflict_copies(self, kept: set[Edit]) -> set[Edit]:
        """Return the edit that becomes a conflict copy: the earlier of two concurrent ones."""
        return {min(kept)} if len(kept) == 2 else set()

    # -- properties

    @always
    def nothing_lost(self, e: Edit) -> bool:
        is_there = any(e == d.file or e in d.copies for d in self.all(Device))
        return e not in self.edited or e in self.given_up or is_there

    @every_step
    def no_resurrection(self, d: Device, e: Edit) -> bool:
        """A superseded or deleted version never becomes the file's content again."""
        return e != d.file or before(lambda: e == d.file or e not in d.seen)

    @eventually_always
    def converges(self, d: Device, other: Device) -> bool:
        return d.file == other.file and d.copies == other.copies

    @sometimes
    def keeps_both(self, d: Device) -> bool:
        return d.file is not None and len(d.copies) == 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=FileSync, breaks="nothing_lost", steps=3)
class NoConflictCopy(FileSync):
    """Last write wins: of two concurrent edits, the earlier is dropped without a conflict copy."""

    def conflict_copies(self, kept: set[Edit]) -> set[Edit]:
        return set()


@mutant(of=FileSync, breaks="nothing_lost", steps=4)
class DeleteWins(FileSync):
    """A deletion wins against a concurrent edit."""

    def is_kept(self, e: Edit, d: Device, other: Device) -> bool:
        return super().is_kept(e, d, other) and not any(s.seen and s.file is None for s in (d, other))


@mutant(of=FileSync, breaks="no_resurrection", steps=4)
class RestoresDeletedFile(FileSync):
    """A deleted file is treated as one that has not arrived yet, and is restored."""

    def is_kept(self, e: Edit, d: Device, other: Device) -> bool:
        return any(s.file is None for s in (d, other)) or super().is_kept(e, d, other)
