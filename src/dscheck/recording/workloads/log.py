"""The log workload: producers append records, and each consumer polls from its last offset."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Log(Workload):
    """Sends and polls. Every record must get a unique offset, and no consumer may skip one."""

    needs = "log"
    header: ClassVar = {"datatype": "log", "hints": {"whole_final_polls": True}}

    def act(self, client: Client) -> None:
        if client.random.random() < 0.5:
            self._poll(client)
            return
        value = client.next()
        with client.call("send", value) as call:
            call.result = client.session.send(value)

    def finish(self, client: Client) -> None:
        """Read the whole log."""
        if client.memory.pop("has new process", False):
            client.memory.clear()  # the polls of one process must cover the whole log
        try:
            while self._poll(client):
                pass
        except client.session.errors:
            client.memory["has new process"] = True
            raise

    def _poll(self, client: Client) -> bool:
        """Poll from the client's last offset, and return whether there were any records."""
        with client.call("poll") as call:
            call.result = records = client.session.poll(client.memory.get("offset", 0))
        if records:
            client.memory["offset"] = records[-1][0]
        return bool(records)
