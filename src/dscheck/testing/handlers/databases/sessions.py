"""What the relay needs of a wire protocol. It makes these calls from one thread at a time:

    session.receive(data)                       # from the client
    while request := session.take_request():
        ...                                     # if `request.is_step`, other handlers may run first
        request.send()
        while not request.poll():
            ...                                 # other handlers run, or `request.expire()`
    client.send(session.take_output())

If a call raises OSError or EOFError, the client gets the remaining output and is disconnected. A
DscheckError does the same, and also fails the running test.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence

from dscheck.testing.handlers.databases.base import Trait
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint


class Request(ABC):
    """The smallest part of a client's input before which another client's request could take effect."""

    is_step: bool = False
    """False if its order among the requests of others cannot matter, as for a login, a ping or `BEGIN`."""
    text: str = ""
    """The statement with its parameters, for the report."""
    result: str = ""
    """Its rows, count or error, for the report. It is read once `poll` has returned True."""
    footprint: Footprint = UNKNOWN
    """What the request has touched. It is read with `result`."""
    timeout: float | None = None
    """The seconds for which it may be blocked. It is read once `poll` has returned False."""
    traits: frozenset[Trait] = frozenset()
    """They are read after each `poll`."""
    is_in_test: bool = False
    """Set before `poll`. Outside of a test, that may also return False while the request runs, so that the
    relay can serve a request to cancel it."""
    is_scheduled: bool = False
    """Set before `send`: whether other handlers can run before and after it."""

    @abstractmethod
    def send(self) -> None:
        """Pass the request to the server."""

    @abstractmethod
    def poll(self) -> bool:
        """Wait until the request is complete (True), or the server says that it is blocked (False).

        False means that only another request or the timeout can end the wait. So in a deadlock, this waits
        until the server has chosen its victim. Once it has returned True, it is not called again.
        """

    def expire(self) -> None:
        """Complete a blocked request at once, as the server would after `timeout`."""
        raise NotImplementedError


class Session(ABC):
    """The connection to the server on behalf of one client."""

    is_subscribed: bool = False
    """Whether the server may send messages without a request. `take_output` is then called more often."""

    @abstractmethod
    def receive(self, data: bytes) -> None:
        """Store bytes from the client, which may end in the middle of a message."""

    @abstractmethod
    def take_request(self) -> Request | None:
        """Return the next whole request, if any. The previous one is complete."""

    @abstractmethod
    def count_unread(self) -> int:
        """Return the number of received bytes that are not yet part of a request."""

    @abstractmethod
    def take_output(self) -> bytes:
        """Return the new bytes for the client: a greeting, replies, and all that was published so far.

        It is called between requests, and when one is blocked.
        """

    def pass_time(self, seconds: float) -> None:  # noqa: B027 - optional
        """Note that time has passed between two requests, or during a blocked one."""

    def list_unknown_timeouts(self) -> Sequence[str]:
        """Between requests, return the settings of timeouts that are on, and that the relay does not know."""
        return ()

    def check_idle_time(self, seconds: float) -> bool:
        """Return whether the server would end a session that has been idle for this long.

        If it has a transaction, raise EOFError instead. Any other may be one that a pool keeps between runs.
        """
        return False

    @abstractmethod
    def abort(self) -> None:
        """Between requests, roll back and release the session's locks. It is fast if there are none."""

    @abstractmethod
    def close(self) -> None:
        """End the session, even during a blocked request. Return once the server has released its locks."""
