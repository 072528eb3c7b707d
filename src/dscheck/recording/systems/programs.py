"""Finds the executable of a server, and checks that its version is supported.

`Program.find` takes the one that the user chose with `--program`, else the one on the PATH, else one in the
folders where Debian installs it. `require_supported` is also used for the version that a running server
reports:

>>> require_supported("Redis 6.0.16")
Traceback (most recent call last):
dscheck.common.errors.DscheckError: Redis 6.0.16 is too old: use Redis 6.2 or later
"""

import os
import re
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from shutil import which
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.sandbox import capture_output
from dscheck.recording.processes import find_program, find_user, is_service_wrapper
from dscheck.recording.runtime import get_runtime

_VERSION_TIMEOUT_SECONDS: Final = 20.0
_VERSION_PATTERNS: Final = {
    **dict.fromkeys(("Redis", "Valkey"), r"[Ss]erver v=\d"),
    **dict.fromkeys(("MariaDB", "MySQL"), r"Ver \d\S{0,80} for "),
    "PostgreSQL": r"postgres \(",
    "etcd": r"etcd Version",
    "memcached": r"memcached \d",
    "NATS": r"nats-server",
}
"""Matches the `--version` of a product's server, but not that of another program, such as psql."""


@dataclass(frozen=True, slots=True)
class Program:
    name: str
    package: str
    """Its Debian package."""
    product: str = ""
    """Its key in `MIN_VERSIONS`; empty if it has no `--version`."""
    folders: tuple[str, ...] = ()
    """Glob patterns below `/` that are searched after the PATH."""
    advice: str = ""
    """How to install it, if not from Debian's package."""

    def find(self, choice: str | Path | None = None) -> Path:
        """Return its path. `choice` is a file, a folder that contains the program, or a name on the PATH.

        Raises DscheckError if it is missing or too old. An old server may not even start with our options.
        """
        path = self._find_chosen(os.fspath(choice)) if choice else self._find_installed()
        output = get_runtime().read_version(path, read_version).strip() if self.product else ""
        if choice and output and not re.search(_VERSION_PATTERNS.get(self.product, ""), output):
            raise DscheckError(
                f"{path} is not the server of {self.product}: its version is "
                f"{output.splitlines()[0][:60]!r}; give `--program` the path of {self.name}, or its folder"
            )
        if version := re.search(r"(?<!\d)\d++(\.\d+)+", output):
            # MariaDB also installs a `mysqld`, so these two are easily confused
            if self.product in ("MariaDB", "MySQL") and ("MariaDB" in output) != (self.product == "MariaDB"):
                actual = "MySQL" if self.product == "MariaDB" else "MariaDB"
                raise DscheckError(
                    f"{path} is {actual} {version[0]}, not {self.product}: "
                    f"use the system `{actual.lower()}`, or name {self.product}'s server with `--program`, "
                    "or put it first on the PATH"
                )
            require_supported(f"{self.product} {version[0]}", str(path))
        return path

    def _find_installed(self) -> Path:
        try:
            return find_program(self.name, *self.folders, package=self.package)
        except DscheckError as error:
            problem = f"{self.name} is not installed: {self.advice}" if self.advice else error
            raise DscheckError(f"{problem}; or name it with `--program`") from None

    def _find_chosen(self, choice: str) -> Path:
        path = Path(os.path.expanduser(choice))
        is_folder = os.path.isdir(path)
        if is_folder:
            candidates = [os.path.abspath(path / folder / self.name) for folder in ("", "bin", "sbin")]
        else:
            candidates = [choice, os.path.abspath(path)]
        for candidate in candidates:
            if found := which(candidate):
                if is_service_wrapper(found):
                    raise DscheckError(f"{found} would run the machine's own service: remove `--program`")
                return Path(os.path.abspath(found))
        problem = f"contains no executable {self.name}" if is_folder else "is not an executable file"
        raise DscheckError(f"the program {choice} {problem}: name the {self.name} to run, or its folder")

    def find_companion(self, name: str, server: Path) -> Path:
        """Return a tool such as `initdb`, preferring the one that was installed with the `server`."""
        for folder in (server.resolve().parent, server.parent):
            for place in (folder, folder.parent / "bin", folder.parent / "scripts"):
                if found := which(place / name):
                    return Path(found)
        return find_program(name, *self.folders, package=self.package)


def read_version(program: Path) -> str:
    """Return the output of `program --version`; empty on failure.

    The program's path is removed from it, because a number in the path could be taken for the version.
    """
    return read_output(program, "--version").replace(str(program.resolve()), "").replace(str(program), "")


def read_output(program: Path, *arguments: str, user: str | None = None) -> str:
    """Return the standard output of a program that only describes itself; empty on failure.

    `user` is the account of the operating system under which to run it, if not the current one.
    """
    with suppress(OSError):
        command = [str(program), *arguments]
        return os.fsdecode(capture_output(command, _VERSION_TIMEOUT_SECONDS, find_user(user)))
    return ""


MIN_VERSIONS: Final = {
    "SQLite": "3.24",
    "DuckDB": "1.0",
    "PostgreSQL": "13",  # wal_keep_size
    "MariaDB": "10.6",  # SKIP LOCKED
    "MySQL": "8.0",  # SKIP LOCKED
    "etcd": "3.4",  # the JSON gateway at /v3
    "ZooKeeper": "3.5",
    "Redis": "6.2",  # XAUTOCLAIM, and exclusive ranges
    "Valkey": "7.2",  # its first release
    "memcached": "1.5",
    "NATS": "2.9",  # direct reads
    "RabbitMQ": "3.10",
    "Kafka": "4.0",
}
"""The oldest supported version of each product, by its name in a version such as "Redis 6.0.16".

A comment names the feature that needs it.
"""


def require_supported(product_version: str, source: str = "") -> None:
    """Raise DscheckError if a version such as "Redis 6.0.16" is too old. `source` is its program or URL."""
    product, _, version = product_version.partition(" ")
    numbers, minimum = _parse_version(version), MIN_VERSIONS.get(product, "")
    if numbers and numbers < _parse_version(minimum):
        place = f" ({source})" if source else ""
        raise DscheckError(f"{product_version}{place} is too old: use {product} {minimum} or later")


def _parse_version(version: str) -> list[int]:
    """Return `[3, 4, 23]` for "v3.4.23-rc", and an empty list for a text that is no version."""
    match = re.match(r"v?(\d+(?:\.\d+)*)", version)
    return [*map(int, match[1].split("."))] if match else []
