"""The unique ids workload: ids come from a counter, as in a database without sequences."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class UniqueIds(Workload):
    """Each client takes the next number. Two clients that read the same value get the same id."""

    needs = "registers"
    header: ClassVar = {"datatype": "unique-ids"}

    def act(self, client: Client) -> None:
        with client.call("generate") as call:
            call.result = client.session.increment(0)

    def finish(self, client: Client) -> None:
        """Take one more id. If the counter has lost increments, it is a duplicate."""
        self.act(client)
