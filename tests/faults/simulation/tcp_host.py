"""The program on each host of `two_hosts.py`. It executes lines of Python, and replies with their results.

Its arguments are the other host's address and, in a simulation, the port on which the lines arrive.
"""

import errno
import fcntl
import os
import select
import signal
import socket
import struct
import sys
import termios
import threading
import time

PEER, *CONTROL_PORT = sys.argv[1:]
QUIET_SECONDS = 0.5
"""How long it watches for something that must not happen."""
EVENTS = {name: getattr(select, f"POLL{name}") for name in ("IN", "OUT", "RDHUP", "HUP", "ERR")}


def configure(connection, **options):
    """Set options by their short names, such as `KEEPALIVE=1` or `KEEPIDLE=1`."""
    for name, value in options.items():
        if name == "LINGER":
            value = struct.pack("ii", 1, value)
        elif name == "SNDTIMEO":
            value = struct.pack("ll", 0, value * 1000)
        if hasattr(socket, f"SO_{name}"):
            connection.setsockopt(socket.SOL_SOCKET, getattr(socket, f"SO_{name}"), value)
        else:
            connection.setsockopt(socket.IPPROTO_TCP, getattr(socket, f"TCP_{name}"), value)


def listen(backlog=8, **options):
    listener = socket.socket()
    configure(listener, REUSEADDR=1, **options)
    listener.bind(("0.0.0.0", scope["port"]))
    listener.listen(backlog)
    return listener


def connect(blocking=True, **options):
    connection = socket.socket()
    configure(connection, **options)
    connection.setblocking(blocking)
    try:
        connection.connect((PEER, scope["port"]))
    except BlockingIOError:
        if blocking:
            raise
    return connection


def poll(connection, mask, seconds):
    poller = select.poll()
    poller.register(connection, mask)
    found = sum(events for _, events in poller.poll(seconds and seconds * 1000))
    return " ".join(name for name, bit in EVENTS.items() if found & bit) or "nothing"


def events(connection):
    """Return the events of a socket on which nothing more happens."""
    time.sleep(QUIET_SECONDS)
    return poll(connection, sum(EVENTS.values()), 0)


def wait(connection, name):
    """Wait for an event, and return all that are then pending."""
    poll(connection, EVENTS[name], None)
    return events(connection)


def error(connection):
    return errno.errorcode.get(connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), "no error")


def count_unsent(connection):
    return struct.unpack("i", fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)))[0]


def fill(connection):
    """Send until the socket stays unwritable. Return whether that happened within 20 MB."""
    scope["sent"] = 0
    while scope["sent"] < 20_000_000:
        try:
            scope["sent"] += connection.send(bytes(50_000), socket.MSG_DONTWAIT)
        except BlockingIOError:
            if poll(connection, select.POLLOUT, QUIET_SECONDS) == "nothing":
                return True
    return False


def drain(connection):
    """Read to the end of the stream, and return the number of bytes."""
    return sum(map(len, iter(lambda: connection.recv(1 << 16), b"")))


def interrupt(function):
    """Call a function, and raise an error from a signal handler if it blocks."""

    def fail(*_):
        raise OSError(errno.EINTR, "")

    signal.signal(signal.SIGALRM, fail)
    signal.setitimer(signal.ITIMER_REAL, QUIET_SECONDS)
    return function()


class Background(threading.Thread):
    def __init__(self, line):
        super().__init__(daemon=True)
        self.line = line
        self.start()

    def run(self):
        self.outcome = execute(self.line)

    def is_blocked(self):
        self.join(QUIET_SECONDS)
        return self.is_alive()

    def result(self):
        self.join()
        return self.outcome


def execute(line):
    try:
        if line.split()[1:2] == ["="]:
            return exec(line, scope) or ""
        result = eval(line, scope)
        return "" if result is None else str(result)
    except Exception as failure:
        return errno.errorcode.get(getattr(failure, "errno", None), repr(failure))


def serve(lines, write):
    for line in lines:
        write(execute(line.strip()).encode() + b"\n")


scope = dict(globals())
if CONTROL_PORT:
    control = socket.create_server(("0.0.0.0", int(CONTROL_PORT[0]))).accept()[0]
    serve(control.makefile(), control.sendall)
    signal.pause()
else:
    serve(sys.stdin, lambda reply: os.write(1, reply))
