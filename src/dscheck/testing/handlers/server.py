"""`serve`, which starts a user's HTTP server, and a small client for it."""

import json as json_module
import os
import socket
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPMessage
from typing import Any, Final, Self
from urllib.parse import quote, urlencode

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import Paths, Variables
from dscheck.recording.log_errors import find_error_line, quote_fatal_error
from dscheck.recording.processes import find_free_port, get_start_timeout, wait_until
from dscheck.recording.systems.port_variable import PORT_VARIABLE, expand_port
from dscheck.testing.handlers.databases.relay import HOST
from dscheck.testing.handlers.execution.run import Run
from dscheck.testing.handlers.programs.program import (
    DEFAULT_MAX_SLEEP,
    Program,
    ProgramFailed,
    Words,
    wait_until_idle,
)
from dscheck.testing.scheduling.threads import leave_scheduler

_PATH_CHARACTERS: Final = "%/?&=:;,+@!$'()*[]"
"""These are not escaped in a path."""
_MAX_QUOTED_BODY: Final = 300


@dataclass(frozen=True)
class Response:
    """The response to an HTTP request. Its status and its text are compared with the serial orders."""

    status: int
    text: str
    headers: HTTPMessage = field(compare=False, repr=False)

    def json(self) -> Any:
        """Parse the text."""
        return json_module.loads(self.text)


class _HttpProgram(Program):
    def _build_command(self) -> Sequence[str]:
        return expand_port(self.words, str(self.port))

    def start(self, run: object = None) -> None:
        if self._accepts_connections():
            raise DscheckError(f"another program listens on port {self.port}: stop it, or leave out port=")
        super().start(run)
        try:
            self._wait_until_ready()
        except BaseException:
            self.stop()
            raise

    def list_assumptions(self) -> list[str]:
        timers = f"{self.name} makes no request on a timer of over {self.max_sleep:.2g} s (max_sleep=)"
        assumptions = [timers, *super().list_assumptions()]
        if self.restarts:
            return [*assumptions, f"schedules do not depend on the files that {self.name} has written"]
        return [
            *assumptions,
            f"schedules do not depend on the memory or files of {self.name}; restart=True resets its memory",
        ]

    def _wait_until_ready(self) -> None:
        seconds = get_start_timeout()
        with leave_scheduler():
            has_changed = wait_until(
                lambda: self._accepts_connections() or not self.server.processes, seconds
            )
            if not self._accepts_connections():
                self.refuse_denied_write(self.read_log())
            if not has_changed:
                ports = ", ".join(map(str, sorted(self.list_sockets().listening))) or "none"
                raise DscheckError(
                    f"{self.name} did not listen on {HOST}:{self.port} within {seconds:g} s (its ports: "
                    f"{ports}). Let it use $PORT, or give port=. Its log: {find_error_line(self.read_log())}"
                )
            if not self._accepts_connections():
                raise DscheckError(
                    f"{self.name} exited before it listened: {quote_fatal_error(self.read_log())}"
                )
            wait_until_idle([self])

    def _accepts_connections(self) -> bool:
        with suppress(OSError), socket.create_connection((HOST, self.port)):
            return True
        return False


class App:
    """A server that `serve` has started. It ends with `close`, with a `with` block, or with this process."""

    def __init__(self, program: Program) -> None:
        self._program = program

    @property
    def url(self) -> str:
        """Its address, for any HTTP client that blocks, such as `requests`."""
        return f"http://{HOST}:{self._program.port}"

    def request(
        self,
        method: str,
        path: str,
        *,
        json: object = None,
        data: Mapping[str, object] | str | bytes | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Response:
        """Send a request. The response has `status`, `text`, `headers` and `json()`.

        It follows no redirects, and keeps no cookies.

        Args:
            method: Such as "PUT". `get` and `post` are shortcuts.
            path: It begins with a slash, and may have a query.
            json: The body, to be sent as JSON.
            data: The body, or the fields of a form.
            headers: Further headers.

        Raises:
            ProgramFailed: If the status is 500, or the server closes the connection.
        """
        if not path.startswith("/"):
            raise DscheckError(f'the path of a request must begin with a slash, as in "/coupons": {path!r}')
        if Run.current:
            Run.current.note_program_call(self._program, f"sends {method} {path}")
        body, content_type = _encode_body(json, data)
        all_headers = {name.title(): value for name, value in (headers or {}).items()}
        if content_type:
            all_headers.setdefault("Content-Type", content_type)
        log_start = self._program.measure_log()
        try:
            with closing(HTTPConnection(HOST, self._program.port, timeout=None)) as connection:
                connection.request(method, quote(path, _PATH_CHARACTERS), body, all_headers)
                reply = connection.getresponse()
                response = Response(reply.status, reply.read().decode(errors="backslashreplace"), reply.msg)
        except (OSError, HTTPException) as error:
            self._program.refuse_denied_write(self._program.read_log(log_start))
            cause = quote_fatal_error(self.read_log())
            raise ProgramFailed(
                f"{method} {path} got no response ({error}); the server's log: {cause}"
            ) from None
        if response.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            self._program.refuse_denied_write(f"{self._program.read_log(log_start)}\n{response.text}")
            lines = [
                f"{method} {path} got the status 500: {' '.join(response.text.split())[:_MAX_QUOTED_BODY]}"
            ]
            if log := self._program.read_log(log_start).strip():
                lines.append(f"the server's log: {find_error_line(log)}")
            raise ProgramFailed("\n".join(lines))
        return response

    def get(self, path: str, **options: Any) -> Response:
        """Send a GET request, with the options of `request`."""
        return self.request("GET", path, **options)

    def post(self, path: str, **options: Any) -> Response:
        """Send a POST request, with the options of `request`."""
        return self.request("POST", path, **options)

    def read_log(self) -> str:
        """Return what it has printed since its last start."""
        return self._program.read_log()

    def close(self) -> None:
        """Kill its processes."""
        self._program.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _encode_body(json: object, data: Mapping[str, object] | str | bytes | None) -> tuple[bytes | None, str]:
    """Return the body and its content type."""
    if json is not None:
        return json_module.dumps(json).encode(), "application/json"
    if isinstance(data, Mapping):
        return urlencode(data, doseq=True).encode(), "application/x-www-form-urlencoded"
    return data.encode() if isinstance(data, str) else data, ""


def serve(
    command: Words,
    *,
    env: Variables | None = None,
    cwd: str | os.PathLike[str] | None = None,
    port: int | None = None,
    restart: bool = False,
    max_sleep: float = DEFAULT_MAX_SLEEP,
    writable: Paths = (),
) -> App:
    """On Linux, start an HTTP server in any language, whose statements `@interleavings` then schedules.

    Args:
        command: Its words, or a text that is split as by a shell. `$PORT` is replaced.
        env: Its environment variables, since it inherits few: a dict, or a list of `NAME` and `NAME=VALUE`.
            Give the server `db.url` here, or its parts, such as `db.port`.
        cwd: Its working folder.
        port: The port at which it listens. By default, it gets a free one in the variable `PORT`.
        restart: Start it again for each schedule. Otherwise, it keeps its memory.
        max_sleep: dscheck waits for the server's timers of up to so many seconds. Raise it if the server
            writes later than that after a response.
        writable: Your files and folders that it may change. Otherwise, only other programs see its changes.

    Raises:
        DscheckError: If it exits, or does not listen within a minute.
    """
    program = _HttpProgram(command, env, cwd, max_sleep, writable)
    program.port, program.restarts = port or find_free_port(), restart
    program.env.setdefault(PORT_VARIABLE, str(program.port))
    program.start(Run.current)
    return App(program)
