"""The prefix of a run in a user's bucket, from its reservation to the removal of its objects.

A run must not touch the user's data, so all its keys start with a prefix such as `dscheck_1a2b3c4d/`. Before
the run, `Prefix.reserve` checks that the prefix is empty, and that objects can be written and deleted there.
After the run, `Prefix.release` deletes them. In a versioned bucket a plain delete only adds a marker, so
there each version is deleted by its id.

The server is under test, so its listings may be wrong. `list_pages` ends even if their pages form a loop.
"""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from time import monotonic, sleep
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.connecting import find_advice, strip_noise
from dscheck.recording.systems.databases.schema import SchemaLeftError
from dscheck.recording.systems.findings import ProtocolError
from dscheck.recording.systems.s3.connection import Connection, ReplyError
from dscheck.recording.systems.s3.settings import CREDENTIALS_ADVICE, Settings
from dscheck.recording.systems.system import NoEffect

_REMOVAL_TIMEOUT_SECONDS: Final = 15.0
"""A removal that makes no progress is retried for this long."""
_RETRY_SECONDS: Final = 0.2
_REMOVAL_THREADS: Final = 8
_MAX_EMPTY_PAGES: Final = 1_000
"""A listing is given up after this many pages in a row without a new object of the run."""
_ADVICE: Final = {
    "NoSuchBucket": "name an existing bucket; dscheck creates none",
    "InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken": CREDENTIALS_ADVICE,
    "RequestTimeTooSkewed": "set this machine's clock",
    "HTTP 3|region is": "give the bucket's own endpoint, and its region with ?region=NAME or AWS_REGION",
    "HTTP 403": (
        "a run must list, read, write and delete objects, and in a versioned bucket list and delete "
        "versions; s3://BUCKET/FOLDER keeps it in one folder"
    ),
    "SSL validation": "check that the port uses TLS, and name its authority with ?cacert=FILE",
}
"""The likely fix for each pattern in an error. The first match counts."""


class _Object(NamedTuple):
    """An object, or one version of it. The id "null" names a version that was written without versioning."""

    key: str
    version_id: str | None = None


class Prefix:
    """The objects whose keys start with `text`. They are removed only if there were none before the run."""

    def __init__(self, settings: Settings, name: str) -> None:
        self.text = f"{settings.folder}{name}/"
        self.server_name = ""
        """The `Server` header of the endpoint's replies, once the prefix is reserved."""
        self.written_keys: set[str] = set()
        """The keys that this process wrote. A faulty server may omit them from its listings."""
        self._label = f"s3://{settings.bucket} at {settings.endpoint}"
        self._connection = Connection(settings)
        self._is_owned = self._is_versioned = False
        """`_is_owned` is set once the prefix is known to be empty, and allows `release` to delete under it.

        `_is_versioned` comes from the bucket's settings. The user may lack the permission to read those, so
        it is also set when a reply has a version id or a delete marker.
        """
        self._removed: set[_Object] = set()

    def reserve(self) -> None:
        """Check the bucket, the credentials and the permissions. Raises DscheckError."""
        try:
            self._inspect()
            self._probe()
        except (NoEffect, OSError, ProtocolError) as error:
            message = strip_noise(str(error))
            raise DscheckError(f"{self._label}: {message}; {_advise(message)}") from None

    def _inspect(self) -> None:
        """Raise DscheckError if the prefix is in use, or the bucket would not let its objects be deleted."""
        reply = list_page(self._connection, "list_objects_v2", self.text)
        self.server_name = reply["ResponseMetadata"]["HTTPHeaders"].get("server", "")
        self._is_versioned = "Status" in self._read_configuration("get_bucket_versioning")
        if self._list():
            raise DscheckError(f"{self._label}: the prefix {self.text} is in use; run again")
        lock = self._read_configuration("get_object_lock_configuration")
        if lock.get("ObjectLockConfiguration", {}).get("Rule"):
            raise DscheckError(
                f"{self._label}: its default retention would keep the run's objects; use another bucket"
            )

    def _read_configuration(self, method: str) -> dict[str, Any]:
        """Return a setting of the bucket; empty if the server lacks it, or the user may not read it."""
        try:
            return self._connection.request(method)
        except ReplyError:
            return {}

    def _probe(self) -> None:
        """Test the permissions on one object, so that a missing one leaves at most that object behind."""
        key = f"{self.text}probe"
        self._is_owned = True
        try:  # first delete the absent object, so that nothing is written without the permission to delete
            self._delete(_Object(key, "null" if self._is_versioned else None))
        except ReplyError as error:
            if error.status == 403:  # other errors may only mean that there is no such version
                raise
        reply = self._connection.request("put_object", Key=key, Body=b"probe")
        self._is_versioned |= reply.get("VersionId", "null") != "null"
        self._list()  # in a versioned bucket, this needs another permission
        self._delete(_Object(key, reply.get("VersionId", "null") if self._is_versioned else None))

    def release(self) -> None:
        """Remove the run's objects, versions and delete markers. Raises SchemaLeftError if that stops making
        progress."""
        deadline = monotonic() + _REMOVAL_TIMEOUT_SECONDS
        with closing(self._connection):
            while self._is_owned:
                removed_before, problem = len(self._removed), "they are still listed after their deletion"
                try:
                    if not self._remove_batch():
                        return
                except (NoEffect, OSError, ProtocolError) as error:
                    problem = strip_noise(str(error))
                if len(self._removed) > removed_before:
                    deadline = monotonic() + _REMOVAL_TIMEOUT_SECONDS
                elif monotonic() < deadline:
                    sleep(_RETRY_SECONDS)
                else:
                    objects = "object versions" if self._is_versioned else "objects"
                    raise SchemaLeftError(
                        f"{self._label}: the {objects} under {self.text} are left behind; "
                        f"delete them by hand ({problem})"
                    )

    def _remove_batch(self) -> bool:
        """Delete some objects, and return whether there were any.

        The first batch has the keys that the run wrote, since a listing may omit them. Later batches have
        whatever is listed. A versioned bucket skips the first batch, because only a listing gives the version
        ids.
        """
        written = set() if self._is_versioned else set(map(_Object, self.written_keys)) - self._removed
        objects = written or self._list()
        # DeleteObjects would take fewer requests, but servers disagree on the checksum that it needs.
        with ThreadPoolExecutor(_REMOVAL_THREADS) as pool:
            list(pool.map(self._delete, objects))
        return bool(objects)

    def _list(self) -> set[_Object]:
        """Return the first page that has objects or versions of the run."""
        method = "list_object_versions" if self._is_versioned else "list_objects_v2"
        for entries in list_pages(self._connection, method, self.text):
            # The server is under test, so it is not trusted to list only the prefix.
            if own := [entry for entry in entries if entry["Key"].startswith(self.text)]:
                return {_Object(entry["Key"], entry.get("VersionId")) for entry in own}
        return set()

    def _delete(self, target: _Object) -> None:
        version = {"VersionId": target.version_id} if target.version_id else {}
        try:
            if self._connection.request("delete_object", Key=target.key, **version).get("DeleteMarker"):
                self._is_versioned = True
        except ReplyError as error:
            if error.code not in ("NoSuchKey", "NoSuchVersion"):
                raise
        self._removed.add(target)


def list_page(connection: Connection, method: str, prefix: str, **parameters: object) -> dict[str, Any]:
    """Return one page of a listing.

    Raises OSError if the reply is some other document, which boto3 would present as an empty listing.
    """
    page = connection.request(method, Prefix=prefix, **parameters)
    if "IsTruncated" not in page or not all("Key" in entry for entry in _list_entries(page)):
        raise OSError("the reply is not a listing")
    return page


def list_pages(
    connection: Connection, method: str, prefix: str, **parameters: object
) -> Iterator[list[dict[str, Any]]]:
    """Yield the entries of each page of a listing. Raises ProtocolError if it cannot be continued."""
    position: dict[str, str] = {}  # the parameters that request the next page
    keys: set[str] = set()
    # The positions since the last page that had a new key. If one of them comes again, the pages form a loop.
    idle_positions: list[dict[str, str]] = []
    while len(idle_positions) < _MAX_EMPTY_PAGES:
        page = list_page(connection, method, prefix, **parameters, **position)
        entries = _list_entries(page)
        yield entries
        if not page["IsTruncated"]:
            return
        new_keys = {entry["Key"] for entry in entries if entry["Key"].startswith(prefix)} - keys
        keys |= new_keys
        idle_positions = [] if new_keys else [*idle_positions, position]
        markers = ("ContinuationToken", "KeyMarker", "VersionIdMarker")
        position = {name: page[f"Next{name}"] for name in markers if page.get(f"Next{name}")}
        if not position:
            raise ProtocolError(
                f"a page of the listing of {prefix} is truncated, but has no continuation token"
            )
        if position in idle_positions:
            raise ProtocolError(f"the listing of {prefix} never ends: its continuation tokens form a loop")
    raise OSError(f"the listing has {_MAX_EMPTY_PAGES:,} pages in a row without a new object")


def _list_entries(page: dict[str, Any]) -> list[dict[str, Any]]:
    return [*page.get("Contents", ()), *page.get("Versions", ()), *page.get("DeleteMarkers", ())]


def _advise(message: str) -> str:
    advice = next((advice for pattern, advice in _ADVICE.items() if re.search(pattern, message)), "")
    return (
        advice or find_advice(message) or "check that the endpoint's scheme and port are those of the S3 API"
    )
