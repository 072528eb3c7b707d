"""A small S3 server with one unversioned bucket."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from email.message import Message
from hashlib import md5
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock, Thread
from urllib.parse import parse_qsl, unquote, urlsplit


@dataclass
class Request:
    method: str
    key: str
    query: dict[str, str]
    headers: Message
    body: bytes


@dataclass
class Reply:
    status: int
    """0 closes the connection without a reply."""
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)


def error(status: int, code: str, message: str = "refused", headers: dict[str, str] | None = None) -> Reply:
    body = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"
    return Reply(status, body.encode(), {"x-amz-request-id": "1", **(headers or {})})


def etag(body: bytes) -> str:
    return f'"{md5(body).hexdigest()}"'


class Store:
    """Handles one request at a time."""

    endpoint: str

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.requests: list[Request] = []
        self.lock = Lock()
        self.intercept: Callable[[Request], Reply | None] = lambda _: None
        """May change a request, or reply to it in place of the store."""

    def handle(self, request: Request) -> Reply:
        if not request.key:
            return (
                self.list_objects(request) if "list-type" in request.query else error(501, "NotImplemented")
            )
        if request.method == "PUT":
            return self.check(request) or self.write(request)
        if request.method == "DELETE":
            self.objects.pop(request.key, None)
            return Reply(204)
        body = self.objects.get(request.key)
        return error(404, "NoSuchKey") if body is None else Reply(200, body, {"ETag": etag(body)})

    def check(self, request: Request) -> Reply | None:
        """Return the refusal of a PUT whose condition is false."""
        body, expected = self.objects.get(request.key), request.headers["If-Match"]
        if body is None:
            return error(404, "NoSuchKey") if expected else None
        if "If-None-Match" in request.headers or expected not in (None, etag(body)):
            return error(412, "PreconditionFailed")
        return None

    def write(self, request: Request) -> Reply:
        self.objects[request.key] = request.body
        return Reply(200, headers={"ETag": etag(request.body)})

    def list_objects(self, request: Request) -> Reply:
        keys = sorted(key for key in self.objects if key.startswith(request.query["prefix"]))
        keys = [key for key in keys if key > request.query.get("continuation-token", "")]
        page = keys[: int(request.query.get("max-keys", 5))]
        return self.format_page(page, page[-1] if page != keys else None)

    def format_page(self, page: list[str], token: str | None) -> Reply:
        """The page is truncated unless `token` is None."""
        parts = [
            f"<Contents><Key>{key}</Key><ETag>{etag(self.objects[key])}</ETag></Contents>" for key in page
        ]
        parts.append(f"<IsTruncated>{str(token is not None).lower()}</IsTruncated>")
        if token:
            parts.append(f"<NextContinuationToken>{token}</NextContinuationToken>")
        return Reply(200, f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode())


@contextmanager
def serve(store: Store) -> Iterator[Store]:
    """Serve a store on loopback, and set its `endpoint`."""

    class Handler(BaseHTTPRequestHandler):
        def respond(self) -> None:
            url = urlsplit(self.path)
            key = unquote(url.path).removeprefix("/bucket").removeprefix("/")
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            request = Request(self.command, key, dict(parse_qsl(url.query)), self.headers, body)
            with store.lock:
                store.requests.append(request)
                reply = store.intercept(request) or store.handle(request)
            if not reply.status:
                return
            self.send_response_only(reply.status)
            for name, value in {"Content-Length": str(len(reply.body)), **reply.headers}.items():
                self.send_header(name, value)
            with suppress(ConnectionError):
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else reply.body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond  # noqa: N815

    class Server(ThreadingHTTPServer):
        request_queue_size = 64

    with Server(("127.0.0.1", 0), Handler) as server:
        store.endpoint = f"http://127.0.0.1:{server.server_port}"
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield store
        finally:
            server.shutdown()
