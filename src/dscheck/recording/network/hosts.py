"""Hosts that the nodes of a system run on. These base classes use loopback and support no faults.

Systems start their servers and open their connections through a `Host`. So the same code works with the
subclasses in `namespaces` and `proxies`, which route the traffic through a process that injects faults.
"""

import socket
from collections.abc import Callable, Sequence
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.recording.clocks import Clock


class Host:
    """The place where a node runs. By default, all nodes share this machine's loopback interface."""

    address = "127.0.0.1"
    has_own_network = False
    """Whether it is a network namespace, which no other computer reaches."""
    clock: Clock | None = None
    """The host's fake clock, if the run has clock faults."""

    def enter(self) -> None:
        """Move the calling thread, or a newly forked process, to this host."""

    def reached_at(self, port: int) -> int:
        """Return the port that others must connect to in order to reach `port` on this host."""
        return port

    def run[T](self, function: Callable[[], T]) -> T:
        """Call `function` on this host. A socket that it creates belongs to this host, in any thread."""
        return function()

    def connect(self, address: str, port: int, timeout: float) -> socket.socket:
        """Open a connection from this host, with a timeout in seconds. Raises OSError."""
        return self.run(lambda: socket.create_connection((address, port), timeout))

    def close(self) -> None:
        if self.clock is not None:
            self.clock.close()


class Network:
    """Hosts on the loopback, which are always connected."""

    description: str = ""
    """A note for the user on how the network is set up."""
    affected: int = 0
    """The number of packets or messages that faults had affected at the last call of `shape`."""

    def __init__(self, size: int = 1) -> None:
        self.hosts: Sequence[Host] = [Host() for _ in range(size)]

    def reached_at(self, ports: Sequence[int]) -> list[str]:
        """Return the `address:port` at which others reach each host, given one listening port for each."""
        pairs = zip(self.hosts, ports, strict=True)
        return [f"{host.address}:{host.reached_at(port)}" for host, port in pairs]

    def admit_clients(self) -> None:
        """Until `close`, let the calling thread reach every host with ordinary sockets.

        That extends to the threads and processes that it starts. Faults between the hosts spare them.
        """

    def shape(self, **faults: Any) -> None:
        """Replace the active network faults, as in `shape(delay=0.1)` or `shape(cut=[(0, 1)])`.

        `cut` has pairs of a source and a target host, and `delay` is in seconds. `loss`, `duplication` and
        `reset` are probabilities for each packet. A call without arguments heals the network.
        """
        raise DscheckError("network faults are not possible on the loopback interface")

    def close(self) -> None:
        for host in self.hosts:
            host.close()
