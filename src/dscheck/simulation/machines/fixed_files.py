"""The versions of the files in /etc that a supervised program gets instead of the host's.

Most are constant. But a program may look up any user, group or host name of its computer, so the three
*tables* of those are made from the host's. A saved run keeps them for a replay on another computer.
"""

import os
import socket
import struct
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

HOST_NAME: Final = "dscheck"
"""The name of each isolated machine. The others have that of the host."""
TABLES: Final = ("/etc/passwd", "/etc/group", "/etc/hosts")

_NSSWITCH: Final = "/etc/nsswitch.conf"
_LOCAL_SERVICES: Final = (b"files", b"compat", b"systemd")
_UTC_BLOCK: Final = struct.pack(">5s15x6I6x4s", b"TZif2", 0, 0, 0, 0, 1, 4, b"UTC")
"""A header and the data of a time zone without transitions. A file has it for times of 32 and of 64 bits."""
CONSTANT_FILES: Final = {
    "/etc/gai.conf": b"",
    "/etc/host.conf": b"multi on\n",
    "/etc/hostname": f"{HOST_NAME}\n".encode(),
    "/etc/localtime": _UTC_BLOCK + _UTC_BLOCK + b"\nUTC0\n",
    "/etc/machine-id": b"0123456789ab4def8123456789abcdef\n",
    _NSSWITCH: b"passwd: files\ngroup: files\nshadow: files\nhosts: files dns\n",
    "/etc/resolv.conf": b"nameserver 127.0.0.1\n",
    "/etc/timezone": b"Etc/UTC\n",
}


def list_fixed_files(
    tables: Mapping[str, str], home: str | None, *, is_isolated: bool
) -> list[tuple[str, bytes]]:
    files = CONSTANT_FILES | {path: os.fsencode(tables[path]) for path in TABLES}
    if home:  # Java ignores HOME
        users = tables["/etc/passwd"].replace(f":{os.path.expanduser('~')}:", f":{home}:")
        files["/etc/passwd"] = os.fsencode(users)
    with suppress(OSError):
        files[_NSSWITCH] = keep_directory_services(Path(_NSSWITCH).read_bytes())
    if not is_isolated:
        del files["/etc/hostname"]
    return list(files.items())


def keep_directory_services(real: bytes) -> bytes:
    """Return the fixed nsswitch.conf, with the host's services that may not list all their users.

    >>> keep_directory_services(b"passwd: sss files systemd # nis").splitlines()[:2]
    [b'passwd: files sss', b'group: files']
    """
    fixed = CONSTANT_FILES[_NSSWITCH]
    for line in real.splitlines():
        table, _, services = line.partition(b"#")[0].strip().partition(b":")
        if table in (b"passwd", b"group"):
            others = [name for name in services.split() if name.isalnum() and name not in _LOCAL_SERVICES]
            fixed = fixed.replace(table + b": files", b" ".join([table + b": files", *others]))
    return fixed


def read_tables() -> dict[str, str]:
    """Return the text of each table, without passwords, full names and comments."""
    import grp  # Windows lacks these two
    import pwd

    users, groups = pwd.getpwall(), grp.getgrall()
    with suppress(KeyError):  # a directory service may know them without listing them
        users.append(pwd.getpwuid(os.geteuid()))
        groups.append(grp.getgrgid(os.getegid()))
    tables = (
        (f"{user.pw_name}:x:{user.pw_uid}:{user.pw_gid}::{user.pw_dir}:{user.pw_shell}\n" for user in users),
        (f"{group.gr_name}:x:{group.gr_gid}:{','.join(group.gr_mem)}\n" for group in groups),
        _list_hosts(),
    )
    return {path: "".join(dict.fromkeys(lines)) for path, lines in zip(TABLES, tables, strict=True)}


def _list_hosts() -> Iterator[str]:
    """Yield the lines of /etc/hosts. A machine's own names have the same IPv4 address on every computer."""
    own = ("localhost", HOST_NAME, socket.gethostname())
    yield from (f"127.0.0.1 {name}\n" for name in own)
    with suppress(OSError):
        for line in os.fsdecode(Path("/etc/hosts").read_bytes()).splitlines():
            words = line.partition("#")[0].split()
            if names := [name for name in words[1:] if name not in own or words[0] == "::1"]:
                yield f"{words[0]} {' '.join(names)}\n"
