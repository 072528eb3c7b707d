"""The user's folder. One scan lists its entries by relative paths, such as `log/1.txt`.

A file is read only when its content is needed, which for most files of a large folder is never.
"""

import errno
import os
import re
import stat
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from hashlib import sha256
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.simulation.machines.server import Entry

_ORDINARY_TYPES: Final = (stat.S_IFREG, stat.S_IFDIR, stat.S_IFLNK)
_BLOCK_BYTES: Final = 512
"""The unit of `st_blocks`."""


class Folder:
    """The user's folder, as it is before the command. `path` is absolute, and has no symbolic link."""

    def __init__(self, path: Path, statuses: Mapping[str, os.stat_result]) -> None:
        self.path = path
        self.names = {
            name: one for name, one in statuses.items() if stat.S_IFMT(one.st_mode) in _ORDINARY_TYPES
        }
        """The status of each file, folder and symbolic link."""
        self.special_files = sorted(statuses.keys() - self.names.keys())
        """The sockets, named pipes and devices, which are not among the entries."""
        self._sorted_names = sorted(self.names)
        self._known: dict[str, Entry] = {}

    @classmethod
    def read(cls, given: Path) -> Folder:
        """Raises DscheckError if the folder is missing or unreadable."""
        if not given.is_dir():
            raise DscheckError(
                f"there is no folder {given}; create it, with the files that the command needs"
            )
        path = given.resolve()
        try:
            return cls(path, dict(_walk(str(path), "")))
        except OSError as error:
            raise DscheckError(f"cannot read {error.filename}: {error.strerror}") from error

    @cached_property
    def hard_links(self) -> dict[str, list[str]]:
        """For each name of a file that has several in the folder, all of those."""
        inodes = defaultdict[tuple[int, int], list[str]](list)
        for name, status in self.names.items():
            if status.st_nlink > 1 and not stat.S_ISDIR(status.st_mode):
                inodes[status.st_dev, status.st_ino].append(name)
        groups = (sorted(names) for names in inodes.values() if len(names) > 1)
        return {name: group for group in groups for name in group}

    @cached_property
    def size(self) -> int:
        return self.measure(self.names)

    def measure(self, names: Iterable[str]) -> int:
        """Return the bytes of these entries. Those that it lacks have none."""
        return sum(self.names[name].st_size for name in names if name in self.names)

    def compute_fingerprint(self) -> str:
        """Return a value that changes with any entry."""
        summaries = [(name, _summarize(self.names[name])) for name in self._sorted_names]
        return sha256(ascii(summaries).encode()).hexdigest()

    def find_change(self) -> str:
        """Scan it again, and return the name of a file that has changed, come or gone; empty if none has."""
        try:
            present = {name: _summarize(status) for name, status in _walk(str(self.path), "")}
        except OSError as error:
            return str(error.filename)
        changed = [
            name for name, status in self.names.items() if present.pop(name, None) != _summarize(status)
        ]
        return min([*changed, *(present.keys() - set(self.special_files))], default="")

    def has_mount_point(self) -> bool:
        """Return whether something is mounted below its top."""
        for line in Path("/proc/self/mountinfo").read_bytes().splitlines():
            place = re.sub(rb"\\([0-7]{3})", lambda code: bytes([int(code[1], 8)]), line.split()[4])
            if self.path in Path(os.fsdecode(place)).parents:
                return True
        return False

    def read_entry(self, name: str) -> Entry:
        if name not in self._known:
            try:
                self._known[name] = Entry(self.names[name].st_mode, self._read_content(name))
            except OSError as error:
                raise DscheckError(f"cannot read {error.filename}: {error.strerror}") from error
        return self._known[name]

    def _read_content(self, name: str) -> bytes:
        mode = self.names[name].st_mode
        if stat.S_ISLNK(mode):
            return os.fsencode(os.readlink(self.path / name))
        return (self.path / name).read_bytes() if stat.S_ISREG(mode) else b""

    def list_data(self, name: str) -> list[tuple[int, int]] | None:
        """Return the start and the end of each part of a file that is no hole; None if it has no holes."""
        status = self.names[name]
        if not stat.S_ISREG(status.st_mode) or status.st_blocks * _BLOCK_BYTES >= status.st_size:
            return None
        parts, end = [], 0
        try:
            with (self.path / name).open("rb", buffering=0) as file:
                while end < status.st_size:
                    start = file.seek(end, os.SEEK_DATA)
                    end = file.seek(start, os.SEEK_HOLE)
                    parts.append((start, end))
        except OSError as error:
            if error.errno != errno.ENXIO:  # that means that no data follows
                raise DscheckError(f"cannot read {self.path / name}: {error.strerror}") from error
        return None if parts == [(0, status.st_size)] else parts

    def has_entry(self, name: str, entry: Entry) -> bool:
        status = self.names.get(name)
        if status is None or status.st_mode != entry.mode:
            return False
        if stat.S_ISREG(entry.mode) and status.st_size != len(entry.content):
            return False
        return self.read_entry(name) == entry

    def list_within(self, name: str) -> list[str]:
        """Return the name, if it exists, and those of everything below it."""
        start = bisect_left(self._sorted_names, f"{name}/")
        end = bisect_left(self._sorted_names, f"{name}0")  # "0" is the character after "/"
        return ([name] if name in self.names else []) + self._sorted_names[start:end]


def _summarize(status: os.stat_result) -> tuple[int, ...]:
    """A folder's time and size are left out, since they also change with a temporary file."""
    if stat.S_ISDIR(status.st_mode):
        return (status.st_mode,)
    return status.st_mode, status.st_size, status.st_mtime_ns


def _walk(root: str, prefix: str) -> Iterator[tuple[str, os.stat_result]]:
    with os.scandir(f"{root}/{prefix}") as children:
        statuses = [(prefix + child.name, child.stat(follow_symlinks=False)) for child in children]
    yield from statuses
    for name, status in statuses:
        if stat.S_ISDIR(status.st_mode):
            yield from _walk(root, f"{name}/")
