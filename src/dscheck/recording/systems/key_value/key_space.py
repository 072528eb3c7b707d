"""The key prefix of a run on a user's key-value server, from its reservation to the removal of its keys.

A run must not touch the user's data, so all its keys start with a prefix such as `dscheck_1a2b3c4d:`. Before
the run, `reserve` checks that no key has that prefix, and that the user may delete such keys. After the run,
`release` deletes them. The subclasses for Redis and etcd send the requests.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPException
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.processes import wait_until
from dscheck.recording.systems.connecting import find_advice, foreign_node_error, strip_noise
from dscheck.recording.systems.databases.schema import SchemaLeftError
from dscheck.recording.systems.key_value.endpoint import Endpoint
from dscheck.recording.systems.key_value.room import Room
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import list_addresses

_REMOVAL_TIMEOUT_SECONDS: Final = 15.0
"""A failed removal is retried for this long."""
_ERRORS: Final = (NoEffect, OSError, HTTPException, ValueError)


class KeySpace(ABC):
    """The keys that start with `prefix`. They are removed only if there were none before the run.

    `endpoints` has the address of each server in `url`, and a *node* is an index into it. `name` is the run's
    own part of the prefix, such as `dscheck_1a2b3c4d`. It follows any prefix that the user has configured.
    """

    def __init__(self, url: str, endpoints: list[Endpoint], name: str) -> None:
        self._url, self.endpoints = url, endpoints
        self.label = redact(url, [url])
        """The URL without its password, for messages."""
        self.prefix = f"{endpoints[0].prefix}{name}:"
        self.version = ""
        """The product name and version, once the prefix is reserved."""
        self.room = Room(self.label)
        self._is_owned = False
        """Whether `reserve` found the prefix unused, so that `release` may delete all keys that have it."""

    @abstractmethod
    def _inspect(self, node: int) -> None:
        """Set `version`. Raises DscheckError if a run cannot work on this node."""

    @abstractmethod
    def _shares_data(self, node: int) -> bool:
        """Return whether a node is in the cluster that has the run's keys. It may write one of them."""

    @abstractmethod
    def _is_empty(self) -> bool:
        """Return whether the server has nothing that `_remove` would remove."""

    @abstractmethod
    def _watch_room(self) -> None:
        """Call `room.watch`."""

    @abstractmethod
    def _probe_removal(self) -> None:
        """Delete a key that does not exist, to find a missing permission before anything is written."""

    @abstractmethod
    def _remove(self) -> None:
        """Remove everything that the run created."""

    @abstractmethod
    def _advise(self, message: str) -> str:
        """Return the fix for an error message of the server; empty if there is none."""

    def reserve(self) -> None:
        """Check the server, the login, the permissions and the room. Raises DscheckError."""
        nodes = range(len(self.endpoints))
        for node in nodes:
            with self._explain_errors(node):
                self._inspect(node)
        with self._explain_errors():
            if not self._is_empty():
                raise DscheckError(f"{self.label}: the key prefix {self.prefix} is in use; run again")
            self._probe_removal()
            if not self.endpoints[0].may_fill:
                self._watch_room()
        # `_shares_data` may write a key, which `release` must remove even if that check fails.
        self._is_owned = True
        if len(nodes) > 1:  # unrelated servers would look like a cluster that loses writes
            for node in nodes:
                with self._explain_errors(node):
                    if not self._shares_data(node):
                        raise foreign_node_error(self._url, node)

    def release(self) -> None:
        """Remove the run's keys. Raises SchemaLeftError on failure."""
        errors: list[Exception] = []

        def try_remove() -> bool:
            try:
                self._remove()
            except _ERRORS as error:
                errors.append(error)
                return False
            return True

        if self._is_owned and not wait_until(try_remove, _REMOVAL_TIMEOUT_SECONDS, pause=0.5):
            raise SchemaLeftError(
                f"{self.label}: the keys that start with {self.prefix} are left behind; "
                f"delete them by hand ({self._summarize(errors[-1])})"
            )
        self._is_owned = False

    def refuse(self, request: str) -> DscheckError:
        """Return the error for a workload's request that could affect more than the run's keys."""
        return DscheckError(
            f"`{request}` is refused on your own server: a request must name its keys, and each must start "
            "with `client.session.key_prefix`"
        )

    @contextmanager
    def _explain_errors(self, node: int | None = None) -> Iterator[None]:
        """Turn an error of the server or the connection into a DscheckError with advice."""
        try:
            yield
        except _ERRORS as error:
            message = self._summarize(error)
            advice = self._advise(message) or find_advice(message)
            # The error is no known rejection, so the cause may be the way of connecting, such as TLS.
            if not advice and not isinstance(error, NoEffect):
                advice = self.endpoints[0].transport_advice
            if node is not None and len(self.endpoints) > 1:
                message = f"node {list_addresses(self._url)[node]}: {message}"
            if advice:
                message += f"; {advice}"
            # the original error may quote the password, so it is not chained
            raise DscheckError(f"{self.label}: {message}") from None

    def _summarize(self, error: Exception) -> str:
        """Return the first line of an error, without the password and with control characters escaped."""
        line = strip_noise(redact(str(error), [self._url])).strip().partition("\n")[0].rstrip(".")
        return (line if line.isprintable() else ascii(line)) or type(error).__name__
