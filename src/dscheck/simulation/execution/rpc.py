"""Requests and replies in Maelstrom's protocol: error codes, and the session of a client with one node.

A workload calls `NodeSession.request`. For the request `{"type": "read"}`, the outcomes are:

    the node replies                    `request`                     meaning
    {"type": "read_ok", ...}            returns that body             the call succeeded
    {"type": "error", "code": 11}       raises DefiniteError          the call had no effect
    {"type": "error", "code": 13}       raises RpcError               the call may still take effect
    nothing, until the timeout          raises RpcError               the call may still take effect
    {"type": "write_ok"}                raises MalformedReplyError    the node has a bug, and the run ends
"""

import json
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from dscheck.recording.systems.system import NoEffect, Session

Body = dict[str, Any]

TIMEOUT: Final = 0
KEY_DOES_NOT_EXIST: Final = 20
KEY_ALREADY_EXISTS: Final = 21
PRECONDITION_FAILED: Final = 22
_DEFINITE_ERRORS: Final = {
    1: "node-not-found",
    10: "not-supported",
    11: "temporarily-unavailable",
    12: "malformed-request",
    14: "abort",
    KEY_DOES_NOT_EXIST: "key-does-not-exist",
    KEY_ALREADY_EXISTS: "key-already-exists",
    PRECONDITION_FAILED: "precondition-failed",
    30: "txn-conflict",
}
"""The codes that promise that the request had no effect, with Maelstrom's names."""
_ERROR_NAMES: Final = {TIMEOUT: "timeout", 13: "crash", **_DEFINITE_ERRORS}
_MAX_QUOTED_CHARS: Final = 200


class Reply(NamedTuple):
    sender: str
    """The node that replied. It need not be the one that got the request."""
    body: Body


class RpcError(Exception):
    """An error reply or a timeout. Unless it is a `DefiniteError`, the request may still take effect."""

    def __init__(self, message: str, code: int | None) -> None:
        super().__init__(message)
        self.code = code


class DefiniteError(RpcError, NoEffect):
    """An error reply whose code promises that the request had no effect."""


class MalformedReplyError(Exception):
    """A reply that no correct node can send. It is a failure of that node."""

    def __init__(self, node: str, sentence: str) -> None:
        super().__init__(sentence)
        self.node = node


class WrongResultError(MalformedReplyError):
    """A reply that follows the protocol, with a result that no consistency level allows."""


def canonicalize(value: Any) -> str:
    """Return a text that only equal JSON values share. Unlike in Python, `1`, `1.0` and `true` differ."""
    return json.dumps(value, sort_keys=True)


def quote(value: Any) -> str:
    """Return the start of a value's JSON, for a message."""
    text = json.dumps(value)
    return text if len(text) <= _MAX_QUOTED_CHARS else f"{text[:_MAX_QUOTED_CHARS]}..."


class NodeSession(Session):
    """A client's session with one node. `exchange` sends a request, and waits for its outcome."""

    errors = (RpcError,)
    is_open = True

    def __init__(self, node: str, exchange: Callable[[Body], Reply | RpcError]) -> None:
        self.node = node
        self.failure: MalformedReplyError | None = None
        """The node's wrong reply, if it gave one. It ends the run even if the workload catches the exception.
        """
        self._exchange = exchange
        self._request: Body = {}
        self._reply = Reply(node, {})

    def request(self, body: Mapping[str, Any], *fields: str) -> Body:
        """Send a request, wait in simulated time, and return the body of the reply.

        Args:
            body: the request, without `msg_id`.
            *fields: the fields that the reply must have. Its type must be the request's, followed by `_ok`.

        Raises:
            RpcError: the node replied with an error, or not in time.
            MalformedReplyError: the reply has another type, or lacks a field.
        """
        if not isinstance(body, Mapping) or not isinstance(body.get("type"), str):
            raise TypeError(f'a request is a dict such as {{"type": "read"}}, not {body!r:.80}')
        if isinstance(self.failure, WrongResultError):  # `require_result` has left this to be raised later
            raise self.failure
        # Converting the body here makes a value that is not JSON fail in the workload's own call.
        self._request = json.loads(json.dumps(dict(body), allow_nan=False))
        outcome = self._exchange(self._request)
        if isinstance(outcome, RpcError):
            raise outcome
        self._reply, reply = outcome, outcome.body
        if reply.get("type") == "error":
            raise self._build_error(reply)
        expected = f"{body['type']}_ok"
        self.require(reply.get("type") == expected, f'the type must be "{expected}" or "error"')
        for field in fields:
            self.require(field in reply, f'the field "{field}" is missing')
        return reply

    def require(self, condition: bool, problem: str) -> None:
        """Report the last reply as a breach of the protocol, unless the condition holds."""
        if not condition:
            self.failure = MalformedReplyError(self._reply.sender, self._describe_reply(problem))
            raise self.failure

    def require_result(self, condition: bool, problem: str) -> None:
        """Report the result of the current call as wrong, unless the condition holds.

        Unlike `require`, it does not raise, so that the call can record its result in the history. The run
        ends when the workload's step does, or at its next request.
        """
        if not condition and self.failure is None:
            self.failure = WrongResultError(self._reply.sender, self._describe_reply(problem))

    def _describe_reply(self, problem: str) -> str:
        sender, body = self._reply
        return f"{sender} replied to {quote(self._request)} with {quote(body)}, but {problem}"

    def _build_error(self, reply: Body) -> RpcError:
        # An error without a valid code is no breach of the protocol: Maelstrom accepts it, and its Go library
        # omits the code if it is 0. The outcome of such a call is unknown.
        code: Any = reply["code"] if type(reply.get("code")) is int else None
        message = f"{self._reply.sender} replied with " + ("an error" if code is None else f"error {code}")
        if code in _ERROR_NAMES:
            message += f" ({_ERROR_NAMES[code]})"
        if reply.get("text"):
            message += f": {quote(reply['text'])}"
        return DefiniteError(message, code) if code in _DEFINITE_ERRORS else RpcError(message, code)

    def run(self, statement: str, *values: Any) -> Any:
        """Not supported: sessions of databases run statements, but a node gets only `request`."""
        raise NotImplementedError

    def close(self) -> None:
        """Do nothing: there is no connection."""
