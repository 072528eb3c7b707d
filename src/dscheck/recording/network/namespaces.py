"""A network in which each node has its own Linux network namespace.

The hosts have the addresses 10.0.0.1, 10.0.0.2 and so on, and each has a TUN device. The process `switch`
holds the descriptors of all these, and so forwards, drops or delays every packet between two hosts. One
further host, after those of the nodes, is for clients that open their own sockets.

The namespaces are anonymous, so the kernel removes them when dscheck's last process exits. The machine's own
interfaces and firewall rules are never changed.

A client that uses `open_connection` connects from inside its node's namespace, so it still reaches an
isolated leader. All this also works in a user namespace.
"""

import os
import socket
import struct
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.linux import call_libc
from dscheck.recording.network import switch
from dscheck.recording.network.faulty import FaultyNetwork
from dscheck.recording.network.hosts import Host

with suppress(ImportError):  # Windows lacks it
    import fcntl

# Constants from Linux's headers. The SIOC requests get and set an interface's flags, address and netmask.
_CLONE_NEWNET: Final = 0x40000000
_OWN_NAMESPACE: Final = "/proc/thread-self/ns/net"
_TUN: Final = "/dev/net/tun"
_TUNSETIFF: Final = 0x400454CA
_TUN_FLAGS: Final = 0x1001
"""IFF_TUN | IFF_NO_PI: the device carries bare IP packets."""
_SIOCGIFFLAGS: Final = 0x8913
_SIOCSIFFLAGS: Final = 0x8914
_SIOCSIFADDR: Final = 0x8916
_SIOCSIFNETMASK: Final = 0x891C
_IFF_UP: Final = 1


class NamespaceHost(Host):
    has_own_network = True

    def __init__(self, number: int) -> None:
        """Raises OSError if creating a namespace is not permitted."""
        self.address = f"10.0.0.{number}"
        with ThreadPoolExecutor(1) as thread:  # a temporary thread, because it stays in the new namespace
            self._namespace, self.device = thread.submit(_create_namespace, self.address).result()

    def enter(self) -> None:
        call_libc("setns", self._namespace, _CLONE_NEWNET)

    def run[T](self, function: Callable[[], T]) -> T:
        with ThreadPoolExecutor(1) as thread:  # a temporary thread: leaving a namespace may be forbidden
            thread.submit(self.enter).result()
            return thread.submit(function).result()

    def close(self) -> None:
        super().close()
        os.close(self._namespace)


class NamespaceNetwork(FaultyNetwork):
    description = "each node has its own network namespace"

    def __init__(self, size: int) -> None:
        """Raises DscheckError, with the reason, if namespaces are not available."""
        if sys.platform != "linux":
            raise DscheckError("network namespaces are only available on Linux")
        try:
            *hosts, self._client_host = (NamespaceHost(number) for number in range(1, size + 2))
        except OSError as error:
            raise DscheckError(
                f"network namespaces with {_TUN} are not permitted ({error}). Run as root, or prefix the "
                "command with `unshare --user --map-root-user`; in Docker, run as root with `docker run "
                f"--cap-add SYS_ADMIN --cap-add NET_ADMIN --device {_TUN}`"
            ) from error
        devices = [host.device for host in (*hosts, self._client_host)]
        super().__init__(hosts, switch.__file__, devices)
        for device in devices:  # the switch has inherited them
            os.close(device)
        self._original_namespace: int | None = None

    def admit_clients(self) -> None:
        if self._original_namespace is None:
            self._original_namespace = os.open(_OWN_NAMESPACE, os.O_RDONLY)
            self._client_host.enter()

    def close(self) -> None:
        if self._original_namespace is not None:
            # A user namespace may forbid the return. The thread then keeps a loopback interface of its own.
            with suppress(PermissionError):
                call_libc("setns", self._original_namespace, _CLONE_NEWNET)
            os.close(self._original_namespace)
        self._client_host.close()
        super().close()


def _create_namespace(address: str) -> tuple[int, int]:
    """Move this thread to a new namespace, and return descriptors of the namespace and its TUN device."""
    call_libc("unshare", _CLONE_NEWNET)
    return os.open(_OWN_NAMESPACE, os.O_RDONLY), _create_device(address)


def _create_device(address: str) -> int:
    """Create a TUN device with this address.

    Reading its descriptor yields the packets that the host sends.
    """
    # Each ioctl takes a `struct ifreq`: a name of 16 bytes, followed by flags or by a socket address.
    name = b"host"
    device = os.open(_TUN, os.O_RDWR)
    try:
        fcntl.ioctl(device, _TUNSETIFF, struct.pack("16sH22x", name, _TUN_FLAGS))
    except OSError as error:
        os.close(device)
        raise OSError(error.errno, f"ioctl TUNSETIFF: {error.strerror}") from error
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        for request, value in ((_SIOCSIFADDR, address), (_SIOCSIFNETMASK, "255.255.255.0")):
            payload = struct.pack("16sH2x4s16x", name, socket.AF_INET, socket.inet_aton(value))
            fcntl.ioctl(control, request, payload)
        for interface in (b"lo", name):  # bring both up: in a new namespace, even the loopback is down
            reply = fcntl.ioctl(control, _SIOCGIFFLAGS, struct.pack("16sH", interface, 0))
            _, flags = struct.unpack("16sH", reply)
            fcntl.ioctl(control, _SIOCSIFFLAGS, struct.pack("16sH", interface, flags | _IFF_UP))
    return device
