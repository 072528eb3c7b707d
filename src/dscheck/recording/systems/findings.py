"""The errors by which a client reports a finding, such as a table that is gone.

If a table has vanished, every query of it fails, and a history of failed operations satisfies any consistency
level. So the client code that notices the loss raises a `FindingError`. That ends the run. The error is
stored in the history's header, and `dscheck verify` reports it as a violation.
"""

from collections.abc import Callable, Iterable
from itertools import pairwise
from typing import ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import wait_until

GRACE_SECONDS: Final = 5.0
"""The time for which a node that lags, or has just restarted, may withhold what the others have."""


class FindingError(DscheckError):
    """The system has violated `level`. The message is a sentence without a final full stop."""

    level: ClassVar[str]
    """The name under which `verify` reports the violation, in place of a consistency level."""


class LostDataError(FindingError):
    """The system acknowledged that it had created something, and no longer has it."""

    level = "durable"


class ProtocolError(FindingError):
    """A reply, or the lack of one, breaks the system's protocol whatever its state."""

    level = "protocol"


def require_ascending(keys: Iterable[str], listing: str) -> None:
    """Raise ProtocolError unless each key of a `listing` is greater than the one before it.

    Keys are compared by their UTF-8 bytes. `listing` is a phrase that names the request, for the message.
    """
    for earlier, later in pairwise(keys):
        if later == earlier:
            raise ProtocolError(f"{listing} returns the key {later!r} twice")
        if later.encode(errors="surrogateescape") < earlier.encode(errors="surrogateescape"):
            raise ProtocolError(f"{listing} is out of order: the key {later!r} follows {earlier!r}")


def require_present(is_missing: Callable[[], bool], name: str) -> None:
    """Raise LostDataError if something that the run created stays missing for `GRACE_SECONDS`.

    `is_missing` is polled until then. `name` is a phrase such as "the queue jobs".
    """
    if not wait_until(lambda: not is_missing(), GRACE_SECONDS, pause=0.1):
        raise LostDataError(
            f"{name} is gone: the system had acknowledged it, and then reported it missing "
            f"for {GRACE_SECONDS:g} s"
        )
