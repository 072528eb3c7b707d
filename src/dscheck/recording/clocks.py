"""Clock skew for individual hosts, using libfaketime. The machine's own clock is never changed.

A server is started with `Clock.environment`. It then adds the offset in a temporary file, such as `+0060`, to
every reading of the wall clock, so `set_offset` takes effect while the server runs.
"""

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
            # Redis's own allocator reads the time before libfaketime is ready, so glibc's must come first.
            "LD_PRELOAD": f"{library}:libc.so.6",
            "FAKETIME_TIMESTAMP_FILE": self._file.name,
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }

    def set_offset(self, seconds: int) -> None:
        # of fixed width and written in place, so that a server never finds the file empty
        os.pwrite(self._file.fileno(), b"%+05d\n" % seconds, 0)

    def clean_up_after(self, process: int) -> None:
        """Remove the shared memory files that libfaketime leaves behind when a process is killed."""
        for path in _SHARED_MEMORY.glob(f"*faketime_s*_{process}"):
            path.unlink(missing_ok=True)

    def close(self) -> None:
        self._file.close()
