"""Lets the processes of a real node resolve further names, by a private version of /etc/hosts.

>>> add_host_names("::1 localhost\\n", [("127.0.0.1", "db")])
'127.0.0.1 db\\n::1 localhost\\n'
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from dscheck.harness.roles import name_replicas

HostNames = Sequence[tuple[str, str]]
"""Pairs of an address and a name."""

HOSTS_FILE: Final = "/etc/hosts"


def list_host_names(addresses: Sequence[str], roles: Sequence[str]) -> HostNames:
    """Return the names of nodes with these addresses and roles. A role has the addresses of all replicas."""
    nodes = zip(addresses, name_replicas(roles), roles, strict=False)  # a system may have no roles
    return list(dict.fromkeys((address, name) for address, *names in nodes for name in names))


def add_host_names(table: str, names: HostNames) -> str:
    """Return the text of a hosts file, in which these names come first."""
    return "".join(f"{address} {name}\n" for address, name in names) + table


def write_hosts_file(path: Path, names: HostNames) -> None:
    table = ""
    with suppress(OSError):
        table = os.fsdecode(Path(HOSTS_FILE).read_bytes())
    path.write_bytes(os.fsencode(add_host_names(table, names)))
    path.chmod(0o644)
