"""The private home and project of a program that has no overlays.

A home has links to the entries of the user's, so new files are private, and writes to others are denied. A
project is a copy, but only up to a size. Its other entries are such links.
"""

import os
import stat
from collections import deque
from collections.abc import Collection
from contextlib import suppress
from shutil import copy2
from typing import Final

from dscheck.common.launching.confinement import is_within

HOME: Final = "dscheck-home"
HOST_HOME: Final = "dscheck-host-home"
_XDG_FOLDERS: Final = (".cache", ".config", ".local", ".local/share", ".local/state")
_MAX_ENTRIES: Final = 200
_MAX_BYTES: Final = 32 << 20
_PACKAGE_FOLDERS: Final = (".git", ".venv", "venv", "node_modules", "__pycache__")


def create_home(parent: str, real_home: str, shared: str | None = None) -> str:
    """Create a node's home folder, with links to the entries of the user's, and return its path.

    In simulated time, the supervisor replaces a link by a copy before the node changes it; see its
    `calls/home.rs`. Links into the folder `shared` stay.
    """
    home, original = f"{parent}/{HOME}", f"{parent}/{HOST_HOME}"
    os.symlink(real_home, original)
    folders = [name for name in _XDG_FOLDERS if not (shared and leads_into(f"{original}/{name}", shared))]
    for folder in ("", *folders):
        os.mkdir(f"{home}/{folder}")
        os.chmod(f"{home}/{folder}", 0o777)  # a server may run as another user
        with suppress(OSError):
            for name in sorted(os.listdir(f"{original}/{folder}")):
                if (entry := os.path.join(folder, name)) not in folders:
                    os.symlink(f"{original}/{entry}", f"{home}/{entry}")
    return home


def leads_into(path: str, folder: str) -> bool:
    return is_within(os.path.realpath(path), folder)


def drop_caches(home: str, writable: Collection[str]) -> None:
    """Remove a home's links to caches that it cannot write. A tool such as `go` then fills new ones."""
    for entry in os.scandir(f"{home}/.cache"):
        if not any(leads_into(entry.path, path) for path in writable):
            os.unlink(entry.path)


def copy_project(project: str, root: str, writable: Collection[str]) -> None:
    """Create the copy at the project's path below `root`. `writable` paths stay links.

    The folders above it have links too, so that a path such as `../shared` still works.
    """
    _make_folder(root, "/")
    parent = "/"
    for name in filter(None, project.split("/")):
        with suppress(OSError):
            for other in set(os.listdir(parent)) - {name}:
                os.symlink(os.path.join(parent, other), f"{root}{parent}/{other}")
        parent = os.path.join(parent, name)
        _make_folder(root + parent, parent)
    folders, entries_left, bytes_left = deque([project]), _MAX_ENTRIES, _MAX_BYTES
    while folders:  # breadth first, since a program most likely writes near the top
        for entry in sorted(os.scandir(folders.popleft()), key=lambda entry: entry.name):
            copy, entries_left = root + entry.path, entries_left - 1
            if entry.is_symlink():
                os.symlink(os.readlink(entry), copy)
            elif entries_left < 0 or entry.path in writable or not os.access(entry, os.R_OK):
                os.symlink(entry.path, copy)
            elif entry.is_dir() and entry.name not in _PACKAGE_FOLDERS and not is_within(root, entry.path):
                _make_folder(copy, entry.path)
                folders.append(entry.path)
            elif entry.is_file() and (size := entry.stat().st_size) <= bytes_left:
                copy2(entry, copy)
                _copy_owner(entry.path, copy)
                bytes_left -= size
            else:
                os.symlink(entry.path, copy)


def _make_folder(path: str, original: str) -> None:
    os.mkdir(path)
    _copy_owner(original, path)
    os.chmod(path, stat.S_IMODE(os.stat(original).st_mode) | stat.S_IRWXU)


def _copy_owner(original: str, copy: str) -> None:
    with suppress(OSError):  # only root can
        status = os.stat(original)
        os.chown(copy, status.st_uid, status.st_gid)
