"""A child process that replies to each line on its standard input with a line on its standard output.

Its standard error goes to a temporary file, so that the process never blocks on it and a report can quote it.
"""

import os
import selectors
import signal
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
from tempfile import TemporaryFile
from time import monotonic
from typing import IO, Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.denials import explain_denied_write
from dscheck.common.launching.sandbox import Sandbox

MAX_LINE_BYTES: Final = 16 << 20
_POLL_SECONDS: Final = 0.1
_EXIT_SECONDS: Final = 2.0
"""How long a process has to exit by itself once a stream is closed."""
_STDERR_BYTES: Final = 4096
_STDERR_LINES: Final = 20


class ProcessEnded(Exception):  # noqa: N818 - it names an event
    """The process cannot reply any more. The message says how it ended."""


class LineProcess:
    """A running command, in a sandbox of its own. `close` ends all of its processes."""

    def __init__(self, command: Sequence[str]) -> None:
        self._name, self._stderr_start, self._buffer = command[0], 0, bytearray()
        with ExitStack() as cleanup, ExitStack() as its_ends:
            self._sandbox = cleanup.enter_context(closing(Sandbox()))
            self._stderr = cleanup.enter_context(TemporaryFile())
            (stdin, own_input), (own_output, stdout) = os.pipe(), os.pipe()
            its_ends.callback(os.close, stdin)
            its_ends.callback(os.close, stdout)
            self._stdin = cleanup.enter_context(open(own_input, "wb", buffering=0))
            self._stdout = cleanup.enter_context(open(own_output, "rb", buffering=0))
            try:
                self._process = self._sandbox.start(command, {}, log=self._stderr, stdin=stdin, stdout=stdout)
            except OSError as error:
                program = command[0]
                advice = f"; write ./{program}" if os.sep not in program and os.path.isfile(program) else ""
                raise DscheckError(f"cannot start {program}: {error.strerror}{advice}") from error
            cleanup.callback(self._process.kill)
            os.set_blocking(own_input, False)
            self._cleanup = cleanup.pop_all()

    def exchange(self, line: bytes, timeout: float) -> bytes:
        """Send a line, and return the next line of output; one that is too long is cut.

        Raises:
            ProcessEnded: It has exited, or closed a stream.
            TimeoutError: It has not replied within `timeout` seconds.
        """
        deadline, unsent = monotonic() + timeout, line + b"\n"
        while unsent:
            self._wait(self._stdin, selectors.EVENT_WRITE, deadline)
            try:
                unsent = unsent[os.write(self._stdin.fileno(), unsent) :]
            except BrokenPipeError:  # it may have written its reply first
                break
        # `_buffer` has the output that has not been returned yet. Each part of it is searched for a newline
        # once: first what the last exchange left over, and then each new chunk.
        chunk = bytes(self._buffer)
        while b"\n" not in chunk and len(self._buffer) <= MAX_LINE_BYTES:
            self._wait(self._stdout, selectors.EVENT_READ, deadline)
            if not (chunk := os.read(self._stdout.fileno(), 1 << 16)):
                raise self._describe_end()
            self._buffer += chunk
        reply, _, self._buffer = self._buffer.partition(b"\n")
        return bytes(reply)

    def _wait(self, stream: IO[bytes], event: int, deadline: float) -> None:
        """Wait until a stream is ready.

        A child of the process may keep the stream open after the process has exited. So this also polls for
        the exit, and then tests the stream once more, in case the process wrote just before.
        """
        with selectors.PollSelector() as selector:
            selector.register(stream, event)
            while not selector.select(_POLL_SECONDS):
                if self._wait_for_exit(0) is not None and not selector.select(0):
                    raise self._describe_end()
                if monotonic() > deadline:
                    raise TimeoutError

    def _wait_for_exit(self, seconds: float) -> int | None:
        try:
            return self._process.wait(seconds)
        except ChildProcessError as error:
            raise DscheckError(f"{error}; run again") from None

    def _describe_end(self) -> ProcessEnded:
        if (status := self._wait_for_exit(_EXIT_SECONDS)) is None:
            return ProcessEnded("closed its standard output")
        if status < 0:
            return ProcessEnded(f"was killed by signal {-status} ({signal.strsignal(-status)})")
        return ProcessEnded(f"exited with status {status}")

    @property
    def partial_line(self) -> bytes:
        return bytes(self._buffer)

    def forget_stderr(self) -> None:
        self._stderr_start = os.fstat(self._stderr.fileno()).st_size

    def read_stderr(self) -> list[str]:
        start = max(self._stderr_start, os.fstat(self._stderr.fileno()).st_size - _STDERR_BYTES)
        text = os.pread(self._stderr.fileno(), _STDERR_BYTES, start).decode(errors="replace")
        return [line.expandtabs(4) for line in text.splitlines() if line.strip()][-_STDERR_LINES:]

    def refuse_denied_write(self) -> None:
        """Raise DscheckError if its standard error shows a denied write, which may have made it fail."""
        text = os.pread(self._stderr.fileno(), MAX_LINE_BYTES, self._stderr_start).decode(errors="replace")
        if line := self._sandbox.find_denied_write(text):
            raise DscheckError(explain_denied_write(self._name, line))

    def end_input(self, timeout: float) -> str:
        """Close the process's input, and return how it has failed; empty if it exits with status 0.

        Raises TimeoutError if it is still running after `timeout` seconds.
        """
        self._stdin.close()
        if (status := self._wait_for_exit(timeout)) is None:
            raise TimeoutError
        return str(self._describe_end()) if status else ""

    def close(self, *, wait: bool) -> None:
        """End the input, let the process exit if `wait` is set, and kill what is left."""
        with self._cleanup, suppress(ChildProcessError):
            self._stdin.close()
            self._process.wait(_EXIT_SECONDS if wait else 0)
