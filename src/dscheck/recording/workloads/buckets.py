"""Workloads for an S3 bucket: conditional writes, reads after writes, and listings.

S3 gives each version of an object an ETag. A put with If-None-Match must succeed only if the key is absent,
and one with If-Match only if the key still has the given ETag.

Each client begins with the opening, a fixed sequence of requests on a key of its own. So even the shortest
run tests every request, and a server that ignores a condition is caught without any concurrency.

The rest of a run has rounds, each in a new folder, which keeps listings short. The number of steps that all
clients have completed decides the round and its phase, so that all are in the same one:

    steps 0 to 31   the clients race to create the keys 0/0, 0/1, ...
    steps 32 to 63  they race to replace 0/0
    steps 64 to 95  they write and read keys of the folder 0/ at random
    from step 96    the same in the folder 1/
"""

from collections.abc import Callable
from typing import Any, ClassVar, Final, cast

from dscheck.recording.systems.s3.bucket import S3Session
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload, summarize_error

_PHASE_STEPS: Final = 32
_CREATE_PHASE, _REPLACE_PHASE = 0, 1
_ROUND_STEPS: Final = 3 * _PHASE_STEPS
_STEPS_PER_CREATED_KEY: Final = 4
"""So many consecutive steps try to create the same key, so that they race."""
_RACING_SHARE: Final = 0.8
"""The share of steps that join the race of their phase. The others are random."""
_PAGE_SIZE: Final = 1000
_UNKNOWN_ETAG: Final = "0" * 32
"""An ETag that matches no object, for a client that has read none."""
_OPENING_FOLDER: Final = "opening"
_PAGED_LISTING: Final = "listing of several pages"
"""A kind of operation that must succeed at least once, or the run is undecided."""
_Request = Callable[[Client, str], object]


def _get_session(client: Client) -> S3Session:
    return cast("S3Session", client.session)


def _get(client: Client, key: str) -> None:
    """Read an object, and remember its ETag for `_replace`."""
    with client.call("get", key=key) as call:
        call.result = _get_session(client).get(key)
    if "version" in call.result:
        client.memory["etag", key] = call.result["version"]


def _head(client: Client, key: str) -> None:
    """Read an object's metadata. It is recorded as a `get` whose result has no value."""
    with client.call("get", key=key) as call:
        call.result = _get_session(client).head(key)


def _put(client: Client, key: str, kind: str = "put without a condition", **condition: Any) -> None:
    """Write a unique body. Each `kind` must succeed at least once, or the run is undecided."""
    argument = {"value": f"v{client.next()}", **condition}
    try:
        with client.call("put", argument, key=key) as call:
            call.result = _get_session(client).put(key, **argument)
    except (NoEffect, OSError) as error:
        client.progress.attempts.record_failure([kind], summarize_error(error))
        raise
    if call.result["succeeded"]:
        client.progress.attempts.record_success([kind])


def _create(client: Client, key: str) -> None:
    _put(client, key, "put with If-None-Match", if_absent=True)


def _replace(client: Client, key: str) -> None:
    """Write if the key has the ETag that this client last read, however long ago."""
    _put(client, key, "put with If-Match", if_version=client.memory.get(("etag", key), _UNKNOWN_ETAG))


def _delete(client: Client, key: str) -> None:
    with client.call("delete", key=key):
        _get_session(client).delete(key)


def _list(client: Client, prefix: str, page_size: int = _PAGE_SIZE) -> list[str]:
    """List the keys with a prefix, and return them.

    All pages are recorded as one call, because a store may serve later pages from the state of the first.
    `"atomic": False` allows each key to be read at a different moment of that call. `"more": False` says that
    the listing is complete.
    """
    with client.call("range", {"prefix": prefix, "atomic": False}) as call:
        entries = _get_session(client).list_all(prefix, page_size)
        call.result = {"entries": entries, "more": False}
    if len(entries) > page_size:
        client.progress.attempts.record_success([_PAGED_LISTING])
    return [entry["key"] for entry in entries]


def _list_folder(client: Client, key: str) -> None:
    """List the folder that contains a key, sometimes in small pages."""
    folder = key.partition("/")[0]
    # The opening's folder has keys for every client, which would make too many small pages.
    is_paged = folder != _OPENING_FOLDER and client.random.random() < 0.25
    _list(client, f"{folder}/", client.random.randint(1, 4) if is_paged else _PAGE_SIZE)


def _list_in_pages(client: Client, key: str) -> None:
    """Write three keys, and list them with one on each page. Some such listing must succeed in a run."""
    try:
        for suffix in "abc":
            _put(client, f"{key}.{suffix}")
        _list(client, f"{key}.", page_size=1)
    except (NoEffect, OSError) as error:
        client.progress.attempts.record_failure([_PAGED_LISTING], summarize_error(error))
        raise


_READS: Final = (_get, _head, _list_folder)
_OPENING: Final[tuple[_Request, ...]] = (
    _create,
    _create,  # must be refused
    _put,
    _get,
    _replace,
    _replace,  # must be refused: the ETag is stale
    *_READS,
    _delete,
    _replace,  # must be refused: the key is absent
    *_READS,
    _list_in_pages,
)


class ConditionalWrites(Workload):
    """Puts with If-None-Match, with If-Match and without a condition, deletes, reads and listings."""

    needs = "S3"
    header: ClassVar = {"datatype": "versioned-kv", "hints": {"versions": "tags"}}
    """Its versions are arbitrary tags, and not counters."""
    _writes: ClassVar[tuple[_Request, ...]] = (_put, _delete, _create, _replace)
    """The writes that the workload uses. Subclasses leave out those that a server may not implement."""

    def act(self, client: Client) -> None:
        self._run_opening(client)
        folder, step = divmod(client.progress.done, _ROUND_STEPS)
        phase, is_racing = step // _PHASE_STEPS, client.random.random() < _RACING_SHARE
        if is_racing and phase == _CREATE_PHASE and _create in self._writes:
            _create(client, f"{folder}/{step // _STEPS_PER_CREATED_KEY % self.keys}")
        elif is_racing and phase == _REPLACE_PHASE and _replace in self._writes:
            _get(client, f"{folder}/0")
            self._write(client, _replace, f"{folder}/0")
        else:
            [number] = client.random.choices(range(self.keys), self._weights)
            if client.random.random() < 0.7:
                self._write(client, client.random.choice(self._writes), f"{folder}/{number}")
            client.random.choice(_READS)(client, f"{folder}/{number}")

    def _run_opening(self, client: Client) -> None:
        """Send what is left of the opening sequence, without the writes that this workload does not use.

        The iterator is kept in `memory`. So after an error, the next step goes on with the following request.
        """
        if "opening" not in client.memory:
            client.memory["opening"] = f"{_OPENING_FOLDER}/{client.next()}", iter(_OPENING)
        key, requests = client.memory["opening"]
        for request in requests:
            if request in (*_READS, _list_in_pages, *self._writes):
                request(client, key)

    def _write(self, client: Client, write: _Request, key: str) -> None:
        """Send a write. If it needs an ETag that the client has not read, send a plain put instead."""
        if write is _replace and ("etag", key) not in client.memory:
            write = _put
        write(client, key)

    def finish(self, client: Client) -> None:
        """List every folder, and read its objects.

        After an error, this is called again. `memory` therefore has the folders that remain, and the keys
        that remain in the current folder. Each is removed only once it has been read.
        """
        memory = client.memory
        rounds = range(client.progress.done // _ROUND_STEPS + 1)
        for folder in memory.setdefault("folders", [_OPENING_FOLDER, *rounds]):
            if "keys" not in memory:
                memory["keys"] = _list(client, f"{folder}/")
            for key in memory["keys"]:
                _get(client, key)
                memory["keys"] = memory["keys"][1:]
            del memory["keys"]
            memory["folders"] = memory["folders"][1:]


class IfNoneMatch(ConditionalWrites):
    """`ConditionalWrites` without If-Match."""

    _writes = (_put, _delete, _create)


class IfMatch(ConditionalWrites):
    """`ConditionalWrites` without If-None-Match and deletes, so If-Match is sent only for keys that exist."""

    _writes = (_put, _replace)


class ReadAfterWrite(ConditionalWrites):
    """`ConditionalWrites` without any condition."""

    _writes = (_put, _delete)
