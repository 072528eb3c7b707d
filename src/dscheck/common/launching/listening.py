"""Keeps other computers from connecting to a program that listens on all interfaces.

A network namespace would also cut the program off from the test's clients and relays, and from the servers
that the user names. So a seccomp filter stops the program at each `listen`, and the supervisor makes a socket
with the address 0.0.0.0 or :: drop every packet that has not come through the loopback device. Those from
this computer all have, whichever of its addresses they name. A socket with any other address stays as it is.
"""

import _socket  # `socket` is slow to import
import ctypes
import os
import re
import struct
from contextlib import ExitStack, suppress
from typing import Final

from dscheck.common.launching.linux import call_kernel, renounce_privileges

with suppress(ImportError):  # Windows lacks it
    from fcntl import ioctl

_PROCESSORS: Final = {"x86_64": (0xC000003E, 317, 50), "aarch64": (0xC00000B7, 277, 201)}
"""Seccomp's id of each, and its numbers of the calls `seccomp` and `listen`."""
_WILDCARDS: Final = ("0.0.0.0", "::", "::ffff:0.0.0.0")

# Constants from Linux's headers.
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06
_NOTIFY, _ALLOW = 0x7FC00000, 0x7FFF0000
_SET_MODE_FILTER: Final = 1
_FILTER_FLAGS: Final = 0b1100
"""NEW_LISTENER, and SPEC_ALLOW, without which older kernels slow the program down."""
_RECEIVE, _SEND = 0xC0502100, 0xC0182101
_CONTINUE: Final = 1
_PIDFD_OPEN, _PIDFD_GETFD = 434, 438
_SO_ATTACH_FILTER: Final = 26
_DEVICE_TYPE, _LOOPBACK = 0xFFFFF01C, 772
_NOTIFICATION: Final = struct.Struct("=QI4x16xI44x")
"""Its id, the calling thread, and the call's first argument."""
_HEAD: Final = struct.Struct("HP")


def watch_listening() -> int | None:
    """Return a descriptor that is readable while a descendant waits for `admit_listener`, if possible."""
    with suppress(OSError, KeyError):
        processor, seccomp, listen = _PROCESSORS[os.uname().machine]
        program = _assemble(
            (_LOAD, 0, 0, 4),  # the processor
            (_JUMP_IF_EQUAL, 0, 3, processor),
            (_LOAD, 0, 0, 0),  # the call's number
            (_JUMP_IF_EQUAL, 0, 1, listen),
            (_RETURN, 0, 0, _NOTIFY),
            (_RETURN, 0, 0, _ALLOW),
        )
        renounce_privileges()
        return call_kernel("seccomp", seccomp, _SET_MODE_FILTER, _FILTER_FLAGS, program)
    return None


def admit_listener(notifications: int) -> None:
    """Let one call of `listen` go on, after restricting its socket."""
    with suppress(OSError):  # the caller has been killed
        ioctl(notifications, _RECEIVE, notification := bytearray(_NOTIFICATION.size))
        number, thread, descriptor = _NOTIFICATION.unpack(notification)
        with suppress(OSError):  # a container may deny access to the socket
            _drop_remote_packets(thread, descriptor)
        ioctl(notifications, _SEND, struct.pack("=QqiI", number, 0, 0, _CONTINUE))


def _drop_remote_packets(thread: int, descriptor: int) -> None:
    with open(f"/proc/{thread}/status", "rb") as status, ExitStack() as stack:
        process = call_kernel(
            "pidfd_open", _PIDFD_OPEN, int(re.findall(rb"\nTgid:\t(\d+)", status.read())[0]), 0
        )
        stack.callback(os.close, process)
        listener = _socket.socket(fileno=call_kernel("pidfd_getfd", _PIDFD_GETFD, process, descriptor, 0))
        stack.callback(listener.close)
        address = listener.getsockname()
        if isinstance(address, tuple) and address[0] in _WILDCARDS:
            program = _assemble(
                (_LOAD, 0, 0, _DEVICE_TYPE),
                (_JUMP_IF_EQUAL, 0, 1, _LOOPBACK),
                (_RETURN, 0, 0, 0xFFFFFFFF),  # the number of bytes to keep
                (_RETURN, 0, 0, 0),
            )
            listener.setsockopt(_socket.SOL_SOCKET, _SO_ATTACH_FILTER, bytes(program)[: _HEAD.size])


def _assemble(*steps: tuple[int, int, int, int]) -> ctypes.Array[ctypes.c_char]:
    """Return a filter in classic BPF: a `struct sock_fprog`, which points to the steps that follow it."""
    code = b"".join(struct.pack("HBBI", *step) for step in steps)
    program = ctypes.create_string_buffer(bytes(_HEAD.size) + code)
    _HEAD.pack_into(program, 0, len(steps), ctypes.addressof(program) + _HEAD.size)
    return program
