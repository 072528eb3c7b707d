"""A server for `test_servers.py`, on plain sockets. Its first argument selects a way to go wrong."""

import ctypes
import errno
import json
import os
import select
import signal
import socket
import sys
import threading

ECHO_PORT, UNUSED_PORT = 7, 9
mode, own, *others = sys.argv[1:]
host, port = own.split(":")
peer = others[0].split(":")[0] if others else host
elements = []


def echo_streams(listener):
    while True:
        with listener.accept()[0] as connection:
            connection.sendall(connection.makefile("rb").read())


def echo_datagrams(receiver):
    while True:
        receiver.sendto(*receiver.recvfrom(100))


def find_error(action, *arguments):
    try:
        action(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return None


def use_sockets():
    found, large = {}, os.urandom(1_000_000)
    for name, address in {"remote": peer, "local": "127.0.0.1"}.items():
        with socket.create_connection((address, ECHO_PORT)) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sendmsg([large[:10], large[10:20]])
            read_end, write_end = os.pipe()
            os.write(write_end, large[20:30])
            os.splice(read_end, connection.fileno(), 10)
            copy = ctypes.CDLL(None).memfd_create(b"copy", 0)
            os.write(copy, large)
            os.sendfile(connection.fileno(), copy, 30, 600_000 - 30)
            connection.sendall(large[600_000:])
            connection.shutdown(socket.SHUT_WR)
            ends = [connection.getsockname()[0], *connection.getpeername()]
            found[name] = [*ends, connection.makefile("rb").read() == large]
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            sender.sendto(b"a", (address, ECHO_PORT))
            data, source = sender.recvfrom(100)
            sender.connect((address, ECHO_PORT))
            sender.send(b"b")
            found[f"{name} datagrams"] = [data.decode(), source[1], sender.recv(100).decode()]
        found[f"{name} unused"] = find_error(socket.socket().connect, (address, UNUSED_PORT))
    with socket.socket() as connection:
        connection.setblocking(False)
        started = find_error(connection.connect, (peer, UNUSED_PORT))
        was_writable = bool(select.select([], [connection], [], 0)[1])
        select.select([], [connection], [])
        error = errno.errorcode[connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]
        found["without blocking"] = [started, was_writable, error]
    found["foreign bind"] = find_error(socket.socket().bind, (peer, 0))
    with socket.socket(socket.AF_INET6) as connection:
        connection.connect((f"::ffff:{peer}", ECHO_PORT))
        found["IPv6"] = [connection.getsockname()[0], connection.getpeername()[0]]
    with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as sender:
        sender.connect((f"::ffff:{peer}", ECHO_PORT))
        sender.send(b"c")
        found["IPv6 datagrams"] = [sender.getsockname()[0], sender.recvfrom(100)[1][0]]
    return found | {"signals": wait_for_signal()}


def wait_for_signal():
    """As PostgreSQL does."""
    mask = ctypes.c_uint64(1 << (signal.SIGUSR1 - 1))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    with select.epoll() as waiting:
        waiting.register(ctypes.CDLL(None).signalfd(-1, (ctypes.c_uint64 * 16)(mask), 0), select.EPOLLIN)
        threading.Timer(0.01, signal.pthread_kill, [threading.get_ident(), signal.SIGUSR1]).start()
        return len(waiting.poll(0.1))


def serve(connection):
    for line in connection.makefile():
        name, *arguments = json.loads(line)
        reply = {"ok": True}
        if name == "add":
            elements.extend(arguments)
            if mode == "exits":
                os._exit(3)
        elif name == "elements":
            reply = {"no": "never"} if mode == "unreadable" else {"ok": elements}
        elif name == "use_sockets":
            reply = {"ok": use_sockets()}
        connection.sendall(json.dumps(reply).encode() + b"\n")


if mode == "broken":
    sys.exit("no configuration")
if mode == "sharing":
    with open("lock", "w") as file:
        file.write(own)
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(("0.0.0.0", ECHO_PORT))
threading.Thread(target=echo_datagrams, args=[datagrams]).start()
listener = socket.create_server(("::", ECHO_PORT), family=socket.AF_INET6, dualstack_ipv6=True)
threading.Thread(target=echo_streams, args=[listener]).start()
server = socket.create_server((host, int(port)))
while True:
    threading.Thread(target=serve, args=[server.accept()[0]]).start()
