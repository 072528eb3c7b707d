"""Connects to a user's server: finds a node that serves, and explains the errors of any driver.

A driver's error is shortened for the user, and gets advice:

>>> strip_noise("connection failed: [Errno 111] Connection refused")
'Connection refused'
>>> find_advice("Connection refused")
'check the host and the port, and that the server is running'
"""

import re
from collections.abc import Callable
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import list_addresses

REPLICATION_TIMEOUT_SECONDS: Final = 10.0
"""The time limit for the first write of a run to reach every node."""


def connect_to_any[Connection](url: str, connect: Callable[[int], Connection], first: int = 0) -> Connection:
    """Call `connect` with the index of each of the URL's nodes in turn, and return the first connection.

    It starts at the node `first`. `connect` raises NoEffect for a node that is down or accepts no writes. If
    all nodes fail, this function raises it too, with each node's reason.
    """
    addresses = list_addresses(url)
    if len(addresses) == 1:
        return connect(0)
    reasons = []
    for node in (*range(first, len(addresses)), *range(first)):
        try:
            return connect(node)
        except NoEffect as error:
            reason = str(error).strip().partition("\n")[0]
            reasons.append(f"{addresses[node]}: {reason}")
    raise NoEffect(f"no node accepts writes ({'; '.join(reasons)})")


def foreign_node_error(url: str, node: int) -> DscheckError:
    return DscheckError(
        f"{redact(url, [url])}: node {list_addresses(url)[node]} does not share its data with the others: "
        "name only the nodes of one cluster, and check that they replicate"
    )


_NOISE: Final = re.compile(
    r'connection failed: |connection to server at "[^"]{0,255}"(?: \([^)]{0,64}\))?, port \d{1,5} failed: '
    r"|FATAL: {1,2}|\[Errno -?\d{1,5}\] |_ssl\.c:\d{1,6}: | \(_ssl\.c:\d{1,6}\)"
)
"""The parts of an error that do not help the user: prefixes, the address, and lines of a library."""
_ADVICE: Final = {
    "connection refused": "check the host and the port, and that the server is running",
    "name or service not known|nodename nor servname|name resolution|resolve host|translate host name": (
        "check the host name"
    ),
    "unreachable|no route to host": "check the host, and the network or firewall on the way to it",
    "connection timeout|cannot connect: timed out|can't connect to|lost connection|packet sequence": (
        "check the host and the port, and that no firewall or other program is in the way"
    ),
    'password authentication failed|no password supplied|role "[^"]{0,255}" does not exist': (
        "give the user in the URL, and the password there, in PGPASSWORD or in ~/.pgpass"
    ),
    "using password: ": "give the user in the URL, and the password there, in MYSQL_PWD or in ~/.my.cnf",
    'database "[^"]{0,255}" does not exist': "end the URL with the name of an existing database",
    "does not support ssl": "check the port, or remove sslmode from the URL",
    "certificate verify failed|root certificate file|server certificate for": (
        "use the host name in the certificate, and name its authority with ?sslrootcert=FILE"
    ),
    "response to ssl negotiation": "check that the port is PostgreSQL's",
}
"""The likely fix for each pattern, which is searched in the lower-case message. The first match counts."""


def strip_noise(message: str) -> str:
    return _NOISE.sub("", message)


def find_advice(message: str) -> str:
    """Return the likely fix for an error of connecting or logging in; empty for any other error."""
    return next((advice for pattern, advice in _ADVICE.items() if re.search(pattern, message.lower())), "")
