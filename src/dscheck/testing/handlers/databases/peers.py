"""Finds the user at the other end of a connection on loopback.

The relay of a private server admits the test's own user without a password, as PostgreSQL's `peer` does. So
a client needs only `db.host` and `db.port`, and the machine's other users still stay out.
"""

import os
import socket
import struct
import sys
from contextlib import suppress
from typing import Final

_NETLINK_SOCK_DIAG: Final = 4
_SOCK_DIAG_BY_FAMILY: Final = 20
_IS_REQUEST: Final = 1
_ANY: Final = 0xFFFFFFFF
_HEADER: Final = struct.Struct("=IHH8x")
"""nlmsghdr: the length, the type and the flags."""
_REQUEST: Final = struct.Struct("=BB2xI36s4xII")
"""inet_diag_req_v2: the family, the protocol, the states, both ends, and a cookie of two words."""
_ENDS: Final = struct.Struct("!HH16s16s")
_REPLY: Final = struct.Struct("=xB62xII")
"""inet_diag_msg: the state, the user and the inode."""
_ESTABLISHED: Final = 1


def is_own_user(connection: socket.socket) -> bool:
    """Return whether this process's user has opened an accepted connection. False if that is unknown.

    It uses sock_diag(7), because reading /proc/net/tcp takes milliseconds.
    """
    if sys.platform != "linux":
        return False
    with suppress(OSError, struct.error):
        (peer, peer_port), (own, own_port) = connection.getpeername(), connection.getsockname()
        ends = _ENDS.pack(peer_port, own_port, socket.inet_aton(peer), socket.inet_aton(own))
        request = _REQUEST.pack(socket.AF_INET, socket.IPPROTO_TCP, _ANY, ends, _ANY, _ANY)
        with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, _NETLINK_SOCK_DIAG) as kernel:
            kernel.send(
                _HEADER.pack(_HEADER.size + len(request), _SOCK_DIAG_BY_FAMILY, _IS_REQUEST) + request
            )
            reply = kernel.recv(4096, socket.MSG_DONTWAIT)
        if _HEADER.unpack_from(reply)[1] == _SOCK_DIAG_BY_FAMILY:
            state, user, inode = _REPLY.unpack_from(reply, _HEADER.size)
            # A closed socket is reported as root's, and a listener stands in for a missing one.
            return bool(state == _ESTABLISHED and inode and user == os.geteuid())
    return False
