"""Counts requests in memory, or passes them on: ticket_node.py ADDRESS [ADDRESS OF THE COUNTER]."""

import os
import socket
import sys
from contextlib import suppress

own, *counter = ((address.split(":")[0], int(address.split(":")[1])) for address in sys.argv[1:])
listener, count = socket.create_server(own), 0
while True:
    with listener.accept()[0] as connection, suppress(OSError):
        if not connection.recv(1):
            continue
        if counter:
            with socket.create_connection(counter[0], 0.5) as upstream:
                upstream.sendall(b"?")
                connection.sendall(upstream.recv(20))
            continue
        count += 1
        if "LIMIT" in os.environ:
            from antithesis.assertions import always, sometimes

            always(count < int(os.environ["LIMIT"]), "below the limit", {"count": count})
            sometimes(count < 0, "negative", {})
            sometimes(count > 0, "positive", {})
        connection.sendall(b"%d" % count)
