"""The host's files that a run has read: its programs, libraries and settings.

A saved folder has their digests, so that a replay that differs can name the first file that does:

    host file  /usr/lib/x86_64-linux-gnu/libssl.so.3 differs from the saved run's

A file that has only moved, with its name and content, is the same file.
"""

import hashlib
import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from dscheck.common.formatting import join_first
from dscheck.common.report.tree import Fact
from dscheck.common.stored import Format, StoredFileError
from dscheck.common.text import escape_unprintable
from dscheck.harness.relocation import Relocation, replace_paths
from dscheck.simulation.machines.fixed_files import CONSTANT_FILES, TABLES
from dscheck.simulation.trace import Run

_FILE: Final = "host-files.json"
_FORMAT: Final = Format("host-files", "a list of the files that a run has read")
_SHAPE: Final = {"digests": {"*": str}, "tables": {"*": str}}
_PACKAGE: Final = f"{Path(__file__).parents[2]}/"
_BYTECODE: Final = re.compile(r"__pycache__/([^/.]+)\.[^/]+\.pyc$")
"""A cache, which stands for its source."""
_INDEXES: Final = ("/ld.so.cache", "/pyvenv.cfg", ".pth")
"""These say where other files are, and differ in each installation. The files that they lead to count."""
_VOLATILE_FOLDERS: Final = ("/proc/", "/sys/", "/dev/")
_UNREADABLE: Final = "unreadable"
_EDITED: Final = "edited during the search"
"""Stands for the digest of a file that a run may have read in an earlier version."""


def list_sources(paths: Iterable[str]) -> list[str]:
    """Return the files whose content decides what a run does, given the paths that it has read.

    The tables of users and hosts are left out, since unrelated installations add to them.
    """
    sources = {_BYTECODE.sub(r"\1.py", path) for path in paths}.difference(CONSTANT_FILES, TABLES)
    return sorted(
        path for path in sources if not (path.endswith(_INDEXES) or path.startswith(_VOLATILE_FOLDERS))
    )


def hash_files(paths: Iterable[str], start_time: int) -> dict[str, str]:
    """Return the digests of files that runs have read since a time, which is in nanoseconds."""
    digests = {}
    for path in paths:
        digest = _hash_file(path)
        is_edited = digest != _UNREADABLE and os.stat(path).st_ctime_ns > start_time
        digests[path] = _EDITED if is_edited else digest
    return digests


def find_changed_file(digests: Mapping[str, str]) -> str | None:
    """Return the first file that differs from what `hash_files` has found."""
    return next((path for path, digest in digests.items() if _hash_file(path) != digest), None)


def _hash_file(path: str) -> str:
    if not os.path.isfile(path):  # opening a pipe would block
        return _UNREADABLE
    try:
        with open(path, "rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return _UNREADABLE


@dataclass(frozen=True)
class HostFiles:
    digests: Mapping[str, str]
    """By the paths that the programs used, in the order of their first use."""
    tables: Mapping[str, str]
    """The text of those that are tables of names; see `machines/fixed_files.py`."""

    @classmethod
    def of(cls, run: Run, aliases: Mapping[str, str]) -> HostFiles:
        """Hash the files of a run. `aliases` has the path at which its nodes saw each of some folders."""
        real_folders = {alias: real for real, alias in aliases.items()}
        digests, tables = {}, {}
        for used in run.host_files:
            path = _BYTECODE.sub(r"\1.py", used.path)
            if used.table is not None:
                tables[path], digests[path] = used.table, hashlib.sha256(os.fsencode(used.table)).hexdigest()
            elif not (path in digests or path in CONSTANT_FILES or path.endswith(_INDEXES)):
                with suppress(OSError), open(replace_paths(path, real_folders), "rb") as file:
                    digests[path] = hashlib.file_digest(file, "sha256").hexdigest()
        return cls(digests, tables)

    @classmethod
    def read(cls, folder: Path) -> HostFiles:
        """Return those of a saved run, or none: only its plan must be there and intact."""
        try:
            stored = _FORMAT.read(folder / _FILE, _SHAPE, "delete it")
        except StoredFileError:
            return cls({}, {})
        return cls(stored["digests"], stored["tables"])

    def write(self, folder: Path) -> None:
        if self.digests:
            (folder / _FILE).write_text(json.dumps(_FORMAT.header() | asdict(self), indent=1) + "\n", "utf-8")

    def compare(self, saved: HostFiles, relocation: Relocation) -> Iterator[Fact]:
        """Name the files in which a replay differs from the saved run."""
        new, old = self._list_lacking_in(saved), saved._list_lacking_in(self)
        names = set(map(os.path.basename, old))
        changed = [path for path in new if os.path.basename(path) in names]
        names = set(map(os.path.basename, new))
        unread = [path for path in old if os.path.basename(path) not in names]
        missing = [path for path in unread if not os.path.exists(relocation.apply(path))]
        # The saved tables have been tried, and dscheck's own files should not matter, so both come last.
        likely = [path for path in changed if not (path in self.tables or path.startswith(_PACKAGE))]
        kinds = {
            "differs from the saved run's": likely,
            "is missing, but the saved run read it": missing,
            "was read only by this run": [path for path in new if path not in changed],
            "was read only by the saved run": unread,
            "differs from the saved run's, which is usually harmless": changed,
        }
        for phrase, paths in kinds.items():
            if paths:
                first, *others = map(escape_unprintable, paths)
                rest = f"; likewise {join_first(others, 2)}" if others else ""
                yield Fact("host file", f"{first} {phrase}{rest}", "warning")
                break
        if not (likely or missing):
            yield Fact("host", "its environment, kernel and CPU were not compared, and can matter", "note")

    def _list_lacking_in(self, other: HostFiles) -> list[str]:
        """Return the files that the other run has with another content, or not even in another folder."""
        known = {(os.path.basename(path), digest) for path, digest in other.digests.items()}
        return [
            path
            for path, digest in self.digests.items()
            if other.digests.get(path, digest) != digest or (os.path.basename(path), digest) not in known
        ]
