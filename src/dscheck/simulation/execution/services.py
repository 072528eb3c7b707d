"""Maelstrom's services, to which nodes may send requests as if they were other nodes.

    lin-kv    a linearizable key-value store
    seq-kv    a sequentially consistent one, whose reads may be stale
    lww-kv    an eventually consistent one, in which the last write wins
    lin-tso   a source of increasing timestamps

>>> services = Services(seed=0)
>>> services.handle("lin-kv", "n0", {"type": "write", "key": "x", "value": 5, "msg_id": 1}, time=0)
{'type': 'write_ok', 'in_reply_to': 1}
>>> services.handle("lin-kv", "n1", {"type": "read", "key": "x", "msg_id": 1}, time=0)
{'type': 'read_ok', 'value': 5, 'in_reply_to': 1}

The stores hold keys and values as canonical JSON text, and None stands for a missing key.
"""

import json
from collections import defaultdict, deque
from dataclasses import dataclass, field
from random import Random
from typing import Final, NamedTuple

from dscheck.simulation.execution.rpc import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, canonicalize

SERVICE_NAMES: Final = ("lin-kv", "seq-kv", "lww-kv", "lin-tso")
_SEQUENTIAL_VERSIONS: Final = 32
"""A read of `seq-kv` sees one of so many last versions of the store."""
_GOSSIP_PROBABILITY: Final = 0.1
"""The chance that a replica of `lww-kv` takes over the other's new writes before it serves a request."""
_RESEED_NANOSECONDS: Final = 250_000_000
"""Each sender gets a new random generator this often, in simulated time.

A failing run is shrunk by removing its steps one by one. With a single generator, removing one request would
shift all later random choices, and the failure would probably vanish.
"""


class Services:
    """The services of one run. No fault affects them."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._streams: dict[str, Random] = {}
        self._next_timestamp = 0
        self._sequential = _SequentialStore(_SEQUENTIAL_VERSIONS)
        self._stores: dict[str, _SequentialStore | _LastWriteWinsStore] = {
            "lin-kv": _SequentialStore(visible_versions=1),
            "seq-kv": self._sequential,
            "lww-kv": _LastWriteWinsStore(),
        }

    @property
    def stale_replies(self) -> int:
        """How often `seq-kv` has answered from a value that was no longer the latest."""
        return self._sequential.stale_replies

    def handle(self, service: str, sender: str, body: Body, time: int) -> Body | None:
        """Return the body of the reply. As in Maelstrom, a message of an unknown type gets none."""
        if service == "lin-tso" and body.get("type") == "ts":
            reply: Body = {"type": "ts_ok", "ts": self._next_timestamp}
            self._next_timestamp += 1
        elif service in self._stores and body.get("type") in ("read", "write", "cas"):
            stream = f"{self._seed} {service} {sender} {time // _RESEED_NANOSECONDS}"
            if stream not in self._streams:
                self._streams[stream] = Random(stream)
            key = canonicalize(body.get("key"))
            reply = self._stores[service].handle(sender, key, body, self._streams[stream])
        else:
            return None
        return {**reply, "in_reply_to": body.get("msg_id")}


def _apply(body: Body, value: str | None) -> tuple[Body, str | None]:
    """Return the reply to a request on a key with this value, and the value that it writes, if any."""
    if body["type"] == "write":
        return {"type": "write_ok"}, canonicalize(body.get("value"))
    if value is None:
        if body["type"] == "read" or not body.get("create_if_not_exists"):
            return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "key does not exist"}, None
    elif body["type"] == "read":
        return {"type": "read_ok", "value": json.loads(value)}, None
    elif value != (expected := canonicalize(body.get("from"))):
        text = f"current value {value} is not {expected}"  # some programs parse Maelstrom's wording
        return {"type": "error", "code": PRECONDITION_FAILED, "text": text}, None
    return {"type": "cas_ok"}, canonicalize(body.get("to"))


class _Write(NamedTuple):
    version: int
    value: str


class _SequentialStore:
    """A store whose every change makes a new version of the whole.

    A request runs on a random one of the last `visible_versions`, but on none older than its sender has seen.
    If it would change that version, it runs on the latest instead. With one visible version, the store is
    linearizable.

    Suppose that x is 1 in version 1 and 2 in version 2, and that version 1 is drawn. A read then returns 1. A
    cas from 1 to 3 would change x, so it runs again on version 2, and fails. This is sequentially consistent:
    the changes have one order, each other request has its place after the version on which it ran, and no
    sender goes back in that order.
    """

    def __init__(self, visible_versions: int) -> None:
        self._visible_versions = visible_versions
        self._latest = self.stale_replies = 0
        self._seen: dict[str, int] = {}
        """The version on which each sender's last request ran."""
        self._writes = defaultdict[str, deque[_Write]](lambda: deque(maxlen=visible_versions))
        """The last writes of each key, newest first. Older ones are overwritten in every visible version."""

    def handle(self, sender: str, key: str, body: Body, random: Random) -> Body:
        oldest = max(self._seen.get(sender, 0), self._latest - self._visible_versions + 1)
        version = random.randint(oldest, self._latest)
        value = self._read(key, version)
        reply, written = _apply(body, value)
        if written not in (None, value):  # it would change the store
            reply, written = _apply(body, self._read(key, self._latest))
            version = self._latest = self._latest + 1
            if written is not None:
                self._writes[key].appendleft(_Write(version, written))
        elif value != self._read(key, self._latest):
            self.stale_replies += 1
        self._seen[sender] = version
        return reply

    def _read(self, key: str, version: int) -> str | None:
        return next((write.value for write in self._writes.get(key, ()) if write.version <= version), None)


@dataclass(slots=True)
class _Replica:
    clock: int = 0
    """A Lamport clock, which gives each write its version."""
    writes: dict[str, _Write] = field(default_factory=dict)
    unsent: dict[str, _Write] = field(default_factory=dict)
    """Its own writes that the other replica has not taken over."""


class _LastWriteWinsStore:
    """Two replicas that sometimes exchange their writes. Each request goes to a random one."""

    def __init__(self) -> None:
        self._replicas = (_Replica(), _Replica())

    def handle(self, sender: str, key: str, body: Body, random: Random) -> Body:
        replica, other = random.sample(self._replicas, 2)
        if random.random() < _GOSSIP_PROBABILITY:
            replica.clock = max(replica.clock, other.clock)
            for changed, write in other.unsent.items():
                # The write with the greater version wins. The greater value breaks a tie.
                replica.writes[changed] = max(write, replica.writes.get(changed, write))
            other.unsent.clear()
        reply, written = _apply(body, replica.writes[key].value if key in replica.writes else None)
        if written is not None:
            replica.clock += 1
            replica.writes[key] = replica.unsent[key] = _Write(replica.clock, written)
        return reply
