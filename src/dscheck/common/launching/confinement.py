"""Keeps the calling process and its descendants from changing the user's files.

There are two mechanisms. Either suffices, and both are used where Linux allows it:

* In a mount namespace, all is read-only, and a view is an overlay whose upper layer gets the changes.
* Landlock denies writes outside a list of paths. It needs no namespace, but offers no views, and does not
  cover the modes, owners and times of files.

This guards against mistakes. A hostile program could still ask a daemon of the user's to write for it.
"""

import errno
import os
import re
import stat
import struct
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Final

from dscheck.common.launching.linux import call_kernel, call_libc, renounce_privileges

SHARED_MEMORY: Final = "/dev/shm"
_DEVICES: Final = ("null", "zero", "full", "random", "urandom", "tty", "ptmx", "pts", "mqueue", "shm")

# Constants from Linux's headers.
_MS_BIND: Final = 0x1000
_MS_REC: Final = 0x4000
_MS_SLAVE: Final = 0x80000
_AT_FDCWD: Final = -100
_AT_RECURSIVE: Final = 0x8000
_MOUNT_SETATTR: Final = 442
_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_WRITE_FILE: Final = 1 << 1
_CHANGE_FOLDER: Final = 0x3FF0
"""Landlock's rights to remove, create and move each kind of entry."""
_TRUNCATE: Final = 1 << 14


def is_within(path: str, folder: str) -> bool:
    """Both paths must be absolute and normalised."""
    return f"{path}/".startswith(f"{folder.rstrip('/')}/")


def enter_mount_namespace() -> None:
    """Give this process mounts of its own, with the same ids as before. It must have only one thread."""
    try:
        _unshare(0)
    except OSError:
        if os.geteuid() == 0:  # in a user namespace, root would lose the other users
            raise
        # Ubuntu allows a user namespace, but denies all that follows. There is no way back, so a child tries.
        if not (child := os.fork()):
            try:
                _unshare(os.CLONE_NEWUSER)
                os._exit(0)
            finally:
                os._exit(1)
        if os.waitpid(child, 0)[1]:
            raise
        _unshare(os.CLONE_NEWUSER)


def _unshare(user_flag: int) -> None:
    user, group = os.geteuid(), os.getegid()
    call_libc("unshare", os.CLONE_NEWNS | user_flag)
    if user_flag:
        maps = {"setgroups": "deny", "uid_map": f"{user} {user} 1", "gid_map": f"{group} {group} 1"}
        for name, text in maps.items():
            with open(f"/proc/self/{name}", "wb") as file:
                file.write(text.encode())
    _mount("none", "/", flags=_MS_REC | _MS_SLAVE)  # or else later mounts could reach the whole computer


def join_namespaces(user: int, mounts: int) -> None:
    """Enter the namespaces with these descriptors, and close those."""
    if not os.path.samestat(os.fstat(user), os.stat("/proc/self/ns/user")):
        os.setns(user, os.CLONE_NEWUSER)
    os.setns(mounts, os.CLONE_NEWNS)
    os.close(user)
    os.close(mounts)


def mount_views(layers: Mapping[str, str], writable: Collection[str]) -> list[str]:
    """Make all but `writable` read-only, and return the folders that have become views.

    `layers` has each wanted view, with a folder for its changes. Call this in a new mount namespace.
    """
    mount_points = {path for path in _list_mount_points() if any(is_within(path, one) for one in layers)}
    views = []
    with open_handles([*layers, *layers.values(), *writable, *mount_points, SHARED_MEMORY]) as handles:
        # A view within another needs an overlay too. An ordinary user could not copy up root's folders
        # between the two.
        for folder in sorted(layers):
            try:
                _mount_overlay(folder, handles[folder], handles[layers[folder]])
            except OSError, KeyError:
                continue
            views.append(folder)
            for path in sorted(mount_points & handles.keys()):  # an overlay shows only one file system
                if path != folder and is_within(path, folder):
                    with suppress(FileNotFoundError):  # another mount has hidden it
                        bind(handles[path], path)
        _set_read_only("/", is_read_only=True)
        for folder in views:
            _set_read_only(folder, is_read_only=False, flags=0)
        real = [*writable, *({SHARED_MEMORY} - {*views})]
        mount_writable({path: handles[path] for path in real if path in handles})
    return views


@contextmanager
def open_handles(paths: Iterable[str]) -> Iterator[dict[str, str]]:
    """Yield for each existing path another one, which no later mount hides."""
    descriptors = {}
    for path in set(paths):
        with suppress(OSError):
            descriptors[path] = os.open(path, os.O_PATH)
    try:
        yield {path: f"/proc/self/fd/{descriptor}" for path, descriptor in descriptors.items()}
    finally:
        for descriptor in descriptors.values():
            os.close(descriptor)


def mount_writable(handles: Mapping[str, str]) -> None:
    """Show the real files at the paths of `open_handles`, and let them be written."""
    for path, handle in sorted(handles.items()):
        if not os.path.exists(path):  # a private folder hides it
            os.makedirs(path if os.path.isdir(handle) else os.path.dirname(path), exist_ok=True)
            if not os.path.isdir(handle):
                os.mknod(path)
        _mount(handle, path, flags=_MS_BIND | _MS_REC)
        with suppress(PermissionError):  # it is read-only for the user too
            _set_read_only(path, is_read_only=False)


def bind(source: str, path: str) -> None:
    _mount(source, path, flags=_MS_BIND)


def _list_mount_points() -> set[str]:
    with open("/proc/self/mountinfo", "rb") as table:
        escaped = [line.split()[4] for line in table]
    return {os.fsdecode(re.sub(rb"\\(\d{3})", lambda code: bytes([int(code[1], 8)]), one)) for one in escaped}


def _mount_overlay(path: str, lower: str, layer: str) -> None:
    """With `volatile`, the end of the mount does not sync the whole disk. That needs a new work folder."""
    upper, work = f"{layer}/upper", f"{layer}/work-{os.urandom(4).hex()}"
    if not os.path.isdir(upper):
        status = os.stat(lower)
        os.mkdir(upper)
        with suppress(OSError):  # only root can
            os.chown(upper, status.st_uid, status.st_gid)
        os.chmod(upper, stat.S_IMODE(status.st_mode))
    os.mkdir(work)
    options = f"lowerdir={lower},upperdir={upper},workdir={work},userxattr,index=off,xino=off,volatile"
    _mount("dscheck", path, "overlay", options=options)


def _mount(source: str, target: str, kind: str = "", flags: int = 0, options: str = "") -> None:
    call_libc("mount", os.fsencode(source), os.fsencode(target), kind.encode(), flags, options.encode())


def _set_read_only(path: str, *, is_read_only: bool, flags: int = _AT_RECURSIVE) -> None:
    change = struct.pack("QQQQ", is_read_only, not is_read_only, 0, 0)  # the attributes to set and to clear
    call_kernel("mount_setattr", _MOUNT_SETATTR, _AT_FDCWD, os.fsencode(path), flags, change, len(change))


def find_landlock_version() -> int:
    """Raises OSError if Landlock is not usable. Its first version denies every move between two folders."""
    if (version := call_kernel("Landlock", _CREATE_RULESET, None, 0, 1)) < 2:
        raise OSError(errno.ENOSYS, "Landlock: it is too old")
    return version


def deny_other_writes(writable: Iterable[str]) -> None:
    """Let Landlock deny all writes, except to these paths and to harmless devices."""
    for_files = _WRITE_FILE | (_TRUNCATE if find_landlock_version() > 2 else 0)
    for_folders = for_files | _CHANGE_FOLDER
    rules = call_kernel("Landlock", _CREATE_RULESET, struct.pack("Q", for_folders), 8, 0)
    try:
        for path in (*writable, *(f"/dev/{name}" for name in _DEVICES)):
            with suppress(OSError):  # it does not exist, or is a pipe, which needs no rule
                handle = os.open(path, os.O_PATH)
                try:
                    rights = for_folders if os.path.isdir(path) else for_files
                    call_kernel("Landlock", _ADD_RULE, rules, 1, struct.pack("=Qi", rights, handle), 0)
                finally:
                    os.close(handle)
        renounce_privileges()
        call_kernel("Landlock", _RESTRICT_SELF, rules, 0)
    finally:
        os.close(rules)
