"""Runs the clients of a workload in threads, either in this process or in forked worker processes.

`ClientThreads` and `ClientProcesses` have the same interface.
"""

import os
import signal
import warnings
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing import get_context
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from threading import Event, Thread
from time import monotonic
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.user_frames import format_error
from dscheck.recording.processes import TERMINATION_SIGNALS
from dscheck.recording.systems.findings import FindingError

ClientLoop = Callable[[int, Event], None]
"""Runs the client with the given number until the event is set."""
_POLL_SECONDS: Final = 0.05
_GRACE_SECONDS: Final = 5.0
"""Time for clients to finish their current operation after one has failed or the parent has died."""


class ClientThreads:
    def __init__(self, client_loop: ClientLoop) -> None:
        self._client_loop, self._stop_event = client_loop, Event()
        self._threads: list[Thread] = []
        self.failure: BaseException | None = None
        """The first exception that ended a client."""

    def start(self, numbers: Sequence[int]) -> None:
        for number in numbers:
            thread = Thread(target=self._run, args=[number], name=f"client {number}", daemon=True)
            thread.start()
            self._threads.append(thread)

    def _run(self, number: int) -> None:
        try:
            self._client_loop(number, self._stop_event)
        except BaseException as error:
            self.failure = self.failure or error

    def stop(self, seconds: float) -> bool:
        """Signal the clients to stop, and return whether all of them did within `seconds`."""
        self._stop_event.set()
        return _join_all(self._threads, seconds)


class ClientProcesses:
    """Clients spread over forked worker processes, for servers that one Python process cannot saturate."""

    def __init__(self, client_loop: ClientLoop, process_count: int) -> None:
        self._client_loop, self._process_count = client_loop, process_count
        self._pipes: dict[BaseProcess, Connection] = {}
        """The parent sends a stop request; the worker replies with an error or None."""
        self._replies: dict[BaseProcess, DscheckError | None] = {}
        """The reply of each worker that has sent one, or an error for one that died without it."""

    def start(self, numbers: Sequence[int]) -> None:
        """Fork the workers and start these clients. Raises DscheckError if a process cannot be started."""
        context = get_context("fork")  # a fork inherits the nodes' network namespaces and the user's classes
        # Block signals until every worker has its own handlers and is registered for `stop`.
        previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, TERMINATION_SIGNALS)
        try:
            for worker in range(self._process_count):
                share = numbers[worker :: self._process_count]
                parent_end, worker_end = context.Pipe()
                # Python warns of a fork beside any thread, even a test runner's. No client has started yet.
                with worker_end, warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                    process = context.Process(target=self._run_worker, args=[share, worker_end, os.getpid()])
                    process.start()
                self._pipes[process] = parent_end
        except OSError as error:
            raise DscheckError(f"cannot start a process: {error.strerror}; lower `--processes`") from error
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)

    def _run_worker(self, numbers: Sequence[int], pipe: Connection, parent: int) -> None:
        """In a worker process, run these clients until a stop request, a failure, or the parent's death."""
        # Ctrl-C reaches the workers too, but only the parent should react, by stopping them. The handlers do
        # nothing. They are not SIG_IGN, because the programs that a client starts would inherit that.
        for number in TERMINATION_SIGNALS:
            signal.signal(number, lambda *_: None)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, TERMINATION_SIGNALS)
        threads = ClientThreads(self._client_loop)
        threads.start(numbers)
        # If the parent dies, this process gets another parent, and the loop ends.
        while os.getppid() == parent:
            # The request is never read, so it stays visible in later rounds, until all clients have stopped.
            is_stop_requested = pipe.poll(_POLL_SECONDS)
            if (is_stop_requested and threads.stop(_POLL_SECONDS)) or threads.failure:
                pipe.send(threads.failure and _make_portable(threads.failure))
                break
        threads.stop(_GRACE_SECONDS)

    @property
    def failure(self) -> DscheckError | None:
        self._receive_replies()
        return next(filter(None, self._replies.values()), None)

    def _receive_replies(self) -> None:
        for process, pipe in self._pipes.items():
            if process not in self._replies and pipe.poll():
                try:
                    self._replies[process] = pipe.recv()
                except EOFError, OSError:
                    self._replies[process] = DscheckError(
                        f"process {process.pid} died with its clients; it may have been killed"
                    )

    def stop(self, seconds: float) -> bool:
        """Signal the clients to stop, and return whether all did within `seconds`. Then kill the workers."""
        try:
            for pipe in self._pipes.values():
                with suppress(OSError):  # the worker has already exited
                    pipe.send(None)
            return _join_all(list(self._pipes), seconds)
        finally:
            self._receive_replies()
            while self._pipes:
                process, pipe = self._pipes.popitem()
                process.kill()
                process.join()
                pipe.close()


def _make_portable(error: BaseException) -> DscheckError:
    """Return an error that can be pickled for the parent. A finding keeps its class."""
    return error if isinstance(error, FindingError) else DscheckError(format_error(error))


def _join_all(running: Sequence[Thread | BaseProcess], seconds: float) -> bool:
    deadline = monotonic() + seconds
    for worker in running:
        worker.join(max(0.0, deadline - monotonic()))
    return not any(worker.is_alive() for worker in running)
