"""The files in which real servers report their assertions, for `assertions/programs`.

Some SDKs empty their file, or write it from its beginning, and so erase what other processes have reported.
Go's cannot use a pipe. So a server gets a link to a file with a lease of fcntl(2), which delays each `open`
until the link leads to a new file. No file is on the disk that the fault `power` hits.
"""

import os
import re
import signal
import struct
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from glob import glob
from itertools import count
from pathlib import Path
from threading import Lock, Thread
from typing import Final

from dscheck.common.launching.access import create_work_folder

with suppress(ImportError):  # Windows lacks it
    import fcntl

OUTPUT_VARIABLE: Final = "ANTITHESIS_SDK_LOCAL_OUTPUT"
EXIT_EVENT: Final = "dscheck_exit"
"""The event by which the loop around a role with `restarts` reports an exit, in the same file."""
LOSS_EVENT: Final = "dscheck_loss"
"""The event that says that reports may have been erased all the same."""
_F_SETOWN_EX: Final = 15
_LISTING_ATTEMPTS: Final = 20


@dataclass
class _File:
    node: str
    path: Path
    link: Path
    user: int = -1
    content: bytes = b""
    modified: int = 0
    openers: Sequence[str] = ()
    """The processes that waited for its lease. Several that open it at the same moment share it."""

    def has_overwriting_opener(self) -> bool:
        if len(self.openers) < 2:
            return False
        for process in self.openers:
            for descriptor in map(Path, glob(f"/proc/{process}/fd/*")):
                with suppress(OSError):
                    if descriptor.samefile(self.path):
                        words = Path(f"/proc/{process}/fdinfo/{descriptor.name}").read_text("utf-8").split()
                        flags = int(words[words.index("flags:") + 1], 8)
                        if flags & (os.O_WRONLY | os.O_RDWR) and not flags & os.O_APPEND:
                            return True
        return False


def _list_lease_breakers(path: Path) -> list[str]:
    """Return the ids of the processes whose `open` waits for the lease on a file; none if that is unknown.

    /proc/locks names the file by its inode, and has a line with an arrow below it for each such process.
    The kernel lists one page at a time, and skips entries if other locks are released in between.
    """
    with suppress(OSError):
        pattern = rf":{path.stat().st_ino} .*(\n.*->.*)*"
        for _ in range(_LISTING_ATTEMPTS):
            if lease := re.search(pattern, Path("/proc/locks").read_text("utf-8")):
                return re.findall(r"BREAKER +\w+ +(\d+)", lease[0])
    return []


class AssertionFiles:
    def __init__(self, folder: Path) -> None:
        self._folder, self._numbers, self._lock = folder, count(), Lock()
        self._files: list[_File] = []
        self._leases: dict[int, _File] = {}
        """The files that no process has opened yet, by their descriptors."""
        self._is_leasing = sys.platform == "linux"
        self._thread = Thread(target=self._replace_opened_files, daemon=True)
        self._thread.start()

    def create(self, node: str, user: int = -1) -> Path:
        link = self._folder / f"{next(self._numbers)}.jsonl"
        with self._lock:
            self._link_new_file(node, link, user)
        self._files.append(_File(node, link, link))  # a program may replace the link by a file
        return link

    def _link_new_file(self, node: str, link: Path, user: int) -> None:
        file = _File(node, self._folder / f"{next(self._numbers)}.jsonl", link, user)
        descriptor = os.open(file.path, os.O_RDONLY | os.O_CREAT, 0o644)
        try:
            fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored by default
            fcntl.fcntl(descriptor, _F_SETOWN_EX, struct.pack("ii", 0, self._thread.native_id))
            fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_RDLCK)
            self._leases[descriptor] = file
        except OSError, AttributeError:  # without leases, the server's processes share this file
            os.close(descriptor)
        os.chown(file.path, user, -1)
        self._files.append(file)
        link.with_suffix(".new").symlink_to(file.path)
        link.with_suffix(".new").replace(link)

    def _replace_opened_files(self) -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        while self._is_leasing:
            with self._lock:
                for descriptor, file in list(self._leases.items()):
                    if fcntl.fcntl(descriptor, fcntl.F_GETLEASE) == fcntl.F_UNLCK:
                        self._link_new_file(file.node, file.link, file.user)
                        file.openers = _list_lease_breakers(file.path)
                        self._release(descriptor)
            signal.sigwait([signal.SIGURG])

    def _release(self, descriptor: int) -> None:
        with suppress(OSError):  # closing is not enough if a forked client has the descriptor too
            fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_UNLCK)
        del self._leases[descriptor]
        os.close(descriptor)

    def read(self) -> Iterator[tuple[str, bytes, Path | None]]:
        """Yield the node, the new bytes and the path of each file that has changed since the last call."""
        for file in list(self._files):
            with suppress(FileNotFoundError):
                status, known = file.path.lstat(), file.content
                is_unchanged = (status.st_size, status.st_mtime_ns) == (len(known), file.modified)
                if is_unchanged or file.path.is_symlink():
                    continue
                file.content, file.modified = file.path.read_bytes(), status.st_mtime_ns
                yield file.node, file.content.removeprefix(known), file.path
                if not file.content.startswith(known) or file.has_overwriting_opener():
                    yield file.node, f'{{"{LOSS_EVENT}": true}}'.encode(), None

    def close(self) -> None:
        self._is_leasing = False
        if self._thread.is_alive() and self._thread.ident:
            with suppress(ProcessLookupError):
                signal.pthread_kill(self._thread.ident, signal.SIGURG)
        self._thread.join()
        for descriptor in list(self._leases):
            self._release(descriptor)


current_files: Final = ContextVar[AssertionFiles | None]("assertion_files", default=None)


@contextmanager
def collect_assertions() -> Iterator[AssertionFiles]:
    """Give a file to each server that is started within the block."""
    with create_work_folder() as folder, closing(AssertionFiles(folder)) as files:
        folder.chmod(0o755)  # servers may run as another user
        token = current_files.set(files)
        try:
            yield files
        finally:
            current_files.reset(token)
