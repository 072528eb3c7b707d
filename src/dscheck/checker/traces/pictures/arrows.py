"""Message arrows of a trace: each send matched with its delivery or loss.

A trace says only which messages each step has added to the network, or taken from it. If step 1 sends `Ping()
a->b` and step 3 receives it, `find_arrows` gives one `Arrow` from 1 to 3.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Step, Trace, TraceMessage


class Delivery(Enum):
    RECEIVED = "received"
    LOST = "lost"
    IN_FLIGHT = "waiting"
    """Still in flight at the end."""


@dataclass(frozen=True, slots=True)
class Arrow:
    """One transmission of a message, between two steps."""

    message: TraceMessage
    sent: int | None
    """The sending step; 0 if it was initially in flight; None if the trace does not show it."""
    arrived: int | None
    """The step that received or lost it; None if it is still in flight."""
    delivery: Delivery
    is_irrelevant: bool
    """Whether the violation does not depend on it."""


def find_arrows(trace: Trace) -> list[Arrow]:
    """Return all transmissions in order of sending, including undelivered ones.

    A message that is received several times has an arrow for each delivery. Of several copies in flight, the
    oldest arrives first.
    """
    send_steps: dict[TraceMessage, list[int]] = {}  # for each message, when its copies in flight were sent
    for message in trace.in_flight:
        send_steps.setdefault(message, []).append(0)
    arrived: list[Arrow] = []
    # The (message, sending step) pairs that have an arrow. One that stays in flight after its delivery must
    # not get another arrow as undelivered.
    used: set[tuple[TraceMessage, int]] = set()
    for number, step in enumerate(trace.steps, 1):
        # A step without a message of its own may take several at once, as a handler of batches does.
        for message in step.removed if step.message is None else (step.message,):
            arrived.append(_match_arrival(step, message, number, send_steps))
            if arrived[-1].sent is not None:
                used.add((message, arrived[-1].sent))
        for message in step.sent:
            send_steps.setdefault(message, []).append(number)
    undelivered = [
        Arrow(message, sent, None, Delivery.IN_FLIGHT, is_irrelevant=True)
        for message, all_sent in send_steps.items()
        for sent in all_sent
        if (message, sent) not in used
    ]
    return sorted(
        [*arrived, *undelivered], key=lambda arrow: (arrow.sent or 0, arrow.arrived or len(trace.steps) + 1)
    )


def _match_arrival(
    step: Step, message: TraceMessage, number: int, send_steps: dict[TraceMessage, list[int]]
) -> Arrow:
    all_sent = send_steps.get(message, [])
    sent = all_sent[0] if all_sent else None
    if message in step.removed and all_sent:  # otherwise it stays in flight, and may arrive again
        all_sent.pop(0)
    is_loss = step.kind == "fault" and step.name == "lose"
    return Arrow(message, sent, number, Delivery.LOST if is_loss else Delivery.RECEIVED, not step.is_needed)


def iter_in_flight(trace: Trace) -> Iterator[list[str]]:
    return (list(map(str, messages)) for messages in trace.messages())
