"""Blocking functions as coroutines: each runs in a thread, but only while its caller waits for it.

Workloads are ordinary blocking code, and a simulation must decide when each of them runs.

>>> coroutine = Coroutine()
>>> coroutine.start(lambda: print("got", coroutine.suspend("a request")))
'a request'
>>> coroutine.resume("the reply")
got the reply
>>> coroutine.close()
"""

from collections.abc import Callable
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Any, Final

from dscheck.common.errors import DscheckError

_MAX_BLOCKED_SECONDS: Final = 30


class _Cancelled(BaseException):
    """Unwinds a suspended function."""


class Coroutine:
    """A thread that runs one function after another.

    `start` and `resume` return what the function passes to `suspend`, or None when it ends. They raise what
    it raises.
    """

    def __init__(self) -> None:
        self._inputs, self._outputs = SimpleQueue[Any](), SimpleQueue[Any]()
        self._is_running = self._is_closed = False
        # `_is_running` is true while the caller waits in `resume`, and stays true if that wait fails.
        self._thread = Thread(target=self._serve, name="dscheck client", daemon=True)
        try:
            self._thread.start()
        except RuntimeError as error:
            raise DscheckError("cannot start a thread for another pending call: lower the rate") from error

    def start(self, function: Callable[[], None]) -> Any:
        """Run a function until it suspends or ends. The previous one must have ended."""
        return self.resume(function)

    def resume(self, value: Any) -> Any:
        """Let `suspend` return this value, and wait until the function suspends again or ends."""
        self._is_running = True
        self._inputs.put(value)
        output = self._wait_for_output()
        self._is_running = False
        if isinstance(output, BaseException):
            raise output
        return output

    def suspend(self, output: Any) -> Any:
        """Return control to the caller. Only the running function may call this."""
        if not self._is_closed:
            self._outputs.put(output)
            value = self._inputs.get()
        if self._is_closed:
            raise _Cancelled
        return value

    def close(self) -> None:
        """Unwind a suspended function, and end the thread."""
        self._is_closed = True
        self._inputs.put(None)
        # If it is still running, the wait in `resume` has timed out or was interrupted. The thread may then
        # never end, so it is left behind as a daemon.
        if not self._is_running:
            self._thread.join(_MAX_BLOCKED_SECONDS)

    def _wait_for_output(self) -> Any:
        # One long timeout could expire while the process is stopped, as by Ctrl-Z. With short ones, such a
        # pause uses up only one of them.
        for _ in range(_MAX_BLOCKED_SECONDS):
            try:
                return self._outputs.get(timeout=1)
            except Empty:
                continue
        raise DscheckError(
            f"the workload ran for {_MAX_BLOCKED_SECONDS} s without sending a request: only one client runs "
            "at a time, so it must not sleep or wait for another"
        )

    def _serve(self) -> None:
        while not self._is_closed and (function := self._inputs.get()):
            try:
                function()
            except BaseException as error:
                self._outputs.put(error)
            else:
                self._outputs.put(None)
