"""Moves a client to other nodes while its own node replies that it is not the leader.

Suppose that a client's home node is node 0, which replies "not the leader; try node 2". That operation fails,
and is not sent again. The client's next workload steps go to node 2, and after 0.1 s to node 0 again.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.system import NoEffect, NotLeader, Session
from dscheck.recording.workloads.workload import Client

_AWAY_SECONDS: Final = 0.1
"""A client returns to its own node after this time. If all stayed with the leader, none would notice a
stale follower or a second leader."""


class Router:
    """The connections of one client, one for each node that it has tried.

    Each connection has its own `Client` object, with its own `memory`, the workload's state between steps.
    It is also a separate process in the history. Otherwise the checker would expect guarantees such as
    read-your-writes to hold across nodes.

    Args:
        client: The client at its own node.
        number: Its number.
        open_session: Given a number k, it opens a connection to node k modulo `nodes`.
        nodes: The number of nodes.
        unused_number: A multiple of `nodes` above the numbers of all clients of the run.
    """

    def __init__(
        self,
        client: Client,
        number: int,
        open_session: Callable[[int], Session],
        nodes: int,
        unused_number: int,
    ) -> None:
        self._open_session, self._nodes = open_session, nodes
        self._first_number = unused_number + number * nodes
        """For node n, it opens the session `_first_number + n`. No other client uses these numbers."""
        self._home = self._node = self._next_node = number % nodes
        self._clients = {self._home: client}
        self._idle_processes: dict[int, list[str]] = {}
        """For each node that the client has left, its process names in the history at that node."""
        self._return_time = 0.0

    def choose_client(self) -> Client:
        """Return the client for the next workload step. Call this in the client's thread."""
        is_staying_away = self._next_node == self._node and self._node != self._home
        if is_staying_away and monotonic() > self._return_time:
            self._next_node = self._home
        if self._next_node != self._node:
            self._move(self._next_node)
        return self._clients[self._node]

    def _move(self, node: int) -> None:
        home_client = self._clients[self._home]
        if node not in self._clients:
            session = self._open_session(self._first_number + node)
            # `_replies` counts the timeouts of the home node, so calls to another node must not enter it.
            self._clients[node] = replace(home_client, session=session, memory={}, _replies=None)
        # The recorder logs each call under a name from the thread's list `idle`, or under a new name if that
        # is empty. Keeping one such list for each node gives each node its own processes in the history.
        thread = home_client.recorder.client()
        self._idle_processes[self._node], thread.idle = thread.idle, self._idle_processes.get(node, [])
        self._node, self._return_time = node, monotonic() + _AWAY_SECONDS

    def handle(self, error: BaseException) -> None:
        """Choose the node for the next step after an error.

        The client moves on if its node is not the leader, or if it is away from home and has lost its
        connection. It goes to the node that a redirect names, or else to the following one.
        """
        # After any error but `NoEffect`, the session is closed.
        is_unreachable = not isinstance(error, NoEffect) or not self._clients[self._node].session.is_open
        if isinstance(error, NotLeader) or (is_unreachable and self._node != self._home):
            leader = error.leader if isinstance(error, NotLeader) else None
            if leader is None or leader == self._node or leader not in range(self._nodes):
                leader = (self._node + 1) % self._nodes
            self._next_node = leader

    def close(self) -> None:
        for client in self._clients.values():
            client.session.close()
