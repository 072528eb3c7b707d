"""A network of TCP proxies on the loopback interface, which needs no privileges.

A node that listens on port 7001 advertises another, say `reached_at(7001) == 41000`. The process `relay`
listens there, and forwards each connection to 7001. It knows the sending and the receiving host, so it can
cut, delay or reset the traffic between two hosts.

This only works for systems whose nodes can advertise a different address, and it cannot affect individual
packets. A single node has no peers, so it always gets a proxy, whose faults act between it and its clients.
"""

import os
import socket
from typing import Final

from dscheck.recording.network import relay
from dscheck.recording.network.faulty import FaultyNetwork
from dscheck.recording.network.hosts import Host

_SINGLE_NODE_DESCRIPTION: Final = "traffic between the clients and the server goes through proxies"


class ProxiedHost(Host):
    """A host whose processes are registered with the relay, so that it can attribute their connections."""

    def __init__(self, number: int, network: ProxyNetwork) -> None:
        self._number, self._network = number, network

    def enter(self) -> None:
        self._network.send({"process": os.getpid(), "host": self._number})

    def reached_at(self, port: int) -> int:
        return self._network.get_proxy_port(self._network.client_host, self._number, port)

    def connect(self, address: str, port: int, timeout: float) -> socket.socket:
        """Open a client's connection from this host, through a proxy unless it stays within the host."""
        proxy_port = self._network.resolve_client_port(self._number, port)
        return super().connect(address, proxy_port, timeout)


class ProxyNetwork(FaultyNetwork):
    def __init__(self, size: int, reason: str = "") -> None:
        """Create `size` hosts. `reason` says why a cluster cannot use network namespaces instead."""
        super().__init__([ProxiedHost(number, self) for number in range(size)], relay.__file__)
        self.description = (
            f"traffic between nodes goes through proxies, because {reason}"
            if reason
            else _SINGLE_NODE_DESCRIPTION
        )
        self.client_host = None if size > 1 else size
        """The source host of the proxies at the advertised ports.

        With a single node, the clients count as one further host, and this is its number. In a cluster it is
        None, since any node may connect: the relay then finds the source of each connection.
        """
        self._proxy_ports: dict[tuple[int | None, int, int], int] = {}
        """The port of each proxy, by (source host, target host, target port)."""
        self._proxy_targets: dict[int, tuple[int, int]] = {}
        """The (target host, target port) of each proxy, by its own port."""

    def admit_clients(self) -> None:
        self.send({"process": os.getsid(0), "host": relay.CLIENTS})

    def get_proxy_port(self, source: int | None, target: int, port: int) -> int:
        """Return the port of the proxy from `source` to a port of `target`, opening it on first use."""
        route = source, target, port
        if route not in self._proxy_ports:
            self._proxy_ports[route] = int(self.request({"source": source, "target": target, "port": port}))
            self._proxy_targets[self._proxy_ports[route]] = target, port
        return self._proxy_ports[route]

    def resolve_client_port(self, number: int, port: int) -> int:
        """Return the port that a client on host `number` must connect to in order to reach `port`.

        `port` is a server's own port on that host, or the advertised port of any host. Traffic within one
        host needs no proxy.
        """
        # An advertised port is replaced by the server behind it. The client then gets a proxy to that server
        # whose source is its own host.
        target, port = self._proxy_targets.get(port, (number, port))
        source = number if self.client_host is None else self.client_host
        return port if source == target else self.get_proxy_port(source, target, port)
