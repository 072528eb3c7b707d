"""The read-your-writes workload: write, reconnect as if behind a load balancer, and read the same key."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.final_reads import RegisterCalls
from dscheck.recording.workloads.workload import Client


class ReadYourWrites(RegisterCalls):
    """Detects stale reads when the new connection leads to a lagging replica."""

    needs = "registers"
    header: ClassVar = {"datatype": "register"}

    def act(self, client: Client) -> None:
        key, value = self.key(client, uses=12), client.next()
        with client.call("write", value, key=key):
            client.session.write(key, value)
        client.session.close()
        with client.call("read", key=key) as call:
            call.result = client.session.read(key)
