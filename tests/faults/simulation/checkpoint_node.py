"""A set with a log and periodic checkpoints, for `test_stalls.py`. Arguments: MODE FILE ADDRESS.

In the mode `early`, an entry counts as applied just before it is. There is no system call in between.
"""

import _thread
import ctypes
import json
import os
import select
import socket
import sys
import time

mode, path, address = sys.argv[1:]
state = {"applied": 0, "elements": []}
read_clock = ctypes.CDLL(None).clock_gettime  # unlike `time.time`, it releases the GIL


def apply(element):
    applied = state["applied"] + 1
    if mode == "early":
        state["applied"] = applied
    read_clock(time.CLOCK_REALTIME, (ctypes.c_long * 2)())
    state.update(applied=applied, elements=[*state["elements"], element])


def save_checkpoints():
    while True:
        time.sleep(0.1)
        with open(f"{path}.new", "w") as file:
            json.dump(dict(state), file)
        os.rename(f"{path}.new", path)


def handle(function, *arguments):
    if function == "add":
        os.write(log, b"%d\n" % arguments[0])
        apply(arguments[0])
    return {"ok": state["elements"]}


if os.path.exists(path):
    with open(path) as checkpoint:
        state = json.load(checkpoint)
log = os.open(f"{path}.log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
entries = list(map(int, os.read(log, 2**20).split()))
for entry in entries[state["applied"] :]:
    apply(entry)
if state["elements"] != entries:
    sys.exit("the checkpoint lacks an entry")
_thread.start_new_thread(save_checkpoints, ())
host, port = address.split(":")
listener = socket.create_server((host, int(port)))
connections = []
while True:
    for ready in select.select([listener, *connections], [], [])[0]:
        if ready is listener:
            connections.append(listener.accept()[0])
            continue
        try:
            if line := ready.recv(65536):
                ready.sendall(json.dumps(handle(*json.loads(line))).encode() + b"\n")
                continue
        except OSError:
            pass
        connections.remove(ready)
        ready.close()
