"""The HTTP server of the page. It listens on loopback, and answers only the browser that has its URL.

    GET  /?token=T     the page
    POST /command      a command of session.py, with T in the header X-Token
    POST /progress     the state of a running search, which {"stop": true} ends

Another user of the machine lacks the token. A page of another site has another `Origin`, or with DNS
rebinding another `Host`. The server reads and writes no file on request.

Connections have threads of their own, since a browser opens some without using them. But the model runs in
the thread that calls `serve`: only the main thread can be stopped by Ctrl-C or by a time limit.
"""

import json
import traceback
from base64 import b64encode
from concurrent.futures import Future
from contextlib import suppress
from hashlib import sha256
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from queue import Empty, SimpleQueue
from secrets import compare_digest, token_urlsafe
from socketserver import ThreadingTCPServer
from threading import Thread
from typing import Any, Final
from urllib.parse import parse_qs

from dscheck.checker.stepping.browser.session import BadCommand, Session
from dscheck.common.errors import DscheckError
from dscheck.common.html.document import asset, document, escape_strings, read_script

_ADDRESS: Final = "127.0.0.1"
_POLICY: Final = (
    "default-src 'none'; style-src 'unsafe-inline'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'"
)
"""The Content-Security-Policy, apart from the page's own script."""
_MAX_BODY_BYTES: Final = 64 << 20
_SHUTDOWN_POLL_SECONDS: Final = 0.05


class Server(ThreadingTCPServer):
    """The page's server. It is no `HTTPServer`, which would look up the name of its address."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, session: Session, port: int = 0) -> None:
        """With port 0, the system chooses a free one."""
        try:
            super().__init__((_ADDRESS, port), _Handler)
        except OSError as error:
            raise DscheckError(f"cannot listen on port {port}: {error.strerror}; choose another") from error
        port = self.server_address[1]
        self.session, self.token = session, token_urlsafe(24)
        self.url = f"http://{_ADDRESS}:{port}/?token={self.token}"
        suffix = "" if port == 80 else f":{port}"
        self.hosts = (f"{_ADDRESS}{suffix}", f"localhost{suffix}")
        self.page = document("dscheck step", [asset(__package__, "page.html")], __package__)
        digest = b64encode(sha256(read_script(__package__).encode()).digest()).decode()
        self.policy = f"{_POLICY}; script-src 'sha256-{digest}'"
        self._commands: SimpleQueue[tuple[Any, Future[Any]] | None] = SimpleQueue()

    def serve(self) -> None:
        """Carry out commands until `stop` or Ctrl-C, and then close the socket."""
        Thread(target=self.serve_forever, args=(_SHUTDOWN_POLL_SECONDS,), daemon=True).start()
        try:
            while (command := self._take_command()) is not None:
                request, reply = command
                try:
                    reply.set_result(self.session.answer(request))
                except Exception as error:  # even after a bug of dscheck, the user can save the run
                    reply.set_exception(error)
        finally:
            self.shutdown()
            self.server_close()

    def _take_command(self) -> tuple[Any, Future[Any]] | None:
        """A signal that arrives just before a wait does not end it, so each wait is short."""
        while True:
            with suppress(Empty):
                return self._commands.get(timeout=_SHUTDOWN_POLL_SECONDS)

    def stop(self) -> None:
        self._commands.put(None)

    def submit(self, request: Any) -> Any:
        """Wait for the reply to a command."""
        reply: Future[Any] = Future()
        self._commands.put((request, reply))
        return reply.result()


class _Handler(BaseHTTPRequestHandler):
    server: Server
    timeout = 60
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with suppress(ConnectionError):  # the tab was closed
            super().handle()

    def log_message(self, format: str, *args: Any) -> None:
        """Print nothing: the first request has the token."""

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        if not self._is_allowed(parse_qs(query).get("token", [""])[0], needs_origin=False):
            return
        if path == "/":
            self._reply(HTTPStatus.OK, self.server.page, "text/html")
        else:
            self._reply(HTTPStatus.NOT_FOUND, "There is no such page.")

    def do_POST(self) -> None:
        if not self._is_allowed(self.headers.get("X-Token", ""), needs_origin=True):
            return
        if self.path not in ("/command", "/progress"):
            self._reply(HTTPStatus.NOT_FOUND, "There is no such page.")
            return
        try:
            request = self._read_json()
            if self.path == "/progress":
                answer = self.server.session.report_progress(stop=request == {"stop": True})
            else:
                answer = self.server.submit(request)
        except BadCommand as error:
            self._reply(HTTPStatus.BAD_REQUEST, str(error))
        except Exception as error:
            traceback.print_exception(error)
            text = f"This is a bug in dscheck, and the terminal has its details: {error!r}"
            self._reply(HTTPStatus.INTERNAL_SERVER_ERROR, text)
        else:
            self._reply(HTTPStatus.OK, json.dumps(escape_strings(answer)), "application/json")

    def _is_allowed(self, token: str, *, needs_origin: bool) -> bool:
        """Reply with an error unless the request is from the page. A browser opens a URL without `Origin`."""
        host, origin = self.headers.get("Host"), self.headers.get("Origin")
        if host not in self.server.hosts:
            problem = f"The host must be {' or '.join(self.server.hosts)}."
        elif origin != f"http://{host}" and (needs_origin or origin is not None):
            problem = "The request is not from this page."
        elif not compare_digest(token.encode(errors="replace"), self.server.token.encode()):
            problem = "The token is missing or wrong. Open the whole URL that dscheck step has printed."
        else:
            return True
        self._reply(HTTPStatus.FORBIDDEN, problem)
        return False

    def _read_json(self) -> Any:
        try:
            length = int(self.headers.get("Content-Length", ""))
            if not 0 <= length <= _MAX_BODY_BYTES:
                raise BadCommand(f"a request may have up to {_MAX_BODY_BYTES >> 20} MiB")
            return json.loads(self.rfile.read(length))
        except ValueError, RecursionError, OSError:
            raise BadCommand("the request must be JSON, with a Content-Length") from None

    def _reply(self, status: HTTPStatus, text: str, content_type: str = "text/plain") -> None:
        body = text.encode(errors="backslashreplace")
        headers = {
            "Content-Type": f"{content_type}; charset=utf-8",
            "Content-Length": str(len(body)),
            "Content-Security-Policy": self.server.policy,
            "X-Content-Type-Options": "nosniff",
            "Referrer-Policy": "same-origin",
            "Cache-Control": "no-store",
        }
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
