"""The workloads that are checked for linearizability: `echo`, `unique-ids` and `lin-kv`."""

from collections import Counter
from collections.abc import Hashable
from typing import Any, ClassVar, Final, cast

from dscheck.recording.systems.system import Session
from dscheck.recording.workloads.workload import Client
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.rpc import (
    KEY_ALREADY_EXISTS,
    KEY_DOES_NOT_EXIST,
    PRECONDITION_FAILED,
    Body,
    DefiniteError,
    canonicalize,
)
from dscheck.simulation.execution.workloads.workload import NodeWorkload, get_session, is_integer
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
            echo = session.request({"type": "echo", "echo": text}, "echo")["echo"]
            problem = '"echo" must be the same as in the request'
            # A reply that is no text breaks the protocol. Another text is a wrong result.
            session.require(isinstance(echo, str), problem)
            session.require_result(echo == text, problem)
            call.result = _encode_value(echo)


class UniqueIds(NodeWorkload):
    """Requests ids, which may be any JSON values, and must all differ."""

    header: ClassVar = {"datatype": "unique-ids"}
    verify_level = "linearizable"

    def act(self, client: Client) -> None:
        with client.call("generate") as call:
            call.result = _encode_value(get_session(client).request({"type": "generate"}, "id")["id"])

    def finish(self, client: Client) -> None:
        """Take one more id. If the node has lost its state, it is a duplicate."""
        self.act(client)


def _encode_value(value: Any) -> Any:
    """Return an integer or a printable string as it is, and wrap any other JSON value.

    A history could confuse the others with each other or, like null, with a missing result.
    """
    is_plain = is_integer(value) or (isinstance(value, str) and value.isprintable())
    return value if is_plain else {"json": canonicalize(value)}


class LinKv(NodeWorkload):
    """Reads, writes and compare-and-sets of integers.

    Even keys get unique values, which expose every stale read. Odd keys get Maelstrom's values, 0 to 4, which
    expose bugs with zero and with repeated values.

    An error may state whether the key exists, but a register's `cas` can only return true or false. So such a
    call is restated: recorded as another call, which makes the same claim.

        the node's error                 recorded as
        the key does not exist           read -> nil
        the key already exists           cas(nil, nil) -> false

    The second is true of a key that exists, since its value is not nil.
    """

    header: ClassVar = {"datatype": "cas-register"}
    verify_level = "linearizable"

    def prepare(self, session: Session) -> None:
        super().prepare(session)
        self._written_keys: set[int] = set()
        """The keys with an acknowledged write."""
        self._possible_values = Counter[tuple[int, int]]()
        """For each key and value, the updates that were sent and have not failed."""

    def act(self, client: Client) -> None:
        key = self.key(client, uses=50)
        guess = client.random.choice(_SMALL_VALUES)
        new = client.random.choice(_SMALL_VALUES) if key % 2 else client.next()
        weights = [8 * self.run_settings.read_weight, 7, 1, 4]
        match client.random.choices(["read", "write", "cas", "read and cas"], weights):
            case ["read"]:
                _read(client, key)
            case ["write"]:
                self._write(client, key, new)
            case ["cas"]:
                self._compare_and_set(client, key, guess, new)
            case _:
                old = _read(client, key)
                self._compare_and_set(client, key, guess if old is None else old, new)

    def finish(self, client: Client) -> None:
        """Read every key that was used. After an error, the next call continues with the key that failed."""
        for [key] in self._resume_used_keys(client):
            _read(client, key)

    def _write(self, client: Client, key: int, new: int) -> None:
        with client.call("write", new, key=key) as call:
            if error := self._update(client, key, new, {"type": "write", "key": key, "value": new}):
                call.result = self._restate(client, key, error)

    def _compare_and_set(self, client: Client, key: int, old: int, new: int) -> None:
        was_written = key in self._written_keys
        with client.call("cas", (old, new), key=key) as call:
            error = self._update(client, key, new, {"type": "cas", "key": key, "from": old, "to": new})
            if error is None:
                call.result = True
            elif error.code != PRECONDITION_FAILED:
                call.result = self._restate(client, key, error)
            else:
                # The error makes two claims: the key exists, and its value is not `old`. Only one can be
                # recorded, and normally that is the second, as cas(old, new) -> false. But if no update can
                # have written `old`, that claim cannot be wrong. The call is then restated to claim that the
                # key exists, unless a write that was acknowledged before it has already shown that.
                call.result = False
                if not was_written and not self._possible_values[key, old]:
                    _restate_as_existing(client)

    def _update(self, client: Client, key: int, new: int, request: Body) -> DefiniteError | None:
        """Send a write or a cas. Return its error if that is definite, and raise any other."""
        self._possible_values[key, new] += 1
        try:
            get_session(client).request(request)
        except DefiniteError as error:
            self._possible_values[key, new] -= 1
            return error
        self._written_keys.add(key)
        return None

    def _restate(self, client: Client, key: int, error: DefiniteError) -> bool | None:
        """Restate the call in progress, and return its new result.

        Any other error is raised, which records the call as failed. So is "already exists" for a key with an
        acknowledged write, since that says nothing new.
        """
        if error.code == KEY_DOES_NOT_EXIST:
            cast("SimulatedRecorder", client.recorder).restate_call("read")
            return None
        if error.code == KEY_ALREADY_EXISTS and key not in self._written_keys:
            _restate_as_existing(client)
            return False
        raise error


def _restate_as_existing(client: Client) -> None:
    cast("SimulatedRecorder", client.recorder).restate_call("cas", (None, None))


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
