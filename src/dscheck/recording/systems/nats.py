"""NATS: a stream, replicated by Raft (JetStream), of which each key has the last message."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from contextlib import closing, suppress
from secrets import token_hex
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, free_port, program
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.system import NoEffect, System, connected

_STREAM: Final = "dscheck"
_WORKERS: Final = "workers"
"""Who shares the jobs of the queue."""
_PATIENCE: Final = 2_000_000_000
"""Nanoseconds after which somebody else gets a job that was not acknowledged."""
_BATCH: Final = 20
"""Records that are read of the log at once."""
_INVALID: Final = re.compile(
    "Unknown Protocol Operation|Invalid (Publish )?Subject|Maximum (Payload|Control)"
)
"""Error replies to a malformed message."""
_NOT_FOUND: Final = 10037
_WRONG_SEQUENCE: Final = 10071


class Nats(System):
    """Reads are answered by the leader of the stream, or by any node with a copy of it."""

    name = "nats"
    levels: ClassVar = dict.fromkeys(("leader", "direct"), "")
    offers = ("registers", "set", "queue", "log")
    sizes = range(1, 10)
    election = 5.0
    advertises = True

    def start(self) -> None:
        hosts = self.network.hosts
        nats = program("nats-server", "usr/sbin", package="nats-server")
        self.ports = [free_port() for _ in hosts]
        own = [free_port() for _ in hosts]
        peers = self.network.reached_at(own)
        routes = ",".join(f"nats://{peer}" for peer in peers)
        for node, host in enumerate(hosts):
            name = f"node-{node + 1}"
            options = {"name": name, "addr": host.address, "port": self.ports[node]}
            options |= {"store_dir": self.folder / name}
            if len(hosts) > 1:
                options |= {"cluster_name": "nodes", "cluster": f"nats://{host.address}:{own[node]}"}
                options |= {"cluster_advertise": peers[node], "routes": routes}
            command = [str(nats), "--jetstream", *(f"--{key}={value}" for key, value in options.items())]
            self.servers.append(Server(command, self.folder / f"{name}.log", host=host))
        self.restart(range(len(hosts)))
        self.servers[0].wait_until(self._has_stream)
        self.servers[0].wait_until(lambda: self.leader() is not None)

    def _has_stream(self) -> bool:
        """Make it, as soon as the nodes have found each other."""
        subjects = ["value.*", "element.*", "job.*", "record.*"]
        wanted = {"name": _STREAM, "subjects": subjects, "max_msgs_per_subject": 1}
        wanted |= {"num_replicas": len(self.ports), "storage": "file", "allow_direct": True}
        return "config" in self._asked(0, "CREATE", wanted)

    def _asked(self, node: int, what: str, options: object = None) -> dict[str, Any]:
        """What is said at a node of the stream; nothing if it says nothing."""
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            found: dict[str, Any] = session.run(f"$JS.API.STREAM.{what}.{_STREAM}", options)
            return found
        return {}

    def session(self, client: int = 0) -> NatsSession:
        node = client % len(self.ports)
        return NatsSession(self.network.hosts[node], self.ports[node], self.level == "direct")

    def version(self) -> str:
        with closing(self.session()) as session:
            return f"NATS {session.connect()['version']}"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            return bool(session.connect())
        return False

    def leader(self) -> int | None:
        if len(self.ports) == 1:
            return super().leader()
        known = [self._asked(node, "INFO").get("cluster", {}) for node, _ in enumerate(self.ports)]
        leaders = {cluster.get("leader", "") for cluster in known}
        followers = [one for cluster in known for one in cluster.get("replicas", ())]
        if len(leaders) > 1 or leaders == {""} or not all(one["current"] for one in followers):
            return None
        return int(leaders.pop().removeprefix("node-")) - 1


class NatsSession(Consumer):
    """To one node: `run("value.3", 17)` sends a message, and gives the answer."""

    errors = (OSError, ValueError)

    def __init__(self, host: Host, port: int, is_direct: bool) -> None:
        self._host, self._port, self._is_direct = host, port, is_direct
        self._socket: Any = None
        self._asked = 0

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def connect(self) -> dict[str, Any]:
        """What the node says of itself."""
        self._socket = connected(self._host, self._host.address, self._port)
        self._reader = self._socket.makefile("rb")
        self._inbox = f"_INBOX.{token_hex(8)}"
        about: dict[str, Any] = json.loads(self._whole(self._reader.readline()).removeprefix(b"INFO "))
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True})
        self._socket.sendall(f"CONNECT {options}\r\n".encode())
        return about

    def close(self) -> None:
        if self._socket is not None:
            self._reader.close()
            self._socket.close()
        self._socket = None

    def run(self, statement: str, *values: Any) -> Any:
        """What is answered to a message to some subject; it has a value, and perhaps headers."""
        if self._socket is None:
            self.connect()
        value, *headers = values or [None]
        head = "".join(f"{line}\r\n" for line in ("NATS/1.0", *headers, "")).encode()
        body = b"" if value is None else json.dumps(value).encode()
        self._asked += 1  # of several who answer, as leaders old and new, only the first is heard
        inbox = f"{self._inbox}.{self._asked}"
        wait = f"SUB {inbox} {self._asked}\r\nUNSUB {self._asked} 1\r\n"
        sizes = f"{len(head)} {len(head) + len(body)}"
        self._socket.sendall(f"{wait}HPUB {statement} {inbox} {sizes}\r\n".encode() + head + body + b"\r\n")
        try:
            return self._answer()
        except OSError as error:
            if _INVALID.search(str(error)):
                mark_invalid(error, statement, *values)
            raise

    def _answer(self) -> Any:
        while True:
            words = self._whole(self._reader.readline()).split()
            match words[0]:
                case b"PING":
                    self._socket.sendall(b"PONG\r\n")
                case b"-ERR":
                    raise OSError(b" ".join(words).decode())
                case b"MSG" | b"HMSG":
                    break
        told = self._whole(self._reader.read(int(words[-1]) + 2))
        head = int(words[-2]) if words[0] == b"HMSG" else 0
        self._headers = dict(re.findall("(?m)^([^:\n]+): (.+)\r", told[:head].decode()))
        self._reply_to = words[3].decode()
        if told.startswith(b"NATS/1.0 503"):
            self.close()
            raise NoEffect("nobody leads the stream")
        return None if told.startswith(b"NATS/1.0 404") else json.loads(told[head:] or b"null")

    def _whole(self, told: bytes) -> bytes:
        """Without its end, which is missing where somebody hung up."""
        if not told.endswith(b"\r\n"):
            raise ConnectionError("the node hung up")
        return told[:-2]

    def _message(self, is_direct: bool, **asked: object) -> tuple[int | None, int]:
        """A message, and its place in the stream, as the leader has it, or any node."""
        if is_direct:
            value = self.run(f"$JS.API.DIRECT.GET.{_STREAM}", asked)
            return value, int(self._headers.get("Nats-Sequence", 0))
        told = self.run(f"$JS.API.STREAM.MSG.GET.{_STREAM}", asked)
        match told:
            case {"message": {"data": data, "seq": place}}:
                return json.loads(b64decode(data)), place
            case {"error": {"err_code": code}} if code == _NOT_FOUND:
                return None, 0
        raise ValueError(f"NATS answers {told}")

    def read(self, key: int) -> int | None:
        return self._message(self._is_direct, last_by_subj=f"value.{key}")[0]

    def _put(self, subject: str, value: int, *headers: str) -> int:
        """Send a message that is kept; its place in the stream."""
        match self.run(subject, value, *headers):
            case {"error": {"err_code": code}} if code == _WRONG_SEQUENCE:
                raise NoEffect("somebody else was faster")
            case {"error": _} as told:  # it has a place, too, which says nothing
                raise ValueError(f"NATS answers {told}")
            case {"seq": int(place)}:
                return place
        raise ValueError("NATS does not say where it keeps a message")

    def write(self, key: int, value: int) -> None:
        self._put(f"value.{key}", value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        found, place = self._message(False, last_by_subj=f"value.{key}")
        if found != old:
            raise NoEffect("another value is there, or was")  # the leader may be an old one
        self._put(f"value.{key}", new, f"Nats-Expected-Last-Subject-Sequence: {place}")
        return True

    def add(self, element: int) -> None:
        self._put(f"element.{element}", element)

    def elements(self) -> list[int]:
        """Read all pages.  The set only grows, so pages with the same total are one snapshot."""
        subjects, total = self._page(0)
        while len(subjects) < total:
            more, now = self._page(len(subjects))
            if now != total:
                raise NoEffect("the set changed between two pages of the reply")
            if not more - subjects:
                raise ValueError(f"NATS lists only {len(subjects):,} of {total:,} elements")
            subjects |= more
        return [int(subject.removeprefix("element.")) for subject in sorted(subjects)]

    def _page(self, offset: int) -> tuple[set[str], int]:
        """Return one page of the elements' subjects, and their total number."""
        reply = self.run(f"$JS.API.STREAM.INFO.{_STREAM}", {"subjects_filter": "element.*", "offset": offset})
        if "error" in reply:
            raise ValueError(f"NATS answers {reply['error']}")
        return set(reply["state"].get("subjects", ())), reply.get("total", 0)

    def prepare(self) -> None:
        """Let workers share the queue."""
        wanted = {"durable_name": _WORKERS, "filter_subject": "job.*", "ack_policy": "explicit"}
        options = {"stream_name": _STREAM, "config": {**wanted, "ack_wait": _PATIENCE}}
        told = self.run(f"$JS.API.CONSUMER.DURABLE.CREATE.{_STREAM}.{_WORKERS}", options)
        if "config" not in told:
            raise ValueError(f"NATS answers {told}")

    def enqueue(self, job: int) -> None:
        self._put(f"job.{job}", job)

    def receive(self) -> tuple[int, str] | None:
        asked = {"batch": 1, "no_wait": True}
        job = self.run(f"$JS.API.CONSUMER.MSG.NEXT.{_STREAM}.{_WORKERS}", asked)
        if job is not None:
            return job, self._reply_to
        told = self.run(f"$JS.API.CONSUMER.INFO.{_STREAM}.{_WORKERS}")
        # who gives jobs out may not know of the newest yet
        _, newest = self._message(False, last_by_subj="job.*")
        if told["num_ack_pending"] or newest > told["delivered"]["stream_seq"]:
            raise NoEffect("others are taking what is there")
        return None

    def acknowledge(self, delivery: str) -> None:
        self.run(delivery)

    def send(self, value: int) -> int:
        return self._put(f"record.{value}", value)

    def poll(self, after: int) -> list[tuple[int, int]]:
        found = list[tuple[int, int]]()
        while len(found) < _BATCH:
            value, after = self._message(self._is_direct, seq=after + 1, next_by_subj="record.*")
            if value is None:
                break
            found.append((after, value))
        return found
