"""The base class of networks with fault injection, whose traffic passes through a forwarding process.

That process is the script `switch`, which forwards packets, or `relay`, which forwards TCP connections. It is
controlled through its standard input. For example, `shape(loss=0.3)` sends it the line `{"loss": 0.3}`. It
then drops 30% of the packets, and replies with the number of packets that faults have affected so far.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from select import select
from tempfile import TemporaryFile
from threading import Lock
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host, Network

with suppress(ImportError):  # Windows lacks it
    import fcntl

_REPLY_TIMEOUT_SECONDS: Final = 10.0


class FaultyNetwork(Network):
    def __init__(self, hosts: Sequence[Host], program: str, devices: Sequence[int] = ()) -> None:
        """Run the script `program`, and pass it the file descriptors `devices`."""
        self.hosts = hosts
        self._thread_lock = Lock()
        self._lock_file = TemporaryFile()  # noqa: SIM115 - until `close`
        """Forked clients send requests too, so this file is locked. The lock ends if its holder dies."""
        self._process = subprocess.Popen(
            [sys.executable, "-I", "-S", program, *map(str, devices)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            pass_fds=devices,
            start_new_session=True,  # so that Ctrl-C reaches only dscheck
        )

    def send(self, message: object) -> None:
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):
            os.write(self._process.stdin.fileno(), json.dumps(message).encode() + b"\n")

    def request(self, message: object) -> str:
        """Send a message and return the reply. Raises DscheckError if there is none."""
        assert self._process.stdout is not None
        with self._lock():
            self.send(message)
            is_readable = select([self._process.stdout], [], [], _REPLY_TIMEOUT_SECONDS)[0]
            if not is_readable or not (reply := self._process.stdout.readline()):
                raise DscheckError(
                    "the process that forwards traffic between the hosts has exited or is not responding"
                )
        return reply.decode().strip()

    @contextmanager
    def _lock(self) -> Iterator[None]:
        """Let only one thread of one process send a request, so that it gets its own reply."""
        with self._thread_lock:
            fcntl.lockf(self._lock_file, fcntl.LOCK_EX)
            try:
                yield
            finally:
                fcntl.lockf(self._lock_file, fcntl.LOCK_UN)

    def shape(self, **faults: Any) -> None:
        self.affected = int(self.request(faults))

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()
        self._lock_file.close()
        super().close()
