"""The content of a folder in memory: its entries by relative paths, such as `log/1.txt`."""

from __future__ import annotations

import os
import stat
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_size
from dscheck.simulation.crash.contents import Content
from dscheck.simulation.crash.contents import is_within as is_within
from dscheck.simulation.machines import launcher
from dscheck.simulation.machines.server import Entries, Entry

_MAX_BYTES: Final = 256 << 20
"""Each check gets a copy in memory, on a machine that has 1 GiB for it."""


@dataclass
class Folder:
    """The user's folder, as it is before the command."""

    path: Path
    """It is absolute, and leads through no symbolic link."""
    names: dict[str, Entry] = field(default_factory=dict)
    times: dict[str, int] = field(default_factory=dict)
    """When each entry was modified, in nanoseconds."""
    special_files: list[str] = field(default_factory=list)
    """The sockets, named pipes and devices, which are not among the entries."""
    linked_files: list[str] = field(default_factory=list)
    """The files that have another name in the folder. Each name becomes a file of its own."""

    @classmethod
    def read(cls, given: Path) -> Folder:
        """Raises DscheckError if the folder is missing, unreadable or too large."""
        if not given.is_dir():
            raise DscheckError(
                f"there is no folder {given}; create it, with the files that the command needs"
            )
        folder = cls(given.resolve())
        try:
            statuses = dict(_walk(folder.path, ""))
            size = sum(status.st_size for status in statuses.values())
            if size > _MAX_BYTES:
                raise DscheckError(
                    f"{given} has {format_size(size)}, and each check needs a copy; "
                    f"use a folder with at most {format_size(_MAX_BYTES)}"
                )
            for name, status in statuses.items():
                folder._add(name, status)
        except OSError as error:
            raise DscheckError(f"cannot read {error.filename}: {error.strerror}") from error
        counts = Counter((status.st_dev, status.st_ino) for status in statuses.values())
        folder.linked_files = [name for name, one in statuses.items() if counts[one.st_dev, one.st_ino] > 1]
        return folder

    def _add(self, name: str, status: os.stat_result) -> None:
        if stat.S_ISREG(status.st_mode):
            content = (self.path / name).read_bytes()
        elif stat.S_ISLNK(status.st_mode):
            content = os.fsencode(os.readlink(self.path / name))
        elif stat.S_ISDIR(status.st_mode):
            content = b""
        else:
            self.special_files.append(name)
            return
        self.names[name], self.times[name] = Entry(status.st_mode, content), status.st_mtime_ns

    @property
    def entries(self) -> Content:
        return Content(self)

    def read_entry(self, name: str) -> Entry:
        return self.names[name]

    def has_entry(self, name: str, entry: Entry) -> bool:
        return self.names.get(name) == entry

    def list_within(self, name: str) -> list[str]:
        return [other for other in self.names if is_within(other, name)]

    def list_changes(self, entries: Entries) -> list[str]:
        """Return the names that another content has added, changed or removed."""
        return sorted(self._compare(entries).changes)

    def compute_digest(self, entries: Entries) -> bytes:
        """Return a value that is equal only for equal contents."""
        return self._compare(entries).digest

    def _compare(self, entries: Entries) -> Content:
        if isinstance(entries, Content):
            return entries
        return self.entries.update({**dict.fromkeys(self.names), **entries})


def _walk(root: Path, prefix: str) -> Iterator[tuple[str, os.stat_result]]:
    for child in sorted(os.listdir(root / prefix)):
        name = prefix + child
        status = os.lstat(root / name)
        yield name, status
        if stat.S_ISDIR(status.st_mode):
            yield from _walk(root, f"{name}/")


def write_folder(path: Path, entries: Entries) -> None:
    """Create a real folder with this content. Its owner can write to all folders in it."""
    path.mkdir()
    writable = {
        name: Entry(mode | stat.S_IRWXU if stat.S_ISDIR(mode) else mode, content)
        for name, (mode, content) in sorted(entries.items())
    }
    launcher.write_files(str(path), writable, None)
    for name in entries:
        os.utime(path / name, follow_symlinks=False)  # they have the date of the simulation
