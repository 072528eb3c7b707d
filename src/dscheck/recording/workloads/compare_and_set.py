"""The compare-and-set register workload."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.final_reads import RegisterCalls
from dscheck.recording.workloads.workload import Client


class CompareAndSet(RegisterCalls):
    """Reads, writes and compare-and-sets. Of two clients that saw the same value, only one may replace it."""

    needs = "registers"
    header: ClassVar = {"datatype": "cas-register"}

    def act(self, client: Client) -> None:
        key, new = self.key(client, uses=50), client.next()
        with client.call("read", key=key) as call:
            call.result = client.session.read(key)
        choice = client.random.random()
        if choice < 0.25:
            with client.call("write", new, key=key):
                client.session.write(key, new)
        elif choice < 0.5:
            old = call.result
            with client.call("cas", (old, new), key=key) as call:
                call.result = client.session.cas(key, old, new)
