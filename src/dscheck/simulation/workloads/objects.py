"""The workloads that are checked for linearizability: `echo`, `unique-ids` and `lin-kv`."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, ClassVar, Final

from dscheck.recording.workloads.workload import Client
from dscheck.simulation.rpc import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, DefiniteError, canonicalize
from dscheck.simulation.workloads.workload import NodeWorkload, get_session, is_integer
from dscheck.specifications.specification import REFUSED, Call, Specification

_SMALL_VALUES: Final = range(5)


class _EchoSpecification(Specification):
    name = "echo"
    functions = pure = ("echo",)

    def initial(self) -> None:
        return None

    def step(self, state: None, call: Call) -> Hashable:
        return state if call.returned(call.argument) else REFUSED


class Echo(NodeWorkload):
    """Sends a text, which the reply must repeat."""

    specification = _EchoSpecification()
    verify_level = "linearizable"

    def act(self, client: Client) -> None:
        text, session = f"Please echo {client.next()}", get_session(client)
        with client.call("echo", text) as call:
            reply = session.request({"type": "echo", "echo": text}, "echo")
            session.require(reply["echo"] == text, '"echo" must be the same as in the request')
            call.result = text


class UniqueIds(NodeWorkload):
    """Requests ids, which may be any JSON values, and must all differ."""

    header: ClassVar = {"datatype": "unique-ids"}
    verify_level = "linearizable"

    def act(self, client: Client) -> None:
        with client.call("generate") as call:
            call.result = _encode_id(get_session(client).request({"type": "generate"}, "id")["id"])

    def finish(self, client: Client) -> None:
        """Take one more id. If the node has lost its state, it is a duplicate."""
        self.act(client)


def _encode_id(value: Any) -> Any:
    """Wrap an id that a history would confuse with another one, or with a missing result."""
    is_plain = is_integer(value) or (isinstance(value, str) and value.isprintable())
    return value if is_plain else {"json": canonicalize(value)}


class LinKv(NodeWorkload):
    """Reads, writes and compare-and-sets of integers.

    Even keys get unique values, which expose every stale read. Odd keys get Maelstrom's values, 0 to 4, which
    expose bugs with zero and with repeated values.
    """

    header: ClassVar = {"datatype": "cas-register"}
    verify_level = "linearizable"

    def act(self, client: Client) -> None:
        key = self.key(client, uses=50)
        guess = client.random.choice(_SMALL_VALUES)
        new = client.random.choice(_SMALL_VALUES) if key % 2 else client.next()
        match client.random.choices(["read", "write", "cas", "read and cas"], [8, 7, 1, 4]):
            case ["read"]:
                _read(client, key)
            case ["write"]:
                with client.call("write", new, key=key):
                    get_session(client).request({"type": "write", "key": key, "value": new})
            case ["cas"]:
                _compare_and_set(client, key, guess, new)
            case _:
                old = _read(client, key)
                _compare_and_set(client, key, guess if old is None else old, new)

    def finish(self, client: Client) -> None:
        """Read every key."""
        for [key] in self._resume_used_keys(client):
            _read(client, key)


def _read(client: Client, key: int) -> int | None:
    session = get_session(client)
    with client.call("read", key=key) as call:
        try:
            value: int | None = session.request({"type": "read", "key": key}, "value")["value"]
        except DefiniteError as error:
            if error.code != KEY_DOES_NOT_EXIST:
                raise
            value = None
        session.require(value is None or is_integer(value), "only integers were written")
        call.result = value
    return value


def _compare_and_set(client: Client, key: int, old: int, new: int) -> None:
    with client.call("cas", (old, new), key=key) as call:
        try:
            get_session(client).request({"type": "cas", "key": key, "from": old, "to": new})
            call.result = True
        except DefiniteError as error:
            if error.code not in (KEY_DOES_NOT_EXIST, PRECONDITION_FAILED):
                raise
            call.result = False
