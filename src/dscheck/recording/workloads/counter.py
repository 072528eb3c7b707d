"""The counter workload."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Counter(Workload):
    """Increments and reads of one counter. Systems without an atomic increment use read-modify-write."""

    needs = "registers"
    header: ClassVar = {"datatype": "counter"}

    def act(self, client: Client) -> None:
        if client.random.random() < 0.3:
            _read_counter(client)
            return
        with client.call("inc", 1):
            client.session.increment(0)

    def finish(self, client: Client) -> None:
        _read_counter(client)


def _read_counter(client: Client) -> None:
    with client.call("read") as call:
        call.result = client.session.read(0)
