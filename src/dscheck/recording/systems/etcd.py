"""etcd: several nodes that agree, by Raft, on what is under each key."""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from math import ceil
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, free_port, program
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.system import NoEffect, Session, System, connected

_SET: Final = "element "
"""What the keys of the set's elements begin with."""
_INVALID: Final = re.compile(rb'"code": ?(3|12)\b|^Not Found|"message": ?"Not Found"')
"""In an error reply: gRPC's INVALID_ARGUMENT or UNIMPLEMENTED, or an unknown path."""
_MISSING: Final = {"target": "VERSION"}
"""True of a key that is not there: its version is 0."""


class Etcd(System):
    """Reads are linearizable, or serializable: then a node tells what it has, however old that is."""

    name = "etcd"
    levels: ClassVar = dict.fromkeys(("linearizable", "serializable"), "")
    offers = ("registers", "set", "leases")
    sizes = range(1, 10)
    election = 3.0
    advertises = True

    def start(self) -> None:
        hosts = self.network.hosts
        etcd = program("etcd", package="etcd-server")
        self.ports = [free_port() for _ in hosts]
        own = [free_port() for _ in hosts]
        peers = [f"http://{address}" for address in self.network.reached_at(own)]
        names = [f"node-{number}" for number in range(1, len(hosts) + 1)]
        for name, host, port, listens, peer in zip(names, hosts, self.ports, own, peers, strict=True):
            options: dict[str, object] = {
                "name": name,
                "data-dir": self.folder / name,
                "listen-client-urls": f"http://{host.address}:{port}",
                "advertise-client-urls": f"http://{host.address}:{port}",
                "listen-peer-urls": f"http://{host.address}:{listens}",
                "initial-advertise-peer-urls": peer,
                "initial-cluster": ",".join(map("{}={}".format, names, peers)),
                "heartbeat-interval": 50,
                "election-timeout": 500,
                "logger": "zap",
                "log-outputs": "stderr",
            }
            command = [str(etcd), *(f"--{option}={value}" for option, value in options.items())]
            self.servers.append(Server(command, self.folder / f"{name}.log", host=host))
        self.launch()

    def session(self, client: int = 0) -> EtcdSession:
        node = client % len(self.ports)
        return EtcdSession(self.network.hosts[node], self.ports[node], self.level == "serializable")

    def _status(self, node: int) -> dict[str, Any]:
        """What a node says of itself; nothing if it says nothing."""
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            return session.run("maintenance/status")
        return {}

    def version(self) -> str:
        return f"etcd {self._status(0)['version']}"

    def answers(self, node: int = 0) -> bool:
        return bool(self._status(node))

    def leader(self) -> int | None:
        told = [self._status(node) for node in range(len(self.ports))]
        if not all(told) or len({one.get("leader") for one in told}) > 1:
            return None
        members = [one["header"]["member_id"] for one in told]
        return members.index(told[0]["leader"]) if "leader" in told[0] else None


class EtcdSession(Session):
    """To one node.  `run` asks its JSON gateway: `run("kv/range", {"key": "YQ=="})`."""

    errors = (OSError, HTTPException, ValueError)

    def __init__(self, host: Host, port: int, is_serializable: bool) -> None:
        self._host, self._port, self._is_serializable = host, port, is_serializable
        self._connection: HTTPConnection | None = None

    @property
    def is_open(self) -> bool:
        return self._connection is not None

    def run(self, statement: str, *values: Any) -> dict[str, Any]:
        connection = self._connection or self._connect()
        connection.request("POST", f"/v3/{statement}", json.dumps(values[0] if values else {}))
        answer = connection.getresponse()
        told = answer.read()
        if answer.status != 200:
            error = OSError(f"etcd answers {answer.status} {told.decode(errors='replace').strip()}")
            raise mark_invalid(error, statement, *values) if _INVALID.search(told) else error
        found: dict[str, Any] = json.loads(told)
        return found

    def _connect(self) -> HTTPConnection:
        """Raises NoEffect where nobody is there: nothing has been asked for yet."""
        connection = HTTPConnection(self._host.address, self._port)
        connection.auto_open = 0  # whoever hangs up is not asked the same again
        connection.sock = connected(self._host, self._host.address, self._port)
        self._connection = connection
        return connection

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
        self._connection = None

    def read(self, key: int) -> int | None:
        found = self._range(str(key))
        return int(_text(found[0]["value"])) if found else None

    def write(self, key: int, value: int) -> None:
        self.run("kv/put", _pair(key, value))

    def cas(self, key: int, old: int | None, new: int) -> bool:
        is_old = {"target": "VALUE", "value": _bytes(old)} if old is not None else _MISSING
        return self._put_if(is_old, _pair(key, new))

    def _put_if(self, is_so: dict[str, str], put: dict[str, str]) -> bool:
        """Whether something is true of a key, which then gets a value."""
        asked = {"compare": [{"key": put["key"], **is_so}], "success": [{"request_put": put}]}
        return bool(self.run("kv/txn", asked).get("succeeded"))

    def lend(self, key: int, name: int, seconds: float) -> bool:
        """A key that lives as long as a lease does."""
        self.run("lease/grant", {"ID": name, "TTL": ceil(seconds)})
        return self._put_if(_MISSING, {**_pair(f"lock {key}", name), "lease": str(name)})

    def give_back(self, key: int, name: int) -> None:
        self.run("lease/revoke", {"ID": name})

    def add(self, element: int) -> None:
        self.run("kv/put", _pair(f"{_SET}{element}", ""))

    def elements(self) -> list[int]:
        found = self._range(_SET, range_end=_bytes(_SET[:-1] + "!"))  # the next after a space
        return [int(_text(one["key"]).removeprefix(_SET)) for one in found]

    def _range(self, key: str, **more: str) -> list[dict[str, str]]:
        """What is there, as the kind of reads has it."""
        told = self.run("kv/range", {"key": _bytes(key), "serializable": self._is_serializable, **more})
        found: list[dict[str, str]] = told.get("kvs", [])
        return found


def _pair(key: object, value: object) -> dict[str, str]:
    return {"key": _bytes(key), "value": _bytes(value)}


def _bytes(value: object) -> str:
    """As JSON has the bytes of a protocol buffer."""
    return b64encode(str(value).encode()).decode()


def _text(value: str) -> str:
    return b64decode(value).decode()
