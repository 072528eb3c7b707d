"""A store for `library_system.py`. Each connection has one request, a line of JSON.

Its arguments are its address and that of the primary. Another node serves nothing before the request `join`.
It then refuses writes, and passes reads on to the primary; with `MODE=stale`, only the first for each key.
"""

import json
import os
import socket
import sys
from contextlib import suppress

own, primary = ((host, int(port)) for host, port in (address.split(":") for address in sys.argv[1:]))
is_primary, is_stale = os.environ["NAME"] == "n0", os.environ["MODE"] == "stale"
values, has_joined = {}, is_primary


def execute(name, key=None, value=None):
    global has_joined
    has_joined |= name == "join"
    if not has_joined or (name == "write" and not is_primary):
        return {"error": "not the leader" if has_joined else "not a member"}
    if name == "write":
        values[key] = value
    elif name == "read" and not is_primary and not (is_stale and values.get(key)):
        with socket.create_connection(primary, 0.2) as connection:
            connection.sendall(json.dumps(["read", key]).encode() + b"\n")
            values[key] = json.loads(connection.makefile().readline())["ok"]
    return {"ok": is_primary if name == "leads" else values.get(key)}


listener = socket.create_server(own)
while True:
    with listener.accept()[0] as client, suppress(OSError, ValueError):
        client.sendall(json.dumps(execute(*json.loads(client.makefile().readline()))).encode() + b"\n")
