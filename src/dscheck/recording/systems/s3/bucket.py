"""The system `s3`, and the meaning of its replies as results of the data type `versioned-kv`.

An object's version is its ETag. For example, a put with If-Match has these outcomes:

    200                 {"succeeded": True, "version": the new ETag}
    412                 {"succeeded": False}, since the object has another ETag
    404 NoSuchKey       {"succeeded": False, "previous": None}, since there is no object
    403, 409            NoEffect: a definite failure, which says nothing about the object
    500, 503, no reply  OSError: the outcome is unknown
"""

from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http import HTTPStatus
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.findings import ProtocolError, require_ascending, require_present
from dscheck.recording.systems.s3.connection import Connection, ReplyError
from dscheck.recording.systems.s3.prefix import Prefix, list_page, list_pages
from dscheck.recording.systems.s3.settings import read_settings
from dscheck.recording.systems.system import NoEffect, Session, System

_NO_EFFECT_STATUSES: Final = (403, 409)
"""Access denied, and a conflict with a concurrent request."""


class S3(System):
    """A bucket on a user's server. dscheck starts none."""

    name = "s3"
    driver = "boto3"
    extra = "s3"
    levels: ClassVar = {"linearizable": ""}
    offers = ("S3",)
    default_workload = "conditional-writes"
    _prefix: Prefix | None = None

    def start(self) -> None:
        self._settings = read_settings(self.url)
        self._prefix = Prefix(self._settings, self.schema_name)
        self._prefix.reserve()

    def stop(self) -> None:
        if self._prefix:
            self._prefix.release()

    def session(self, client: int = 0) -> S3Session:
        assert self._prefix is not None
        return S3Session(Connection(self._settings), self._prefix)

    def version(self) -> str:
        assert self._prefix is not None
        server = self._settings.credentials.redact(self._prefix.server_name)
        return f"S3 ({server})" if server else "S3"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session()) as session, suppress(NoEffect, OSError):
            session.list_objects("", limit=1)
            return True
        return False


class S3Session(Session):
    """No request is retried. Keys are relative to the run's prefix; versions are unquoted ETags."""

    errors = (OSError,)

    def __init__(self, connection: Connection, prefix: Prefix) -> None:
        self._connection, self._prefix = connection, prefix
        self._is_open = False

    @property
    def is_open(self) -> bool:
        return self._is_open

    def close(self) -> None:
        self._connection.close()
        self._is_open = False

    def run(self, statement: str, *values: Any) -> Any:
        raise DscheckError("s3 has no statements: call the session's get, head, put, delete or list_all")

    def get(self, key: str) -> dict[str, Any]:
        """Return an object's value and version; the value is None if there is no such object."""
        if (reply := self._request("get_object", key)) is None:
            return {"value": None}
        return {"value": reply["Body"].decode(errors="backslashreplace"), "version": _get_etag(reply)}

    def head(self, key: str) -> dict[str, Any]:
        """Return an object's version, or that it does not exist."""
        reply = self._request("head_object", key)
        return {"exists": False} if reply is None else {"version": _get_etag(reply)}

    def put(self, key: str, value: str, *, if_absent: bool = False, if_version: str = "") -> dict[str, Any]:
        """Write an object, optionally only if it is absent or has a given version.

        Raises DscheckError if the server replies that it does not implement the condition.
        """
        conditions = {"IfNoneMatch": "*"} if if_absent else {}
        if if_version:
            conditions["IfMatch"] = f'"{if_version}"'
        # The clean-up deletes these keys even if a faulty server omits them from its listings.
        self._prefix.written_keys.add(self._qualify(key))
        try:
            reply = self._request("put_object", key, Body=value.encode(), **conditions)
        except ReplyError as error:
            if conditions and error.status == HTTPStatus.PRECONDITION_FAILED:
                return {"succeeded": False}
            if conditions and (error.status == HTTPStatus.NOT_IMPLEMENTED or error.code == "NotImplemented"):
                header, other = ("If-Match", "if-none-match") if if_version else ("If-None-Match", "if-match")
                raise DscheckError(
                    f"the server does not implement PUT with {header} ({error}): "
                    f"test the rest with `--workload {other}` or `--workload read-after-write`"
                ) from None
            raise
        if reply is not None:
            return {"succeeded": True, "version": _get_etag(reply)}
        if if_version:
            return {"succeeded": False, "previous": None}
        raise OSError("HTTP 404 NoSuchKey in reply to a PUT without If-Match")

    def delete(self, key: str) -> None:
        self._request("delete_object", key)

    def list_objects(self, prefix: str, limit: int) -> dict[str, Any]:
        """Return the first `limit` entries whose keys start with `prefix`, within the run's prefix."""
        page = list_page(self._connection, "list_objects_v2", self._qualify(prefix), MaxKeys=limit)
        return {
            "entries": list(map(self._decode_entry, page.get("Contents", ()))),
            "more": page["IsTruncated"],
        }

    def list_all(self, prefix: str, page_size: int) -> list[dict[str, str]]:
        """Return the entries of all pages of a listing. Raises ProtocolError if the pages do not fit."""
        entries: list[dict[str, Any]] = []
        for page in list_pages(self._connection, "list_objects_v2", self._qualify(prefix), MaxKeys=page_size):
            if len(page) > page_size:
                raise ProtocolError(
                    f"a page of the listing of {prefix} has {len(page)} keys, but max-keys is {page_size}"
                )
            # The last entry of the previous page is included, to check the order across pages too.
            require_ascending([entry["Key"] for entry in (*entries[-1:], *page)], f"the listing of {prefix}")
            entries += page
        return list(map(self._decode_entry, entries))

    def _decode_entry(self, entry: dict[str, Any]) -> dict[str, str]:
        return {"key": entry["Key"].removeprefix(self._prefix.text), "version": _get_etag(entry)}

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Wrap an operation, to raise LostDataError if the bucket is gone. S3 has no transactions."""
        try:
            yield
        except ReplyError as error:
            if error.code == "NoSuchBucket":
                require_present(self._lacks_bucket, "the bucket")
            raise

    def _lacks_bucket(self) -> bool:
        try:
            self.list_objects("", limit=1)
        except (NoEffect, OSError) as error:
            return isinstance(error, ReplyError) and error.code == "NoSuchBucket"
        return False

    def _qualify(self, key: str) -> str:
        """Return the full key of one of the run's objects."""
        if ".." in key.split("/"):
            raise DscheckError(f"the key {key} may lead out of the run's prefix: remove its `..`")
        return self._prefix.text + key

    def _request(self, method: str, key: str, **parameters: object) -> dict[str, Any] | None:
        """Return the reply to a request for one object, or None if the object does not exist."""
        self._is_open = True
        try:
            return self._connection.request(method, Key=self._qualify(key), **parameters)
        except NoEffect:
            self.close()
            raise
        except ReplyError as error:
            if error.status == HTTPStatus.NOT_FOUND and error.code == "NoSuchKey":
                return None
            if error.status in _NO_EFFECT_STATUSES:
                raise NoEffect(str(error)) from None
            raise


def _get_etag(reply: dict[str, Any]) -> str:
    """Return an ETag without its quotes, which a listing may lack.

    Raises OSError if it is missing or weak (`W/...`), since it then identifies no version.
    """
    etag: str = reply.get("ETag", "").strip('"')
    if not etag or etag.startswith("W/"):
        raise OSError("the reply has no strong ETag")
    return etag
