"""Moves a client to other nodes while its own node replies that it is not the leader."""

from __future__ import annotations

from collections.abc import Callable
from time import monotonic
from typing import Final

from dscheck.recording.systems.system import NoEffect, NotLeader, Session

_AWAY_SECONDS: Final = 0.1
"""A client returns to its own node after this time. If all stayed with the leader, none would notice a
stale follower or a second leader."""


class Router:
    """The sessions of one client, one for each node that it has tried.

    Args:
        open_session: `System.session`, which chooses the node by the remainder of a client's number.
        client: The client's number.
        nodes: The number of nodes.
        unused_number: A multiple of `nodes` above the numbers of all clients and final readers.
    """

    def __init__(
        self, open_session: Callable[[int], Session], client: int, nodes: int, unused_number: int
    ) -> None:
        self._open_session, self._nodes = open_session, nodes
        self._first_number = unused_number + client * nodes
        self._home = self._node = client % nodes
        self._sessions = {self._home: open_session(client)}
        self._return_time = 0.0

    def choose_session(self) -> Session:
        """Return the session for the next step."""
        if self._node != self._home and monotonic() > self._return_time:
            self._node = self._home
        if self._node not in self._sessions:
            self._sessions[self._node] = self._open_session(self._first_number + self._node)
        return self._sessions[self._node]

    def handle(self, error: BaseException) -> None:
        """Choose the next node after an error: the one that a redirect names, or else the following one."""
        is_away = self._node != self._home
        is_lost = not isinstance(error, NoEffect) or not self._sessions[self._node].is_open
        if isinstance(error, NotLeader) or (is_away and is_lost):
            named = error.leader if isinstance(error, NotLeader) else None
            is_usable = named is not None and named in range(self._nodes) and named != self._node
            self._node = named if named is not None and is_usable else (self._node + 1) % self._nodes
            self._return_time = monotonic() + _AWAY_SECONDS

    def close(self) -> None:
        for session in self._sessions.values():
            session.close()
