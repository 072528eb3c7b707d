"""Small programs for `test_linux_calls.py`. Each returns what it has seen, which must be the same under the
supervisor as on Linux. The arguments name those to run."""

import ctypes
import errno
import mmap
import os
import select
import signal
import socket
import struct
import sys
import threading
import time
from socket import AF_INET, AF_INET6, IPPROTO_TCP, SOL_SOCKET

libc = ctypes.CDLL(None, use_errno=True)
LARGE = bytes(range(256)) * 8192


def attempt(action, *arguments):
    try:
        return action(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def call(name, *arguments):
    result = getattr(libc, name)(*arguments)
    return errno.errorcode[ctypes.get_errno()] if result == -1 else result


def connect():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return socket.create_connection(listener.getsockname()), listener.accept()[0]


def later(action, *arguments):
    thread = threading.Timer(0.01, action, arguments)
    thread.start()
    return thread


def create(family, *options):
    created = socket.socket(family)
    for option in options:
        created.setsockopt(*option, 1)
    return created


def see_options():
    listener = create(AF_INET, (SOL_SOCKET, socket.SO_KEEPALIVE), (IPPROTO_TCP, socket.TCP_NODELAY))
    listener.setsockopt(IPPROTO_TCP, socket.TCP_KEEPIDLE, 7)
    listener.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 20_000))
    listener.listen()
    client = socket.create_connection(("127.0.0.1", listener.getsockname()[1]))
    accepted = listener.accept()[0]
    options = [(IPPROTO_TCP, name) for name in (socket.TCP_NODELAY, socket.TCP_KEEPIDLE, socket.TCP_KEEPCNT)]
    options += [(SOL_SOCKET, name) for name in (socket.SO_KEEPALIVE, socket.SO_DOMAIN, socket.SO_PROTOCOL)]
    seen = [end.getsockopt(*option) for end in (accepted, client) for option in options]
    return seen, attempt(client.setsockopt, IPPROTO_TCP, socket.TCP_KEEPIDLE, 0), attempt(accepted.recv, 1)


def see_conflicts_of_ports():
    only_ipv6 = (socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
    hosts = [(AF_INET, "0.0.0.0"), (AF_INET, "127.0.0.1"), (AF_INET6, "::"), (AF_INET6, "::1")]
    hosts += [(AF_INET6, "::", only_ipv6), (AF_INET6, "::ffff:127.0.0.1")]
    seen = []
    for reuse in ([], [(SOL_SOCKET, socket.SO_REUSEADDR)], [(SOL_SOCKET, socket.SO_REUSEPORT)]):
        for family, host, *options in hosts:
            for other_family, other_host, *other_options in hosts:
                with (
                    create(family, *options, *reuse) as one,
                    create(other_family, *other_options, *reuse) as other,
                ):
                    one.bind((host, 7000))
                    error = attempt(other.bind, (other_host, 7000))
                    seen.append(error or (one.listen(), attempt(other.listen)))
    return seen


def see_both_families():
    listener, seen = socket.create_server(("::", 7001), family=AF_INET6, dualstack_ipv6=True), []
    for host in ("::1", "127.0.0.1", "127.0.0.9", "::ffff:127.0.0.1"):
        client = socket.create_connection((host, 7001))
        accepted, address = listener.accept()
        client.send(b"a")
        seen += [address[0], accepted.getsockname(), client.getpeername(), accepted.recvfrom(1)]
        seen.append(address[1] == client.getsockname()[1])
    return seen


def see_refused_datagrams():
    sender = socket.socket(type=socket.SOCK_DGRAM)
    sender.connect(("127.0.0.1", 7002))
    return sender.send(b"a"), attempt(sender.recv, 1), attempt(sender.send, bytes(70_000))


def see_refusal_in_a_poll_that_does_not_wait():
    client, poller, event = socket.socket(), select.epoll(), (ctypes.c_uint32 * 3)()
    client.setblocking(False)
    result = client.connect_ex(("127.0.0.1", 7006))
    poller.register(client)
    select.select([], [client], [])
    return result, call("epoll_pwait", poller.fileno(), event, 1, 0, None), event[0]


def see_agreement_of_clocks():
    precise, zoned, stored = (ctypes.c_long * 2)(), (ctypes.c_long * 2)(), ctypes.c_long()
    seen = set()
    for _ in range(100):  # so that some reads are trapped
        before = time.time_ns() // 1000
        results = libc.gettimeofday(precise, None), libc.gettimeofday(zoned, ctypes.byref(stored))
        first, second = (seconds * 10**6 + fraction for seconds, fraction in (precise, zoned))
        seen.add((results, before <= first <= second <= time.time_ns() // 1000))
        seen.add(precise[0] - 1 <= libc.time(ctypes.byref(stored)) == stored.value <= libc.time(None))
    return sorted(map(str, seen))


def see_large_allocations():
    file, size = ctypes.CDLL(None).memfd_create(b"log", 0), 4 << 20  # some builds of `os` lack it
    os.write(file, b"ab")
    os.posix_fallocate(file, 1, size)
    errors = attempt(os.posix_fallocate, file, -1, size), attempt(os.posix_fallocate, os.pipe()[1], 0, size)
    return os.fstat(file).st_size, os.pread(file, 3, 0), os.pread(file, 3, size), errors


def see_reuse_of_descriptors():
    """The supervisor must neither keep a closed file open, nor take it for the next one with its number."""
    seen = []
    for number in (40, 127, 128):
        for close in (
            os.close,
            lambda number: os.closerange(number - 1, number + 2),
            lambda number: os.dup2(0, number),
            lambda number: os.dup2(0, number, inheritable=False),
        ):
            reader, writer = os.pipe2(os.O_NONBLOCK)
            os.dup2(writer, number)
            os.close(writer)
            os.write(number, b"a")
            close(number)
            seen.append((os.read(reader, 9), attempt(os.read, reader, 9)))
            os.close(reader)
    return seen


def see_ends_of_connections():
    fresh = socket.socket()
    seen = [attempt(fresh.recv, 1), attempt(fresh.shutdown, socket.SHUT_WR), attempt(fresh.getpeername)]
    near, far = connect()
    far.close()
    seen += [near.recv(1), near.send(b"a"), time.sleep(0.05), attempt(near.send, b"b")]
    near, far = connect()
    far.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    far.close()
    seen += [attempt(near.recv, 1), near.recv(1), attempt(near.send, b"a")]
    near, far = connect()
    far.shutdown(socket.SHUT_RD)
    return [*seen, near.send(b"a"), near.sendto(b"b", ("127.0.0.1", 1))]


def see_connections_without_blocking():
    listener, seen = socket.create_server(("127.0.0.1", 7004)), []
    checks = [
        ("getsockopt", SOL_SOCKET, socket.SO_ERROR),
        ("connect", listener.getsockname()),
        ("send", b"a"),
    ]
    for port in (7004, 7005):
        for name, *arguments in checks:
            client, waiting = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK), select.epoll()
            waiting.register(client, select.EPOLLOUT | select.EPOLLET)
            waiting.poll(0)
            seen += [client.connect_ex(("127.0.0.1", port)), len(waiting.poll())]
            seen += [attempt(getattr(client, name), *arguments), attempt(client.recv, 1)]
            seen.append(client.connect_ex(("127.0.0.1", port)))
    return seen


def see_events_of_a_refusal():
    client, seen = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK), []
    client.connect_ex(("127.0.0.1", 7005))

    def see_events(events):
        for poller in (select.poll(), select.epoll()):
            poller.register(client, events)
            seen.append(poller.poll()[0][1])

    see_events(select.POLLOUT)
    see_events(select.POLLIN | select.POLLOUT)
    seen.append(client.getsockopt(SOL_SOCKET, socket.SO_ERROR))
    see_events(select.POLLOUT)
    return seen


def see_writes_that_are_not_read():
    seen = []
    for size, count, send_buffer in ((400_000, 1, None), (1000, 80, None), (40_000, 1, 4096)):
        near, far = connect()
        if send_buffer:
            near.setsockopt(SOL_SOCKET, socket.SO_SNDBUF, send_buffer)
        near.settimeout(10 if count > 1 else None)  # Python then polls before each write
        for _ in range(count):
            near.sendall(bytes(size))
        seen.append(len(far.recv(size * count, socket.MSG_WAITALL)))
    return seen


def see_futexes():
    futex, wait, wake = 202, 0, 1
    page = mmap.mmap(-1, 4096)
    word = ctypes.byref(ctypes.c_int.from_buffer(page))
    if not (child := os.fork()):
        os._exit(call("syscall", futex, word, wait, 0, (ctypes.c_long * 2)(10, 0)) != 0)
    while not (ended := os.waitpid(child, os.WNOHANG))[0]:
        call("syscall", futex, word, wake, 1)  # the word stays as it is
        time.sleep(0.01)
    return ended[1], call("syscall", futex, word, wait, 0, (ctypes.c_long * 2)(0, 2 * 10**9))


def see_whole_transfers():
    seen = []
    for near, far in (connect(), socket.socketpair()):
        thread = later(lambda near=near, seen=seen: seen.append(near.sendmsg([LARGE[:9], LARGE[9:]])))
        received = far.recv(len(LARGE), socket.MSG_WAITALL)
        thread.join()
        near.send(b"a")
        later(near.send, b"bc")
        seen += [received == LARGE, far.recv(2, socket.MSG_WAITALL)]
        later(near.close)
        seen.append(far.recv(5, socket.MSG_WAITALL))
    near, far = socket.socketpair()
    return [*seen, sum(near.send(b"a") for _ in range(100))]


def see_partial_transfers():
    near, far = socket.socketpair()
    far.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 20_000))
    near.send(b"a")
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    read_end, write_end = os.pipe()
    written = os.write(write_end, LARGE)
    signal.setitimer(signal.ITIMER_REAL, 0)
    return written, len(os.read(read_end, len(LARGE))), far.recv(2, socket.MSG_WAITALL)


def see_copies():
    near, far = connect()
    with open("source", "wb+", buffering=0) as file, open("target", "wb+") as target:
        file.write(LARGE)
        file.seek(5)
        seen = []
        thread = later(lambda: seen.append(os.sendfile(near.fileno(), file.fileno(), None, 1 << 30)))
        received = far.recv(len(LARGE) - 5, socket.MSG_WAITALL)
        thread.join()
        seen += [received == LARGE[5:], file.tell(), os.sendfile(1, file.fileno(), 65, 3)]
        read_end, write_end = os.pipe()
        later(near.send, b"abcdef")
        seen += [os.splice(far.fileno(), write_end, 100), os.splice(read_end, 1, 2)]
        seen += [os.splice(read_end, target.fileno(), 2), os.splice(read_end, far.fileno(), 9), near.recv(9)]
        return seen, attempt(os.splice, read_end, far.fileno(), 1, None, None, os.SPLICE_F_NONBLOCK)


def see_batches():
    buffers = [ctypes.create_string_buffer(text, 2) for text in (b"ab", b"cd")]
    vectors = [(ctypes.c_long * 2)(ctypes.addressof(buffer), 2) for buffer in buffers]
    words = [word for vector in vectors for word in (0, 0, ctypes.addressof(vector), 1, 0, 0, 0, 0)]
    headers, seen, wait_for_one = (ctypes.c_long * 16)(*words), [], 0x10000
    for near, far in (connect(), socket.socketpair(type=socket.SOCK_DGRAM)):
        seen += [
            call("sendmmsg", near.fileno(), headers, 2, 0),
            headers[7],
            headers[15],
            far.recv(2),
            far.recv(2),
        ]
        later(near.send, b"e")
        seen += [call("recvmmsg", far.fileno(), headers, 2, wait_for_one, None), buffers[0].raw]
    return seen


def see_named_pipes():
    def write():
        with open("pipe", "w") as file:
            file.write("a")

    def read():
        descriptor = os.open("pipe", os.O_RDONLY)
        os.set_blocking(descriptor, False)
        seen.append(attempt(os.read, descriptor, 1) != b"")  # there is a writer by now
        select.select([descriptor], [], [])
        os.close(descriptor)

    os.mkfifo("pipe")
    seen = [attempt(os.open, "pipe", os.O_WRONLY | os.O_NONBLOCK)]
    for first, second in ((write, read), (read, write)):
        thread = later(second)
        first()
        thread.join()
    return seen


def see_calls_that_return_at_once():
    read_end, write_end = os.pipe()
    listener, (near, _far) = socket.create_server(("127.0.0.1", 0)), connect()
    invalid = (ctypes.c_long * 2)(0, 2 * 10**9)
    seen = [os.read(read_end, 0), attempt(os.read, write_end, 1), attempt(os.write, read_end, b"a")]
    seen += [attempt(listener.recv, 1), attempt(near.accept), attempt(near.recv, 1, socket.MSG_ERRQUEUE)]
    return seen, call("nanosleep", invalid, None), attempt(time.clock_gettime, 99)


def see_interrupted_waits():
    read_end, write_end = os.pipe()
    if not (child := os.fork()):
        os._exit(len(os.read(read_end, 1)))
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    seen = [call("waitpid", child, None, 0), call("read", read_end, b" ", 1)]
    signal.siginterrupt(signal.SIGALRM, False)
    threading.Timer(0.05, os.write, [write_end, b"a"]).start()
    seen.append(call("waitpid", child, None, 0) == child)
    signal.setitimer(signal.ITIMER_REAL, 10**6 + 0.001)
    return seen, signal.alarm(0) <= 10**6


def see_full_queues():
    seen = []
    for family, address in ((socket.AF_UNIX, "listener"), (AF_INET, ("127.0.0.1", 7003))):
        listener, first, second = (socket.socket(family) for _ in range(3))
        listener.bind(address)
        listener.listen(0)
        first.connect(address)
        later(listener.accept)
        seen.append(second.connect_ex(address))
    return seen


def see_signal_descriptors():
    descriptor = call("signalfd", -1, (ctypes.c_uint64 * 16)(1 << (signal.SIGUSR1 - 1)), 0)
    later(libc.sigqueue, os.getpid(), signal.SIGUSR1, 0)
    seen = [os.read(descriptor, 128)[0]]
    os.kill(os.getpid(), signal.SIGUSR1)
    seen.append(select.select([os.pipe()[0]], [], [], 0.01))
    return seen, len(select.select([descriptor], [], [])[0])


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    for name in sys.argv[1:]:
        print(name, globals()[name](), flush=True)
