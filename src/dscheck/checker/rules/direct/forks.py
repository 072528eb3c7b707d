"""Lets forked processes make some of a round's direct runs.

The search answers the batches of a round in order. Its forks start from the last one, and send their results:

    batch     0  1  2  3  4  5  6  7
              search ->     <- fork

The search never waits for a fork. It takes the results that have arrived, and makes all other runs itself,
including those that have found something new, such as a value (engine/src/python/direct/portable.rs). So it
numbers everything in the same order as without forks, and a fork that fails only costs time.
"""

from __future__ import annotations

import gc
import os
import signal
import socket
import struct
import sys
import warnings
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NoReturn

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch
    from dscheck.checker.rules.direct.executor import Executor

MIN_SECONDS: Final = 0.15
"""The least expected time of the remaining batches for which a fork pays."""
_HEADER: Final = struct.Struct("QQ")
"""The index of a batch, and the length of its results."""
_BUFFER_BYTES: Final = 1 << 20


class _Fork:
    def __init__(self, executor: Executor, batches: list[tuple[int, DirectBatch]]) -> None:
        self._socket, theirs = socket.socketpair()
        self._received = bytearray()
        with theirs, warnings.catch_warnings(action="ignore"):  # of a deadlock, which the search survives
            try:
                self._pid = os.fork()
            except OSError:
                self._socket.close()
                raise
            if self._pid == 0:
                self._work(executor, batches, theirs)
        self._socket.setblocking(False)

    def _work(
        self, executor: Executor, batches: list[tuple[int, DirectBatch]], parent: socket.socket
    ) -> NoReturn:
        try:
            self._socket.close()
            gc.freeze()  # a collection would copy all pages
            parent.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _BUFFER_BYTES)
            for index, batch in batches:
                exported = executor.export(batch)
                parent.sendall(_HEADER.pack(index, len(exported)) + exported)
        finally:
            os._exit(0)

    def receive(self) -> dict[int, bytes]:
        with suppress(BlockingIOError):
            while data := self._socket.recv(_BUFFER_BYTES):
                self._received += data
        results = {}
        while len(self._received) >= _HEADER.size:
            index, length = _HEADER.unpack_from(self._received)
            if len(self._received) < (end := _HEADER.size + length):
                break
            results[index] = bytes(self._received[_HEADER.size : end])
            del self._received[:end]
        return results

    def stop(self) -> None:
        self._socket.close()
        with suppress(ProcessLookupError, ChildProcessError):  # the program may ignore SIGCHLD
            os.kill(self._pid, signal.SIGKILL)
            os.waitpid(self._pid, 0)


class Forks:
    def __init__(self) -> None:
        self.batch_seconds = 0.0
        """The time of the last batch that the search has run itself."""
        self._batches: list[DirectBatch] = []
        self._cores, self._next = 1, 0
        self._forks: list[_Fork] = []
        self._exported: dict[int, bytes] = {}

    def announce(self, batches: list[DirectBatch], cores: int) -> None:
        """End the current round, and begin one with these batches."""
        while self._forks:
            self._forks.pop().stop()
        self._exported.clear()
        # Other systems lack `fork`, or their libraries do not support it.
        self._batches = batches if sys.platform == "linux" else []
        self._cores, self._next = cores, 0

    def take_exported(self, executor: Executor) -> bytes | None:
        index, self._next = self._next, self._next + 1
        remaining = len(self._batches) - self._next
        if not self._forks and remaining > 0 and self.batch_seconds * remaining >= MIN_SECONDS:
            self._start(executor, list(enumerate(self._batches))[:index:-1])
        for fork in self._forks:
            self._exported |= fork.receive()
        return self._exported.pop(index, None)

    def _start(self, executor: Executor, batches: list[tuple[int, DirectBatch]]) -> None:
        count = min(self._cores - 1, len(batches))
        with suppress(OSError):  # there are too many processes, or there is too little memory
            for number in range(count):
                self._forks.append(_Fork(executor, batches[number::count]))
