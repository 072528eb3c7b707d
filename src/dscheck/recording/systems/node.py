"""The addresses and the folder of one node of a `LibrarySystem`."""

from collections.abc import Callable
from pathlib import Path
from typing import Final

CLIENT_PORT: Final = "client"
"""The name of `Node.port`."""


class Node(int):
    """A node of a `LibrarySystem`. It is also its index, so `node == 0` and `f"id{node + 1}"` work."""

    host: str
    """Its IP address."""
    folder: Path
    """Its own folder, which is empty at first and survives restarts."""
    role: str = ""
    """Its role in an `Application`."""
    _name = ""
    _find_port: Callable[[str], int]

    @property
    def name(self) -> str:
        """`n0` for the first node, `n1` for the second, and so on; in an `Application`, such as `api-2`."""
        return self._name or f"n{self}"

    @property
    def port(self) -> int:
        """The TCP port at which it serves clients."""
        return self.port_for(CLIENT_PORT)

    @property
    def address(self) -> str:
        """`host:port`."""
        return self.address_for(CLIENT_PORT)

    def port_for(self, purpose: str) -> int:
        """Return a further port of this node. Each `purpose`, such as "raft", has its own."""
        return self._find_port(purpose)

    def address_for(self, purpose: str) -> str:
        """Return `host:port` for a further port."""
        return f"{self.host}:{self.port_for(purpose)}"

    def write_file(self, name: str, text: str) -> Path:
        """Write a file in its folder, such as a configuration, and return the path."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return path


def create_node(index: int, host: str, folder: Path, find_port: Callable[[str], int]) -> Node:
    node = Node(index)
    node.host, node.folder, node._find_port = host, folder, find_port
    return node
