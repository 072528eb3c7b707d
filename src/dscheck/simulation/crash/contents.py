"""The content of a folder, as its differences from the user's folder.

A command changes a few files of a folder that may have many. Each operation here costs only as much as the
entries that differ, or that it names.

    content = Content(folder).update({"a": Entry(mode, b"new"), "a.tmp": None, "old": None})
    content.changes    # {"a": Entry(mode, b"new"), "old": None}, if the folder has `old` but no `a.tmp`
"""

import os
import shutil
import stat
from collections.abc import Iterator, Mapping
from functools import cached_property
from hashlib import sha256
from pathlib import Path
from types import MappingProxyType
from typing import Final

from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.machines.server import Entry

Changes = Mapping[str, Entry | None]
"""The new entry for each name, or None if it is removed."""
NO_CHANGES: Final[Changes] = MappingProxyType({})


class Content(Mapping[str, Entry]):
    """An immutable mapping from names to entries. Iterating over it costs as much as the whole folder."""

    def __init__(self, original: Folder, changes: Changes = NO_CHANGES) -> None:
        self.original = original
        self.changes = changes
        """Only real differences, so equal contents have equal changes."""

    def __getitem__(self, name: str) -> Entry:
        if name not in self:
            raise KeyError(name)
        return self.changes.get(name) or self.original.read_entry(name)

    def __contains__(self, name: object) -> bool:
        if isinstance(name, str) and name in self.changes:
            return self.changes[name] is not None
        return name in self.original.names

    def __iter__(self) -> Iterator[str]:
        return (name for name in sorted({*self.original.names, *self.changes}) if name in self)

    def __len__(self) -> int:
        added = sum(name not in self.original.names for name in self.changes)
        removed = sum(entry is None for entry in self.changes.values())
        return len(self.original.names) + added - removed

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Content) and self.changes == other.changes

    def __hash__(self) -> int:
        return hash(self.digest)

    def update(self, changes: Changes) -> Content:
        """Return the content with these entries set or removed. No other name is affected."""
        merged = dict(self.changes)
        for name, entry in changes.items():
            if self._is_original(name, entry):
                merged.pop(name, None)
            else:
                merged[name] = entry
        return Content(self.original, merged)

    def _is_original(self, name: str, entry: Entry | None) -> bool:
        if entry is None:
            return name not in self.original.names
        return self.original.has_entry(name, entry)

    def list_within(self, name: str) -> list[str]:
        """Return the name, if it exists, and those of everything below it, in sorted order."""
        changed = (other for other in self.changes if is_within(other, name))
        return sorted(other for other in {*self.original.list_within(name), *changed} if other in self)

    def write_to(self, path: Path) -> None:
        """Create a real folder with this content. Its owner can write to all folders in it."""
        path.mkdir()
        for name in self:
            if name not in self.changes and stat.S_ISREG(self.original.names[name].st_mode):
                shutil.copy2(self.original.path / name, path / name)
            else:
                _write_entry(path / name, self[name])

    @cached_property
    def digest(self) -> bytes:
        """A value that is equal only for equal contents of one folder."""
        return compute_digest(self.changes)


def compute_digest(changes: Changes) -> bytes:
    digest = sha256()
    for name in sorted(changes):
        mode, data = changes[name] or Entry(0, b"")
        digest.update(b"%b\0%d %d\0" % (os.fsencode(name), mode, len(data)))
        digest.update(data)
    return digest.digest()


def is_within(name: str, folder: str) -> bool:
    """Return whether a name is that of a folder, or of something in it."""
    return name == folder or name.startswith(f"{folder}/")


def _write_entry(path: Path, entry: Entry) -> None:
    if stat.S_ISLNK(entry.mode):
        os.symlink(entry.content, path)
    elif stat.S_ISDIR(entry.mode):
        path.mkdir()
        path.chmod(stat.S_IMODE(entry.mode) | stat.S_IRWXU)
    else:
        path.write_bytes(entry.content)
        path.chmod(stat.S_IMODE(entry.mode))
