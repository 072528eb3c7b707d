"""The lost-update workload: read-modify-write transactions on registers."""

from __future__ import annotations

from dscheck.recording.workloads.final_reads import RegisterTransactions
from dscheck.recording.workloads.workload import Client


class LostUpdate(RegisterTransactions):
    """Detects a lost update: two transactions read the same value, and both overwrite it."""

    def act(self, client: Client) -> None:
        key, value = self.key(client, uses=12), client.next()
        with client.transaction() as transaction:
            transaction.read(key, client.session.read(key))
            transaction.write(key, value)
            client.session.write(key, value)
