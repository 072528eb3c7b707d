"""A durable set for `test_steps.py`, which one node at a time serves. Arguments: BUG VERSION FILE ADDRESS."""

import json
import os
import select
import signal
import socket
import sys

bug, version, path, address = sys.argv[1:]
state = {"elements": [], "leads": path.endswith("-0")}


def save():
    with open(f"{path}.new", "w") as file:
        json.dump(state | {"version": version}, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(f"{path}.new", path)
    folder = os.open(os.path.dirname(path), os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def copy(elements, purpose):
    return elements[1:] if bug == purpose else elements


def handle(function, *arguments):
    if function in ("leads", "version"):
        return {"ok": state["leads"] if function == "leads" else version}
    if function == "exit":
        sys.exit(0)
    if function == "retire":
        state["leads"] = False
    elif function == "take_over":
        if not state["leads"]:
            state.update(leads=True, elements=copy(arguments[0], "move"))
    elif not state["leads"]:
        return {"no": "not the leader"}
    elif function == "add":
        state["elements"].append(arguments[0])
    elif function == "snapshot":
        state["elements"] = copy(state["elements"], "snapshot")
    save()
    return {"ok": state["elements"]}


def shut_down(*_):
    print("shutting down", flush=True)
    sys.exit(0)


print("version", version, flush=True)
if version == "broken":
    sys.exit(1)
if os.path.exists(path):
    with open(path) as file:
        state = json.load(file)
    if state["version"] != version:
        state["elements"] = copy(state["elements"], "upgrade")
signal.signal(signal.SIGTERM, shut_down)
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
