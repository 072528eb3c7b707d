"""Reads and writes the lines of Maelstrom's protocol.

Each line is one message. Its addresses name nodes (n0), clients (c1) or services (lin-kv).

>>> envelope = parse_envelope(b'{"dest": "c1", "src": "n0", "body": {"type": "read_ok"}}', servers=["n0"])
>>> envelope.line
b'{"src":"n0","dest":"c1","body":{"type":"read_ok"}}'
"""

import json
import re
from collections.abc import Container
from functools import lru_cache
from typing import Any, Final, NamedTuple

SETUP_CLIENT: Final = "c0"
"""The client that sends a starting node its `init` and `topology` requests."""
_CLIENT: Final = re.compile(r"c[0-9]{1,9}")
_encode: Final = json.JSONEncoder(
    ensure_ascii=False, check_circular=False, allow_nan=False, separators=(",", ":")
).encode


class Envelope(NamedTuple):
    src: str
    dest: str
    body: dict[str, Any]
    line: bytes
    """The message as JSON. Like Maelstrom, dscheck encodes it again, so the sender's formatting is lost."""
    data: bytes = b""
    """The bytes of a real server's message, which `line` only describes."""
    kind: str = ""
    """The result of `classify_message`, if the sender knows it."""


@lru_cache(maxsize=1024)
def is_client(name: str) -> bool:
    return name[0] == "c" and name[1:2].isdigit()


def build_envelope(src: str, dest: str, body: dict[str, Any]) -> Envelope:
    text = _encode({"src": src, "dest": dest, "body": body})
    return Envelope(src, dest, body, text.encode(errors="backslashreplace"))  # JSON allows lone surrogates


def parse_envelope(line: bytes, servers: Container[str]) -> Envelope:
    """Read a node's line. `servers` are the names of the nodes and services.

    `src` need not be the node that wrote the line: a node forwards a request by changing only its `dest`.

    Raises ValueError with a phrase that continues "n0 wrote a line that".
    """
    try:
        data = json.loads(line.decode(errors="replace"))
    except ValueError, RecursionError:
        data = None
    if not isinstance(data, dict):
        raise ValueError("is not one JSON object (write one message per line, and logs to standard error)")
    for field in ("src", "dest"):
        address = data.get(field)
        if not (isinstance(address, str) and (address in servers or _CLIENT.fullmatch(address))):
            raise ValueError(f'names no node, client or service as its "{field}"')
    if not isinstance(data.get("body"), dict):
        raise ValueError('has no object as its "body"')
    try:
        return build_envelope(data["src"], data["dest"], data["body"])
    except ValueError, RecursionError:
        raise ValueError("has NaN or an infinite number, or is nested too deeply") from None
