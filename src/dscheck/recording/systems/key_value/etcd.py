"""etcd: a key-value store replicated with Raft.

Clients use its JSON gateway over HTTP, where keys and values are in base64. The data is stored as:

    etcd key   meaning
    3          the register 3; `cas` is a transaction that compares its value
    element 5  the element 5 of the set
    lock 3     the workload's lock 3 is held; the key is attached to an etcd lease, and is deleted with it
"""

import re
from contextlib import closing, suppress
from http.client import HTTPException
from math import ceil
from typing import Any, ClassVar, Final

from dscheck.recording.processes import Server, find_free_port
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.key_value.etcd_gateway import (
    GatewayConnection,
    GatewayError,
    GatewayStream,
    check_page,
    decode,
    encode,
    select_prefix,
)
from dscheck.recording.systems.key_value.etcd_keys import EtcdKeys
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules
from dscheck.recording.systems.system import NoEffect, Session, System, open_connection

_ELEMENT_PREFIX: Final = "element "
"""The key prefix of the set's elements."""
_INVALID: Final = re.compile(r'"code": ?(3|7|12)\b|^etcd returned \d+ Not Found|"message": ?"Not Found"')
"""In an error reply: gRPC's INVALID_ARGUMENT, PERMISSION_DENIED or UNIMPLEMENTED, or an unknown path."""
_IS_ABSENT: Final = {"target": "VERSION"}
"""A comparison that holds if the key does not exist, that is, if its version is 0."""


class Etcd(System):
    """Reads are `linearizable`, or `serializable`: served from a node's local state, which may be stale."""

    name = "etcd"
    levels: ClassVar = dict.fromkeys(("linearizable", "serializable"), "")
    """The read modes. The texts are empty, because each read selects the mode itself."""
    offers = ("registers", "set", "leases", "revisions")
    sizes = range(1, 10)
    election_seconds = 3.0
    advertises = True
    server_program = Program("etcd", "etcd-server", "etcd")
    _setting_rules = SettingRules(
        reserved="^(name|version|log_outputs?|force_new_cluster|initial_cluster(_state)?|enable_grpc_gateway)$"
        "|discovery|proxy|tracing|cert",
        has_flags=True,
    )
    key_space: EtcdKeys | None = None
    """The keys and leases of this run, on a user's server."""

    def start(self) -> None:
        if self.url:
            self.key_space = EtcdKeys(self.url, self.schema_name)
            self.ports = [endpoint.port for endpoint in self.key_space.endpoints]
            self.key_space.reserve()
            return
        hosts = self.network.hosts
        etcd = self.find_server()
        self.ports = [find_free_port() for _ in hosts]
        peer_ports = [find_free_port() for _ in hosts]
        peers = [f"http://{address}" for address in self.network.reached_at(peer_ports)]
        names = [f"node-{number}" for number in range(1, len(hosts) + 1)]
        for name, host, port, peer_port, peer in zip(
            names, hosts, self.ports, peer_ports, peers, strict=True
        ):
            options: dict[str, object] = {
                "name": name,
                "data-dir": self.folder / name,
                "listen-client-urls": f"http://{host.address}:{port}",
                "advertise-client-urls": f"http://{host.address}:{port}",
                "listen-peer-urls": f"http://{host.address}:{peer_port}",
                "initial-advertise-peer-urls": peer,
                "initial-cluster": ",".join(map("{}={}".format, names, peers)),
                "heartbeat-interval": 50,
                "election-timeout": 500,
                "logger": "zap",
                "log-outputs": "stderr",
                **self.server_settings,
            }
            command = [str(etcd), *(f"--{option}={value}" for option, value in options.items())]
            self.servers.append(Server(command, self.folder / f"{name}.log", host=host))
        self.launch()
        self.server_settings.confirm(*self.server_settings)  # etcd refuses unknown flags and invalid values

    def stop(self) -> None:
        if self.key_space:
            self.key_space.release()
        super().stop()

    def session(self, client: int = 0) -> EtcdSession:
        return EtcdSession(self, client % len(self.ports), client)

    def connect(self, node: int) -> GatewayConnection:
        """Connect to a node. Raises NoEffect on failure, because no request has been sent yet."""
        if self.key_space:
            return self.key_space.connect(node)
        host, port = self.network.hosts[node], self.ports[node]
        return GatewayConnection(open_connection(host, host.address, port), host.address, port)

    def _get_status(self, node: int) -> dict[str, Any]:
        """Return a node's status, or an empty dictionary if it does not respond."""
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            return session.request("maintenance/status", {})
        return {}

    def version(self) -> str:
        return self.key_space.version if self.key_space else f"etcd {self._get_status(0)['version']}"

    def answers(self, node: int = 0) -> bool:
        if self.key_space:  # the user may lack the permission for the status
            with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
                return bool(session.run("kv/range", {"key": encode(session.key_prefix)}))
            return False
        return bool(self._get_status(node))

    def leader(self) -> int | None:
        if self.key_space and len(self.ports) == 1:  # the URL's only node counts as the leader if it responds
            return super().leader()
        statuses = [self._get_status(node) for node in range(len(self.ports))]
        if not all(statuses) or len({status.get("leader") for status in statuses}) > 1:
            return None
        members = [status["header"]["member_id"] for status in statuses]
        leader = statuses[0].get("leader")
        return members.index(leader) if leader in members else None  # a URL may leave members out


class EtcdSession(Session):
    """A connection to one node's JSON gateway: `run("kv/range", {"key": "YQ=="})`."""

    errors = (OSError, HTTPException, ValueError)

    def __init__(self, system: Etcd, node: int, client: int = 0) -> None:
        self._system, self._node, self._key_space = system, node, system.key_space
        self._connection: GatewayConnection | None = None
        self.key_prefix = self._key_space.prefix if self._key_space else ""
        self.first_lease = self._key_space.first_lease if self._key_space else 0
        """Added to the ids of the run's leases, so that they differ from the user's own."""
        self.client_number = client
        """The workload of revisions uses it to choose the clients that watch all keys."""
        self.is_serializable = system.level == "serializable"
        self.watch_stream: GatewayStream | None = None

    @property
    def is_open(self) -> bool:
        return self._connection is not None

    def run(self, statement: str, *values: Any) -> dict[str, Any]:
        """Send a request with a path and a JSON body. On a user's server, it may name only the run's keys."""
        body = values[0] if values else {}
        if self._key_space:
            self._key_space.require_own_keys(statement, body)
        return self.request(statement, body)

    def request(self, path: str, body: object) -> dict[str, Any]:
        """Like `run`, but also for requests that name no key of the run."""
        if self._key_space:
            self._key_space.room.spend([body])
        self._connection = self._connection or self._system.connect(self._node)
        try:
            if self._key_space:
                return self._key_space.request(self._connection, f"/v3/{path}", body)
            return self._connection.request(f"/v3/{path}", body)
        except GatewayError as error:
            if _INVALID.search(str(error)):
                mark_invalid(error, path, *filter(None, [body]))
            raise

    def open_watch(self, request: dict[str, Any]) -> GatewayStream:
        """Open `watch_stream`, on a connection of its own. It ends when the session is closed."""
        connection = self._system.connect(self._node)
        try:
            token = self._key_space.fetch_token(connection) if self._key_space else ""
            self.watch_stream = connection.open_stream("/v3/watch", {"create_request": request}, token)
        except BaseException:
            connection.close()
            raise
        return self.watch_stream

    def close(self) -> None:
        if self.watch_stream is not None:
            self.watch_stream.close()
        if self._connection is not None:
            self._connection.close()
        self._connection = self.watch_stream = None

    def read(self, key: int) -> int | None:
        pairs = self._read_range({"key": encode(f"{self.key_prefix}{key}")})
        return int(decode(pairs[0]["value"])) if pairs else None

    def write(self, key: int, value: int) -> None:
        self.run("kv/put", self._encode_pair(key, value))

    def cas(self, key: int, old: int | None, new: int) -> bool:
        condition = {"target": "VALUE", "value": encode(old)} if old is not None else _IS_ABSENT
        return self._put_if(condition, self._encode_pair(key, new))

    def _put_if(self, condition: dict[str, str], put: dict[str, str]) -> bool:
        """Put a key-value pair if `condition` holds for the key, and return whether it did."""
        request = {"compare": [{"key": put["key"], **condition}], "success": [{"request_put": put}]}
        return bool(self.run("kv/txn", request).get("succeeded"))

    def lend(self, key: int, name: int, seconds: float) -> bool:
        """Try to take the lock `key` for `seconds`, and return whether it was free.

        `name` identifies the holder. It is new for each attempt, so it also serves as the etcd lease's id.
        """
        lease = str(self.first_lease + name)
        self.request("lease/grant", {"ID": lease, "TTL": ceil(seconds)})
        return self._put_if(_IS_ABSENT, {**self._encode_pair(f"lock {key}", name), "lease": lease})

    def give_back(self, key: int, name: int) -> None:
        """Release a lock. Revoking the holder's lease deletes the key only if that holder still has it."""
        self.request("lease/revoke", {"ID": str(self.first_lease + name)})

    def add(self, element: int) -> None:
        self.run("kv/put", self._encode_pair(f"{_ELEMENT_PREFIX}{element}", ""))

    def elements(self) -> list[int]:
        prefix = self.key_prefix + _ELEMENT_PREFIX
        pairs = self._read_range(select_prefix(prefix))
        return [int(decode(pair["key"]).removeprefix(prefix)) for pair in pairs]

    def _read_range(self, keys: dict[str, str]) -> list[dict[str, str]]:
        """Return the matching key-value pairs from all pages of one revision, using the run's read mode."""
        request: dict[str, Any] = {**keys, "serializable": self.is_serializable}
        pairs: list[dict[str, str]] = []
        while True:
            reply = self.run("kv/range", request)
            check_page(request, reply)
            pairs += reply.get("kvs", ())
            if not reply.get("more") or "range_end" not in request:
                return pairs
            request["key"] = encode(decode(pairs[-1]["key"]) + "\0")  # the least key after the last one
            # The later pages are read at the revision of the first, so that all form one snapshot.
            request.setdefault("revision", reply["header"]["revision"])

    def _encode_pair(self, key: object, value: object) -> dict[str, str]:
        return {"key": encode(f"{self.key_prefix}{key}"), "value": encode(value)}
