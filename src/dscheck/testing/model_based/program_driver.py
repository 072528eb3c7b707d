"""Performs a model's steps in an implementation through an adapter program, which exchanges JSON lines.

    request                                                                       reply
    {"op": "reset", "state": {"holder": null}}                                    {}
    {"op": "step", "name": "acquire", "args": {"client": "c1"}, "choices": []}    {}
    {"op": "state"}                                                               {"state": {"holder": "c1"}}
    {"op": "allows", "name": "acquire", "args": {"client": "c2"}, "choices": []}  {"allows": false}

A refused step, a crash or a hang raises `DriverError`, which is a finding about the implementation. An
invalid reply raises `ProtocolError`, which is a mistake in the adapter. docs/reference/adapter-protocol.md
has the protocol.
"""

import json
import shlex
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final

from dscheck.checker.traces.itf_values import name_arguments
from dscheck.common.account import Account, Omission
from dscheck.common.formatting import format_duration, shorten
from dscheck.common.platforms import require_posix
from dscheck.testing.model_based.driver import CRASHED, DIFFERS, HANGS, Driver, DriverError, ProtocolError
from dscheck.testing.model_based.json_values import matches, to_json
from dscheck.testing.model_based.process import MAX_LINE_BYTES, LineProcess, ProcessEnded
from dscheck.testing.model_based.walker import Call, Guard, ModelWalker, StateKey

_MAX_WIDTH: Final = 300
_MAX_NESTING: Final = 100
_MAX_EXIT_SECONDS: Final = 10
_EARLIER_LINES: Final = 40
_EXPECTED: Final = {
    "reset": "{}",
    "step": '{} or {"error": "why the step was refused"}',
    "state": '{"state": {"VARIABLE": VALUE, ...}}',
    "allows": '{"allows": true}, or with false or null',
}


class ProgramDriver(Driver):
    """Sends requests to one process for all runs, and starts another after a crash or a hang.

    `timeout` is the limit for each reply, in seconds.
    """

    may_drop_variables = True

    def __init__(
        self, walker: ModelWalker, command: Sequence[str], timeout: float, guards: Collection[Guard]
    ) -> None:
        require_posix("testing a program against a model")
        self.name = shorten(shlex.join(command), 60)
        self.guards = guards
        self.state_call = f"the state request to {self.name}"
        self._walker, self._command, self._timeout = walker, command, timeout
        self._process: LineProcess | None = None
        self._has_stepped = False
        self._earlier_stderr: deque[str] = deque(maxlen=_EARLIER_LINES)
        """The end of the standard error of the earlier runs, in which a race detector may have reported."""

    def close(self, *, wait: bool = True) -> None:
        process, self._process = self._process, None
        if process is not None:
            process.close(wait=wait)

    def finish(self) -> Account:
        """End the process. A failing exit status is a finding, since race detectors report by it."""
        if (process := self._process) is None:
            return Account()
        seconds = min(self._timeout, _MAX_EXIT_SECONDS)
        try:
            if failure := process.end_input(seconds):
                process.refuse_denied_write()
                stderr = _quote_stderr([*self._earlier_stderr, *process.read_stderr()])
                raise DriverError(CRASHED, f"{self.name} {failure} at the end of its input", *stderr)
        except TimeoutError:
            reason = f"it still ran {format_duration(seconds)} after the end of its input"
            omission = Omission("its exit status", 1, reason, "let it exit there", name="exit-status")
            return Account(left_out=(omission,))
        finally:
            self.close(wait=False)
        return Account()

    @contextmanager
    def open_run(self, start: StateKey) -> Iterator[None]:
        """Reset the implementation to the state `start`. Add its standard error to any error of the run."""
        process = self._process = self._process or LineProcess(self._command)
        self._earlier_stderr += process.read_stderr()
        process.forget_stderr()
        try:
            self._request("reset", state=to_json(self._walker.decode_variables(start)))
            yield
        except DriverError as error:
            process.refuse_denied_write()
            details = [*error.details, *_quote_stderr(process.read_stderr())]
            if error.kind != DIFFERS:  # the process has crashed or hangs, so the next run needs a new one
                self.close(wait=False)
            if error.kind == CRASHED and not self._has_stepped:  # the adapter does not even start
                raise ProtocolError(*details) from None
            raise DriverError(error.kind, *details) from None
        except ProtocolError as error:
            raise ProtocolError(*error.format_lines(), *_quote_stderr(process.read_stderr())) from None

    def step(self, call: Call) -> None:
        self._has_stepped = True
        choices = to_json(call.footprint.run.chosen)
        reply = self._request("step", name=call.name, args=_encode_arguments(call), choices=choices)
        if reply.get("error") is not None:
            error = shorten(reply["error"], _MAX_WIDTH) or 'its "error" is empty; omit it to accept the step'
            raise DriverError(DIFFERS, f"{self.name} does not allow the last step: {error}")

    def read_state(self) -> Mapping[str, Any]:
        state: dict[str, Any] = self._request("state")["state"]
        return state

    def allows(self, call: Call) -> bool | None:
        """The choices are sent only if the guard is about them, and not about the step as a whole."""
        choices = to_json(call.footprint.run.chosen) if call.guard == "choice" else []
        reply = self._request("allows", name=call.name, args=_encode_arguments(call), choices=choices)
        answer: bool | None = reply["allows"]
        return answer

    def matches(self, expected: Any, actual: Any) -> bool:
        return matches(expected, actual)

    def format(self, value: Any) -> str:
        return shorten(json.dumps(to_json(value), ensure_ascii=False), _MAX_WIDTH)

    def _request(self, op: str, **fields: Any) -> dict[str, Any]:
        assert self._process is not None, "a run is open"
        request = json.dumps({"op": op, **fields})
        shown = shorten(request, _MAX_WIDTH)
        try:
            line = self._process.exchange(request.encode(), self._timeout)
        except ProcessEnded as ended:
            raise DriverError(CRASHED, f"{self.name} {ended} instead of replying to {shown}") from None
        except TimeoutError:
            has_output = self._process.partial_line
            advice = "end each reply with a newline" if has_output else "flush the output after each reply"
            problem = f"there was no reply within {format_duration(self._timeout)} to {shown}"
            raise DriverError(HANGS, problem, f"{advice}, or raise --timeout") from None
        try:
            return _parse_reply(op, line)
        except ValueError as error:
            text = shorten(line[: 4 * _MAX_WIDTH].decode(errors="replace"), _MAX_WIDTH)
            raise ProtocolError(
                f"{self.name} sent a broken line: {error}",
                f"  request   {shown}",
                f"  reply     {text}",
                f"  expected  {_EXPECTED[op]}, on one line; write logs to standard error",
            ) from None


def _encode_arguments(call: Call) -> Any:
    return to_json(name_arguments(call.instance.kind, call.name, call.instance.source, call.args))


def _parse_reply(op: str, line: bytes) -> dict[str, Any]:
    """Raise ValueError, with the reason, unless the line is a valid reply to such a request."""
    if len(line) > MAX_LINE_BYTES:
        raise ValueError(f"it is longer than {MAX_LINE_BYTES >> 20} MB")
    try:
        reply = json.loads(line.decode("utf-8-sig"))
        _check_nesting(reply, _MAX_NESTING)
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    except ValueError:
        raise ValueError("it is not JSON") from None
    match op, reply:
        case "state", {"state": dict(), **others}:
            is_valid = not others
        case "allows", {"allows": bool() | None, **others}:
            is_valid = not others
        case "step", {"error": str() | None, **others}:
            is_valid = not others
        case _:
            is_valid = op in ("reset", "step") and reply == {}
    if not is_valid:
        raise ValueError(f"it is not a reply to {op}")
    return dict(reply)


def _check_nesting(data: Any, allowed: int) -> None:
    """Raise RecursionError if the data have more levels than `allowed`, before other code recurses."""
    if isinstance(data, dict | list):
        if not allowed:
            raise RecursionError
        for part in data.values() if isinstance(data, dict) else data:
            _check_nesting(part, allowed - 1)


def _quote_stderr(stderr: Sequence[str]) -> list[str]:
    lines = [f"  {shorten(line, _MAX_WIDTH)}" for line in stderr]
    return ["its standard error ends with:", *lines] if lines else []
