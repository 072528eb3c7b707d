"""A set for `test_half_open.py`. The first node stores it, and streams it to the second, which sends nothing.

The first argument is how the second node notices a dead connection: "keep-alive", "timeout" or "never".
Further words in it give the nodes these traits:

    busy        the second node wakes up ten times a second
    forgetful   the first node acknowledges every third element without storing it
    gated       the first node takes writes only while the second is connected
"""

import json
import os
import socket
import sys
import threading
import time
from contextlib import suppress
from itertools import count

(mode, *traits), own, first = sys.argv[1].split(), *sys.argv[2:]
STREAM = (first.split(":")[0], 7)
elements, replicas, lock = set(), [], threading.Lock()
additions = count()


def push():
    for replica in replicas:
        with suppress(OSError):
            replica.sendall(json.dumps(list(elements)).encode() + b"\n")


def lead(listener):
    while True:
        replica = listener.accept()[0]
        with lock:
            replicas.append(replica)
            push()


def follow():
    while True:
        with (
            suppress(OSError),
            socket.create_connection(STREAM, 600 if mode == "timeout" else None) as primary,
        ):
            primary.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, mode == "keep-alive")
            for line in primary.makefile():
                elements.update(json.loads(line))
        time.sleep(0.05)


def tick():
    while "busy" in traits:
        time.sleep(0.1)


def serve(connection):
    for line in connection.makefile():
        name, *arguments = json.loads(line)
        reply = {"ok": list(elements) if name == "elements" else True}
        if name == "add" and own != first:
            reply = {"no": "a replica takes no writes"}
        elif name == "add" and "gated" in traits and not replicas:
            reply = {"no": "too few replicas"}
        elif name == "add" and "forgetful" in traits and next(additions) % 3 == 0:
            pass
        elif name == "add":
            with lock:
                os.mkdir(f"elements/{arguments[0]}")
                os.sync()
                elements.update(arguments)
                push()
        connection.sendall(json.dumps(reply).encode() + b"\n")


if own == first:
    os.makedirs("elements", exist_ok=True)
    elements.update(map(int, os.listdir("elements")))
    threading.Thread(target=lead, args=[socket.create_server(STREAM)]).start()
else:
    threading.Thread(target=follow).start()
    threading.Thread(target=tick).start()
server = socket.create_server((own.split(":")[0], int(own.split(":")[1])))
while True:
    threading.Thread(target=serve, args=[server.accept()[0]]).start()
