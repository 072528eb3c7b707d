"""The long-fork workload: two writers update separate registers, and readers observe both."""

from __future__ import annotations

from dscheck.recording.workloads.final_reads import RegisterTransactions
from dscheck.recording.workloads.workload import Client


class LongFork(RegisterTransactions):
    """Detects a long fork: one reader sees only the first write, and another sees only the second."""

    def act(self, client: Client) -> None:
        first, role = self.key(client, uses=4) // 2 * 2, client.random.randrange(4)
        with client.transaction(only_reads=role >= 2) as transaction:
            if role < 2:
                value = client.next()
                transaction.write(first + role, value)
                client.session.write(first + role, value)
            else:
                for key in (first, first + 1):
                    transaction.read(key, client.session.read(key))
