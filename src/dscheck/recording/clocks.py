"""Clock skew for individual hosts, using libfaketime. The machine's own clock is never changed."""

from __future__ import annotations

import os
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Final

_SHARED_MEMORY: Final = Path("/dev/shm")


class Clock:
    """The wall clock of the programs on one host, faked by preloading libfaketime.

    Programs that bypass libc, such as those written in Go, still see the real time.
    """

    def __init__(self, library: Path) -> None:
        """`library` is the path of libfaketime."""
        self._file = NamedTemporaryFile(prefix="dscheck-clock-")  # noqa: SIM115 - it is closed by `close`
        os.chmod(self._file.name, 0o644)  # servers may run as another user
        self.set_offset(0)
        self.environment = {
            "LD_PRELOAD": f"{library}:libc.so.6",  # unlike other allocators, glibc's starts without the clock
            "FAKETIME_TIMESTAMP_FILE": self._file.name,
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }

    def set_offset(self, seconds: int) -> None:
        """Set the clock `seconds` ahead of the real time."""
        os.pwrite(self._file.fileno(), b"%+05d\n" % seconds, 0)

    def clean_up_after(self, process: int) -> None:
        """Remove the shared memory files that libfaketime leaves behind when a process is killed."""
        for path in _SHARED_MEMORY.glob(f"*faketime_s*_{process}"):
            path.unlink(missing_ok=True)

    def close(self) -> None:
        self._file.close()
