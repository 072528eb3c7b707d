"""The keys and leases of a run on a user's etcd cluster.

Its keys have a prefix. Leases have no names, so its own get ids from a random range of 2^32.
`require_own_keys` refuses a request that names any other key.
"""

import os
import re
import sys
from contextlib import closing
from http.client import HTTPException
from secrets import randbelow
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.key_value.endpoint import parse_endpoints
from dscheck.recording.systems.key_value.etcd_gateway import (
    GatewayConnection,
    GatewayError,
    decode,
    encode,
    select_prefix,
)
from dscheck.recording.systems.key_value.key_space import KeySpace
from dscheck.recording.systems.key_value.room import Usage
from dscheck.recording.systems.programs import require_supported
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import invalid_url_error

_LEASE_IDS: Final = 1 << 32
"""The size of a run's range of lease ids. Leases have no names, so a prefix cannot separate them."""
_STALE_TOKEN: Final = re.compile("invalid auth token|revision of auth store is old|revision in header is old")
_KEY_REQUESTS: Final = ("kv/range", "kv/put", "kv/deleterange", "kv/txn")
_QUOTA: Final = "etcd_server_quota_backend_bytes"
_SIZE: Final = "etcd_mvcc_db_total_size_in_bytes"
_MEASURING_SECONDS: Final = 5.0


class EtcdKeys(KeySpace):
    def __init__(self, url: str, name: str) -> None:
        defaults = {key: os.environ.get(f"ETCDCTL_{key.upper()}", "") for key in ("cacert", "cert", "key")}
        defaults["user"], _, password = os.environ.get("ETCDCTL_USER", "").partition(":")
        defaults["password"] = os.environ.get("ETCDCTL_PASSWORD") or password
        super().__init__(url, parse_endpoints(url, 2379, defaults), name)
        if self.endpoints[0].database:
            raise invalid_url_error(url, "etcd has no databases, and ?prefix=TEXT sets the start of the keys")
        self.first_lease = (1 + randbelow((1 << 31) - 1)) * _LEASE_IDS
        """The start of the run's range of lease ids, which are positive 64-bit integers."""
        self._token: str | None = None if self.endpoints[0].user else ""
        """The token of the login; None if a login is due, and empty if none is needed.

        All sessions of a process share it, because each login makes the server hash the password.
        """
        self._admin_node = 0
        """The node that checks and removes the keys. It changes after an error."""

    def connect(self, node: int) -> GatewayConnection:
        endpoint = self.endpoints[node]
        return GatewayConnection(endpoint.connect(), endpoint.host, endpoint.port)

    def request(self, connection: GatewayConnection, path: str, body: object) -> dict[str, Any]:
        """Send a request once, after logging in if there is no valid token."""
        token = self.fetch_token(connection)
        try:
            return connection.request(path, body, token)
        except GatewayError as error:
            if not _STALE_TOKEN.search(str(error)):
                raise
            self._token = None
            raise OSError("the token has expired") from None

    def fetch_token(self, connection: GatewayConnection) -> str:
        """Return the shared token, after logging in if there is none."""
        if (token := self._token) is None:
            token = self._token = self._log_in(connection)
        return token

    def _log_in(self, connection: GatewayConnection) -> str:
        login = {"name": self.endpoints[0].user, "password": self.endpoints[0].password}
        try:
            return str(connection.request("/v3/auth/authenticate", login).get("token", ""))
        except (OSError, HTTPException, ValueError) as error:
            if "authentication is not enabled" in str(error):
                return ""
            connection.close()
            raise OSError(f"cannot log in: {error}") from None

    def _request_once(self, path: str, body: object) -> dict[str, Any]:
        """Send a request on a new connection. After an error, the next request goes to another node."""
        try:
            with closing(self.connect(self._admin_node)) as connection:
                return self.request(connection, f"/v3/{path}", body)
        except NoEffect, OSError, HTTPException:
            self._admin_node = (self._admin_node + 1) % len(self.endpoints)
            raise

    def _shares_data(self, node: int) -> bool:
        return self._get_cluster_id(node) == self._get_cluster_id(0)

    def _get_cluster_id(self, node: int) -> object:
        with closing(self.connect(node)) as connection:
            reply = self.request(connection, "/v3/kv/range", {"key": encode(self.prefix)})
        return reply.get("header", {}).get("cluster_id")

    def _inspect(self, node: int) -> None:
        with closing(self.connect(node)) as connection:
            version = connection.request("/version").get("etcdserver")
        if not version:
            raise DscheckError(f"{self.label} is not an etcd server: check the port")
        self.version = f"etcd {version}"
        require_supported(self.version, self.label)

    def _list_leases(self) -> list[int]:
        """Return the run's leases; none if the user may not list them. They then expire by themselves."""
        try:
            leases = self._request_once("lease/leases", {}).get("leases", [])
        except GatewayError as error:
            if "permission denied" not in str(error):
                raise
            return []
        ids = (int(lease["ID"]) for lease in leases)
        return [lease for lease in ids if 0 <= lease - self.first_lease < _LEASE_IDS]

    def _is_empty(self) -> bool:
        reply = self._request_once("kv/range", {**select_prefix(self.prefix), "count_only": True})
        return not int(reply.get("count", 0)) and not self._list_leases()

    def _watch_room(self) -> None:
        self.room.watch(self._measure, _MEASURING_SECONDS)

    def _measure(self) -> Usage:
        """Return the usage of the fullest node that responds: the alarm of one stops the whole cluster."""
        free, problem = [], "/metrics does not report the quota"
        for node in range(len(self.endpoints)):
            try:
                with closing(self.connect(node)) as connection:
                    metrics = connection.read_metrics()
            except (NoEffect, OSError, HTTPException) as error:
                problem = f"GET /metrics: {error}"
                continue
            if _QUOTA in metrics and _SIZE in metrics:
                quota = float(metrics[_QUOTA])  # it is negative if there is none
                free.append(int(quota - float(metrics[_SIZE])) if quota > 0 else sys.maxsize)
        if not free:
            raise NoEffect(problem)
        return Usage(min(free), "at its quota the cluster becomes read-only")

    def _probe_removal(self) -> None:
        self._request_once("kv/deleterange", select_prefix(self.prefix))

    def _remove(self) -> None:
        self._request_once("kv/deleterange", select_prefix(self.prefix))
        with closing(self.connect(self._admin_node)) as connection:
            for lease in self._list_leases():
                try:
                    self.request(connection, "/v3/lease/revoke", {"ID": str(lease)})
                except GatewayError as error:
                    if "lease not found" not in str(error):  # otherwise it has just expired
                        raise

    def _advise(self, message: str) -> str:
        if "user name is empty" in message or "authentication failed" in message:
            return "give the user in the URL, and the password there or in ETCDCTL_PASSWORD"
        if "permission denied" in message:
            return f"a run must read and write the keys {self.prefix}*; ?prefix=TEXT sets their start"
        if "CommonName" in message:
            return "use a password, and a client certificate without a common name"
        if "returned 404" in message:
            return "check that this is etcd's client port, and that `enable-grpc-gateway` is on"
        return ""

    def require_own_keys(self, path: str, body: object) -> None:
        """Raise DscheckError unless a workload's request names only keys of the run."""
        if path not in _KEY_REQUESTS or not self._has_only_own_keys(body):
            raise self.refuse(path)

    def _has_only_own_keys(self, part: object) -> bool:
        """Return whether all keys in a part of a request, at any depth, are within the run's prefix."""
        if isinstance(part, list | tuple):
            return all(map(self._has_only_own_keys, part))
        if not isinstance(part, dict):
            return True
        try:
            for name in part.keys() & {"key", "range_end", "rangeEnd"}:
                # Two ends of a range are safe although they lack the prefix. An empty one means that the
                # request is for a single key. And since the end is exclusive, it may be the first key after
                # all those with the prefix, such as `run;` for `run:`.
                is_end = name != "key" and part[name] in (encode(""), select_prefix(self.prefix)["range_end"])
                if not is_end and not decode(part[name]).startswith(self.prefix):
                    return False
        except TypeError, ValueError:  # not base64
            return False
        return all(map(self._has_only_own_keys, part.values()))
