"""The workloads whose replicas only have to converge: `g-set`, `broadcast`, `g-counter` and `pn-counter`.

During a run, a read may be stale, but must not invent anything, such as an element that no client has sent.
That is checked here, at once. After the faults and a pause, `finish` reads each node, and the history's
checker requires those final reads to have all acknowledged updates.

`finish` is a read, so `act` uses it for ordinary reads too; `client.is_final` distinguishes the two.
"""

from typing import ClassVar

from dscheck.recording.systems.system import Session
from dscheck.recording.workloads.workload import Client
from dscheck.simulation.execution.workloads.workload import (
    NodeWorkload,
    get_session,
    is_integer,
    is_integer_list,
)


class GSet(NodeWorkload):
    """Adds unique integers to a grow-only set, and reads it."""

    header: ClassVar = {"datatype": "set"}
    verify_level = "convergent"
    needs_settling = True
    _add_type, _add_field, _read_field = "add", "element", "value"

    def prepare(self, session: Session) -> None:
        super().prepare(session)
        self._sent: set[int] = set()

    def act(self, client: Client) -> None:
        element = client.next()
        # The element 0 is never skipped for a read, because some programs wrongly take it for "nothing".
        if element and self._draw_is_read(client):
            self.finish(client)
            return
        self._sent.add(element)
        with client.call("add", element):
            get_session(client).request({"type": self._add_type, self._add_field: element})

    def finish(self, client: Client) -> None:
        """Read the set. The reply may list an element more than once."""
        session, field = get_session(client), self._read_field
        with client.call("read") as call:
            listed = session.request({"type": "read"}, field)[field]
            session.require(is_integer_list(listed), f'"{field}" must be an array of integers')
            elements = set(listed or ())
            invented = min(elements - self._sent, default=None)
            session.require_result(invented is None, f"no client has sent {invented}")
            call.result = sorted(elements)


class Broadcast(GSet):
    """A grow-only set of messages, whose nodes are each given a list of neighbours (the topology)."""

    needs_topology = True
    _add_type, _add_field, _read_field = "broadcast", "message", "messages"


class GCounter(NodeWorkload):
    """Adds to a counter that only grows, and reads it."""

    header: ClassVar = {"datatype": "counter"}
    verify_level = "convergent"
    needs_settling = True
    _deltas = range(5)

    def prepare(self, session: Session) -> None:
        super().prepare(session)
        self._least = self._greatest = 0
        """The bounds of any read: the sums of the negative and of the positive deltas that were sent."""

    def act(self, client: Client) -> None:
        if self._draw_is_read(client):
            self.finish(client)
            return
        delta = client.random.choice(self._deltas)
        self._least += min(delta, 0)
        self._greatest += max(delta, 0)
        with client.call("inc", delta):
            get_session(client).request({"type": "add", "delta": delta})

    def finish(self, client: Client) -> None:
        session = get_session(client)
        with client.call("read") as call:
            value = session.request({"type": "read"}, "value")["value"]
            session.require(is_integer(value), '"value" must be an integer')
            # A final read is left to the history's checker, which explains a wrong value in more detail.
            session.require_result(
                client.is_final or self._least <= value <= self._greatest,
                f"the deltas so far allow only {self._least} to {self._greatest}",
            )
            call.result = value


class PnCounter(GCounter):
    """A counter that also gets negative deltas."""

    _deltas = range(-5, 5)
