"""Elle's rw-register workload."""

from __future__ import annotations

from dscheck.recording.workloads.final_reads import RegisterTransactions
from dscheck.recording.workloads.workload import Client


class Registers(RegisterTransactions):
    """Transactions with reads and blind writes of registers."""

    def act(self, client: Client) -> None:
        steps = self.steps(client)
        with client.transaction(only_reads=all(steps)) as transaction:
            for is_read in steps:
                key = self.key(client, uses=12)
                if is_read:
                    transaction.read(key, client.session.read(key))
                else:
                    value = client.next()
                    transaction.write(key, value)
                    client.session.write(key, value)
