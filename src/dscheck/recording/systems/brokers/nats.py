"""NATS JetStream: one stream, replicated with Raft, which keeps the last message of each subject.

All data is in that stream:

    value.3    the register 3; `cas` publishes on condition that the subject's last message is unchanged
    element.5  the element 5 of the set
    job.5      the job 5, which the workers receive through one shared consumer
    record.5   the log's record with the value 5; its offset is the message's sequence number

The session implements the NATS text protocol itself, so that each request is sent once, on a socket that
faults can affect. Requests to JetStream are messages to the subjects `$JS.API.*`.

nats-py can be kept to one attempt (`allow_reconnect=False`), but takes no socket from `open_connection`,
which a cluster behind proxies needs. Its JetStream calls also read only the first page of subjects, and treat
the statuses 408 and 409 like 404.
"""

import json
import re
from base64 import b64decode
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import NotReadyError, Server, find_free_port
from dscheck.recording.runtime import token_hex
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.findings import require_present
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules
from dscheck.recording.systems.system import NoEffect, SocketSession, System, open_connection
from dscheck.recording.systems.urls import format_login

_USER: Final = "dscheck"
_LOGIN_SECONDS: Final = 60
"""The server's default would end the connection of a client that a fault has delayed."""
_STREAM: Final = "dscheck"
_WORKERS: Final = "workers"
"""The durable consumer that all workers of the queue share."""
_ACK_WAIT_NS: Final = 2_000_000_000
"""An unacknowledged job is redelivered after this time."""
_POLL_BATCH_SIZE: Final = 20
_INVALID: Final = re.compile(
    "Unknown Protocol Operation|Invalid (Publish )?Subject|Maximum (Payload|Control)"
)
"""Error replies to a malformed message."""
_UNQUOTED: Final = re.compile("true|false|-?[0-9]+([KMGT]B?)?")
"""The values of the configuration file that are not strings. "2M" is a size, and "2m" a duration."""
_NO_MESSAGE, _NO_STREAM, _NO_CONSUMER = 10037, 10059, 10014
"""JetStream's error codes for what it cannot find."""
_NO_RESPONDERS: Final = "the stream has no leader"
"""The message for status 503, which means that nothing subscribes to the request's subject."""
_WRONG_SEQUENCE: Final = (10071, 10164)
"""The error codes of a rejected conditional write; the second if another write is still being replicated."""


class Nats(System):
    """A cluster of NATS servers. Reads are served by the stream's `leader`, or `direct` by any replica."""

    name = "nats"
    server_program = Program("nats-server", "nats-server", "NATS", ("usr/sbin",))
    levels: ClassVar = dict.fromkeys(("leader", "direct"), "")
    offers = ("registers", "set", "queue", "log")
    sizes = range(1, 6)  # each node has a replica, and a stream has at most five
    election_seconds = 5.0
    advertises = True
    _setting_rules = SettingRules(
        reserved="^(cluster|gateway|leaf|websocket|ws$|mqtt|http|net$|include|auth|accounts|operator|resolver)"
        "|advertise|syslog|^server_name$|^jetstream(_(store|storedir|enabled?|domain))?$"
    )
    _refusal = ""
    """The server's last reason not to create the stream."""

    def start(self) -> None:
        hosts = self.network.hosts
        nats = self.find_server()
        self.ports = [find_free_port() for _ in hosts]
        cluster_ports = [find_free_port() for _ in hosts]
        peers = self.network.reached_at(cluster_ports)
        login = format_login(_USER, self._private_password) if self._private_password else ""
        routes = [f"nats://{login}{peer}" for peer in peers]
        for node, host in enumerate(hosts):
            name = f"node-{node + 1}"
            options = {"name": name, "addr": host.address, "port": self.ports[node]}
            options |= {"store_dir": self.folder / name}
            if self._private_password:  # `ps` would show it in an option
                listen = f"{host.address}:{cluster_ports[node]}"
                blocks = _list_private_blocks(self._private_password, listen, peers[node], routes)
                options["config"] = self._write_settings(f"{name}.conf", blocks)
            elif self.server_settings:
                options["config"] = self._write_settings("settings", [])
            if len(hosts) > 1 and not self._private_password:
                options |= {
                    "cluster_name": "nodes",
                    "cluster": f"nats://{host.address}:{cluster_ports[node]}",
                }
                options |= {"cluster_advertise": peers[node], "routes": ",".join(routes)}
            command = [str(nats), "--jetstream", *(f"--{key}={value}" for key, value in options.items())]
            self.servers.append(Server(command, self.folder / f"{name}.log", host=host))
        self.restart(range(len(hosts)))
        self._create_stream()
        self.servers[0].wait_until(lambda: self.leader() is not None, "the stream to have a leader")
        self.server_settings.confirm(*self.server_settings)  # NATS refuses unknown fields and invalid values

    def _write_settings(self, file_name: str, blocks: list[str]) -> Path:
        """Write the user's settings to a configuration file. `jetstream.NAME` is a field of that block."""
        server, jetstream = list(blocks), list[str]()
        for name, value in self.server_settings.items():
            field = name.removeprefix("jetstream.")
            if field != name and field in self.server_settings:
                raise self.server_settings.refuse(name, f"{field} is given too; remove one")
            text = value if _UNQUOTED.fullmatch(value) else json.dumps(value, ensure_ascii=False)
            # `sync_interval` belongs to that block too, but may be given without the prefix.
            block = jetstream if field != name or name == "sync_interval" else server
            block.append(f'"{field}": {text}')
        file = self.folder / file_name
        if blocks:
            file.touch(0o600)
        file.write_text("\n".join([*server, "jetstream {", *jetstream, "}", ""]), "utf-8")
        return file

    def _create_stream(self) -> None:
        try:
            self.servers[0].wait_until(self._try_create_stream, "the stream to be created")
        except NotReadyError as error:
            if not self._refusal:
                raise
            advice = f"check the settings, or {error.advice}"
            raise NotReadyError(error.summary, f"its last reply was {self._refusal!r}", advice) from None

    def _try_create_stream(self) -> bool:
        """Return whether the stream could be created, which requires that the cluster has formed."""
        subjects = ["value.*", "element.*", "job.*", "record.*"]
        config = {"name": _STREAM, "subjects": subjects, "max_msgs_per_subject": 1}
        config |= {"num_replicas": len(self.ports), "storage": "file", "allow_direct": True}
        reply = self._call_stream_api(0, "CREATE", config)
        self._refusal = reply.get("error", {}).get("description", self._refusal)
        return "config" in reply

    def _call_stream_api(self, node: int, action: str, options: object = None) -> dict[str, Any]:
        """Return a node's reply to a stream request, or an empty dictionary if it does not respond."""
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            reply: dict[str, Any] = session.run(f"$JS.API.STREAM.{action}.{_STREAM}", options)
            return reply or {}
        return {}

    def session(self, client: int = 0) -> NatsSession:
        node = client % len(self.ports)
        host, port = self.network.hosts[node], self.ports[node]
        return NatsSession(host, port, self.level == "direct", self._private_password)

    def version(self) -> str:
        with closing(self.session()) as session:
            return f"NATS {session.connect()['version']}"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            return bool(session.connect())
        return False

    def leader(self) -> int | None:
        """Return the stream's leader, if all nodes name the same one and all replicas are up to date."""
        if len(self.ports) == 1:
            return super().leader()
        clusters = [
            self._call_stream_api(node, "INFO").get("cluster", {}) for node, _ in enumerate(self.ports)
        ]
        leaders = {cluster.get("leader", "") for cluster in clusters}
        followers = [replica for cluster in clusters for replica in cluster.get("replicas", ())]
        if len(leaders) > 1 or leaders == {""} or not all(replica["current"] for replica in followers):
            return None
        return int(leaders.pop().removeprefix("node-")) - 1


def _list_private_blocks(password: str, listen: str, advertise: str, routes: list[str]) -> list[str]:
    """Return the configuration with which clients and the other nodes must log in."""
    login = {"user": _USER, "password": password, "timeout": _LOGIN_SECONDS}
    cluster = {"name": "nodes", "listen": listen, "advertise": advertise, "routes": routes}
    blocks = {
        "authorization": login,
        **({"cluster": cluster | {"authorization": login}} if routes[1:] else {}),
    }
    return [f"{name}: {json.dumps(block)}" for name, block in blocks.items()]


class NatsSession(SocketSession, Consumer):
    """A connection to one node. `run("value.3", 17)` publishes a message and returns the reply."""

    errors = (OSError, ValueError)

    def __init__(self, host: Host, port: int, is_direct: bool, password: str = "") -> None:
        self._login = {"user": _USER, "pass": password} if password else {}
        self._host, self._port, self._is_direct = host, port, is_direct
        self._request_count = 0

    def connect(self) -> dict[str, Any]:
        """Connect, and return the node's INFO message."""
        self._socket = open_connection(self._host, self._host.address, self._port)
        self._reader = self._socket.makefile("rb")
        self._inbox = f"_INBOX.{token_hex(8)}"
        info: dict[str, Any] = json.loads(self._strip_crlf(self._reader.readline()).removeprefix(b"INFO "))
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True, **self._login})
        self._socket.sendall(f"CONNECT {options}\r\n".encode())
        return info

    def run(self, statement: str, *values: Any) -> Any:
        """Publish a value, optionally followed by headers, to the subject `statement`.

        Returns the reply, or None for status 404. Raises NoEffect for status 503, and ValueError for others.
        """
        if self._socket is None:
            self.connect()
        value, *headers = values or [None]
        head = "".join(f"{line}\r\n" for line in ("NATS/1.0", *headers, "")).encode()
        body = b"" if value is None else json.dumps(value).encode()
        # An old and a new leader may both reply. So each request has its own reply subject, whose
        # subscription ends after one message.
        self._request_count += 1
        inbox = f"{self._inbox}.{self._request_count}"
        # `UNSUB id 1` ends the subscription after one message. HPUB publishes with headers, and takes the
        # size of the headers and the total size.
        subscribe = f"SUB {inbox} {self._request_count}\r\nUNSUB {self._request_count} 1\r\n"
        sizes = f"{len(head)} {len(head) + len(body)}"
        self._socket.sendall(
            f"{subscribe}HPUB {statement} {inbox} {sizes}\r\n".encode() + head + body + b"\r\n"
        )
        try:
            return self._read_reply()
        except OSError as error:
            if _INVALID.search(str(error)):
                mark_invalid(error, statement, *values)
            raise

    def _read_reply(self) -> Any:
        """Return the JSON body of the next message, and keep its headers and reply subject in attributes."""
        while True:
            words = self._strip_crlf(self._reader.readline()).split()
            match words[0]:
                case b"PING":
                    self._socket.sendall(b"PONG\r\n")
                case b"-ERR":
                    raise OSError(b" ".join(words).decode())
                case b"MSG" | b"HMSG":
                    break
        # The words are: MSG or HMSG, subject, subscription, [reply subject], [header size], total size.
        payload = self._strip_crlf(self._reader.read(int(words[-1]) + 2))
        header_size = int(words[-2]) if words[0] == b"HMSG" else 0
        self._headers = dict(re.findall("(?m)^([^:\n]+): (.+)\r", payload[:header_size].decode()))
        # This word is a reply subject only if the message has one. A job does, for its acknowledgement.
        self._reply_to = words[3].decode()
        status = payload[:header_size].partition(b"\r\n")[0].removeprefix(b"NATS/1.0").strip().decode()
        if status.startswith("503"):  # no responders
            self.close()
            raise NoEffect(_NO_RESPONDERS)
        if status and not status.startswith("404"):  # only 404 means that there is no message
            raise ValueError(f"NATS returned status {status}")
        return json.loads(payload[header_size:] or b"null")

    def _strip_crlf(self, data: bytes) -> bytes:
        """Remove the final CRLF. Raises ConnectionError if it is missing."""
        if not data.endswith(b"\r\n"):
            raise ConnectionError("the node closed the connection")
        return data[:-2]

    def _call_api(self, action: str, options: object, *fields: str) -> dict[str, Any]:
        """Return the reply to a JetStream request. Raises ValueError if it is an error or lacks a field."""
        reply = self.run(f"$JS.API.{action}", options)
        if not isinstance(reply, dict) or "error" in reply or not reply.keys() >= set(fields):
            raise ValueError(f"NATS returned {reply} for {action}")
        return reply

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Raises LostDataError if the block fails because the stream is gone."""
        try:
            with super().transaction():
                yield
        except (NoEffect, ValueError) as error:
            if str(error) == _NO_RESPONDERS or f"'err_code': {_NO_STREAM}" in str(error):
                is_missing = partial(self._is_missing, f"STREAM.INFO.{_STREAM}")
                require_present(is_missing, f"the stream {_STREAM}")
            raise

    def _is_missing(self, action: str) -> bool:
        """Return whether a JetStream request finds no such stream or consumer."""
        self.close()  # a connection cannot be read after a timeout
        with closing(self), suppress(NoEffect, *self.errors):
            reply = self.run(f"$JS.API.{action}") or {}
            return reply.get("error", {}).get("err_code") in (_NO_STREAM, _NO_CONSUMER)
        return False

    def _get_message(self, is_direct: bool, **query: object) -> tuple[int | None, int]:
        """Return a message's value and sequence number, from any replica if `is_direct`, else the leader.

        If there is no such message, the result is (None, 0). `last_by_subj` selects the last message of a
        subject. `next_by_subj` selects its first message from the sequence number `seq` on.
        """
        if is_direct:
            value = self.run(f"$JS.API.DIRECT.GET.{_STREAM}", query)
            return value, int(self._headers.get("Nats-Sequence", 0))
        reply = self.run(f"$JS.API.STREAM.MSG.GET.{_STREAM}", query)
        match reply:
            case {"message": {"data": data, "seq": sequence}}:
                return json.loads(b64decode(data)), sequence
            case {"error": {"err_code": code}} if code == _NO_MESSAGE:
                return None, 0
        raise ValueError(f"NATS returned {reply}")

    def read(self, key: int) -> int | None:
        value, _ = self._get_message(self._is_direct, last_by_subj=f"value.{key}")
        return value

    def _publish(self, subject: str, value: int, *headers: str) -> int:
        """Publish a message to the stream, and return its sequence number."""
        match reply := self.run(subject, value, *headers):
            case {"error": {"err_code": code}} if code in _WRONG_SEQUENCE:
                raise NoEffect("another client updated the key first")
            case {"seq": int(sequence)} if "error" not in reply:  # an error also has a "seq"
                return sequence
        raise ValueError(f"NATS returned {reply}")

    def write(self, key: int, value: int) -> None:
        self._publish(f"value.{key}", value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        current, sequence = self._get_message(False, last_by_subj=f"value.{key}")
        if current != old:
            # A deposed leader may have served the read, so returning False could be wrong.
            raise NoEffect("the value read differs from the expected one, but may be stale")
        # The server accepts this only if the message that was read is still the last; 0 means none.
        self._publish(f"value.{key}", new, f"Nats-Expected-Last-Subject-Sequence: {sequence}")
        return True

    def add(self, element: int) -> None:
        self._publish(f"element.{element}", element)

    def elements(self) -> list[int]:
        """Read all pages. The set only grows, so pages with the same total are one snapshot."""
        subjects, total = self._read_page(0)
        while len(subjects) < total:
            page, new_total = self._read_page(len(subjects))
            if new_total != total:
                raise NoEffect("the set changed between two pages of the reply")
            if not page or page & subjects:
                raise ValueError(f"NATS lists only {len(subjects):,} of {total:,} elements, or some twice")
            subjects |= page
        return [int(subject.removeprefix("element.")) for subject in sorted(subjects)]

    def _read_page(self, offset: int) -> tuple[set[str], int]:
        """Return one page of the elements' subjects, and their total number."""
        options = {"subjects_filter": "element.*", "offset": offset}
        reply = self._call_api(f"STREAM.INFO.{_STREAM}", options, "state")
        return set(reply["state"].get("subjects", ())), reply.get("total", 0)

    def prepare(self) -> None:
        """Create the consumer that the queue's workers share."""
        config = {"durable_name": _WORKERS, "filter_subject": "job.*", "ack_policy": "explicit"}
        options = {"stream_name": _STREAM, "config": {**config, "ack_wait": _ACK_WAIT_NS}}
        self._call_api(f"CONSUMER.DURABLE.CREATE.{_STREAM}.{_WORKERS}", options, "config")

    def enqueue(self, job: int) -> None:
        self._publish(f"job.{job}", job)

    def receive(self) -> tuple[int, str] | None:
        """Take a job, and return it with the subject for its acknowledgement; None if the queue is empty.

        Raises LostDataError if the consumer is gone. A request to a missing consumer gets status 503 or no
        reply at all, so after either, this checks whether the consumer exists.
        """
        try:
            return self._request_job()
        except (NoEffect, *self.errors) as error:
            if str(error) == _NO_RESPONDERS or not isinstance(error, NoEffect):
                is_missing = partial(self._is_missing, f"CONSUMER.INFO.{_STREAM}.{_WORKERS}")
                require_present(is_missing, f"the consumer {_WORKERS}")
            raise

    def _request_job(self) -> tuple[int, str] | None:
        request = {"batch": 1, "no_wait": True}
        job = self.run(f"$JS.API.CONSUMER.MSG.NEXT.{_STREAM}.{_WORKERS}", request)
        if job is not None:
            return job, self._reply_to
        info = self._call_api(f"CONSUMER.INFO.{_STREAM}.{_WORKERS}", None, "num_ack_pending", "delivered")
        # No job came, but that does not prove the queue empty. A job that is not yet acknowledged may be
        # delivered again, and the consumer may not have seen the newest job of the stream yet.
        _, newest = self._get_message(False, last_by_subj="job.*")
        if info["num_ack_pending"] or newest > info["delivered"]["stream_seq"]:
            raise NoEffect("all remaining jobs are held by other clients")
        return None

    def acknowledge(self, delivery: str) -> None:
        self.run(delivery)

    def send(self, value: int) -> int:
        return self._publish(f"record.{value}", value)

    def poll(self, after: int) -> list[tuple[int, int]]:
        records = list[tuple[int, int]]()
        while len(records) < _POLL_BATCH_SIZE:
            value, after = self._get_message(self._is_direct, seq=after + 1, next_by_subj="record.*")
            if value is None:
                break
            records.append((after, value))
        return records
